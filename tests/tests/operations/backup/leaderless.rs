//! Backups of the leaderless store.

use harness::{Cluster, http::get};
use serde_json::json;

use super::{back_up, call, run_ok};
use crate::support::steady::{run, start_node};

const KEYS: usize = 40;

#[test]
fn a_backup_merges_the_replicas_and_restores_into_a_ring_of_another_size() {
    let mut old = Cluster::start("dynamo-backup", 4, &["--system", "dynamo"]);
    old.wait_for_latest_format();
    let port = old.nodes[0].client_port;
    call(port, r#"PUT /bucket/last {"lastWriteWins":true}"#);
    call(port, r#"PUT /key/gone?w=3&strict=true {"value":"1"}"#);
    // This node keeps the deleted value if it is one of the key's replicas, and misses all later writes.
    old.nodes[3].kill();
    call(port, "DELETE /key/gone?strict=true");
    for number in 0..KEYS {
        call(port, &format!(r#"POST /set/k{number}?strict=true {{"insert":["a"]}}"#));
    }
    let live = back_up(&old);
    let lost = call(port, r#"PUT /key/color {"value":"lost"}"#);
    old.nodes[2].kill();
    let path = |name: &str| old.folder.join(name).display().to_string();
    let joined = path("joined");
    let partial = path("partial");
    let folders: Vec<String> =
        (1..=4).map(|node| format!("--dir={}", path(&format!("node{node}")))).collect();
    run(&["backup", &joined, "--cluster", &port.to_string(), "--timeout", "1s"])
        .expect(3, "--stale");
    old.kill_all();
    let output = run_ok(&["backup", &joined, &folders[3], &folders[2], &folders[1], &folders[0]]);
    assert!(
        output.contains(&format!("with {} keys", KEYS + 1)) && !output.contains("may lack"),
        "{output}"
    );
    assert!(run_ok(&["backup", &partial, &folders[0], &folders[1]]).contains("may lack"));

    let (_single, port) = start_node("dynamo", &["--restore", &joined]);
    check_restored(port);
    let ring = Cluster::start(
        "dynamo-restored",
        3,
        &["--system", "dynamo", "--replicas", "1", "--restore", &live],
    );
    let port = ring.nodes[0].client_port;
    check_restored(port);
    call(port, r#"PUT /key/color?strict=true {"value":"new"}"#);
    let late = json!({ "value": "late", "context": lost["context"] });
    let siblings =
        call(port, &format!("PUT /key/color?strict=true {late}"))["siblings"].to_string();
    assert!(siblings.contains("new") && siblings.contains("late"), "{siblings}");
}

fn check_restored(port: u16) {
    for number in 0..KEYS {
        assert_eq!(
            call(port, &format!("GET /set/k{number}?strict=true"))["elements"],
            json!(["a"])
        );
    }
    assert_eq!(get(port, "/key/gone").status, 404);
    call(port, r#"PUT /key/last/k?strict=true {"value":"1"}"#);
    assert_eq!(call(port, r#"PUT /key/last/k?strict=true {"value":"2"}"#)["value"], "2");
}
