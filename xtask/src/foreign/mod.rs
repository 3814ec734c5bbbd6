//! `cargo xtask foreign`: tests our protocols with third-party servers and clients.
//!
//! Installs the requirements first: etcd, `etcdctl`, beanstalkd, Redis, IRC clients, Prometheus, libtorrent and aria2
//! from Debian, Kubernetes, Redis 8 and Valkey from conda-forge, and libraries from their package registries, below
//! `target/foreign`. Then it runs the tests in `tests/tests/etcd`, `tests/tests/beanstalkd`, `tests/tests/redis` and
//! `tests/tests/dht`, for longer than `cargo test` does.

mod libraries;

use std::{path::Path, process::Command};

pub(crate) use libraries::{DATABASES, build_clients, cargo_outside, install_environments};

use crate::{
    conda, cores, debian,
    long::{FOREIGN, UPGRADE},
    nextest::{self, NOT_IN_CI, Tests},
    succeed::succeed,
};

/// The number of histories with a thousand operations, normally and in a quick run.
const SEEDS: u32 = 40;
const SEEDS_QUICK: u32 = 3;

/// Tests with third-party programs among those of the step `real`: Prometheus, IRC clients, ngircd and schemathesis.
const AMONG_REAL: &str = "test(/dashboard|the_program_|beside_ngircd|openapi/) & test(/^real::/)";

/// What to run.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    /// The program under test: `archipel`, or `etcd` to check the tests themselves.
    against: String,
    /// The number of members of its cluster in the differential test.
    members: u32,
    seeds: u32,
    /// Includes the tests of all other third-party programs, and makes some tests longer.
    is_long: bool,
}

/// Parses `[--against etcd|archipel] [--members N] [--seeds N] [--quick]`.
pub(crate) fn plan(args: &[&str]) -> Result<Plan, String> {
    let against = "archipel".to_owned();
    let mut plan = Plan { against, members: 3, seeds: SEEDS, is_long: true };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} takes a value."));
        let number = |text: &str| {
            text.parse().map_err(|_| format!("`{text}` is not a number: try `{arg} 3`."))
        };
        match *arg {
            "--quick" => (plan.seeds, plan.is_long) = (SEEDS_QUICK, false),
            "--members" => plan.members = number(value()?)?,
            "--seeds" => plan.seeds = number(value()?)?,
            "--against" => plan.against = program(value()?)?,
            _ => {
                return Err(
                    "foreign takes --against etcd, --members N, --seeds N and --quick.".into()
                );
            }
        }
    }
    Ok(plan)
}

fn program(name: &str) -> Result<String, String> {
    match name {
        "etcd" | "archipel" => Ok(name.to_owned()),
        _ => Err(format!("`{name}` cannot be tested here: use archipel or etcd.")),
    }
}

/// Installs what is missing.
///
/// # Errors
/// If something cannot be installed.
pub(crate) fn install(root: &Path) -> Result<(), String> {
    debian::install(&[
        "aria2",
        "beanstalkd",
        "curl",
        "etcd-client",
        "etcd-server",
        "ii",
        "irssi",
        "libprotobuf-dev",
        "ngircd",
        "postgresql",
        "prometheus",
        "protobuf-compiler",
        "python3-libtorrent",
        "redis-server",
        "redis-tools",
        "tcl",
        "weechat-headless",
        "weechat-plugins",
    ])?;
    nextest::needs(root)?;
    conda::install(root, "kubernetes-server", &["kubernetes-server=1.34.3"])?;
    conda::install_redis_and_valkey(root)?;
    libraries::install(root)
}

/// Returns the command of the shorter run, which is a step of CI.
///
/// # Errors
/// If a build fails.
pub(crate) fn short_tests(root: &Path) -> Result<Command, String> {
    tests(root, &plan(&["--quick"])?)
}

/// Installs what is missing and runs the tests.
///
/// # Errors
/// If something cannot be installed, or a test fails.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    install(root)?;
    succeed(&mut tests(root, plan)?)
}

fn tests(root: &Path, plan: &Plan) -> Result<Command, String> {
    build_clients(root)?;
    println!("foreign: {} seeds and third-party clients, against {}", plan.seeds, plan.against);
    let chosen = match (plan.against.as_str(), plan.is_long) {
        ("etcd", _) => format!("{FOREIGN} & test(/^etcd::/)"),
        (_, true) => format!("{FOREIGN} | {AMONG_REAL}"),
        (_, false) => FOREIGN.to_owned(),
    };
    let filter = format!("({chosen}) - {UPGRADE} - {NOT_IN_CI}");
    let mut tests = nextest::command(root, Tests::All, &filter, cores::waiting_tests())?;
    tests
        .env("ARCHIPEL_UNDER_TEST", &plan.against)
        .env("ARCHIPEL_MEMBERS", plan.members.to_string());
    for protocol in ["ETCD", "BEANSTALKD", "REDIS", "IRC"] {
        tests.env(format!("ARCHIPEL_{protocol}_SEEDS"), plan.seeds.to_string());
    }
    if plan.is_long {
        tests.env("ARCHIPEL_LONG", "1");
    }
    Ok(tests)
}

#[cfg(test)]
mod tests {
    use super::plan;

    #[test]
    fn a_plan_is_read_from_words() {
        let output =
            plan(&["--against", "etcd", "--quick", "--members", "1"]).expect("it is a plan");
        assert_eq!((output.against.as_str(), output.members, output.seeds), ("etcd", 1, 3));
        assert!(!output.is_long);
        assert!(plan(&["--against", "zookeeper"]).is_err() && plan(&["--seeds"]).is_err());
        assert!(plan(&["--fast"]).is_err());
    }
}
