//! `cargo xtask package`: writes the release as wheels and npm packages, and for Linux also as an archive and a Debian
//! package.
//!
//! ```text
//!   program         reads a program's platform from its header
//!   learners        wheels and npm packages
//!   content         the files of the archive, as they are below /usr/local
//!   deb             the same files in Debian's folders, with package metadata
//!   pack            reproducible tar archives
//!   learners_test   installs in each documented way, and checks a lab
//!   smoke_test      starts a cluster from an empty folder with the installed program
//!   steps           the step of the full level
//! ```

mod content;
mod deb;
mod learners;
mod learners_test;
mod pack;
mod program;
mod smoke_test;
mod steps;

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use clap::builder::PossibleValuesParser;
use harness::Folder;
use program::Program;
pub(crate) use steps::{check, needs};

use crate::{cross::Target, output_of, release};

/// The version of all crates, including the program.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// What the command line asks for.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask package --test
  cargo xtask package --target all --url https://example.com/downloads
  cargo xtask package target/release/archipel")]
pub(crate) struct Plan {
    /// Programs that are built already
    #[arg(value_name = "PROGRAM")]
    built: Vec<PathBuf>,
    /// Build the program for this target; by default for Linux on this machine's processor
    #[arg(long, value_parser = PossibleValuesParser::new(Target::ALL.map(Target::triple).into_iter().chain(["all"])))]
    target: Vec<String>,
    /// Cargo's profile for the builds
    #[arg(long, value_name = "NAME", default_value = release::PROFILE)]
    profile: String,
    /// The folder on the web that will have the packages
    #[arg(long, value_parser = parse_url)]
    url: Option<String>,
    /// Install and try the packages for this machine, which must find each other as files
    #[arg(long = "test", conflicts_with = "url")]
    tests: bool,
}

impl Plan {
    /// The targets to build. Each target also pulls in the Linux target for its containers.
    fn targets(&self) -> Vec<Target> {
        if self.target.is_empty() && self.built.is_empty() {
            return vec![Target::linux_of_this_machine()];
        }
        let is_named = |target: &Target| {
            self.target.iter().any(|name| name == "all" || name == target.triple())
        };
        let named = Target::ALL.into_iter().filter(is_named);
        let needed: Vec<Target> =
            named.flat_map(|target| [target, learners::linux_for(target)]).collect();
        Target::ALL.into_iter().filter(|target| needed.contains(target)).collect()
    }
}

fn parse_url(text: &str) -> Result<String, &'static str> {
    text.contains("://").then(|| text.to_owned()).ok_or("it needs a scheme, such as https://")
}

/// Writes the packages to the folder `packages` in the target folder.
///
/// # Errors
/// If something cannot be built or written.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    let work = Folder::new("programs");
    let built = plan.built.iter().cloned().map(Ok);
    let new =
        plan.targets().into_iter().map(|target| release::program_for(root, target, &plan.profile));
    let programs = built.chain(new).map(|path| Program::strip(&path?, &work));
    let programs = programs.collect::<Result<Vec<_>, _>>()?;
    let into = crate::target_folder(root).join("packages");
    let files = write(root, &programs, plan.url.as_deref(), &into)?;
    for file in &files {
        let bytes = fs::metadata(file).map_err(|error| format!("{}: {error}", file.display()))?;
        println!("{:>6} KiB  {}", bytes.len() / 1024, file.display());
    }
    write_checksums(&files, &into)?;
    println!("\ndocs/install.md says how to install each of them.");
    if plan.tests {
        needs(root)?;
        steps::check_written(root, find(&programs, Target::linux_of_this_machine())?, &files)?;
    }
    Ok(())
}

/// Checks that the packages would have the version that a tag names.
///
/// # Errors
/// If the package version differs from the tag.
pub(crate) fn check_tag(tag: &str) -> Result<(), String> {
    if tag.strip_prefix('v') == Some(VERSION) {
        return Ok(());
    }
    Err(format!(
        "The tag is {tag}, but Cargo.toml has the version {VERSION}. Change the version, or tag v{VERSION}."
    ))
}

/// Copies a program into `folder` without debug information, as it is packaged, and returns the copy's path.
///
/// # Errors
/// If the file is not a program, or cannot be copied.
pub(crate) fn stripped(built: &Path, folder: &Path) -> Result<PathBuf, String> {
    Ok(Program::strip(built, folder)?.path)
}

/// Writes `SHA256SUMS` for these files of a folder.
fn write_checksums(files: &[PathBuf], folder: &Path) -> Result<(), String> {
    let names = files.iter().filter_map(|file| file.file_name());
    let sums = output_of(
        Command::new("shasum").args(["--algorithm", "256"]).args(names).current_dir(folder),
    )?;
    crate::files::write_if_changed(&folder.join("SHA256SUMS"), sums.as_bytes())
}

fn find(programs: &[Program], target: Target) -> Result<&Program, String> {
    let found = programs.iter().find(|program| program.target == target);
    found.ok_or_else(|| {
        format!(
            "the program for {} is missing: the packages for macOS and Windows need it for containers",
            target.triple()
        )
    })
}

/// Writes all packages of the programs to a folder, and returns their files.
fn write(
    root: &Path,
    programs: &[Program],
    url: Option<&str>,
    into: &Path,
) -> Result<Vec<PathBuf>, String> {
    let linux = programs.iter().map(|program| find(programs, learners::linux_for(program.target)));
    let pairs = programs.iter().zip(linux.collect::<Result<Vec<_>, _>>()?);
    fs::create_dir_all(into).map_err(|error| format!("{}: {error}", into.display()))?;
    let time = pack::time(root)?;
    let mut files = vec![learners::write_chooser(root, programs, url, time, into)?];
    // The manual is generated by a build that can run on this machine.
    let local = find(programs, Target::linux_of_this_machine()).ok();
    for (program, linux) in pairs {
        files.extend(learners::write(root, program, linux, time, into)?);
        if let Some(local) = local
            && program.target == linux.target
        {
            files.extend(write_for_servers(root, program, local, time, into)?);
        }
    }
    Ok(files)
}

/// Writes the archive and the Debian package of a program for Linux.
fn write_for_servers(
    root: &Path,
    program: &Program,
    local: &Program,
    time: u64,
    into: &Path,
) -> Result<[PathBuf; 2], String> {
    let (processor, for_debian) = processor_names(program.target);
    let name = format!("archipel-{VERSION}-{processor}");
    let work = Folder::new("package");
    let tree = work.join(&name);
    content::fill(root, program, &local.path, &tree)?;
    let archive = into.join(format!("{name}.tar.gz"));
    pack::tar(&work, &name, time, &archive)?;
    Ok([archive, deb::write(root, &work, &tree, for_debian, time, into)?])
}

/// The processor of a Linux target, as `uname` and as Debian name it.
fn processor_names(target: Target) -> (&'static str, &'static str) {
    if target == Target::LinuxArm { ("aarch64", "arm64") } else { ("x86_64", "amd64") }
}

/// Runs a command that must succeed.
fn succeed(command: &mut Command) -> Result<(), String> {
    output_of(command.stdout(Stdio::inherit())).map(drop)
}

#[cfg(test)]
mod tests {
    use super::{Plan, Target, VERSION, check_tag};
    use crate::task::parse;

    #[test]
    fn a_tag_is_the_version_prefixed_with_v() {
        assert_eq!(check_tag(&format!("v{VERSION}")), Ok(()));
        assert!(check_tag(VERSION).is_err() && check_tag(&format!("v{VERSION}1")).is_err());
    }

    #[test]
    fn selecting_a_target_also_selects_the_linux_target_for_its_containers() {
        let targets = |args: &[&str]| parse::<Plan>(args).map(|plan| plan.targets());
        assert_eq!(targets(&[]), Ok(vec![Target::linux_of_this_machine()]));
        let mac = ["--target", "aarch64-apple-darwin", "--test"];
        assert_eq!(targets(&mac), Ok(vec![Target::LinuxArm, Target::MacArm]));
        assert_eq!(targets(&["--target", "all", "--target", "all"]), Ok(Target::ALL.to_vec()));
        assert_eq!(targets(&["--test", "built/archipel"]), Ok(vec![]));
        for wrong in [&["--target"][..], &["--target", "mac"], &["--url", "here"], &["--fast"]] {
            assert!(targets(wrong).is_err(), "{wrong:?}");
        }
    }
}
