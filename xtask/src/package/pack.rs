//! Writes reproducible archives: they do not depend on when, where and by whom they are made.

use std::{env, path::Path, process::Command};

use super::{output_of, succeed};

/// The modification time of all files, in seconds since 1970: `SOURCE_DATE_EPOCH`, or else the time of the last commit.
/// A constant would hide new versions from backup programs, which compare times and sizes.
pub(super) fn time(root: &Path) -> Result<u64, String> {
    let seconds = match env::var("SOURCE_DATE_EPOCH") {
        Ok(time) => time,
        Err(_) => {
            output_of(Command::new("git").args(["log", "-1", "--format=%ct"]).current_dir(root))
                .map_err(|error| format!("set SOURCE_DATE_EPOCH if there is no git.\n{error}"))?
        }
    };
    seconds.trim().parse().map_err(|_| format!("`{seconds}` is not a time in seconds since 1970"))
}

/// Packs `what`, which is in `folder`, into a new file.
pub(super) fn tar(folder: &Path, what: &str, time: u64, file: &Path) -> Result<(), String> {
    let mut tar = Command::new("tar");
    tar.args(["--create", "--format=ustar", "--sort=name", &format!("--mtime=@{time}")])
        .args(["--owner=0", "--group=0", "--numeric-owner", "--mode=u=rwX,go=rX"])
        .args(["--use-compress-program=gzip --no-name", "--file"])
        .arg(file)
        .arg("--directory")
        .args([folder.as_os_str(), what.as_ref()]);
    succeed(&mut tar)
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt};

    use super::tar;
    use crate::package::Folder;

    #[test]
    fn the_same_files_give_the_same_bytes() {
        let folder = Folder::new("pack-test");
        let packed = [(["a", "b"], 0o600), (["b", "a"], 0o664)].map(|(names, mode)| {
            let tree = folder.join(names[0]).join("tree");
            fs::create_dir_all(&tree).unwrap();
            for name in names {
                fs::write(tree.join(name), name).unwrap();
                fs::set_permissions(tree.join(name), fs::Permissions::from_mode(mode)).unwrap();
            }
            let file = folder.join(names[0]).join("tree.tar.gz");
            tar(tree.parent().unwrap(), "tree", 1_700_000_000, &file).unwrap();
            fs::read(file).unwrap()
        });
        assert_eq!(packed[0], packed[1]);
    }
}
