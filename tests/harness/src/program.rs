//! Finds the program under test.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

use crate::process::command;

/// Returns the path of the binary `archipel`, and builds it first if it is missing or out of date. `ARCHIPEL_PROGRAM`
/// names another binary.
///
/// # Panics
/// If the build fails.
pub fn program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        let named = env::var_os("ARCHIPEL_PROGRAM").map(PathBuf::from);
        named.unwrap_or_else(build)
    })
}

/// Returns a command for [`program`]. Its help also lists the old names, because the compatibility tests read the help
/// to find out what the program accepts. A test of the ordinary help removes `ARCHIPEL_HELP`.
#[must_use]
pub fn archipel() -> Command {
    let mut archipel = command(program());
    archipel.env("ARCHIPEL_HELP", "all");
    archipel
}

/// Returns the path of an example of the client library, which is built with [`program`].
#[must_use]
pub fn example(name: &str) -> PathBuf {
    program().with_file_name("examples").join(name)
}

/// Returns the path of a future version of the program, which writes data that the current version cannot read.
///
/// # Panics
/// If it has not been built.
#[must_use]
pub fn next_program() -> PathBuf {
    let path = profile_folder().join("archipel-next");
    assert!(path.exists(), "`cargo xtask ci --only upgrade` builds {}", path.display());
    path
}

/// The target folder of the Cargo profile that these tests were built with.
///
/// # Panics
/// If the test's program has been moved.
#[must_use]
pub fn profile_folder() -> PathBuf {
    let own = env::current_exe().expect("a test knows where it is");
    let build = own.ancestors().find(|folder| folder.ends_with("build"));
    build.and_then(Path::parent).expect("Cargo puts tests below the profile's `build`").into()
}

/// Cargo's target folder.
pub(crate) fn target_folder() -> PathBuf {
    profile_folder().parent().expect("a profile's folder is in the target folder").to_path_buf()
}

/// Builds the program and the examples. Cargo is always called, because `cargo test --test NAME` does not build the
/// programs of other packages, and only Cargo knows whether they are up to date.
fn build() -> PathBuf {
    let folder = profile_folder();
    let profile = match folder.file_name().and_then(|name| name.to_str()) {
        // The profiles `dev` and `test` share this folder. `cargo test` has built the latter.
        Some("debug") | None => "test",
        Some(other) => other,
    };
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Like `cargo test`, this names no package. Dependencies then have the same features and are not rebuilt.
    cargo.args(["build", "--quiet", "--examples", "--bin", "archipel", "--profile", profile]);
    cargo.arg("--target-dir").arg(target_folder());
    cargo.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."));
    // Cargo sets these variables for a test. Some dependencies are rebuilt when the variables change.
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"].iter().any(|start| text.starts_with(start))
        {
            cargo.env_remove(name);
        }
    }
    let status = cargo.status().expect("Cargo runs, since it started these tests");
    assert!(status.success(), "the build of archipel failed");
    folder.join("archipel")
}
