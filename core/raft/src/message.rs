//! The messages that replicas send to each other.

use alloc::vec::Vec;

use kernel::{Bytes, Entry, EntryId, Incarnation, Index, Refusal, Term, Ticket};

use crate::request::Request;

/// A message with the sender's term. A receiver with an earlier term adopts it (§5.1), except for pre-votes, and for
/// votes while a leader is active.
///
/// A response names the incarnation that sent the request. Later incarnations of that replica ignore it (B8, B19).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender's term.
    pub term: Term,
    /// The content.
    pub body: MessageBody,
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageBody {
    /// Asks whether the receiver would vote for the sender in the next term. Changes nothing (thesis §9.6).
    PreVote {
        /// The end of the sender's log.
        last: EntryId,
    },
    /// The response to a pre-vote.
    PreVoteReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// The term of the request.
        request_term: Term,
        /// Whether the sender would vote for the candidate.
        granted: bool,
    },
    /// `RequestVote` (§5.2). Sent once the candidate's term, vote and log are durable.
    Vote {
        /// The end of the sender's log.
        last: EntryId,
        /// True if the leader requested this election to transfer leadership, so that an active leader is no reason to
        /// refuse (thesis §3.10).
        transfer: bool,
    },
    /// The response to a vote request. Sent once the vote is durable.
    VoteReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// Whether the candidate has the vote.
        granted: bool,
    },
    /// `AppendEntries` (§5.3). Without entries, it finds out where the logs agree.
    Append {
        /// The entry before the first one: the paper's `prevLogIndex` and `prevLogTerm`.
        previous: EntryId,
        /// Consecutive entries.
        entries: Vec<Entry>,
        /// The leader's commit index.
        commit: Index,
    },
    /// The response to an append. Sent once the entries are durable.
    AppendReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// Whether the entries were accepted.
        outcome: AppendOutcome,
    },
    /// Announces the leader. The responses confirm that it still leads (thesis §6.4).
    Heartbeat {
        /// The leader's commit index.
        commit: Index,
        /// The leader's number for the heartbeat, counted in each term.
        round: u64,
    },
    /// The response to a heartbeat. It is sent at once.
    HeartbeatReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// The round of the heartbeat.
        round: u64,
        /// The sender's log in memory is known to match the leader's up to this entry.
        received: Index,
        /// The last of these entries on the sender's disk, in case the response to an append was lost. 0 while a write
        /// is in flight.
        matched: Index,
    },
    /// Sends a new commit index at once.
    Commit {
        /// The leader's commit index.
        commit: Index,
    },
    /// Asks the receiver to start an election at once: a leadership transfer (thesis §3.10).
    TimeoutNow,
    /// Requests of the sender's clients, for the leader to append to its log.
    Forward {
        /// The incarnation of the leader that the requests are for. Later ones ignore them.
        to_incarnation: Incarnation,
        /// The sender's number for this message, to detect duplicates.
        number: u64,
        /// The requests.
        proposals: Vec<Proposal>,
    },
    /// The outcome of a forwarded request, if the receiver cannot learn it from the log.
    ForwardReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// The request's ticket at the receiver.
        ticket: Ticket,
        /// The outcome.
        outcome: ForwardOutcome,
    },
    /// Asks for the read index: how far must the sender have applied to read what is committed now? (thesis §6.4)
    ReadIndex {
        /// The sender's number for the request, never used twice.
        number: u64,
    },
    /// The response to a read index request.
    ReadIndexReply {
        /// The incarnation that sent the request.
        to_incarnation: Incarnation,
        /// The number of the request.
        number: u64,
        /// The read index.
        index: Index,
    },
    /// Tells the receiver that it lacks entries which it has acknowledged. The receiver's disk has lost data, so the
    /// receiver must stop, unless recovery has already marked the end of its log as uncertain (B15).
    Lost {
        /// The last entry that it acknowledged.
        acknowledged: Index,
    },
}

/// The result of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendOutcome {
    /// The receiver's log on disk matches the leader's up to this entry.
    Accepted {
        /// The entry.
        matched: Index,
    },
    /// The receiver's log does not contain the entry before the first one.
    Rejected {
        /// The index of that entry.
        previous: Index,
        /// The receiver's last entry that may match the leader's log: not after `previous`, and not of a later term.
        hint: EntryId,
        /// The end of the receiver's log.
        last: Index,
    },
}

/// A client request on its way to the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The request's ticket at the sender.
    pub ticket: Ticket,
    /// The request.
    pub request: Request,
    /// The time of day when it was made, in milliseconds since 1970.
    pub wall_ms: u64,
}

/// The outcome of a forwarded request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ForwardOutcome {
    /// The request was executed. Contains the response.
    Done(Bytes),
    /// The request was not executed.
    Refused(Refusal),
    /// The request may or may not have been executed.
    Unknown,
}
