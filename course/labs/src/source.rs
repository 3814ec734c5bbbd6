//! Derives starters and solutions from the files in `course/labs/solutions/`.
//!
//! Such a file is a working program: the solution of the last lab that it serves. Comments mark what each lab adds.
//! TypeScript has `//` in place of `#`.
//!
//! ```text
//!   # <pay-once>                 the lab that adds the following code; regions may be nested
//!   #en: Remember the payment.   what its starter says to do here, in English
//!   #fr: Retenez le paiement.    and in French
//!   #: charge(amount)            a line that stands here until the lab is solved
//!   charge_once(payment)         a line of the solution
//!   # </pay-once>
//! ```
//! The first paragraph of the file is replaced by one that says how to check the lab.

use std::cmp::Ordering;

use tester::{language::Language, translate};

use crate::Lab;

/// A programming language in which the labs are offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CodeLanguage {
    /// Python.
    Python,
    /// TypeScript.
    TypeScript,
}

impl CodeLanguage {
    /// Both of them.
    pub const ALL: [Self; 2] = [Self::Python, Self::TypeScript];

    /// Its name for people.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Python => "Python",
            Self::TypeScript => "TypeScript",
        }
    }

    /// The ending of its files.
    #[must_use]
    pub const fn extension(self) -> &'static str {
        match self {
            Self::Python => "py",
            Self::TypeScript => "ts",
        }
    }

    /// The files that a program needs beside it, with their names.
    #[must_use]
    pub const fn companions(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Python => &[("node.py", include_str!("../../library/node.py"))],
            Self::TypeScript => &[
                ("node.ts", include_str!("../../library/node.ts")),
                ("package.json", "{ \"type\": \"module\" }\n"),
            ],
        }
    }

    const fn comment(self) -> &'static str {
        match self {
            Self::Python => "#",
            Self::TypeScript => "//",
        }
    }
}

/// Whether the code of a lab is still to be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// The earlier labs are solved, and comments say what to do for this one.
    Starter,
    /// This lab is solved too.
    Solution,
}

impl Lab {
    /// The whole text of its starter or its solution.
    #[must_use]
    pub fn program(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let comment = code_language.comment();
        let header = self.header(version, language);
        let header = header.lines().map(|line| format!("{comment} {line}").trim_end().to_owned());
        let code = self.code(code_language, version, language);
        format!("{}\n\n{code}", header.collect::<Vec<_>>().join("\n"))
    }

    fn header(&self, version: Version, language: Language) -> String {
        let first = self.heading(language);
        let Some(failure) = self.starter_failure.filter(|_| version == Version::Starter) else {
            return first;
        };
        let (scene, rule) = (failure.scene, failure.rule);
        translate!(
            language,
            "{first}\n\nComplete the places that are marked TODO, and run `archipel lab check` in this folder.\n\
             Until then, the check fails in the scene `{scene}`, by the rule `{rule}`.",
            "{first}\n\nComplétez les endroits marqués TODO, puis lancez `archipel lab check` dans ce dossier.\n\
             D'ici là, la vérification échoue dans la scène `{scene}`, sur la règle `{rule}`."
        )
    }

    /// Its starter or its solution without the first paragraph.
    #[must_use]
    pub fn code(
        &self,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let source = match code_language {
            CodeLanguage::Python => self.source.python,
            CodeLanguage::TypeScript => self.source.typescript,
        };
        self.derive(source, code_language, version, language)
    }

    pub(crate) fn derive(
        &self,
        source: &str,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> String {
        let state = |name: &str| {
            let other = Self::named(name).unwrap_or_else(|| panic!("`{name}` is not a lab"));
            match (other.number().cmp(&self.number()), version) {
                (Ordering::Less, _) | (Ordering::Equal, Version::Solution) => Region::Solved,
                (Ordering::Equal, Version::Starter) => Region::Current,
                (Ordering::Greater, _) => Region::Later,
            }
        };
        let (_, code) = source.split_once("\n\n").expect("a source begins with a paragraph");
        render(code.trim_start_matches('\n'), code_language.comment(), language, state)
    }
}

/// How far the learner is with the lab of a marked region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Region {
    Solved,
    Current,
    Later,
}

fn render(
    source: &str,
    comment: &str,
    language: Language,
    state: impl Fn(&str) -> Region,
) -> String {
    let mut open: Vec<(&str, Region)> = Vec::new();
    let (mut text, mut is_in_task) = (String::new(), false);
    for line in source.lines() {
        let indent = &line[..line.len() - line.trim_start().len()];
        let mark = line.trim_start().strip_prefix(comment).unwrap_or_default();
        let (innermost, outer) = match open.split_last() {
            Some(((_, innermost), outer)) => (*innermost, outer),
            None => (Region::Solved, &[][..]),
        };
        let is_shown = outer.iter().all(|(_, region)| *region == Region::Solved);
        let mut shown = None;
        if let Some(name) = mark.strip_prefix(" <").and_then(|rest| rest.strip_suffix('>')) {
            match name.strip_prefix('/') {
                Some(name) => {
                    assert_eq!(open.pop().map(|(open, _)| open), Some(name), "marks are paired");
                }
                None => open.push((name, state(name))),
            }
            is_in_task = false;
        } else if let Some((tag @ ("en" | "fr"), task)) = mark.split_once(':') {
            if innermost == Region::Current && tag == language.tag() {
                let label = if is_in_task { "" } else { " TODO:" };
                shown = Some(format!("{indent}{comment}{label}{task}"));
                is_in_task = true;
            }
        } else if let Some(code) = mark.strip_prefix(':') {
            let code = code.strip_prefix(' ').unwrap_or(code);
            shown = (innermost != Region::Solved).then(|| format!("{indent}{code}"));
        } else if innermost == Region::Solved {
            shown = Some(line.to_owned());
        }
        if let Some(line) = shown.filter(|_| is_shown) {
            text.push_str(line.trim_end());
            text.push('\n');
        }
    }
    assert!(open.is_empty(), "marks are paired");
    text
}

#[cfg(test)]
mod tests {
    use tester::language::Language;

    use super::{Region, render};

    const SOURCE: &str = "\
def vote():
    # <one>
    #en: Decide,
    #en: and reply.
    #fr: Décidez.
    #: pass
    # Once in a term.
    # <two>
    #en: Flush.
    #: reply()
    flush(reply)
    # </two>
    # </one>
";

    fn text(one: Region, two: Region, language: Language) -> String {
        render(SOURCE, "#", language, |name| if name == "one" { one } else { two })
    }

    #[test]
    fn a_starter_has_its_task_and_the_solutions_of_earlier_labs() {
        let first = text(Region::Current, Region::Later, Language::English);
        assert_eq!(first, "def vote():\n    # TODO: Decide,\n    # and reply.\n    pass\n");
        let french = text(Region::Current, Region::Later, Language::French);
        assert_eq!(french, "def vote():\n    # TODO: Décidez.\n    pass\n");
        let second = text(Region::Solved, Region::Current, Language::English);
        assert_eq!(second, "def vote():\n    # Once in a term.\n    # TODO: Flush.\n    reply()\n");
    }

    #[test]
    fn a_solution_has_nothing_of_later_labs() {
        let first = text(Region::Solved, Region::Later, Language::English);
        assert_eq!(first, "def vote():\n    # Once in a term.\n    reply()\n");
        let second = text(Region::Solved, Region::Solved, Language::English);
        assert_eq!(second, "def vote():\n    # Once in a term.\n    flush(reply)\n");
    }
}
