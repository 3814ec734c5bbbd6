//! `cargo xtask`: the project's development tasks. [`Task`] lists them.
#![cfg_attr(
    not(unix),
    allow(dead_code, unused_imports, reason = "only the portable tasks are built")
)]

mod check;
mod files;
mod formatting;
mod ignored;
mod portable;
mod repository_url;
mod succeed;
mod tidy;

#[cfg(unix)]
mod bom;
#[cfg(unix)]
mod book;
#[cfg(unix)]
mod ci;
#[cfg(unix)]
mod compose;
#[cfg(unix)]
mod conda;
#[cfg(unix)]
mod cores;
#[cfg(unix)]
mod cross;
#[cfg(unix)]
mod debian;
#[cfg(unix)]
mod earlier_build;
#[cfg(unix)]
mod foreign;
#[cfg(unix)]
mod fuzz;
#[cfg(unix)]
mod kubernetes;
#[cfg(unix)]
mod lab_modules;
#[cfg(unix)]
mod lab_times;
#[cfg(unix)]
mod long;
#[cfg(unix)]
mod next_version;
#[cfg(unix)]
mod nextest;
#[cfg(unix)]
mod once;
#[cfg(unix)]
mod package;
#[cfg(unix)]
mod packages;
#[cfg(unix)]
mod picture;
#[cfg(unix)]
mod play;
#[cfg(unix)]
mod projects;
#[cfg(unix)]
mod protocol;
#[cfg(unix)]
mod python;
#[cfg(unix)]
mod release;
#[cfg(unix)]
mod runtimes;
#[cfg(unix)]
mod rustup;
#[cfg(unix)]
mod scripts;
#[cfg(unix)]
mod selection;
#[cfg(unix)]
mod simulate;
#[cfg(unix)]
mod site;
#[cfg(unix)]
mod soak;
#[cfg(unix)]
mod task;
#[cfg(unix)]
mod upgrade;
#[cfg(unix)]
mod versus;
#[cfg(unix)]
mod windows;
#[cfg(unix)]
mod workflows;
#[cfg(unix)]
mod zoo;

use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

use clap::Parser;
#[cfg(not(unix))]
use portable::PortableTask as Task;
#[cfg(unix)]
use task::Task;

fn main() -> ExitCode {
    let help = (env::args_os().len() == 1).then(|| "--help".into());
    let result = match Task::try_parse_from(env::args_os().chain(help)) {
        Ok(task) => task.run(&workspace_root()),
        Err(error) if error.use_stderr() => Err(error.to_string().trim_end().to_owned()),
        Err(help) => help.exit(),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

/// The root folder of the workspace, which contains the folder of this crate.
fn workspace_root() -> PathBuf {
    let manifest_folder = env::var_os("CARGO_MANIFEST_DIR")
        .map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")), PathBuf::from);
    manifest_folder.parent().expect("the crate's folder stands in the workspace's").to_path_buf()
}

/// Cargo's target folder.
fn target_folder(root: &Path) -> PathBuf {
    env::var_os("CARGO_TARGET_DIR")
        .map_or_else(|| root.join("target"), |folder| root.join(PathBuf::from(folder)))
}

/// Runs a command that must succeed, and returns its standard output.
fn output_of(command: &mut Command) -> Result<String, String> {
    let text = format!("{command:?}");
    let output = command.output().map_err(|error| format!("{text} did not start: {error}"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let reason = String::from_utf8_lossy(&output.stderr);
    Err(format!("{text} ended with {}\n{reason}", output.status))
}

/// The Cargo that runs this program.
fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    without_package_variables(&mut cargo);
    cargo
}

/// Removes the variables that Cargo sets for this package. With them, some dependencies and everything that uses them
/// would be rebuilt each time.
fn without_package_variables(command: &mut Command) {
    let is_of_package =
        |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| is_of_package(&name.to_string_lossy())) {
        command.env_remove(name);
    }
}
