//! The steps that run long tests, which plain `cargo test` ignores: what each step needs, and its command. Each test
//! [names its own steps](crate::ignored).

use std::{path::Path, process::Command};

use crate::{cores, debian, foreign, next_version, nextest, release, scripts, selection};

/// Installs the programs that the tests use.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    foreign::install(root)?;
    // The book has programs in Go.
    scripts::go::install(root)?;
    // An example of `archipel chaos` uses dqlite.
    debian::install(&["go-dqlite"])?;
    // A copy-on-write file system for the full-disk tests, and the tools needed to follow the pages in a separate
    // network.
    debian::install(&["btrfs-progs", "curl", "iproute2", "zsh"])
}

fn needs_node(root: &Path) -> Result<(), String> {
    nextest::needs(root)?;
    foreign::install_environments(root, &["node"])
}

/// Installs the languages of the labs.
pub(crate) fn needs_languages(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    scripts::go::install(root)
}

/// Installs the third-party clients of the quick level.
pub(crate) fn needs_clients(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    debian::install(&["aria2", "etcd-client", "ii"])?;
    foreign::install_environments(root, &["python-beanstalkd", "python-redis"])
}

/// Installs the browser of the quick level. That level builds no modules for browsers, so the program runs the
/// simulated cluster itself, as after `cargo install`.
pub(crate) fn needs_browser(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    debian::install(&["chromium"])
}

/// Clusters of real processes with kills, partitions, full and damaged disks and memory limits; the examples in all
/// languages.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn real(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "real", cores::waiting_tests())?;
    tests.env("ARCHIPEL_IRC_SEEDS", "3").env("ARCHIPEL_DISK_SEEDS", "1");
    Ok(tests)
}

/// Installs what [`models`] needs: the tests of the harness also read `ps`.
///
/// # Errors
/// If something cannot be installed.
pub(crate) fn needs_models(root: &Path) -> Result<(), String> {
    debian::install(&["procps"])?;
    nextest::needs(root)
}

/// Long simulations, the regression corpus, the mutants that are built in, and comparisons with models.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn models(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "models", cores::count())?;
    // This profile has longer timeouts, because at the lowest priority a test may get no processor for a long time.
    tests.args(["--profile", "unhurried"]);
    Ok(tests)
}

/// Runs complete checks with the released program, whose tester is optimized: the solutions, a class, and Maelstrom's
/// tutorial.
///
/// # Errors
/// If a build fails.
pub(crate) fn course(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "course", cores::count())?;
    tests.env("ARCHIPEL_PROGRAM", release::program(root)?);
    Ok(tests)
}

/// Mutation testing of the labs. Each lab prints its numbers of mutants and survivors.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn lab_mutants(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "lab-mutants", cores::count())?;
    tests.args(["--profile", "unhurried", "--success-output", "final"]);
    Ok(tests)
}

/// Follows the README, the pages in docs and the course.
///
/// # Errors
/// If the tests cannot be built.
pub(crate) fn pages(root: &Path) -> Result<Command, String> {
    selection::command(root, "pages", cores::waiting_tests())
}

/// Tests the page about upgrades, and Redis commands of a new version.
///
/// # Errors
/// If the tests or the next version cannot be built.
pub(crate) fn upgrade(root: &Path) -> Result<Command, String> {
    next_version::build(root)?;
    selection::command(root, "upgrade", cores::waiting_tests())
}
