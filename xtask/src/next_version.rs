//! Builds the next version of the program for the tests of upgrades: this code with `tests/next-version.patch`, which
//! adds a feature that the current version cannot read.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use crate::{
    files::{source_files, write_if_changed},
    nextest,
    succeed::succeed,
};

const PATCH: &str = "tests/next-version.patch";

/// Builds `target/debug/archipel-next`, reusing the third-party packages that `cargo test` has built.
///
/// # Errors
/// If the patch no longer applies, or the build fails.
pub(crate) fn build(root: &Path) -> Result<(), String> {
    // The test list is built first, because other steps need it and would otherwise wait for this build.
    nextest::list(root)?;
    let target = crate::target_folder(root);
    let code = target.join("next-version/code");
    copy_patched(root, &target.join("next-version/patched"), &code)?;
    let mut cargo = crate::cargo();
    // Building an example too makes Cargo enable the same features as for tests.
    cargo.args(["build", "--bin", "archipel-next", "--example", "place"]);
    // Cargo runs in the root folder. Inside the copy, it would read both `.cargo/config.toml` files, join their flags,
    // and so build all packages again.
    cargo.arg("--manifest-path").arg(code.join("Cargo.toml")).current_dir(root);
    succeed(cargo.arg("--target-dir").arg(target))
}

/// Copies all source files to `code`. Those that the patch changes are patched in `patched` first.
fn copy_patched(root: &Path, patched: &Path, code: &Path) -> Result<(), String> {
    let patch = read(&root.join(PATCH))?;
    let changed: BTreeSet<&str> =
        patch.lines().filter_map(|line| line.strip_prefix("+++ b/")).collect();
    for path in &changed {
        write_if_changed(&patched.join(path), read(&root.join(path))?.as_bytes())?;
    }
    let mut apply = Command::new("git");
    apply.arg("apply").arg(root.join(PATCH)).current_dir(patched);
    // Git must not treat the folder as part of this repository.
    apply.env("GIT_CEILING_DIRECTORIES", patched.parent().expect("it is in a folder"));
    succeed(&mut apply).map_err(|error| format!("{PATCH} no longer applies: {error}"))?;
    for path in source_files(root)? {
        let from = if changed.contains(path.as_str()) { patched } else { root };
        let bytes = fs::read(from.join(&path)).map_err(|error| format!("{path}: {error}"))?;
        write_if_changed(&code.join(path), &bytes)?;
    }
    Ok(())
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}
