//! `cargo xtask ci`: the checks, in two levels. The quick level must pass before a change is merged, and the full level
//! before a release. Each level runs the same steps every time, and no step is retried. Nondeterministic checks belong
//! in `cargo xtask soak`.
//!
//! ```text
//!   steps         what is checked, at which level, and what must end before
//!   shards        the parts of the full level, for separate machines
//!   workspace     the steps that are one call of Cargo
//!   schedule      runs steps side by side, so that the compiler uses the time in which tests wait
//!   passed_steps  the steps of the full level that have passed on these sources
//!   results       finds the results of tests in the output of a step
//!   summary       the table at the end, and the verdict
//! ```

mod passed_steps;
mod results;
mod schedule;
mod shards;
mod steps;
mod summary;
mod workspace;

use std::{
    env,
    path::Path,
    process::{self, Command},
};

use passed_steps::PassedSteps;
use steps::{ADVISORIES, Level, STEPS, Step, TOOLS, Work};

use crate::{
    cores, selection,
    succeed::{succeed, succeed_with_output},
    task::as_strs,
};

/// The exit code of a step whose requirements are missing, as in Automake.
const NOT_RUN: i32 = 77;

const README_TESTS: &[&str] = &["cargo", "test"];

/// What to run; by default the quick level.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask ci
  cargo xtask ci -- cargo test --offline
  cargo xtask ci --full --shard course
  cargo xtask ci --only real,pages
  cargo xtask ci --only chores task::tests::the_examples_in_the_help_are_accepted")]
pub(crate) struct Plan {
    /// Run the full level: all long tests, the released program, its packages and images. Steps that have passed on the
    /// same sources are skipped
    #[arg(long)]
    full: bool,
    /// Run one part of the full level, as a machine of GitHub does
    #[arg(long, value_name = "NAME", requires = "full", conflicts_with = "command")]
    shard: Option<String>,
    /// List the steps of both levels
    #[arg(long, exclusive = true)]
    list: bool,
    /// Run one step, or some of its tests; or several steps, with commas between them, side by side
    #[arg(long, num_args = 1.., value_names = ["STEP", "TEST"], exclusive = true)]
    #[arg(allow_hyphen_values = true)]
    only: Vec<String>,
    /// Only install the third-party programs that these steps need
    #[arg(long, value_name = "STEP,STEP", exclusive = true)]
    install: Option<String>,
    /// The command of the step `test`
    #[arg(last = true, default_values = README_TESTS)]
    command: Vec<String>,
}

/// Runs `cargo xtask ci`.
///
/// # Errors
/// What has failed, or a wrong name.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    if plan.list {
        print!("{}", list());
        return Ok(());
    }
    if let Some(names) = &plan.install {
        return install(root, &find_all(names)?);
    }
    let command = as_strs(&plan.command);
    match (plan.only.as_slice(), &plan.shard) {
        ([names], _) if names.contains(',') => {
            let mut steps = find_all(names)?;
            if !steps.iter().any(|step| step.name == TOOLS) {
                steps.insert(0, find(TOOLS)?);
            }
            run_all(root, &steps, &command, None)
        }
        ([name, tests @ ..], _) => run_one(root, find(name)?, &as_strs(tests)),
        ([], Some(shard)) => run_full(root, &shards::steps(shard)?, &command),
        ([], None) if plan.full => run_full(root, &Level::Full.steps(), &command),
        ([], None) => run_all(root, &Level::Quick.steps(), &command, None),
    }
}

/// Runs the given steps of the full level, skipping those that have already passed. All data is kept on disk.
fn run_full(root: &Path, steps: &[&'static Step], tests: &[&str]) -> Result<(), String> {
    let passed_steps = PassedSteps::open(root, &crate::target_folder(root), tests)?;
    let on_disk = format!("TMPDIR={}", env::temp_dir().display());
    run_all(root, steps, &[&["env", &on_disk], tests].concat(), Some(&passed_steps))
}

/// Runs these steps side by side, and prints their times and failures.
fn run_all(
    root: &Path,
    steps: &[&'static Step],
    tests: &[&str],
    passed_steps: Option<&PassedSteps>,
) -> Result<(), String> {
    let reports = schedule::run(root, steps, tests, passed_steps)?;
    print!("{}", summary::table(&reports));
    summary::verdict(&reports, env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true"))
}

/// Runs one step, or only the named tests of it, after installing what it needs.
fn run_one(root: &Path, step: &Step, tests: &[&str]) -> Result<(), String> {
    let name = step.name;
    if !tests.is_empty() && matches!(step.work, Work::Check(_)) {
        return Err(format!("the step `{name}` has no tests: run `cargo xtask ci --only {name}`"));
    }
    if let Err(message) = (step.needs)(root) {
        eprintln!("{name} cannot run, because a requirement is missing:\n{message}");
        process::exit(NOT_RUN);
    }
    match step.work {
        Work::Check(check) => check(root),
        Work::Tests(command) => run_tests(command(root)?, tests),
        Work::Sample => run_tests(selection::command(root, name, cores::waiting_tests())?, tests),
    }
}

/// Runs the named tests, or all tests if no name is given. Each name must match a test.
fn run_tests(mut command: Command, tests: &[&str]) -> Result<(), String> {
    if tests.is_empty() {
        return succeed(&mut command);
    }
    only(&mut command, tests);
    let mut output = String::new();
    let failure = succeed_with_output(command, &mut output).err();
    let not_run = results::tests_not_run(&output, tests).into_iter().map(|name| {
        format!("No test `{name}` has run. The name must be complete, with its modules, and belong to this step.")
    });
    let errors: Vec<String> = failure.into_iter().chain(not_run).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// Limits a call of `cargo test` or cargo-nextest to the tests with these names.
fn only<'a>(command: &'a mut Command, tests: &[&str]) -> &'a mut Command {
    if !command.get_args().any(|arg| arg == "--") {
        command.arg("--");
    }
    command.arg("--exact").args(tests)
}

/// Installs the requirements of these steps, one after the other, because package managers do not run side by side.
fn install(root: &Path, steps: &[&Step]) -> Result<(), String> {
    let required = steps.iter().filter(|step| step.name != ADVISORIES);
    let missing = |step: &&Step| Some(format!("{}: {}", step.name, (step.needs)(root).err()?));
    let errors: Vec<String> = required.filter_map(missing).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// A line for each step, with its levels.
fn list() -> String {
    let line = |step: &Step| {
        let [quick, full] = [(Level::Quick, "quick"), (Level::Full, "full")]
            .map(|(level, name)| if step.levels.contains(&level) { name } else { "" });
        format!("{:<12} {quick:<5} {full:<4}  {}\n", step.name, step.holds)
    };
    STEPS.iter().map(line).collect()
}

fn find_all(names: &str) -> Result<Vec<&'static Step>, String> {
    let names: Vec<&str> =
        names.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
    names.iter().try_for_each(|name| find(name).map(drop))?;
    Ok(STEPS.iter().filter(|step| names.contains(&step.name)).collect())
}

fn find(name: &str) -> Result<&'static Step, String> {
    STEPS.iter().find(|step| step.name == name).ok_or_else(|| {
        let names: Vec<&str> = STEPS.iter().map(|step| step.name).collect();
        format!("the step `{name}` does not exist; the steps are: {}", names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use std::{path::Path, process::Command};

    use super::{only, run};

    fn error(args: &[&str]) -> String {
        let result = crate::task::parse(args).and_then(|plan| run(Path::new("."), &plan));
        result.expect_err("the arguments are wrong")
    }

    #[test]
    fn the_error_for_an_unknown_step_lists_the_valid_steps() {
        for names in ["formt", "tidy,formt"] {
            let error = error(&["--only", names]);
            assert!(error.contains("`formt`") && error.contains("format, tidy"), "{error}");
        }
    }

    #[test]
    fn wrong_arguments_start_no_run() {
        assert!(error(&["--ful"]).contains("'--full'"));
        assert!(error(&["--full", "real"]).contains("unexpected argument 'real'"));
        assert!(error(&["--full", "--shard", "rael"]).contains("the shards are: sources, "));
        assert!(error(&["--only", "format", "tidy"]).contains("has no tests"));
    }

    #[test]
    fn the_names_of_tests_are_appended_after_a_single_double_dash() {
        let line = |args: &[&str], tests: &[&str]| {
            let mut command = Command::new("cargo");
            let args = only(command.args(args), tests).get_args();
            args.map(|arg| arg.to_string_lossy()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(line(&["test"], &["a::b"]), "test -- --exact a::b");
        assert_eq!(line(&["test", "--", "--ignored"], &["a"]), "test -- --ignored --exact a");
    }
}
