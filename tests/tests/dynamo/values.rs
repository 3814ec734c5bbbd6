//! The leaderless store: a key that grows by merging.

use harness::{Cluster, wait_for, wait_until};
use serde_json::{Value, json};

const VALUE_BYTES: usize = 250_000;

/// Together, this many values exceed the size of a log entry.
const VALUES: usize = 20;

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_key_that_has_grown_by_merging_is_read_and_repaired() {
    let cluster = Cluster::start_with_network("dynamo-growth", 5, &["--system", "dynamo"]);
    let get =
        |index, path: &str| Some(cluster.client_without_retries(index).get(path).ok()?.json());
    let put = |index, path: &str, body: String| {
        let mut client = cluster.client_without_retries(index);
        client
            .request("PUT", path, &[], body.as_bytes())
            .is_ok_and(|response| response.status == 200)
    };
    let ring =
        wait_for("the ring", || get(0, "/ring?key=big").filter(|ring| ring["partition"].is_u64()));
    let at = |number: &Value| usize::try_from(number.as_u64().unwrap()).unwrap();
    let replicas = ring["partitions"][at(&ring["partition"])].as_array().unwrap();
    let is_replica = |index: &usize| {
        replicas
            .iter()
            .any(|replica| ring["members"][at(replica)]["name"] == cluster.nodes[*index].name)
    };
    let stand_ins: Vec<usize> = (0..5).filter(|index| !is_replica(index)).collect();
    let has_key = |index| {
        get(index, "/hashes").is_none_or(|body| !body["hashes"][at(&ring["partition"])].is_null())
    };

    let body = json!({ "value": "x".repeat(VALUE_BYTES) }).to_string();
    let mut written = 0;
    while written < VALUES {
        cluster.network().cut_off(&stand_ins[..1]);
        cluster.network().cut_off(&stand_ins[1..]);
        for index in &stand_ins {
            wait_until("a node that suspects all others", || {
                let members = get(*index, "/status").map(|status| status["members"].clone());
                let members = members.iter().filter_map(Value::as_array).flatten();
                members.filter(|member| member["suspected"] == true).count() == 4
            });
            written += (0..2).filter(|_| put(*index, "/key/big?w=1", body.clone())).count();
        }
        cluster.network().heal();
        wait_until("the handoff", || !stand_ins.iter().any(|index| has_key(*index)));
    }

    let read = || get(stand_ins[0], "/key/big?r=3&strict=true");
    wait_until("the repair", || {
        let Some(big) = read() else { return false };
        let Some(siblings) = big["siblings"].as_array() else { return big["value"] == "small" };
        // A repair write that seemed to fail may have taken effect. In that case only siblings from repair writes
        // remain.
        assert!(
            siblings.len() >= written || siblings.iter().all(|sibling| sibling["value"] == "small")
        );
        let body = json!({ "value": "small", "context": big["context"] });
        put(stand_ins[1], "/key/big", body.to_string());
        false
    });
    // Nothing restarts the nodes in this test, so if all of them respond, none has crashed.
    for index in 0..5 {
        wait_for("a node that responds", || get(index, "/status"));
    }
}
