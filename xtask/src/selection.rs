//! Selects the tests of a step. cargo-nextest cannot filter by the reason of an ignored test, so this module asks each
//! test program for its reasons, and writes a filter that lists the chosen tests by name.

use std::{fs, path::Path, process::Command};

use serde_json::Value;

use crate::{
    ignored::IgnoredTest,
    nextest::{self, Tests},
    output_of,
};

/// Returns the command that runs the ignored tests of a step, `threads` at a time.
///
/// # Errors
/// As for [`of_step`].
pub(crate) fn command(root: &Path, step: &str, threads: usize) -> Result<Command, String> {
    nextest::command(root, Tests::Ignored, &of_step(root, step)?, threads)
}

/// The filter for the ignored tests of a step.
///
/// # Errors
/// If the tests cannot be built, a reason names a wrong step, or no test belongs to this step.
pub(crate) fn of_step(root: &Path, step: &str) -> Result<String, String> {
    ignored_tests(root, |_, steps| steps.contains(&step))?
        .ok_or_else(|| format!("no #[ignore] names the step `{step}`, so it would test nothing"))
}

/// The filter for the ignored tests that do not belong to a step. A filter must fit into one argument, so it lists only
/// tests whose program or name begins with one of `prefixes`.
///
/// # Errors
/// If the tests cannot be built, or a reason names a wrong step.
pub(crate) fn outside_step(root: &Path, step: &str, prefixes: &[&str]) -> Result<String, String> {
    let filter = ignored_tests(root, |names, steps| {
        let has_prefix = |name: &&str| prefixes.iter().any(|prefix| name.starts_with(prefix));
        names.iter().any(has_prefix) && !steps.contains(&step)
    })?;
    Ok(filter.unwrap_or_else(|| "none()".to_owned()))
}

/// The filter for the ignored tests that are wanted, if there are any. `is_wanted` gets the names of the program and
/// the test, and the test's steps.
fn ignored_tests(
    root: &Path,
    is_wanted: impl Fn([&str; 2], &[&str]) -> bool,
) -> Result<Option<String>, String> {
    let [list, _] = nextest::list(root)?;
    let json = fs::read(&list).map_err(|error| format!("{}: {error}", list.display()))?;
    let json: Value = serde_json::from_slice(&json).unwrap_or_default();
    let unknown_format = || format!("{} has an unknown format", list.display());

    let mut filters = Vec::new();
    for (id, program) in json["rust-binaries"].as_object().ok_or_else(unknown_format)? {
        let mut names = Vec::new();
        for test in ignored_in(program["binary-path"].as_str().ok_or_else(unknown_format)?)? {
            if is_wanted([id, &test.name], &test.steps()?) {
                names.push(test.name);
            }
        }
        if !names.is_empty() {
            filters.push(format!("binary_id(={id}) & test(/^({})$/)", names.join("|")));
        }
    }
    Ok((!filters.is_empty()).then(|| format!("({})", filters.join(" | "))))
}

/// The ignored tests of one program. Its list has no reasons, but it prints them when it is told to run these tests
/// without `--ignored`, and skips them.
fn ignored_in(program: &str) -> Result<Vec<IgnoredTest>, String> {
    let list = output_of(Command::new(program).args(["--list", "--ignored", "--format=terse"]))?;
    let names: Vec<&str> = list.lines().filter_map(|line| line.strip_suffix(": test")).collect();
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let skipped = output_of(Command::new(program).args(["--color=never", "--exact"]).args(&names))?;
    let tests = IgnoredTest::all_in(&skipped);
    if tests.len() != names.len() {
        return Err(format!(
            "{program} has {} ignored tests, but printed:\n{skipped}",
            names.len()
        ));
    }
    Ok(tests)
}

#[cfg(test)]
mod tests {
    use std::env;

    use super::ignored_in;

    #[test]
    fn the_reasons_are_read_from_a_real_test_program() {
        let tests = ignored_in(env::current_exe().unwrap().to_str().unwrap()).unwrap();
        let runs_in_chores = |test: &super::IgnoredTest| test.steps() == Ok(vec!["chores"]);
        assert!(!tests.is_empty() && tests.iter().all(runs_in_chores), "{tests:?}");
    }
}
