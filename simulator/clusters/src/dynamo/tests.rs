//! Many parallel writes to one key.

use std::collections::BTreeSet;

use dynamo::{Change, Key, Kind, OBJECT_BYTES_MAX, Object, Quorum, Request, Response};
use engine::{LeaderlessNetwork, Settings};
use kernel::{Bytes, Membership, NodeId, Wire};

use super::{SECOND, operator, trial};

type Network = LeaderlessNetwork<dynamo::Dynamo, dynamo::DynamoMachine>;

const KEY: Key = Key { kind: Kind::Register, name: Bytes::from_static(b"milk") };
const QUORUM: Quorum = Quorum { nodes: 2, is_strict: false };

fn start() -> Network {
    let mut network = Network::new(1, Settings::fault_free(1).network, trial::boot);
    let nodes: Vec<NodeId> = (1..=5).map(NodeId).collect();
    let membership = Membership::of_voters(nodes.iter().map(operator::member).collect());
    nodes.into_iter().for_each(|node| network.add(node, &membership));
    assert!(network.run_until(2 * SECOND).is_none());
    network
}

/// The responses to all requests that end within ten seconds.
fn responses(network: &mut Network) -> Vec<Response> {
    let end_ns = network.now_ns() + 10 * SECOND;
    let responses = std::iter::from_fn(|| network.run_until(end_ns));
    let decode = |(_, response): (_, Option<Bytes>)| Response::from_bytes(response?).ok();
    responses.filter_map(decode).collect()
}

fn only_object(network: &mut Network) -> Object {
    let object = match &responses(network)[..] {
        [Response::Done { object, .. }] => object.clone(),
        other => panic!("there is one response, not {other:?}"),
    };
    object.expect("the key exists")
}

#[test]
fn parallel_writes_end_with_a_refusal_before_the_object_is_too_large() {
    const WRITES: u64 = 200;
    let mut network = start();
    for number in 0..WRITES {
        let mut value = number.to_le_bytes().to_vec();
        value.resize(20_000, 0);
        let change = Change::Write(value.into());
        let request = Request::Change { key: KEY, change, seen: None, quorum: QUORUM };
        network.request(NodeId(1 + number % 5), request).expect("the node runs");
    }
    let responses = responses(&mut network);
    assert_eq!(responses.len() as u64, WRITES, "every request ends");
    let refused =
        responses.iter().filter(|response| **response == Response::TooLarge(OBJECT_BYTES_MAX));
    let refused = refused.count();
    let done = responses.iter().filter(|response| is_done(response)).count();
    assert_eq!(refused + done, responses.len());
    assert!(refused > 0 && done > 20, "{refused} writes were refused, and {done} made");

    network.request(NodeId(1), Request::Read { key: KEY, quorum: Quorum { nodes: 3, ..QUORUM } });
    let object = only_object(&mut network);
    let dynamo::Value::Register(siblings) = &object.value else { panic!("it is a register") };
    let values: BTreeSet<&Bytes> = siblings.values().collect();
    assert_eq!(values.len(), done, "what was refused is not there, and nothing else is missing");
    assert!(object.to_bytes().len() < 3 * OBJECT_BYTES_MAX as usize, "each replica adds its part");

    // A client that has seen all of them can replace them.
    let change = Change::Write(Bytes::from_static(b"one"));
    let seen = Some(object.context());
    network.request(NodeId(2), Request::Change { key: KEY, change, seen, quorum: QUORUM });
    let dynamo::Value::Register(siblings) = only_object(&mut network).value else {
        panic!("it is a register")
    };
    assert_eq!(siblings.into_values().collect::<Vec<_>>(), ["one"]);
}

const fn is_done(response: &Response) -> bool {
    matches!(response, Response::Done { .. })
}
