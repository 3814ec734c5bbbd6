//! The lab `causal-order`. The program plays the nodes in turn and receives its own messages, whose format is free.

use std::collections::BTreeSet;

use serde_json::json;
use tester::{
    fail,
    message::{Message, abbreviate},
    rules,
    scenes::Stop,
    tell,
};

use crate::shared::{
    chat::cluster::{Cluster, FORMAT},
    tour::content_of,
};

scenes! {
    "answer-first", 3, answer_first:
        "An answer arrives before its question.", "Une réponse arrive avant sa question.";
    "thread-backwards", 4, thread_backwards:
        "A thread with two branches arrives backwards, and then again.",
        "Un fil à deux branches arrive à l'envers, puis une seconde fois.";
    "unrelated-post", 4, unrelated_post:
        "A new question arrives while an answer waits.", "Une nouvelle question arrive pendant qu'une réponse attend.";
}

rules! {
    CAUSAL = "answer-before-question":
        "A node shows an answer only after its question.", "Un nœud n'affiche une réponse qu'après sa question.";
    MISSING = "missing-post":
        "A node shows a post as soon as it has it and shows all that its author had seen.",
        "Un nœud affiche un message dès qu'il l'a reçu et qu'il affiche tout ce que son auteur avait vu.";
    REPEATED = "repeated-post":
        "A node shows each post once, however often it arrives.",
        "Un nœud affiche chaque message une seule fois, même s'il arrive plusieurs fois.";
}

/// The ids of the posts, each with that of its question.
const POSTS: [(&str, Option<&str>); 5] = [
    ("lunch?", None),
    ("where?", Some("lunch?")),
    ("yes", Some("lunch?")),
    ("outside", Some("where?")),
    ("coffee?", None),
];

/// Posts, and what their node has sent in the second after them.
struct Gossip {
    ids: &'static [&'static str],
    messages: Vec<Message>,
}

fn question_of(id: &str) -> Option<&'static str> {
    POSTS.iter().find(|(post, _)| *post == id)?.1
}

/// Becomes a node that receives some gossip, and at which clients then post.
fn write_at(
    cluster: &mut Cluster<'_, '_>,
    position: usize,
    received: &[&Gossip],
    ids: &'static [&'static str],
) -> Result<Gossip, Stop> {
    cluster.is_connected = false;
    cluster.become_node(position)?;
    for gossip in received {
        deliver(cluster, gossip)?;
        check_read(cluster, gossip.ids)?;
    }
    for id in ids {
        let question = question_of(id);
        cluster.ask(json!({ "type": "post", "id": id, "text": id, "reply_to": question }))?;
        if let Some(question) = question {
            tell!(
                cluster,
                "A client posted `{id}`, in answer to `{question}`.",
                "Un client a publié `{id}`, en réponse à `{question}`."
            );
        } else {
            tell!(cluster, "A client posted `{id}`.", "Un client a publié `{id}`.");
        }
    }
    check_read(cluster, ids)?;
    cluster.run_for(1000)?;
    // The retries get lost. Each would give the receiver another chance to release what it has overlooked.
    let (mut messages, mut contents) = (std::mem::take(&mut cluster.sent), BTreeSet::new());
    messages.retain(|message| contents.insert(content_of(message)));
    Ok(Gossip { ids, messages })
}

fn deliver(cluster: &mut Cluster<'_, '_>, gossip: &Gossip) -> Result<(), Stop> {
    let (name, ids) = (cluster.name().to_owned(), gossip.ids.join("`, `"));
    for message in gossip.messages.iter().filter(|message| message.dest == name) {
        cluster.send(&message.src, message.body.clone());
    }
    tell!(
        cluster,
        "You received what was sent to you in the second after `{ids}`.",
        "Vous avez reçu ce qui vous avait été envoyé dans la seconde suivant `{ids}`."
    );
    cluster.run_for(1000)
}

/// Reads. The posts must be in causal order, and include the required ones.
fn check_read(cluster: &mut Cluster<'_, '_>, required: &[&str]) -> Result<(), Stop> {
    let posts = cluster.ask_for_list("read", "messages")?;
    let mut shown: Vec<&str> = Vec::new();
    for post in &posts {
        let Some((id, question)) = POSTS.into_iter().find(|(id, _)| post["id"] == *id) else {
            let found = abbreviate(post, 80);
            return Err(fail!(
                cluster,
                FORMAT,
                "Your `read_ok` contained {found}. Expected was an object with the `id` of a post.",
                "Votre `read_ok` contenait {found}. Il fallait un objet avec l'`id` d'un message publié."
            ));
        };
        if shown.contains(&id) {
            return Err(fail!(
                cluster,
                REPEATED,
                "A client read, and you showed `{id}` twice.",
                "Un client a lu, et vous avez affiché `{id}` deux fois."
            ));
        }
        if let Some(question) = question.filter(|question| !shown.contains(question)) {
            return Err(if posts.iter().any(|post| post["id"] == question) {
                fail!(
                    cluster,
                    CAUSAL,
                    "A client read, and you showed `{id}` above its question `{question}`.",
                    "Un client a lu, et vous avez affiché `{id}` au-dessus de sa question `{question}`."
                )
            } else {
                fail!(
                    cluster,
                    CAUSAL,
                    "A client read, and you showed `{id}` without `{question}`. No sorting helps: it must wait.",
                    "Un client a lu, et vous avez affiché `{id}` sans `{question}`. Aucun tri n'y changera rien : la \
                     réponse doit attendre."
                )
            });
        }
        shown.push(id);
    }
    let Some(id) = required.iter().find(|id| !shown.contains(id)) else { return Ok(()) };
    Err(fail!(
        cluster,
        MISSING,
        "A client read, and you did not show `{id}`, although it had nothing left to wait for.",
        "Un client a lu, et vous n'avez pas affiché `{id}`, qui n'avait pourtant plus rien à attendre."
    ))
}

fn answer_first(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = write_at(cluster, 1, &[], &["lunch?"])?;
    let answer = write_at(cluster, 2, &[&question], &["yes"])?;
    cluster.become_node(0)?;
    deliver(cluster, &answer)?;
    check_read(cluster, &[])?;
    deliver(cluster, &question)?;
    check_read(cluster, &["lunch?", "yes"])
}

fn thread_backwards(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = write_at(cluster, 1, &[], &["lunch?"])?;
    let answers = write_at(cluster, 2, &[&question], &["where?", "yes"])?;
    let last = write_at(cluster, 3, &[&question, &answers], &["outside"])?;
    cluster.become_node(0)?;
    for gossip in [&last, &answers] {
        deliver(cluster, gossip)?;
        check_read(cluster, &[])?;
    }
    for gossip in [&question, &answers, &question] {
        deliver(cluster, gossip)?;
        check_read(cluster, &["lunch?", "where?", "yes", "outside"])?;
    }
    Ok(())
}

fn unrelated_post(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = write_at(cluster, 1, &[], &["lunch?"])?;
    let answer = write_at(cluster, 2, &[&question], &["yes"])?;
    let other = write_at(cluster, 3, &[], &["coffee?"])?;
    cluster.become_node(0)?;
    deliver(cluster, &answer)?;
    deliver(cluster, &other)?;
    check_read(cluster, &["coffee?"])
}
