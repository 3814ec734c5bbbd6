//! The modules that a learner's program imports.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// How a program imports the library.
const LIBRARY_IMPORTS: [&str; 3] = ["from node import", "import node", "./node.ts"];
const EXTENSIONS: [&str; 8] = ["py", "ts", "mts", "cts", "js", "mjs", "cjs", "json"];
/// The most files and folders that are looked at. A package may be a link to a folder above it.
const PATHS_MAX: usize = 500;

pub(super) fn imports_library(text: &str) -> bool {
    LIBRARY_IMPORTS.iter().any(|import| text.contains(import))
}

/// The program under the name `main`, and the modules and packages beside it that it or one of these imports. The
/// folder may be that of all downloads, so other files are left out.
pub(super) fn with_imported(program: &Path, text: Vec<u8>) -> Vec<(String, Vec<u8>)> {
    let (folder, main) =
        (program.with_file_name("."), Path::new("main").with_extension(extension(program)));
    let mut beside = entries(&folder);
    beside.retain(|path| !path.ends_with(&main));
    let mut waiting = take_imported(&mut beside, &text);
    let mut files = vec![(main.display().to_string(), text)];
    for _ in 0..PATHS_MAX {
        let Some(path) = waiting.pop() else { break };
        waiting.extend(entries(&path));
        let is_module = EXTENSIONS.contains(&extension(&path)) && path.is_file();
        if let Some(text) = is_module.then(|| fs::read(&path).ok()).flatten() {
            waiting.extend(take_imported(&mut beside, &text));
            files.push((path.strip_prefix(&folder).unwrap_or(&path).display().to_string(), text));
        }
    }
    files
}

/// Removes and returns the paths whose name is a word in a line of `text` that imports something.
fn take_imported(paths: &mut Vec<PathBuf>, text: &[u8]) -> Vec<PathBuf> {
    let text = String::from_utf8_lossy(text);
    let is_import =
        |line: &&str| ["import", "require(", "} from "].iter().any(|word| line.contains(word));
    let is_separator = |character: char| !character.is_alphanumeric() && !"_-".contains(character);
    let words: Vec<&str> =
        text.lines().filter(is_import).flat_map(|line| line.split(is_separator)).collect();
    let is_named = |path: &mut PathBuf| {
        path.file_prefix().is_some_and(|name| words.iter().any(|word| name == *word))
    };
    paths.extract_if(.., is_named).collect()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    folder_listing::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .collect()
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(|extension| extension.to_str()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{fs, with_imported};

    #[test]
    fn only_what_is_imported_goes_with_the_program() {
        let folder = Folder::new("modules");
        fs::create_dir(folder.join("parts")).unwrap();
        for (name, text) in [
            ("store.py", "from parts.log import Log"),
            ("parts/log.py", "import clock"),
            ("clock.py", "import store"),
            ("store.pdf", ""),
            ("echo.py", ""),
            ("main.py", ""),
        ] {
            fs::write(folder.join(name), text).unwrap();
        }
        let files =
            with_imported(&folder.join("mine.py"), b"import store, main\nprint('echo')".into());
        let names: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names, ["main.py", "store.py", "parts/log.py", "clock.py"]);
    }
}
