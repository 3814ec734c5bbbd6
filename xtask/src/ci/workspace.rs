//! Steps that are one call of Cargo on the workspace.

use std::{path::Path, process::Command};

use crate::{play, rustup, succeed::succeed, tidy};

/// A target without an operating system.
const BARE_METAL: &str = "x86_64-unknown-none";

pub(super) fn test(root: &Path) -> Result<Command, String> {
    let mut command = cargo(root);
    command.arg("test");
    Ok(command)
}

pub(super) fn lints(root: &Path) -> Result<(), String> {
    succeed(cargo(root).args([
        "clippy",
        "--workspace",
        "--all-targets",
        "--keep-going",
        "--",
        "-D",
        "warnings",
    ]))
}

/// Runs clippy on the package for browsers, which is outside the workspace, and whose features exclude each other.
pub(super) fn module_lints(root: &Path) -> Result<(), String> {
    ["cluster", "course", "problems"].into_iter().try_for_each(|feature| {
        let mut command = cargo(&root.join(play::PACKAGE));
        command.env("CARGO_TARGET_DIR", crate::target_folder(root).join("module-lints"));
        command.args(["clippy", "--no-default-features", "--features", feature]);
        succeed(command.args(["--", "-D", "warnings"]))
    })
}

/// Tests the two programs that are not default members of the workspace. With `--workspace`, their dependencies get the
/// same features with which `cargo test` has built them.
pub(super) fn chores(root: &Path) -> Result<Command, String> {
    let mut command = test(root)?;
    command.args(["--workspace", "--bin", "xtask", "--bin", "archipel-compare"]);
    command.args(["--", "--include-ignored"]);
    Ok(command)
}

pub(super) fn docs(root: &Path) -> Result<(), String> {
    let mut command = cargo(root);
    command.env("RUSTDOCFLAGS", "-D warnings");
    succeed(command.args([
        "doc",
        "--workspace",
        "--no-deps",
        "--document-private-items",
        "--keep-going",
    ]))
}

pub(super) fn needs_bare_metal(root: &Path) -> Result<(), String> {
    rustup::require_target(root, BARE_METAL)
}

pub(super) fn bare_metal(root: &Path) -> Result<(), String> {
    let mut command = cargo(root);
    command.args(["check", "--target", BARE_METAL]);
    for package in tidy::core_packages(root)? {
        command.args(["--package", &package]);
    }
    succeed(&mut command)
}

/// The Cargo that runs this program, in the workspace's root folder.
fn cargo(root: &Path) -> Command {
    let mut command = crate::cargo();
    command.current_dir(root);
    command
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, path::Path};

    /// The enabled features of each package when the given packages are selected. Packages without features are
    /// omitted.
    fn features(selection: &[&str]) -> BTreeSet<String> {
        let mut tree = super::cargo(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
        tree.args(["tree", "--color", "never", "--prefix", "none", "--format", "{p} [{f}]"]);
        let output = crate::output_of(tree.args(selection)).unwrap();
        let lines = output.lines().map(|line| line.trim_end_matches(" (*)"));
        lines.filter(|line| !line.is_empty() && !line.ends_with("[]")).map(str::to_owned).collect()
    }

    #[test]
    fn test_crate_has_the_features_of_cargo_test() {
        let all = features(&[]);
        let unified = features(&["--package", "archipel-features"]);
        assert!(all.iter().any(|line| line.starts_with("bytes ")), "{all:#?}");
        let missing: Vec<_> = all.difference(&unified).collect();
        assert!(missing.is_empty(), "tests/features/Cargo.toml must enable exactly {missing:#?}");
    }
}
