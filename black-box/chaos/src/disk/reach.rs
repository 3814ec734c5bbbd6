//! [`Reach`]: decides whether the power cuts could have dropped the server's data at all.
//!
//! Many durable servers have a file that a simulated power cut must spare, such as SQLite's memory-mapped index.
//! Sparing a file matters only if the file holds the test's data. All keys, tasks and messages of a trial contain a
//! random tag, so the files are searched for that tag.

use std::{fs::File, io::Read, path::Path};

use super::PowerCut;

const CHUNK_BYTES: usize = 64 << 10;
/// How much of a file is searched.
const SEARCHED_BYTES_MAX: u64 = 256 << 20;

#[derive(Debug, Default)]
pub(crate) struct Reach {
    has_cut: bool,
    has_observed_file: bool,
    has_observed_data: bool,
    /// Describes a spared file that contains the trial's tag.
    spared_data: Option<String>,
    /// Describes any spared file. Even without the tag, the file may hold the data in compressed or hashed form.
    spared_file: Option<String>,
}

impl Reach {
    /// Looks at the files of a node right after its power cut.
    pub(crate) fn inspect(&mut self, cut: &PowerCut, tag: &str) {
        self.has_cut = true;
        self.has_observed_file |= !cut.observed.is_empty();
        if self.is_hopeless() {
            return;
        }
        for spared in &cut.spared {
            self.spared_file.get_or_insert_with(|| spared.description.clone());
            if spared.path.as_ref().is_none_or(|path| contains(path, tag).unwrap_or(true)) {
                self.spared_data = Some(spared.description.clone());
                return;
            }
        }
        if self.spared_file.is_some() && !self.has_observed_data {
            self.has_observed_data =
                cut.observed.iter().any(|path| contains(path, tag) == Some(true));
        }
    }

    /// True if the test's data is in a spared file, so further power cuts cannot lead to a pass.
    pub(crate) const fn is_hopeless(&self) -> bool {
        self.spared_data.is_some()
    }

    /// Explains why the power cuts so far do not show that the server is durable, if there is such a reason.
    pub(crate) fn doubt(&self) -> Option<String> {
        let spared = match &self.spared_data {
            None if self.has_observed_data => None,
            None => self.spared_file.as_ref(),
            Some(description) => Some(description),
        };
        if let Some(description) = spared {
            return Some(format!("The power cuts could not drop anything from {description}."));
        }
        if self.has_cut && !self.has_observed_file {
            let reason = "The power cuts could not drop anything, because no node wrote a file in its {folder}.";
            return Some(reason.to_owned());
        }
        None
    }
}

/// Searches a file for the tag. Returns `None` if the file cannot be read.
fn contains(path: &Path, tag: &str) -> Option<bool> {
    static ZEROS: [u8; 2 * CHUNK_BYTES] = [0; 2 * CHUNK_BYTES];
    let mut file = File::open(path).ok()?.take(SEARCHED_BYTES_MAX);
    let mut chunk = Vec::new();
    while file.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk).ok()? > 0 {
        // Skip chunks of zeros: most of a preallocated file is empty, and this comparison is far quicker than the
        // search.
        if !ZEROS.starts_with(&chunk) && String::from_utf8_lossy(&chunk).contains(tag) {
            return Some(true);
        }
        // Keep the end of this chunk, because the tag may span two chunks.
        chunk.drain(..chunk.len().saturating_sub(tag.len()));
    }
    Some(false)
}
