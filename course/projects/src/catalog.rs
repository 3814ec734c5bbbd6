//! The projects that the build has found.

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

/// A text without a byte order mark and carriage returns.
fn decode(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

impl Project {
    /// The project whose folder has this name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        projects().iter().find(|project| project.name == name)
    }

    /// A project of the course with its files as they are on disk now, so that its author needs no new build.
    ///
    /// # Errors
    /// If the build has no stages for a folder with this name, or what is wrong in it.
    pub fn read(path: &Path) -> Result<Self, String> {
        let known = FOLDERS.iter().find(|folder| path.ends_with(folder.name));
        let known =
            known.ok_or_else(|| format!("This build has no stages for {}.", path.display()))?;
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
