//! [`Replica`]: the Raft node of the servers, started from the state of a problem, with a disk that writes at once.

use std::time::Duration;

use kernel::{
    Bytes, ClusterTime, Effect, Entry, EntryHead, EntryId, EntryKind, HardState, Incarnation,
    Index, Input, Instant, Lineage, Member, Membership, Node, NodeId, PeerId, Record, Term, Ticket,
};
use raft::{AppendOutcome, Boot, Config, Message, MessageBody, Raft, Request, VoteDecision};

use super::{Append, NODES, NodeState};

const INCARNATION: Incarnation = Incarnation(1);

pub(crate) struct Replica {
    node: usize,
    raft: Raft,
    now: Instant,
    /// The terms of the entries on its disk.
    log: Vec<usize>,
}

impl Replica {
    /// A follower.
    pub(crate) fn start(node: usize, state: &NodeState) -> Self {
        let members = (0..NODES).map(|member| (peer(member).node, Member::default()));
        let commit = Index(state.commit as u64);
        let boot = Boot {
            me: peer(node),
            seed: 0,
            hard_state: HardState { term: Term(state.term as u64), vote: None, commit },
            base: EntryId::default(),
            base_cluster_time: ClusterTime::default(),
            membership: Membership::of_voters(members.collect()),
            entries: entries(0, &state.log),
            applied: commit,
            lineage: Lineage::default(),
            uncertain_until: None,
        };
        let now = Instant::default();
        Self { node, raft: Raft::new(Config::default(), boot, now), now, log: state.log.clone() }
    }

    /// A leader that has been elected and has appended the entries of its term, but has no acknowledgement yet.
    pub(crate) fn lead(node: usize, state: &NodeState) -> Self {
        let log: Vec<usize> = state.log.iter().copied().filter(|term| *term < state.term).collect();
        let former_term = state.term - 1;
        let mut replica =
            Self::start(node, &NodeState { term: former_term, log, commit: state.commit });
        replica.now =
            replica.now.after(Config::default().election_timeout_max + Duration::from_millis(1));
        replica.handle(Input::Timeout);
        let request_term = Term(former_term as u64);
        let pre_vote =
            MessageBody::PreVoteReply { to_incarnation: INCARNATION, request_term, granted: true };
        let vote = MessageBody::VoteReply { to_incarnation: INCARNATION, granted: true };
        for (term, body) in [(former_term, pre_vote), (state.term, vote)] {
            for voter in [node + 1, node + 2] {
                replica.deliver(voter % NODES, term, body.clone());
            }
        }
        // The first entry of the term is the leader's no-op, and clients cause the others.
        for index in replica.log.len()..state.log.len() {
            let request = Request::Command { data: Bytes::new(), session: None };
            replica.handle(Input::Request { ticket: Ticket(index as u64), request, wall_ms: 0 });
        }
        replica.handle(Input::Timeout);
        assert_eq!(replica.log, state.log, "the leader has appended the entries of its term");
        replica
    }

    pub(crate) fn state(&self) -> NodeState {
        let status = self.raft.status();
        NodeState {
            term: small(status.term.0),
            log: self.log.clone(),
            commit: small(status.commit.0),
        }
    }

    /// Its decision on a candidate that asks for its vote in a new term.
    pub(crate) fn vote_on(&self, candidate: usize, state: &NodeState) -> VoteDecision {
        let body = MessageBody::Vote {
            last: entry_id(state.log.len(), state.last_term()),
            transfer: false,
        };
        let term = self.raft.status().term.max(Term(state.term as u64)).next();
        let decision = self.raft.vote_decision(self.now, peer(candidate), &Message { term, body });
        decision.expect("the message asks for a vote")
    }

    pub(crate) fn receive(&mut self, append: &Append) {
        let body = MessageBody::Append {
            previous: entry_id(append.previous_index, append.previous_term),
            entries: entries(append.previous_index, &append.entries),
            commit: Index(append.commit as u64),
        };
        self.deliver(append.from, append.term, body);
    }

    /// Tells a leader how far each follower's log matches its own.
    pub(crate) fn acknowledge(&mut self, matched: [usize; NODES]) {
        let NodeState { term, .. } = self.state();
        for (follower, index) in matched.into_iter().enumerate() {
            if follower != self.node {
                let outcome = AppendOutcome::Accepted { matched: Index(index as u64) };
                self.deliver(
                    follower,
                    term,
                    MessageBody::AppendReply { to_incarnation: INCARNATION, outcome },
                );
            }
        }
    }

    fn deliver(&mut self, from: usize, term: usize, body: MessageBody) {
        let message = Message { term: Term(term as u64), body };
        self.handle(Input::Message { from: peer(from), message });
    }

    /// Handles an input, and carries out the writes that it causes. Messages are dropped.
    fn handle(&mut self, input: Input<Message, Request>) {
        let mut effects = Vec::new();
        self.raft.handle(self.now, input, &mut effects);
        let mut last_write = None;
        for effect in effects {
            let Effect::Persist { number, records } = effect else { continue };
            last_write = Some(number);
            for record in records {
                match record {
                    Record::Truncate(from) => self.log.truncate(small(from.0) - 1),
                    Record::Entries(entries) => {
                        self.log.extend(entries.iter().map(|entry| small(entry.term().0)));
                    }
                    _ => {}
                }
            }
        }
        if let Some(through) = last_write {
            self.handle(Input::Durable { through });
        }
    }
}

fn small(number: u64) -> usize {
    usize::try_from(number).expect("the numbers of a problem are small")
}

const fn peer(node: usize) -> PeerId {
    PeerId { node: NodeId(node as u64 + 1), incarnation: INCARNATION }
}

const fn entry_id(index: usize, term: usize) -> EntryId {
    EntryId::new(Term(term as u64), Index(index as u64))
}

/// Entries of these terms, which follow an index.
fn entries(previous_index: usize, terms: &[usize]) -> Vec<Entry> {
    let entry = |(index, term): (usize, &usize)| {
        let head = EntryHead {
            id: entry_id(index, *term),
            kind: EntryKind::Command,
            cluster_time: ClusterTime::default(),
            wall_ms: 0,
            origin: None,
            session: None,
        };
        Entry::new(head, &[])
    };
    (previous_index + 1..).zip(terms).map(entry).collect()
}
