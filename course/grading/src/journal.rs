//! [`Journal`]: the checks that have finished, so that interrupted grading can resume.
//!
//! The file has one JSON entry on each line. A result is stored under a hash of the submitted files, the lab and the
//! options, so it is not reused after any of them has changed.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Write},
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

use lab_check::CheckResult;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::files::Files;

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
enum Entry {
    FirstSeed(u32),
    Check(String, Box<CheckResult>),
}

/// The results of earlier runs, and the file to which this run appends. The default journal stores nothing.
#[derive(Debug, Default)]
pub struct Journal {
    file: Option<(PathBuf, Mutex<File>)>,
    first_seed: Option<u32>,
    results: BTreeMap<String, CheckResult>,
}

impl Journal {
    /// Opens or creates the file. A damaged line only means that its check is repeated.
    ///
    /// # Errors
    /// If the file cannot be read and written.
    pub fn open(path: PathBuf) -> io::Result<Self> {
        let mut file = File::options().read(true).append(true).create(true).open(&path)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;

        let mut journal = Self { file: Some((path, file.into())), ..Self::default() };
        for line in bytes.split(|byte| *byte == b'\n') {
            match serde_json::from_slice(line) {
                Ok(Entry::FirstSeed(seed)) => journal.first_seed = Some(seed),
                Ok(Entry::Check(key, result)) => drop(journal.results.insert(key, *result)),
                Err(_) => {}
            }
        }
        Ok(journal)
    }

    /// True if an earlier run has finished a check.
    #[must_use]
    pub fn has_results(&self) -> bool {
        !self.results.is_empty()
    }

    /// True if the journal is backed by a file, from which a later run can resume.
    #[must_use]
    pub const fn is_stored(&self) -> bool {
        self.file.is_some()
    }

    /// Returns the random seed of the interrupted run. If there is none, saves and returns `drawn`. Either way, the
    /// whole class is graded with the same seed.
    #[must_use]
    pub fn keep_first_seed(&self, drawn: u32) -> u32 {
        self.first_seed.unwrap_or_else(|| {
            self.append(&Entry::FirstSeed(drawn));
            drawn
        })
    }

    /// Deletes the file, once the reports are written.
    pub fn remove(self) {
        if let Some((path, file)) = self.file {
            drop(file);
            let _ = fs::remove_file(path);
        }
    }

    pub(crate) fn find(&self, key: &str) -> Option<CheckResult> {
        self.results.get(key).cloned()
    }

    /// Stores a result, unless a problem with this machine may have caused it. The teacher may fix that problem before
    /// resuming.
    pub(crate) fn record(&self, key: String, result: &CheckResult) {
        if result.undecided.is_none() && result.environment_error.is_none() {
            self.append(&Entry::Check(key, Box::new(result.clone())));
        }
    }

    fn append(&self, entry: &Entry) {
        let (Some((_, file)), Ok(json)) = (&self.file, serde_json::to_string(entry)) else {
            return;
        };
        // The line break comes first, because an interruption may have left half a line.
        let line = format!("\n{json}");
        // A write error is ignored, because it costs only the ability to resume.
        let _ = file.lock().unwrap_or_else(PoisonError::into_inner).write_all(line.as_bytes());
    }
}

/// Hashes all inputs that determine the result of a check.
pub(crate) fn key(
    arguments: &[String],
    definition: &Files,
    submission: &Files,
    program: &str,
) -> String {
    let mut hash = Sha256::new();
    hash.update(format!("{} {arguments:?} {program:?}", env!("CARGO_PKG_VERSION")));
    for (path, bytes) in definition.iter().chain(submission) {
        hash.update(format!("{path:?} {} ", bytes.len()));
        hash.update(bytes);
    }
    hash.finalize().iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}
