//! Linearizable reads that skip the log: read index (thesis §6.4).
//!
//! A leader records its commit index, then sends one heartbeat for all waiting reads. Once a quorum has answered it,
//! the replica still leads, and the reads can be served at that index. Other members request the index from the leader,
//! with one request at a time for all their waiting reads. Each request has a new number (B42).
//!
//! A request that is not answered in time is repeated, together with the reads that have arrived since. A read can use
//! the response to any request that was sent after it arrived. So if a round trip takes longer than the time between
//! two requests, reads are only slower.

use alloc::{collections::VecDeque, vec::Vec};

use kernel::{Effect, Index, Instant, NodeId, PeerId, Ticket};

use crate::{
    image::image,
    message::MessageBody,
    node::{Raft, RoleState},
    quorum,
};

/// The most read batches that wait for heartbeat responses at a time.
const READ_BATCHES_MAX: usize = 4;

/// Reads that wait for a confirmed index.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingReads {
    waiting: VecDeque<PendingRead>,
    /// At a leader: reads that wait for the responses to a heartbeat.
    batches: VecDeque<ReadBatch>,
    /// At another member: reads that wait for the leader's response, grouped by the first request that was sent after
    /// they arrived; oldest first.
    requests: VecDeque<ReadIndexRequest>,
    /// The number of the last request.
    request_count: u64,
    retry_at: Option<Instant>,
}

/// A read, or all waiting reads of another member.
#[derive(Clone, Copy, Debug)]
enum PendingRead {
    /// A read by a client of this process.
    Local(Ticket),
    /// All reads that wait at another member.
    Remote { peer: PeerId, number: u64 },
}

#[derive(Clone, Debug)]
struct ReadBatch {
    number: u64,
    index: Index,
    /// The entry that the reads must wait for to see an up-to-date time (`clock.rs`). It may not be committed yet.
    time_index: Index,
    reads: Vec<PendingRead>,
}

/// Reads that arrived before request `number` was sent, and after the one before it.
#[derive(Clone, Debug)]
struct ReadIndexRequest {
    number: u64,
    tickets: Vec<Ticket>,
}

impl PendingReads {
    pub(crate) fn push(&mut self, ticket: Ticket) {
        self.waiting.push_back(PendingRead::Local(ticket));
    }

    /// True if no read waits for the next batch.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// When the request is repeated, unless the leader has responded by then.
    pub(crate) const fn retry_at(&self) -> Option<Instant> {
        self.retry_at
    }

    /// Puts all reads of this process back into the queue. Other members send their requests again.
    fn requeue_all(&mut self) {
        self.retry_at = None;
        let requests = core::mem::take(&mut self.requests);
        let requests = requests.into_iter().flat_map(|request| request.tickets);
        let batches = core::mem::take(&mut self.batches);
        let in_batches =
            batches.into_iter().flat_map(|batch| batch.reads).filter_map(PendingRead::local_ticket);
        let waiting =
            core::mem::take(&mut self.waiting).into_iter().filter_map(PendingRead::local_ticket);
        self.waiting = requests.chain(in_batches).chain(waiting).map(PendingRead::Local).collect();
    }

    /// Takes the batches whose heartbeat round `is_confirmed`, and which need no entry after `through`.
    fn take_confirmed(
        &mut self,
        is_confirmed: impl Fn(u64) -> bool,
        through: Index,
    ) -> Vec<ReadBatch> {
        let mut done = Vec::new();
        let is_ready =
            |batch: &mut ReadBatch| is_confirmed(batch.number) && batch.time_index <= through;
        while let Some(batch) = self.batches.pop_front_if(is_ready) {
            let is_later =
                |next: &ReadBatch| next.number > batch.number && next.index >= batch.index;
            assert!(
                self.batches.front().is_none_or(is_later),
                "each read batch has a later heartbeat and no earlier index"
            );
            done.push(batch);
        }
        done
    }
}

impl PendingRead {
    const fn local_ticket(self) -> Option<Ticket> {
        match self {
            Self::Local(ticket) => Some(ticket),
            Self::Remote { .. } => None,
        }
    }
}

impl Raft {
    /// Starts all reads again, because another leader may be elected now.
    pub(crate) fn on_leader_change(&mut self) {
        self.reads.requeue_all();
        self.schedule_work();
    }

    /// Starts the next batch of waiting reads.
    pub(crate) fn confirm_reads(&mut self) {
        if self.reads.batches.front().is_some_and(|batch| batch.time_index > batch.index) {
            self.finish_reads();
        }
        let tickets = &self.tickets;
        self.reads
            .waiting
            .retain(|read| read.local_ticket().is_none_or(|ticket| tickets.contains(ticket)));
        if self.reads.waiting.is_empty() {
            return;
        }
        match &self.role_state {
            RoleState::Leader(_) => self.start_read_batch(),
            RoleState::Follower(follower_state) => {
                // One request at a time: reads that arrive meanwhile share the next one.
                if let Some(leader) = follower_state.leader
                    && self.reads.requests.is_empty()
                {
                    self.send_read_index(leader.node);
                }
            }
            _ => {}
        }
    }

    /// Starts a batch of reads at the current commit index. Before the first commit of its term, a leader does not know
    /// which entries are committed, and reads wait (B42).
    fn start_read_batch(&mut self) {
        let knows_commit = self.log.term_at(self.hard_state.commit) == Some(self.hard_state.term);
        if !knows_commit || self.reads.batches.len() >= READ_BATCHES_MAX {
            return;
        }
        let Some(time_index) = self.prepare_time_for_reads() else {
            return;
        };
        let index = self.hard_state.commit;
        let reads = core::mem::take(&mut self.reads.waiting).into_iter().collect();
        let number = self.send_heartbeats();
        self.reads.batches.push_back(ReadBatch { number, index, time_index, reads });
        self.finish_reads();
    }

    /// Serves the reads of all batches that a quorum has confirmed.
    pub(crate) fn finish_reads(&mut self) {
        let RoleState::Leader(leader_state) = &self.role_state else {
            return;
        };
        let me = self.me.node;
        let membership = self.history.current();
        let has_answered = |node: NodeId, number: u64| {
            let round = leader_state.peers.get(&node).map(|progress| progress.answered_round);
            node == me || round.is_some_and(|round| round >= number)
        };
        let is_confirmed =
            |number| quorum::has_quorum(membership, |node| has_answered(node, number));
        let commit = self.hard_state.commit;
        let through = if self.lacks_space_for_ticks() { self.log.last().index } else { commit };
        let confirmed = self.reads.take_confirmed(is_confirmed, through);
        if !confirmed.is_empty() && !self.reads.waiting.is_empty() {
            // There is room for another batch now.
            self.is_work_scheduled = true;
        }
        for batch in confirmed {
            assert!(batch.index <= self.hard_state.commit, "a read index is committed");
            for read in batch.reads {
                self.finish_read(read, batch.time_index.clamp(batch.index, commit));
            }
        }
    }

    fn finish_read(&mut self, read: PendingRead, index: Index) {
        match read {
            PendingRead::Local(ticket) => {
                if self.tickets.end(ticket).is_some() {
                    self.emit(Effect::ReadReady { ticket, index });
                }
            }
            PendingRead::Remote { peer, number } => {
                let body =
                    MessageBody::ReadIndexReply { to_incarnation: peer.incarnation, number, index };
                self.send(peer.node, body);
            }
        }
    }

    /// Requests a read index for the waiting reads. The response also serves the reads of earlier requests.
    fn send_read_index(&mut self, leader: NodeId) {
        assert!(self.reads.batches.is_empty(), "read batches end with the leadership");
        let waiting = core::mem::take(&mut self.reads.waiting);
        let tickets: Vec<Ticket> =
            waiting.into_iter().filter_map(PendingRead::local_ticket).collect();
        self.reads.request_count += 1;
        let number = self.reads.request_count;
        if !tickets.is_empty() {
            self.reads.requests.push_back(ReadIndexRequest { number, tickets });
        }
        self.reads.retry_at = Some(self.now.after(self.config.election_timeout_min));
        self.send(leader, MessageBody::ReadIndex { number });
    }

    /// Repeats a request whose response is late. Responses to earlier requests still count.
    pub(crate) fn retry_read_index(&mut self) {
        if self.reads.retry_at.is_none_or(|at| at > self.now) {
            return;
        }
        self.reads.retry_at = None;
        let tickets = &self.tickets;
        self.reads.requests.retain_mut(|request| {
            request.tickets.retain(|ticket| tickets.contains(*ticket));
            !request.tickets.is_empty()
        });
        match self.leader() {
            Some(leader) if !self.reads.requests.is_empty() => self.send_read_index(leader),
            _ => self.schedule_work(),
        }
    }

    /// Handles another member's request for a read index.
    pub(crate) fn on_read_index(&mut self, peer: PeerId, number: u64) {
        if matches!(self.role_state, RoleState::Leader(_)) {
            self.reads.waiting.push_back(PendingRead::Remote { peer, number });
            self.schedule_work();
        }
    }

    /// Serves the reads that the leader's read index confirms.
    pub(crate) fn on_read_index_reply(&mut self, number: u64, index: Index) {
        // Reads of later requests arrived after this one was sent, and wait for their own response (B42).
        while let Some(request) = self.reads.requests.pop_front_if(|first| first.number <= number) {
            for ticket in request.tickets {
                self.finish_read(PendingRead::Local(ticket), index);
            }
        }
        if self.reads.requests.is_empty() {
            self.reads.retry_at = None;
            if !self.reads.is_empty() {
                self.schedule_work();
            }
        }
    }
}

image!(struct PendingReads { waiting, batches, requests, request_count, retry_at });

image!(enum PendingRead {
    0 => Local(ticket),
    1 => Remote { peer, number },
});

image!(struct ReadBatch { number, index, time_index, reads });

image!(struct ReadIndexRequest { number, tickets });
