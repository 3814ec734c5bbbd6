//! Ignored tests. The reason in a test's `#[ignore]` says which steps of `cargo xtask ci` run it:
//!
//! ```text
//! needs Chromium: `cargo xtask ci --only play` runs it                  the full level
//! long: `cargo xtask ci --only real` or `--only faults` runs it         the full level and the quick level
//! ```
//! A test whose name begins with `soak_` or `benchmark_` belongs to `cargo xtask soak`, and one that begins with
//! `child_` is started by another test.

/// The steps of the full level that a reason may name.
pub(crate) const FULL_STEPS: [&str; 10] = [
    "chores",
    "course",
    "foreign",
    "lab-mutants",
    "models",
    "pages",
    "play",
    "projects",
    "real",
    "upgrade",
];
/// The steps of the quick level that a reason may name.
pub(crate) const QUICK_STEPS: [&str; 5] = ["browser", "faults", "interop", "labs", "simulations"];

/// This step runs the tests whose reason names no step of the full level, so that a new test cannot be forgotten.
const DEFAULT_STEP: &str = "real";

/// A test that plain `cargo test` does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IgnoredTest {
    /// Its name, with its modules.
    pub(crate) name: String,
    pub(crate) reason: String,
}

impl IgnoredTest {
    /// The ignored tests in the output of a test program.
    pub(crate) fn all_in(output: &str) -> Vec<Self> {
        output.lines().filter_map(Self::parse).collect()
    }

    /// Reads `test NAME ... ignored, REASON`.
    fn parse(line: &str) -> Option<Self> {
        let (name, reason) = line.strip_prefix("test ")?.split_once(" ... ignored")?;
        let name = name.strip_suffix(" - should panic").unwrap_or(name);
        Some(Self { name: name.to_owned(), reason: reason.trim_start_matches(", ").to_owned() })
    }

    /// The steps that run this test, beginning with that of the full level. It is empty if CI leaves the test out.
    ///
    /// # Errors
    /// If the reason names a step that does not select tests by their reasons.
    pub(crate) fn steps(&self) -> Result<Vec<&str>, String> {
        let is_outside_ci = |part: &str| {
            ["soak_", "benchmark_", "child_"].iter().any(|start| part.starts_with(start))
        };
        if self.name.split("::").any(is_outside_ci) {
            return Ok(Vec::new());
        }

        let named = self.reason.split("--only ").skip(1).filter_map(|rest| rest.split('`').next());
        let (mut steps, others): (Vec<&str>, Vec<&str>) =
            named.partition(|step| FULL_STEPS.contains(step));
        if let Some(unknown) = others.iter().find(|step| !QUICK_STEPS.contains(step)) {
            return Err(format!(
                "the #[ignore] of {} names the step `{unknown}`: name one of {FULL_STEPS:?}, and for the quick \
                 level also one of {QUICK_STEPS:?}",
                self.name
            ));
        }
        if steps.is_empty() {
            steps.push(DEFAULT_STEP);
        }
        steps.extend(others);
        Ok(steps)
    }
}

#[cfg(test)]
mod tests {
    use super::IgnoredTest;

    fn steps(name: &str, reason: &str) -> Result<String, String> {
        let test = IgnoredTest { name: name.to_owned(), reason: reason.to_owned() };
        Ok(test.steps()?.join(" "))
    }

    #[test]
    fn names_and_reasons_are_read_from_the_output_of_a_test_program() {
        let output = "test a::one ... ok\ntest a::two ... ignored, long\ntest three - should panic ... ignored\n\
                      test result: ok. 1 passed; 0 failed; 2 ignored\n";
        let tests = IgnoredTest::all_in(output);
        let pairs: Vec<_> = tests.iter().map(|test| (&*test.name, &*test.reason)).collect();
        assert_eq!(pairs, [("a::two", "long"), ("three", "")]);
    }

    #[test]
    fn a_test_runs_in_the_steps_that_its_reason_names() {
        assert_eq!(steps("a", "long: `cargo xtask ci --only play` runs it").unwrap(), "play");
        let both = "long: `cargo xtask ci --only models` or `--only faults` runs it";
        assert_eq!(steps("a", both).unwrap(), "models faults");
    }

    #[test]
    fn the_full_level_runs_a_test_whose_reason_names_none_of_its_steps() {
        assert_eq!(steps("a", "long").unwrap(), "real");
        assert_eq!(steps("a", "`cargo xtask ci --only labs` runs it").unwrap(), "real labs");
    }

    #[test]
    fn soak_tests_benchmarks_and_children_run_in_no_step() {
        for name in ["soak_a", "a::benchmark_b", "a::child_b"] {
            assert_eq!(steps(name, "long").unwrap(), "", "{name}");
        }
        assert_eq!(steps("a::a_child_ends", "long").unwrap(), "real");
    }

    #[test]
    fn a_misspelled_step_is_an_error() {
        let error = steps("a::b", "`cargo xtask ci --only paly` runs it").unwrap_err();
        assert!(error.contains("a::b") && error.contains("`paly`"), "{error}");
    }
}
