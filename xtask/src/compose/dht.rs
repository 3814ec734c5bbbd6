//! The hash table: a value survives the loss of two of five nodes.

use super::{
    cluster::{Cluster, CommandOutput, ensure, wait_until},
    exercises::Exercise,
};

pub(super) const VALUES: Exercise = Exercise {
    name: "a distributed hash table",
    shows: "two of five nodes were killed, and the others found the value",
    play: find_value,
};

fn find_value(cluster: &Cluster<'_>) -> Result<(), String> {
    let CommandOutput { exit, text } = cluster.execute(1, &["dht", "put", "hello"])?;
    ensure(exit == 0 && text.len() == 40, || format!("nothing was stored: {text}"))?;
    for node in [2, 3] {
        cluster.docker("kill", node)?;
    }
    let port = |node: u32| format!("127.0.0.1:{}", 6880 + node);
    for node in [1, 4, 5] {
        wait_until(&format!("node {node} finds the value"), || {
            let found = cluster.execute(node, &["dht", "get", &text, "--node", &port(node)])?;
            Ok(found.exit == 0 && found.text == "hello")
        })?;
    }
    [2, 3].into_iter().try_for_each(|node| cluster.docker("start", node))?;
    cluster.wait_until_all_are_ready()
}
