//! A cluster that `archipel up` supervises.

use std::{ops::Range, path::Path};

use serde_json::Value;

use crate::{
    ports::lock_fixed_port,
    process::Process,
    program::archipel,
    status::status,
    wait::{TIMEOUT, poll, wait_for},
};

/// A running `archipel up`. It is killed with its nodes when this value is dropped.
#[derive(Debug)]
pub struct Up {
    /// The supervisor, whose output is watched.
    pub process: Process,
    /// The HTTP port of the first node.
    pub port: u16,
    /// The number of nodes.
    pub nodes: u16,
}

impl Up {
    /// Starts a cluster in `folder` and waits until it is ready. `port` comes from [`crate::free_ports`].
    #[must_use]
    #[track_caller]
    pub fn start(folder: &Path, port: u16, nodes: u16, node_options: &[&str]) -> Self {
        Self::start_with(&[], folder, port, nodes, node_options)
    }

    /// Like [`Up::start`], with additional options for `archipel up`.
    #[must_use]
    #[track_caller]
    pub fn start_with(
        options: &[&str],
        folder: &Path,
        port: u16,
        nodes: u16,
        node_options: &[&str],
    ) -> Self {
        let mut command = archipel();
        command.arg("up").args(options).arg("--dir").arg(folder);
        command.args(["--nodes", &nodes.to_string(), "--port", &port.to_string(), "--"]);
        let process = Process::watch(command.args(node_options));
        process.wait_for_line("All nodes are up");
        Self { process, port, nodes }
    }

    /// Starts a cluster whose ports and nodes are set by `arguments` or by a stored folder. If the ports are in use,
    /// for example by the same test in another checkout, it waits for them.
    #[must_use]
    pub fn start_on_fixed_ports(folder: &Path, port: u16, nodes: u16, arguments: &[&str]) -> Self {
        let _turn = lock_fixed_port(port);
        let mut refusal = String::new();
        let process = poll(TIMEOUT, || {
            let mut up =
                Process::watch(archipel().args(["up", "--dir"]).arg(folder).args(arguments));
            let ended = wait_for("all nodes serve", || match up.exit_status() {
                None => up.output().contains("All nodes are up.").then_some(None),
                ended => Some(ended),
            });
            let Some(status) = ended else { return Some(up) };
            refusal = up.wait_for_output();
            assert!(refusal.contains("Address already in use"), "`up` ended with {status}");
            None
        });
        let process = process.unwrap_or_else(|| panic!("a port stayed in use: {refusal}"));
        Self { process, port, nodes }
    }

    /// The HTTP addresses of all nodes.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.ports().map(|port| format!("127.0.0.1:{port}")).collect()
    }

    /// Stops the cluster, and waits until its files are complete.
    pub fn stop(mut self) {
        self.process.stop();
    }

    /// The HTTP ports of all nodes.
    #[must_use]
    pub fn ports(&self) -> Range<u16> {
        self.port..self.port + self.nodes
    }

    /// All addresses, in the format of `--cluster`.
    #[must_use]
    pub fn cluster(&self) -> String {
        self.ports().map(|port| port.to_string()).collect::<Vec<String>>().join(",")
    }

    /// Waits for a leader, and returns its port and its status.
    #[must_use]
    #[track_caller]
    pub fn leader(&self) -> (u16, Value) {
        wait_for("a leader", || {
            let mut statuses = self.ports().filter_map(|port| Some((port, status(port)?)));
            statuses.find(|(_, status)| status["role"] == "leader")
        })
    }
}
