//! Lists a folder without what file managers and editors leave in it, such as `.DS_Store`.
//!
//! A filter by extension is not enough: macOS writes the binary file `._page.md`, and Emacs the dangling link
//! `.#page.md`. Build scripts use this crate too, so it has no dependencies.

use std::{
    ffi::OsStr,
    fs::{self, DirEntry},
    io,
    path::{Path, PathBuf},
};

/// What macOS, Windows and KDE add to folders, archives and volumes, in lower case.
const NAMES: [&str; 15] = [
    ".ds_store",
    ".appledouble",
    ".localized",
    ".fseventsd",
    ".spotlight-v100",
    ".temporaryitems",
    ".trashes",
    "__macosx",
    "icon\r",
    "thumbs.db",
    "ehthumbs.db",
    "desktop.ini",
    "$recycle.bin",
    "system volume information",
    ".directory",
];

/// The prefixes and suffixes of other clutter names.
const PATTERNS: [(&str, &str); 13] = [
    // Attributes of a file from macOS, and from Windows in WSL.
    ("._", ""),
    ("", "zone.identifier"),
    // Locks of Emacs, LibreOffice and Microsoft Office.
    (".#", ""),
    (".~lock.", ""),
    ("~$", ""),
    // Backups and unsaved changes.
    ("", "~"),
    ("#", "#"),
    ("", ".swp"),
    ("", ".swo"),
    ("", ".swn"),
    ("", ".kate-swp"),
    (".goutputstream-", ""),
    (".trash-", ""),
];

/// The suffixes of backup copies that people, editors and `patch` make.
const COPIES: [&str; 4] = [".bak", ".orig", ".rej", ".save"];

/// True for the name of a file that a file manager or an editor has created without being asked. A folder with only
/// such files counts as empty.
#[must_use]
pub fn is_clutter(name: impl AsRef<OsStr>) -> bool {
    let name = name.as_ref().to_string_lossy().to_lowercase();
    NAMES.contains(&&*name)
        || PATTERNS.iter().any(|(start, end)| name.starts_with(start) && name.ends_with(end))
}

/// Like [`fs::read_dir`], without clutter, hidden files, backup copies and Python's caches.
///
/// # Errors
/// If the folder cannot be opened.
pub fn read_dir(folder: impl AsRef<Path>) -> io::Result<Entries> {
    fs::read_dir(folder).map(Entries)
}

/// The iterator that [`read_dir`] returns.
#[derive(Debug)]
pub struct Entries(fs::ReadDir);

impl Iterator for Entries {
    type Item = io::Result<DirEntry>;

    fn next(&mut self) -> Option<Self::Item> {
        let is_skipped = |entry: &DirEntry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_copy = COPIES.iter().any(|end| name.ends_with(end));
            is_copy || name.starts_with('.') || name == "__pycache__" || is_clutter(name)
        };
        self.0.find(|entry| !entry.as_ref().is_ok_and(is_skipped))
    }
}

/// The paths that [`read_dir`] lists, in order.
///
/// # Errors
/// If the folder cannot be read.
pub fn sorted_paths(folder: impl AsRef<Path>) -> io::Result<Vec<PathBuf>> {
    let paths = read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{fs, is_clutter, read_dir};

    #[test]
    fn only_content_is_listed_and_files_made_by_people_are_not_clutter() {
        let clutter =
            ".DS_Store ._a.md Thumbs.db Desktop.ini __MACOSX .#a.md #a.md# a.md~ .a.md.swp";
        let others = ".git a.md.bak a.md";
        let folder = Folder::new("listing");
        assert!(clutter.split(' ').all(is_clutter) && !others.split(' ').any(is_clutter));
        for name in clutter.split(' ').chain(others.split(' ')) {
            fs::write(folder.join(name), "").unwrap();
        }
        let listed = read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name());
        assert_eq!(listed.collect::<Vec<_>>(), ["a.md"]);
    }
}
