//! What `cargo xtask check` prints: its choice, and at the end what has passed and what is left to CI.

use std::collections::BTreeMap;

use super::{
    changes::Changes,
    choice::{Choice, is_markdown},
};
use crate::ignored::IgnoredTest;

/// The languages that the step `scripts` lints.
const SCRIPTS: [&str; 5] = [".py", ".ts", ".js", ".cjs", ".go"];

/// The files of which pages are made.
const PAGES: [&str; 3] = [".html", ".css", ".js"];

/// A longer list is cut off.
const NAMES_MAX: usize = 8;

/// The changed files, and what runs for them.
pub(super) fn chosen(changes: &Changes, choice: &Choice) -> String {
    let count = changes.files.len();
    format!(
        "{count} {} {}: {}\n  clippy:            {}\n  tests of crates:   {}\n  end-to-end tests:  {}\n",
        if count == 1 { "file" } else { "files" },
        changes.origin,
        list(&changes.files),
        list(&choice.linted),
        list(&choice.tested),
        list(&choice.end_to_end),
    )
}

/// The last lines of a run in which nothing has failed. `output` is what the tests have printed.
///
/// # Errors
/// The same lines, if no test has run although more than Markdown has changed.
pub(super) fn verdict(changes: &Changes, choice: &Choice, output: &str) -> Result<String, String> {
    let left = left_to_ci(changes, choice, output)?.join("\n  ");
    let passed = passed_tests(output);
    let linters = if choice.linted.is_empty() { "the formatter" } else { "the formatter, clippy" };
    let verdict = if passed > 0 {
        format!("Passed: {linters}, tidy and {passed} tests.")
    } else if changes.files.iter().all(|file| is_markdown(file)) && choice.unsupported.is_empty() {
        "Passed: tidy, which checks Markdown. No test has run.".to_owned()
    } else {
        return Err(format!(
            "\nLeft to CI:\n  {left}\n\nNot tested: {linters} and tidy found nothing, but no test of this change \
             runs here."
        ));
    };
    Ok(format!("Left to CI:\n  {left}\n\n{verdict}"))
}

fn left_to_ci(changes: &Changes, choice: &Choice, output: &str) -> Result<Vec<String>, String> {
    let mut lines = vec!["clippy and the tests for everything that is not named above".to_owned()];
    if !choice.unsupported.is_empty() {
        lines.push(format!("what needs Linux, macOS or WSL: {}", list(&choice.unsupported)));
    }
    if cfg!(windows) {
        lines.push("whether the patches in simulator/mutants still apply".to_owned());
    }
    if !choice.untested_files.is_empty() {
        lines.push(format!("files that no test here reads: {}", list(&choice.untested_files)));
    }

    let has_changed = |endings: &[&str]| {
        changes.files.iter().any(|file| endings.iter().any(|ending| file.ends_with(ending)))
    };
    if has_changed(&SCRIPTS) {
        lines.push("the linters for your scripts: cargo xtask ci --only scripts".to_owned());
    }
    if has_changed(&PAGES) {
        lines.push("pages in a browser: cargo xtask ci --only play".to_owned());
    }

    let ignored = IgnoredTest::all_in(output);
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for test in &ignored {
        if let Some(step) = test.steps()?.first() {
            *counts.entry(step).or_default() += 1;
        }
    }
    for (step, count) in counts {
        lines.push(format!(
            "{count} of the tests that were ignored above: cargo xtask ci --only {step}"
        ));
    }
    Ok(lines)
}

/// Adds up the lines `test result: ok. N passed; ...`.
fn passed_tests(output: &str) -> usize {
    let results = output.lines().filter_map(|line| line.strip_prefix("test result: ok. "));
    results.filter_map(|result| result.split(' ').next()?.parse::<usize>().ok()).sum()
}

fn list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names: Vec<&str> = names.into_iter().map(String::as_str).collect();
    match names.len() {
        0 => "none".to_owned(),
        count if count <= NAMES_MAX => names.join(", "),
        count => format!("{} and {} more", names[..NAMES_MAX].join(", "), count - NAMES_MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::{Changes, Choice};

    const NONE_PASSED: &str = "test a ... ignored, needs Chromium: `cargo xtask ci --only play` runs it\n\
                               test result: ok. 0 passed; 0 failed; 1 ignored\n";

    fn verdict(file: &str, output: &str) -> Result<String, String> {
        let changes = Changes { files: vec![file.to_owned()], origin: String::new() };
        super::verdict(&changes, &Choice::default(), output)
    }

    #[test]
    fn the_verdict_counts_passed_tests_and_names_the_steps_of_ignored_ones() {
        let output =
            format!("test result: ok. 2 passed;\n{NONE_PASSED}test result: ok. 40 passed;\n");
        let text = verdict("a.rs", &output).unwrap();
        assert!(text.ends_with("and 42 tests."), "{text}");
        assert!(
            text.contains("1 of the tests that were ignored above: cargo xtask ci --only play")
        );
    }

    #[test]
    fn only_markdown_passes_without_a_test() {
        assert!(verdict("a.rs", NONE_PASSED).unwrap_err().contains("Not tested"));
        assert!(verdict("a.js", "").unwrap_err().contains("--only scripts"));
        assert!(verdict("a.md", "").unwrap().ends_with("No test has run."));
    }
}
