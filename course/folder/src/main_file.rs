//! Which file of a learner's folder is the program.

use std::{
    fs,
    path::{Path, PathBuf},
};

use labs::Version;
use node_tester::language::Language;
use process_runner::{Toolchain, go};

use crate::{LearnerFolder, definition, text::decode};

/// The extension of a WebAssembly module, which a program in any language can be compiled to.
pub(crate) const COMPILED: &str = "wasm";

/// The extensions that a `main` file may have.
pub fn main_extensions() -> impl Iterator<Item = &'static str> {
    Toolchain::all().flat_map(|toolchain| toolchain.main_extensions).copied().chain([COMPILED])
}

impl LearnerFolder {
    /// The folder's files called `main`, or, in a lab's own folder, a WebAssembly module with any name. An unchanged
    /// starter counts only if there is nothing else, and a module only if there is no source that this machine can run.
    pub(crate) fn main_files(&self) -> Vec<PathBuf> {
        let paths = main_extensions().map(|extension| self.file(format!("main.{extension}")));
        let mut files: Vec<PathBuf> = paths.filter(|path| path.is_file()).collect();
        let is_module = |path: &Path| path.extension().is_some_and(|end| end == COMPILED);
        if self.has_lab_file() && !files.iter().any(|file| is_module(file)) {
            let entries = folder_listing::read_dir(self.path()).into_iter().flatten().flatten();
            files.extend(
                entries.map(|entry| self.file(entry.file_name())).filter(|file| is_module(file)),
            );
        }
        prefer(&mut files, |file| !self.is_starter(file));
        prefer(&mut files, |file| !go::is_source(file) || go::compiler().is_some());
        prefer(&mut files, |file| !is_module(file));
        files
    }

    fn is_starter(&self, file: &Path) -> bool {
        let find = |name: String| definition::find(&name, self.path(), Language::English).ok();
        Toolchain::of_file(file).zip(self.lab_name().and_then(find)).is_some_and(|(own, lab)| {
            let text = decode(&fs::read(file).unwrap_or_default());
            let starters = [Version::Starter, Version::ShortStarter];
            starters.into_iter().any(|starter| lab.has_code_of(&text, own.language, starter))
        })
    }
}

/// Keeps only the files for which `is_better` is true, if there are any.
fn prefer(files: &mut Vec<PathBuf>, is_better: impl Fn(&Path) -> bool) {
    if files.len() > 1 && files.iter().any(|file| is_better(file)) {
        files.retain(|file| is_better(file));
    }
}
