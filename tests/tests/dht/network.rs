//! A network of our nodes, and commands that use it.

use std::process::Command;

use harness::{Process, archipel, free_ports, run};

/// Several of our nodes in one process.
pub(crate) struct Network {
    _nodes: Process,
    port: u16,
}

impl Network {
    pub(crate) fn up(count: u16) -> Self {
        let port = free_ports(count);
        let count = count.to_string();
        let first = port.to_string();
        let arguments = ["dht", "up", "--nodes", &count, "--port", &first];
        let nodes = Process::watch(archipel().args(arguments));
        nodes.wait_for_line("nodes are up");
        Self { _nodes: nodes, port }
    }

    /// The port of a node.
    pub(crate) const fn port(&self, number: u16) -> u16 {
        self.port + number
    }

    /// Runs a command through one of the nodes.
    pub(crate) fn run_dht(&self, number: u16, args: &[&str]) -> String {
        run_dht(&format!("127.0.0.1:{}", self.port(number)), args)
    }
}

/// Runs `archipel dht` with these arguments through the node at this address, and returns its output.
pub(crate) fn run_dht(node: &str, arguments: &[&str]) -> String {
    output(archipel().arg("dht").args(arguments).args(["--node", node]))
}

/// Runs a command that must succeed, and returns its output.
pub(crate) fn output(command: &mut Command) -> String {
    run(command).success().trim().to_owned()
}
