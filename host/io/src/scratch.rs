//! Temporary folders for tests, inside the build folder.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Creates an empty folder `name`.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let target = std::env::current_exe().expect("the test executable has a path");
    let target =
        target.parent().and_then(Path::parent).expect("the test executable is two folders deep");
    let path = target.join("scratch").join(name);
    let _ = fs::remove_dir_all(&path);
    fs::create_dir_all(&path).expect("the build folder is writable");
    path
}
