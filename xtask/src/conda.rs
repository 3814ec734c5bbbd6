//! Installs programs from conda-forge, each set in an environment of its own below `target/foreign`.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use crate::{python, succeed::succeed};

/// Installs the newest Redis and Valkey. Returns the folders of their programs.
///
/// # Errors
/// As for [`install`].
pub(crate) fn install_redis_and_valkey(root: &Path) -> Result<Vec<PathBuf>, String> {
    let install = |(name, package)| {
        install(root, name, &[package]).map(|()| python::folder(root, name).join("bin"))
    };
    [("redis-8", "redis-server=8.8.0"), ("valkey-9", "valkey-server=9.1.0")]
        .map(install)
        .into_iter()
        .collect()
}

/// Creates the environment `name` with these packages, unless they are already installed there.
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
