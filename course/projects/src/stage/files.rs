//! The files in a node's data folder, and the half line that a crash can leave in a log.

use std::{collections::BTreeMap, fs, path::PathBuf};

use chaos::node_name;

use super::{StageRun, Step, broken};

/// Larger files, and further ones, are not read.
const FILE_BYTES_MAX: u64 = 8 << 20;
const FILES_MAX: usize = 16;

/// The files of a node that consist of lines of text, at one moment.
pub struct TextFiles(BTreeMap<PathBuf, String>);

impl StageRun<'_> {
    /// Reads them.
    pub fn text_files(&self, node: usize) -> TextFiles {
        let read = |entry: fs::DirEntry| {
            entry.metadata().ok().filter(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)?;
            let text = fs::read_to_string(entry.path()).ok()?;
            (text.ends_with('\n') && !text.contains('\0')).then(|| (entry.path(), text))
        };
        let entries = folder_listing::read_dir(self.data(node)).into_iter().flatten().flatten();
        TextFiles(entries.take(FILES_MAX).filter_map(read).collect())
    }

    /// Adds half a line to each file that has only grown since `earlier`. A file that the program replaces as a whole
    /// cannot be torn in this way. The node must be down. Returns whether there was such a file.
    pub fn tear_logs(&self, node: usize, earlier: &TextFiles) -> Step<bool> {
        let mut logs = self.text_files(node).0;
        logs.retain(|path, text| {
            earlier.0.get(path).is_some_and(|old| old != text && text.starts_with(old))
        });
        for (path, text) in &logs {
            let last = text.lines().next_back().unwrap_or_default().as_bytes();
            // If possible, the cut is between the bytes of one letter.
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
            "A write was confirmed, but the folder that the environment variable DATA names for {name} is empty. \
             Keep your file there.",
            "Une écriture a été confirmée, mais le dossier que la variable d'environnement DATA donne à {name} est \
             vide. Placez-y votre fichier."
        );
        self.ensure(entries.is_ok_and(|mut it| it.next().is_some()), failure)
    }
}
