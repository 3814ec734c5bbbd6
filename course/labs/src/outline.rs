//! The starter in Go of a lab that has no solution in Go: an empty handler for each type of message that its starter in
//! another language handles. `course/library/outline.go` is the template.

use node_tester::{
    language::{CodeLanguage, Language},
    translate,
};

use crate::{Lab, Version};

#[cfg(not(target_family = "wasm"))]
const TEMPLATE: &str = include_str!("../../library/outline.go");
#[cfg(target_family = "wasm")]
const TEMPLATE: &str = "";

/// The template's example handler. It is copied for each message type, together with the line that registers it.
const EXAMPLE: &str = "handleExample";
/// The template's lines that create the node, and that run it.
const NEW_NODE: &str = "var node = NewNode()\n";
const RUN: &str = "\tnode.Run()\n";

/// A part of a store's state. The outline has a variable with its name.
#[derive(Clone, Copy)]
pub(crate) struct Field {
    name: &'static str,
    initial_value: &'static str,
}

const FIELDS: [Field; 3] = [
    Field { name: "role", initial_value: "\"\"" },
    Field { name: "epoch", initial_value: "0" },
    Field { name: "data", initial_value: "map[string]any{}" },
];

impl Lab {
    /// If the lab's starter in this language is only an outline: the language of the starter from which the outline is
    /// derived.
    #[must_use]
    pub fn outlined_from(&self, code_language: CodeLanguage) -> Option<CodeLanguage> {
        let is_outline = !code_language.is_in_book() && self.source_in(code_language).is_none();
        is_outline.then(|| self.code_languages().next())?
    }

    /// The fields of a store's state that its starter shows. `archipel lab up` needs them to find lost writes.
    pub(crate) fn shown_fields(&self, code_language: CodeLanguage) -> Vec<Field> {
        let starter = self.code(code_language, Version::Starter, Language::English);
        let starter = starter.unwrap_or_default();
        let call =
            starter.lines().find(|line| line.contains("node.show(") && line.contains("data"));
        let call = call.unwrap_or_default();
        FIELDS.into_iter().filter(|field| call.contains(field.name)).collect()
    }

    /// The types of the messages that its starter handles, in order.
    pub(crate) fn handled_types(&self, code_language: CodeLanguage) -> Vec<String> {
        let starter = self.code(code_language, Version::Starter, Language::English);
        let starter = starter.unwrap_or_default();
        let mut types = Vec::new();
        let mut above = "";
        for line in starter.lines() {
            if let Some((_, argument)) = line.split_once("node.on(") {
                // If the argument is a variable, the types are listed in a loop that begins on this line or the one
                // above.
                let (text, count) = match argument.starts_with(['"', '\'']) {
                    true => (argument, 1),
                    false => (above, usize::MAX),
                };
                let text = if count > 1 && line.trim().starts_with("for ") { line } else { text };
                for kind in text.split(['"', '\'']).skip(1).step_by(2).take(count) {
                    if types.iter().all(|known| known != kind) {
                        types.push(kind.to_owned());
                    }
                }
            }
            above = line;
        }
        types
    }
}

/// The comment that asks for the handler of a type.
pub(crate) fn task(kind: &str, language: Language) -> String {
    translate!(
        language,
        "// TODO: Handle `{kind}`, as README.md describes.",
        "// TODO: Traitez `{kind}`, comme le décrit README.md."
    )
}

/// Adds the variables of a store's state to the template, and the call that shows each of their changes.
fn add_state(template: &str, fields: &[Field], language: Language) -> String {
    let mut variables = language.choose([
        "// Keep your state in these variables. `archipel lab up` shows them, and looks for lost writes in `data`.\n",
        "// Gardez votre état dans ces variables : `archipel lab up` les montre, et y cherche les écritures perdues.\n",
    ]).to_owned();
    let mut entries = Vec::new();
    for Field { name, initial_value } in fields {
        let remark = match *name {
            "role" => language.choose([
                r#" // Such as "leader" or "follower"."#,
                r#" // Par exemple "leader" ou "follower"."#,
            ]),
            _ => "",
        };
        variables.extend(["var ", name, " = ", initial_value, remark, "\n"]);
        entries.push(format!("{name:?}: {name}"));
    }
    let state = entries.join(", ");
    let call = format!("\tnode.ShowEachChange(func() any {{ return Body{{{state}}} }})\n");
    template.replace(NEW_NODE, &format!("{NEW_NODE}\n{variables}")).replace(RUN, &(call + RUN))
}

/// A program with a handler for each type, which shows these fields. Without any type, it keeps the example.
pub(crate) fn render(types: &[String], fields: &[Field], language: Language) -> String {
    let repeat = |text: &str, separator: &str| {
        if !text.contains(EXAMPLE) || types.is_empty() {
            return text.to_owned();
        }
        let fill = |kind: &String| {
            text.replace("\"example\"", &format!("{kind:?}"))
                .replace(EXAMPLE, &handler_name(kind))
                .replace("// TODO", &task(kind, language))
        };
        types.iter().map(fill).collect::<Vec<_>>().join(separator)
    };
    let expand = |paragraph: &str| match paragraph.starts_with(&format!("func {EXAMPLE}")) {
        true => repeat(paragraph, "\n\n"),
        false => paragraph.lines().map(|line| repeat(line, "\n")).collect::<Vec<_>>().join("\n"),
    };
    let mut template = TEMPLATE.replace('\r', "");
    if !fields.is_empty() {
        template = add_state(&template, fields, language);
    }
    template.trim_end().split("\n\n").map(expand).collect::<Vec<_>>().join("\n\n") + "\n"
}

/// `handleDeadLetters` for `dead_letters`.
fn handler_name(kind: &str) -> String {
    let mut name = "handle".to_owned();
    for mut letters in kind.split(|letter: char| !letter.is_alphanumeric()).map(str::chars) {
        name.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        name.extend(letters);
    }
    name
}
