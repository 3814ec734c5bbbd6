//! A node whose stored idempotency keys have reached their limit says so, and refuses as little as it can.

use harness::{Cluster, wait_until};
use serde_json::{Value, json};

use crate::{
    operations::disks::full::{OPTIONS, SmallDisk},
    support::steady::run,
};

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn the_idempotency_key_limit_is_reported_and_blocks_neither_deletions_nor_the_command_line() {
    let mut cluster = Cluster::new("key-limit", 1);
    let _disk = SmallDisk::mount(&mut cluster, 127);
    cluster.start_all_steady(&OPTIONS);
    cluster.wait_for_latest_format();
    let mut reader = cluster.client(0);
    let mut client = cluster.client_without_retries(0);
    let mut send_as = |name: &str, method, path, body: &Value| {
        let key = [("X-Client-Id", name), ("X-Serial", "1")];
        client.request(method, path, &key, body.to_string().as_bytes()).unwrap()
    };
    // Each stored response contains the previous value of the key "a", so large values soon reach the limit.
    let swap = json!({ "key": "YQ==", "value": "x".repeat(5200), "prev_kv": true });
    let mut responses = (0..3000).map(|id| send_as(&id.to_string(), "POST", "/v3/kv/put", &swap));
    let refused = responses.find(|response| response.status == 429).expect("the keys have a limit");
    assert!(refused.text.contains("too many idempotency keys"), "{}", refused.text);
    let refused = send_as("writer", "POST", "/kv", &json!({ "key": "a", "value": "1" }));
    assert_eq!(refused.error(), (503, "busy".to_owned()));

    assert_eq!(cluster.metric(0, r#"archipel_limit_reached{limit="idempotency_key_bytes"}"#), 1);
    assert_eq!(reader.get("/ready").unwrap().status, 200);
    let sentence = "idempotency_key_bytes has been reached";
    let addresses = cluster.addresses();
    wait_until("a warning in the log", || cluster.nodes[0].lines().contains(sentence));
    let doctor = run(&["doctor", "--cluster", &addresses]);
    assert!(doctor.stdout.contains(sentence), "{doctor:?}");

    let mut delete = || send_as("cleaner", "POST", "/v3/kv/deleterange", &json!({ "key": "YQ==" }));
    assert_eq!(delete().json()["deleted"], "1");
    run(&["kv", "put", "a", "new", "--cluster", &addresses]).success();
    assert_eq!(delete().json()["deleted"], "1");
    assert_eq!(reader.get("/kv/a").unwrap().status, 200, "the deletion is not repeated");
    cluster.kill_all();
}
