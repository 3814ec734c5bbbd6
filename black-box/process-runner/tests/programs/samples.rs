//! The small programs in `samples/`, and the interpreters that run them.

use std::{env, ffi::OsString, path::PathBuf};

use archipel_process_runner::Program;

/// The Pythons to test: those in `ARCHIPEL_PYTHONS`, separated by colons, or else `python3`.
pub(crate) fn pythons() -> Vec<PathBuf> {
    listed_in("ARCHIPEL_PYTHONS").unwrap_or_else(|| vec!["python3".into()])
}

/// The versions of Node to test: those in `ARCHIPEL_NODES`, or else the one that `cargo xtask` installs.
pub(crate) fn nodes() -> Vec<PathBuf> {
    listed_in("ARCHIPEL_NODES").unwrap_or_else(|| vec![harness::foreign("node/bin/node")])
}

fn listed_in(variable: &str) -> Option<Vec<PathBuf>> {
    env::var_os(variable).map(|list| env::split_paths(&list).collect())
}

/// A sample with its arguments. Its path is relative, as a user would type it.
pub(crate) fn sample(interpreter: impl Into<OsString>, file: &str, arguments: &[&str]) -> Program {
    let mut command = vec![interpreter.into(), format!("tests/programs/samples/{file}").into()];
    command.extend(arguments.iter().map(OsString::from));
    Program::new(command).unwrap()
}
