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
    message::{Heartbeat, Message, Progress},
    notes::Note,
    query::QueryResult,
    request::Request,
};

/// The first of three members.
struct First {
    node: Dynamo,
    now: Instant,
    /// What it has last written about the cluster.
    stored: Option<Bytes>,
}

impl First {
    fn start(incarnation: u64, stored: Option<Bytes>) -> Self {
        let me = PeerId { node: NodeId(1), incarnation: Incarnation(incarnation) };
        let (now, base, applied) = (Instant(0), EntryId::default(), Index::default());
        let members = (1..=3).map(|node| (NodeId(node), Member::default())).collect();
        let membership = Membership::of_voters(members);
        let boot =
            Boot { me, seed: 1, now, membership, base, entries: Vec::new(), applied, replicas: 3 };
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

    /// Lets the disk finish, and the time of one round of gossip pass.
    fn tick(&mut self) -> Vec<Effect<Message>> {
        let through: PersistNumber = self.node.log.last_write();
        let mut effects = self.handle(Input::Durable { through });
        self.now = self.now.after(GOSSIP_EVERY);
        effects.extend(self.handle(Input::Timeout));
        effects
    }

    fn hear(
        &mut self,
        (node, incarnation): (u64, u64),
        notes: &[(Note, u64)],
    ) -> Vec<Effect<Message>> {
        let (node, incarnation) = (NodeId(node), Incarnation(incarnation));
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
    first.hear((2, 1), &reads_10(2, 1));
    first.hear((3, 1), &[]);
    assert_eq!(first.node.common_format(), FormatVersion(9), "node 3 runs an earlier build");
    first.hear((2, 2), &[]);
    first.hear((3, 2), &reads_10(3, 2));
    assert_eq!(first.node.common_format(), FormatVersion(9), "node 2 has returned to one");
    first.hear((2, 3), &reads_10(2, 3));
    assert_eq!(first.node.common_format(), FormatVersion(10));
    first.tick();
    assert_eq!(First::start(2, first.stored).node.common_format(), FormatVersion(10));
}
