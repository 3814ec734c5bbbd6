//! The learner's other files: the modules and packages that belong to a program.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use node_tester::language::Language;
use process_runner::{Toolchain, go};

use crate::{CourseError, CourseResult, LAB_FILE, LearnerFolder, sources::NamedFile, text};

/// How deep the learner's other files may lie in their folder.
const DEPTH_MAX: usize = 3;
/// The maximum number of files and folders to examine. A package may be a symbolic link to one of its parent folders.
const PATHS_MAX: usize = 500;

impl LearnerFolder {
    /// The files that belong to the program: the files that it imports and, in a lab's own folder, all files in its
    /// language. Any other folder might be the user's downloads folder.
    ///
    /// # Errors
    /// If there is no program, or a file cannot be read.
    pub fn modules(&self, language: Language) -> CourseResult<Vec<NamedFile>> {
        let main = self.main(language)?;
        let mut names = self.imported_files();
        if let Some(code_language) = self.code_language()
            && self.has_lab_file()
        {
            let is_own = |path: &Path| {
                Toolchain::of_file(path)
                    .is_some_and(|toolchain| toolchain.language == code_language)
            };
            names.extend(self.file_names(&is_own));
        }
        let renamed = Path::new("main").with_extension(main.extension().unwrap_or_default());
        names.retain(|name| renamed != Path::new(name) && main.file_name() != Some(name.as_ref()));
        let read = |name: String| {
            let path = self.file(&name);
            Ok((name, fs::read(&path).map_err(|error| CourseError::of_file(&error, &path))?))
        };
        names.into_iter().map(read).collect()
    }

    /// The slash-separated names of the modules and packages that the program imports. For Go, the files of the
    /// program's module.
    #[must_use]
    pub fn imported_files(&self) -> BTreeSet<String> {
        let Some(main) = self.main(Language::English).ok().filter(|file| go::is_source(file))
        else {
            return imported(self.path(), &self.text());
        };
        let mut names = BTreeSet::from_iter(go::package_files(&main));
        if names.contains(go::MODULE_FILES[0]) {
            let below = names_below(self.path(), DEPTH_MAX, &go::is_source);
            names.extend(below.into_iter().filter(|name| name.contains('/')));
        }
        names
    }

    /// The slash-separated names of the wanted files. Subfolders are searched only in a lab's own folder.
    pub fn file_names(&self, is_wanted: &dyn Fn(&Path) -> bool) -> BTreeSet<String> {
        names_below(self.path(), if self.has_lab_file() { DEPTH_MAX } else { 1 }, is_wanted)
    }
}

/// Installed packages and other labs are left out.
fn names_below(folder: &Path, depth: usize, is_wanted: &dyn Fn(&Path) -> bool) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for path in entries(folder) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let is_foreign = Toolchain::all().any(|toolchain| toolchain.packages_folder == Some(&name))
            || ["pyvenv.cfg", LAB_FILE].iter().any(|file| path.join(file).exists());
        if path.is_dir() && depth > 1 && !is_foreign {
            let inner = names_below(&path, depth - 1, is_wanted).into_iter();
            names.extend(inner.map(|inner| format!("{name}/{inner}")));
        } else if path.is_file() && is_wanted(&path) {
            names.insert(name);
        }
    }
    names
}

/// The modules and packages in a folder that the program imports, directly or transitively.
fn imported(folder: &Path, program: &str) -> BTreeSet<String> {
    let mut beside = entries(folder);
    let mut names = BTreeSet::new();
    let mut waiting: Vec<PathBuf> = take_imported(&mut beside, program);
    for _ in 0..PATHS_MAX {
        let Some(path) = waiting.pop() else { break };
        waiting.extend(entries(&path));
        let is_module =
            Toolchain::of_file(&path).is_some() || path.extension() == Some("json".as_ref());
        if let Some(bytes) = (is_module && path.is_file()).then(|| fs::read(&path).ok()).flatten() {
            waiting.extend(take_imported(&mut beside, &text::decode(&bytes)));
            let parts = path.strip_prefix(folder).unwrap_or(&path).iter();
            names.insert(parts.map(|part| part.to_string_lossy()).collect::<Vec<_>>().join("/"));
        }
    }
    names
}

/// Removes and returns the paths that `text` imports.
fn take_imported(paths: &mut Vec<PathBuf>, text: &str) -> Vec<PathBuf> {
    let words = text::imported_words(text);
    let is_named = |path: &mut PathBuf| {
        path.file_prefix().and_then(|name| name.to_str()).is_some_and(|name| words.contains(name))
    };
    paths.extract_if(.., is_named).collect()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = folder_listing::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{Language, LearnerFolder, fs};

    #[test]
    fn only_imported_files_count_as_modules_unless_the_program_has_its_own_folder() {
        let folder = Folder::new("modules");
        fs::create_dir(folder.join("parts")).unwrap();
        for (name, text) in [
            ("mine.py", "import store, main\nprint('echo')"),
            ("store.py", "from parts.log import Log"),
            ("parts/log.py", "import clock"),
            ("clock.py", "import store"),
            ("store.pdf", ""),
            ("echo.py", ""),
            ("main.py", ""),
        ] {
            fs::write(folder.join(name), text).unwrap();
        }
        let names = || -> Vec<String> {
            let modules = LearnerFolder::at(&folder.join("mine.py")).modules(Language::English);
            modules.unwrap().into_iter().map(|(name, _)| name).collect()
        };
        assert_eq!(names(), ["clock.py", "parts/log.py", "store.py"]);
        fs::write(folder.join("lab.toml"), "lab = 'echo'").unwrap();
        assert_eq!(names(), ["clock.py", "echo.py", "parts/log.py", "store.py"]);
    }
}
