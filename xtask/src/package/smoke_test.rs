//! Tries an installed program: starts a cluster in an empty folder, and checks that its data survives a restart.

use std::process::Command;

use harness::{Folder, Process, Signal, free_ports};

use super::VERSION;

/// Starts a cluster, writes, restarts it and reads.
///
/// # Panics
/// If one of these fails.
pub(super) fn run(archipel: &dyn Fn() -> Command) {
    let output = |args: &[&str]| harness::run(archipel().args(args)).success();
    assert_eq!(output(&["--version"]).split_whitespace().nth(1), Some(VERSION));
    let folder = Folder::new("smoke-test");
    let port = free_ports(3).to_string();
    let with_cluster = |options: &[&str], request: &[&str]| {
        let mut up = Process::watch(archipel().arg("up").args(options).current_dir(folder.path()));
        up.wait_for_line("All nodes are up");
        let response = output(&[request, &["--cluster", &port]].concat());
        up.signal(Signal::INT);
        assert!(up.wait().success(), "`archipel up` stops in order after Ctrl-C");
        response
    };
    with_cluster(&["--port", &port], &["kv", "put", "greeting", "hello"]);
    // No port is needed this time, because the cluster's folder stores its ports.
    assert_eq!(with_cluster(&[], &["kv", "get", "greeting"]), "hello\n");
}
