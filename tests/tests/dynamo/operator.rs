//! What an operator of the leaderless store uses: the choice of N, listings, metrics and the comparison.

use std::collections::BTreeMap;

use harness::{Cluster, http::Client, wait_for, wait_until};
use serde_json::{Value, json};

use crate::{operations::cluster::members::joiner, support::steady::run};

/// Retries a request until its status is 200, and returns the body.
fn send(client: &mut Client, method: &str, path: &str, body: &Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    wait_for(&format!("{method} {path}"), || {
        let response = client.request(method, path, &[], body.as_bytes()).ok()?;
        (response.status == 200).then(|| response.json())
    })
}

/// Fetches all pages of a listing, rotating through `nodes` from page to page.
fn list(cluster: &Cluster, nodes: &[usize], query: &str) -> Vec<Vec<Value>> {
    let mut pages = Vec::new();
    let mut next = Some(String::new());
    while let Some(cursor) = next {
        let mut client = cluster.client_without_retries(nodes[pages.len() % nodes.len()]);
        let page =
            send(&mut client, "GET", &format!("/keys?{query}&cursor={cursor}"), &Value::Null);
        pages.push(page["keys"].as_array().unwrap().clone());
        next = page["cursor"].as_str().map(str::to_owned);
    }
    pages
}

/// The sum of a metric of this store on these nodes.
fn total(cluster: &Cluster, nodes: &[usize], name: &str) -> u64 {
    nodes.iter().map(|node| cluster.metric(*node, &format!("archipel_dynamo_{name}"))).sum()
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_chosen_number_of_replicas_holds_after_a_restart_and_for_a_node_that_joins() {
    let mut cluster = Cluster::start("dynamo-n", 3, &["--system", "dynamo", "--replicas", "2"]);
    let replicas = |port: u16| {
        let ring = send(&mut Client::new(port), "GET", "/ring", &Value::Null);
        let sizes = ring["partitions"].as_array().unwrap().iter();
        sizes.map(|nodes| nodes.as_array().unwrap().len()).max().unwrap()
    };
    assert_eq!(replicas(cluster.nodes[0].client_port), 2);
    let refused = cluster.client_without_retries(0).get("/key/a?r=3").unwrap();
    assert_eq!((refused.status, &refused.json()["code"]), (400, &json!("bad_quorum")));

    cluster.nodes[1].kill();
    let name = cluster.nodes[1].name.clone();
    let folder = cluster.nodes[1].folder.clone();
    let node = ["node", "--check", "--system=dynamo", "--replicas=3", "--name", &name, "--dir"];
    let changed = run(&[&node[..], &[folder.to_str().unwrap()]].concat());
    assert!(changed.stderr.contains("created with --replicas 2"), "{changed:?}");
    let options = &mut cluster.nodes[1].options;
    let at = options.iter().position(|option| option == "--replicas").unwrap();
    options.drain(at..at + 2);
    cluster.nodes[1].start();
    assert_eq!(replicas(cluster.nodes[1].client_port), 2);

    let mut new = joiner(&cluster, "new", &["--system", "dynamo"]);
    new.start();
    let status = send(&mut Client::new(new.client_port), "GET", "/status", &Value::Null);
    assert_eq!(status["replicas"], 2);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_listing_returns_each_key_once_while_a_node_is_down_and_the_metrics_show_the_repair() {
    let mut cluster = Cluster::start("dynamo-list", 4, &["--system", "dynamo"]);
    let mut client = cluster.client_without_retries(0);
    let mut expected = BTreeMap::new();
    for number in 0..30 {
        let key = format!("a/{number}");
        let value = number.to_string();
        send(
            &mut client,
            "PUT",
            &format!("/key/{key}?w=3&strict=true"),
            &json!({ "value": value }),
        );
        expected.insert(key, value);
    }
    send(&mut client, "POST", "/set/b?w=3&strict=true", &json!({ "insert": ["x"] }));
    cluster.nodes[3].kill();
    for number in 0..15 {
        let key = format!("a/{number}");
        let read = send(&mut client, "GET", &format!("/key/{key}?strict=true"), &Value::Null);
        let context = json!({ "context": read["context"] });
        send(&mut client, "DELETE", &format!("/key/{key}?strict=true"), &context);
        expected.remove(&key);
    }
    let running = [0, 1, 2];
    assert!(total(&cluster, &running, "tombstones") >= 30, "each is on two nodes or more");

    let pages = list(&cluster, &running, "prefix=a/&limit=4&values=true");
    assert!(pages.iter().all(|page| page.len() <= 4));
    let pair = |key: &Value| {
        // A write that was retried after a timeout leaves identical siblings.
        let value = key["value"].as_str().or_else(|| key["siblings"][0]["value"].as_str());
        (key["key"].as_str().unwrap().to_owned(), value.unwrap().to_owned())
    };
    let mut listed: Vec<_> = pages.concat().iter().map(pair).collect();
    listed.sort();
    assert_eq!(listed, Vec::from_iter(expected));
    let refused = client.get("/keys?r=3").unwrap();
    assert!(refused.status == 503 || refused.json()["cursor"].is_string(), "it is not complete");
    for query in ["cursor=%21", "limit=0", "limit=10001", "r=4"] {
        assert_eq!(client.get(&format!("/keys?{query}")).unwrap().status, 400, "{query}");
    }
    let address = cluster.nodes[1].address();
    for prefix in ["b", "--prefix=b"] {
        let exported = wait_for("an export", || {
            let result = run(&["dynamo", "list", prefix, "--values", "--cluster", &address]);
            result.status.success().then_some(result.stdout)
        });
        let exported: Value = serde_json::from_str(&exported).unwrap();
        assert_eq!(exported, json!({ "key": "b", "kind": "set", "elements": ["x"] }));
    }

    assert!(total(&cluster, &[0], "siblings_count") >= 45);
    assert!(total(&cluster, &[0], "object_bytes_sum") > 45);
    for name in ["handoff_objects_total", "anti_entropy_rounds_total"] {
        wait_until(name, || total(&cluster, &running, name) > 0);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_comparison_finds_no_lost_write() {
    let result = run(&["dynamo", "compare", "--seconds", "2", "--json"]);
    assert!(result.status.success(), "{result:?}");
    let result: Value = serde_json::from_str(&result.stdout).unwrap();
    assert_eq!([&result["store"]["lost"], &result["dynamo"]["lost"]], [0, 0], "{result}");
}
