//! CI steps that install the program in each supported way and try it.

use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, command};

use super::{
    Program, VERSION, learners_test, output_of, processor_names, smoke_test, succeed, write,
};
use crate::{debian, release};

/// Shows a manual page as in a terminal, and the completions that bash offers for the last argument.
const USE_PAGE: &str = "man --local-file \"$1\" | grep --quiet 'archipel-kv(1)'";
const USE_COMPLETIONS: &str = "source \"$1\"; COMP_WORDS=(archipel que); COMP_CWORD=1
    _archipel archipel que archipel; [ \"${COMPREPLY[*]}\" = queue ]";

/// Installs the released program in each way, and tries it.
///
/// # Errors
/// If an installation fails, or what it has installed does not work.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    packages(root, &release::program(root)?)?;
    cargo_install(root)
}

/// Runs the README's `cargo install`. With the settings of a release, it has nothing left to compile.
fn cargo_install(root: &Path) -> Result<(), String> {
    let folder = Folder::new("install");
    let mut install = release::cargo(root, "install", release::PROFILE)?;
    succeed(install.args(["--path", "cli", "--root"]).arg(folder.path()))?;
    smoke_test::run(&|| command(folder.join("bin/archipel")));
    Ok(())
}

/// Installs the package managers, and a program that shows manual pages.
///
/// # Errors
/// If it cannot be installed, or dpkg would refuse to work.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    learners_test::needs(root)?;
    debian::install(&["man-db"])?;
    let is_root = fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0);
    if is_root { Ok(()) } else { Err("dpkg needs root, even to install to a folder".to_owned()) }
}

/// Writes and tries all packages of a program for this machine.
fn packages(root: &Path, program: &Path) -> Result<(), String> {
    let folder = Folder::new("packages");
    let programs = [Program::strip(program, &folder)?];
    let files = write(root, &programs, None, &folder)?;
    check_written(root, &programs[0], &files)
}

/// Installs and tests the packages among `files` that contain this program.
pub(super) fn check_written(
    root: &Path,
    program: &Program,
    files: &[PathBuf],
) -> Result<(), String> {
    learners_test::check(root, program, &files[0].with_file_name(""))?;
    let find = |end: String| {
        let file = files.iter().find(|file| file.to_string_lossy().ends_with(&end));
        file.ok_or_else(|| format!("no package ends with {end}"))
    };
    let (processor, for_debian) = processor_names(program.target);
    let archive = find(format!("{processor}.tar.gz"))?;
    let deb = find(format!("{for_debian}.deb"))?;
    let folder = Folder::new("unpacked");
    succeed(Command::new("tar").arg("-xzf").arg(archive).current_dir(folder.path()))?;
    let unpacked = folder.join(format!("archipel-{VERSION}-{processor}"));
    use_all(&unpacked, "archipel.1")?;
    // An empty system folder for dpkg.
    let system = folder.join("system");
    fs::create_dir_all(system.join("etc"))
        .map_err(|error| format!("{}: {error}", system.display()))?;
    dpkg(&system, &["--install"], deb)?;
    use_all(&system.join("usr"), "archipel.1.gz")?;
    let users = fs::read_to_string(system.join("etc/passwd")).unwrap_or_default();
    dpkg(&system, &["--remove"], Path::new("archipel"))?;
    if !users.contains("archipel:") {
        return Err("the Debian package creates no user for the service".to_owned());
    }
    if system.join("usr/bin/archipel").exists() {
        return Err("the Debian package is removed, but the program still exists".to_owned());
    }
    Ok(())
}

/// Tries the files in a folder with the layout of `/usr`: the program, a manual page and bash completions.
fn use_all(usr: &Path, page: &str) -> Result<(), String> {
    smoke_test::run(&|| command(usr.join("bin/archipel")));
    let bash =
        |script, file| output_of(Command::new("bash").args(["-c", script, "bash"]).arg(file));
    bash(USE_PAGE, usr.join("share/man/man1").join(page))?;
    bash(USE_COMPLETIONS, usr.join("share/bash-completion/completions/archipel")).map(drop)
}

/// Runs dpkg on a system in a folder.
fn dpkg(system: &Path, what: &[&str], package: &Path) -> Result<(), String> {
    let mut dpkg = Command::new("dpkg");
    dpkg.arg(format!("--root={}", system.display()))
        // The test system has no other packages, and no shell for this package's scripts.
        .args(["--force-depends", "--force-script-chrootless"])
        // Debian's images are configured to skip these files.
        .args(["--path-include=/usr/share/man/*", "--path-include=/usr/share/doc/*"])
        .args(what)
        .arg(package);
    output_of(&mut dpkg).map(drop)
}
