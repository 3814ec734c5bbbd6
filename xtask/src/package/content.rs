//! Collects the files of a package.
//!
//! ```text
//! README.md  LICENSE
//! bin/archipel
//! lib/systemd/system/  archipel.service, archipel-backup.service and archipel-backup.timer
//! share/  man, completions for bash, zsh and fish, and the bill of materials
//! ```
//!
//! All folders can be copied to `/usr/local` unchanged: each program looks for its files there.

use std::{fs, io, path::Path, process::Command};

use super::{output_of, program::Program};
use crate::bom;

/// The completion file of each shell.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/archipel"),
    ("zsh", "share/zsh/site-functions/_archipel"),
    ("fish", "share/fish/vendor_completions.d/archipel.fish"),
];

/// Fills a new folder with the program and everything that belongs to it. `local` is a build of the program that can
/// run on this machine.
pub(super) fn fill(
    root: &Path,
    program: &Program,
    local: &Path,
    tree: &Path,
) -> Result<(), String> {
    let folders = ["bin", "lib/systemd/system", "share/doc/archipel"];
    let wrong = |error: io::Error| format!("{}: {error}", tree.display());
    folders.iter().try_for_each(|folder| fs::create_dir_all(tree.join(folder))).map_err(wrong)?;
    fs::copy(&program.path, tree.join("bin/archipel")).map_err(wrong)?;
    for (from, to) in [
        ("LICENSE", "LICENSE"),
        ("deploy/first-steps.md", "README.md"),
        ("deploy/archipel.service", "lib/systemd/system/archipel.service"),
        ("deploy/archipel-backup.service", "lib/systemd/system/archipel-backup.service"),
        ("deploy/archipel-backup.timer", "lib/systemd/system/archipel-backup.timer"),
    ] {
        fs::copy(root.join(from), tree.join(to)).map_err(|error| format!("{from}: {error}"))?;
    }
    output_of(Command::new(local).arg("man").arg(tree.join("share/man/man1")))?;
    for (shell, path) in COMPLETIONS {
        let script = output_of(Command::new(local).args(["completions", shell]))?;
        let file = tree.join(path);
        let folder = file.parent().expect("each place is in a folder");
        fs::create_dir_all(folder).and_then(|()| fs::write(&file, script)).map_err(wrong)?;
    }
    bom::write_for(root, &[program.target], &tree.join("share/doc/archipel")).map(drop)
}
