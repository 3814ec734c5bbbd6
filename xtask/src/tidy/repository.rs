//! The files of the repository: all that git tracks, and new ones that it does not ignore.

use std::{fs, ops::Range, path::Path};

use super::{
    regions::{test_modules, test_regions},
    source::Source,
};
use crate::files::source_files;

/// Crates that are `no_std`, in addition to all of `core/` and `systems/`. The compiler ensures that they use no
/// operating system.
const CORE_CRATES: &[&str] =
    &["servers/etcd/bbolt", "simulator/history-checker", "simulator/engine"];

/// The folders and files inside a crate. The path before the first of them is the crate's folder.
const INSIDE_A_CRATE: &[&str] = &["src", "build", "tests", "benches", "targets", "corpus", "proto"];

/// All files of the repository.
#[derive(Debug)]
pub(crate) struct Repository {
    /// Its folder on this machine.
    pub(crate) root: String,
    /// The files, sorted by path.
    pub(crate) files: Vec<File>,
}

/// One file.
#[derive(Debug)]
pub(crate) struct File {
    /// The path from the root of the repository, with `/`.
    pub(crate) path: String,
    /// The size in bytes.
    pub(crate) size: usize,
    /// The text, if it is UTF-8.
    pub(crate) text: Option<String>,
    /// The code, if it is Rust.
    pub(crate) rust: Option<Rust>,
}

/// A Rust source, and which parts are compiled only for tests.
#[derive(Debug)]
pub(crate) struct Rust {
    /// The lexed source.
    pub(crate) source: Source,
    /// Whether the whole file is only for tests.
    pub(crate) is_test_file: bool,
    test_regions: Vec<Range<usize>>,
}

impl Rust {
    /// Whether the code at `offset` is compiled only for tests.
    pub(crate) fn is_test(&self, offset: usize) -> bool {
        self.is_test_file || self.test_regions.iter().any(|region| region.contains(&offset))
    }
}

impl File {
    /// Creates a file with this content.
    pub(crate) fn new(path: &str, bytes: Vec<u8>) -> Self {
        let size = bytes.len();
        let text = String::from_utf8(bytes).ok();
        let is_rust = Path::new(path).extension().is_some_and(|extension| extension == "rs");
        let rust = if is_rust && let Some(text) = &text {
            let source = Source::new(text);
            let test_regions = test_regions(&source);
            Some(Rust { source, is_test_file: stands_among_tests(path), test_regions })
        } else {
            None
        };
        Self { path: path.to_owned(), size, text, rust }
    }

    /// The folder of the crate that contains the file; nothing at the root.
    pub(crate) fn crate_folder(&self) -> Option<&str> {
        let mut ends = self.path.match_indices('/').map(|(end, _)| end).peekable();
        while let Some(end) = ends.next() {
            let next = ends.peek().map_or("", |next| &self.path[end + 1..*next]);
            if next.is_empty() || INSIDE_A_CRATE.contains(&next) {
                return Some(&self.path[..end]);
            }
        }
        None
    }

    /// Whether the file is a source file of a core crate and not a test.
    pub(crate) fn is_core(&self) -> bool {
        let in_core = self.crate_folder().is_some_and(is_core_crate);
        in_core && self.rust.as_ref().is_some_and(|rust| !rust.is_test_file)
    }

    /// Whether the file is a golden file, which is generated and then reviewed.
    pub(crate) fn is_golden(&self) -> bool {
        let folders = self.path.rsplit_once('/').map_or("", |(folders, _)| folders);
        folders.split('/').any(|folder| matches!(folder, "scripts" | "golden"))
    }
}

/// Whether the crate in `folder` must be `no_std`.
pub(crate) fn is_core_crate(folder: &str) -> bool {
    let is_of = |group| folder.starts_with(group);
    CORE_CRATES.contains(&folder) || is_of("core/") || is_of("systems/")
}

fn stands_among_tests(path: &str) -> bool {
    let folders = path.rsplit_once('/').map_or("", |(folders, _)| folders);
    folders.split('/').any(|folder| matches!(folder, "tests" | "benches"))
}

impl Repository {
    /// Reads all files that git tracks, and all that it neither tracks nor ignores.
    ///
    /// # Errors
    /// If git fails, or a file cannot be read.
    pub(crate) fn read(root: &Path) -> Result<Self, String> {
        let mut files = Vec::new();
        // Generated files do not follow the rules.
        for path in source_files(root)?.iter().filter(|path| !path.contains("/generated/")) {
            let bytes = fs::read(root.join(path));
            files.push(File::new(
                path,
                bytes.map_err(|error| format!("{path} cannot be read: {error}"))?,
            ));
        }
        Ok(Self::of_files(&root.to_string_lossy(), files))
    }

    /// Creates a repository from these files.
    pub(crate) fn of_files(root: &str, mut files: Vec<File>) -> Self {
        files.sort_by(|one, other| one.path.cmp(&other.path));
        let test_folders: Vec<String> = files.iter().flat_map(test_module_places).collect();
        for file in &mut files {
            let stem = file.path.strip_suffix(".rs").unwrap_or(&file.path);
            let is_test = test_folders
                .iter()
                .any(|folder| stem == folder || file.path.starts_with(&format!("{folder}/")));
            if let Some(rust) = file.rust.as_mut()
                && is_test
            {
                rust.is_test_file = true;
            }
        }
        Self { root: root.to_owned(), files }
    }

    /// The text of the file at `path`.
    pub(crate) fn text(&self, path: &str) -> Option<&str> {
        self.files.iter().find(|file| file.path == path)?.text.as_deref()
    }
}

/// The paths without `.rs` of the test modules that `file` declares.
fn test_module_places(file: &File) -> Vec<String> {
    let Some(rust) = &file.rust else {
        return Vec::new();
    };
    let (folder, name) = file.path.rsplit_once('/').unwrap_or(("", &file.path));
    let folder = match name {
        "lib.rs" | "main.rs" | "mod.rs" => folder.to_owned(),
        _ => format!("{folder}/{}", name.trim_end_matches(".rs")),
    };
    test_modules(&rust.source).into_iter().map(|module| format!("{folder}/{module}")).collect()
}

#[cfg(test)]
mod tests {
    use super::{File, Repository};

    fn file(path: &str, text: &str) -> File {
        File::new(path, text.as_bytes().to_vec())
    }

    #[test]
    fn sources_of_no_std_crates_count_as_core_but_their_tests_do_not() {
        assert!(file("systems/kv/src/lib.rs", "").is_core());
        assert!(file("core/raft/src/node.rs", "").is_core());
        assert!(!file("core/raft/tests/scripts.rs", "").is_core());
        assert!(!file("host/io/src/lib.rs", "").is_core());
    }

    #[test]
    fn a_crate_is_a_folder_at_any_depth() {
        for (path, folder) in [
            ("core/raft/src/node.rs", Some("core/raft")),
            ("core/raft/Cargo.toml", Some("core/raft")),
            ("servers/etcd/bbolt/tests/files/main.rs", Some("servers/etcd/bbolt")),
            ("tests/tests/queue/mod.rs", Some("tests")),
            ("Cargo.toml", None),
        ] {
            assert_eq!(file(path, "").crate_folder(), folder, "{path}");
        }
    }

    #[test]
    fn a_module_declared_under_cfg_test_and_all_its_submodules_are_test_files() {
        let files = vec![
            file("core/raft/src/lib.rs", "#[cfg(test)]\nmod script;\nmod node;"),
            file("core/raft/src/script.rs", ""),
            file("core/raft/src/script/runner.rs", ""),
            file("core/raft/src/node.rs", ""),
        ];
        let repository = Repository::of_files("", files);
        let tests: Vec<&str> = repository
            .files
            .iter()
            .filter(|file| file.rust.as_ref().is_some_and(|rust| rust.is_test_file))
            .map(|file| file.path.as_str())
            .collect();
        assert_eq!(tests, ["core/raft/src/script.rs", "core/raft/src/script/runner.rs"]);
    }
}
