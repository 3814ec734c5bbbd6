//! [`OrphanedFiles`]: files that a node leaves for its operator when it stops because of an error.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::folder::{LAST_INPUTS_EXTENSION, TABLES};

/// Files that no node uses any more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrphanedFiles {
    /// Damaged databases that were set aside.
    pub damaged_tables: Vec<PathBuf>,
    /// The last inputs of nodes that broke an invariant.
    pub last_inputs: Vec<PathBuf>,
}

/// Finds such files in the data folder `path`; there are none if the folder does not exist. Does not lock the folder.
///
/// # Errors
/// If the folder cannot be read.
pub fn find_orphaned_files(path: &Path) -> io::Result<OrphanedFiles> {
    let damaged = crate::database::damaged_path(Path::new("tables"));
    let damaged = damaged.extension().expect("damaged files have their own extension");
    Ok(OrphanedFiles {
        damaged_tables: with_extension(&path.join(TABLES), damaged)?,
        last_inputs: with_extension(path, LAST_INPUTS_EXTENSION.as_ref())?,
    })
}

fn with_extension(folder: &Path, extension: &std::ffi::OsStr) -> io::Result<Vec<PathBuf>> {
    let entries = match folder_listing::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let paths: io::Result<Vec<PathBuf>> = entries.map(|entry| Ok(entry?.path())).collect();
    let mut found: Vec<PathBuf> =
        paths?.into_iter().filter(|path| path.extension() == Some(extension)).collect();
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::find_orphaned_files;
    use crate::scratch::scratch;
    use std::fs;

    #[test]
    fn only_files_left_by_a_node_are_found() {
        let folder = scratch("leftovers");
        assert_eq!(
            find_orphaned_files(&folder.join("nothing")).unwrap(),
            super::OrphanedFiles::default()
        );
        fs::create_dir_all(folder.join("tables")).unwrap();
        for name in [
            "tables/3.redb",
            "tables/2.damaged",
            "tables/._2.damaged",
            "last-inputs-7.replay",
            "identity",
        ] {
            fs::write(folder.join(name), "x").unwrap();
        }
        let found = find_orphaned_files(&folder).unwrap();
        assert_eq!(found.damaged_tables, [folder.join("tables/2.damaged")]);
        assert_eq!(found.last_inputs, [folder.join("last-inputs-7.replay")]);
    }
}
