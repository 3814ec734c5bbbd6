//! Test hosts on Linux: each is a network namespace, and a bridge connects them to each other and to nothing else.

use std::{ffi::OsStr, process::Command};

use crate::{Process, command, require_program, run};

/// A network namespace, which exists as long as this value.
#[derive(Debug)]
pub struct Host(Process);

impl Host {
    fn start() -> Self {
        let script = "echo ready; exec sleep 3600";
        let process = Process::watch(command("unshare").args(["--net", "sh", "-c", script]));
        process.wait_for_line("ready");
        Self(process)
    }

    /// A command that runs a program on this host.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut nsenter = command("nsenter");
        nsenter.args(["--net", "--target", &self.0.id().to_string()]).arg(program);
        nsenter
    }

    /// Runs a line of `sh`, which must succeed.
    pub fn run(&self, line: &str) {
        run(self.command("sh").args(["-ec", line])).success();
    }
}

/// The bridge between some hosts.
#[derive(Debug)]
pub struct Switch(Host);

impl Switch {
    /// Creates a switch, and hosts with the addresses 192.0.2.1, 192.0.2.2 and so on. This needs root.
    #[must_use]
    pub fn with_hosts<const COUNT: usize>() -> (Self, [Host; COUNT]) {
        ["unshare", "nsenter", "ip"].into_iter().for_each(require_program);
        let switch = Host::start();
        switch.run("ip link add switch type bridge; ip link set switch up");
        let hosts = std::array::from_fn(|index| {
            let host = Host::start();
            let process = host.0.id();
            switch
                .run(&format!("ip link add port{index} type veth peer name eth0 netns {process}"));
            switch.run(&format!("ip link set port{index} master switch up"));
            let address = format!("192.0.2.{}/24", index + 1);
            host.run(&format!(
                "ip address add {address} dev eth0; ip link set eth0 up; ip link set lo up"
            ));
            host
        });
        (Self(switch), hosts)
    }

    /// Sets the port of the host with this index `up` or `down`.
    pub fn set_port(&self, index: usize, state: &str) {
        self.0.run(&format!("ip link set port{index} {state}"));
    }
}
