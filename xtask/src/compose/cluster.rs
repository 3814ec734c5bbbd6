//! A cluster from a compose file. It is removed with its volumes when this value is dropped.

use std::{
    path::{Path, PathBuf},
    process::Command,
    thread::sleep,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::engine::{Engine, output_of, run_program};

/// The Compose project name, which separates this cluster from others that use the same files.
const PROJECT: &str = "archipel-exercises";
/// The longest time for anything here, even on a slow and busy machine.
const TIMEOUT: Duration = Duration::from_secs(90);

/// The result of a command in a container.
#[derive(Clone, Debug)]
pub(super) struct CommandOutput {
    /// Its exit code, as listed by `archipel --help`.
    pub(super) exit: i32,
    /// Its output.
    pub(super) text: String,
}

/// A compose file, and which of its containers are nodes.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    /// The file's name below `deploy/`.
    pub(super) file: &'static str,
    /// The name of the node containers, without the node number. If there is only one container, it is not numbered.
    pub(super) container: &'static str,
    /// The number of nodes.
    pub(super) nodes: u32,
}

/// The containers of one compose file.
pub(super) struct Cluster<'a> {
    engine: &'a Engine,
    file: PathBuf,
    container: &'static str,
    /// The number of nodes.
    pub(super) nodes: u32,
}

impl<'a> Cluster<'a> {
    /// Starts the cluster and waits until every node is healthy.
    pub(super) fn start(root: &Path, engine: &'a Engine, layout: Layout) -> Result<Self, String> {
        let Layout { file, container, nodes } = layout;
        let cluster = Self { engine, file: root.join("deploy").join(file), container, nodes };
        output_of(&mut cluster.compose(&["up", "--detach", "--no-build"]))?;
        cluster.wait_until_all_are_ready()?;
        Ok(cluster)
    }

    /// Waits until the engine reports every node as healthy.
    pub(super) fn wait_until_all_are_ready(&self) -> Result<(), String> {
        (1..=self.nodes).try_for_each(|node| self.wait_for_health(node, "healthy"))
    }

    /// Waits until a node's health check has this status.
    pub(super) fn wait_for_health(&self, node: u32, expected: &str) -> Result<(), String> {
        wait_until(&format!("node {node} is {expected}"), || {
            let args = ["inspect", "--format", "{{.State.Health.Status}}", &self.container(node)];
            Ok(run_program("docker", args)? == expected)
        })
    }

    /// The number of the leader, as reported by one of the nodes in `among`.
    pub(super) fn leader(&self, among: &[u32]) -> Result<u32, String> {
        wait_for("somebody leads", || {
            Ok(among.iter().find_map(|node| {
                let ready =
                    self.execute(*node, &["status", "--ready", "--cluster", "3000", "--json"]);
                let ready = ready.ok().filter(|output| output.exit == 0)?;
                let ready: Value = serde_json::from_str(&ready.text).ok()?;
                let leader = ready["leader"].as_str()?.strip_prefix("node")?.parse().ok()?;
                among.contains(&leader).then_some(leader)
            }))
        })
    }

    /// Runs `archipel` in the container of a node.
    pub(super) fn execute(&self, node: u32, arguments: &[&str]) -> Result<CommandOutput, String> {
        let mut command = Command::new("docker");
        command.args(["exec", &self.container(node), "archipel"]).args(arguments);
        let output = command.output().map_err(|error| format!("docker did not start: {error}"))?;
        let text = if output.stdout.is_empty() { output.stderr } else { output.stdout };
        let text = String::from_utf8_lossy(&text).trim().to_owned();
        Ok(CommandOutput { exit: output.status.code().unwrap_or(-1), text })
    }

    /// Runs `archipel kv` with these arguments in the container of a node.
    pub(super) fn kv(&self, node: u32, args: &[&str]) -> Result<CommandOutput, String> {
        self.execute(node, &[&["kv"], args, &["--cluster", "127.0.0.1:3000"]].concat())
    }

    /// Writes a key through a node; the write must succeed.
    pub(super) fn put(&self, node: u32, key: &str, value: &str) -> Result<(), String> {
        let output = self.kv(node, &["put", key, value])?;
        ensure(output.exit == 0, || format!("node {node} does not accept {key}: {}", output.text))
    }

    /// Waits until a node's local replica stores this value for a key.
    pub(super) fn wait_for_copy(&self, node: u32, key: &str, value: &str) -> Result<(), String> {
        wait_until(&format!("node {node} has {key} = {value}"), || {
            let output = self.kv(node, &["get", key, "--stale"])?;
            Ok(output.exit == 0 && output.text == value)
        })
    }

    /// Runs `docker kill` or another command on the container of a node.
    pub(super) fn docker(&self, command: &str, node: u32) -> Result<(), String> {
        run_program("docker", [command, &self.container(node)]).map(drop)
    }

    /// Runs `docker network connect` or `disconnect` for a node.
    pub(super) fn network(&self, command: &str, node: u32) -> Result<(), String> {
        // Networks are named after the containers: `raft-network` connects `raft-node1` with the others.
        let network = self.container.replace("node", "network");
        run_program("docker", ["network", command, &network, &self.container(node)]).map(drop)
    }

    /// The last log lines of every node, for error messages.
    pub(super) fn last_lines(&self) -> String {
        output_of(&mut self.compose(&["logs", "--no-color", "--tail", "12"])).unwrap_or_default()
    }

    fn container(&self, node: u32) -> String {
        if self.nodes == 1 {
            self.container.to_owned()
        } else {
            format!("{}{node}", self.container)
        }
    }

    fn compose(&self, arguments: &[&str]) -> Command {
        let mut command = self.engine.compose(&["--project-name", PROJECT, "--file"]);
        command.arg(&self.file).args(arguments);
        command
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        if let Err(error) = output_of(&mut self.compose(&["down", "--volumes", "--timeout", "20"]))
        {
            println!("compose: the cluster could not be removed: {error}");
        }
    }
}

/// Calls a function until it returns a value.
///
/// # Errors
/// If it returns nothing in time, or fails.
pub(super) fn wait_for<T>(
    what: &str,
    mut found: impl FnMut() -> Result<Option<T>, String>,
) -> Result<T, String> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = found()? {
            return Ok(found);
        }
        if Instant::now() > deadline {
            return Err(format!("timeout while waiting until {what}"));
        }
        sleep(Duration::from_millis(200));
    }
}

/// Calls `condition` until it holds.
///
/// # Errors
/// If the condition does not hold in time, or fails.
pub(super) fn wait_until(
    what: &str,
    mut condition: impl FnMut() -> Result<bool, String>,
) -> Result<(), String> {
    wait_for(what, || Ok(if condition()? { Some(()) } else { None }))
}

/// Returns an error with this message unless the condition is true.
pub(super) fn ensure(condition: bool, message: impl FnOnce() -> String) -> Result<(), String> {
    if condition { Ok(()) } else { Err(message()) }
}
