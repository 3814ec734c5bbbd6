//! `cargo xtask check`: what a contributor runs before submitting a change. It installs nothing, and needs neither
//! root nor the git history.
//!
//! ```text
//!   changes   which files have changed          readers   which sources read a file that is not Rust
//!   choice    what to lint and test for them    areas     which end-to-end tests belong to a folder
//!   summary   what has run, and what is left to CI
//! ```

mod areas;
mod changes;
mod choice;
mod readers;
mod summary;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    process::Command,
};

use changes::Changes;
use choice::Choice;
use readers::Readers;

use crate::{
    files, formatting,
    succeed::{succeed, succeed_with_output},
    tidy::{self, Workspace},
};

/// With these variables, tests would run another program than the changed one, or accept whatever it prints.
const MISLEADING_VARIABLES: [&str; 4] =
    ["ARCHIPEL_PROGRAM", "ARCHIPEL_PROMISE", "ARCHIPEL_RECORD", "UPDATE_GOLDENFILES"];

/// What to check.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask check
  cargo xtask check --since HEAD~2
  cargo xtask check systems/queue docs/servers/queue.md
  cargo xtask check --dry-run")]
pub(crate) struct Plan {
    /// Check these files and folders instead of the changed ones
    paths: Vec<PathBuf>,
    /// Check the changes since this commit; by default since the main branch of the repository that was cloned
    #[arg(long, value_name = "COMMIT", conflicts_with = "paths")]
    since: Option<String>,
    /// Only print what would run
    #[arg(long)]
    dry_run: bool,
}

/// Runs the checks, the quickest first. They go on after a failure, so that one run shows all that is wrong.
///
/// # Errors
/// If a check fails, or if no test has run for a change that needs one.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    let sources = files::source_files(root)?;
    let changes = if plan.paths.is_empty() {
        Changes::find(root, &sources, plan.since.as_deref())?
    } else {
        Changes::named(root, &sources, &plan.paths)?
    };
    let workspace = Workspace::read_with_excluded(root, sources.iter().map(String::as_str))?;
    let mut choice = Choice::new(&changes.files, &workspace, &Readers::read(root, &sources)?);
    if cfg!(windows) {
        choice.limit_to_windows(&workspace);
    }
    let chosen = summary::chosen(&changes, &choice);
    println!("{chosen}");
    if plan.dry_run {
        return Ok(());
    }

    println!("check: the formatter and tidy");
    let mut results = vec![formatting::check(root), tidy::check(root)];
    if !choice.linted.is_empty() {
        let mut clippy = cargo(root, "clippy", &choice.linted);
        // `--all-targets` would also check the many dependencies of `tests/features`.
        clippy.args(["--lib", "--bins", "--tests", "--examples", "--", "-D", "warnings"]);
        results.push(succeed(&mut clippy));
    }

    let mut output = String::new();
    for command in test_commands(root, &choice) {
        results.push(succeed_with_output(command, &mut output));
    }

    let failures: Vec<String> = results.into_iter().filter_map(Result::err).collect();
    if !failures.is_empty() {
        return Err(format!("\ncheck has failed; the details are above:\n{}", failures.join("\n")));
    }
    println!("\n{chosen}\n{}", summary::verdict(&changes, &choice, &output)?);
    Ok(())
}

fn test_commands(root: &Path, choice: &Choice) -> Vec<Command> {
    let mut commands = Vec::new();
    if !choice.tested.is_empty() {
        let mut crates = cargo(root, "test", &choice.tested);
        crates.arg("--no-fail-fast");
        commands.push(crates);
    }
    if !choice.end_to_end.is_empty() {
        // The test `starts` makes Cargo build the program, while it builds the tests.
        let mut end_to_end = crate::cargo();
        end_to_end.args(["test", "--test", "starts", "--test", "end-to-end", "--"]);
        if !choice.end_to_end.contains(areas::ALL) {
            end_to_end.args(choice.end_to_end.iter().map(|module| format!("{module}::")));
        }
        end_to_end.current_dir(root);
        commands.push(end_to_end);
    }
    for command in &mut commands {
        for name in MISLEADING_VARIABLES {
            command.env_remove(name);
        }
    }
    commands
}

/// A call of Cargo for these packages. Like `cargo test-crate`, it shares its build with `cargo test`.
fn cargo(root: &Path, action: &str, packages: &BTreeSet<String>) -> Command {
    let mut cargo = crate::cargo();
    cargo.args([action, "-p", choice::FEATURES]).current_dir(root);
    cargo.args(packages.iter().flat_map(|package| ["-p", package]));
    cargo
}
