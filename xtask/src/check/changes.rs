//! [`Changes`]: the files that a contributor has changed, whether they are committed or not.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::SystemTime,
};

use super::areas::is_within;
use crate::output_of;

/// The branches from which a change may have begun. The first that exists is used. In a fork, `upstream` is the
/// original repository. A clone of a single branch has only the last one.
const BASES: [&str; 5] =
    ["upstream/HEAD", "upstream/main", "origin/HEAD", "origin/main", "@{upstream}"];

/// The files to check.
#[derive(Debug)]
pub(super) struct Changes {
    /// Their paths from the root, with `/`. Deleted files are included.
    pub(super) files: Vec<String>,
    /// How they were found, such as "changed since origin/main".
    pub(super) origin: String,
}

impl Changes {
    /// The `sources` that the user has named, or that are in a named folder.
    ///
    /// # Errors
    /// If a path contains no source.
    pub(super) fn named(
        root: &Path,
        sources: &[String],
        paths: &[PathBuf],
    ) -> Result<Self, String> {
        let canonical = |path: &Path| {
            path.canonicalize().map_err(|error| format!("{}: {error}", path.display()))
        };
        let root = canonical(root)?;
        let mut files = Vec::new();
        for path in paths {
            let absolute = canonical(path)?;
            let relative = absolute.strip_prefix(&root).unwrap_or(&absolute);
            let folder = relative.to_string_lossy().replace('\\', "/");
            let before = files.len();
            let is_named = |file: &&String| folder.is_empty() || is_within(file, &folder);
            files.extend(sources.iter().filter(is_named).cloned());
            if files.len() == before {
                return Err(format!("{} is not among the project's sources", path.display()));
            }
        }
        Ok(Self { files, origin: "named on the command line".to_owned() })
    }

    /// Finds the changes since a commit or the main branch, or else since an archive was unpacked. If there is nothing
    /// to compare with, all `sources` count as changed.
    ///
    /// # Errors
    /// If git fails, or nothing has changed.
    pub(super) fn find(
        root: &Path,
        sources: &[String],
        since: Option<&str>,
    ) -> Result<Self, String> {
        let changes = if let Some(base) = since.or_else(|| base_branch(root)) {
            Self { files: changed_since(root, base)?, origin: format!("changed since {base}") }
        } else if let Some(files) = changed_since_unpacking(root, sources) {
            Self { files, origin: "changed since the archive was unpacked".to_owned() }
        } else {
            let origin = "are checked, because there is no main branch to compare with. To check less, name \
                          folders or use --since";
            Self { files: sources.to_vec(), origin: origin.to_owned() }
        };
        if changes.files.is_empty() {
            return Err(format!(
                "No file has {}, so nothing was checked. Name what to check, as in `cargo xtask check \
                 systems/queue`, or an earlier commit, as in `cargo xtask check --since HEAD~1`.",
                changes.origin
            ));
        }
        Ok(changes)
    }
}

fn git(root: &Path, arguments: &[&str]) -> Result<String, String> {
    // `--git-dir` keeps git from finding a repository in a folder above an unpacked archive.
    output_of(Command::new("git").arg("--git-dir=.git").args(arguments).current_dir(root))
}

fn base_branch(root: &Path) -> Option<&'static str> {
    let branch = git(root, &["branch", "--show-current"]).ok()?;
    // A comparison of `main` with itself would miss everything that is committed.
    let local_main = (branch.trim() != "main").then_some("main");
    BASES
        .into_iter()
        .chain(local_main)
        .find(|base| git(root, &["merge-base", "HEAD", base]).is_ok())
}

/// The files that differ from the last commit that `base` shares with the current branch.
fn changed_since(root: &Path, base: &str) -> Result<Vec<String>, String> {
    let commit = git(root, &["merge-base", "HEAD", base])?;
    let changed = git(root, &["diff", "-z", "--name-only", "--no-renames", commit.trim(), "--"])?;
    let new = git(root, &["ls-files", "-z", "--others", "--exclude-standard"])?;
    Ok((changed + &new).split_terminator('\0').map(str::to_owned).collect())
}

/// All files in an archive from `git archive` or GitHub have the same modification time. If nine files in ten have one
/// time, this returns the others.
fn changed_since_unpacking(root: &Path, sources: &[String]) -> Option<Vec<String>> {
    let mut by_time: BTreeMap<SystemTime, Vec<String>> = BTreeMap::new();
    for file in sources {
        let time = fs::metadata(root.join(file)).ok()?.modified().ok()?;
        by_time.entry(time).or_default().push(file.clone());
    }
    let (&unpacked, _) = by_time.iter().find(|(_, files)| files.len() * 10 >= sources.len() * 9)?;
    by_time.remove(&unpacked);
    Some(by_time.into_values().flatten().collect())
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        path::Path,
        time::{Duration, UNIX_EPOCH},
    };

    use harness::{Folder, command, run};

    use super::Changes;
    use crate::files::source_files;

    fn git(folder: &Path, line: &str) {
        let user =
            ["-c", "user.name=A", "-c", "user.email=a@example.org", "-c", "commit.gpgSign=false"];
        run(command("git").args(user).args(line.split(' ')).current_dir(folder)).success();
    }

    /// Writes thirty files and a `.gitignore`, with the modification time that `seconds` returns for each number.
    fn write_sources(folder: &Path, seconds: impl Fn(u64) -> u64) {
        fs::create_dir_all(folder).unwrap();
        let names = (0..30).map(|number| format!("{number}.rs")).chain([".gitignore".to_owned()]);
        for (number, name) in (0..).zip(names) {
            fs::write(folder.join(&name), "/target\n").unwrap();
            let file = File::options().write(true).open(folder.join(name)).unwrap();
            file.set_modified(UNIX_EPOCH + Duration::from_secs(seconds(number))).unwrap();
        }
    }

    fn create_repository(folder: &Path) {
        write_sources(folder, |number| number);
        for line in ["init -b main", "add .", "commit -m first", "commit --allow-empty -m second"] {
            git(folder, line);
        }
    }

    fn changed(root: &Path, since: Option<&str>) -> Result<Vec<String>, String> {
        let mut files = Changes::find(root, &source_files(root)?, since)?.files;
        files.sort();
        Ok(files)
    }

    #[test]
    fn a_shallow_clone_finds_committed_uncommitted_new_and_deleted_files() {
        let folder = Folder::new("check-clone");
        create_repository(&folder.join("origin"));
        git(folder.path(), "clone --depth 1 --no-local origin clone");
        let clone = folder.join("clone");
        assert!(changed(&clone, None).unwrap_err().contains("nothing was checked"));

        fs::write(clone.join("1.rs"), "committed").unwrap();
        git(&clone, "commit -a -m change");
        fs::write(clone.join("2.rs"), "not committed").unwrap();
        fs::remove_file(clone.join("3.rs")).unwrap();
        fs::write(clone.join("new.rs"), "").unwrap();
        assert_eq!(changed(&clone, None).unwrap(), ["1.rs", "2.rs", "3.rs", "new.rs"]);
        assert_eq!(changed(&clone, Some("HEAD")).unwrap(), ["2.rs", "3.rs", "new.rs"]);

        // A pushed branch is still compared with the main branch.
        git(&clone, "switch -c topic");
        git(&clone, "push -u origin topic");
        assert_eq!(changed(&clone, None).unwrap().len(), 4);
    }

    #[test]
    fn without_a_branch_to_compare_with_all_files_count_as_changed() {
        let folder = Folder::new("check-no-remote");
        create_repository(folder.path());
        fs::write(folder.join("1.rs"), "changed").unwrap();
        assert_eq!(changed(folder.path(), None).unwrap().len(), 31);
        git(folder.path(), "switch -c topic");
        assert_eq!(changed(folder.path(), None).unwrap(), ["1.rs"]);
    }

    #[test]
    fn an_archive_is_compared_by_times_even_inside_another_repository() {
        let folder = Folder::new("check-archive");
        create_repository(folder.path());
        git(folder.path(), "switch -c topic");
        let archive = folder.join("archive");
        write_sources(&archive, |_| 1000);
        assert!(changed(&archive, None).unwrap_err().contains("nothing was checked"));

        fs::write(archive.join("1.rs"), "changed").unwrap();
        fs::create_dir_all(archive.join("target")).unwrap();
        fs::write(archive.join("target/ignored"), "").unwrap();
        assert_eq!(changed(&archive, None).unwrap(), ["1.rs"]);
    }
}
