//! Finds third-party programs and libraries. A test that needs one is marked `#[ignore]`, so that `cargo test` shows it
//! as skipped. If it runs and the program is missing, it fails.

use std::{env, path::PathBuf};

use crate::program::target_folder;

const ADVICE: &str = "`cargo xtask ci --only tools` installs it";

/// Checks that a program is on the path.
///
/// # Panics
/// If the program is not on the path.
#[track_caller]
pub fn require_program(program: &str) {
    let paths = env::var_os("PATH").unwrap_or_default();
    let is_on_path = env::split_paths(&paths).any(|folder| folder.join(program).is_file());
    assert!(is_on_path, "this test needs {program}; {ADVICE}");
}

/// Returns the path of a file or folder below `target/foreign`, such as `python-redis/bin/python`.
///
/// # Panics
/// If it does not exist.
#[must_use]
#[track_caller]
pub fn foreign(path: &str) -> PathBuf {
    let path = target_folder().join("foreign").join(path);
    assert!(path.exists(), "this test needs {}; {ADVICE}", path.display());
    path
}
