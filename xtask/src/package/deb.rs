//! Writes a Debian package: three files in an `ar` archive. `ar` is installed wherever programs can be linked.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use super::{VERSION, pack, succeed};

/// Folders whose location on Debian differs from the layout of `/usr/local`.
const MOVED: [(&str, &str); 3] = [
    ("README.md", "share/doc/archipel/README.md"),
    ("LICENSE", "share/doc/archipel/copyright"),
    ("share/zsh/site-functions", "share/zsh/vendor-completions"),
];

/// Creates the package from the files in `tree`, which are moved to a folder in `work`.
pub(super) fn write(
    root: &Path,
    work: &Path,
    tree: &Path,
    architecture: &str,
    time: u64,
    into: &Path,
) -> Result<PathBuf, String> {
    let wrong = |error: io::Error| format!("{}: {error}", work.display());
    let data = work.join("data");
    let control = work.join("control");
    move_files(tree, &data).map_err(wrong)?;
    let pages = data.join("usr/share/man/man1");
    succeed(Command::new("gzip").args(["--no-name", "--recursive"]).arg(pages))?;
    describe(root, &data, architecture, &control)?;
    fs::write(work.join("debian-binary"), "2.0\n").map_err(wrong)?;
    pack::tar(&control, ".", time, &work.join("control.tar.gz"))?;
    pack::tar(&data, ".", time, &work.join("data.tar.gz"))?;
    // The archive is created in `work` and then copied, because `ar` would add to an existing package instead of
    // replacing it.
    let deb = work.join("deb");
    let mut ar = Command::new("ar");
    ar.arg("rcD").arg(&deb).args(["debian-binary", "control.tar.gz", "data.tar.gz"]);
    succeed(ar.current_dir(work))?;
    let file = into.join(format!("archipel_{VERSION}_{architecture}.deb"));
    fs::copy(&deb, &file).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(file)
}

/// Moves the files to their places on Debian.
fn move_files(tree: &Path, data: &Path) -> io::Result<()> {
    // The folder for a node's configuration.
    fs::create_dir_all(data.join("etc/archipel"))?;
    let usr = data.join("usr");
    fs::rename(tree, &usr)?;
    MOVED.iter().try_for_each(|(from, to)| fs::rename(usr.join(from), usr.join(to)))
}

/// Writes the package's metadata, and the scripts for its installation and removal.
fn describe(root: &Path, data: &Path, architecture: &str, control: &Path) -> Result<(), String> {
    let wrong = |error: io::Error| format!("{}: {error}", control.display());
    let size = size_kib(data).map_err(wrong)?;
    let text = format!(
        "Package: archipel\n\
         Version: {VERSION}\n\
         Architecture: {architecture}\n\
         Maintainer: The archipel authors\n\
         Installed-Size: {size}\n\
         Depends: passwd\n\
         Section: database\n\
         Priority: optional\n\
         Description: real distributed systems that you can run, break and understand\n \
         A key/value store that a cluster keeps the same on every node, by Raft, with\n \
         HTTP and the protocol of etcd; a work queue; a distributed hash table; and the\n \
         simulator that breaks them.\n"
    );
    fs::create_dir_all(control).map_err(wrong)?;
    fs::write(control.join("control"), text).map_err(wrong)?;
    for script in ["postinst", "prerm"] {
        let from = root.join("deploy/debian").join(script);
        fs::copy(&from, control.join(script))
            .map_err(|error| format!("{}: {error}", from.display()))?;
    }
    Ok(())
}

/// The installed size by Debian's rules: includes folders, and rounds each file up to whole KiB.
fn size_kib(path: &Path) -> io::Result<u64> {
    if !path.is_dir() {
        return Ok(fs::metadata(path)?.len().div_ceil(1024));
    }
    fs::read_dir(path)?.try_fold(1, |sum, entry| Ok(sum + size_kib(&entry?.path())?))
}
