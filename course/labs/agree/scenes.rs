//! The scenes for agreement by any protocol. They cannot speak its messages, so peers are absent or silent.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    fail,
    message::abbreviate,
    rules,
    scenes::{Scene, Stage, Stop},
    tell,
};

rules! {
    PROPOSED_VALUE = "proposed-value":
        "A node that reaches a majority answers `propose` within three seconds. The reply is `propose_ok`, and its \
         field `decided` has a value that a client has proposed for that topic.",
        "Un nœud qui peut joindre une majorité répond à `propose` en moins de trois secondes. La réponse est \
         `propose_ok`, et son champ `decided` contient une valeur qu'un client a proposée pour ce sujet.";
    ONE_DECISION = "one-decision":
        "Each topic has only one decision, on all nodes and for ever.",
        "Chaque sujet n'a qu'une décision, sur tous les nœuds et pour toujours.";
    DURABLE_DECISION = "durable-decision":
        "A decision survives a crash. What it depends on must be recorded and flushed before a node answers.",
        "Une décision survit à une panne. Ce dont elle dépend doit être enregistré, et rendu durable par un `flush`, \
         avant qu'un nœud ne réponde.";
    NOT_ALONE = "not-alone":
        "No node decides alone. It cannot tell whether the others are down or only cut off, and any majority must be \
         able to decide without it.",
        "Aucun nœud ne décide seul. Il ne peut pas savoir si les autres sont en panne ou seulement injoignables, et \
         toute majorité doit pouvoir décider sans lui.";
}

/// So many topics get a proposal, one every millisecond. When half of them are answered, a power cut meets attempts at
/// each of their stages.
const STAGGERED_COUNT: usize = 80;

pub(crate) const SCENES: &[Scene] = &[
    Scene {
        name: "cluster-of-one",
        summary: [
            "The only node of a cluster decides, and keeps its decision after a crash.",
            "L'unique nœud d'un cluster décide, et s'en tient à sa décision après une panne.",
        ],
        node_count: 1,
        rulebook: None,
        script: cluster_of_one,
    },
    Scene {
        name: "cut-off",
        summary: [
            "Each node in turn gets a proposal while it hears from no other node.",
            "Chaque nœud reçoit à son tour une proposition, alors qu'il n'entend aucun autre nœud.",
        ],
        node_count: 3,
        rulebook: None,
        script: cut_off,
    },
];

fn cluster_of_one(stage: &mut Stage<'_>) -> Result<(), Stop> {
    tell!(
        stage,
        "You were the only node of your cluster, and so a majority.",
        "Vous étiez le seul nœud de votre cluster, et donc une majorité."
    );
    decide(stage, "lunch", &["soup"])?;
    if decide(stage, "lunch", &["soup", "salad"])? != "soup" {
        return Err(fail!(
            stage,
            ONE_DECISION,
            "The later proposal has replaced the decision.",
            "La seconde proposition a remplacé la décision."
        ));
    }
    decide(stage, "dessert", &[""])?;
    decide(stage, "dinner", &["pizza"])?;
    let lost = stage.cut_power()?;
    if decide(stage, "dinner", &["pizza", "sushi"])? == "pizza" {
        keep_empty_value(stage)?;
        interrupt_attempts(stage)
    } else if lost > 0 {
        Err(fail!(
            stage,
            DURABLE_DECISION,
            "You had announced \"pizza\" while some of your records had not been flushed.",
            "Vous aviez annoncé \"pizza\" alors que certains de vos enregistrements attendaient encore un `flush`."
        ))
    } else {
        Err(fail!(
            stage,
            DURABLE_DECISION,
            "The disk lost nothing, so you did not record \"pizza\", or did not use that record after the restart.",
            "Le disque n'a rien perdu : vous n'avez donc pas enregistré \"pizza\", ou pas utilisé cet enregistrement \
             après le redémarrage."
        ))
    }
}

fn keep_empty_value(stage: &mut Stage<'_>) -> Result<(), Stop> {
    if decide(stage, "dessert", &["", "cake"])? == "" {
        return Ok(());
    }
    Err(fail!(
        stage,
        ONE_DECISION,
        "You had announced the empty string, which is a value like any other. Does a condition take it for no vote?",
        "Vous aviez annoncé la chaîne vide, qui est une valeur comme une autre. Une condition la prend-elle pour une \
         absence de vote ?"
    ))
}

/// The power fails during new attempts for topics that are decided, so their last records are not the decisive ones.
fn interrupt_attempts(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let last = STAGGERED_COUNT;
    tell!(
        stage,
        "Clients proposed \"tea\" for the topics \"break-1\" to \"break-{last}\", one every millisecond.",
        "Des clients ont proposé \"tea\" pour les sujets \"break-1\" à \"break-{last}\", un par milliseconde."
    );
    let decided = propose_staggered(stage, "tea", 0)?;
    stage.cut_power()?;
    tell!(
        stage,
        "Clients proposed \"coffee\" for the same topics, and you were still working on half of them.",
        "Des clients ont proposé \"coffee\" pour ces sujets, et vous en traitiez encore la moitié."
    );
    let during = propose_staggered(stage, "coffee", STAGGERED_COUNT / 2)?;
    stage.cut_power()?;
    tell!(
        stage,
        "Clients proposed \"juice\" for the same topics.",
        "Des clients ont proposé \"juice\" pour ces sujets."
    );
    let after = propose_staggered(stage, "juice", 0)?;
    let is_changed =
        |(topic, value): &(String, Value)| decided.get(topic).is_some_and(|first| first != value);
    let Some((topic, value)) = during.into_iter().chain(after).find(is_changed) else {
        return Ok(());
    };
    let (first, value) = (abbreviate(&decided[&topic], 40), abbreviate(&value, 40));
    Err(fail!(
        stage,
        DURABLE_DECISION,
        "For \"{topic}\", you announced {first} at first, and now {value}. Does your recovery use every record? A \
         topic has several, and its last one need not contain the vote.",
        "Pour \"{topic}\", vous aviez annoncé {first}, et maintenant {value}. Votre reprise utilise-t-elle tous les \
         enregistrements ? Un sujet en a plusieurs, et le dernier ne contient pas toujours le vote."
    ))
}

/// Proposes a value for many topics, and waits until at most `open_max` lack a reply. Returns the decisions by topic.
fn propose_staggered(
    stage: &mut Stage<'_>,
    value: &str,
    open_max: usize,
) -> Result<BTreeMap<String, Value>, Stop> {
    let (mut open, mut decisions) = (BTreeMap::new(), BTreeMap::new());
    for number in 1..=STAGGERED_COUNT {
        let topic = format!("break-{number}");
        let client = stage.request(json!({ "type": "propose", "topic": topic, "value": value }));
        open.insert(client, topic);
        let (wait_ms, open_max) = if number == STAGGERED_COUNT { (3000, open_max) } else { (1, 0) };
        let deadline_ns = stage.after_ms(wait_ms);
        while open.len() > open_max
            && let Some(reply) = stage.receive(deadline_ns)?
        {
            let topic = open.remove(&reply.dest).filter(|_| reply.kind() == "propose_ok");
            decisions.extend(topic.map(|topic| (topic, reply.body["decided"].clone())));
        }
    }
    Ok(decisions)
}

fn cut_off(stage: &mut Stage<'_>) -> Result<(), Stop> {
    for position in 0..stage.names().len() {
        if position > 0 {
            stage.replace_node(position)?;
        }
        tell!(
            stage,
            "You started as n{position}, one of three nodes, and a partition cut you off from the other two.",
            "Vous avez démarré en tant que n{position}, l'un de trois nœuds, et une partition vous a isolé des deux \
             autres."
        );
        let reply = propose(stage, "dinner", "pizza")?;
        if reply.is_some_and(|reply| reply["type"] == "propose_ok") {
            return Err(fail!(
                stage,
                NOT_ALONE,
                "You announced a decision without having heard from anybody. The other two are a majority, and may \
                 have decided \"sushi\" in the meantime.",
                "Vous avez annoncé une décision sans avoir entendu personne. Les deux autres forment une majorité, \
                 et ont pu décider \"sushi\" entre-temps."
            ));
        }
        tell!(stage, "You rightly decided nothing.", "Vous n'avez rien décidé, à juste titre.");
    }
    Ok(())
}

/// Proposes the last of the values that a topic has had so far. Returns the decision, which is one of them.
fn decide(stage: &mut Stage<'_>, topic: &str, values: &[&str]) -> Result<Value, Stop> {
    let Some(reply) = propose(stage, topic, values[values.len() - 1])? else {
        return Err(fail!(
            stage,
            PROPOSED_VALUE,
            "You did not answer within three seconds. Do you count your own vote?",
            "Vous n'avez pas répondu en trois secondes. Comptez-vous votre propre voix ?"
        ));
    };
    let decided = &reply["decided"];
    if reply["type"] != "propose_ok" || !values.iter().any(|value| decided == value) {
        let (body, expected) = (abbreviate(&reply, 120), values[0]);
        return Err(fail!(
            stage,
            PROPOSED_VALUE,
            "You answered {body}, but the client expected a `propose_ok` whose `decided` is \"{expected}\".",
            "Vous avez répondu {body}, mais le client attendait un `propose_ok` dont `decided` vaut \"{expected}\"."
        ));
    }
    tell!(
        stage,
        "You announced the decision {decided}.",
        "Vous avez annoncé la décision {decided}."
    );
    Ok(decided.clone())
}

/// Returns the reply, if one comes within three seconds. Messages to peers are lost.
fn propose(stage: &mut Stage<'_>, topic: &str, value: &str) -> Result<Option<Value>, Stop> {
    let client = stage.request(json!({ "type": "propose", "topic": topic, "value": value }));
    tell!(
        stage,
        "{client} proposed \"{value}\" for the topic \"{topic}\".",
        "{client} a proposé \"{value}\" pour le sujet \"{topic}\"."
    );
    let deadline_ns = stage.after_ms(3000);
    while let Some(message) = stage.receive(deadline_ns)? {
        if message.dest == client && message.in_reply_to() == Some(1) {
            return Ok(Some(message.body));
        }
    }
    Ok(None)
}
