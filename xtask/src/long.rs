//! Long tests, which plain `cargo test` ignores. The filters here divide them among the steps of `cargo xtask ci`. The
//! step `real` runs those that no other step names, so a new test cannot be forgotten.

use std::path::Path;

use crate::{
    debian, foreign, next_version,
    nextest::{self, NOT_IN_CI, Tests},
    succeed::succeed,
};

pub(crate) const FOREIGN: &str =
    "(test(/^(etcd|redis|beanstalkd|dht)::/) & package(archipel-tests) | package(archipel-bbolt))";
pub(crate) const BROWSER: &str = "(test(/^play::/) & package(archipel))";
pub(crate) const UPGRADE: &str = "test(a_new_version)";
/// Tests that start no process.
const MODELS: &str = "(test(/^(seeds|bugs|images)::/) | binary(tables) \
                      | not package(/^archipel(-tests|-host|-bbolt|-book|-programs|-course)?$/))";
const PAGES: &str = "test(/^deploy::/)";

/// The number of tests at a time. Most of them wait for processes.
pub(crate) const THREADS: u32 = 4;

/// Installs the programs that the tests use.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    foreign::install(root)?;
    // A copy-on-write file system for full disks, and what readers of the pages use in a network of their own.
    debian::install(&["btrfs-progs", "curl", "iproute2"])
}

/// Clusters of real processes with kills, partitions, full and damaged disks and memory limits; the examples in all
/// languages.
///
/// # Errors
/// If a test fails.
pub(crate) fn real(root: &Path) -> Result<(), String> {
    let filter =
        format!("not ({FOREIGN} | {BROWSER} | {UPGRADE} | {PAGES} | {MODELS} | {NOT_IN_CI})");
    let mut tests = nextest::command(root, Tests::Ignored, &filter, THREADS)?;
    succeed(tests.env("ARCHIPEL_IRC_SEEDS", "3"))
}

/// Long simulations, the regression corpus, the mutants that are built in, and comparisons with models.
///
/// # Errors
/// If a test fails.
pub(crate) fn models(root: &Path) -> Result<(), String> {
    let mut tests = nextest::command(root, Tests::Ignored, &format!("{MODELS} - {NOT_IN_CI}"), 2)?;
    // At the lowest priority, a test may get no processor for a long time.
    succeed(tests.args(["--profile", "unhurried"]))
}

/// Follows the README, the pages in docs and the course.
///
/// # Errors
/// If a command on a page does not work.
pub(crate) fn pages(root: &Path) -> Result<(), String> {
    let filter = format!("{PAGES} - {UPGRADE} - {NOT_IN_CI}");
    succeed(&mut nextest::command(root, Tests::Ignored, &filter, THREADS)?)
}

/// Tests the page about upgrades, and Redis commands of a new version.
///
/// # Errors
/// If a request fails during the upgrade, or a command on the page does not work.
pub(crate) fn upgrade(root: &Path) -> Result<(), String> {
    next_version::build(root)?;
    succeed(&mut nextest::command(root, Tests::Ignored, UPGRADE, THREADS)?)
}
