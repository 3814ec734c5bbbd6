//! Functions that damage a node's data folder.

use std::{
    fs::{self, File},
    io::{Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

/// Copies a folder with its content.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// The path of the log segment with this number.
pub(crate) fn segment(folder: &Path, number: u64) -> PathBuf {
    folder.join("log").join(format!("{number:016x}.log"))
}

/// Finds the file that contains `text`, and the offset in it.
fn find_in(folder: &Path, text: &str) -> (PathBuf, u64) {
    let mut files: Vec<PathBuf> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let found = files.into_iter().find_map(|path| {
        let bytes = fs::read(&path).unwrap();
        let mut windows = bytes.windows(text.len());
        let offset = windows.position(|window| window == text.as_bytes())?;
        Some((path, offset as u64))
    });
    found.unwrap_or_else(|| panic!("{text:?} is in no file of {}", folder.display()))
}

/// Flips one bit where the log contains `text`.
pub(crate) fn flip_a_bit_at(folder: &Path, text: &str) {
    flip_a_bit_in(&folder.join("log"), text);
}

/// Flips one bit where a file of this folder contains `text`.
pub(crate) fn flip_a_bit_in(folder: &Path, text: &str) {
    let (path, index) = find_in(folder, text);
    overwrite(&path, index, &[text.as_bytes()[0] ^ 1]);
}

/// Overwrites a file at this offset.
pub(crate) fn overwrite(path: &Path, index: u64, bytes: &[u8]) {
    let mut file = File::options().write(true).open(path).unwrap();
    file.seek(SeekFrom::Start(index)).unwrap();
    file.write_all(bytes).unwrap();
    file.sync_all().unwrap();
}

/// Removes `bytes` from the end of a file.
pub(crate) fn cut(path: &Path, bytes: u64) {
    let file = File::options().write(true).open(path).unwrap();
    let length = file.metadata().unwrap().len();
    file.set_len(length - bytes).unwrap();
}
