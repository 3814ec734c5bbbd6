//! The lab `room`. The program is the sequencer n0 in the first scene, and n1 in the others.

use node_tester::{message::Message, scenes::Stop, tell, translate};
use serde_json::{Value, json};

use super::peers::expect_delivery;
use crate::shared::chat::cluster::Cluster;

scenes! {
    "repeated-post", 3, repeated_post:
        "A client repeats a post, before and after a power cut.",
        "Un client renvoie un message, avant et après une coupure de courant.";
    "gap-and-copy", 3, gap_and_copy:
        "One `publish` is lost, and another arrives twice.", "Un `publish` se perd, et un autre arrive deux fois.";
    "last-one-lost", 3, last_one_lost:
        "The last `publish` is lost.", "Le dernier `publish` se perd.";
    "coming-back", 3, coming_back:
        "Two users come from other nodes: one is behind, and one is ahead.",
        "Deux utilisateurs viennent d'autres nœuds : l'un est en retard, l'autre en avance.";
    "post-during-join", 3, post_during_join:
        "A message is posted while a user joins.", "Un message est publié pendant qu'un utilisateur entre.";
    "own-users", 3, own_users:
        "A user joins and leaves, and the peers need to know.",
        "Un utilisateur entre puis sort, et les pairs doivent le savoir.";
    "silent-node", 3, silent_node:
        "A node reports its users, and then crashes.", "Un nœud annonce ses utilisateurs, puis tombe en panne.";
}

/// The time for several reports.
const REPORTS_MS: u64 = 3_300;

fn post(cluster: &mut Cluster<'_, '_>, id: &str) -> Result<(), Stop> {
    let sentence = translate!(
        cluster.language(),
        "A client posted \"hello\" with the id \"{id}\".",
        "Un client a publié « hello » avec l'id \"{id}\"."
    );
    let client =
        cluster.request_told(json!({ "type": "post", "id": id, "text": "hello" }), sentence);
    let number = &cluster.wait_for_reply(&client)?["number"];
    tell!(cluster, "You gave it the number {number}.", "Vous lui avez donné le numéro {number}.");
    Ok(())
}

fn repeated_post(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    ["a", "b", "a", "c"].into_iter().try_for_each(|id| post(cluster, id))?;
    cluster.cut_power()?;
    ["b", "d"].into_iter().try_for_each(|id| post(cluster, id))
}

/// The sequencer numbers a message, and returns its `publish`.
fn add_message(cluster: &mut Cluster<'_, '_>) -> Value {
    let number = cluster.room.len() + 1;
    let message = json!({ "number": number, "text": format!("text {number}") });
    cluster.room.push(message.clone());
    json!({ "type": "publish", "messages": [message] })
}

fn publish(cluster: &mut Cluster<'_, '_>) -> Result<Value, Stop> {
    let body = add_message(cluster);
    let number = cluster.room.len();
    let sentence = translate!(
        cluster.language(),
        "n0 published message {number}.",
        "n0 a publié le message {number}."
    );
    cluster.send_told("n0", body.clone(), sentence);
    cluster.run_for(5).map(|()| body)
}

fn lose_publish(cluster: &mut Cluster<'_, '_>) {
    add_message(cluster);
    let number = cluster.room.len();
    tell!(
        cluster,
        "The `publish` of message {number} was lost.",
        "Le `publish` du message {number} s'est perdu."
    );
}

/// Returns the name of the user's client.
fn begin_join(cluster: &mut Cluster<'_, '_>, user: &str, after: usize) -> String {
    let sentence = translate!(
        cluster.language(),
        "{user} joined, with `after` {after}.",
        "{user} a rejoint le salon, avec `after` à {after}."
    );
    cluster.request_told(json!({ "type": "join", "user": user, "after": after }), sentence)
}

fn join(cluster: &mut Cluster<'_, '_>, user: &str, after: usize) -> Result<(), Stop> {
    let client = begin_join(cluster, user, after);
    cluster.wait_for_reply(&client).map(drop)
}

fn wait_for_delivery(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.run_for(3000)?;
    let last = cluster.room.len() as u64;
    expect_delivery(cluster, last, 3)
}

fn gap_and_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    join(cluster, "Ada", 0)?;
    let first = publish(cluster)?;
    lose_publish(cluster);
    publish(cluster)?;
    let sentence = translate!(
        cluster.language(),
        "Message 1 arrived again.",
        "Le message 1 est arrivé de nouveau."
    );
    cluster.send_told("n0", first, sentence);
    wait_for_delivery(cluster)
}

fn last_one_lost(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    join(cluster, "Ada", 0)?;
    publish(cluster)?;
    wait_for_delivery(cluster)?;
    lose_publish(cluster);
    tell!(cluster, "Nobody posted after that.", "Personne n'a plus rien publié.");
    wait_for_delivery(cluster)
}

fn coming_back(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    for _ in 0..3 {
        publish(cluster)?;
    }
    join(cluster, "Ada", 1)?;
    wait_for_delivery(cluster)?;
    lose_publish(cluster);
    join(cluster, "Ben", 4)?;
    publish(cluster)?;
    wait_for_delivery(cluster)
}

fn post_during_join(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    publish(cluster)?;
    cluster.sent.clear();
    cluster.is_connected = false;
    begin_join(cluster, "Ada", 0);
    cluster.run_for(20)?;
    let replies: Vec<Message> =
        cluster.sent.iter().filter_map(|message| cluster.reply_of_peer(message)).collect();
    publish(cluster)?;
    for reply in replies {
        let sentence = translate!(
            cluster.language(),
            "The reply to your `fetch` arrived only after that. n0 had sent it before message 2 existed.",
            "La réponse à votre `fetch` n'est arrivée qu'ensuite. n0 l'avait envoyée avant que le message 2 n'existe."
        );
        cluster.send_told(&reply.src, reply.body, sentence);
    }
    cluster.is_connected = true;
    cluster.run_for(20)?;
    publish(cluster)?;
    wait_for_delivery(cluster)
}

fn who(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(json!({ "type": "who" })).map(drop)
}

fn own_users(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    join(cluster, "Ada", 0)?;
    who(cluster)?;
    cluster.run_for(REPORTS_MS)?;
    cluster.ask(json!({ "type": "leave", "user": "Ada" }))?;
    tell!(cluster, "Ada left.", "Ada a quitté le salon.");
    who(cluster)?;
    cluster.run_for(REPORTS_MS)
}

fn silent_node(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    cluster.send("n2", json!({ "type": "present", "users": ["Ben", "Eve"] }));
    cluster.run_for(1850)?;
    tell!(
        cluster,
        "n2 reported Ben and Eve. For almost two seconds, its next reports were lost.",
        "n2 a annoncé Ben et Eve. Pendant près de deux secondes, ses annonces suivantes se sont perdues."
    );
    who(cluster)?;
    for _ in 0..12 {
        cluster.send("n2", json!({ "type": "present", "users": ["Ben"] }));
        cluster.run_for(500)?;
    }
    tell!(
        cluster,
        "For six seconds, n2 reported only Ben.",
        "Pendant six secondes, n2 n'a annoncé que Ben."
    );
    who(cluster)?;
    cluster.run_for(5000)?;
    tell!(
        cluster,
        "Then n2 crashed, and sent nothing for more than five seconds.",
        "Puis n2 est tombé en panne, et n'a rien envoyé pendant plus de cinq secondes."
    );
    who(cluster)
}
