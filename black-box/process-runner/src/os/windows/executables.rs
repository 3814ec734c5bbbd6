//! Resolves a command name to candidate executables.

use std::path::{Path, PathBuf};

const EXTENSIONS: [&str; 3] = ["exe", "cmd", "bat"];
/// Most installations only provide `python`, and by default the python.org installer only puts its launcher `py` on the
/// path.
const PYTHON_NAMES: [&str; 3] = ["python3", "python", "py"];
/// Windows comes with a `python3.exe` in this folder, which only advertises the Microsoft Store until Python is
/// installed from there.
const STORE_ALIASES: &str = "WindowsApps";

/// The files for a command in these folders, the preferred one first. They need not exist.
pub(crate) fn candidates(name: &Path, mut folders: Vec<PathBuf>) -> Vec<PathBuf> {
    let is_python = name == Path::new("python3") || name == Path::new("python");
    let names = if is_python { PYTHON_NAMES.map(Path::new).to_vec() } else { vec![name] };
    let mut files = vec![name.to_owned()];
    for name in names {
        files.extend(EXTENSIONS.map(|extension| name.with_added_extension(extension)));
    }
    folders.sort_by_key(|folder| folder.ends_with(STORE_ALIASES));
    folders.iter().flat_map(|folder| files.iter().map(|file| folder.join(file))).collect()
}

pub(crate) fn is_executable(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known)) && path.is_file()
}
