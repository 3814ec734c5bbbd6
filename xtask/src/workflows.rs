//! Checks the workflows of GitHub with actionlint, and the scripts that they run with ShellCheck.

use std::{path::Path, process::Command};

use crate::{conda, python, succeed::succeed};

/// Installs the two programs if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    conda::install(root, "actionlint", &["actionlint=1.7.12", "shellcheck"])
}

/// Checks all files in `.github/workflows`, and the scripts in `.ci`.
///
/// # Errors
/// If something is reported.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let programs = python::folder(root, "actionlint/bin");
    succeed(
        Command::new(programs.join("shellcheck"))
            .args([".ci/run", ".ci/with-docker"])
            .current_dir(root),
    )?;
    let mut actionlint = Command::new(programs.join("actionlint"));
    succeed(actionlint.arg("-shellcheck").arg(programs.join("shellcheck")).current_dir(root))
}
