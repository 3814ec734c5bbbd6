//! Builds the program that users get: one static file, optimized, with the simulated cluster for browsers. CI builds it
//! once, and uses it for the packages, the images, the browser and the seeds.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{once, play, rustup, succeed::succeed};

/// The Cargo profile of releases.
pub(crate) const PROFILE: &str = "dist";

/// Installs the compiler targets.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    play::needs_target(root)?;
    rustup::require_target(root, &target())
}

/// Builds the program and returns its path. The examples for the work queue are in `examples` beside it.
///
/// # Errors
/// If a compiler target cannot be installed, or a build fails.
pub(crate) fn program(root: &Path) -> Result<PathBuf, String> {
    program_with_profile(root, PROFILE)
}

/// Like [`program`], with another Cargo profile.
///
/// # Errors
/// As for [`program`].
pub(crate) fn program_with_profile(root: &Path, profile: &str) -> Result<PathBuf, String> {
    let mut build = cargo(root, "build", profile)?;
    // In separate builds, dependencies would have different features and be built twice.
    build.args(["--package", "archipel", "--package", "archipel-client"]);
    once::in_run(profile, || succeed(build.args(["--bin", "archipel", "--examples"])))?;
    // Cargo names the folder of this profile differently.
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(crate::target_folder(root).join(target()).join(folder).join("archipel"))
}

/// Returns a Cargo command with the settings of a release.
///
/// # Errors
/// If a compiler target cannot be installed, or the cluster for browsers cannot be built.
pub(crate) fn cargo(root: &Path, action: &str, profile: &str) -> Result<Command, String> {
    needs(root)?;
    let mut cargo = crate::cargo();
    cargo.args([action, "--locked", "--profile", profile, "--target", &target()]);
    // The variable replaces the flags for direct calls in `.cargo/config.toml`.
    let flags = [&without_local_paths(root), "-Crelro-level=partial", "-Clink-arg=-znow"];
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    cargo.env("ARCHIPEL_PLAY_MODULES", play::modules(root)?).current_dir(root);
    Ok(cargo)
}

fn target() -> String {
    format!("{}-unknown-linux-musl", env::consts::ARCH)
}

/// Compiler options that remove local paths from the program. Otherwise each machine would build a different file.
fn without_local_paths(root: &Path) -> String {
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(env::home_dir()?.join(".cargo"))).unwrap_or_default();
    let prefixes = [(root.to_path_buf(), "archipel"), (home, "cargo")];
    prefixes
        .map(|(path, name)| format!("--remap-path-prefix={}={name}", path.display()))
        .join("\x1f")
}
