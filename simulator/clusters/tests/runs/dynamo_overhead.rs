//! The leaderless store's overhead beyond its objects stays bounded under a steady load, and is removed afterwards.

#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::ops::RangeInclusive;

use dynamo::{
    AdminRequest, Boot, Change, Dynamo, DynamoMachine, Key, Kind, Quorum, Request, Response,
};
use engine::{LeaderlessBoot, LeaderlessNetwork, LinkAction, Settings};
use kernel::{Bytes, Member, Membership, NodeId, Rng, TableId, Wire};

const SECOND_NS: u64 = 1_000_000_000;
const OBJECTS: TableId = TableId(96);
const CLUSTER: TableId = TableId(98);
const TOMBSTONES: TableId = TableId(99);
const TABLES: RangeInclusive<u8> = 96..=109;

/// The maximum name length, at which one purge covers only 64 keys. Short names would need a far higher rate for the
/// same effect.
const NAME_BYTES: usize = 4 << 10;

const MAJORITY: Quorum = Quorum { nodes: 2, is_strict: false };

struct Cluster {
    network: LeaderlessNetwork<Dynamo, DynamoMachine>,
    nodes: Vec<NodeId>,
}

fn boot(boot: LeaderlessBoot) -> Dynamo {
    let LeaderlessBoot { me, seed, now, membership, base, entries, applied } = boot;
    Dynamo::new(Boot { me, seed, now, membership, base, entries, applied, replicas: 3 })
}

fn key(number: u64, bytes: usize) -> Key {
    Key { kind: Kind::Register, name: format!("{number:0bytes$}").into() }
}

impl Cluster {
    fn start(count: u64, seed: u64) -> Self {
        let nodes: Vec<_> = (1..=count).map(NodeId).collect();
        let members = nodes.iter().map(|node| (*node, Member::default()));
        let membership = Membership::of_voters(members.collect());
        let mut network = LeaderlessNetwork::new(seed, Settings::fault_free(seed).network, boot);
        nodes.iter().for_each(|node| network.add(*node, &membership));
        let mut cluster = Self { network, nodes };
        cluster.wait_seconds(5);
        cluster
    }

    fn run_until(&mut self, end_ns: u64) {
        while self.network.run_until(end_ns).is_some() {}
    }

    fn wait_seconds(&mut self, seconds: u64) {
        self.run_until(self.network.now_ns() + seconds * SECOND_NS);
    }

    /// Sends a request to the first node. Returns nothing if it is refused.
    fn ask(&mut self, request: Request) -> Option<Response> {
        self.network.request(NodeId(1), request).unwrap();
        let (_, response) = self.network.run_until(self.network.now_ns() + 60 * SECOND_NS).unwrap();
        response.map(|response| Response::from_bytes(response).unwrap())
    }

    fn change(&mut self, key: &Key, change: Change) {
        let response =
            self.ask(Request::Change { key: key.clone(), change, seen: None, quorum: MAJORITY });
        assert!(matches!(response, Some(Response::Done { .. })), "{response:?}");
    }

    fn write(&mut self, key: &Key) {
        self.change(key, Change::Write(Bytes::from_static(b"value")));
    }

    fn has_value(&mut self, key: Key) -> bool {
        match self.ask(Request::Read { key, quorum: Quorum { nodes: 3, is_strict: true } }) {
            Some(Response::Done { object, .. }) => {
                object.is_some_and(|object| !object.is_tombstone())
            }
            other => panic!("{other:?}"),
        }
    }

    fn rows(&mut self, node: NodeId, table: TableId) -> Vec<(Bytes, Bytes)> {
        self.network.read_view(node).unwrap().scan(table, &[], None, usize::MAX).unwrap()
    }

    /// The rows of a table on all nodes.
    fn count(&mut self, table: TableId) -> usize {
        self.nodes.clone().into_iter().map(|node| self.rows(node, table).len()).sum()
    }

    fn wait_until_purged(&mut self, objects: usize) {
        let is_purged = (0..60).any(|_| {
            self.wait_seconds(10);
            self.count(TOMBSTONES) == 0 && self.count(OBJECTS) == objects
        });
        assert!(is_purged, "{} tombstones remain", self.count(TOMBSTONES));
    }

    fn assert_empty(&mut self) {
        for table in TABLES.map(TableId).filter(|table| *table != CLUSTER) {
            assert_eq!(self.count(table), 0, "{table:?}");
        }
    }
}

/// One purge at a time would remove under six of these tombstones a second.
#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn tombstones_are_removed_as_fast_as_a_steady_load_makes_them() {
    const PER_SECOND: u64 = 20;
    let mut cluster = Cluster::start(3, 1);
    let start_ns = cluster.network.now_ns();
    for number in 1..=200 * PER_SECOND {
        let key = key(number, NAME_BYTES);
        cluster.write(&key);
        cluster.change(&key, Change::Delete);
        cluster.run_until(start_ns + number * SECOND_NS / PER_SECOND);
    }
    let tombstones = cluster.rows(NodeId(1), TOMBSTONES).len() as u64;
    assert!(tombstones < 90 * PER_SECOND, "{tombstones} tombstones");
    cluster.wait_until_purged(0);
    cluster.assert_empty();
}

/// Deletes keys while a member that stores them is down. Members then restart or are cut off while the backlog is
/// purged, and some keys are written again.
fn purge_a_backlog(seed: u64) {
    const KEYS: u64 = 600;
    let mut cluster = Cluster::start(4, seed);
    let mut rng = Rng::new(seed);
    let keys: Vec<_> = (0..KEYS).map(|number| key(number, NAME_BYTES)).collect();
    keys.iter().for_each(|key| cluster.write(key));
    cluster.network.crash(NodeId(4));
    // Wait until the crash is noticed. A change that is forwarded to a node that has just failed would have an unknown
    // outcome.
    cluster.wait_seconds(5);
    keys.iter().for_each(|key| cluster.change(key, Change::Delete));
    cluster.wait_seconds(60);
    cluster.network.start(NodeId(4));
    assert!(cluster.count(TOMBSTONES) >= 2 * keys.len(), "the absent member has old values");

    let mut is_written = vec![false; keys.len()];
    for _ in 0..8 {
        let node = NodeId(rng.between(2, 4));
        if rng.ratio(1, 4) {
            cluster.network.crash(node);
            cluster.network.start(node);
        } else {
            cluster.network.act_on_links(LinkAction::Cut, &[(node, NodeId(1)), (NodeId(1), node)]);
        }
        cluster.wait_seconds(rng.between(0, 3));
        cluster.network.heal();
        cluster.wait_seconds(rng.between(3, 20));
        for _ in 0..5 {
            let index = usize::try_from(rng.below(KEYS)).unwrap();
            cluster.write(&keys[index]);
            is_written[index] = true;
        }
    }
    cluster.wait_until_purged(3 * is_written.iter().filter(|written| **written).count());
    let has_value: Vec<_> = keys.into_iter().map(|key| cluster.has_value(key)).collect();
    assert_eq!(has_value, is_written, "seed {seed}");
}

#[test]
fn overlapping_purges_neither_resurrect_old_values_nor_remove_new_values() {
    purge_a_backlog(0);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn overlapping_purges_are_safe_with_more_seeds() {
    (1..8).for_each(purge_a_backlog);
}

#[test]
fn reaching_the_bucket_settings_limit_does_not_block_updates_writes_or_deletes() {
    let mut cluster = Cluster::start(3, 1);
    let mut set = |number: u32, is_last_write_wins| {
        let bucket = format!("bucket{number}").into();
        cluster
            .ask(Request::Admin(AdminRequest::SetBucket { bucket, is_last_write_wins }))
            .is_some()
    };
    assert_eq!((0..300).filter(|number| set(*number, true)).count(), 256);
    assert!(set(0, false));
    let key = Key { kind: Kind::Register, name: "bucket299/key".into() };
    cluster.write(&key);
    cluster.change(&key, Change::Delete);
    cluster.wait_until_purged(0);
}
