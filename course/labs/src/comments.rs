//! [`Comments`]: the French text of the comments and docstrings in a solution, from the `comments.toml` beside it.
//!
//! Comments are translated line by line. So a program has the same line numbers in both languages, and one entry serves
//! Python and TypeScript.

use node_tester::language::{CodeLanguage, Language, Translated};

use crate::{FolderError, LabFolder, document::Field, fill_numbers};

const DOCSTRING: &str = "\"\"\"";

/// Comment lines in both languages, without their comment markers.
#[derive(Clone, Debug, Default)]
pub struct Comments(pub Vec<Translated>);

impl Comments {
    /// The name of the file that holds the translations.
    pub const FILE: &str = "comments.toml";

    /// Reads the translations in a folder. There are none if the file is missing.
    ///
    /// # Errors
    /// If the file is malformed.
    pub fn read(folder: &LabFolder) -> Result<Self, FolderError> {
        let Some(document) = folder.document(Self::FILE)? else { return Ok(Self::default()) };
        let read_line = |field: Field<'_>| {
            let text = field.text()?.trim();
            if text.is_empty() || ["\n", DOCSTRING, "*/"].iter().any(|end| text.contains(end)) {
                return Err(field.error(
                    "This comment is empty, or contains a line break, \"\"\" or */. Write the text of one line, \
                     without comment delimiters."));
            }
            Ok(text.to_owned())
        };
        let read = |field: Field<'_>| {
            let keys = field.table(&["en", "fr"])?;
            let english = keys.require("en")?;
            let french = keys.require("fr")?;
            Ok(Translated { english: read_line(english)?, french: read_line(french)? })
        };
        let lines = document.read(|whole| whole.table(&["comments"])?.read_each("comments", read));
        Ok(Self(lines?.unwrap_or_default()))
    }

    /// Translates the known comments in a program, or in some of its lines, into `language`. Everything else is
    /// unchanged.
    #[must_use]
    pub fn translate(&self, program: &str, language: Language) -> String {
        program.split_inclusive('\n').map(self.translator(language)).collect()
    }

    /// Returns a function that translates the known comments in a single line.
    pub(crate) fn translator(&self, language: Language) -> impl Fn(&str) -> String {
        let pairs =
            self.0.iter().map(|comment| [comment.get(language.other()), comment.get(language)]);
        let pairs: Vec<_> = pairs.map(|pair| pair.map(fill_numbers)).collect();
        move |line: &str| {
            let text = line.trim_end();
            let inside = text.strip_suffix(DOCSTRING).or_else(|| text.strip_suffix("*/"));
            let (text, after) = line.split_at(inside.map_or(text, str::trim_end).len());
            let translated = pairs.iter().find_map(|[old, new]| {
                let before = text.strip_suffix(&**old).filter(|before| begins_comment(before))?;
                Some(format!("{before}{new}{after}"))
            });
            translated.unwrap_or_else(|| line.to_owned())
        }
    }

    /// The comments of a program in English that have no translation.
    #[must_use]
    pub fn untranslated<'a>(&self, program: &'a str, code_language: CodeLanguage) -> Vec<&'a str> {
        let is_known =
            |text: &str| self.0.iter().any(|comment| fill_numbers(&comment.english) == text);
        Self::find(program, code_language).into_iter().filter(|text| !is_known(text)).collect()
    }

    /// The text of each line of a program's comments and docstrings.
    #[must_use]
    pub fn find(program: &str, code_language: CodeLanguage) -> Vec<&str> {
        let kinds = [(code_language.comment(), "\n"), (DOCSTRING, DOCSTRING), ("/*", "*/")];
        let mut rest = program;
        let mut texts = Vec::new();
        while !rest.is_empty() {
            let opened = kinds.iter().find_map(|(open, end)| Some((rest.strip_prefix(open)?, end)));
            let Some((inside, end)) = opened else {
                rest = skip_code(rest);
                continue;
            };
            let (comment, after) = inside.split_once(end).unwrap_or((inside, ""));
            let lines = comment.lines().map(|line| line.trim_start_matches([' ', '*']).trim_end());
            // A build constraint of Go only looks like a comment.
            texts.extend(lines.filter(|line| !line.is_empty() && !line.starts_with("go:build ")));
            rest = after;
        }
        texts
    }
}

/// True if `before`, the start of a line, can be followed by the text of a comment.
fn begins_comment(before: &str) -> bool {
    let before = before.trim();
    matches!(before, "" | "*")
        || ["#", "//", "/*", "/**", DOCSTRING].iter().any(|sign| before.ends_with(sign))
}

/// Skips one character, or a whole string literal, because a comment marker means nothing inside a string.
fn skip_code(code: &str) -> &str {
    let mut letters = code.chars();
    if let Some(quote @ ('"' | '\'' | '`')) = letters.next() {
        // A quote in a regular expression does not start a string, and must not hide the lines below.
        let is_inside = |letter: &char| *letter != quote && (*letter != '\n' || quote == '`');
        while let Some(letter) = letters.next().filter(is_inside) {
            if letter == '\\' {
                letters.next();
            }
        }
    }
    letters.as_str()
}
