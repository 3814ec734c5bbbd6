//! Numbers the members from 1. Their ids can have 20 digits, which nobody could tell apart on the page.

use std::collections::BTreeMap;

use kernel::{Effect, Input, NodeId, PeerId};
use raft::{Message, Request, VoteDecision};

use crate::observed_cluster::{HandledInput, ReplicaState};

/// The smallest id that is replaced in texts. Smaller ids could be confused with other numbers, and are short enough
/// anyway.
const LONG_ID: u64 = 1_000_000;

/// The number of each member.
#[derive(Clone, Debug)]
pub(super) struct MemberNumbers(BTreeMap<NodeId, NodeId>);

impl MemberNumbers {
    /// Numbers the members in the order of their names: `node2` comes before `node10`.
    pub(super) fn new(names: &BTreeMap<NodeId, String>) -> Self {
        let mut ids: Vec<NodeId> = names.keys().copied().collect();
        ids.sort_by_key(|id| (names[id].is_empty(), names[id].len(), &names[id], *id));
        Self(ids.into_iter().zip((1..).map(NodeId)).collect())
    }

    /// The number of a member.
    pub(super) fn of(&self, id: NodeId) -> NodeId {
        *self.0.get(&id).expect("every node that sends or receives a message has a number")
    }

    pub(super) fn peer(&self, peer: PeerId) -> PeerId {
        PeerId { node: self.of(peer.node), ..peer }
    }

    /// Replaces the ids in a text.
    pub(super) fn in_text(&self, text: String) -> String {
        let long_ids = self.0.iter().filter(|(id, _)| id.0 >= LONG_ID);
        long_ids.fold(text, |text, (id, number)| {
            let id = id.to_string();
            if text.contains(&id) { text.replace(&id, &number.to_string()) } else { text }
        })
    }

    /// Replaces the ids that explanations contain.
    pub(super) fn in_handled_input(&self, handled: &mut HandledInput) {
        self.in_state(&mut handled.before);
        self.in_state(&mut handled.after);
        self.in_input(&mut handled.input);
        for effect in &mut handled.effects {
            match effect {
                Effect::Send { to, .. } | Effect::SendSnapshot { to } => *to = self.of(*to),
                _ => {}
            }
        }
        if let Some(VoteDecision::AlreadyVoted(vote)) = &mut handled.vote_decision {
            *vote = self.of(*vote);
        }
    }

    pub(super) fn in_state(&self, state: &mut ReplicaState) {
        state.me = self.peer(state.me);
        state.vote = state.vote.map(|vote| self.of(vote));
        state.leader = state.leader.map(|leader| self.of(leader));
        let progress = std::mem::take(&mut state.progress).into_iter();
        state.progress = progress.map(|(peer, status)| (self.of(peer), status)).collect();
    }

    fn in_input(&self, input: &mut Input<Message, Request>) {
        match input {
            Input::Message { from, .. } => *from = self.peer(*from),
            Input::Unreachable { peer } => *peer = self.of(*peer),
            Input::SnapshotSent { to, .. } => *to = self.of(*to),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeMap, MemberNumbers, NodeId};

    #[test]
    fn members_are_numbered_by_their_names() {
        let names = [(7_000_000_000, "node10"), (9_000_000_000, "node2"), (8_000_000_000, "")];
        let names: BTreeMap<NodeId, String> =
            names.into_iter().map(|(id, name)| (NodeId(id), name.to_owned())).collect();
        let numbers = MemberNumbers::new(&names);
        let expected = [(9_000_000_000, 1), (7_000_000_000, 2), (8_000_000_000, 3)];
        for (id, number) in expected {
            assert_eq!(numbers.of(NodeId(id)), NodeId(number));
        }
        let text = "9000000000 ← 7000000000 Vote@3".to_owned();
        assert_eq!(numbers.in_text(text), "1 ← 2 Vote@3");
    }
}
