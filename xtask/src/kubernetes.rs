//! Validates the manifests in `deploy/` strictly against the schemas of Kubernetes, without a cluster.

use std::{path::Path, process::Command};

use crate::python;

/// This package includes the schemas of all versions.
const PACKAGES: &[&str] = &["kubernetes-validate==1.37.0"];
/// The versions to validate for: one that is widely used, and the latest.
const VERSIONS: [&str; 2] = ["1.32", "1.37"];

/// The manifests.
const FILES: [&str; 3] =
    ["deploy/kubernetes.yaml", "deploy/kubernetes-backup.yaml", "deploy/kubernetes-dynamo.yaml"];

/// Installs the validator if it is missing.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    python::install(root, "kubernetes", PACKAGES).map(drop)
}

/// Validates the files.
///
/// # Errors
/// The errors in the first invalid file.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let program = python::folder(root, "kubernetes/bin/kubernetes-validate");
    for (file, version) in
        FILES.into_iter().flat_map(|file| VERSIONS.map(|version| (file, version)))
    {
        let mut validate = Command::new(&program);
        validate.args(["--strict", "--kubernetes-version", version, file]);
        let status = validate.current_dir(root).status();
        let status =
            status.map_err(|error| format!("{} did not start: {error}", program.display()))?;
        if !status.success() {
            return Err(format!("{file} is not valid for Kubernetes {version}"));
        }
    }
    Ok(())
}
