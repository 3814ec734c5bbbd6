//! Text that depends on the reader's programming language. Those who write Go read the text for Python.
//!
//! ```text
//!   {{python}} … {{typescript}} … {{end}}     within a paragraph, or around whole blocks; one half may be missing
//!   main.{{py|ts}}                            the short form, on one line
//! ```

use node_tester::language::CodeLanguage;

/// The mark after which the text is for all readers again.
pub const END: &str = "{{end}}";

/// The mark after which the text is only for this language.
#[must_use]
pub const fn mark(code_language: CodeLanguage) -> &'static str {
    match code_language.in_book() {
        CodeLanguage::TypeScript => "{{typescript}}",
        _ => "{{python}}",
    }
}

/// The Markdown for the readers of one language. All other text between double braces stays as it is.
#[must_use]
pub fn choose(markdown: &str, code_language: CodeLanguage) -> String {
    let mut chosen = String::new();
    let mut rest = markdown;
    let mut is_shown = true;
    while let Some(start) = rest.find("{{") {
        let (before, from) = rest.split_at(start);
        let mut marks = CodeLanguage::IN_BOOK.map(mark).into_iter().chain([END]);
        if is_shown {
            chosen.push_str(before);
        }
        if let Some(found) = marks.find(|mark| from.starts_with(mark)) {
            is_shown = found == END || found == mark(code_language);
            rest = &from[found.len()..];
            // A mark that is a paragraph of its own leaves no empty lines behind.
            if chosen.is_empty() || chosen.ends_with("\n\n") {
                rest = rest.trim_start_matches('\n');
            }
        } else {
            let (text, after) = short_form(from, code_language).unwrap_or_else(|| from.split_at(1));
            chosen.extend(is_shown.then_some(text));
            rest = after;
        }
    }
    chosen.extend(is_shown.then_some(rest));
    chosen
}

/// If the text begins with the short form: the half for this language, and what follows.
fn short_form(text: &str, code_language: CodeLanguage) -> Option<(&str, &str)> {
    let (inside, after) = text.strip_prefix("{{")?.split_once("}}")?;
    if inside.contains('\n') {
        return None;
    }
    let (python, typescript) = inside.split_once('|')?;
    let is_python = code_language.in_book() == CodeLanguage::Python;
    Some((if is_python { python } else { typescript }, after))
}
