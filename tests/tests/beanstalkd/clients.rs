//! Third-party client libraries, each in its own process.

use std::{path::Path, time::Duration};

use harness::{command, foreign, run_within};

use crate::beanstalkd::servers::Server;

/// The timeout for a script that hangs. A script takes many seconds even on an idle machine.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(480);

/// Runs a client script against a cluster of three nodes, with the ports of all nodes as arguments.
fn run_script(name: &str) {
    let mut python = command(foreign("python-beanstalkd/bin/python"));
    let server = Server::archipel(3);
    python.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("foreign/python").join(name));
    run_within(SCRIPT_TIMEOUT, python.args(server.ports.iter().map(u16::to_string))).success();
}

#[test]
#[ignore = "needs greenstalk: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn the_python_package_greenstalk_works() {
    run_script("greenstalk_calls.py");
}

#[test]
#[ignore = "needs pystalkd: `cargo xtask ci --only foreign` runs it"]
fn the_python_package_pystalkd_works() {
    run_script("pystalkd_calls.py");
}
