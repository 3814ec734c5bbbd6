//! The experiments of `examples/02-store` and `examples/04-consensus`: the same three faults, with different results.
//! The requests are those that the examples' page sends.

use harness::{command, run, wait_for, wait_until};
use serde_json::Value;

use super::RunningExample;

const NODES: [u16; 3] = [1, 2, 3];
const KEY: &str = "/kv/table1";

const DISCONNECT: &str = "docker network disconnect NAME_peers NAME-n3-1";
const RECONNECT: &str = "docker network connect --alias peer3 NAME_peers NAME-n3-1";

pub(super) fn store_experiments(example: &RunningExample<'_>) {
    another_node_replaces_a_killed_leader(example);
    assert_eq!(write_on_both_sides_of_a_partition(example), 200);
    restart_all_nodes(example);
    wait_until("all nodes have lost the value", || {
        NODES.iter().all(|node| request(example, *node, KEY, &[]).status == 404)
    });
}

pub(super) fn consensus_experiments(example: &RunningExample<'_>) {
    another_node_replaces_a_killed_leader(example);
    assert_eq!(write_on_both_sides_of_a_partition(example), 504);
    restart_all_nodes(example);
    wait_until_all_nodes_read(example, "Dan");
}

struct Response {
    /// 0 if the node has not responded.
    status: u16,
    body: String,
}

fn request(example: &RunningExample<'_>, node: u16, path: &str, options: &[&str]) -> Response {
    let mut curl = command("curl");
    curl.args(["--silent", "--write-out", "\n%{http_code}"]).args(options);
    let output = run(curl.arg(format!("127.0.0.1:{}{path}", example.first_port + node))).stdout;
    let (body, status) = output.rsplit_once('\n').expect("curl prints the status on its own line");
    Response { status: status.parse().expect("a status is a number"), body: body.to_owned() }
}

/// Returns the status of the response.
fn write(example: &RunningExample<'_>, node: u16, value: &str) -> u16 {
    request(example, node, KEY, &["--request", "PUT", "--data", value]).status
}

fn is_leader(example: &RunningExample<'_>, node: u16) -> bool {
    let status = request(example, node, "/status", &[]).body;
    serde_json::from_str::<Value>(&status).is_ok_and(|status| status["role"] == "leader")
}

/// Waits until one of these nodes leads and has confirmed the write. Returns that node.
fn write_at_leader(example: &RunningExample<'_>, nodes: &[u16], value: &str) -> u16 {
    wait_for(&format!("a leader confirms the write of {value}"), || {
        let leader = nodes.iter().copied().find(|node| is_leader(example, *node))?;
        (write(example, leader, value) == 200).then_some(leader)
    })
}

fn all_except(excluded: u16) -> Vec<u16> {
    NODES.into_iter().filter(|node| *node != excluded).collect()
}

fn wait_until_all_nodes_read(example: &RunningExample<'_>, value: &str) {
    wait_until(&format!("all nodes read {value}"), || {
        NODES.iter().all(|node| request(example, *node, KEY, &[]).body == value)
    });
}

fn another_node_replaces_a_killed_leader(example: &RunningExample<'_>) {
    let leader = write_at_leader(example, &NODES, "Ada");
    wait_until_all_nodes_read(example, "Ada");
    assert!(request(example, 1, "/", &[]).body.contains("<script"), "the image lacks the page");
    example.type_command_for_node("docker compose kill n3", leader);
    write_at_leader(example, &all_except(leader), "Ben");
    example.type_command_for_node("docker compose start n3", leader);
    wait_until_all_nodes_read(example, "Ben");
}

/// Returns the status with which the isolated leader responds. Its write must be gone after the partition.
fn write_on_both_sides_of_a_partition(example: &RunningExample<'_>) -> u16 {
    let disconnect = DISCONNECT.replace("NAME", example.name);
    let reconnect = RECONNECT.replace("NAME", example.name);
    // On a busy machine, the leader may change just before it is isolated.
    let isolated = wait_for("the leader is isolated", || {
        let leader = NODES.into_iter().find(|node| is_leader(example, *node))?;
        example.type_command_for_node(&disconnect, leader);
        if is_leader(example, leader) {
            return Some(leader);
        }
        example.type_command_for_node(&reconnect, leader);
        None
    });
    write_at_leader(example, &all_except(isolated), "Dan");
    let status = write(example, isolated, "Eve");
    example.type_command_for_node(&reconnect, isolated);
    wait_until_all_nodes_read(example, "Dan");
    status
}

fn restart_all_nodes(example: &RunningExample<'_>) {
    example.type_command("docker compose kill");
    example.type_command("docker compose start");
}
