//! Writes the packages for learners: a wheel and an npm package for each program, and a wrapper npm package that
//! selects the program for the current platform.
//!
//! ```text
//! bin/archipel         pip installs all of `bin` beside Python's scripts
//! bin/archipel-linux   on macOS and Windows: the program that `archipel lab compose` puts into containers
//! LICENSE  third-party-licences.txt
//! ```
//! A wheel also has `launcher.py`, which is what `python -m archipel` runs.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use harness::Folder;
use serde_json::{Map, Value, json};

use super::{VERSION, pack, program::Program, succeed};
use crate::{bom, cross::Target};

const SUMMARY: &str = "Learn distributed systems by running, breaking and writing them";

/// The Linux target that containers use on the given system.
pub(super) const fn linux_for(target: Target) -> Target {
    match target {
        Target::LinuxArm | Target::MacArm => Target::LinuxArm,
        Target::LinuxX86 | Target::MacX86 | Target::Windows => Target::LinuxX86,
    }
}

/// Node's names for the system and the processor.
const fn node_platform(target: Target) -> (&'static str, &'static str) {
    match target {
        Target::LinuxX86 => ("linux", "x64"),
        Target::LinuxArm => ("linux", "arm64"),
        Target::MacArm => ("darwin", "arm64"),
        Target::MacX86 => ("darwin", "x64"),
        Target::Windows => ("win32", "x64"),
    }
}

fn npm_name(target: Target) -> String {
    let (system, processor) = node_platform(target);
    format!("archipel-{system}-{processor}")
}

/// The file name of the npm package for a target, or of the wrapper package if `target` is `None`.
pub(super) fn npm_file(target: Option<Target>) -> String {
    format!("{}-{VERSION}.tgz", target.map_or_else(|| "archipel".to_owned(), npm_name))
}

pub(super) fn wheel_file(program: &Program) -> String {
    format!("archipel-{VERSION}-py3-none-{}.whl", program.wheel_tags)
}

/// Writes the wheel and the npm package of a program. `linux` is the program for its containers.
pub(super) fn write(
    root: &Path,
    program: &Program,
    linux: &Program,
    time: u64,
    into: &Path,
) -> Result<[PathBuf; 2], String> {
    let work = Folder::new("learners-package");
    let target = program.target;
    let tree = work.join("package");
    let wrong = |error: io::Error| format!("{}: {error}", tree.display());
    let bin = format!("bin/{}", target.program_name());
    fs::create_dir_all(tree.join("bin")).map_err(wrong)?;
    fs::copy(&program.path, tree.join(&bin)).map_err(wrong)?;
    if linux.target != target {
        fs::copy(&linux.path, tree.join("bin/archipel-linux")).map_err(wrong)?;
    }
    fs::copy(root.join("LICENSE"), tree.join("LICENSE")).map_err(wrong)?;
    bom::write_for(root, &[target, linux.target], &tree)?;

    let wheel = into.join(wheel_file(program));
    let mut python = Command::new("python3");
    python.arg(root.join("xtask/src/package/wheel.py")).args([&tree, &wheel]);
    succeed(python.args([SUMMARY, &time.to_string()]))?;

    let (system, processor) = node_platform(target);
    let mut manifest = manifest(&npm_name(target), &bin);
    manifest["os"] = json!([system]);
    manifest["cpu"] = json!([processor]);
    let npm = into.join(npm_file(Some(target)));
    pack_for_npm(&work, &manifest, time, &npm)?;
    Ok([wheel, npm])
}

/// Writes the wrapper npm package, which runs the program for the current platform. It finds the platform packages
/// below `url`, or else beside itself. It never refers to them by version: they are not published in a registry, so
/// anybody could claim their names there.
pub(super) fn write_chooser(
    root: &Path,
    programs: &[Program],
    url: Option<&str>,
    time: u64,
    into: &Path,
) -> Result<PathBuf, String> {
    let work = Folder::new("chooser");
    let tree = work.join("package");
    let wrong = |error: io::Error| format!("{}: {error}", tree.display());
    fs::create_dir(&tree).map_err(wrong)?;
    fs::copy(root.join("LICENSE"), tree.join("LICENSE")).map_err(wrong)?;
    fs::write(tree.join("choose.cjs"), include_str!("choose.cjs")).map_err(wrong)?;
    let place =
        url.map_or_else(|| "file:".to_owned(), |url| format!("{}/", url.trim_end_matches('/')));
    let dependency = |Program { target, .. }: &Program| {
        (npm_name(*target), format!("{place}{}", npm_file(Some(*target))).into())
    };
    let mut manifest = manifest("archipel", "choose.cjs");
    manifest["optionalDependencies"] =
        programs.iter().map(dependency).collect::<Map<_, _>>().into();
    let file = into.join(npm_file(None));
    pack_for_npm(&work, &manifest, time, &file)?;
    Ok(file)
}

fn manifest(name: &str, program: &str) -> Value {
    json!({
        "name": name, "version": VERSION, "description": SUMMARY, "license": "MIT", "bin": { "archipel": program },
    })
}

/// Packs the folder `package` in `work`.
fn pack_for_npm(work: &Path, manifest: &Value, time: u64, file: &Path) -> Result<(), String> {
    let path = work.join("package/package.json");
    fs::write(&path, format!("{manifest:#}\n"))
        .map_err(|error| format!("{}: {error}", path.display()))?;
    pack::tar(work, "package", time, file)
}
