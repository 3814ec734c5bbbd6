//! Two transports with real sockets: which messages arrive, who is refused, and what a damaged frame causes.

use std::{
    io::{Read, Write},
    net::{SocketAddr, TcpListener as SystemListener, TcpStream as SystemStream},
    sync::{Arc, Mutex},
    time::{Duration, Instant as SystemInstant},
};

use bootstrap::{Admission, AdmissionOwner, Disks, Fence, KnownDisks, StartId, Starts};
use kernel::{
    ClusterId, DiskId, GroupId, Incarnation, Index, Instant, Member, Membership, NodeId, Wire,
    Writer,
};
use mio::{Events, Poll, net::TcpListener};

use super::{
    ADDRESS_TAKEN, AdmissionState, HANDSHAKE_MAX, LinkState, NOT_AT_ADDRESS, NodeIdentity,
    Transport, TransportLimits, frame::append, group_payload, handshake::Handshake,
};
use crate::{
    clock::Clock, config::NoticeSink, entropy::random_u64, mailbox::lock, metrics::Metrics,
};

/// A transport with its poll and clock.
pub(super) struct TestNode {
    pub(super) transport: Transport,
    poll: Poll,
    clock: Clock,
    pub(super) address: SocketAddr,
    received_notices: Arc<Mutex<Vec<String>>>,
    pub(super) received: Vec<(NodeId, Index)>,
    unreachable: Vec<NodeId>,
}

pub(super) fn identity(cluster: u128, node: u64, disk: u128) -> NodeIdentity {
    NodeIdentity {
        cluster: ClusterId(cluster),
        node: NodeId(node),
        disk: DiskId(disk),
        incarnation: Incarnation(1),
        address: String::new(),
    }
}

impl TestNode {
    pub(super) fn new(mut identity: NodeIdentity) -> Self {
        let listener = SystemListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let address = listener.local_addr().unwrap();
        identity.address = address.to_string();
        let received_notices = Arc::new(Mutex::new(Vec::new()));
        let listening = Arc::clone(&received_notices);
        let notices =
            NoticeSink::new(move |sentence| lock(&listening).push(String::from(sentence)));
        let poll = Poll::new().unwrap();
        let limits =
            TransportLimits { frame_bytes_max: 1000, queue_bytes_max: 10_000, incoming_max: 4 };
        let NodeIdentity { cluster, node, disk, .. } = identity;
        let me = AdmissionOwner {
            cluster,
            node,
            disk,
            start_id: StartId(random_u64().into()),
            is_founder: false,
            waits_for_all: false,
        };
        let rules = Admission::new(me, KnownDisks::default(), Disks::new(), &Membership::default());
        let transport = Transport::new(
            poll.registry().try_clone().unwrap(),
            TcpListener::from_std(listener),
            identity,
            AdmissionState::new(rules, Some(Starts::default()), String::new(), 0),
            limits,
            Arc::default(),
            notices,
            1,
        )
        .unwrap();
        let clock = Clock::start();
        Self {
            transport,
            poll,
            clock,
            address,
            received_notices,
            received: Vec::new(),
            unreachable: Vec::new(),
        }
    }

    /// Makes node `node` at `address` the only other member.
    pub(super) fn add_member(&mut self, node: u64, address: SocketAddr) {
        let member = Member { peer_address: address.to_string(), ..Member::default() };
        let membership = Membership::of_voters([(NodeId(node), member)].into());
        self.transport.members(&membership, self.clock.now());
    }

    pub(super) fn send(&mut self, to: u64, number: u64) {
        self.transport.send(NodeId(to), &Index(number));
    }

    fn step(&mut self) {
        let mut events = Events::with_capacity(16);
        self.poll.poll(&mut events, Some(Duration::from_millis(1))).unwrap();
        let now: Instant = self.clock.now();
        for event in &events {
            self.transport.ready(event, now);
        }
        self.transport.receive(now);
        while let Some(received) = self.transport.next_received() {
            let (group, payload) = group_payload(received.payload).unwrap();
            assert_eq!(group, GroupId(1));
            self.received.push((received.from.node, Index::from_bytes(payload).unwrap()));
        }
        self.unreachable.extend(self.transport.take_unreachable());
        self.transport.flush(now);
        if self.transport.deadline().is_some_and(|deadline| deadline <= now) {
            self.transport.tick(now);
        }
    }

    pub(super) fn notice_count(&self, text: &str) -> usize {
        lock(&self.received_notices).iter().filter(|sentence| sentence.contains(text)).count()
    }

    pub(super) fn link(&self) -> LinkState {
        lock(&self.transport.status)
            .links
            .first()
            .map_or(LinkState::Down, |link| link.state.clone())
    }

    pub(super) fn metrics(&self) -> &Metrics {
        &self.transport.metrics
    }
}

/// Runs both nodes until `is_done` returns true.
pub(super) fn run(
    one: &mut TestNode,
    two: &mut TestNode,
    mut is_done: impl FnMut(&TestNode, &TestNode) -> bool,
) {
    let start = SystemInstant::now();
    while !is_done(one, two) {
        assert!(
            start.elapsed() < Duration::from_secs(10),
            "timeout; {:?}",
            lock(&one.received_notices)
        );
        one.step();
        two.step();
    }
}

#[test]
fn messages_arrive_in_order_over_one_connection_for_each_direction() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = TestNode::new(identity(1, 2, 22));
    one.add_member(2, two.address);
    for number in 0..100 {
        one.send(2, number);
    }
    run(&mut one, &mut two, |_, two| two.received.len() == 100);
    let expected: Vec<_> = (0..100).map(|number| (NodeId(1), Index(number))).collect();
    assert_eq!(two.received, expected);
    // Node 2 knows node 1 only from its handshake, as with a node that is being added.
    two.send(1, 7);
    run(&mut one, &mut two, |one, _| one.received == [(NodeId(2), Index(7))]);
    assert_eq!(one.link(), LinkState::Connected);
}

#[test]
fn another_cluster_is_refused_with_one_notice_on_each_side() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = TestNode::new(identity(9, 2, 22));
    one.add_member(2, two.address);
    one.send(2, 1);
    run(&mut one, &mut two, |_, two| two.metrics().peers_refused.get() >= 3);
    assert!(matches!(one.link(), LinkState::Refused(reason) if reason.contains("cluster")));
    assert_eq!((one.notice_count("cluster"), two.notice_count("cluster")), (1, 1));
    assert!(two.received.is_empty());
    assert!(one.unreachable.contains(&NodeId(2)));
}

#[test]
fn the_wrong_node_at_an_address_gets_no_messages() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = TestNode::new(identity(1, 2, 22));
    one.add_member(3, two.address);
    one.send(3, 1);
    run(&mut one, &mut two, |one, _| matches!(one.link(), LinkState::Refused(_)));
    assert!(two.received.is_empty());
}

#[test]
fn a_node_with_another_disk_than_before_is_refused() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = TestNode::new(identity(1, 2, 22));
    one.add_member(2, two.address);
    one.send(2, 1);
    run(&mut one, &mut two, |_, two| two.received.len() == 1);
    drop(two);
    let mut changed = TestNode::new(identity(1, 2, 99));
    one.add_member(2, changed.address);
    run(&mut one, &mut changed, |one, _| matches!(one.link(), LinkState::Refused(_)));
    assert_eq!(one.notice_count("another disk"), 1);
}

#[test]
fn a_second_process_with_the_same_id_is_refused() {
    let mut one = TestNode::new(identity(1, 1, 11));
    for callee in [NodeId(1), NodeId(2)] {
        let handshake = Handshake::request(identity(1, 1, 12), callee, None);
        assert!(one.transport.check_request(&handshake).unwrap_err().contains("two nodes"));
    }
}

#[test]
fn a_node_at_the_address_of_another_member_does_not_take_itself_for_a_copy() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut bystander = TestNode::new(identity(1, 2, 22));
    one.add_member(3, one.address);
    one.send(3, 1);
    run(&mut one, &mut bystander, |one, _| matches!(one.link(), LinkState::Refused(_)));
    let reason =
        format!("node 1 expects node 3 at {}, which is node 1. Check the addresses.", one.address);
    assert_eq!(one.link(), LinkState::Refused(reason));
    assert!(one.received.is_empty());
}

/// Node 2 in an incarnation.
fn second_node(incarnation: u64) -> TestNode {
    TestNode::new(NodeIdentity { incarnation: Incarnation(incarnation), ..identity(1, 2, 22) })
}

/// Node 1 and node 2, which are each other's members and have exchanged a message.
fn connected_pair() -> (TestNode, TestNode) {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = second_node(5);
    one.add_member(2, two.address);
    two.add_member(1, one.address);
    two.send(1, 1);
    run(&mut one, &mut two, |one, _| one.received.len() == 1);
    (one, two)
}

#[test]
fn an_earlier_incarnation_is_refused_and_fences_itself() {
    let (mut one, _two) = connected_pair();
    let mut old_copy = second_node(4);
    old_copy.add_member(1, one.address);
    run(&mut one, &mut old_copy, |_, old_copy| !old_copy.transport.is_serving());
    assert_eq!(old_copy.transport.take_unwritten_fence(), Some(Fence::OldCopy));
    assert_eq!(old_copy.transport.take_unwritten_fence(), None);
    assert_eq!(one.transport.fence(), None);
}

#[test]
fn a_copy_at_another_address_is_not_heard_and_leaves_the_original_connected() {
    for incarnation in [5, 6] {
        let (mut one, mut two) = connected_pair();
        let mut copy = second_node(incarnation);
        // Like a cloned machine, the copy names the original's address as its own.
        copy.transport.identity.address = two.address.to_string();
        copy.add_member(1, one.address);
        copy.send(1, 666);
        let is_waiting =
            |one: &TestNode| one.transport.incoming.values().any(|link| !link.waiting.is_empty());
        run(&mut one, &mut copy, |one, _| is_waiting(one));
        two.send(1, 2);
        run(&mut one, &mut two, |one, _| one.received.len() == 2);

        one.transport.tick(one.clock.now().after(HANDSHAKE_MAX));
        assert_eq!(one.notice_count(NOT_AT_ADDRESS), 1);
        assert_eq!(one.received, [(NodeId(2), Index(1)), (NodeId(2), Index(2))]);
        assert_eq!(one.transport.admission.starts.incarnations()[&DiskId(22)], Incarnation(5));
        assert!(two.unreachable.is_empty() && one.unreachable.is_empty());
    }
}

#[test]
fn messages_wait_until_the_address_of_a_moved_node_leads_to_it() {
    let (mut one, two) = connected_pair();
    drop(two);
    let mut moved = second_node(6);
    moved.add_member(1, one.address);
    moved.send(1, 2);
    run(&mut one, &mut moved, |_, moved| moved.link() == LinkState::Connected);
    assert_eq!(one.received.len(), 1);
    one.add_member(2, moved.address);
    run(&mut one, &mut moved, |one, _| one.received.len() == 2);
}

#[test]
fn nodes_that_refuse_each_other_for_not_answering_connect_once_they_do() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = second_node(1);
    one.transport.unanswered.insert(NodeId(2), Incarnation(1));
    two.transport.unanswered.insert(NodeId(1), Incarnation(1));
    one.add_member(2, two.address);
    two.add_member(1, one.address);
    run(&mut one, &mut two, |one, two| {
        [one, two].iter().all(|node| node.link() == LinkState::Connected)
    });
}

#[test]
fn a_node_away_from_its_stored_address_calls_others_unless_its_original_answers_there() {
    let (mut one, mut two) = connected_pair();
    let member =
        |address: SocketAddr| Member { peer_address: address.to_string(), ..Member::default() };
    let members = [(NodeId(1), member(one.address)), (NodeId(2), member(two.address))];
    let stored = Membership::of_voters(members.into());

    let mut copy = second_node(6);
    copy.transport.members(&stored, copy.clock.now());
    run(&mut two, &mut copy, |_, copy| copy.notice_count(ADDRESS_TAKEN) == 1);
    copy.send(1, 666);
    copy.step();
    assert!(copy.transport.outgoing.is_empty());

    // Here the stored address leads to the node itself, which advertises another spelling of it.
    let mut three = TestNode::new(identity(1, 3, 33));
    let members = [(NodeId(1), member(one.address)), (NodeId(3), member(three.address))];
    three.transport.identity.address = format!("localhost:{}", three.address.port());
    three.transport.members(&Membership::of_voters(members.into()), three.clock.now());
    run(&mut one, &mut three, |_, three| three.link() == LinkState::Connected);
    assert_eq!(*lock(&three.received_notices), [""; 0]);
}

#[test]
fn a_broken_link_reconnects() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut two = TestNode::new(identity(1, 2, 22));
    one.add_member(2, two.address);
    one.send(2, 1);
    run(&mut one, &mut two, |_, two| two.received.len() == 1);
    two.transport.incoming.clear();
    run(&mut one, &mut two, |one, _| one.unreachable.contains(&NodeId(2)));
    run(&mut one, &mut two, |one, _| one.link() == LinkState::Connected);
    one.send(2, 2);
    run(&mut one, &mut two, |_, two| two.received.len() == 2);
}

#[test]
fn a_host_name_has_at_most_one_lookup_in_flight_however_long_it_takes() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let two = TestNode::new(identity(1, 2, 22));
    let member = Member { peer_address: String::from("node2.invalid:1"), ..Member::default() };
    let membership = Membership::of_voters([(NodeId(2), member)].into());
    let mut now = one.clock.now();
    one.transport.members(&membership, now);
    // DNS hangs for a minute.
    for _ in 0..120 {
        now = now.after(Duration::from_millis(500));
        one.transport.tick(now);
    }
    assert_eq!(one.transport.take_tasks().len(), 1);
    // The late result is used.
    one.transport.resolved(NodeId(2), vec![two.address], now);
    one.transport.tick(now.after(Duration::from_secs(1)));
    assert!(one.transport.take_tasks().is_empty());
    // After that, names are looked up again.
    for second in 2..60 {
        one.transport.tick(now.after(Duration::from_secs(second)));
    }
    assert_eq!(one.transport.take_tasks().len(), 1);
}

#[test]
fn the_queue_for_a_silent_peer_is_bounded() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let silent = SystemListener::bind("127.0.0.1:0").unwrap();
    one.add_member(2, silent.local_addr().unwrap());
    for number in 0..100_000 {
        one.send(2, number);
    }
    assert!(one.metrics().messages_dropped.get() > 99_000);
    assert_eq!(one.transport.take_unreachable().len(), 1);
}

/// Connects to `node` and performs the handshake as node 5, of a version before format 17.
fn shake_hands(node: &mut TestNode) -> SystemStream {
    let mut stream = SystemStream::connect(node.address).unwrap();
    let handshake = Handshake {
        identity: identity(1, 5, 55),
        to: NodeId(1),
        refusal: String::new(),
        hello: None,
    };
    stream.write_all(&handshake.to_wire()).unwrap();
    for _ in 0..10 {
        node.step();
    }
    stream.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    let mut response = [0; 512];
    let count = stream.read(&mut response).unwrap();
    let (response, _) = Handshake::parse(&response[..count]).unwrap().unwrap();
    assert_eq!((response.identity.node, response.refusal.as_str()), (NodeId(1), ""));
    assert_eq!(response.hello, None, "that version could not read it");
    stream
}

#[test]
fn a_damaged_frame_is_dropped_and_closes_the_connection() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut stream = shake_hands(&mut one);
    let mut writer = Writer::default();
    append(&mut writer, GroupId(1), &Index(1), 1000);
    append(&mut writer, GroupId(1), &Index(2), 1000);
    let mut frames = writer.into_vec();
    let last = frames.len() - 1;
    frames[last] ^= 1;
    stream.write_all(&frames).unwrap();
    for _ in 0..10 {
        one.step();
    }
    assert_eq!(one.received, [(NodeId(5), Index(1))], "complete frames before it are delivered");
    assert_eq!(one.metrics().frames_damaged.get(), 1);
    assert_eq!(stream.read(&mut [0; 8]).unwrap_or(0), 0, "the connection is closed");
}

#[test]
fn a_connection_without_a_handshake_is_refused() {
    let mut one = TestNode::new(identity(1, 1, 11));
    let mut stream = SystemStream::connect(one.address).unwrap();
    stream.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    for _ in 0..10 {
        one.step();
    }
    assert_eq!(one.notice_count("not a node's handshake"), 1);
    assert!(one.transport.incoming.is_empty());
}
