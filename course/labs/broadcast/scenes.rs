//! The scenes of the lab `broadcast`. The node is the only link between its two neighbours.

use node_tester::{message::Message, scenes::Stop, tell, translate, workloads::replies::items};
use serde_json::json;

use crate::shared::chat::cluster::Cluster;

scenes! {
    "cut-off-neighbours", 3, cut_off:
        "A value arrives during a long partition.", "Une valeur arrive pendant une longue partition.";
    "pass-it-on", 3, pass_on:
        "A value comes from one neighbour, and the other one needs it.",
        "Une valeur vient d'un voisin, et l'autre en a besoin.";
    "late-confirmation", 3, late_confirmation:
        "An acknowledgement arrives after the next value was lost.",
        "Une confirmation arrive après la perte de la valeur suivante.";
    "known-value", 3, known_value:
        "A value that all nodes have arrives again.", "Une valeur que tous les nœuds ont déjà arrive de nouveau.";
}

/// Longer than the model waits for a `gossip` that is due.
const GOSSIP_MS: u64 = 7_000;

fn set_topology(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let topology = json!({ "n0": ["n1", "n2"], "n1": ["n0"], "n2": ["n0"] });
    tell!(
        cluster,
        "You were n0, the only link between your neighbours n1 and n2.",
        "Vous étiez n0, le seul lien entre vos voisins n1 et n2."
    );
    cluster.ask(json!({ "type": "topology", "topology": topology })).map(drop)
}

fn broadcast(cluster: &mut Cluster<'_, '_>, value: u64) -> Result<(), Stop> {
    cluster.ask(json!({ "type": "broadcast", "message": value }))?;
    tell!(
        cluster,
        "A client sent the value {value}, and you confirmed it.",
        "Un client a envoyé la valeur {value}, et vous l'avez confirmée."
    );
    Ok(())
}

/// The first message in `sent` that carries a value to a peer. Waits for such a message if necessary.
fn wait_for_gossip(
    cluster: &mut Cluster<'_, '_>,
    peer: &str,
    value: u64,
) -> Result<Option<Message>, Stop> {
    let carries = |message: &Message| {
        message.dest == peer
            && message.kind() == "gossip"
            && items(&message.body["messages"]).contains(&json!(value))
    };
    match cluster.sent.iter().find(|message| carries(message)) {
        Some(message) => Ok(Some(message.clone())),
        None => cluster.wait_for(GOSSIP_MS, carries),
    }
}

fn receive_gossip(cluster: &mut Cluster<'_, '_>, msg_id: u64, value: u64) -> Result<(), Stop> {
    let sentence = translate!(
        cluster.language(),
        "n1 sent you the value {value}.",
        "n1 vous a envoyé la valeur {value}."
    );
    let gossip = json!({ "type": "gossip", "msg_id": msg_id, "messages": [value] });
    cluster.send_told("n1", gossip, sentence);
    cluster.wait_for(GOSSIP_MS, |message| message.kind() == "gossip_ok").map(drop)
}

fn cut_off(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    cluster.is_connected = false;
    tell!(
        cluster,
        "A partition cut you off from both neighbours.",
        "Une partition vous a isolé de vos deux voisins."
    );
    broadcast(cluster, 7)?;
    cluster.ask(json!({ "type": "read" }))?;
    cluster.run_for(20_000)?;
    cluster.sent.clear();
    cluster.is_connected = true;
    tell!(
        cluster,
        "For 20 seconds, everything you sent them was lost. Then the partition ended.",
        "Pendant 20 secondes, tout ce que vous leur avez envoyé s'est perdu. Puis la partition a pris fin."
    );
    ["n1", "n2"].into_iter().try_for_each(|peer| wait_for_gossip(cluster, peer, 7).map(drop))
}

fn pass_on(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    receive_gossip(cluster, 1, 8)?;
    cluster.ask(json!({ "type": "read" }))?;
    wait_for_gossip(cluster, "n2", 8).map(drop)
}

fn late_confirmation(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    cluster.is_connected = false;
    broadcast(cluster, 7)?;
    let gossip = wait_for_gossip(cluster, "n1", 7)?;
    broadcast(cluster, 8)?;
    cluster.run_for(1000)?;
    if let Some(reply) = gossip.and_then(|gossip| cluster.reply_of_peer(&gossip)) {
        let sentence = translate!(
            cluster.language(),
            "For a second, your messages with 8 were lost. Then n1 confirmed 7, and only 7.",
            "Pendant une seconde, vos messages avec 8 se sont perdus. Puis n1 a confirmé 7, et seulement 7."
        );
        cluster.send_told("n1", reply.body, sentence);
    }
    cluster.sent.clear();
    cluster.is_connected = true;
    wait_for_gossip(cluster, "n1", 8).map(drop)
}

fn known_value(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    receive_gossip(cluster, 1, 8)?;
    wait_for_gossip(cluster, "n2", 8)?;
    cluster.run_for(1)?;
    tell!(
        cluster,
        "You passed it on to n2, which confirmed it.",
        "Vous l'avez transmise à n2, qui l'a confirmée."
    );
    cluster.run_for(5000)?;
    tell!(cluster, "Five seconds passed.", "Cinq secondes ont passé.");
    receive_gossip(cluster, 2, 8)?;
    cluster.run_for(3000)
}
