//! Large keys, long histories and contexts in a cluster of five nodes.

use dynamo::{
    Change, Context, Dynamo, DynamoMachine, Field, Key, Kind, OBJECT_BYTES_MAX, OVERGROWN_BYTES,
    Quorum, REMNANTS_MAX, Request, Ring, Value,
};
use engine::{LeaderlessNetwork, LinkAction, Settings};
use kernel::{Bytes, Membership, NodeId, Wire};

use super::{
    SECOND,
    growth::{self, HealthyCluster},
    operator, trial,
};

const NODES: [NodeId; 5] = [NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)];
const ONE: Quorum = Quorum { nodes: 1, is_strict: false };
const ALL: Quorum = Quorum { nodes: 3, is_strict: true };

fn with_cluster(test: impl FnOnce(&mut HealthyCluster<'_>)) {
    let mut network: LeaderlessNetwork<Dynamo, DynamoMachine> =
        LeaderlessNetwork::new(1, Settings::fault_free(1).network, trial::boot);
    let membership = Membership::of_voters(NODES.iter().map(operator::member).collect());
    NODES.into_iter().for_each(|node| network.add(node, &membership));
    let mut cluster = HealthyCluster { network: &mut network, nodes: &NODES, replicas: 3 };
    cluster.run_for(5 * SECOND);
    test(&mut cluster);
}

fn change(key: &Key, change: Change, seen: Option<Context>, quorum: Quorum) -> Request {
    Request::Change { key: key.clone(), change, seen, quorum }
}

fn read(key: &Key) -> Request {
    Request::Read { key: key.clone(), quorum: ALL }
}

#[test]
fn a_key_that_is_larger_than_an_entry_is_repaired_by_a_write() {
    with_cluster(|cluster| {
        let bytes = cluster.check_growth(growth::BEYOND_AN_ENTRY_BYTES, growth::small_write());
        assert!(bytes.unwrap() >= growth::BEYOND_AN_ENTRY_BYTES);
    });
}

#[test]
fn an_overgrown_key_stops_growing_and_is_read_and_deleted() {
    let most = OVERGROWN_BYTES + NODES.len() * OBJECT_BYTES_MAX as usize;
    with_cluster(|cluster| {
        let bytes = cluster.check_growth(2 * OVERGROWN_BYTES, Change::Delete).unwrap();
        assert!((OVERGROWN_BYTES..most).contains(&bytes), "it has grown to {bytes} bytes");
    });
}

#[test]
fn a_made_up_context_that_is_larger_than_an_entry_stops_no_node() {
    const ACTORS: u32 = 200_000;
    let key = Key { kind: Kind::Register, name: "milk".into() };
    let actors = (0..u64::from(ACTORS)).flat_map(|row| [9, row, 1]).flat_map(u64::to_le_bytes);
    let bytes: Bytes = ACTORS.to_le_bytes().into_iter().chain(actors).collect();
    let seen = Context::from_bytes(bytes).unwrap();
    with_cluster(|cluster| {
        for node in NODES {
            let refused = cluster.ask(node, change(&key, Change::Delete, Some(seen.clone()), ALL));
            assert!(format!("{refused:?}").contains("TooLarge"), "{refused:?}");
        }
    });
}

#[test]
fn an_addition_does_not_wait_for_its_context() {
    let cart = Key { kind: Kind::Map, name: "cart".into() };
    let apples = Field { name: "apples".into(), kind: Kind::Counter };
    let add = Change::Fields(vec![(apples.clone(), Change::Add(1))]);
    with_cluster(|cluster| {
        cluster.act_on_all_links(LinkAction::Cut);
        cluster.run_for(5 * SECOND);
        let mut seen = None;
        for node in NODES {
            seen =
                Some(cluster.ask(node, change(&cart, add.clone(), seen, ONE)).unwrap().context());
        }
        cluster.act_on_all_links(LinkAction::Heal);
        cluster.run_for(10 * SECOND);
        let Value::Map(fields) = cluster.ask(NODES[0], read(&cart)).unwrap().value else {
            panic!("it is a map")
        };
        assert_eq!(fields[&apples].sum(), 5);
    });
}

#[test]
fn a_version_vector_is_pruned_only_when_no_member_is_down() {
    const RESTARTS: usize = 30;
    let key = Key { kind: Kind::Register, name: "milk".into() };
    let replicas = Ring::new(NODES).replicas(key.partition(), 3).to_vec();
    let writer = replicas[1];
    let absent = *NODES.iter().find(|node| !replicas.contains(node)).unwrap();
    // Returns the number of actors.
    let write = |cluster: &mut HealthyCluster<'_>| {
        let seen = Some(cluster.ask(writer, read(&key)).unwrap().context());
        let object = cluster.ask(writer, change(&key, growth::small_write(), seen, ALL)).unwrap();
        assert!(matches!(object.value, Value::Register(siblings) if siblings.len() == 1));
        object.included.len()
    };
    with_cluster(|cluster| {
        cluster.network.crash(absent);
        for _ in 0..RESTARTS {
            cluster.network.crash(writer);
            cluster.network.start(writer);
            cluster.run_for(SECOND);
            write(cluster);
        }
        cluster.run_for(60 * SECOND);
        assert_eq!(write(cluster), RESTARTS, "the absent member may have an old value");
        cluster.network.start(absent);
        // The key stays in use.
        for _ in 0..150 {
            cluster.run_for(SECOND);
            write(cluster);
        }
        assert!(write(cluster) <= REMNANTS_MAX);
    });
}
