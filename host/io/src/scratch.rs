//! Temporary folders for tests, inside the build folder.

use std::{fs, path::PathBuf};

/// Creates an empty folder `name`.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let executable = std::env::current_exe().expect("the test executable has a path");
    let path = executable.with_file_name("scratch").join(name);
    let _ = fs::remove_dir_all(&path);
    fs::create_dir_all(&path).expect("the build folder is writable");
    path
}
