//! The diagrams of `diagrams/*.toml`. This module chooses their language, and `page/diagram.js` draws them.

use std::sync::LazyLock;

use notation::html::escape;

use crate::{
    Language, Translated,
    figures::{caption, typeset},
    questions::{TomlError, tables, text},
};

#[derive(Debug)]
struct Diagram {
    id: String,
    /// `sequence` or `boxes`.
    kind: String,
    caption: Translated,
    /// The elements that are drawn before the first step.
    parts: String,
    /// The sentence of each step, and what it draws.
    steps: Vec<(Translated, String)>,
}

static DIAGRAMS: LazyLock<Vec<Diagram>> = LazyLock::new(|| tables("diagrams/", "diagram", parse));

fn parse(_chapter: &str, table: &toml::Table) -> Result<Diagram, TomlError> {
    let both = |table: &toml::Table| -> Result<Translated, TomlError> {
        Ok(Translated { english: text(table, "en")?, french: text(table, "fr")? })
    };
    let steps = table.get("step").and_then(toml::Value::as_array).ok_or("it has no step")?;
    let steps = steps.iter().filter_map(toml::Value::as_table);
    let steps = steps.map(|step| Ok((both(step)?, lines(step, "draw")?)));
    Ok(Diagram {
        id: text(table, "id")?,
        kind: text(table, "kind")?,
        caption: both(table)?,
        parts: lines(table, "parts")?,
        steps: steps.collect::<Result<_, TomlError>>()?,
    })
}

/// A field whose line breaks matter.
pub(crate) fn lines(table: &toml::Table, name: &str) -> Result<String, TomlError> {
    let lines = table.get(name).and_then(toml::Value::as_str);
    lines.map(str::to_owned).ok_or_else(|| format!("`{name}` is missing"))
}

/// Selects one language in lines such as `shop -> bank: request | requête`, and escapes them for an HTML attribute.
pub(crate) fn in_language(lines: &str, language: Language) -> String {
    let choose = |line: &str| match line.split_once(": ") {
        Some((command, label)) => {
            let (english, french) = label.split_once(" | ").unwrap_or((label, label));
            let label = if language == Language::French { french } else { english };
            escape(&format!("{command}: {label}"))
        }
        None => escape(line),
    };
    let lines = lines.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.map(choose).collect::<Vec<_>>().join("&#10;")
}

/// Renders the insert `{{#diagram …}}`. Without the script, the diagram appears as a list of its steps.
pub(crate) fn render(id: &str, language: Language) -> Result<String, String> {
    let diagram = DIAGRAMS.iter().find(|diagram| diagram.id == id);
    let diagram = diagram.ok_or("there is no such diagram")?;
    let steps = diagram.steps.iter().map(|(sentence, lines)| {
        let sentence = typeset(sentence, language);
        let lines = in_language(lines, language);
        format!("<li data-draw=\"{lines}\"><p>{sentence}</p></li>")
    });
    Ok(format!(
        "<figure class=\"drawing\"><div class=\"diagram\" data-diagram=\"{id}\" data-kind=\"{}\" data-parts=\"{}\">\
         <ol>{}</ol></div>{}</figure>",
        escape(&diagram.kind),
        in_language(&diagram.parts, language),
        steps.collect::<Vec<_>>().concat(),
        caption(&diagram.caption, language).1,
    ))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::{DIAGRAMS, in_language};
    use crate::{Language, pages::PAGES};

    #[test]
    fn a_label_has_one_text_or_one_for_each_language() {
        let lines = "a -> b: yes | oui\n  b: 2 < 3\nb crashes\n";
        let french = in_language(lines, Language::French);
        assert_eq!(french, "a -&gt; b: oui&#10;b: 2 &lt; 3&#10;b crashes");
    }

    #[test]
    fn each_diagram_is_on_a_page_and_draws_only_its_own_parts() {
        for diagram in &*DIAGRAMS {
            let insert = format!("{{{{#diagram {}}}}}", diagram.id);
            assert!(PAGES.values().any(|page| page.contains(&insert)), "{insert} is on no page");
            for (_, lines) in &diagram.steps {
                assert_draws_only_its_parts(&diagram.id, &diagram.parts, lines);
            }
        }
    }

    pub(crate) fn assert_draws_only_its_parts(id: &str, parts: &str, lines: &str) {
        let parts = parts.lines().filter_map(|line| line.split([' ', ':']).next());
        let parts: Vec<&str> = parts.chain(["..."]).collect();
        for line in lines.lines() {
            let command = line.trim_start_matches("& ").split(": ").next().unwrap_or_default();
            let words: Vec<&str> = command.split(' ').collect();
            let mut names: Vec<&str> = words[0].split(',').collect();
            let is_arrow = words.get(1).is_some_and(|word| word.ends_with(['>', 'x']));
            if is_arrow {
                names.extend(words[2].split(','));
            }
            assert!(names.iter().all(|name| parts.contains(name)), "{id}: {line}");
        }
    }
}
