//! Cases that the simulator does not reach: earlier versions, limits and bytes.

use alloc::{format, vec::Vec};

use kernel::{ClusterId, DiskId, Member, Membership, NodeId, Wire};

use crate::{
    Admission, Conflict, Disks, FounderDisk, Hello, KnownDisks, LocalNode, PEERS_MAX, founder_id,
};

const CLUSTER: ClusterId = ClusterId(7);

fn id(number: u8) -> NodeId {
    founder_id(CLUSTER, &format!("n{number}"))
}

/// One of three founders, after it has listened for earlier members.
fn founder(number: u8, disk: u128, known: KnownDisks) -> Admission {
    let member = |number| (id(number), Member { name: format!("n{number}"), ..Member::default() });
    let members = Membership::of_voters([1, 2, 3].map(member).into());
    let (node, disk) = (id(number), DiskId(disk));
    let me = LocalNode { cluster: CLUSTER, node, disk, is_founder: true, waits_for_all: false };
    let mut admission = Admission::new(me, known, Disks::new(), &members);
    while !admission.is_serving() {
        admission.tick(1000);
    }
    admission
}

/// A founder whose folder is of a version before format 17, in which it has met `peers`.
fn upgraded(number: u8, disk: u128, peers: &[(u8, u128)]) -> Admission {
    let founders = [(id(number), FounderDisk { id: DiskId(disk), created_ms: 0 })].into();
    let peers = peers.iter().map(|(number, disk)| (id(*number), DiskId(*disk))).collect();
    founder(number, disk, KnownDisks { founders, peers })
}

fn connect(one: &mut Admission, other: &mut Admission) -> Result<bool, Conflict> {
    let result = one.admit(&other.hello());
    assert_eq!(other.admit(&one.hello()), result, "both sides agree");
    result
}

/// n1 of a cluster that it has created with n2.
fn new_cluster() -> Admission {
    let mut one = founder(1, 10, KnownDisks::default());
    assert_eq!(connect(&mut one, &mut founder(2, 21, KnownDisks::default())), Ok(true));
    one
}

#[test]
fn an_upgrade_does_not_split_members_that_disagree_about_a_third_node() {
    let mut one = upgraded(1, 10, &[(2, 20), (3, 30)]);
    let mut three = upgraded(3, 30, &[(1, 10), (2, 21)]);
    assert_eq!(one.admit_without_hello(id(3), DiskId(30)), Ok(true));
    assert_eq!(connect(&mut one, &mut three), Ok(true));
    let erased = one.admit_without_hello(id(2), DiskId(21));
    assert_eq!(erased, Err(Conflict::AnotherDisk(id(2))));
}

#[test]
fn an_upgraded_node_stays_apart_from_a_later_bootstrap() {
    let conflict = Conflict::TwoClusters { founder: id(2), earlier: id(3), later: id(1) };
    assert_eq!(connect(&mut new_cluster(), &mut upgraded(3, 30, &[(2, 20)])), Err(conflict));
}

#[test]
fn an_unknown_founder_without_a_hello_may_be_of_another_bootstrap() {
    assert_eq!(new_cluster().admit_without_hello(id(3), DiskId(30)), Err(Conflict::NoHello(id(3))));
    let conflict = Conflict::Unconfirmed { founder: id(1), member: id(3) };
    assert_eq!(upgraded(3, 30, &[(2, 20)]).admit_without_hello(id(1), DiskId(10)), Err(conflict));
}

#[test]
fn a_founder_that_starts_during_an_upgrade_admits_both_versions() {
    let mut two = upgraded(2, 20, &[(3, 30)]);
    assert_eq!(two.admit_without_hello(id(3), DiskId(30)), Ok(true));
    let mut one = founder(1, 10, KnownDisks::default());
    assert_eq!(connect(&mut one, &mut two), Ok(true));
    assert_eq!(one.admit_without_hello(id(3), DiskId(30)), Ok(true));
}

#[test]
fn earlier_members_count_only_while_they_run() {
    let mut one = new_cluster();
    for stray in 1..=3 {
        one.meet_earlier_member(NodeId(stray), DiskId(1));
        while one.needs_ticks() {
            one.tick(1000);
        }
    }
    for stray in 1..=3 {
        assert!(one.is_serving());
        one.meet_earlier_member(NodeId(stray), DiskId(1));
    }
    assert!(!one.is_serving());
}

#[test]
fn the_number_of_stored_nodes_is_bounded() {
    let mut one = founder(1, 10, KnownDisks::default());
    let mut admit = |node| one.admit_without_hello(NodeId(node), DiskId(1));
    for node in 1..=PEERS_MAX as u64 {
        assert_eq!(admit(node), Ok(true));
    }
    assert_eq!(admit(9999), Err(Conflict::TooManyPeers(NodeId(9999))));
    assert_eq!(admit(1), Ok(true), "a known node may return");
}

/// Lines may be added here, but never changed.
#[test]
fn a_hello_keeps_its_bytes() {
    let founders = [(NodeId(3), FounderDisk { id: DiskId(4), created_ms: 5 })].into();
    let known = KnownDisks { founders, peers: [(NodeId(6), DiskId(7))].into() };
    let (node, disk) = (NodeId(1), DiskId(2));
    let hello = Hello { node, disk, is_founder: true, is_empty: true, known, ..Hello::default() };
    let fields =
        [(1, 8), (2, 16), (5, 1), (1, 4), (3, 8), (4, 16), (5, 8), (1, 4), (6, 8), (7, 16)];
    let bytes_of = |(value, width): (u128, usize)| value.to_le_bytes().into_iter().take(width);
    assert_eq!(hello.to_bytes(), fields.into_iter().flat_map(bytes_of).collect::<Vec<u8>>());
    assert_eq!(Hello::from_bytes(hello.to_bytes()), Ok(hello));
}
