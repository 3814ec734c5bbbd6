//! The steps of `cargo xtask ci`. Each one also works alone: it installs and builds what it needs.

use std::{path::Path, process::Command};

use super::workspace;
use crate::{
    bom, book, compose, cross, foreign, formatting, kubernetes, long, next_version, nextest,
    package, packages, play, projects, protocol, release, runtimes, scripts, simulate, tidy,
    windows, workflows,
};

/// The step that runs the README's test command.
pub(super) const TEST: &str = "test";
/// The step that installs what the other steps of a run need. When run alone, it installs the requirements of all
/// steps.
pub(super) const TOOLS: &str = "tools";
/// The only step that may be left out, except on GitHub, because it needs the internet.
pub(super) const ADVISORIES: &str = "advisories";

type Action = fn(&Path) -> Result<(), String>;

/// One step.
pub(super) struct Step {
    pub(super) name: &'static str,
    /// The property that holds if the step passes.
    pub(super) holds: &'static str,
    pub(super) levels: &'static [Level],
    pub(super) lane: Lane,
    /// The steps that must finish before this step begins, if they are part of the run, because it uses what they
    /// install or build.
    pub(super) after: &'static [&'static str],
    /// Installs its requirements.
    pub(super) needs: Action,
    pub(super) work: Work,
}

/// How much a run checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Level {
    /// Before a merge. It compiles the workspace twice: for clippy and for the tests.
    Quick,
    /// Before a release. It runs all tests, so it needs no samples of them.
    Full,
}

impl Level {
    pub(super) fn steps(self) -> Vec<&'static Step> {
        STEPS.iter().filter(|step| step.levels.contains(&self)).collect()
    }
}

/// What a step does.
#[derive(Clone, Copy)]
pub(super) enum Work {
    /// Calls a function.
    Check(Action),
    /// Runs the command that a function returns: `cargo test` or cargo-nextest, so that one test can be selected.
    Tests(fn(&Path) -> Result<Command, String>),
    /// Runs the ignored tests whose reason names this step, with the program that `cargo test` has built.
    Sample,
}

/// How a step shares the processors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// Steps that find mistakes within minutes. Only `tools` begins before these steps have passed.
    First,
    /// Steps that start clusters and mostly wait for them. The clusters get CPU time whenever they need it.
    Clusters,
    /// Steps that install or build something that other steps wait for.
    Builds,
    /// Steps that use whatever CPU time is left.
    Idle,
}

impl Lane {
    /// The argument for `nice`.
    pub(super) const fn niceness(self) -> &'static str {
        match self {
            Self::First | Self::Clusters => "0",
            Self::Builds => "2",
            Self::Idle => "19",
        }
    }
}

use Lane::{Builds, Clusters, First, Idle};
use Work::{Check, Sample, Tests};

const BOTH: &[Level] = &[Level::Quick, Level::Full];
const QUICK: &[Level] = &[Level::Quick];
const FULL: &[Level] = &[Level::Full];

/// All steps. Each lane starts the first of its steps that is ready.
#[rustfmt::skip]
pub(super) const STEPS: &[Step] = &[
    Step { name: "lints", holds: "clippy reports nothing, also in tests",
        levels: BOTH, lane: First, after: &[], needs: nothing, work: Check(workspace::lints) },
    Step { name: "format", holds: "the code is formatted",
        levels: BOTH, lane: First, after: &[], needs: nothing, work: Check(formatting::check) },
    Step { name: "tidy", holds: "the house rules, and every patch of the zoo applies",
        levels: BOTH, lane: First, after: &[], needs: nothing, work: Check(tidy::check) },
    // This step is not in the first lane, because it waits for an installation, during which the tests can be built.
    Step { name: "scripts", holds: "linters and type checkers accept all scripts, and the pages' unit tests pass",
        levels: BOTH, lane: Builds, after: &[TOOLS], needs: scripts::needs, work: Check(scripts::check) },
    Step { name: TOOLS, holds: "third-party programs are installed",
        levels: BOTH, lane: Builds, after: &[], needs: nothing, work: Check(install_all) },
    Step { name: TEST, holds: "the specification, the simulator, real clusters, and the promises to earlier releases",
        levels: BOTH, lane: Clusters, after: &[], needs: nothing, work: Tests(workspace::test) },
    Step { name: "chores", holds: "the tests of xtask and of the benchmarks",
        levels: BOTH, lane: Idle, after: &[TEST, TOOLS, "upgrade"], needs: scripts::needs,
        work: Tests(workspace::chores) },

    Step { name: "labs", holds: "the solution of every lab passes and its starter fails, in both languages",
        levels: QUICK, lane: Clusters, after: &[TEST, TOOLS], needs: long::needs_languages, work: Sample },
    Step { name: "faults", holds: "no system loses anything when nodes are killed under load, cut off or damaged",
        levels: QUICK, lane: Clusters, after: &[TEST, TOOLS], needs: long::needs_clients, work: Sample },
    Step { name: "interop", holds: "a third-party client of each protocol works",
        levels: QUICK, lane: Clusters, after: &[TEST, TOOLS], needs: long::needs_clients, work: Sample },
    Step { name: "browser", holds: "a page of each kind works in a browser",
        levels: QUICK, lane: Clusters, after: &[TEST, TOOLS], needs: long::needs_browser, work: Sample },
    Step { name: "simulations", holds: "the bugs that the simulator has found stay fixed, and some long models hold",
        levels: QUICK, lane: Idle, after: &[TEST, TOOLS], needs: nextest::needs, work: Sample },

    Step { name: "wasm", holds: "the simulated cluster is built for browsers, and is small enough",
        levels: FULL, lane: Builds, after: &[TOOLS], needs: play::needs_target,
        work: Check(|root| play::modules(root).map(drop)) },
    Step { name: "release", holds: "the program that users get is built",
        levels: FULL, lane: Builds, after: &[TOOLS, "wasm"], needs: release::needs,
        work: Check(|root| release::program(root).map(drop)) },
    Step { name: "clients", holds: "third-party clients in Rust are built",
        levels: FULL, lane: Builds, after: &[TOOLS], needs: foreign::install, work: Check(foreign::build_clients) },
    // These two steps also run the programs that they build, which would time out in the idle lane. They run one after
    // the other, because they share Cargo's lock.
    Step { name: "arm", holds: "the program for Linux on ARM runs a lab and a cluster under qemu",
        levels: FULL, lane: Builds, after: &[TOOLS, "release"], needs: cross::steps::needs_arm,
        work: Check(cross::steps::arm) },
    Step { name: "windows", holds: "`cargo test-course`, the course and some solutions pass under Wine",
        levels: FULL, lane: Builds, after: &[TOOLS, "release", "arm"], needs: windows::needs,
        work: Check(windows::step) },
    Step { name: "next", holds: "a next version of the program is built",
        levels: FULL, lane: Builds, after: &[TEST, TOOLS, "release"], needs: nextest::needs,
        work: Check(next_version::build) },

    // This step is not in the idle lane, where its Python programs would wait for a processor beyond the harness's
    // timeout.
    Step { name: "lab-mutants", holds: "mutants of each lab's solution are rejected, or are listed as correct",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS], needs: nextest::needs, work: Tests(long::lab_mutants) },
    Step { name: "real", holds: "the long tests, with kills, cuts and bad disks, and the examples in all languages",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS], needs: long::needs, work: Tests(long::real) },
    Step { name: "play", holds: "all pages work in a browser, and its runs are those of `archipel sim`",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: play::needs,
        work: Tests(play::tests) },
    Step { name: "course", holds: "the released program accepts solutions of the labs, and grades a class",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: long::needs_languages,
        work: Tests(long::course) },
    // This step runs after the browser tests, because Chromium aborts its requests when a network interface appears or
    // disappears, as container interfaces do.
    Step { name: "compose", holds: "the images and the compose files work, also with the book's PowerShell",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release", "browser", "play"], needs: compose::needs,
        work: Check(compose::run_here) },
    // Most other tests start after `release` to leave it the processors, because the longest steps wait for it.
    Step { name: "foreign", holds: "third-party clients work, and we respond like etcd, Redis and beanstalkd",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release", "clients"], needs: foreign::install,
        work: Tests(foreign::short_tests) },
    Step { name: "pages", holds: "every command in the documentation and the course works",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: long::needs,
        work: Tests(long::pages) },
    Step { name: "upgrade", holds: "an upgrade to a next version fails no request",
        levels: FULL, lane: Clusters, after: &["next", TOOLS], needs: nextest::needs, work: Tests(long::upgrade) },
    Step { name: "projects", holds: "the solutions of every project pass, and each wrong program fails at its stage",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: projects::needs,
        work: Tests(projects::tests) },
    Step { name: "runtimes", holds: "the labs work with the oldest and the newest supported Python and Node",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: runtimes::needs,
        work: Tests(runtimes::tests) },
    Step { name: "package", holds: "wheel, npm packages, archive, .deb and `cargo install` give a program that works",
        levels: FULL, lane: Clusters, after: &[TEST, TOOLS, "release"], needs: package::needs,
        work: Check(package::check) },

    Step { name: "models", holds: "long simulations and models find no bug, and every built-in mutant is caught",
        levels: FULL, lane: Idle, after: &[TEST, TOOLS], needs: long::needs_models, work: Tests(long::models) },
    Step { name: "seeds", holds: "fixed seeds find no bug, and give the same runs in two builds",
        levels: FULL, lane: Idle, after: &[TEST, TOOLS, "release"], needs: release::needs,
        work: Check(simulate::seeds) },
    Step { name: "docs", holds: "every link in the API documentation works",
        levels: FULL, lane: Idle, after: &["upgrade"], needs: nothing, work: Check(workspace::docs) },
    Step { name: "wasm-lints", holds: "clippy reports nothing in the package for browsers",
        levels: FULL, lane: Idle, after: &[], needs: nothing, work: Check(workspace::module_lints) },
    Step { name: "bare-metal", holds: "the core builds without an operating system",
        levels: FULL, lane: Idle, after: &[TOOLS, "upgrade"], needs: workspace::needs_bare_metal,
        work: Check(workspace::bare_metal) },
    Step { name: "macos", holds: "the tests compile for a Mac, and its program is signed and self-contained",
        levels: FULL, lane: Idle, after: &[TOOLS, "release", "arm", "windows"], needs: cross::steps::needs_macos,
        work: Check(cross::steps::macos) },
    Step { name: "book", holds: "mdBook builds the course, without a dead link",
        levels: FULL, lane: Idle, after: &[TEST, TOOLS], needs: book::install, work: Check(book::run) },
    Step { name: "packages", holds: "licences, versions and sources of third-party packages follow deny.toml",
        levels: FULL, lane: Idle, after: &[TOOLS], needs: packages::needs, work: Check(packages::check) },
    Step { name: ADVISORIES, holds: "third-party packages have no known vulnerabilities",
        levels: FULL, lane: Idle, after: &[TOOLS], needs: packages::needs_advisories,
        work: Check(packages::check_advisories) },
    Step { name: "bom", holds: "the bill of materials is a valid CycloneDX document",
        levels: FULL, lane: Idle, after: &[TOOLS], needs: bom::needs, work: Check(bom::check) },
    Step { name: "kubernetes", holds: "the manifests for Kubernetes are valid",
        levels: FULL, lane: Idle, after: &[TOOLS], needs: kubernetes::needs, work: Check(kubernetes::check) },
    Step { name: "workflows", holds: "actionlint reports nothing in the workflows for GitHub",
        levels: FULL, lane: Idle, after: &[TOOLS], needs: workflows::needs, work: Check(workflows::check) },
    Step { name: "protocol", holds: "the generated Rust for etcd's messages is up to date",
        levels: FULL, lane: Idle, after: &[TOOLS, "clients"], needs: nothing, work: Check(protocol::check) },
];

fn nothing(_: &Path) -> Result<(), String> {
    Ok(())
}

fn install_all(root: &Path) -> Result<(), String> {
    super::install(root, &STEPS.iter().collect::<Vec<&Step>>())
}

#[cfg(test)]
mod tests {
    use super::{Level, STEPS, Sample, Tests};
    use crate::ignored::{FULL_STEPS, QUICK_STEPS};

    #[test]
    fn an_ignored_test_can_name_only_steps_that_run_tests() {
        for name in FULL_STEPS {
            let step = STEPS.iter().find(|step| step.name == name).unwrap();
            assert!(matches!(step.work, Tests(_)), "{name}");
        }
        let samples = STEPS.iter().filter(|step| matches!(step.work, Sample));
        let mut names: Vec<&str> = samples.map(|step| step.name).collect();
        names.sort_unstable();
        assert_eq!(names, QUICK_STEPS);
    }

    #[test]
    fn steps_wait_only_for_steps_that_exist() {
        for name in STEPS.iter().flat_map(|step| step.after) {
            assert!(STEPS.iter().any(|step| step.name == *name), "{name}");
        }
    }

    #[test]
    fn the_full_level_leaves_out_only_samples() {
        for step in STEPS {
            let is_sample = matches!(step.work, Sample);
            assert_ne!(step.levels.contains(&Level::Full), is_sample, "{}", step.name);
        }
    }
}
