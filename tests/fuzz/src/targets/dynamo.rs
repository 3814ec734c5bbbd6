//! Messages, commands and requests of the leaderless store. Client changes are also applied to two replicas, with any
//! context that a client can forge.

use dynamo::{
    Actor, Command, DynamoMachine, Key, Message, OBJECT_BYTES_MAX, Object, Query, QueryResult,
    Request, Response, RowNumber, Rules,
};
use kernel::{NodeId, Wire};

use crate::{check_codec, machine::Machine, split_parts};

type Replica = Machine<DynamoMachine>;

fn query(replica: &Replica, query: &Query) -> QueryResult {
    check_codec(&replica.0.query(query.to_bytes())).expect("a result can be decoded")
}

fn objects(replica: &Replica, keys: &[Key]) -> Vec<(Key, Object)> {
    let QueryResult::Objects(objects) = query(replica, &Query::Objects(keys.to_vec())) else {
        panic!("the result of a query for objects is objects");
    };
    objects
}

/// Merges each replica's state of the key into the other replica.
fn exchange(replicas: &mut [Replica; 2], key: &Key) {
    let keys = std::slice::from_ref(key);
    let sent = [1, 0].map(|other| objects(&replicas[other], keys));
    for (replica, objects) in replicas.iter_mut().zip(sent) {
        replica.apply(&Command::Join { objects, is_last_write_wins: false });
    }
    assert_eq!(objects(&replicas[0], keys), objects(&replicas[1], keys), "replicas converge");
}

pub(super) fn run(data: &[u8]) {
    let mut replicas = [Replica::new(), Replica::new()];
    let mut changed = Vec::new();
    for (number, part) in (0..).zip(split_parts(data)) {
        let _: Option<Message> = check_codec(part);
        let _: Option<Command> = check_codec(part);
        let _: Option<Response> = check_codec(part);
        let _: Option<QueryResult> = check_codec(part);
        match check_codec(part) {
            // The server and the coordinator refuse changes that fail these checks.
            Some(Request::Change { key, change, seen, quorum })
                if change.check(key.kind).is_ok()
                    && seen.as_ref().is_none_or(|seen| seen.is_plausible(u64::MAX)) =>
            {
                // The quorum has no other use here, so it selects the replica.
                let node = quorum.nodes % 2;
                changed.push(key.clone());
                replicas[usize::from(node)].apply(&Command::Change {
                    key,
                    change,
                    seen,
                    actor: Actor { node: NodeId(node.into()), row: RowNumber(number) },
                    rules: Rules {
                        is_last_write_wins: quorum.is_strict,
                        is_format_10: quorum.nodes < 128,
                    },
                    object_bytes_max: OBJECT_BYTES_MAX,
                });
            }
            Some(Request::Read { key, .. }) => exchange(&mut replicas, &key),
            Some(Request::Query(asked)) => drop(query(&replicas[0], &asked)),
            _ => {}
        }
    }
    changed.dedup();
    changed.iter().for_each(|key| exchange(&mut replicas, key));
    replicas.iter().for_each(|replica| replica.0.check());
}
