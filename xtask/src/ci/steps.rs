//! The steps of `cargo xtask ci`. Each one also works alone: it installs and builds what it needs.

use std::path::Path;

use super::workspace;
use crate::{
    bom, book, compose, foreign, kubernetes, long, next_version, nextest, package, packages, play,
    protocol, release, scripts, simulate, tidy,
};

/// The step that runs the README's test command.
pub(super) const TEST: &str = "test";
/// The only step that may be left out, because it needs the internet.
pub(super) const ADVISORIES: &str = "advisories";

type Action = fn(&Path) -> Result<(), String>;

/// One step.
pub(super) struct Step {
    pub(super) name: &'static str,
    /// What is true if it passes.
    pub(super) holds: &'static str,
    pub(super) lane: Lane,
    /// Steps that must have ended before it begins, because it uses what they install or build.
    pub(super) after: &'static [&'static str],
    /// Installs its requirements.
    pub(super) needs: Action,
    pub(super) run: Action,
}

/// How a step shares the processors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// It starts clusters and mostly waits for them. They get a processor whenever they need one.
    Clusters,
    /// It installs or builds something that other steps wait for.
    Builds,
    /// It uses the time that is left.
    Idle,
}

impl Lane {
    /// The number of its steps that run at a time.
    pub(super) const fn width(self) -> usize {
        2
    }

    /// The argument for `nice`.
    pub(super) const fn niceness(self) -> &'static str {
        match self {
            Self::Clusters => "0",
            Self::Builds => "2",
            Self::Idle => "19",
        }
    }
}

use Lane::{Builds, Clusters, Idle};

/// All steps. In each lane, the first one that can begin does.
#[rustfmt::skip]
pub(super) const STEPS: &[Step] = &[
    Step { name: TEST, holds: "the specification, the simulator and real clusters",
        lane: Clusters, after: &[], needs: nothing, run: workspace::test },
    Step { name: "tools", holds: "all third-party programs are installed",
        lane: Builds, after: &[], needs: nothing, run: install_tools },
    Step { name: "clients", holds: "third-party clients in Rust are built",
        lane: Builds, after: &["tools"], needs: foreign::install, run: foreign::build_clients },
    Step { name: "wasm", holds: "the simulated cluster is built for browsers, and is small enough",
        lane: Builds, after: &["tools"], needs: play::needs_target, run: |root| play::modules(root).map(drop) },
    Step { name: "release", holds: "the program that users get is built",
        lane: Builds, after: &["wasm"], needs: release::needs, run: |root| release::program(root).map(drop) },
    Step { name: "next", holds: "a next version of the program is built",
        lane: Builds, after: &[TEST], needs: nothing, run: next_version::build },

    Step { name: "foreign", holds: "third-party clients work, and we respond like etcd, Redis and beanstalkd",
        lane: Clusters, after: &[TEST, "clients"], needs: foreign::install, run: foreign::run_quickly },
    // Chromium aborts its requests when a network interface comes or goes, as those of containers do.
    Step { name: "play", holds: "all pages work in a browser, and its runs are those of `archipel sim`",
        lane: Clusters, after: &[TEST, "release", "compose"], needs: play::needs, run: play::run },
    Step { name: "real", holds: "the long tests, with kills, cuts and bad disks, and the examples in all languages",
        lane: Clusters, after: &[TEST, "tools"], needs: long::needs, run: long::real },
    Step { name: "compose", holds: "the image and the compose files work, and pass the course's exercises",
        lane: Clusters, after: &[TEST, "release"], needs: compose::needs, run: compose::run_here },
    Step { name: "pages", holds: "every command in the documentation and the course works",
        lane: Clusters, after: &[TEST, "tools"], needs: long::needs, run: long::pages },
    Step { name: "upgrade", holds: "an upgrade to a next version fails no request",
        lane: Clusters, after: &["next", "tools"], needs: nextest::needs, run: long::upgrade },
    Step { name: "package", holds: "the archive, the Debian package and `cargo install` give a program that works",
        lane: Clusters, after: &[TEST, "release"], needs: package::needs, run: package::check },

    Step { name: "format", holds: "the code is formatted",
        lane: Builds, after: &[], needs: nothing, run: workspace::format },
    Step { name: "tidy", holds: "the house rules, and every patch of the zoo applies",
        lane: Builds, after: &[], needs: nothing, run: tidy::check },
    Step { name: "models", holds: "long simulations and models find no bug, and every built-in mutant is caught",
        lane: Idle, after: &[TEST, "tools"], needs: nextest::needs, run: long::models },
    Step { name: "lints", holds: "clippy reports nothing, also in tests",
        lane: Idle, after: &["upgrade"], needs: nothing, run: workspace::lints },
    Step { name: "seeds", holds: "fixed seeds find no bug, and give the same runs in two builds",
        lane: Idle, after: &[TEST, "release"], needs: release::needs, run: simulate::seeds },
    Step { name: "docs", holds: "every link in the API documentation works",
        lane: Idle, after: &["lints"], needs: nothing, run: workspace::docs },
    Step { name: "chores", holds: "the tests of xtask and of the benchmarks",
        lane: Idle, after: &["upgrade"], needs: scripts::needs, run: workspace::chores },
    Step { name: "bare-metal", holds: "the core builds without an operating system",
        lane: Idle, after: &["upgrade"], needs: workspace::needs_bare_metal, run: workspace::bare_metal },
    Step { name: "book", holds: "mdBook builds the course, without a dead link",
        lane: Idle, after: &[TEST, "tools"], needs: book::install, run: book::run },
    Step { name: "scripts", holds: "linters and type checkers report nothing in Python, TypeScript and JavaScript",
        lane: Idle, after: &["tools"], needs: scripts::needs, run: scripts::check },
    Step { name: "packages", holds: "licences, versions and sources of third-party packages follow deny.toml",
        lane: Idle, after: &["tools"], needs: packages::needs, run: packages::check },
    Step { name: ADVISORIES, holds: "third-party packages have no known vulnerabilities",
        lane: Idle, after: &["tools"], needs: packages::needs_advisories, run: packages::check_advisories },
    Step { name: "bom", holds: "the bill of materials is a valid CycloneDX document",
        lane: Idle, after: &["tools"], needs: bom::needs, run: bom::check },
    Step { name: "kubernetes", holds: "the manifests for Kubernetes are valid",
        lane: Idle, after: &["tools"], needs: kubernetes::needs, run: kubernetes::check },
    Step { name: "protocol", holds: "the generated Rust for etcd's messages is up to date",
        lane: Idle, after: &["clients"], needs: nothing, run: protocol::check },
];

fn nothing(_: &Path) -> Result<(), String> {
    Ok(())
}

/// Installs the requirements of all steps, one after the other, because package managers do not run side by side.
fn install_tools(root: &Path) -> Result<(), String> {
    let required = STEPS.iter().filter(|step| step.name != ADVISORIES);
    let missing = |step: &Step| Some(format!("{}: {}", step.name, (step.needs)(root).err()?));
    let errors: Vec<String> = required.filter_map(missing).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}
