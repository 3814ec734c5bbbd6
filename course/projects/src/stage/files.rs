//! Inspects a node's data folder, and simulates the torn write that a crash can leave in a log.

use std::{collections::BTreeMap, fs, path::PathBuf};

use chaos::node_name;

use super::{StageRun, Step, broken};

/// Limits on the size and the number of the files that are read from a data folder.
const FILE_BYTES_MAX: u64 = 8 << 20;
const FILES_MAX: usize = 16;

/// A snapshot of the line-based text files in a node's data folder.
pub struct TextFiles(BTreeMap<PathBuf, String>);

impl StageRun<'_> {
    /// Reads the line-based text files in a node's data folder.
    pub fn text_files(&self, node: usize) -> TextFiles {
        let read = |entry: fs::DirEntry| {
            let metadata = entry.metadata().ok()?;
            if !metadata.is_file() || metadata.len() > FILE_BYTES_MAX {
                return None;
            }
            let text = fs::read_to_string(entry.path()).ok()?;
            (text.ends_with('\n') && !text.contains('\0')).then(|| (entry.path(), text))
        };
        let entries = folder_listing::read_dir(self.data(node)).into_iter().flatten().flatten();
        TextFiles(entries.take(FILES_MAX).filter_map(read).collect())
    }

    /// Simulates a torn write: appends half a line to each file that was only appended to since `earlier`. The node
    /// must be down. Returns whether any file was torn.
    pub fn tear_logs(&self, node: usize, earlier: &TextFiles) -> Step<bool> {
        // A crash cannot tear a file that the program replaces as a whole, so such files are left alone.
        let mut logs = self.text_files(node).0;
        logs.retain(|path, text| {
            earlier.0.get(path).is_some_and(|old| old != text && text.starts_with(old))
        });

        for (path, text) in &logs {
            let last = text.lines().next_back().unwrap_or_default().as_bytes();
            // Cut inside a multi-byte character if possible, so that the file is no longer valid UTF-8.
            let end =
                last.iter().position(|byte| !byte.is_ascii()).map_or(last.len() / 2, |at| at + 1);
            fs::write(path, [text.as_bytes(), &last[..end]].concat()).map_err(broken)?;
            let name = node_name(node);
            let file = path.file_name().unwrap_or_default().display();
            self.say(text!(
                "the crash leaves half a line at the end of the file {file} of {name}",
                "la panne laisse une demi-ligne à la fin du fichier {file} de {name}"
            ));
        }

        self.state().has_torn_log |= !logs.is_empty();
        Ok(!logs.is_empty())
    }

    /// Fails if the node has written nothing into its data folder.
    pub fn expect_files(&self, node: usize) -> Step {
        let name = node_name(node);
        let entries = folder_listing::read_dir(self.data(node));
        let failure = text!(
            "A write was confirmed, but the data folder of {name} is empty. Keep your file in the folder given by \
             the environment variable DATA.",
            "Une écriture a été confirmée, mais le dossier que la variable d'environnement DATA donne à {name} est \
             vide. Placez-y votre fichier."
        );
        let has_files = entries.is_ok_and(|mut entries| entries.next().is_some());
        self.ensure(has_files, failure)
    }
}
