//! The preprocessor of mdBook: adds the labs and projects, and replaces the inserts of all pages.
//! `course/book/README.md` describes them.

use std::{io, process::ExitCode};

use book::{Language, expand, file, labs_of_chapter, projects_of_chapter};
use serde_json::Value;

fn main() -> ExitCode {
    // mdBook first asks whether a renderer is supported; every one that can show HTML is.
    if std::env::args().nth(1).as_deref() == Some("supports") {
        return ExitCode::SUCCESS;
    }
    match preprocess() {
        Ok(book) => {
            println!("{book}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("mdbook-archipel: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Reads the context and the book, and returns the book with expanded pages.
fn preprocess() -> Result<Value, String> {
    let input: Value = serde_json::from_reader(io::stdin().lock())
        .map_err(|error| format!("mdBook did not send a book: {error}"))?;
    let language = input[0]["config"]["book"]["language"].as_str().unwrap_or_default();
    let language = Language::from_tag(language);
    let mut book = input[1].clone();
    expand_items(&mut book["items"], language)?;
    Ok(book)
}

fn expand_items(items: &mut Value, language: Language) -> Result<(), String> {
    for item in items.as_array_mut().into_iter().flatten() {
        // Skip the items that are not chapters: part titles and separators.
        let Some(chapter) = item.get_mut("Chapter") else {
            continue;
        };
        if let Some(path) = chapter["path"].as_str() {
            let name = format!("{}/{path}", language.tag());
            let text = file(&name).ok_or_else(|| format!("{name} is newer than this program"))?;
            let up = "../".repeat(path.matches('/').count() + 1);
            let expanded =
                expand(text, language, &up).map_err(|error| format!("{path}: {error}"))?;
            chapter["content"] = expanded.into();
        }
        add_labs(chapter, language);
        expand_items(&mut chapter["sub_items"], language)?;
    }
    Ok(())
}

/// Replaces `{{#labs CHAPTER}}` and `{{#projects CHAPTER}}`, which mdBook treats as draft chapters, and renumbers the
/// pages.
fn add_labs(chapter: &mut Value, language: Language) {
    let mut pages = Vec::new();
    for page in chapter["sub_items"].as_array().into_iter().flatten() {
        let name = page["Chapter"]["name"].as_str().unwrap_or_default();
        let listed: Vec<_> = match name.trim_end_matches("}}").split_once(' ') {
            Some(("{{#labs", name)) => labs_of_chapter(name, language)
                .map(|(lab, title)| (format!("{}.md", lab.page(language).location()), title))
                .collect(),
            Some(("{{#projects", name)) => projects_of_chapter(name, language).collect(),
            _ => {
                pages.push(page.clone());
                continue;
            }
        };
        pages.extend(listed.into_iter().map(|(path, title)| {
            let mut page = page.clone();
            page["Chapter"]["name"] = title.into();
            page["Chapter"]["path"] = path.into();
            page
        }));
    }
    for (number, page) in (1..).zip(&mut pages) {
        if let Some(last) = page.pointer_mut("/Chapter/number/1") {
            *last = number.into();
        }
    }
    chapter["sub_items"] = pages.into();
}
