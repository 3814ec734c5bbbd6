//! Which lines of a solution the learner writes.

use std::collections::BTreeSet;

use node_tester::language::{CodeLanguage, Language};

use crate::{Lab, Version};

/// A line of a solution.
#[derive(Clone, Debug)]
pub struct SolutionLine {
    /// Its text, without the line end.
    pub text: String,
    /// True if the starter lacks it.
    pub fills_gap: bool,
}

impl Lab {
    /// The solution of this starter; `None` if the lab has none in this programming language.
    #[must_use]
    pub fn solution_lines(
        &self,
        code_language: CodeLanguage,
        starter: Version,
        language: Language,
    ) -> Option<Vec<SolutionLine>> {
        let source = self.source_in(code_language)?;
        let solution = match starter {
            Version::ShortStarter => {
                self.has_short_starter_in(code_language).then_some(Version::ShortSolution)?
            }
            _ => Version::Solution,
        };
        let lines =
            |version| self.derive_lines(source, code_language, version, language).into_iter();
        let given: BTreeSet<usize> = lines(starter).map(|(index, _)| index).collect();
        let line = |(index, text)| SolutionLine { text, fills_gap: !given.contains(&index) };
        Some(lines(solution).map(line).collect())
    }
}
