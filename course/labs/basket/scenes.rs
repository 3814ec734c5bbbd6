//! A basket that merges. Its gossip has no fixed format, so the program plays all nodes, one after the other: the lab
//! records what it sends as one node, and delivers that to it as the next.

use std::collections::BTreeSet;

use node_tester::{MILLISECOND_NS, message::Message, scenes::Stop, tell, translate};
use serde_json::json;

use super::{
    gossip::{PERIOD_MS, fingerprint},
    model::Baskets,
};
use crate::shared::requests::SLACK_NS;

pub(super) type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Vec<Message>>;

scenes! {
    "alone", 3, alone:
        "A node that is cut off adds and removes items.",
        "Un nœud isolé ajoute et retire des articles.";
    "two-additions", 3, two_additions:
        "Two nodes add different items during a partition.",
        "Deux nœuds ajoutent des articles différents pendant une partition.";
    "old-gossip", 3, old_gossip:
        "Old gossip arrives after an item was removed.",
        "Un ancien état arrive après le retrait d'un article.";
    "removal-travels", 3, removal_travels:
        "A third node learns of an addition and of its removal.",
        "Un troisième nœud apprend un ajout, puis son retrait.";
    "added-again", 3, added_again:
        "One node adds an item again while another removes it.",
        "Un nœud ajoute de nouveau un article pendant qu'un autre le retire.";
    "same-item", 3, same_item:
        "Two nodes add the same item, and one removes it.",
        "Deux nœuds ajoutent le même article, et l'un d'eux le retire.";
    "many-items", 3, many_items:
        "A node adds many items at the same moment, and another one removes most of them.",
        "Un nœud ajoute beaucoup d'articles au même instant, et un autre en retire la plupart.";
}

/// More changes than a program is likely to send or to remember, if it has a limit.
const CROWD: usize = 120;

/// The messages that a node sent in one second, without duplicates.
pub(super) struct Recording {
    pub(super) sender: String,
    messages: Vec<Message>,
    /// The number of changes before this recording, across all nodes.
    change_count: usize,
}

fn count_changes(cluster: &Cluster<'_, '_>) -> usize {
    cluster.model::<Baskets>().map_or(0, |baskets| baskets.change_count)
}

pub(super) fn read(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask_quietly(json!({ "type": "read" })).map(drop)
}

/// Adds or removes an item, and reads the basket.
pub(super) fn change(cluster: &mut Cluster<'_, '_>, kind: &str, item: &str) -> Result<(), Stop> {
    send_change(cluster, kind, item)?;
    read(cluster)
}

pub(super) fn send_change(
    cluster: &mut Cluster<'_, '_>,
    kind: &str,
    item: &str,
) -> Result<(), Stop> {
    let client = cluster.new_client();
    let number = count_changes(cluster) + 1;
    let item = json!(item);
    let name = cluster.name();
    let sentence = translate!(
        cluster.language(),
        "Change {number}: as {name}, you got `{kind}` for {item}.",
        "Modification {number} : en tant que {name}, vous avez reçu `{kind}` pour {item}."
    );
    cluster.send_told(&client, json!({ "type": kind, "item": item, "msg_id": 1 }), sentence);
    cluster.wait(&client).map(drop)
}

pub(super) fn record(cluster: &mut Cluster<'_, '_>) -> Result<Recording, Stop> {
    cluster.peers.clear();
    cluster.run_for(PERIOD_MS + 1)?;
    let mut messages = std::mem::take(&mut cluster.peers);
    let mut seen = BTreeSet::new();
    messages.retain(|message| seen.insert(fingerprint(message)));
    Ok(Recording {
        sender: cluster.name().to_owned(),
        messages,
        change_count: count_changes(cluster),
    })
}

/// Delivers those of the recorded messages that are addressed to the node, and reads the basket.
pub(super) fn deliver(cluster: &mut Cluster<'_, '_>, recording: &Recording) -> Result<(), Stop> {
    let Recording { sender, messages, change_count } = recording;
    let name = cluster.name().to_owned();
    let language = cluster.language();
    let time = match change_count {
        0 => translate!(language, "before any change", "avant toute modification"),
        _ => translate!(
            language,
            "after change {change_count}",
            "après la modification {change_count}"
        ),
    };
    let mut sentence = Some(translate!(
        language,
        "As {name}, you received the gossip that {sender} had sent {time}.",
        "En tant que {name}, vous avez reçu ce que {sender} avait envoyé {time}."
    ));
    for Message { src, body, .. } in messages.iter().filter(|message| message.dest == name) {
        match sentence.take() {
            Some(sentence) => cluster.send_told(src, body.clone(), sentence),
            None => cluster.send(src, body.clone()),
        }
        cluster.run_for(1)?;
    }
    cluster.run_for(SLACK_NS / MILLISECOND_NS)?;
    read(cluster)
}

fn alone(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    change(cluster, "remove", "lamp")?;
    ["add", "add", "remove", "add"].into_iter().try_for_each(|kind| change(cluster, kind, "book"))
}

/// Adds the book, and returns the gossip about it.
fn add_book(cluster: &mut Cluster<'_, '_>) -> Result<Recording, Stop> {
    change(cluster, "add", "book")?;
    record(cluster)
}

/// As n1, learns of the book and removes it.
fn remove_book(cluster: &mut Cluster<'_, '_>, addition: &Recording) -> Result<(), Stop> {
    cluster.become_node(1)?;
    deliver(cluster, addition)?;
    change(cluster, "remove", "book")
}

fn two_additions(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let addition = add_book(cluster)?;
    cluster.become_node(1)?;
    change(cluster, "add", "lamp")?;
    deliver(cluster, &addition)
}

fn old_gossip(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let addition = add_book(cluster)?;
    remove_book(cluster, &addition)?;
    deliver(cluster, &addition)
}

fn removal_travels(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let addition = add_book(cluster)?;
    remove_book(cluster, &addition)?;
    let removal = record(cluster)?;
    cluster.become_node(2)?;
    deliver(cluster, &addition)?;
    deliver(cluster, &removal)
}

fn added_again(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = add_book(cluster)?;
    let second = add_book(cluster)?;
    remove_book(cluster, &first)?;
    deliver(cluster, &second)
}

fn same_item(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let addition = add_book(cluster)?;
    cluster.become_node(1)?;
    change(cluster, "add", "book")?;
    change(cluster, "remove", "book")?;
    deliver(cluster, &addition)
}

/// Clients change `count` items, two at a time. Returns the resulting gossip.
fn change_many(cluster: &mut Cluster<'_, '_>, kind: &str, count: usize) -> Result<Recording, Stop> {
    let name = cluster.name().to_owned();
    let before = count_changes(cluster);
    let first = before + 1;
    let last = before + count;
    tell!(
        cluster,
        "Changes {first} to {last}: as {name}, you got `{kind}` for the items \"001\" to \"{count}\", two at a time.",
        "Modifications {first} à {last} : en tant que {name}, vous avez reçu `{kind}` pour les articles \"001\" à \
         \"{count}\", deux par deux."
    );
    for pair in Vec::from_iter(1..=count).chunks(2) {
        let begin =
            |number| cluster.request(json!({ "type": kind, "item": format!("{number:03}") }));
        for client in pair.iter().map(begin).collect::<Vec<_>>() {
            cluster.wait(&client)?;
        }
    }
    read(cluster)?;
    record(cluster)
}

fn many_items(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let additions = change_many(cluster, "add", CROWD)?;
    cluster.become_node(1)?;
    deliver(cluster, &additions)?;
    let removals = change_many(cluster, "remove", CROWD - 5)?;
    cluster.become_node(2)?;
    deliver(cluster, &removals)?;
    deliver(cluster, &additions)
}
