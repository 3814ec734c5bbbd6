//! Runs the tests that `cargo test` has built with cargo-nextest, which runs tests of several programs side by side,
//! and ends a test that hangs.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{conda, files, once, output_of, python};

/// A prebuilt program from conda-forge, so that a new machine need not compile it.
const PACKAGE: &str = "cargo-nextest=0.9.132";

/// Installs cargo-nextest if it is missing.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    cargo(root).map(drop)
}

/// A command that has the subcommand `nextest`: the machine's own Cargo, or else the program from [`PACKAGE`].
fn cargo(root: &Path) -> Result<Command, String> {
    if crate::cargo()
        .args(["nextest", "--version"])
        .output()
        .is_ok_and(|output| output.status.success())
    {
        return Ok(crate::cargo());
    }
    conda::install(root, "nextest", &[PACKAGE])?;
    let mut nextest = Command::new(python::folder(root, "nextest/bin/cargo-nextest"));
    crate::without_package_variables(&mut nextest);
    Ok(nextest)
}

/// Whether only the ignored tests run, or all tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tests {
    Ignored,
    All,
}

/// Returns the command that runs the tests that match a filter, `threads` at a time.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn command(
    root: &Path,
    tests: Tests,
    filter: &str,
    threads: usize,
) -> Result<Command, String> {
    let [programs, packages] = list(root)?;
    let mut nextest = cargo(root)?;
    nextest.args(["nextest", "run", "--filterset", filter]).current_dir(root);
    nextest.args(["--run-ignored", if tests == Tests::All { "all" } else { "only" }]);
    nextest.args(["--test-threads", &threads.to_string()]);
    nextest.arg("--binaries-metadata").arg(programs).arg("--cargo-metadata").arg(packages);
    if harness::sweep::is_exhaustive() {
        nextest.env("NEXTEST_PROFILE", "unhurried");
    }
    nextest.env("ARCHIPEL_PROGRAM", tested_program(root));
    nextest.env("PATH", python::path_with_system_python(root)?);
    // Otherwise the tests would keep their data in memory.
    nextest.env("TMPDIR", env::temp_dir());
    // Without cached bytecode, Python would compile third-party libraries at every start.
    nextest.env_remove("PYTHONDONTWRITEBYTECODE");
    // `MALLOC_CONF` is meant for the compiler, but Redis would read it too.
    nextest.env_remove("MALLOC_CONF");
    Ok(nextest)
}

/// The program that is built with the tests.
pub(crate) fn tested_program(root: &Path) -> PathBuf {
    crate::target_folder(root).join("debug/archipel")
}

/// Builds the tests, and returns the files that describe their programs and packages.
///
/// # Errors
/// If the build fails.
pub(crate) fn list(root: &Path) -> Result<[PathBuf; 2], String> {
    let folder = crate::target_folder(root).join("nextest");
    let lists = ["programs.json", "packages.json"].map(|name| folder.join(name));
    once::in_run("test-list", || {
        let mut programs = cargo(root)?;
        let mut packages = crate::cargo();
        programs.args(["nextest", "list", "--list-type=binaries-only", "--message-format=json"]);
        packages.args(["metadata", "--format-version", "1", "--filter-platform", "host-tuple"]);
        lists.iter().zip([programs, packages]).try_for_each(|(list, mut command)| {
            let json = output_of(command.current_dir(root))?;
            files::write_if_changed(list, json.as_bytes())
        })
    })?;
    Ok(lists)
}
