//! Runs the tests of the shims, of learners' slips, of the debugger and of the book's programs with the oldest and
//! the newest supported versions of Python and Node.

use std::{env, path::Path, process::Command};

use crate::{
    conda, cores,
    nextest::{self, Tests},
    python,
};

/// Packages of conda-forge: the oldest version that the shims support, the oldest that the labs support, and the newest
/// version.
const PYTHONS: [&str; 3] = ["python=3.7", "python=3.9", "python=3.15"];
const NODES: [&str; 3] = ["nodejs=14.18", "nodejs=22.6", "nodejs=26"];

const TESTS: &str = "(package(archipel-process-runner) & test(/^(runtimes|virtual_time)::|node_programs_misbehave/)) \
                     | test(/^course::(slips|debugger)::/) \
                     | (package(archipel-book) & test(/^programs::programs_in_(python|typescript)/))";

fn environment(package: &str) -> String {
    package.replace('=', "-")
}

/// Installs the interpreters.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    nextest::needs(root)?;
    PYTHONS
        .iter()
        .chain(&NODES)
        .try_for_each(|package| conda::install(root, &environment(package), &[package]))
}

/// Returns the command that runs the tests with all these versions of Python and Node.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn tests(root: &Path) -> Result<Command, String> {
    let mut tests = nextest::command(root, Tests::All, TESTS, cores::waiting_tests())?;
    for (name, packages, program) in
        [("PYTHONS", PYTHONS, "bin/python3"), ("NODES", NODES, "bin/node")]
    {
        let paths =
            packages.map(|package| python::folder(root, &environment(package)).join(program));
        let join = |paths| env::join_paths(paths).map_err(|error| error.to_string());
        tests.env(format!("ARCHIPEL_{name}"), join(&paths[..])?);
        tests.env(format!("ARCHIPEL_COURSE_{name}"), join(&paths[1..])?);
    }
    Ok(tests)
}
