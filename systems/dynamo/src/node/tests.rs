//! Tests of admin requests on a single node. The interaction of several nodes is tested in the simulator.

use alloc::{format, string::String, vec, vec::Vec};
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    Effect, EntryId, Incarnation, Index, Input, Instant, Member, Membership, Node, NodeId, PeerId,
    PersistNumber, Refusal, Ticket, Wire,
};

use super::{Boot, Dynamo};
use crate::{
    admin::AdminRequest,
    cluster_state::{ClusterState, MemberRow, MemberState},
    key::Key,
    layout::{Layout, Stage},
    message::{Heartbeat, Message, OperationId, Progress},
    object::Object,
    query::{Query, QueryResult},
    request::{Quorum, Request, Response},
    value::{Change, Kind},
    version_vector::{Actor, RowNumber, VersionVector},
};

struct SingleNode {
    node: Dynamo,
    now: Instant,
}

impl SingleNode {
    fn start() -> Self {
        Self::start_as_first_of(1)
    }

    /// Starts the first of `count` members. None of the other members has sent a message.
    fn start_as_first_of(count: u64) -> Self {
        let me = PeerId { node: NodeId(1), incarnation: Incarnation(1) };
        let now = Instant(0);
        let members = (1..=count).map(|node| (NodeId(node), Member::default())).collect();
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
        let mut single = Self { node: Dynamo::new(boot), now };
        let asked = single.handle(Input::Timeout);
        let [Effect::Query { id, .. }] = asked[..] else {
            panic!("it reads its tables: {asked:?}")
        };
        let result = QueryResult::ClusterState(None).to_bytes();
        single.handle(Input::Queried { id, result });
        single
    }

    /// Starts one of five members. Each of the others has just responded.
    fn start_among_others() -> Self {
        let mut single = Self::start();
        for node in (2..=5).map(NodeId) {
            single.administrate(AdminRequest::Join { node, member: Member::default() }).unwrap();
        }
        let next =
            Layout { version: 99, nodes: (1..=5).map(NodeId).collect(), stage: Stage::Stable };
        for node in (2..=5).map(NodeId) {
            let from = PeerId { node, incarnation: Incarnation(1) };
            let state = ClusterState { layout: next.clone(), ..ClusterState::default() };
            let heartbeat = Heartbeat {
                node,
                incarnation: Incarnation(1),
                number: 1,
                progress: Progress::default(),
            };
            let message = Message::Gossip(state, vec![heartbeat]);
            single.handle(Input::Message { from, message });
            single
                .handle(Input::Message { from, message: Message::Stored(OperationId::default()) });
        }
        single
    }

    fn handle(&mut self, input: Input<Message, Request>) -> Vec<Effect<Message>> {
        let mut effects = Vec::new();
        self.node.handle(self.now, input, &mut effects);
        effects
    }

    /// Sends a request, and lets the disk finish. Returns the reason if it is refused.
    fn request(&mut self, request: Request) -> Result<(), String> {
        let mut effects = self.handle(Input::Request { ticket: Ticket(1), request, wall_ms: 0 });
        effects.extend(self.handle(Input::Durable { through: PersistNumber(u64::MAX) }));
        let end = effects.into_iter().find_map(|effect| match effect {
            Effect::Response { response, .. } => Some(Ok(response)),
            Effect::Refused { refusal: Refusal::InvalidChange(reason), .. } => Some(Err(reason)),
            _ => None,
        });
        let response = Response::from_bytes(end.expect("the request ends")?).unwrap();
        assert_eq!(response, Response::Done { object: None, nodes: Vec::new() });
        Ok(())
    }

    fn administrate(&mut self, request: AdminRequest) -> Result<(), String> {
        self.request(Request::Admin(request))
    }
}

#[test]
fn only_a_silent_node_is_removed_and_its_id_is_never_used_again() {
    let mut single = SingleNode::start();
    let node = NodeId(2);
    let member = Member::default();
    let join = AdminRequest::Join { node, member };
    single.administrate(join.clone()).unwrap();
    single.administrate(join.clone()).unwrap();
    let refused = single.administrate(AdminRequest::Remove { node }).unwrap_err();
    assert!(refused.starts_with("node 2 still responds"), "{refused}");
    single.now = single.now.after(Duration::from_secs(4));
    single.administrate(AdminRequest::Remove { node }).unwrap();
    let refused = single.administrate(join).unwrap_err();
    assert!(refused.starts_with("node 2 was removed"), "{refused}");
    let refused = single.administrate(AdminRequest::Leave { node: NodeId(1) }).unwrap_err();
    assert!(refused.starts_with("node 1 is the last member"), "{refused}");
}

#[test]
fn a_node_that_was_removed_while_it_was_away_reads_nothing_for_waiting_clients() {
    let mut single = SingleNode::start_as_first_of(3);
    let key = Key { kind: Kind::Register, name: Bytes::from_static(b"milk") };
    let request = Request::Read { key, quorum: Quorum { nodes: 1, is_strict: true } };
    assert!(single.handle(Input::Request { ticket: Ticket(1), request, wall_ms: 0 }).is_empty());
    let node = NodeId(1);
    let row =
        MemberRow { node, version: 1, state: MemberState::Removed, member: Member::default() };
    let state = ClusterState { members: [(node, row)].into(), ..ClusterState::default() };
    let from = PeerId { node: NodeId(2), incarnation: Incarnation(1) };
    let effects = single.handle(Input::Message { from, message: Message::Gossip(state, vec![]) });
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::Query { .. })), "{effects:?}");
    assert!(single.node.status().has_left);
}

#[test]
fn a_node_reads_its_local_tables_without_any_other_node() {
    let mut single = SingleNode::start_as_first_of(3);
    let ticket = Ticket(1);
    let request = Request::Query(Query::Discarded);
    let asked = single.handle(Input::Request { ticket, request, wall_ms: 0 });
    let [Effect::Query { id, .. }] = asked[..] else { panic!("it reads its tables: {asked:?}") };
    let result = QueryResult::Counts(vec![(Bytes::from_static(b"sessions"), 2)]).to_bytes();
    let effects = single.handle(Input::Queried { id, result: result.clone() });
    assert!(matches!(&effects[..], [Effect::Response { response, .. }] if *response == result));
}

#[test]
fn a_decision_is_confirmed_once_it_is_on_the_disk() {
    let mut single = SingleNode::start();
    let bucket = Bytes::from_static(b"sessions");
    let request = Request::Admin(AdminRequest::SetBucket { bucket, is_last_write_wins: true });
    let effects = single.handle(Input::Request { ticket: Ticket(1), request, wall_ms: 0 });
    let is_end = |effect: &Effect<_>| matches!(effect, Effect::Response { .. });
    assert!(!effects.iter().any(is_end), "it is not durable yet");
    assert!(single.handle(Input::Durable { through: PersistNumber(9) }).iter().any(is_end));
    assert_eq!(single.node.status().last_write_wins, ["sessions"]);
    let bucket = Bytes::from_static(b"sessions/42");
    let wrong = AdminRequest::SetBucket { bucket, is_last_write_wins: true };
    assert!(single.administrate(wrong).unwrap_err().contains("must not contain a slash"));
}

#[test]
fn a_context_that_a_client_has_made_up_is_refused() {
    let mut single = SingleNode::start();
    let mut seen = VersionVector::default();
    let actor = Actor { node: NodeId(1), row: RowNumber(1) };
    for _ in 0..3 {
        seen.add_next(actor, u64::MAX);
    }
    assert!(seen.is_plausible(0), "a clock that is wrong gives numbers that can still rise");
    let mut bytes = seen.to_bytes().to_vec();
    let end = bytes.len();
    bytes[end - 8..].copy_from_slice(&u64::MAX.to_le_bytes());
    let request = Request::Change {
        key: Key { kind: Kind::Register, name: Bytes::from_static(b"milk") },
        change: Change::Delete,
        seen: Some(VersionVector::from_bytes(bytes.into()).unwrap().into()),
        quorum: Quorum { nodes: 1, is_strict: false },
    };
    assert!(single.request(request).unwrap_err().contains("cannot exist"));
}

/// Writes a key that this node does not store, and returns the kinds of messages that it sends.
fn write_elsewhere(single: &mut SingleNode) -> Vec<&'static str> {
    let ring = single.node.status().ring;
    let is_elsewhere = |key: &Key| !ring.is_replica(NodeId(1), key.partition(), 3);
    let names = (0..100).map(|name| Bytes::from(format!("{name}")));
    let mut keys = names.map(|name| Key { kind: Kind::Register, name });
    let request = Request::Change {
        key: keys.find(is_elsewhere).expect("two keys of five are elsewhere"),
        change: Change::Write(Bytes::from_static(b"milk")),
        seen: None,
        quorum: Quorum { nodes: 1, is_strict: false },
    };
    sent(&single.handle(Input::Request { ticket: Ticket(7), request, wall_ms: 0 }))
}

fn sent(effects: &[Effect<Message>]) -> Vec<&'static str> {
    let names = effects.iter().filter_map(|effect| match effect {
        Effect::Send { message, .. } => Some(message.name()),
        _ => None,
    });
    names.filter(|name| !["Gossip", "Ping"].contains(name)).collect()
}

#[test]
fn a_change_is_only_forwarded_to_a_replica_that_responds() {
    let mut single = SingleNode::start_among_others();
    assert_eq!(write_elsewhere(&mut single), ["Forward"]);
    // The other nodes may have been cut off a second ago. A change in flight cannot be retried at another node.
    single.now = single.now.after(Duration::from_secs(1));
    assert_eq!(write_elsewhere(&mut single), ["Fetch", "Fetch", "Fetch"]);
    single.now = single.now.after(Duration::from_millis(300));
    let effects = single.handle(Input::Timeout);
    let has_changed = |effect: &Effect<_>| matches!(effect, Effect::Apply { .. });
    assert!(effects.iter().any(has_changed), "this node makes the change in their place");
}

#[test]
fn each_node_is_asked_only_once_to_store_a_tombstone_that_all_nodes_decline() {
    let mut single = SingleNode::start_among_others();
    let ring = single.node.status().ring;
    let names = (0..100).map(|name| Bytes::from(format!("{name}")));
    let mut keys = names.map(|name| Key { kind: Kind::Register, name });
    let key = keys.find(|key| ring.is_replica(NodeId(1), key.partition(), 3)).unwrap();
    let mut tombstone = Object::new(Kind::Register);
    tombstone.included.add_next(Actor { node: NodeId(2), row: RowNumber(1) }, 0);
    let change = Change::Delete;
    let seen = Some(tombstone.context());
    let quorum = Quorum { nodes: 2, is_strict: false };
    let request = Request::Change { key: key.clone(), change, seen, quorum };
    let mut effects = single.handle(Input::Request { ticket: Ticket(1), request, wall_ms: 0 });
    let mut asked = Vec::new();
    while let Some(effect) = effects.pop() {
        let input = match effect {
            Effect::Query { id, .. } => {
                let objects = vec![(key.clone(), tombstone.clone())];
                Input::Queried { id, result: QueryResult::Objects(objects).to_bytes() }
            }
            Effect::Send { to, message: Message::Store(id, _), .. } => {
                assert!(!asked.contains(&to), "node {to} has declined already");
                asked.push(to);
                let from = PeerId { node: to, incarnation: Incarnation(1) };
                Input::Message { from, message: Message::Declined(id) }
            }
            _ => continue,
        };
        effects.extend(single.handle(input));
    }
    assert_eq!(asked.len(), 4);
}
