//! Upgrades clusters from b6905e9 and from the releases 0.4.0 and 0.5.0 to this version, node by node, while clients
//! check what they read. It also opens a learner's browser profile of release 0.5.0. The old programs are built from
//! the repository's history.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::{
    earlier_build,
    nextest::{self, Tests},
    play,
    succeed::succeed,
};

/// The tests that need an earlier program.
pub(crate) const TESTS: &str = "test(/::upgrade::soak_/)";

/// The environment variable in which the tests get the path of the earlier program.
const OLD: &str = "ARCHIPEL_OLD";

/// An earlier build from which a user may upgrade.
struct Origin {
    commit: &'static str,
    /// A profile of that commit that is quick to build.
    profile: &'static str,
    /// The environment variable that can name its program, which is then not built.
    variable: &'static str,
    /// The filter for the tests of its systems.
    tests: &'static str,
    /// Installs what these tests need.
    needs: fn(&Path) -> Result<(), String>,
}

const ORIGINS: [Origin; 3] = [
    // The first commit whose data, options, routes and fields are still supported.
    Origin {
        commit: "b6905e9",
        profile: "quick",
        variable: OLD,
        tests: "test(/::upgrade::soak_an_upgrade_of_a_(store|queue)_/)",
        needs: nextest::needs,
    },
    // Release 0.4.0.
    Origin {
        commit: "b5d31906",
        profile: "unoptimized",
        variable: "ARCHIPEL_OLD_0_4",
        tests: "test(/::upgrade::soak_an_upgrade_/)",
        needs: nextest::needs,
    },
    // Release 0.5.0.
    Origin {
        commit: "17c2c080",
        profile: "unoptimized",
        variable: "ARCHIPEL_OLD_0_5",
        tests: TESTS,
        needs: play::needs,
    },
];

/// Upgrades from each earlier build, and prints what clients observed.
///
/// # Errors
/// If an old program cannot be built, or a promise was broken.
pub(crate) fn run(root: &Path) -> Result<(), String> {
    let failures: Vec<String> =
        ORIGINS.iter().filter_map(|origin| upgrade_from(root, origin).err()).collect();
    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
}

fn upgrade_from(root: &Path, origin: &Origin) -> Result<(), String> {
    let commit = origin.commit;
    println!("soak: upgrades from {commit}");
    let old = old_program(root, origin)?;
    (origin.needs)(root)?;
    let mut tests = nextest::command(root, Tests::Ignored, origin.tests, 1)?;
    succeed(tests.args(["--profile", "unhurried", "--no-capture"]).env(OLD, old)).map_err(|_| {
        format!(
            "soak: the upgrade from {commit} broke a promise, see above; repeat it with `cargo xtask soak --upgrade`"
        )
    })
}

/// Returns the program of an earlier build, and builds it if necessary.
fn old_program(root: &Path, origin: &Origin) -> Result<PathBuf, String> {
    let variable = origin.variable;
    if let Some(named) = env::var_os(variable) {
        // The tests run in another folder, so the path must be absolute.
        return fs::canonicalize(&named)
            .map_err(|error| format!("{variable} names {}: {error}", Path::new(&named).display()));
    }
    earlier_build::program(root, origin.commit, origin.profile).map_err(|error| {
        format!("{error} You can also name a program of that release: {variable}=FILE cargo xtask soak --upgrade.")
    })
}
