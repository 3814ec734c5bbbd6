//! Recognizes the starters of earlier releases, so that a folder in which nobody has worked stays unchanged when a
//! later release rewords a task or moves a gap.
//!
//! Each line of `released_starters.txt` names a lab and a kind of starter, followed by fingerprints: of the whole text
//! below the header, and of the code alone, in each language. The test `released_starters_are_recognized` writes that
//! file from the history of the repository.

use node_tester::language::CodeLanguage;

use crate::{Lab, Version, source::code_lines};

const FINGERPRINTS: &str = include_str!("released_starters.txt");

/// The 64-bit FNV-1a hash of some lines, in hexadecimal.
fn fingerprint<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let bytes = lines.flat_map(|line| line.bytes().chain(*b"\n"));
    let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    format!("{hash:016x}")
}

impl Lab {
    /// True if a program is exactly a starter of this release or of an earlier one. Not even a comment was added, so
    /// replacing it loses nothing.
    #[must_use]
    pub fn is_untouched_starter(
        &self,
        program: &str,
        code_language: CodeLanguage,
        starter: Version,
    ) -> bool {
        self.starter_texts(code_language, starter).iter().any(|text| text == program)
            || self
                .below_header(program, code_language, starter)
                .is_some_and(|text| self.was_released(starter, &fingerprint(text.lines())))
    }

    /// True if a program has the code of a starter of an earlier release, whatever its comments.
    pub(crate) fn has_released_code(
        &self,
        program: &str,
        code_language: CodeLanguage,
        starter: Version,
    ) -> bool {
        self.was_released(starter, &fingerprint(code_lines(program, code_language)))
    }

    /// The line of `released_starters.txt` for this lab's starter in one programming language.
    #[must_use]
    pub fn starter_fingerprints(&self, code_language: CodeLanguage, starter: Version) -> String {
        let mut fingerprints = Vec::new();
        for program in self.starter_texts(code_language, starter) {
            let text = self.below_header(&program, code_language, starter);
            fingerprints.extend(text.map(|text| fingerprint(text.lines())));
            fingerprints.push(fingerprint(code_lines(&program, code_language)));
        }
        fingerprints.sort();
        fingerprints.dedup();
        self.line_start(starter) + &fingerprints.join(" ")
    }

    fn below_header<'a>(
        &self,
        program: &'a str,
        code_language: CodeLanguage,
        starter: Version,
    ) -> Option<&'a str> {
        let headers = self.known_headers(code_language, starter);
        headers.iter().find_map(|header| program.strip_prefix(header.as_str()))
    }

    fn was_released(&self, version: Version, fingerprint: &str) -> bool {
        let start = self.line_start(version);
        let mut lines = FINGERPRINTS.lines().filter_map(|line| line.strip_prefix(&start));
        lines.any(|line| line.contains(fingerprint))
    }

    fn line_start(&self, version: Version) -> String {
        format!("{} {version:?} ", self.variant_of.as_ref().unwrap_or(&self.name))
    }
}
