//! The search index: the words of every page, and the terms of the glossary. `page/search.js` searches it.

use labs::{CodeLanguage, choice::choose, fill_numbers};
use serde_json::{Value, json};

use crate::{Contents, Language, Session, Term, file, files, markdown::plain_text, terms};

/// The index of a language, as a script that the page loads when the reader begins to search.
pub(crate) fn index(language: Language) -> String {
    let contents = Contents::of(language);
    let pages = contents.pages().filter_map(|page| {
        let name = format!("{}/{}", language.tag(), page.path);
        // What a session takes from a lesson is found in that lesson.
        let text = fill_numbers(
            Session::at(&page.path).map_or_else(|| file(&name), |_| files::find(&name))?,
        );
        let [python, typescript] = CodeLanguage::IN_BOOK.map(|it| choose(&text, it));
        let others =
            typescript.lines().filter(|line| python != typescript && !python.contains(line));
        let lines = python.lines().skip(1).chain(others);
        let text: Vec<&str> = lines.filter(|line| !line.starts_with("{{#")).collect();
        let url = page.html_path();
        Some(json!([url, page.heading(), plain_text(&text.join("\n"))]))
    });
    let terms =
        terms(language).into_iter().map(|Term { name, synonyms, translation, means, page }| {
            let names = [vec![name, translation], synonyms].concat();
            json!([page.replace(".md", ".html"), names, plain_text(&means)])
        });
    let (pages, terms): (Value, Value) = (pages.collect(), terms.collect());
    format!("window.archipelSearch = {pages};\nwindow.archipelTerms = {terms};\n")
}
