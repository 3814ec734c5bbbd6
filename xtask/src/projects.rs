//! The step `projects`, and the packages that the projects' solutions import.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{cores, debian, foreign, nextest, python, selection};

/// The WebSocket package for Python. It ships its own type annotations.
pub(crate) const WEBSOCKETS: &str = "websockets==17.4";
/// Packages of Debian 13 with `ws`, and with the types of `ws` and of Node.
const NODE_PACKAGES: [&str; 3] = ["node-ws", "nodejs", "node-undici"];

/// The folder that contains `ws` and `@types`.
pub(crate) fn node_modules(root: &Path) -> PathBuf {
    python::folder(root, "node-packages/usr/share/nodejs")
}

/// Unpacks the Node packages into the folder that `node_modules` returns.
///
/// # Errors
/// If a package cannot be downloaded.
pub(crate) fn unpack_node_modules(root: &Path) -> Result<(), String> {
    let folder = python::folder(root, "node-packages");
    python::create_once(&folder, &NODE_PACKAGES, || {
        let _ = fs::remove_dir_all(&folder);
        NODE_PACKAGES.iter().try_for_each(|package| debian::unpack_from_trixie(&folder, package))
    })
}

/// Installs Node and the packages.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    nextest::needs(root)?;
    foreign::install_environments(root, &["node"])?;
    python::install(root, "projects", &[WEBSOCKETS])?;
    unpack_node_modules(root)
}

/// Checks the solutions, starters and wrong programs of all projects, and the commands for them.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn tests(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "projects", cores::count())?;
    let [python, node] = ["projects/bin", "node/bin"].map(|name| python::folder(root, name));
    let path =
        format!("{}:{}:{}", python.display(), node.display(), env::var("PATH").unwrap_or_default());
    tests.env("PATH", path).env("NODE_PATH", node_modules(root));
    Ok(tests)
}
