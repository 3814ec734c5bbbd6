//! The preprocessor of mdBook: replaces the inserts of all pages. `course/book/README.md` describes them.

use std::{io, process::ExitCode};

use book::{Language, expand};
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
        // The other items are titles of parts and separators.
        let Some(chapter) = item.get_mut("Chapter") else {
            continue;
        };
        if let (Some(path), Some(text)) = (chapter["path"].as_str(), chapter["content"].as_str()) {
            let up = "../".repeat(path.matches('/').count() + 1);
            let expanded =
                expand(text, language, &up).map_err(|error| format!("{path}: {error}"))?;
            chapter["content"] = expanded.into();
        }
        expand_items(&mut chapter["sub_items"], language)?;
    }
    Ok(())
}
