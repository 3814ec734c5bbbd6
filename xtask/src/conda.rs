//! Installs programs from conda-forge, each set in an environment of its own below `target/foreign`.

use std::{path::Path, process::Command};

use crate::{python, succeed::succeed};

/// Creates the environment `name` with these packages, unless it has them.
///
/// # Errors
/// If a package cannot be installed.
pub(crate) fn install(root: &Path, name: &str, packages: &[&str]) -> Result<(), String> {
    let folder = python::folder(root, name);
    python::create_once(&folder, packages, || {
        let mut micromamba = Command::new("micromamba");
        micromamba.args(["create", "--quiet", "--yes", "--channel", "conda-forge", "--prefix"]);
        succeed(micromamba.arg(&folder).args(packages)).map_err(|error| {
            let packages = packages.join(" and ");
            format!("{error}; micromamba installs {packages}: https://mamba.readthedocs.io")
        })
    })
}
