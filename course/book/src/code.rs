//! The inserts that show code. `page/code.js` turns the languages into tabs, and opens the tab of the reader's
//! language.

use node_tester::translate;

use crate::{Language, file, files};

/// The programming languages in the order of their tabs, with their file extensions.
const LANGUAGES: [(&str, &str); 3] = [("Python", "py"), ("TypeScript", "ts"), ("Rust", "rs")];

/// The programs that readers can run, each with its path and its text.
pub fn example_programs() -> impl Iterator<Item = (&'static str, &'static str)> {
    let programs = files::FILES.iter().filter(|(name, _)| !name.ends_with(".txt"));
    programs.filter_map(|(name, text)| Some((name.strip_prefix("programs/")?, *text)))
}

/// The same code in several programming languages, each given by its name and its Markdown.
pub(crate) fn tabs(panels: impl IntoIterator<Item = (&'static str, String)>) -> String {
    let panel = |(name, text)| format!("<div data-language=\"{name}\">\n\n{text}\n\n</div>");
    let panels: Vec<String> = panels.into_iter().map(panel).collect();
    format!("<div class=\"tabs\">{}</div>", panels.concat())
}

/// Excerpts of this repository, which the build script has found.
pub(crate) fn excerpts(citations: &str, language: Language) -> Result<String, String> {
    let excerpt = |citation: &str| {
        let found = files::CODE.iter().find(|(known, ..)| *known == citation);
        let (known, line, text) = found.ok_or("the build script has not found this code")?;
        Ok(listing(known.split('#').next().unwrap_or_default(), *line, text, language))
    };
    let panels = citations.split_whitespace().map(excerpt).collect::<Result<Vec<_>, String>>()?;
    Ok(match &panels[..] {
        [("Rust", code)] => {
            let title = language
                .choose(["Optional: the code, in Rust", "Facultatif\u{a0}: le code, en Rust"]);
            format!("<details class=\"optional\"><summary>{title}</summary>\n\n{code}</details>")
        }
        [(_, only)] => only.clone(),
        _ => tabs(panels),
    })
}

/// A small program in all of its languages, and what it prints. `up` leads to the top of the site.
pub(crate) fn program(name: &str, language: Language, up: &str) -> Result<String, String> {
    let output =
        file(&format!("programs/{name}.txt")).ok_or_else(|| format!("there is no {name}.txt"))?;
    let panels = LANGUAGES.iter().filter_map(|(_, extension)| {
        let path = format!("programs/{name}.{extension}");
        Some(listing(&format!("course/book/{path}"), 1, file(&path)?.trim_end(), language))
    });
    let prints = language.choose(["It prints:", "Il affiche\u{a0}:"]);
    let tabs = tabs(panels);
    let output = output.trim_end();
    Ok(format!(
        "<div class=\"program\" data-program=\"{name}\" data-up=\"{up}\">{tabs}</div>\n\n\
         {prints}\n\n```text\n{output}\n```\n"
    ))
}

/// The name of the programming language, and the code with a line that says how to run it, or else where it is.
fn listing(path: &str, line: usize, text: &str, language: Language) -> (&'static str, String) {
    let extension = path.rsplit('.').next().unwrap_or_default();
    let name = LANGUAGES.iter().find(|(_, known)| *known == extension).map(|(name, _)| *name);
    let tag = name.unwrap_or(extension).to_lowercase();
    let source = how_to_run(path, language).unwrap_or_else(|| format!("{path}:{line}"));
    (
        name.unwrap_or("JavaScript"),
        format!("```{tag}\n{text}\n```\n\n<p class=\"source\">{source}</p>"),
    )
}

fn how_to_run(path: &str, language: Language) -> Option<String> {
    let name = path.strip_prefix("course/book/programs/")?;
    let run = match name.rsplit_once('.')? {
        (_, "py") => format!("<code>python3 my-examples/{name}</code> (Windows: <code>py</code>)"),
        (_, "ts") => format!("<code>node my-examples/{name}</code> (Node 24)"),
        (stem, "rs") => {
            format!("<code>rustc --edition 2024 my-examples/{name} &amp;&amp; ./{stem}</code>")
        }
        _ => return None,
    };
    let write = "<code>archipel learn --examples my-examples</code>";
    Some(translate!(
        language,
        "To run the whole program in a terminal: {write}, then {run}",
        "Pour lancer tout le programme dans un terminal\u{a0}: {write}, puis {run}"
    ))
}
