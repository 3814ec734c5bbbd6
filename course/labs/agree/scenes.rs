//! The scenes for agreement by any protocol. They cannot speak the learner's protocol, so peers are absent or silent.

use std::collections::BTreeSet;

use node_tester::{
    scenes::{Stage, Stop},
    tell,
};
use serde_json::json;

/// A client waits a little longer than a node may take.
const TIMEOUT_MS: u64 = 3050;
/// The number of topics that get a proposal, one per millisecond. The power is cut when half of them are answered, so
/// the cut interrupts attempts in every phase of the protocol.
const STAGGERED_COUNT: usize = 80;

scenes! {
    on Stage;
    "cluster-of-one", 1, cluster_of_one:
        "The only node of a cluster decides, and keeps its decision after a crash.",
        "L'unique nœud d'un cluster décide, et s'en tient à sa décision après une panne.";
    "cut-off", 3, cut_off:
        "Each node in turn gets a proposal while it hears from no other node.",
        "Chaque nœud reçoit à son tour une proposition, alors qu'il n'entend aucun autre nœud.";
}

fn cluster_of_one(stage: &mut Stage<'_>) -> Result<(), Stop> {
    tell!(
        stage,
        "You were the only node of your cluster, so you formed a majority by yourself.",
        "Vous étiez le seul nœud de votre cluster, et donc une majorité."
    );
    propose(stage, "lunch", "soup")?;
    propose(stage, "lunch", "salad")?;
    propose(stage, "dessert", "")?;
    propose(stage, "", "bread")?;
    propose(stage, "dinner", "pizza")?;
    stage.cut_power()?;
    propose(stage, "dinner", "sushi")?;
    propose(stage, "dessert", "cake")?;
    propose(stage, "", "rice")?;
    interrupt_attempts(stage)
}

/// Cuts the power during new attempts for topics that are already decided, so that a topic's last record is not the one
/// that decided it.
fn interrupt_attempts(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let last = STAGGERED_COUNT;
    tell!(
        stage,
        "Clients proposed \"tea\" for the topics \"break-1\" to \"break-{last}\", one every millisecond.",
        "Des clients ont proposé \"tea\" pour les sujets \"break-1\" à \"break-{last}\", un par milliseconde."
    );
    propose_staggered(stage, "tea", 0)?;
    stage.cut_power()?;
    tell!(
        stage,
        "Clients proposed \"coffee\" for the same topics.",
        "Des clients ont proposé \"coffee\" pour ces sujets."
    );
    propose_staggered(stage, "coffee", STAGGERED_COUNT / 2)?;
    tell!(
        stage,
        "You had answered at least half of these proposals.",
        "Vous aviez répondu à au moins la moitié de ces propositions."
    );
    stage.cut_power()?;
    tell!(
        stage,
        "Clients proposed \"juice\" for the same topics.",
        "Des clients ont proposé \"juice\" pour ces sujets."
    );
    propose_staggered(stage, "juice", 0)
}

/// Proposes a value for many topics, and waits until at most `open_max` lack a reply.
fn propose_staggered(stage: &mut Stage<'_>, value: &str, open_max: usize) -> Result<(), Stop> {
    let mut open = BTreeSet::new();
    for number in 1..=STAGGERED_COUNT {
        let topic = format!("break-{number}");
        open.insert(stage.request(json!({ "type": "propose", "topic": topic, "value": value })));
        let (wait_ms, open_max) =
            if number == STAGGERED_COUNT { (TIMEOUT_MS, open_max) } else { (1, 0) };
        let deadline_ns = stage.after_ms(wait_ms);
        while open.len() > open_max
            && let Some(reply) = stage.receive(deadline_ns)?
        {
            open.remove(&reply.dest);
        }
    }
    Ok(())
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
        propose(stage, "dinner", "pizza")?;
        tell!(stage, "You rightly decided nothing.", "Vous n'avez rien décidé, à juste titre.");
    }
    Ok(())
}

/// Waits for the reply, if one comes in time. Messages to peers are lost.
fn propose(stage: &mut Stage<'_>, topic: &str, value: &str) -> Result<(), Stop> {
    let client = stage.request(json!({ "type": "propose", "topic": topic, "value": value }));
    tell!(
        stage,
        "{client} proposed \"{value}\" for the topic \"{topic}\".",
        "{client} a proposé \"{value}\" pour le sujet \"{topic}\"."
    );
    let deadline_ns = stage.after_ms(TIMEOUT_MS);
    while let Some(message) = stage.receive(deadline_ns)? {
        if message.dest == client && message.in_reply_to() == Some(1) {
            if let Some(decided) = message.body.get("decided")
                && message.kind() == "propose_ok"
            {
                tell!(
                    stage,
                    "You announced the decision {decided}.",
                    "Vous avez annoncé la décision {decided}."
                );
            }
            break;
        }
    }
    Ok(())
}
