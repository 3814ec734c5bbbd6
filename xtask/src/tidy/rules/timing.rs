//! Tests do not depend on timing, and start processes only through the harness.
//!
//! Clippy's `disallowed_methods` cannot replace this rule, because it would also apply to the shipped code.

use crate::tidy::{finding::Finding, repository::File};

const HARNESS: &str = "tests/harness/";

/// Begins the comment on the line above a sleep that a slow machine cannot turn into a failure. Such a sleep polls in
/// async code, or makes elapsed time an input of the test, such as the pace of a load or the length of a fault.
const EXCUSE: &str = "// Sleep: ";

/// The violations in one file.
pub(super) fn check(file: &File) -> Vec<Finding> {
    let (Some(rust), Some(text)) = (&file.rust, &file.text) else {
        return Vec::new();
    };
    if file.path.starts_with(HARNESS) {
        return Vec::new();
    }
    let lines_with = |piece| {
        let in_tests = rust.source.offsets_of(piece).into_iter().filter(|at| rust.is_test(*at));
        in_tests.map(|at| rust.source.line_of(at))
    };
    let is_excused = |line: usize| {
        let above = text.lines().take(line - 1).last();
        above.is_some_and(|above| above.trim_start().starts_with(EXCUSE))
    };

    let mut findings = Vec::new();
    for line in ["sleep(", "sleep_until(", "park_timeout("].into_iter().flat_map(lines_with) {
        if !is_excused(line) {
            let message = format!(
                "a test does not sleep: wait for a condition with `harness::wait_for`, or, if passing time is an \
                 input of the test, explain that above the line with `{EXCUSE}...`"
            );
            findings.push(Finding::new(&file.path, line, message));
        }
    }
    for line in lines_with(".spawn()") {
        let message = "start a process with `harness::Process`, which ends it with the test";
        findings.push(Finding::new(&file.path, line, message));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::{File, check};

    fn lines(path: &str, text: &str) -> Vec<usize> {
        check(&File::new(path, text.into())).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_test_neither_sleeps_nor_spawns() {
        let text = "thread::sleep(pause);\nthread::spawn(work);\ncommand.spawn();";
        assert_eq!(lines("tests/tests/up.rs", text), [1, 3]);
        assert_eq!(lines("cli/src/up.rs", text), [0; 0]);
        assert_eq!(lines("tests/harness/src/wait.rs", text), [0; 0]);
        assert_eq!(lines("cli/src/up.rs", "#[cfg(test)]\nmod tests {\nsleep(pause);\n}"), [3]);
    }

    #[test]
    fn an_excuse_covers_only_the_sleep_below_it() {
        let text = "  // Sleep: it paces the load.\nsleep(a);\nsleep(b);\n// A pause.\nsleep(c);";
        assert_eq!(lines("tests/tests/load.rs", text), [3, 5]);
    }
}
