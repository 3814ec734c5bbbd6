//! The guarantees of each consistency level on both sides of a partition.

use std::thread;

use harness::{
    Cluster, SHORT_REQUEST_TIMEOUT,
    http::{Client, Response},
    wait_for, wait_until,
};
use serde_json::json;

use super::{SYSTEM, put};

#[test]
fn an_isolated_node_serves_what_each_consistency_level_allows() {
    let mut cluster = Cluster::with_network("store-levels", 3);
    cluster.start_all_steady(&[SYSTEM, SHORT_REQUEST_TIMEOUT].concat());
    let leader = cluster.wait_for_leader();
    let lonely = (leader + 1) % 3;
    // A client that does not retry refused requests.
    let mut client = Client::new(cluster.client_ports()[lonely]);
    let get = |client: &mut Client, level: &str, last_read: &str| -> Response {
        let headers = [("x-seen", last_read)];
        client.request("GET", &format!("/key/a?consistency={level}"), &headers, b"").unwrap()
    };
    wait_until("a write", || put(&mut cluster.client(leader), "a", &json!("old")).status == 200);
    let read = wait_for("a read", || {
        Some(get(&mut client, "strong", "0")).filter(|read| read.status != 503)
    });
    assert_eq!(read.json()["value"], "old");

    let network = cluster.network();
    network.cut_off(&[lonely]);
    let new = wait_for("a write on the other side", || {
        let response = put(&mut cluster.client(leader), "a", &json!("new"));
        (response.status == 200).then_some(response)
    });
    let observed = new.header("x-seen").unwrap().to_owned();
    assert_eq!(get(&mut client, "eventual", "0").json()["value"], "old");
    assert_eq!(
        get(&mut client, "bounded=3600s", "0").json()["value"],
        "old",
        "it is not so old yet"
    );
    assert_eq!(get(&mut client, "session", "0").json()["value"], "old", "it has seen nothing else");
    assert_eq!(get(&mut client, "session", &observed).error(), (503, "behind".to_owned()));
    wait_until("the copy is too old", || get(&mut client, "bounded=10ms", "0").status == 503);
    // A write at the weakest level may be lost, as its response says.
    let accepted = put(&mut cluster.client(leader), "b?ack=leader", &json!(1));
    assert_eq!((accepted.status, &accepted.json()["accepted"]), (202, &json!(true)));
    let (strong, missing) = thread::scope(|scope| {
        let strong = scope.spawn(|| get(&mut client, "strong", "0").status);
        // On a busy machine even the majority may miss the timeout.
        let missing = wait_for("a write that reaches the majority", || {
            let response = put(&mut cluster.client(leader), "a?ack=all", &json!("newer"));
            (response.status != 504 || response.json()["onDisks"] == 2).then_some(response)
        });
        (strong.join().unwrap(), missing)
    });
    assert_eq!(strong, 503);
    assert_eq!(missing.error(), (504, "not_on_all".to_owned()));
    assert_eq!((&missing.json()["onDisks"], &missing.json()["disks"]), (&json!(2), &json!(3)));

    network.heal();
    wait_until("the node to be back", || {
        let response = get(&mut client, "session", &observed);
        response.status == 200 && response.json()["value"] != "old"
    });
    wait_until("all disks", || {
        let response = put(&mut cluster.client(lonely), "a?ack=all", &json!("all"));
        response.status == 200
    });
}
