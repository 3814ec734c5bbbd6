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
    nextest::{self, Tests},
    selection,
    succeed::succeed,
    task,
};

/// The tests of the step `real` that use third-party programs: Prometheus, IRC clients, ngircd and schemathesis.
const AMONG_REAL: &str =
    "test(/^(operations::dashboard|chat::(irc_programs|beside_ngircd)|reference::openapi)::/)";

/// The tests of the protocols. Those that `cargo test` runs are repeated here, with this task's seeds and servers.
const PROTOCOLS: &str =
    "(test(/^(etcd|redis|beanstalkd)::/) & package(archipel-tests) | package(archipel-bbolt))";

/// What to run.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask foreign --quick
  cargo xtask foreign --against etcd --members 1 --seeds 5")]
pub(crate) struct Plan {
    /// The program under test; etcd checks the tests themselves
    #[arg(long, value_name = "NAME", default_value = "archipel", value_parser = ["archipel", "etcd"])]
    against: String,
    /// The number of members of its cluster in the differential test
    #[arg(long, value_name = "N", default_value_t = 3)]
    members: u32,
    /// The number of histories with a thousand operations
    #[arg(long, value_name = "N", default_value_t = 40, default_value_if("is_long", "false", "3"))]
    seeds: u32,
    /// Run three histories and shorter tests, and leave out Prometheus, schemathesis and the programs for IRC
    #[arg(long = "quick", action = clap::ArgAction::SetFalse)]
    is_long: bool,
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
    tests(root, &task::parse(&["--quick"])?)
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
    let ignored = selection::of_step(root, "foreign")?;
    let protocols = ["etcd::", "redis::", "beanstalkd::", "archipel-bbolt"];
    let of_other_steps = selection::outside_step(root, "foreign", &protocols)?;
    let chosen = format!("({ignored} | ({PROTOCOLS} - {of_other_steps}))");
    let filter = match (plan.against.as_str(), plan.is_long) {
        ("etcd", _) => format!("{chosen} & test(/^etcd::/)"),
        (_, true) => format!("{chosen} | {AMONG_REAL}"),
        (_, false) => chosen,
    };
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
