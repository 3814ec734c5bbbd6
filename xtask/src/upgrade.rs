//! Upgrades clusters from b6905e9 to this version, node by node, while clients check what they read. The old program is
//! built from the repository's history.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    nextest::{self, Tests},
    succeed::succeed,
};

/// The tests that need an earlier program.
pub(crate) const TESTS: &str = "test(/::upgrade::soak_/)";

/// The first commit whose data, options, routes and fields are still supported.
const FIRST: &str = "b6905e9";

/// The environment variable with the path of an earlier program, for this command and for the tests.
const OLD: &str = "ARCHIPEL_OLD";

/// Upgrades a store and a queue, and prints what clients observed.
///
/// # Errors
/// If the old program cannot be built, or a promise was broken.
pub(crate) fn run(root: &Path) -> Result<(), String> {
    let old = match env::var_os(OLD) {
        // The tests run in another folder, so the path must be absolute.
        Some(named) => fs::canonicalize(&named)
            .map_err(|error| format!("{OLD} names {}: {error}", Path::new(&named).display()))?,
        None => first_program(root)?,
    };
    nextest::needs(root)?;
    let mut tests = nextest::command(root, Tests::Ignored, TESTS, 1)?;
    succeed(tests.args(["--profile", "unhurried", "--no-capture"]).env(OLD, old)).map_err(|_| {
        "soak: the upgrade broke a promise, see above; repeat it with `cargo xtask soak --upgrade`".into()
    })
}

/// Returns the program of b6905e9, and builds it if necessary.
fn first_program(root: &Path) -> Result<PathBuf, String> {
    let folder = crate::target_folder(root).join(FIRST);
    let built = folder.join("built");
    let program = built.join("quick").join(format!("archipel{}", env::consts::EXE_SUFFIX));
    if program.exists() {
        return Ok(program);
    }
    let code = folder.join("code");
    take_out(root, &folder, &code)?;
    println!("soak: building {FIRST}, which takes a while the first time");
    let status = crate::cargo()
        .current_dir(&code)
        .args(["build", "--quiet", "--locked", "--profile", "quick", "--bin", "archipel"])
        .arg("--target-dir")
        .arg(&built)
        .status()
        .map_err(|error| format!("cargo could not be started: {error}"))?;
    if status.success() {
        Ok(program)
    } else {
        Err(format!("{FIRST} could not be built: {status}"))
    }
}

/// Copies the code of b6905e9 to `code`, without changing the work tree or its index.
fn take_out(root: &Path, folder: &Path, code: &Path) -> Result<(), String> {
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        git.current_dir(root).args(arguments).env("GIT_INDEX_FILE", folder.join("index"));
        let output = git.output().map_err(|error| format!("git could not be started: {error}"))?;
        let printed = String::from_utf8_lossy(&output.stderr).into_owned();
        if output.status.success() { Ok(()) } else { Err(printed) }
    };
    git(&["cat-file", "-e", &format!("{FIRST}^{{commit}}")]).map_err(|_| {
        format!(
            "This clone does not contain {FIRST}, from which the test upgrades. Fetch the whole history with \
             `git fetch --unshallow`, or name a program of that release: {OLD}=FILE cargo xtask soak --upgrade."
        )
    })?;
    let _ = fs::remove_dir_all(code);
    fs::create_dir_all(code).map_err(|error| format!("{}: {error}", code.display()))?;
    git(&["read-tree", FIRST])?;
    git(&["checkout-index", "--all", &format!("--prefix={}/", code.display())])
}
