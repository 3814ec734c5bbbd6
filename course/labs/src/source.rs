//! Derives starters and solutions from a lab's `solution.py`, `.ts` and `.go`. `marks` explains how.

use std::collections::BTreeSet;

use node_tester::{
    language::{CodeLanguage, Language, Translated},
    translate,
};

use crate::{
    FolderError, Lab, LabFolder, StarterFailure, catalog,
    document::Document,
    fill_numbers,
    marks::{self, OPTIONAL, Region, SHORT},
    outline,
};

/// Where a solution in TypeScript finds the library in this repository. A learner has it beside the program.
const LIBRARY_IN_REPOSITORY: &str = "../../library/node.";

/// Whether the code of a lab is still to be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// The earlier labs are solved, and comments say what to do for this one.
    Starter,
    /// This lab is solved too.
    Solution,
    /// The starter for a session of the book: the finished program, except for the regions marked `<short LAB>`.
    ShortStarter,
    /// The short starter with this lab's short regions solved.
    ShortSolution,
}

/// The last line of a short starter's header, in English and in French.
const SHORT_NOTE: [&str; 2] = [
    "This is the short starter: all other code is ready-made.",
    "Ceci est le code de départ court : tout le reste du code est fourni.",
];

/// The solutions of a lab with their marks. There is at least one solution.
#[derive(Clone, Debug)]
pub(crate) struct Source(Vec<(CodeLanguage, String)>);

impl Source {
    /// Reads the solutions in a folder, if it has any. The lab continues the `related` ones, or is a variant of one.
    pub(crate) fn read(
        folder: &LabFolder,
        related: &[String],
    ) -> Result<Option<Self>, FolderError> {
        let own = &folder.name;
        // A solution of the course also has the marks of the labs that continue it.
        let is_of_course = !related.is_empty() || catalog::names().any(|name| name == own);
        let check_lab = |lab: &str| match catalog::names().any(|name| name == lab) {
            _ if lab == own => Ok(()),
            true if is_of_course => Ok(()),
            true => Err(format!(
                "This lab is `{own}`. Write <{own}> in the marks, or add variant-of = \"{lab}\" to the manifest."
            )),
            false => Err(format!("The mark <{lab}> names no lab. Write <{own}>, like the folder.")),
        };
        let mut solutions = Vec::new();
        for code_language in CodeLanguage::ALL {
            let name = format!("solution.{}", code_language.extension());
            let Some(Document { path, text }) = folder.document(&name)? else { continue };
            marks::check(&text, code_language.comment(), check_lab)
                .map_err(|(line, message)| FolderError { file: path, line: Some(line), message })?;
            solutions.push((code_language, text));
        }
        Ok((!solutions.is_empty()).then_some(Self(solutions)))
    }

    pub(crate) fn get(&self, code_language: CodeLanguage) -> Option<&str> {
        self.0.iter().find(|(known, _)| *known == code_language).map(|(_, text)| text.as_str())
    }
}

impl Lab {
    /// The programming languages in which it has a solution: at least one.
    pub fn code_languages(&self) -> impl Iterator<Item = CodeLanguage> {
        CodeLanguage::ALL
            .into_iter()
            .filter(|code_language| self.source_in(*code_language).is_some())
    }

    /// The lab's programming languages that the book shows and runs. A lab of the course supports both of the book's
    /// languages.
    pub fn book_languages(&self) -> impl Iterator<Item = CodeLanguage> {
        self.code_languages().filter(|language| CodeLanguage::IN_BOOK.contains(language))
    }

    /// The programming languages in which the lab has a starter, which may be an outline.
    pub fn starter_languages(&self) -> impl Iterator<Item = CodeLanguage> {
        let outlined = CodeLanguage::ALL
            .into_iter()
            .filter(|language| self.outlined_from(*language).is_some());
        self.code_languages().chain(outlined)
    }

    /// The lab's solution with its marks. A series of labs shares one source, and the Go source may end at an earlier
    /// lab.
    pub(crate) fn source_in(&self, code_language: CodeLanguage) -> Option<&str> {
        let text = self.source.get(code_language)?;
        let lacks = |lab: &String| {
            let mark = format!("{lab}>");
            !text.contains(&mark) && self.source.0.iter().any(|(_, other)| other.contains(&mark))
        };
        let mut labs = self.continues.iter().chain(&self.variant_of).chain([&self.name]);
        (code_language.is_in_book() || !labs.any(lacks)).then_some(text)
    }

    /// True if it has a [`Version::ShortStarter`].
    #[must_use]
    pub fn has_short_starter(&self) -> bool {
        let mut languages = self.book_languages().chain(self.code_languages().next());
        languages.all(|language| self.has_short_starter_in(language))
    }

    /// True if the lab has a short starter in this programming language.
    #[must_use]
    pub fn has_short_starter_in(&self, code_language: CodeLanguage) -> bool {
        let mark = format!("<{SHORT}{}>", self.variant_of.as_ref().unwrap_or(&self.name));
        self.source_in(code_language).is_some_and(|text| text.contains(&mark))
    }

    /// The hints for the task, for a learner who has this program.
    #[must_use]
    pub fn hints_for(&self, program: &str) -> &[Translated] {
        if is_short(program) { &self.short_hints } else { &self.hints }
    }

    /// The starter from which a learner's program began, as identified by its header.
    #[must_use]
    pub fn starter_of(&self, program: &str) -> Version {
        if is_short(program) && self.has_short_starter() {
            Version::ShortStarter
        } else {
            Version::Starter
        }
    }

    /// True if a program has almost none of the code that only the short starter supplies. A learner may have replaced
    /// that starter with a solution of the full one.
    #[must_use]
    pub fn lacks_ready_made_code(&self, program: &str, code_language: CodeLanguage) -> bool {
        let [Some(short), Some(full)] = [Version::ShortStarter, Version::Solution]
            .map(|version| self.code(code_language, version, Language::English))
        else {
            return false;
        };
        let [short, full, own]: [BTreeSet<&str>; 3] = [&short, &full, program]
            .map(|text| code_lines(text, code_language).map(str::trim).collect());
        let ready_made = &short - &full;
        !is_short(program) && ready_made.intersection(&own).count() < ready_made.len() / 10
    }

    /// True if a program differs from this version only in comments, empty lines and the language of its docstrings.
    /// A starter may be that of an earlier release.
    #[must_use]
    pub fn has_code_of(
        &self,
        program: &str,
        code_language: CodeLanguage,
        version: Version,
    ) -> bool {
        if version == Version::ShortStarter && !self.has_short_starter_in(code_language) {
            return false;
        }
        if self.has_released_code(program, code_language, version) {
            return true;
        }
        let ours = self.code(code_language, version, Language::English);
        let program = self.comments.translate(program, Language::English);
        ours.is_some_and(|ours| {
            code_lines(&program, code_language).eq(code_lines(&ours, code_language))
        })
    }

    /// The whole text of its starter or its solution; `None` if the lab does not have this programming language.
    #[must_use]
    pub fn program(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> Option<String> {
        let code = self.code(code_language, version, language)?;
        Some(format!("{}\n\n{code}", self.header(code_language, version, language)))
    }

    /// Each text that an unchanged starter may have. Earlier releases wrote French tasks among English comments.
    #[must_use]
    pub fn starter_texts(&self, code_language: CodeLanguage, starter: Version) -> Vec<String> {
        let [english, french] =
            Language::ALL.map(|language| self.program(code_language, starter, language));
        let mixed = french.as_ref().map(|text| self.comments.translate(text, Language::English));
        [english, french, mixed].into_iter().flatten().collect()
    }

    /// The comment at the top of a program.
    pub(crate) fn header(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let comment = code_language.comment();
        let text = self.header_text(code_language, version, language);
        let lines = text.lines().map(|line| format!("{comment} {line}").trim_end().to_owned());
        lines.collect::<Vec<_>>().join("\n")
    }

    /// The headers that a learner's program may begin with. Up to version 0.5.0, they had the lab's number.
    pub(crate) fn known_headers(
        &self,
        code_language: CodeLanguage,
        version: Version,
    ) -> Vec<String> {
        let name = &self.name;
        let headers = Language::ALL.map(|language| self.header(code_language, version, language));
        let numbered = headers.iter().filter_map(|header| {
            Some(header.replacen(name, &format!("{}, {name}", self.number()?), 1))
        });
        numbered.chain(headers.iter().cloned()).collect()
    }

    fn header_text(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let first = self.heading(language);
        if let Some(other) = self.outlined_from(code_language).map(CodeLanguage::name) {
            return translate!(
                language,
                "{first}\n\nComplete the places that are marked TODO, and run `archipel lab check` in this folder.\n\
                 In Go, you also write the code that the starter in {other} supplies. README.md shows it.",
                "{first}\n\nComplétez les endroits marqués TODO, puis lancez `archipel lab check` dans ce dossier.\n\
                 En Go, vous écrivez aussi ce que fournit le code de départ en {other}, reproduit dans README.md."
            );
        }
        if version == Version::ShortStarter {
            let note = language.choose(SHORT_NOTE);
            return translate!(
                language,
                "{first}\n\nComplete the places that are marked TODO, and run `archipel lab check` in this folder.\n\
                 {note}",
                "{first}\n\nComplétez les endroits marqués TODO, puis lancez `archipel lab check` dans ce dossier.\n\
                 {note}"
            );
        }
        if version != Version::Starter {
            return first;
        }
        let failure = self.starter_failure.as_ref();
        let Some(StarterFailure { scene, rule }) = failure else { return first };
        translate!(
            language,
            "{first}\n\nComplete the places that are marked TODO, and run `archipel lab check` in this folder.\n\
             Until then, the check fails in the scene `{scene}`, by the rule `{rule}`.",
            "{first}\n\nComplétez les endroits marqués TODO, puis lancez `archipel lab check` dans ce dossier.\n\
             D'ici là, la vérification échoue dans la scène `{scene}`, sur la règle `{rule}`."
        )
    }

    /// The text of the starter or the solution without the header, which says how to check the lab.
    #[must_use]
    pub fn code(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> Option<String> {
        if let Some(other) = self.outlined_from(code_language) {
            let render =
                || outline::render(&self.handled_types(other), &self.shown_fields(other), language);
            return (version == Version::Starter).then(render);
        }
        Some(self.derive(self.source_in(code_language)?, code_language, version, language))
    }

    pub(crate) fn derive(
        &self,
        source: &str,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let lines = self.derive_lines(source, code_language, version, language);
        lines.into_iter().map(|(_, line)| line + "\n").collect()
    }

    /// The lines of a starter or a solution, each with its index in the source.
    pub(crate) fn derive_lines(
        &self,
        source: &str,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> Vec<(usize, String)> {
        let state = |mark: &str| {
            let name = mark.trim_start_matches(SHORT).trim_start_matches(OPTIONAL);
            let is_own = name == self.name || self.variant_of.as_deref() == Some(name);
            let is_earlier = self.continues.iter().any(|lab| lab == name);
            match (version, mark.starts_with(SHORT)) {
                _ if mark.starts_with(OPTIONAL) && !is_own && !is_earlier => Region::Later,
                // The short regions of later labs are open too, so that the next session continues in the same file.
                (Version::ShortStarter, true) if !is_earlier => Region::Current,
                (Version::ShortSolution, true) if !is_earlier && !is_own => Region::Current,
                (Version::ShortStarter | Version::ShortSolution, _) | (_, true) => Region::Solved,
                (Version::Starter, _) if is_own => Region::Current,
                _ if is_own || is_earlier => Region::Solved,
                _ => Region::Later,
            }
        };
        let comment = code_language.comment();
        let code = marks::render(without_introduction(source, comment), comment, language, state);
        let translate = self.comments.translator(language);
        let complete =
            |line: &str| translate(&fill_numbers(line).replace(LIBRARY_IN_REPOSITORY, "./node."));
        code.into_iter().map(|(index, line)| (index, complete(&line))).collect()
    }
}

/// The lines of a program that are neither empty nor only a comment.
pub(crate) fn code_lines(program: &str, code_language: CodeLanguage) -> impl Iterator<Item = &str> {
    let is_code = move |line: &&str| {
        !line.is_empty() && !line.trim_start().starts_with(code_language.comment())
    };
    program.lines().map(str::trim_end).filter(is_code)
}

fn is_short(program: &str) -> bool {
    SHORT_NOTE.iter().any(|note| program.contains(note))
}

/// Leaves out the first paragraph if it is a comment or a docstring: it describes the solution, not the starter.
fn without_introduction<'a>(source: &'a str, comment: &str) -> &'a str {
    let Some((first, rest)) = source.split_once("\n\n") else { return source };
    let is_comment = |line: &&str| line.starts_with(comment) && !marks::is_mark(line, comment);
    let others = first.lines().skip_while(is_comment).collect::<Vec<_>>().join("\n");
    let is_docstring = matches!(others.split("\"\"\"").collect::<Vec<_>>()[..], ["", _, ""]);
    if others.is_empty() || is_docstring { rest.trim_start_matches('\n') } else { source }
}

#[cfg(test)]
mod tests {
    use super::without_introduction;

    #[test]
    fn only_a_first_paragraph_without_code_is_left_out() {
        for introduction in ["# A queue.\n# Two lines.", "#!python3\n\"\"\"A queue.\n\"\"\""] {
            assert_eq!(without_introduction(&format!("{introduction}\n\n\nrun()"), "#"), "run()");
        }
        for kept in
            ["import json\n\nrun()", "# <one>\n\nrun()", "\"\"\"A queue.\n\nMore.\"\"\"", "run()"]
        {
            assert_eq!(without_introduction(kept, "#"), kept);
        }
    }
}
