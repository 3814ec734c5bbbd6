//! Reads which tests have run, and which have failed, from the output of `cargo test` and cargo-nextest.

use std::collections::{BTreeMap, BTreeSet};

/// The status prefixes that mark a failed test.
const FAILURES: [&str; 4] = ["FAIL", "TIMEOUT", "SIG", "ABORT"];
/// The limits on the excerpt of a panic.
const PANIC_LINES_MAX: usize = 3;
const PANIC_LINE_CHARACTERS_MAX: usize = 400;

/// The failed tests, each with the first lines of its panic. There are none after a timeout, for example.
pub(super) fn failed_tests(output: &str) -> BTreeMap<String, Vec<String>> {
    let output = without_colours(output);
    let tests =
        tests_with(&output, |state| FAILURES.iter().any(|failure| state.starts_with(failure)));
    tests.into_iter().map(|test| (test.clone(), panic_of(&test, &output))).collect()
}

fn panic_of(test: &str, output: &str) -> Vec<String> {
    let thread = format!("thread '{test}'");
    let lines = output.lines().map(str::trim);
    let panic =
        lines.skip_while(|line| !line.starts_with(&thread)).take_while(|line| !line.is_empty());
    panic
        .take(PANIC_LINES_MAX)
        .map(|line| line.chars().take(PANIC_LINE_CHARACTERS_MAX).collect())
        .collect()
}

/// The `names` that match no test that ran.
pub(super) fn tests_not_run<'a>(output: &str, names: &[&'a str]) -> Vec<&'a str> {
    let run = tests_with(&without_colours(output), |state| !state.starts_with("ignored"));
    names.iter().copied().filter(|name| !run.contains(*name)).collect()
}

fn tests_with(output: &str, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let wanted = output.lines().filter_map(name_and_state).filter(|(_, state)| is_wanted(state));
    wanted.map(|(name, _)| name.to_owned()).collect()
}

/// Reads `test NAME ... STATE`, or `STATE [ 0.1s] (1/9) PROGRAM NAME`.
fn name_and_state(line: &str) -> Option<(&str, &str)> {
    if let Some(rest) = line.strip_prefix("test ") {
        let (name, state) = rest.split_once(" ... ")?;
        return Some((name.strip_suffix(" - should panic").unwrap_or(name), state));
    }
    let (state, rest) = line.trim_start().split_once(" [")?;
    let (_, test) = rest.split_once("s] ")?;
    Some((test.split_whitespace().last()?, state))
}

/// Removes escape sequences such as `ESC [ 1 ; 31 m`.
fn without_colours(text: &str) -> String {
    let mut parts = text.split('\x1b');
    let first = parts.next().unwrap_or_default();
    let others = parts.map(|part| part.split_once('m').map_or(part, |(_, rest)| rest));
    [first].into_iter().chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::{failed_tests, tests_not_run};

    fn names(output: &str) -> Vec<String> {
        failed_tests(output).into_keys().collect()
    }

    #[test]
    fn an_unknown_or_ignored_test_counts_as_not_run() {
        let output = "test a::one ... ok\ntest b - should panic ... ok\ntest c ... ignored, long\n\
                      \x20       PASS [   1.000s] (1/4) archipel-tests::end-to-end kv::passes\n";
        let names = ["a::one", "one", "b", "c", "kv::passes", "kv::pass"];
        assert_eq!(tests_not_run(output, &names), ["one", "c", "kv::pass"]);
    }

    #[test]
    fn the_failures_of_cargo_test_are_found() {
        let output = "test a::passes ... ok\ntest a::fails ... FAILED\ntest b - should panic ... FAILED\n\
                      test c ... ignored, long\ntest result: FAILED. 1 passed; 2 failed\n";
        assert_eq!(names(output), ["a::fails", "b"]);
    }

    #[test]
    fn a_failed_test_comes_with_its_own_panic() {
        let output = "test a ... FAILED\ntest ab ... FAILED\ntest c ... FAILED\n\
                      thread 'ab' (7) panicked at ab.rs:1:1:\nother\n\n\
                      \x20   thread 'a' (8) panicked at a.rs:2:5:\n    no leader\n\nfailures:\n";
        let failed = failed_tests(output);
        assert_eq!(failed["a"], ["thread 'a' (8) panicked at a.rs:2:5:", "no leader"]);
        assert!(failed["c"].is_empty());
    }

    #[test]
    fn each_nextest_failure_is_found_once_even_in_coloured_output() {
        let failed = "\x1b[31;1m        FAIL\x1b[0m [   0.012s] (2/4) \x1b[35;1marchipel-tests::end-to-end\x1b[0m \
                      \x1b[36mkv::up\x1b[0m\x1b[36m::\x1b[0m\x1b[34;1mstarts\x1b[0m\n";
        let others = "        PASS [   1.000s] (1/4) archipel-tests::end-to-end kv::passes\n\
                      \x20       SLOW [>120.000s] (───) archipel-tests::end-to-end kv::is_slow\n\
                      \x20    TIMEOUT [1440.002s] (3/4) archipel-tests::end-to-end kv::hangs\n\
                      \x20    SIGABRT [   0.300s] (4/4) archipel-kv aborts\n\
                      \x20   test printed_by_a_child ... FAILED\n";
        let output = [failed, others, failed].concat();
        assert_eq!(names(&output), ["aborts", "kv::hangs", "kv::up::starts"]);
    }
}
