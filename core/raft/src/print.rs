//! Inputs, messages and effects as short lines of text, for golden scripts and the traces of the simulator.
//!
//! ```text
//! 2 ← 1 Append@4 after 2@2 [3@4:noop] commit 0        an input: node, sender, message     Printer::input
//!   writes #4: 3@4:noop                               an effect of it                     Printer::effect
//!   → 1 AppendReply@4 matched 3 (waits for #4)             one that waits for write 4
//!   ⇨ follower of 1 in term 4                         the new role
//! ```
//! `3@4:noop` is the entry at index 3 of term 4; `#4` is the number of a write; `t7` is a request's ticket.

use alloc::{borrow::ToOwned, format, string::String, vec::Vec};

use kernel::{
    DiskSpace, Effect, Entry, EntryKind, FetchOutcome, HardState, Incarnation, Input,
    LogDiskStatus, Membership, NodeId, PersistNumber, Record, Role, Wire,
};

use crate::{
    message::{AppendOutcome, ForwardOutcome, Message, MessageBody, Proposal},
    request::{MembershipChange, Request},
};

/// Prints the inputs and effects of a replica.
#[derive(Clone, Copy, Debug)]
pub struct Printer {
    /// Describes a command from its bytes, which Raft does not understand. Without spaces, a list of entries reads
    /// better.
    pub command: fn(&[u8]) -> String,
}

/// A label for a command of which only the bytes are known: its data up to the padding.
#[must_use]
pub fn command_label(data: &[u8]) -> String {
    let label = data.split(|byte| *byte == 0).next().unwrap_or_default();
    let label: String = String::from_utf8_lossy(label).chars().take(12).collect();
    match data.len() {
        0..=12 => label,
        length @ 13..1024 => format!("{label}...({length} bytes)"),
        length => format!("{label}({} KiB)", length / 1024),
    }
}

/// Prints each item, with spaces between them.
#[must_use]
pub fn join_items<T>(items: impl IntoIterator<Item = T>, print: impl Fn(T) -> String) -> String {
    items.into_iter().map(print).collect::<Vec<_>>().join(" ")
}

/// The voters and learners: `voters 1 2 3, learners 4`.
#[must_use]
pub fn describe_membership(membership: &Membership) -> String {
    let set =
        |nodes: &mut dyn Iterator<Item = &NodeId>| join_items(nodes, |node| format!("{node}"));
    if membership.members.is_empty() {
        return "none".into();
    }
    let mut text = format!("voters {}", set(&mut membership.voters.iter()));
    if membership.is_joint() {
        text += &format!(" and {}", set(&mut membership.outgoing.iter()));
    }
    if !membership.learners.is_empty() {
        text += &format!(", learners {}", set(&mut membership.learners.iter()));
    }
    text
}

/// The name of a message's kind, which scripts use to select messages.
#[must_use]
pub const fn message_kind(message: &Message) -> &'static str {
    match message.body {
        MessageBody::PreVote { .. } => "PreVote",
        MessageBody::PreVoteReply { .. } => "PreVoteReply",
        MessageBody::Vote { .. } => "Vote",
        MessageBody::VoteReply { .. } => "VoteReply",
        MessageBody::Append { .. } => "Append",
        MessageBody::AppendReply { .. } => "AppendReply",
        MessageBody::Heartbeat { .. } => "Heartbeat",
        MessageBody::HeartbeatReply { .. } => "HeartbeatReply",
        MessageBody::Commit { .. } => "Commit",
        MessageBody::TimeoutNow => "TimeoutNow",
        MessageBody::Forward { .. } => "Forward",
        MessageBody::ForwardReply { .. } => "ForwardReply",
        MessageBody::ReadIndex { .. } => "ReadIndex",
        MessageBody::ReadIndexReply { .. } => "ReadIndexReply",
        MessageBody::Lost { .. } => "Lost",
    }
}

impl Printer {
    /// Index, term and content of an entry: `3@2:put`.
    #[must_use]
    pub fn entry(&self, entry: &Entry) -> String {
        let content = match entry.kind() {
            EntryKind::Noop => "noop".into(),
            EntryKind::Command => (self.command)(entry.data()),
            EntryKind::Tick if entry.data().is_empty() => "tick".into(),
            EntryKind::Tick => "limits".into(),
            EntryKind::Format => "format".into(),
            EntryKind::Configuration => Membership::from_bytes(entry.data().clone()).map_or_else(
                |malformed| format!("{malformed}"),
                |next| format!("({})", describe_membership(&next)),
            ),
        };
        format!("{}:{content}", entry.id())
    }

    /// Entries, with spaces between them.
    #[must_use]
    pub fn entries(&self, entries: &[Entry]) -> String {
        join_items(entries, |entry| self.entry(entry))
    }

    /// Kind, term and content of a message: `Heartbeat@2 round 1 commit 3`.
    #[must_use]
    pub fn message(&self, message: &Message) -> String {
        let details = match &message.body {
            MessageBody::Append { previous, entries, commit } => {
                format!("after {previous} [{}] commit {commit}", self.entries(entries))
            }
            MessageBody::Forward { to_incarnation, number, proposals } => {
                let proposals = join_items(proposals, |proposal| self.proposal(proposal));
                format!("number {number} [{proposals}]{}", to_incarnation_suffix(*to_incarnation))
            }
            body => body_details(body),
        };
        format!("{}@{} {details}", message_kind(message), message.term).trim_end().into()
    }

    fn proposal(&self, proposal: &Proposal) -> String {
        let description = match &proposal.request {
            Request::ChangeMembership(_) => "change".into(),
            Request::Transfer { .. } => "transfer".into(),
            request => self.request(request),
        };
        format!("t{}:{description}", proposal.ticket)
    }

    /// A client request.
    #[must_use]
    pub fn request(&self, request: &Request) -> String {
        match request {
            Request::Command { data, session } => {
                let session = session.map_or_else(String::new, |session| {
                    format!("(client {} serial {})", session.client, session.serial)
                });
                format!("{}{session}", (self.command)(data))
            }
            Request::Read => "read".into(),
            Request::ChangeMembership(change) => describe_change(change),
            Request::Transfer { to: None } => "transfer".into(),
            Request::Transfer { to: Some(to) } => format!("transfer to {to}"),
            Request::AnnounceFormat(format) => format!("format {format}"),
            Request::MatchIndexes => "match-indexes".into(),
            Request::ReadStall => "read-stall".into(),
        }
    }

    /// A record of the log.
    #[must_use]
    pub fn record(&self, record: &Record) -> String {
        match record {
            Record::Entries(appended) => self.entries(appended),
            Record::HardState(HardState { term, vote, commit }) => {
                let vote = vote.map_or_else(|| "none".into(), |node| format!("{node}"));
                format!("term {term} vote {vote} commit {commit}")
            }
            Record::Truncate(from) => format!("truncate from {from}"),
            Record::Compact { through, membership, .. } => {
                format!("compact through {through} ({})", describe_membership(membership))
            }
            Record::Snapshot { meta, generation } => {
                let members = describe_membership(&meta.membership);
                format!("snapshot {} generation {generation} ({members})", meta.last)
            }
        }
    }

    /// An input of `node`. Its effects follow on the next lines.
    #[must_use]
    pub fn input(&self, node: NodeId, input: &Input<Message, Request>) -> String {
        match input {
            Input::Message { from, message } => {
                format!("{node} ← {} {}", from.node, self.message(message))
            }
            Input::Request { ticket, request, .. } => {
                format!("{node} ← client t{ticket}:{}", self.request(request))
            }
            Input::Timeout => format!("{node} timeout"),
            Input::Durable { through } => format!("{node} durable #{through}"),
            Input::DiskStatus(fault) => format!("{node} disk {}", disk_status_name(*fault)),
            Input::Applied { index, durable, .. } => {
                format!("{node} applied through {index}, durable tables through {durable}")
            }
            Input::Fetched { outcome, .. } => format!("{node} {}", self.fetch_outcome(outcome)),
            Input::SnapshotReady { meta, .. } => {
                format!("{node} has received snapshot {}", meta.last)
            }
            Input::SnapshotSent { to, delivered } => {
                let outcome = if delivered.is_some() { "delivered" } else { "failed" };
                format!("{node} → {to} snapshot {outcome}")
            }
            Input::SnapshotInstalled { index } => {
                format!("{node} has installed the snapshot through {index}")
            }
            Input::WallClock { .. } => format!("{node} reads its wall clock"),
            Input::Unreachable { peer } => format!("{node} cannot reach {peer}"),
            Input::Queried { id, .. } => format!("{node} has the result of query {}", id.0),
        }
    }

    /// An effect, without the bytes that it carries. `finished` is the last durable write: a message that waits for a
    /// later one is marked.
    #[must_use]
    pub fn effect(&self, effect: &Effect<Message>, finished: PersistNumber) -> String {
        match effect {
            Effect::Persist { number, records } => {
                let records =
                    records.iter().map(|record| self.record(record)).collect::<Vec<_>>().join("; ");
                let records = if records.is_empty() { "nothing" } else { &records };
                format!("writes #{number}: {records}")
            }
            Effect::Send { to, message, after } => {
                let is_waiting = *after > finished;
                let gate =
                    if is_waiting { format!(" (waits for #{after})") } else { String::new() };
                format!("→ {to} {}{gate}", self.message(message))
            }
            Effect::Apply { entries } => format!("applies {}", self.entries(entries)),
            Effect::AllowFlush { through } => format!("may flush through {through}"),
            Effect::Response { ticket, .. } => format!("t{ticket} done"),
            Effect::Refused { ticket, refusal } => format!("t{ticket} refused: {refusal}"),
            Effect::Unknown { ticket } => format!("t{ticket} unknown"),
            Effect::ReadReady { ticket, index } => format!("t{ticket} reads at {index}"),
            Effect::Fetch { first, last, .. } => format!("fetches {first} to {last}"),
            Effect::Query { id, .. } => format!("sends query {} to its tables", id.0),
            Effect::SendSnapshot { to } => format!("streams a snapshot to {to}"),
            Effect::InstallSnapshot { meta, generation } => {
                format!("installs snapshot {} generation {generation}", meta.last)
            }
            Effect::MembershipChanged(membership) => {
                format!("members: {}", describe_membership(membership))
            }
            Effect::Role { role, term, leader } => role_line(*role, term.0, *leader),
            Effect::Stop(fault) => format!("stops: {fault}"),
        }
    }

    /// The result of reading entries back from the log.
    #[must_use]
    pub fn fetch_outcome(&self, outcome: &FetchOutcome) -> String {
        match outcome {
            FetchOutcome::Entries(read) => format!("reads back {}", self.entries(read)),
            FetchOutcome::Compacted => "cannot read back: compacted".into(),
            FetchOutcome::Failed => "cannot read back: disk error".into(),
        }
    }
}

/// The fields of a message that carries neither entries nor requests.
fn body_details(body: &MessageBody) -> String {
    match body {
        MessageBody::PreVote { last } => format!("last {last}"),
        MessageBody::PreVoteReply { to_incarnation, request_term, granted } => {
            format!(
                "{} (request term {request_term}){}",
                vote_result(*granted),
                to_incarnation_suffix(*to_incarnation)
            )
        }
        MessageBody::Vote { last, transfer } => {
            format!("last {last}{}", if *transfer { " transfer" } else { "" })
        }
        MessageBody::VoteReply { to_incarnation, granted } => {
            format!("{}{}", vote_result(*granted), to_incarnation_suffix(*to_incarnation))
        }
        MessageBody::AppendReply { to_incarnation, outcome } => match outcome {
            AppendOutcome::Accepted { matched } => {
                format!("matched {matched}{}", to_incarnation_suffix(*to_incarnation))
            }
            AppendOutcome::Rejected { previous, hint, last } => format!(
                "rejected after {previous}, hint {hint}, last {last}{}",
                to_incarnation_suffix(*to_incarnation)
            ),
        },
        MessageBody::Heartbeat { commit, round } => format!("round {round} commit {commit}"),
        MessageBody::HeartbeatReply { to_incarnation, round, received, matched } => {
            format!(
                "round {round} received {received} matched {matched}{}",
                to_incarnation_suffix(*to_incarnation)
            )
        }
        MessageBody::Commit { commit } => format!("commit {commit}"),
        MessageBody::TimeoutNow | MessageBody::Append { .. } | MessageBody::Forward { .. } => {
            String::new()
        }
        MessageBody::ForwardReply { to_incarnation, ticket, outcome } => {
            let outcome = match outcome {
                ForwardOutcome::Done(_) => "done".into(),
                ForwardOutcome::Refused(refusal) => format!("refused: {refusal}"),
                ForwardOutcome::Unknown => "unknown".to_owned(),
            };
            format!("t{ticket} {outcome}{}", to_incarnation_suffix(*to_incarnation))
        }
        MessageBody::ReadIndex { number } => format!("number {number}"),
        MessageBody::ReadIndexReply { to_incarnation, number, index } => {
            format!("number {number} index {index}{}", to_incarnation_suffix(*to_incarnation))
        }
        MessageBody::Lost { acknowledged } => format!("acknowledged {acknowledged}"),
    }
}

fn describe_change(change: &MembershipChange) -> String {
    match change {
        MembershipChange::AddLearner { node, .. } => format!("add {node}"),
        MembershipChange::Promote { node, replacing: None } => format!("promote {node}"),
        MembershipChange::Promote { node, replacing: Some(old) } => {
            format!("promote {node} replacing {old}")
        }
        MembershipChange::Remove { node } => format!("remove {node}"),
        MembershipChange::SetVoters(voters) => {
            format!("voters {}", join_items(voters, |node| format!("{node}")))
        }
    }
}

const fn disk_status_name(fault: LogDiskStatus) -> &'static str {
    match fault {
        LogDiskStatus::Failed => "failed",
        LogDiskStatus::Full => "full",
        LogDiskStatus::Available => "available",
        LogDiskStatus::Space(DiskSpace::Ample) => "ample",
        LogDiskStatus::Space(DiskSpace::Tight) => "tight",
        LogDiskStatus::Space(DiskSpace::Low) => "low",
        LogDiskStatus::Space(DiskSpace::Scarce) => "scarce",
        LogDiskStatus::Limits(_) => "limits",
    }
}

fn to_incarnation_suffix(incarnation: Incarnation) -> String {
    if incarnation.0 == 1 { String::new() } else { format!(" to incarnation {incarnation}") }
}

const fn vote_result(granted: bool) -> &'static str {
    if granted { "granted" } else { "rejected" }
}

fn role_line(role: Role, term: u64, leader: Option<NodeId>) -> String {
    match (role, leader) {
        (Role::Follower, Some(leader)) => format!("⇨ follower of {leader} in term {term}"),
        (Role::Follower, None) => format!("⇨ follower in term {term}, no leader"),
        (role, _) => format!("⇨ {} in term {term}", role.name()),
    }
}
