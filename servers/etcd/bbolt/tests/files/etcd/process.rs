//! A real etcd as a process with its own folder and ports, and `etcdctl`.

use std::{fs, path::Path, process::Command};

use harness::{
    Process, TIMEOUT, command, free_port, require_program, run, run_with_input, wait_until,
};
use serde_json::Value;

/// A running cluster of one member.
pub(crate) struct Etcd {
    process: Process,
    client: String,
}

/// The name and the address of the member in its cluster.
pub(crate) const MEMBER: [&str; 4] = [
    "--initial-cluster=one=http://127.0.0.1:1",
    "--initial-advertise-peer-urls=http://127.0.0.1:1",
    "--name=one",
    "--initial-cluster-token=archipel",
];

impl Etcd {
    /// Starts a member with the data in `data`, which may be new, and waits until it is healthy.
    pub(crate) fn start(data: &Path) -> Self {
        require_program("etcd");
        let [client, peer] = [(); 2].map(|()| format!("http://127.0.0.1:{}", free_port()));
        let mut start = command("etcd");
        start
            .arg("--data-dir")
            .arg(data)
            .args(MEMBER)
            .arg(format!("--listen-client-urls={client}"))
            .arg(format!("--advertise-client-urls={client}"))
            .arg(format!("--listen-peer-urls={peer}"));
        let mut etcd = Self { process: Process::watch(&mut start), client };
        wait_until("etcd is healthy", || {
            assert_eq!(etcd.process.exit_status(), None, "etcd has ended");
            run(&mut etcd.command(&["endpoint", "health"])).status.success()
        });
        etcd
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = etcdctl();
        command.arg(format!("--endpoints={}", self.client)).args(arguments);
        command
    }

    /// The output of `etcdctl` for these arguments.
    pub(crate) fn ctl(&self, arguments: &[&str]) -> String {
        run(&mut self.command(arguments)).success()
    }

    /// The output of `etcdctl` for these arguments and this standard input.
    pub(crate) fn ctl_with(&self, arguments: &[&str], input: &[u8]) -> String {
        run_with_input(&mut self.command(arguments), input).success()
    }

    /// The output as JSON, without the response header.
    pub(crate) fn json(&self, arguments: &[&str]) -> Value {
        let text = self.ctl(&[arguments, &["-w", "json"]].concat());
        let mut value: Value = serde_json::from_str(&text).expect(&text);
        if let Some(object) = value.as_object_mut() {
            object.remove("header");
        }
        value
    }

    /// Every key with its value, revisions and lease.
    pub(crate) fn all_keys(&self) -> Value {
        self.json(&["get", "", "--prefix"])
    }

    /// Saves a snapshot, and returns its bytes.
    pub(crate) fn snapshot(&self, file: &Path) -> Vec<u8> {
        self.ctl(&["snapshot", "save", file.to_str().unwrap()]);
        fs::read(file).unwrap()
    }
}

/// The output of `etcdctl snapshot status`.
pub(crate) fn snapshot_status(file: &Path) -> Value {
    let mut command = etcdctl();
    let text = run(command.args(["snapshot", "status", "-w", "json"]).arg(file)).success();
    serde_json::from_str(&text).expect(&text)
}

/// Restores a member's data from the snapshot in `file`.
pub(crate) fn restore(file: &Path, data: &Path) {
    let mut command = etcdctl();
    command.args(["snapshot", "restore"]).arg(file).arg("--data-dir").arg(data).args(MEMBER);
    run(&mut command).success();
}

fn etcdctl() -> Command {
    require_program("etcdctl");
    let mut etcdctl = command("etcdctl");
    etcdctl.env("ETCDCTL_API", "3");
    // The defaults of a few seconds are too short for a busy machine.
    for kind in ["dial", "command", "keepalive"] {
        etcdctl.arg(format!("--{kind}-timeout={}s", TIMEOUT.as_secs() / 2));
    }
    etcdctl
}
