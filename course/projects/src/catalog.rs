//! The catalog of the projects that are built into the program.

use std::{collections::BTreeMap, fs, path::Path, sync::LazyLock};

use crate::{Project, manifest, stage::StageFn};

struct Folder {
    name: &'static str,
    stages: &'static [(&'static str, StageFn)],
    files: &'static [(&'static str, &'static [u8])],
}

include!(concat!(env!("OUT_DIR"), "/folders.rs"));

/// All projects, in the order of the course.
///
/// # Panics
/// If a manifest is wrong, which the tests rule out.
#[must_use]
pub fn projects() -> &'static [Project] {
    static PROJECTS: LazyLock<Vec<Project>> = LazyLock::new(|| {
        let read = |folder: &Folder| {
            let files =
                folder.files.iter().map(|(name, bytes)| ((*name).to_owned(), decode(bytes)));
            manifest::read(folder.name, files.collect(), folder.stages, &built_in)
                .unwrap_or_else(|error| panic!("{error}"))
        };
        let mut projects: Vec<Project> = FOLDERS.iter().map(read).collect();
        projects.sort_by_key(|project| project.number);
        projects
    });
    &PROJECTS
}

fn built_in(project: &str, file: &str) -> Option<String> {
    let folder = FOLDERS.iter().find(|folder| folder.name == project)?;
    folder.files.iter().find(|(name, _)| *name == file).map(|(_, bytes)| decode(bytes))
}

/// Decodes a file as UTF-8, removes any byte order mark, and normalizes the line endings.
fn decode(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

impl Project {
    /// The project whose folder has this name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        projects().iter().find(|project| project.name == name)
    }

    /// Reads a built-in project's files from disk, so that its author can try changes without rebuilding.
    ///
    /// # Errors
    /// If no built-in project has the folder's name, or if the folder's files are unreadable or invalid.
    pub fn read(path: &Path) -> Result<Self, String> {
        let known = FOLDERS.iter().find(|folder| path.ends_with(folder.name));
        let known = known.ok_or_else(|| {
            format!(
                "This build has no stages for {}. If the project is new, rebuild first.",
                path.display()
            )
        })?;

        let unreadable = |error| format!("{} cannot be read: {error}.", path.display());
        let mut files = BTreeMap::new();
        for entry in folder_listing::read_dir(path).map_err(unreadable)?.flatten() {
            if entry.path().is_file() {
                let text = decode(&fs::read(entry.path()).map_err(unreadable)?);
                files.insert(entry.file_name().to_string_lossy().into_owned(), text);
            }
        }

        let read_other = |other: &str, file: &str| {
            Some(decode(&fs::read(path.with_file_name(other).join(file)).ok()?))
        };
        manifest::read(known.name, files, known.stages, &read_other)
    }
}
