//! File operations of several tasks.

use std::{
    fs::{self, File},
    path::Path,
    process::Command,
};

use crate::output_of;

/// The paths of all files that git tracks, and of new ones that it does not ignore. In an unpacked archive, all
/// files count as new.
///
/// # Errors
/// If git fails.
pub(crate) fn source_files(root: &Path) -> Result<Vec<String>, String> {
    let mut git = Command::new("git");
    if !root.join(".git").exists() {
        // Only git can read `.gitignore`, and it needs a repository for that, even if an empty one.
        let empty = crate::target_folder(root).join("empty.git");
        if !empty.join("HEAD").exists() {
            output_of(Command::new("git").args(["init", "--bare"]).arg(&empty))?;
        }
        git.arg("--git-dir").arg(empty).arg("--work-tree=.");
    }
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(root);
    let listed = output_of(&mut git)?;
    // A deleted file may still be in the index.
    let present = listed.split_terminator('\0').filter(|path| root.join(path).exists());
    let sources = present.filter(|path| !path.split('/').any(folder_listing::is_clutter));
    Ok(sources.map(str::to_owned).collect())
}

/// Writes a file unless its content is unchanged, because a new modification time makes Cargo rebuild everything that
/// depends on the file.
///
/// # Errors
/// If it cannot be written.
pub(crate) fn write_if_changed(path: &Path, bytes: &[u8]) -> Result<(), String> {
    if fs::read(path).is_ok_and(|present| present == bytes) {
        return Ok(());
    }
    let written = create_parent(path).and_then(|()| fs::write(path, bytes));
    written.map_err(|error| format!("{}: {error}", path.display()))
}

/// Waits until no other process has locked this file, and locks it until the result is dropped.
///
/// # Errors
/// If it cannot be created.
pub(crate) fn lock(path: &Path) -> Result<File, String> {
    let file = create_parent(path).and_then(|()| File::create(path));
    let locked = file.and_then(|file| file.lock().map(|()| file));
    locked.map_err(|error| format!("{}: {error}", path.display()))
}

fn create_parent(path: &Path) -> std::io::Result<()> {
    fs::create_dir_all(path.parent().expect("a file is in a folder"))
}
