//! Files and folders that only their owner may read, because they contain values, password hashes and secrets.

use std::{
    fs::{self, DirBuilder, File, OpenOptions, Permissions},
    io,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt},
    path::Path,
};

/// Permission bits of everybody except the owner.
const OTHERS_MASK: u32 = 0o077;
/// Where `fsck` puts what it finds. Only the superuser can read it.
pub(crate) const LOST_AND_FOUND: &str = "lost+found";

/// Creates a folder and its missing parents with access only for the owner. An existing folder is not changed.
///
/// # Errors
/// An error of the system.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    let new: Vec<&Path> = path.ancestors().take_while(|folder| !folder.exists()).collect();
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    // A new folder survives a power failure only if its parent has been flushed.
    for folder in new {
        let parent = folder.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(parent.unwrap_or_else(|| Path::new(".")))?.sync_all()?;
    }
    Ok(())
}

/// Creates an empty file with access only for the owner, or replaces an existing one.
///
/// # Errors
/// An error of the system.
pub fn create_private_file(path: &Path) -> io::Result<File> {
    private_options().write(true).create(true).truncate(true).open(path)
}

/// Options that create files with access only for the owner.
#[must_use]
pub fn private_options() -> OpenOptions {
    let mut options = File::options();
    options.mode(0o600);
    options
}

/// Revokes other users' access to a folder and everything in it. Earlier versions left the folder readable by them.
///
/// # Errors
/// The first OS error, most often that a file belongs to another user. The other files are still made private.
pub fn make_private(path: &Path) -> io::Result<()> {
    let metadata = fs::symlink_metadata(path)?;
    // A symbolic link leads out of the folder, so its target is not changed.
    if metadata.is_symlink() {
        return Ok(());
    }
    let mode = metadata.permissions().mode() & 0o7777;
    let mut result = Ok(());
    if mode & OTHERS_MASK != 0 {
        result = fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS_MASK));
    }
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            // `lost+found` belongs to the file system, and exists if the data folder is the file system's root.
            if entry.file_name() != LOST_AND_FOUND {
                let inner = make_private(&entry.path());
                result = result.and(inner);
            }
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use std::{
        fs,
        os::unix::fs::{PermissionsExt, symlink},
        path::Path,
    };

    use super::{Permissions, create_private_file, create_private_folder, make_private};
    use crate::scratch::scratch;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    /// Only on Linux can one thread become another user.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_subfolder_owned_by_another_user_does_not_stop_the_rest_from_becoming_private() {
        const NOBODY: u32 = 65_534;
        let root = scratch("private-mixed");
        fs::set_permissions(&root, Permissions::from_mode(0o755)).unwrap();
        for name in ["lost+found", "locked"].map(|name| root.join(name)) {
            fs::create_dir(&name).unwrap();
        }
        fs::set_permissions(root.join("lost+found"), Permissions::from_mode(0o711)).unwrap();
        let files: Vec<_> = (0..20).map(|number| root.join(format!("file{number}"))).collect();
        for file in &files {
            fs::write(file, "").unwrap();
            fs::set_permissions(file, Permissions::from_mode(0o644)).unwrap();
        }
        fs::set_permissions(root.join("locked"), Permissions::from_mode(0o000)).unwrap();
        if rustix::process::geteuid().is_root() {
            // The superuser may read everything, so another user has to try.
            for path in files.iter().chain([&root]) {
                std::os::unix::fs::chown(path, Some(NOBODY), None).unwrap();
            }
            let root = root.clone();
            let try_as_nobody = move || {
                rustix::thread::set_thread_uid(rustix::process::Uid::from_raw(NOBODY)).unwrap();
                make_private(&root)
            };
            assert!(std::thread::spawn(try_as_nobody).join().unwrap().is_err());
        } else {
            assert!(make_private(&root).is_err());
        }
        assert!(files.iter().all(|file| mode(file) == 0o600));
        assert_eq!(mode(&root.join("lost+found")), 0o711, "it belongs to the file system");
        fs::set_permissions(root.join("locked"), Permissions::from_mode(0o700)).unwrap();
    }

    #[test]
    fn new_files_are_private_and_existing_ones_become_private() {
        let root = scratch("private");
        let folder = root.join("new/folder");
        create_private_folder(&folder).unwrap();
        create_private_file(&folder.join("file")).unwrap();
        assert_eq!((mode(&folder), mode(&folder.join("file"))), (0o700, 0o600));
        let old = root.join("old");
        fs::create_dir(&old).unwrap();
        let elsewhere = root.join("elsewhere");
        for (path, before) in [(&old.join("file"), 0o644), (&elsewhere, 0o644), (&old, 0o755)] {
            if path != &old {
                fs::write(path, "").unwrap();
            }
            fs::set_permissions(path, Permissions::from_mode(before)).unwrap();
        }
        symlink(&elsewhere, old.join("link")).unwrap();
        make_private(&old).unwrap();
        assert_eq!((mode(&old), mode(&old.join("file"))), (0o700, 0o600));
        assert_eq!(mode(&elsewhere), 0o644, "symbolic links are not followed");
    }
}
