//! A store whose keys are divided among the nodes: where keys are placed, and that requests go there.

use node_tester::{
    message::{Message, node_name},
    scenes::Stop,
    tell,
};
use serde_json::{Value, json};

use super::placement::KEY_COUNT;
use crate::shared::store::cluster::{TIMEOUT_MS, read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Vec<Message>>;

scenes! {
    "even-shares", 3, even_shares:
        "Many keys are placed on three nodes, and on six.",
        "De nombreuses clés sont placées sur trois nœuds, puis sur six.";
    "another-process", 3, another_process:
        "Two nodes are asked about the same keys.", "Deux nœuds sont interrogés sur les mêmes clés.";
    "fourth-node", 3, fourth_node:
        "The keys are placed again with a fourth node.",
        "Les clés sont placées de nouveau, avec un quatrième nœud.";
    "others-stopped", 3, others_stopped:
        "A client uses a key of this node while the others are stopped.",
        "Un client utilise une clé de ce nœud pendant que les autres sont arrêtés.";
    "foreign-key", 3, foreign_key:
        "A client writes a key of another node.", "Un client écrit une clé d'un autre nœud.";
}

fn key(number: usize) -> String {
    format!("user-{number}")
}

/// Asks which of the first `node_count` nodes owns a key.
fn ask_owner(
    cluster: &mut Cluster<'_, '_>,
    number: usize,
    node_count: usize,
) -> Result<Value, Stop> {
    let nodes: Vec<String> = (0..node_count).map(node_name).collect();
    cluster.ask_quietly(json!({ "type": "owner", "key": key(number), "nodes": nodes }))
}

fn place_keys(cluster: &mut Cluster<'_, '_>, count: usize, node_count: usize) -> Result<(), Stop> {
    tell!(
        cluster,
        "Clients began to ask which of {node_count} nodes owns each of {count} keys.",
        "Des clients ont commencé à demander qui, parmi {node_count} nœuds, possède chacune de {count} clés."
    );
    (0..count).try_for_each(|number| ask_owner(cluster, number, node_count).map(drop))
}

fn even_shares(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    place_keys(cluster, KEY_COUNT, 3)?;
    place_keys(cluster, KEY_COUNT, 6)
}

fn another_process(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    place_keys(cluster, 30, 3)?;
    cluster.become_node(1)?;
    // Asking in reverse order exposes a program that assigns keys round-robin and remembers the assignment.
    (0..30).rev().try_for_each(|number| ask_owner(cluster, number, 3).map(drop))
}

fn fourth_node(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    place_keys(cluster, KEY_COUNT, 3)?;
    place_keys(cluster, KEY_COUNT, 4)
}

/// A key that the program places on this node. If there is none, the rule `balance` ends the scene.
fn find_key_of(cluster: &mut Cluster<'_, '_>, node: &str) -> Result<String, Stop> {
    let mut number = 0;
    while number < KEY_COUNT && ask_owner(cluster, number, 3)?["node"] != node {
        number += 1;
    }
    let key = key(number);
    tell!(cluster, "You placed `{key}` on {node}.", "Vous avez placé `{key}` sur {node}.");
    Ok(key)
}

fn others_stopped(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    tell!(
        cluster,
        "You were n0. n1 and n2 were stopped.",
        "Vous étiez n0. n1 et n2 étaient arrêtés."
    );
    let key = find_key_of(cluster, "n0")?;
    cluster.ask(write(&key, "Ada"))?;
    cluster.ask(read(&key))
}

fn foreign_key(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let key = find_key_of(cluster, "n2")?;
    let client = cluster.begin(write(&key, "Ada"));
    let find = |cluster: &Cluster<'_, '_>| {
        cluster.peers.iter().find(|message| message.kind() == "write").cloned()
    };
    cluster.run_until(TIMEOUT_MS, |cluster| find(cluster).is_some())?;
    // If the node forwards with the client's name as `src`, the owner answers the client directly.
    let Some(passed_on) = find(cluster).filter(|message| message.src != client) else {
        return Ok(());
    };
    tell!(cluster, "You forwarded the write to n2.", "Vous l'avez transmis à n2.");
    cluster.run_for(5)?;
    cluster.send_and_tell("n2", passed_on.reply(json!({ "type": "write_ok" })).body);
    cluster.wait(&client).map(drop)
}
