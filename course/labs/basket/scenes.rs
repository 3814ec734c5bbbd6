//! A basket that merges. Its gossip has no fixed format, so the program plays all nodes, one after the other: the lab
//! records what it sends as one node, and delivers that to it as the next.

use std::collections::BTreeSet;

use serde_json::json;
use tester::{
    fail,
    message::{Message, abbreviate},
    rulebook::Rule,
    rules,
    scenes::{Stage, Stop},
    tell,
};

use crate::shared::store::cluster::{Answer, FORMAT, Peers, SERVE};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Recorder>;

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

rules! {
    OWN_CHANGES = "own-changes":
        "A node shows its own additions and removals at once.",
        "Un nœud montre aussitôt ses propres ajouts et retraits.";
    GOSSIP = "gossip":
        "A node sends its state to every peer at least once a second, without being asked.",
        "Un nœud envoie son état à chaque pair au moins une fois par seconde, sans qu'on le lui demande.";
    LOST = "lost-addition":
        "An addition stays until a removal cancels it, and a removal cancels only additions that its node had seen.",
        "Un ajout reste jusqu'à ce qu'un retrait l'annule, et un retrait n'annule que les ajouts que son nœud avait \
         vus.";
    RETURNED = "removed-item-returns":
        "A removal cancels every addition of the item that its node had seen, on all nodes and for good.",
        "Un retrait annule tous les ajouts de l'article que son nœud avait vus, sur tous les nœuds et pour de bon.";
}

/// A little more than the second within which a node must gossip.
const GOSSIP_MS: u64 = 1100;
/// More changes than a program is likely to send or to remember, if it has a limit.
const CROWD: usize = 120;

/// Peers that are cut off. What they are sent is kept for later.
#[derive(Default)]
struct Recorder(Vec<Message>);

impl Peers for Recorder {
    const READ_FIELD: &'static str = "items";

    fn receive(&mut self, _stage: &mut Stage<'_>, message: Message) -> Result<(), Stop> {
        self.0.push(message);
        Ok(())
    }
}

fn change(cluster: &mut Cluster<'_, '_>, kind: &str, item: &str) -> Result<(), Stop> {
    let answer = cluster.ask(json!({ "type": kind, "item": item }))?;
    let name = cluster.name().to_owned();
    if answer != Answer::Done {
        let clause = cluster.describe(&answer);
        return Err(fail!(
            cluster,
            SERVE,
            "A client sent `{kind}` with \"{item}\", and {clause}. A basket needs no other node, and accepts every \
             change.",
            "Un client a envoyé `{kind}` avec \"{item}\", et {clause}. Un panier n'a besoin d'aucun autre nœud, et \
             accepte toute modification."
        ));
    }
    if kind == "add" {
        tell!(
            cluster,
            "As {name}, you added \"{item}\".",
            "En tant que {name}, vous avez ajouté \"{item}\"."
        );
    } else {
        tell!(
            cluster,
            "As {name}, you removed \"{item}\".",
            "En tant que {name}, vous avez retiré \"{item}\"."
        );
    }
    Ok(())
}

/// What the node sends to its peers from its last change until a second has passed.
fn record_gossip(cluster: &mut Cluster<'_, '_>) -> Result<Vec<Message>, Stop> {
    cluster.run_for(GOSSIP_MS)?;
    let gossip = std::mem::take(&mut cluster.peers.0);
    let is_left_out =
        |peer: &&String| *peer != cluster.name() && !gossip.iter().any(|sent| sent.dest == **peer);
    if let Some(peer) = cluster.names().iter().find(is_left_out).cloned() {
        return Err(fail!(
            cluster,
            GOSSIP,
            "In the following second, you sent nothing to {peer}.",
            "Dans la seconde qui a suivi, vous n'avez rien envoyé à {peer}."
        ));
    }
    Ok(gossip)
}

/// Delivers those of the recorded messages that are addressed to the node.
fn deliver(cluster: &mut Cluster<'_, '_>, gossip: &[Message]) -> Result<(), Stop> {
    let name = cluster.name().to_owned();
    for message in gossip.iter().filter(|message| message.dest == name) {
        cluster.send(&message.src, message.body.clone());
        cluster.run_for(1)?;
    }
    cluster.run_for(50)
}

fn read(cluster: &mut Cluster<'_, '_>) -> Result<BTreeSet<String>, Stop> {
    let answer = cluster.ask(json!({ "type": "read" }))?;
    if let Answer::Value(list) = &answer
        && let Ok(items) = serde_json::from_value::<Vec<String>>(list.clone())
    {
        return Ok(items.into_iter().collect());
    }
    let clause = cluster.describe(&answer);
    Err(fail!(
        cluster,
        if matches!(answer, Answer::Value(_)) { FORMAT } else { SERVE },
        "A client read the basket, and {clause}. It should have got `items`, a list of texts.",
        "Un client a lu le panier, et {clause}. Il aurait dû recevoir `items`, une liste de textes."
    ))
}

/// Reads the basket. If it has other items than `right`, the story ends with the likely cause.
fn expect_items(
    cluster: &mut Cluster<'_, '_>,
    right: &[&str],
    rule: Rule,
    cause: [&'static str; 2],
) -> Result<(), Stop> {
    let items = read(cluster)?;
    if items.iter().eq(right) {
        return Ok(());
    }
    let (found, right) = (abbreviate(&json!(items), 80), abbreviate(&json!(right), 80));
    tell!(
        cluster,
        "A client read the basket, and found {found} instead of {right}.",
        "Un client a lu le panier, et a trouvé {found} au lieu de {right}."
    );
    let cause = cluster.language().choose(cause);
    Err(cluster.fail(rule, cause))
}

fn alone(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let cause = [
        "No message had arrived from another node, so your own changes alone decide.",
        "Aucun message n'était arrivé d'un autre nœud : seules vos propres modifications comptent.",
    ];
    change(cluster, "remove", "lamp")?;
    change(cluster, "add", "book")?;
    change(cluster, "add", "book")?;
    expect_items(cluster, &["book"], OWN_CHANGES, cause)?;
    change(cluster, "remove", "book")?;
    expect_items(cluster, &[], OWN_CHANGES, cause)?;
    change(cluster, "add", "book")?;
    let cause = [
        "The earlier removal has cancelled a later addition, which it cannot have seen.",
        "Le retrait précédent a annulé un ajout ultérieur, qu'il ne pouvait pas avoir vu.",
    ];
    expect_items(cluster, &["book"], LOST, cause)
}

/// As n0, adds the book, and returns the gossip about it.
fn add_book(cluster: &mut Cluster<'_, '_>) -> Result<Vec<Message>, Stop> {
    change(cluster, "add", "book")?;
    record_gossip(cluster)
}

/// Delivers the gossip of [`add_book`] to a node that has nothing yet.
fn learn_of_book(cluster: &mut Cluster<'_, '_>, gossip: &[Message]) -> Result<(), Stop> {
    deliver(cluster, gossip)?;
    tell!(
        cluster,
        "You received what n0 had sent after its first addition.",
        "Vous avez reçu ce que n0 avait envoyé après son premier ajout."
    );
    expect_items(cluster, &["book"], LOST, NOT_MERGED)
}

const NOT_MERGED: [&str; 2] = [
    "Your merge has dropped an addition that nobody had removed.",
    "Votre fusion a perdu un ajout que personne n'avait retiré.",
];

fn two_additions(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let gossip = add_book(cluster)?;
    cluster.become_node(1)?;
    change(cluster, "add", "lamp")?;
    deliver(cluster, &gossip)?;
    tell!(
        cluster,
        "Then the partition ended, and you received what n0 had sent.",
        "Puis la partition a pris fin, et vous avez reçu ce que n0 avait envoyé."
    );
    expect_items(cluster, &["book", "lamp"], LOST, NOT_MERGED)
}

fn old_gossip(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let gossip = add_book(cluster)?;
    cluster.become_node(1)?;
    learn_of_book(cluster, &gossip)?;
    change(cluster, "remove", "book")?;
    deliver(cluster, &gossip)?;
    tell!(
        cluster,
        "n0 had not heard of that yet, and you received the same from it again.",
        "n0 ne le savait pas encore, et vous avez reçu de lui la même chose une seconde fois."
    );
    let cause = [
        "The book is back: your merge took the addition that you had cancelled for a new one, as a union does.",
        "Le livre est revenu : votre fusion a pris l'ajout déjà annulé pour un nouvel ajout, comme le fait une union.",
    ];
    expect_items(cluster, &[], RETURNED, cause)
}

fn removal_travels(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let addition = add_book(cluster)?;
    cluster.become_node(1)?;
    learn_of_book(cluster, &addition)?;
    change(cluster, "remove", "book")?;
    let removal = record_gossip(cluster)?;
    cluster.become_node(2)?;
    learn_of_book(cluster, &addition)?;
    deliver(cluster, &removal)?;
    tell!(
        cluster,
        "Then you received what n1 had sent after its removal.",
        "Puis vous avez reçu ce que n1 avait envoyé après son retrait."
    );
    let cause = [
        "Either your gossip does not say what was removed, or your merge ignores that.",
        "Soit l'état envoyé ne dit pas ce qui a été retiré, soit votre fusion n'en tient pas compte.",
    ];
    expect_items(cluster, &[], RETURNED, cause)
}

const UNSEEN: [&str; 2] = [
    "Your removal has cancelled an addition that it had not seen. Neither the item's name nor a clock tells \
     additions apart: each needs a tag that no other one has, on any node.",
    "Votre retrait a annulé un ajout qu'il n'avait pas vu. Ni le nom de l'article ni une horloge ne distingue les \
     ajouts : il faut à chacun une étiquette unique parmi tous les nœuds.",
];

fn added_again(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (first, second) = (add_book(cluster)?, add_book(cluster)?);
    cluster.become_node(1)?;
    learn_of_book(cluster, &first)?;
    change(cluster, "remove", "book")?;
    deliver(cluster, &second)?;
    tell!(
        cluster,
        "Only then did you receive what n0 had sent after its second addition.",
        "Ensuite seulement, vous avez reçu ce que n0 avait envoyé après son second ajout."
    );
    expect_items(cluster, &["book"], LOST, UNSEEN)
}

fn same_item(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let gossip = add_book(cluster)?;
    cluster.become_node(1)?;
    change(cluster, "add", "book")?;
    change(cluster, "remove", "book")?;
    deliver(cluster, &gossip)?;
    tell!(
        cluster,
        "Only then did you receive what n0 had sent.",
        "Ensuite seulement, vous avez reçu ce que n0 avait envoyé."
    );
    expect_items(cluster, &["book"], LOST, UNSEEN)
}

/// Clients change these items, two at each moment.
fn change_all(cluster: &mut Cluster<'_, '_>, kind: &str, items: &[&str]) -> Result<(), Stop> {
    for pair in items.chunks(2) {
        let begin = |item| cluster.begin(json!({ "type": kind, "item": item }));
        for request in pair.iter().map(begin).collect::<Vec<_>>() {
            cluster.wait(&request)?;
        }
    }
    let (name, first, last) = (cluster.name().to_owned(), items[0], items[items.len() - 1]);
    tell!(
        cluster,
        "As {name}, you got `{kind}` for the items \"{first}\" to \"{last}\", two at each moment.",
        "En tant que {name}, vous avez reçu `{kind}` pour les articles \"{first}\" à \"{last}\", deux par deux."
    );
    Ok(())
}

fn many_items(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let names: Vec<String> = (1..=CROWD).map(|number| format!("{number:03}")).collect();
    let items: Vec<&str> = names.iter().map(String::as_str).collect();
    let (removed, kept) = items.split_at(CROWD - 5);
    change_all(cluster, "add", &items)?;
    let cause = [
        "Have two additions got the same tag? A clock or a small random number does not tell them apart.",
        "Deux ajouts ont-ils reçu la même étiquette ? Ni une horloge ni un petit nombre aléatoire ne les distingue.",
    ];
    expect_items(cluster, &items, LOST, cause)?;
    cluster.peers.0.clear();
    let additions = record_gossip(cluster)?;
    cluster.become_node(1)?;
    deliver(cluster, &additions)?;
    tell!(
        cluster,
        "You received what n0 had sent in the second after that.",
        "Vous avez reçu ce que n0 avait envoyé dans la seconde qui a suivi."
    );
    expect_items(cluster, &items, LOST, NOT_MERGED)?;
    change_all(cluster, "remove", removed)?;
    cluster.peers.0.clear();
    let removals = record_gossip(cluster)?;
    cluster.become_node(2)?;
    deliver(cluster, &removals)?;
    deliver(cluster, &additions)?;
    tell!(
        cluster,
        "You received what n1 had sent after its removals, and then the older gossip of n0.",
        "Vous avez reçu ce que n1 avait envoyé après ses retraits, puis l'ancien état de n0."
    );
    let cause = [
        "A node must remember and send all its removals, however many there are.",
        "Un nœud doit retenir et envoyer tous ses retraits, quel que soit leur nombre.",
    ];
    expect_items(cluster, kept, RETURNED, cause)
}
