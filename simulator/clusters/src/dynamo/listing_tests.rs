//! Listings and the counts of repairs, with replicas that differ.

use std::collections::BTreeSet;

use dynamo::{
    Change, Cursor, Key, Kind, Message, Partition, Quorum, RepairCounts, Request, Response, Scan,
};
use engine::{LeaderlessNetwork, Settings};
use kernel::{Bytes, Membership, Node, NodeId, Wire};

use super::{SECOND, operator, trial};

type Network = LeaderlessNetwork<dynamo::Dynamo, dynamo::DynamoMachine>;

const PARTITION: Partition = Partition(7);
const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

fn start() -> Network {
    let mut network = Network::new(1, Settings::fault_free(1).network, trial::boot);
    let membership = Membership::of_voters(NODES.iter().map(operator::member).collect());
    NODES.into_iter().for_each(|node| network.add(node, &membership));
    assert!(network.run_until(2 * SECOND).is_none());
    network
}

fn ask(network: &mut Network, node: NodeId, request: Request) -> Response {
    network.request(node, request).expect("the node runs");
    let (_, response) = network.run_until(network.now_ns() + 10 * SECOND).expect("it ends");
    Response::from_bytes(response.expect("it is not refused")).unwrap()
}

fn change(network: &mut Network, key: &Key, change: Change, nodes: u8) {
    let quorum = Quorum { nodes, is_strict: true };
    let request = Request::Change { key: key.clone(), change, seen: None, quorum };
    assert!(matches!(ask(network, NODES[0], request), Response::Done { .. }));
}

/// Registers in [`PARTITION`].
fn keys(prefix: &str, count: usize) -> Vec<Key> {
    let key = |number| Key { kind: Kind::Register, name: format!("{prefix}{number}").into() };
    (0..).map(key).filter(|key| key.partition() == PARTITION).take(count).collect()
}

fn large_write() -> Change {
    Change::Write(vec![0; 100_000].into())
}

/// From now on, the last node receives no objects.
fn stop_repairs(network: &mut Network) {
    network.lose_messages(vec![NODES[2]], |message| matches!(message, Message::Store(..)));
}

/// The keys with a prefix in [`PARTITION`], and the cursors between the pages.
fn list(network: &mut Network, prefix: &'static str) -> (Vec<Key>, Vec<Cursor>) {
    let mut keys = Vec::new();
    let mut cursors = Vec::new();
    let mut from = Cursor(vec![PARTITION.0].into());
    while from.partition() == PARTITION {
        let request = Request::List(Scan { prefix: Bytes::from(prefix), from }, 3);
        let Response::Listed(page) = ask(network, NODES[2], request) else { panic!("all respond") };
        keys.extend(page.objects.into_iter().map(|(key, _)| key));
        from = page.next.expect("other partitions follow");
        cursors.push(from.clone());
    }
    keys.sort();
    (keys, cursors)
}

#[test]
fn a_listing_joins_replicas_whose_pages_end_at_different_keys() {
    let mut network = start();
    let keys = keys("a", 16);
    keys[..8].iter().for_each(|key| change(&mut network, key, large_write(), 3));
    stop_repairs(&mut network);
    keys[..4].iter().for_each(|key| change(&mut network, key, Change::Delete, 2));
    keys[8..].iter().for_each(|key| change(&mut network, key, large_write(), 2));
    let (listed, cursors) = list(&mut network, "a");
    assert_eq!(listed, Vec::from_iter(BTreeSet::from_iter(keys[4..].to_vec())));
    assert!(cursors.len() > 3, "a page has at most two of these objects");
}

#[test]
fn a_cursor_reveals_no_key_without_the_prefix() {
    let mut network = start();
    let public = keys("public", 1);
    for key in keys("secret", 24).iter().chain(&public) {
        change(&mut network, key, large_write(), 3);
    }
    let (listed, cursors) = list(&mut network, "public");
    assert_eq!(listed, public);
    assert!(cursors.len() > 1, "a page does not read all rows");
    assert!(cursors.iter().all(|cursor| cursor.0.len() <= 2), "{cursors:?}");
}

#[test]
fn a_listing_fails_if_too_few_replicas_respond() {
    let mut network = start();
    network.crash(NODES[2]);
    let response = ask(&mut network, NODES[0], Request::List(Scan::default(), 3));
    assert!(matches!(&response, Response::TooFewNodes { needed: 3, nodes } if nodes.len() == 2));
}

#[test]
fn read_repairs_and_anti_entropy_are_counted() {
    let mut network = start();
    let key = keys("a", 1).remove(0);
    let counts = |network: &Network| -> [RepairCounts; 3] {
        NODES.map(|node| network.node(node).unwrap().status().repairs)
    };
    assert!(counts(&network).iter().all(|count| count.differing_partitions == 0));
    stop_repairs(&mut network);
    change(&mut network, &key, Change::Write("1".into()), 2);
    let before = counts(&network)[0].read_repairs;
    ask(
        &mut network,
        NODES[0],
        Request::Read { key, quorum: Quorum { nodes: 3, is_strict: true } },
    );
    assert_eq!(counts(&network)[0].read_repairs, before + 1);
    assert!(network.run_until(network.now_ns() + 5 * SECOND).is_none());
    assert!(counts(&network).iter().any(|count| count.differing_partitions > 0));
    assert!(counts(&network).iter().any(|count| count.anti_entropy_objects > 0));
}
