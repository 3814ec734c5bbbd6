//! Lets the peers in Raft scenes read and send snapshots. The peers still keep their whole logs.
//!
//! Under the rulebook of an earlier lab, peers send no snapshots, and ignore those of the node.

use node_tester::{
    language::Language,
    message::Message,
    scenes::{Play, Stage},
    translate,
};
use serde_json::{Value, json};

use super::{invariants::SnapshotInvariants, model::CompactingRaft, store::Store};
use crate::shared::raft::{
    cluster::Leader,
    messages::{Entry, LogEnd, Sent},
    model::Raft,
};

pub(crate) fn are_used(stage: &Stage<'_>) -> bool {
    stage.model::<CompactingRaft>().is_some()
}

/// The model of the node, in any lab of Raft.
pub(crate) fn model<'p>(play: &'p Play<'_, '_>) -> &'p Raft {
    play.stage.model::<CompactingRaft>().map_or_else(|| play.model(), |model| &model.raft)
}

/// Reads a message of the node. A snapshot becomes an `append` of all the entries that it replaces.
pub(crate) fn parse(stage: &Stage<'_>, message: &Message) -> Result<Sent, String> {
    let restated =
        stage.model::<SnapshotInvariants>().and_then(|model| model.as_whole_log(message));
    Sent::parse(restated.as_ref().unwrap_or(message), stage.language())
}

/// The leader's `snapshot` of its log up to this index.
pub(super) fn snapshot(stage: &Stage<'_>, leader: &Leader, index: usize) -> Value {
    assert!(index <= leader.commit, "a snapshot has only committed entries");
    let log = &leader.log[..index];
    let entries: Vec<Value> = log.iter().map(Entry::to_json).collect();
    if let Some(invariants) = stage.model::<SnapshotInvariants>() {
        invariants.history.borrow_mut().add(LogEnd::default(), &entries);
    }
    let Store { values, sessions } = Store::after(&entries);
    json!({
        "type": "snapshot", "term": leader.term, "last_index": index, "last_term": LogEnd::of(log).term,
        "values": values.into_values().collect::<Vec<_>>(), "sessions": sessions,
    })
}

/// A leader that is about to send the entries after `previous` may send a snapshot, which is sometimes stale.
pub(crate) fn draw_snapshot(
    play: &mut Play<'_, '_>,
    leader: &Leader,
    previous: usize,
) -> Option<Value> {
    if !are_used(play.stage) || !play.rng.ratio(1, if previous < leader.commit { 2 } else { 10 }) {
        return None;
    }
    let index = leader.commit.saturating_sub(play.pick(&[0, 0, 0, 0, 1, 2, 20]));
    (index > 0).then(|| snapshot(play.stage, leader, index))
}

/// The sentence for the arrival of a peer's message, if that is a snapshot.
pub(crate) fn describe_received(language: Language, peer: &str, body: &Value) -> Option<String> {
    let snapshot = describe(language, body)?;
    Some(translate!(language, "{peer} sent you {snapshot}.", "{peer} vous a envoyé {snapshot}."))
}

/// The sentence for a message that the node sends, if that message is a snapshot.
pub(crate) fn describe_sent(stage: &Stage<'_>, message: &Message) -> Option<String> {
    let language = stage.language();
    let peer = &message.dest;
    if !are_used(stage) {
        return None;
    }
    let snapshot = describe(language, &message.body)?;
    Some(translate!(
        language,
        "You sent {peer} {snapshot}.",
        "Vous avez envoyé à {peer} {snapshot}."
    ))
}

fn describe(language: Language, body: &Value) -> Option<String> {
    (body["type"] == "snapshot").then(|| {
        let [term, index, last_term] =
            ["term", "last_index", "last_term"].map(|field| &body[field]);
        translate!(
            language,
            "a snapshot in term {term} (`last_index` {index}, `last_term` {last_term})",
            "un instantané pendant le mandat {term} (`last_index` {index}, `last_term` {last_term})"
        )
    })
}
