//! [`Readers`]: finds the Rust sources that read a file, such as a test that follows a page of the manual. They are
//! recognized by a string with the path of the file, or of a folder that contains it.

use std::{collections::BTreeMap, fs, path::Path};

/// For each path from the root that occurs in a string, the sources in which it occurs.
#[derive(Debug, Default)]
pub(super) struct Readers(BTreeMap<String, Vec<String>>);

impl Readers {
    /// Reads the Rust files among `sources`. It leaves out xtask, whose paths belong to tasks and not to tests.
    ///
    /// # Errors
    /// If one cannot be read.
    pub(super) fn read(root: &Path, sources: &[String]) -> Result<Self, String> {
        let mut readers = Self::default();
        for source in
            sources.iter().filter(|path| path.ends_with(".rs") && !path.starts_with("xtask/"))
        {
            let text = fs::read_to_string(root.join(source));
            readers.add(source, &text.map_err(|error| format!("{source}: {error}"))?);
        }
        Ok(readers)
    }

    fn add(&mut self, source: &str, text: &str) {
        let is_path = |piece: &&str| piece.contains('/') && !piece.contains(char::is_whitespace);
        for string in text.split('"').filter(is_path) {
            // A relative path may begin at the source's folder, at its crate's or at the root, so all are tried.
            let rest = string.trim_matches('/').trim_start_matches("../");
            let mut paths = vec![rest.to_owned()];
            if string.contains("../") {
                paths.extend(folders_of(source).skip(1).map(|folder| format!("{folder}/{rest}")));
            }
            for path in paths {
                self.0.entry(path).or_default().push(source.to_owned());
            }
        }
    }

    /// The sources that name this file, or one of its folders inside `crate_folder`. A top folder such as `docs` is too
    /// general to count.
    pub(super) fn of(&self, file: &str, crate_folder: &str) -> Vec<&str> {
        let is_specific = |folder: &&str| folder.contains('/') && folder.len() > crate_folder.len();
        let paths = folders_of(file).filter(is_specific).chain([file]);
        paths.filter_map(|path| self.0.get(path)).flatten().map(String::as_str).collect()
    }
}

/// The folders that contain a path, from the innermost outwards.
fn folders_of(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(|(end, _)| &path[..end])
}
