//! The bytes of every kind of message, as they were when the kind was introduced. Later builds must still read them.
//! Lines are only ever added to `messages.txt`.

use std::{collections::BTreeSet, fs, io};

use archipel_raft::{
    AppendOutcome, ForwardOutcome, MembershipChange, Message, MessageBody, Proposal, Request,
};
use kernel::{
    Bytes, ClientId, ClusterTime, DiskId, Entry, EntryHead, EntryId, EntryKind, FormatVersion,
    Incarnation, Index, Member, NodeId, Origin, PeerId, Refusal, Session, Term, Ticket, Wire,
};

const FILE: &str = "tests/golden/messages.txt";
const ID: EntryId = EntryId { term: Term(3), index: Index(7) };
const INCARNATION: Incarnation = Incarnation(2);
const SESSION: Session = Session::new(ClientId(11), 12);

fn entry(kind: EntryKind, has_origin: bool) -> Entry {
    let peer = PeerId { node: NodeId(1), incarnation: INCARNATION };
    let head = EntryHead {
        id: ID,
        kind,
        cluster_time: ClusterTime(5),
        wall_ms: 6,
        origin: has_origin.then_some(Origin { peer, ticket: Ticket(9) }),
        session: has_origin.then_some(SESSION),
    };
    Entry::new(head, if has_origin { b"data" } else { b"" })
}

fn append(entries: Vec<Entry>) -> MessageBody {
    MessageBody::Append { previous: ID, entries, commit: Index(4) }
}

fn forward(request: Request) -> MessageBody {
    let proposal = Proposal { ticket: Ticket(9), request, wall_ms: 6 };
    MessageBody::Forward { to_incarnation: INCARNATION, number: 8, proposals: vec![proposal] }
}

fn change(change: MembershipChange) -> MessageBody {
    forward(Request::ChangeMembership(change))
}

fn reply(outcome: ForwardOutcome) -> MessageBody {
    MessageBody::ForwardReply { to_incarnation: INCARNATION, ticket: Ticket(9), outcome }
}

fn refused(refusal: Refusal) -> MessageBody {
    reply(ForwardOutcome::Refused(refusal))
}

fn elections() -> Vec<(&'static str, MessageBody)> {
    vec![
        ("pre-vote", MessageBody::PreVote { last: ID }),
        (
            "pre-vote reply",
            MessageBody::PreVoteReply {
                to_incarnation: INCARNATION,
                request_term: Term(2),
                granted: true,
            },
        ),
        ("vote", MessageBody::Vote { last: ID, transfer: false }),
        ("vote for a transfer", MessageBody::Vote { last: ID, transfer: true }),
        ("vote reply", MessageBody::VoteReply { to_incarnation: INCARNATION, granted: false }),
        ("timeout now", MessageBody::TimeoutNow),
    ]
}

fn replication() -> Vec<(&'static str, MessageBody)> {
    let accepted = AppendOutcome::Accepted { matched: Index(7) };
    let rejected = AppendOutcome::Rejected { previous: Index(8), hint: ID, last: Index(9) };
    vec![
        ("append, a probe", append(vec![])),
        ("append, a no-op", append(vec![entry(EntryKind::Noop, false)])),
        ("append, a command", append(vec![entry(EntryKind::Command, true)])),
        ("append, a configuration", append(vec![entry(EntryKind::Configuration, false)])),
        ("append, a tick", append(vec![entry(EntryKind::Tick, false)])),
        ("append, a format", append(vec![entry(EntryKind::Format, true)])),
        (
            "append reply, accepted",
            MessageBody::AppendReply { to_incarnation: INCARNATION, outcome: accepted },
        ),
        (
            "append reply, rejected",
            MessageBody::AppendReply { to_incarnation: INCARNATION, outcome: rejected },
        ),
        ("heartbeat", MessageBody::Heartbeat { commit: Index(4), round: 10 }),
        (
            "heartbeat reply",
            MessageBody::HeartbeatReply {
                to_incarnation: INCARNATION,
                round: 10,
                received: Index(7),
                matched: Index(6),
            },
        ),
        ("commit", MessageBody::Commit { commit: Index(4) }),
        ("lost", MessageBody::Lost { acknowledged: Index(4) }),
    ]
}

fn requests() -> Vec<(&'static str, MessageBody)> {
    let member = Member {
        name: "node4".into(),
        peer_address: "a:1".into(),
        client_address: "b:2".into(),
        disk: DiskId(13),
    };
    let command = |session| Request::Command { data: Bytes::from_static(b"data"), session };
    let node = NodeId(4);
    let replacing = Some(NodeId(3));
    let voters = BTreeSet::from([NodeId(1), NodeId(4)]);
    vec![
        ("forward, a command", forward(command(None))),
        ("forward, a command of a session", forward(command(Some(SESSION)))),
        (
            "forward, a command with a fingerprint",
            forward(command(Some(Session { fingerprint: Some(14), ..SESSION }))),
        ),
        ("forward, a read", forward(Request::Read)),
        ("forward, a learner", change(MembershipChange::AddLearner { node, member })),
        ("forward, a promotion", change(MembershipChange::Promote { node, replacing: None })),
        ("forward, a replacement", change(MembershipChange::Promote { node, replacing })),
        ("forward, a removal", change(MembershipChange::Remove { node })),
        ("forward, voters", change(MembershipChange::SetVoters(voters))),
        ("forward, a transfer", forward(Request::Transfer { to: None })),
        ("forward, a transfer to a node", forward(Request::Transfer { to: Some(node) })),
        ("forward, a format", forward(Request::AnnounceFormat(FormatVersion(2)))),
        ("forward, a query of the match indexes", forward(Request::MatchIndexes)),
        ("forward, a query of a stall", forward(Request::ReadStall)),
        ("read index", MessageBody::ReadIndex { number: 8 }),
        (
            "read index reply",
            MessageBody::ReadIndexReply { to_incarnation: INCARNATION, number: 8, index: Index(7) },
        ),
    ]
}

fn outcomes() -> Vec<(&'static str, MessageBody)> {
    vec![
        ("done", reply(ForwardOutcome::Done(Bytes::from_static(b"answer")))),
        ("unknown", reply(ForwardOutcome::Unknown)),
        ("no leader", refused(Refusal::NoLeader)),
        ("leadership lost", refused(Refusal::LeadershipLost)),
        ("busy", refused(Refusal::Busy)),
        ("transferring", refused(Refusal::Transferring)),
        ("disk full", refused(Refusal::DiskFull)),
        ("too large", refused(Refusal::TooLarge { limit: 14 })),
        ("change in progress", refused(Refusal::ChangeInProgress)),
        ("invalid change", refused(Refusal::InvalidChange("why".into()))),
        ("not caught up", refused(Refusal::NotCaughtUp { behind: 15 })),
        ("stopping", refused(Refusal::Stopping)),
        ("too few voters", refused(Refusal::TooFewVoters)),
    ]
}

fn messages() -> Vec<(&'static str, Message)> {
    let bodies = [elections(), replication(), requests(), outcomes()].concat();
    bodies.into_iter().map(|(name, body)| (name, Message { term: Term(3), body })).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn bytes(hex: &str) -> Option<Vec<u8>> {
    let pair = |at: usize| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    (0..hex.len()).step_by(2).map(pair).collect()
}

#[test]
fn the_encoding_of_every_message_is_stable() -> io::Result<()> {
    let line =
        |(name, message): &(&str, Message)| format!("{name}: {}\n", hex(&message.to_bytes()));
    let written: String = messages().iter().map(line).collect();
    if crate::is_updating() {
        fs::write(FILE, &written)?;
    }
    assert_eq!(fs::read_to_string(FILE)?, written);
    Ok(())
}

#[test]
fn old_message_bytes_can_still_be_read() -> io::Result<()> {
    if crate::is_updating() {
        return Ok(());
    }
    let file = fs::read_to_string(FILE)?;
    for (line, (name, message)) in file.lines().zip(messages()) {
        let (_, hex) = line.split_once(": ").expect("a line is a name and bytes");
        let bytes = bytes(hex).expect("bytes are pairs of digits");
        assert_eq!(Message::from_bytes(bytes.into()), Ok(message), "{name}");
    }
    Ok(())
}

#[test]
fn truncated_messages_are_rejected() {
    for (name, message) in messages() {
        let bytes = message.to_bytes();
        for length in 0..bytes.len() {
            assert!(Message::from_bytes(bytes.slice(..length)).is_err(), "{name} of {length}");
        }
    }
}
