//! Upgrades clusters from b6905e9 to this version, node by node, while clients check what they read. The old program is
//! built from the repository's history.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::{
    earlier_build,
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
    earlier_build::program(root, FIRST, "quick").map_err(|error| {
        format!("{error} You can also name a program of that release: {OLD}=FILE cargo xtask soak --upgrade.")
    })
}
