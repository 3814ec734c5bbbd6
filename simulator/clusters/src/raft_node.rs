//! [`RaftNode`]: a node of a simulated cluster, with or without a known bug in Raft.

use kernel::{Bytes, DiskSpace, Effects, Entry, Index, Input, Instant, Node, NodeId, PeerId};
use mutants::{Mutant, raft::Raft as MutatedRaft};
use raft::{Boot, Config, Message, Raft, Request, Status, StepDownReason, VoteDecision};

/// The production Raft node, or a copy of it with a mutant. Both use the same messages.
#[derive(Clone, Debug)]
pub enum RaftNode {
    /// The production node.
    Correct(Raft),
    /// The mutated copy of the node, and its bug.
    Mutated(MutatedRaft, &'static Mutant),
}

/// Calls a method of either node. The mutant is active only during the call.
macro_rules! call {
    ($node:expr, $raft:ident => $call:expr) => {
        match $node {
            RaftNode::Correct($raft) => $call,
            RaftNode::Mutated($raft, mutant) => mutant.run(|| $call),
        }
    };
}

impl RaftNode {
    pub(crate) fn new(
        config: Config,
        boot: Boot,
        now: Instant,
        mutant: Option<&'static Mutant>,
    ) -> Self {
        match mutant {
            None => Self::Correct(Raft::new(config, boot, now)),
            Some(mutant) => {
                Self::Mutated(mutant.run(|| MutatedRaft::new(config, boot, now)), mutant)
            }
        }
    }

    /// How the node should respond to `message` at `now`. A mutant may respond differently. `None` if the message is
    /// not a vote or pre-vote request.
    #[must_use]
    pub fn vote_decision(
        &self,
        now: Instant,
        from: PeerId,
        message: &Message,
    ) -> Option<VoteDecision> {
        call!(self, raft => raft.vote_decision(now, from, message))
    }

    /// Why the leader should step down at `now`. A mutant may fail to step down. `None` if there is no reason to, or if
    /// the node is not the leader.
    #[must_use]
    pub fn step_down_reason(&self, now: Instant) -> Option<StepDownReason> {
        call!(self, raft => raft.step_down_reason(now))
    }

    /// The last entry that is stored on a quorum but is not committed, because it is from an earlier term.
    #[must_use]
    pub fn uncommitted_quorum_index(&self) -> Option<Index> {
        call!(self, raft => raft.uncommitted_quorum_index())
    }

    /// When the election timeout expires, unless a leader is heard from before.
    #[must_use]
    pub fn election_timeout_at(&self) -> Instant {
        call!(self, raft => raft.election_timeout_at())
    }

    /// The last entries of the log that are in memory, at most `count`.
    #[must_use]
    pub fn last_entries(&self, count: usize) -> Vec<Entry> {
        call!(self, raft => raft.last_entries(count))
    }

    /// The candidate that the node has voted for in its term.
    #[must_use]
    pub fn vote(&self) -> Option<NodeId> {
        call!(self, raft => raft.vote())
    }
}

impl Node for RaftNode {
    type Message = Message;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        call!(self, raft => raft.handle(now, input, effects));
    }

    fn deadline(&self) -> Option<Instant> {
        call!(self, raft => raft.deadline())
    }

    fn status(&self) -> Status {
        call!(self, raft => raft.status())
    }

    fn check(&self) {
        call!(self, raft => raft.check());
    }

    fn limited_command<'a>(&self, request: &'a Request) -> Option<(DiskSpace, &'a Bytes)> {
        call!(self, raft => raft.limited_command(request))
    }
}
