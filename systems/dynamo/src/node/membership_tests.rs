//! One node receives gossip about formats and checkpoints.

use alloc::{vec, vec::Vec};

use bytes::Bytes;
use kernel::{
    Effect, EntryId, FormatVersion, Incarnation, Index, Input, Instant, Member, Membership, Node,
    NodeId, PeerId, PersistNumber, Wire,
};

use super::{Boot, Dynamo, GOSSIP_EVERY};
use crate::{
    cluster_state::ClusterState,
    command::Command,
    message::{Heartbeat, Message, OperationId, Progress},
    notes::Note,
    query::QueryResult,
    request::Request,
};

/// The first of three members.
struct First {
    node: Dynamo,
    now: Instant,
    /// The cluster state that the node last wrote.
    stored: Option<Bytes>,
}

impl First {
    fn start(incarnation: u64, stored: Option<Bytes>) -> Self {
        let me = PeerId { node: NodeId(1), incarnation: Incarnation(incarnation) };
        let now = Instant(0);
        let members = (1..=3).map(|node| (NodeId(node), Member::default())).collect();
        let membership = Membership::of_voters(members);
        let boot = Boot {
            me,
            seed: 1,
            now,
            membership,
            base: EntryId::default(),
            entries: Vec::new(),
            applied: Index::default(),
            replicas: 3,
        };
        let mut first = Self { node: Dynamo::new(boot), now, stored: stored.clone() };
        let asked = first.handle(Input::Timeout);
        let [Effect::Query { id, .. }] = asked[..] else { panic!("it reads its tables") };
        first.handle(Input::Queried { id, result: QueryResult::ClusterState(stored).to_bytes() });
        first
    }

    fn handle(&mut self, input: Input<Message, Request>) -> Vec<Effect<Message>> {
        let mut effects = Vec::new();
        self.node.handle(self.now, input, &mut effects);
        for effect in &effects {
            let Effect::Apply { entries } = effect else { continue };
            if let Ok(Command::SetClusterState(it)) = Command::from_bytes(entries[0].data().clone())
            {
                self.stored = Some(it);
            }
        }
        effects
    }

    /// Completes the pending disk writes, and advances the time by one gossip round.
    fn tick(&mut self) -> Vec<Effect<Message>> {
        let through: PersistNumber = self.node.log.last_write();
        let mut effects = self.handle(Input::Durable { through });
        self.now = self.now.after(GOSSIP_EVERY);
        effects.extend(self.handle(Input::Timeout));
        effects
    }

    fn hear(&mut self, node: u64, incarnation: u64, notes: &[(Note, u64)]) -> Vec<Effect<Message>> {
        let node = NodeId(node);
        let incarnation = Incarnation(incarnation);
        let mut state = ClusterState::default();
        for (note, number) in notes {
            state.notes.raise(*note, *number);
        }
        let heartbeat = Heartbeat { node, incarnation, number: 1, progress: Progress::default() };
        let message = Message::Gossip(state, vec![heartbeat]);
        self.handle(Input::Message { from: PeerId { node, incarnation }, message })
    }
}

fn reads_10(node: u64, incarnation: u64) -> [(Note, u64); 1] {
    [(Note::Format(NodeId(node)), (incarnation << 16) | 10)]
}

#[test]
fn a_format_is_common_once_the_running_incarnations_of_all_members_read_it() {
    let mut first = First::start(1, None);
    first.hear(2, 1, &reads_10(2, 1));
    first.hear(3, 1, &[]);
    assert_eq!(first.node.common_format(), FormatVersion(9), "node 3 runs an earlier build");
    first.hear(2, 2, &[]);
    first.hear(3, 2, &reads_10(3, 2));
    assert_eq!(first.node.common_format(), FormatVersion(9), "node 2 has returned to one");
    first.hear(2, 3, &reads_10(2, 3));
    assert_eq!(first.node.common_format(), FormatVersion(10));
    first.tick();
    assert_eq!(First::start(2, first.stored).node.common_format(), FormatVersion(10));
}

fn sent(effects: &[Effect<Message>]) -> Vec<(u64, &'static str)> {
    let sends = effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, message, .. } => Some((to.0, message.name())),
        _ => None,
    });
    sends.filter(|(_, name)| *name != "Gossip").collect()
}

/// The highest checkpoint of the first node in the gossip among the effects.
fn announced(effects: &[Effect<Message>]) -> u64 {
    let checkpoints = effects.iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::Gossip(state, _), .. } => Some(state.notes.get(OWN)),
        _ => None,
    });
    checkpoints.max().expect("it sends gossip")
}

const OWN: Note = Note::Checkpoint(NodeId(1));

/// Runs a node among the others until it has announced a checkpoint.
fn run_to_checkpoint(first: &mut First) -> u64 {
    first.hear(2, 1, &[]);
    first.hear(3, 1, &[]);
    let before = announced(&first.tick());
    let after = announced(&first.tick());
    assert!(after > before, "a checkpoint is announced once it is durable, and not before");
    after
}

#[test]
fn a_node_that_has_lost_an_announced_checkpoint_stops_serving_and_says_so() {
    let mut first = First::start(1, None);
    run_to_checkpoint(&mut first);
    let copy = first.stored;
    let mut first = First::start(2, copy.clone());
    let notes = [(OWN, run_to_checkpoint(&mut first)), reads_10(2, 1)[0]];

    let mut crashed = First::start(3, first.stored);
    crashed.hear(2, 1, &notes);
    assert!(crashed.node.status().is_ready);

    let mut restored = First::start(2, copy.clone());
    assert_eq!(sent(&restored.hear(2, 1, &notes)), [(2, "OldCopy")]);
    assert_eq!(sent(&restored.hear(3, 1, &[])), [], "an earlier build cannot read the message");
    let status = restored.node.status();
    assert!(status.is_old_copy && !status.is_ready);

    let mut accepted = First::start(2, copy);
    accepted.node.accept_old_copy();
    accepted.hear(2, 1, &notes);
    assert!(accepted.node.status().is_ready);
}

#[test]
fn an_old_copy_confirmed_only_by_another_old_copy_stays_silent_and_does_not_catch_up() {
    let lost = run_to_checkpoint(&mut First::start(1, None));
    let mut stored = None;
    for incarnation in 1..5 {
        let mut restored = First::start(incarnation, stored);
        restored.hear(2, 1, &[]);
        let from = PeerId { node: NodeId(3), incarnation: Incarnation(1) };
        let message = Message::Store(OperationId(1), Vec::new());
        assert_eq!(sent(&restored.handle(Input::Message { from, message })), []);
        restored.tick();
        stored = restored.stored;
    }
    let mut restored = First::start(5, stored);
    restored.hear(3, 1, &[(OWN, lost)]);
    assert!(restored.node.status().is_old_copy);
}

#[test]
fn held_back_messages_are_sent_once_gossip_from_their_receiver_arrives() {
    let mut first = First::start(1, None);
    let from = PeerId { node: NodeId(3), incarnation: Incarnation(1) };
    let message = Message::Store(OperationId(1), Vec::new());
    assert_eq!(sent(&first.handle(Input::Message { from, message })), []);
    assert_eq!(sent(&first.hear(3, 1, &[])), [(3, "Stored")]);
}

#[test]
fn tombstones_are_only_given_up_once_all_members_have_stored_a_later_checkpoint() {
    let mut first = First::start(1, None);
    let earlier = run_to_checkpoint(&mut first);
    let responds = |first: &mut First, id, round| {
        let from = PeerId { node: NodeId(2), incarnation: Incarnation(1) };
        let message = Message::Review(OperationId(id), round, Vec::new());
        let effects = first.handle(Input::Message { from, message });
        effects.iter().any(|effect| matches!(effect, Effect::Query { .. }))
    };
    assert!(responds(&mut first, 1, None));
    first.tick();
    let later = announced(&first.tick());
    first.hear(2, 1, &[(OWN, later)]);
    first.hear(3, 1, &[(OWN, earlier)]);
    assert!(!responds(&mut first, 2, Some(OperationId(1))));
    first.hear(3, 1, &[(OWN, later)]);
    assert!(responds(&mut first, 2, Some(OperationId(1))));
}

#[test]
fn a_restored_folder_repeats_its_incarnation_but_not_its_actors() {
    let first_actor = |seed| {
        let me = PeerId { node: NodeId(1), incarnation: Incarnation(2) };
        let membership = Membership::of_voters([(me.node, Member::default())].into());
        Dynamo::new(Boot {
            me,
            seed,
            now: Instant(0),
            membership,
            base: EntryId::default(),
            entries: Vec::new(),
            applied: Index::default(),
            replicas: 1,
        })
        .next_actor()
    };
    assert!(first_actor(1).row.0.abs_diff(first_actor(2).row.0) > 1 << 20);
}
