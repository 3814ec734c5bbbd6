//! The lab `broadcast`. The node is the only link between its two neighbours.

use serde_json::json;
use tester::{fail, message::Message, rules, scenes::Stop, tell};

use crate::shared::chat::cluster::{Cluster, contains};

scenes! {
    "cut-off-neighbours", 3, cut_off:
        "A value arrives during a long partition.", "Une valeur arrive pendant une longue partition.";
    "pass-it-on", 3, pass_on:
        "A value comes from one neighbour, and the other one needs it.",
        "Une valeur vient d'un voisin, et l'autre en a besoin.";
    "late-confirmation", 3, late_confirmation:
        "A confirmation arrives after the next value was lost.",
        "Une confirmation arrive après la perte de la valeur suivante.";
    "known-value", 3, known_value:
        "A value that all nodes have arrives again.", "Une valeur que tous les nœuds ont déjà arrive de nouveau.";
}

rules! {
    LOST_VALUE = "lost-value":
        "A node keeps each new value, and sends it to its neighbours until they have confirmed it.",
        "Un nœud garde chaque nouvelle valeur, et l'envoie à ses voisins jusqu'à leur confirmation.";
    CONFIRM = "confirm-gossip":
        "A node confirms every `gossip`, also a repeated one: its first confirmation may have been lost.",
        "Un nœud confirme chaque `gossip`, même répété : sa première confirmation a pu se perdre.";
    GOSSIP_ENDS = "gossip-ends":
        "A node stops sending a value to a neighbour that has confirmed it. Otherwise values circulate forever.",
        "Un nœud cesse d'envoyer une valeur au voisin qui l'a confirmée. Sinon, les valeurs circulent sans fin.";
}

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

fn carries(message: &Message, peer: &str, value: u64) -> bool {
    message.dest == peer && message.kind() == "gossip" && contains(&message.body["messages"], value)
}

/// The first message in `sent` that takes a value to a peer. The node gets five seconds to send one.
fn expect_gossip(cluster: &mut Cluster<'_, '_>, peer: &str, value: u64) -> Result<Message, Stop> {
    if let Some(message) = cluster.sent.iter().find(|message| carries(message, peer, value)) {
        return Ok(message.clone());
    }
    cluster.wait_for(5000, |message| carries(message, peer, value))?.ok_or_else(|| {
        fail!(
            cluster,
            LOST_VALUE,
            "In the next five seconds, you sent {peer} no `gossip` with {value}, which it had never confirmed.",
            "En cinq secondes, vous n'avez envoyé à {peer} aucun `gossip` avec {value}, qu'il n'avait jamais confirmé."
        )
    })
}

fn expect_read(cluster: &mut Cluster<'_, '_>, value: u64) -> Result<(), Stop> {
    if cluster.ask_for_list("read", "messages")?.contains(&json!(value)) {
        return Ok(());
    }
    Err(fail!(
        cluster,
        LOST_VALUE,
        "Your reply to a `read` lacked {value}.",
        "Il manquait {value} dans votre réponse à un `read`."
    ))
}

fn receive_gossip(cluster: &mut Cluster<'_, '_>, msg_id: u64, value: u64) -> Result<(), Stop> {
    cluster.send("n1", json!({ "type": "gossip", "msg_id": msg_id, "messages": [value] }));
    tell!(cluster, "n1 sent you the value {value}.", "n1 vous a envoyé la valeur {value}.");
    let confirms = |it: &Message| {
        it.dest == "n1" && it.kind() == "gossip_ok" && contains(&it.body["messages"], value)
    };
    cluster.wait_for(1000, confirms)?.map(drop).ok_or_else(|| {
        fail!(
            cluster,
            CONFIRM,
            "You sent no `gossip_ok` with {value} in `messages`, so n1 would repeat the value forever.",
            "Vous n'avez envoyé aucun `gossip_ok` avec {value} dans `messages` : n1 répéterait la valeur sans fin."
        )
    })
}

fn cut_off(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    cluster.is_connected = false;
    tell!(cluster, "A partition cut you off from both.", "Une partition vous a isolé des deux.");
    broadcast(cluster, 7)?;
    expect_read(cluster, 7)?;
    cluster.run_for(20_000)?;
    cluster.sent.clear();
    cluster.is_connected = true;
    tell!(
        cluster,
        "For 20 seconds, all that you sent them was lost. Then the partition ended.",
        "Pendant 20 secondes, tout ce que vous leur avez envoyé s'est perdu. Puis la partition a pris fin."
    );
    ["n1", "n2"].into_iter().try_for_each(|peer| expect_gossip(cluster, peer, 7).map(drop))
}

fn pass_on(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    receive_gossip(cluster, 1, 8)?;
    expect_read(cluster, 8)?;
    expect_gossip(cluster, "n2", 8).map(drop)
}

fn late_confirmation(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    cluster.is_connected = false;
    broadcast(cluster, 7)?;
    let gossip = expect_gossip(cluster, "n1", 7)?;
    broadcast(cluster, 8)?;
    cluster.run_for(1000)?;
    if let Some(reply) = cluster.reply_of_peer(&gossip) {
        cluster.send("n1", reply.body);
    }
    cluster.sent.clear();
    cluster.is_connected = true;
    tell!(
        cluster,
        "For a second, your messages with 8 were lost. Then n1 confirmed 7, and only 7.",
        "Pendant une seconde, vos messages avec 8 se sont perdus. Puis n1 a confirmé 7, et seulement 7."
    );
    expect_gossip(cluster, "n1", 8).map(drop)
}

fn known_value(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    set_topology(cluster)?;
    receive_gossip(cluster, 1, 8)?;
    expect_gossip(cluster, "n2", 8)?;
    cluster.run_for(2000)?;
    tell!(
        cluster,
        "You passed it on to n2, which confirmed it. Two seconds passed.",
        "Vous l'avez transmise à n2, qui l'a confirmée. Deux secondes ont passé."
    );
    if cluster.wait_for(3000, |message| carries(message, "n2", 8))?.is_some() {
        return Err(fail!(
            cluster,
            GOSSIP_ENDS,
            "You still sent 8 to n2: its confirmation did not end your retries.",
            "Vous envoyiez encore 8 à n2 : sa confirmation n'a pas arrêté vos tentatives."
        ));
    }
    cluster.sent.clear();
    receive_gossip(cluster, 2, 8)?;
    cluster.run_for(3000)?;
    if cluster.sent.iter().any(|message| carries(message, "n2", 8)) {
        return Err(fail!(
            cluster,
            GOSSIP_ENDS,
            "You sent 8 to n2 again: you pass on values that are not new to you.",
            "Vous avez renvoyé 8 à n2 : vous faites suivre des valeurs que vous connaissiez déjà."
        ));
    }
    Ok(())
}
