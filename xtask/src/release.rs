//! Builds the program that users get: one static file, optimized, with the simulated cluster for browsers. CI builds it
//! once, and uses it for the packages, the images, the browser and the seeds.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    cross::{self, Target},
    once, play,
    succeed::succeed,
};

/// The Cargo profile of releases.
pub(crate) const PROFILE: &str = "dist";

/// The profile with which the full level builds the programs for other systems. A release tests the optimized programs
/// on those systems.
pub(crate) const UNOPTIMIZED: &str = "unoptimized";

/// The variable that names the folder with the modules for browsers. Only Debian can build all of them, so a Mac needs
/// it to be set.
const MODULES: &str = "ARCHIPEL_PLAY_MODULES";

/// Installs the compilers for [`program`].
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    needs_for(root, Target::linux_of_this_machine())
}

/// Installs the compilers for [`program_for`].
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs_for(root: &Path, target: Target) -> Result<(), String> {
    if env::var_os(MODULES).is_none() {
        play::needs_target(root)?;
    }
    cross::cargo(root, "build", target, &[]).map(drop)
}

/// Builds the static program for Linux on this processor, and returns its path. The examples for the work queue are in
/// `examples` beside it.
///
/// # Errors
/// As for [`program_for`].
pub(crate) fn program(root: &Path) -> Result<PathBuf, String> {
    program_for(root, Target::linux_of_this_machine(), PROFILE)
}

/// Builds the program for a target with a Cargo profile, and returns its path.
///
/// # Errors
/// If a compiler cannot be installed, or a build fails.
pub(crate) fn program_for(root: &Path, target: Target, profile: &str) -> Result<PathBuf, String> {
    once::in_run(&format!("{}-{profile}", target.triple()), || {
        let mut build = cargo_for(root, "build", target, profile)?;
        build.args(["--package", "archipel", "--bin", "archipel"]);
        if target == Target::linux_of_this_machine() {
            // In separate builds, dependencies would have different features and be built twice.
            build.args(["--package", "archipel-client", "--examples"]);
        }
        succeed(&mut build)
    })?;
    // Cargo names the folder of this profile differently.
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(crate::target_folder(root).join(target.triple()).join(folder).join(target.program_name()))
}

/// Returns a Cargo command with the settings of [`program`].
///
/// # Errors
/// If a compiler cannot be installed, or the cluster for browsers cannot be built.
pub(crate) fn cargo(root: &Path, action: &str, profile: &str) -> Result<Command, String> {
    cargo_for(root, action, Target::linux_of_this_machine(), profile)
}

fn cargo_for(root: &Path, action: &str, target: Target, profile: &str) -> Result<Command, String> {
    // An unoptimized program is never shipped, so it omits these flags and shares its compiled libraries with the tests
    // for its target.
    let flags = if profile == UNOPTIMIZED { Vec::new() } else { without_local_paths(root).into() };
    let mut cargo = cross::cargo(root, action, target, &flags)?;
    cargo.args(["--locked", "--profile", profile]);
    let modules = match env::var_os(MODULES) {
        Some(folder) => root.join(folder),
        None => play::modules(root)?,
    };
    cargo.env(MODULES, modules);
    Ok(cargo)
}

/// Compiler options that remove local paths from the program. Otherwise each machine would build a different file.
fn without_local_paths(root: &Path) -> [String; 2] {
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(env::home_dir()?.join(".cargo"))).unwrap_or_default();
    let prefixes = [(root.to_path_buf(), "archipel"), (home, "cargo")];
    prefixes.map(|(path, name)| format!("--remap-path-prefix={}={name}", path.display()))
}
