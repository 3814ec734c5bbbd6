//! `cargo xtask package`: writes the release as an archive for any Linux and as a Debian package.
//!
//! ```text
//!   content      the files, where they stand below /usr/local
//!   deb          the same where Debian has them, and what it wants to know
//!   pack         tar: the same sources give the same bytes
//!   smoke_test   what is installed starts a cluster from an empty folder
//!   steps        all of it tried, in every check
//! ```

mod content;
mod deb;
mod pack;
mod smoke_test;
mod steps;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use harness::Folder;
pub(crate) use steps::{check, needs};

use crate::{output_of, release};

/// The version of all crates, including the program.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The files that were written.
struct Packages {
    archive: PathBuf,
    deb: PathBuf,
}

/// Parses `[--profile NAME]`, and writes the packages to the target folder.
///
/// # Errors
/// If something cannot be built or written.
pub(crate) fn run(root: &Path, args: &[&str]) -> Result<(), String> {
    let profile = match args {
        [] => release::PROFILE,
        ["--profile", name] => name,
        _ => return Err("package takes --profile NAME; without it, that is dist.".to_owned()),
    };
    let Packages { archive, deb } = write(root, profile, &crate::target_folder(root))?;
    for file in [&archive, &deb] {
        let bytes = fs::metadata(file).map_err(|error| format!("{}: {error}", file.display()))?;
        println!("{:>6} KiB  {}", bytes.len() / 1024, file.display());
    }
    println!(
        "\nThe first works on any Linux; its README explains the installation. On Debian and its \
         derivatives:\n\n  sudo apt install {}",
        deb.display()
    );
    Ok(())
}

/// Builds the program with a Cargo profile, and writes the packages to a folder.
fn write(root: &Path, profile: &str, into: &Path) -> Result<Packages, String> {
    let program = release::program_with_profile(root, profile)?;
    let name = format!("archipel-{VERSION}-{}", env::consts::ARCH);
    let work = Folder::new("package");
    let tree = work.join(&name);
    content::fill(root, &program, &tree)?;
    let time = pack::time(root)?;
    let archive = into.join(format!("{name}.tar.gz"));
    pack::tar(&work, &name, time, &archive)?;
    let deb = deb::write(root, &work, &tree, time, into)?;
    Ok(Packages { archive, deb })
}

/// Runs a command that must succeed.
fn succeed(command: &mut Command) -> Result<(), String> {
    output_of(command.stdout(Stdio::inherit())).map(drop)
}
