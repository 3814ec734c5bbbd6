//! What the responses of the leaderless store show of a key, and what their contexts cover.

use harness::{Folder, wait_until};
use serde_json::{Value, json};

use crate::{
    operations::access::users::{PASSWORD, auth_header, queue_user, request},
    support::steady::start_node,
};

/// Sends a request that must succeed, and returns the body of its response.
fn ask(port: u16, user: &str, method: &str, path: &str, body: &Value) -> Value {
    let response = request(port, user, method, path, &body.to_string());
    assert_eq!(response.status, 200, "{method} {path}: {}", response.text);
    assert_eq!(response.header("x-context").is_some(), response.body["context"].is_string());
    response.body
}

#[test]
fn a_user_who_may_only_write_is_shown_no_stored_values() {
    let folder = Folder::new("contexts-write-only");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "writers", "write:secret*"], "");
    queue_user(&file, &["role", "owners", "write:secret*", "read:secret*"], "");
    queue_user(&file, &["add", "eve", "writers"], PASSWORD);
    queue_user(&file, &["add", "ann", "owners"], PASSWORD);
    let (_node, port) = start_node("dynamo", &["--users", &file]);
    let [eve, ann] = ["eve", "ann"].map(|user| auth_header(user, PASSWORD));
    let field = |name: &str| json!({ "fields": { name: { "counter": { "add": 1 } } } });
    for ((method, path), shown, of_ann, of_eve) in [
        (("PUT", "/key/secret"), "value", json!({ "value": "a" }), json!({ "value": "e" })),
        (
            ("POST", "/set/secret"),
            "elements",
            json!({ "insert": ["a"] }),
            json!({ "remove": ["e"] }),
        ),
        (("POST", "/counter/secret"), "value", json!({ "add": 7 }), json!({ "add": 0 })),
        (("POST", "/map/secret"), "fields", field("a"), field("e")),
    ] {
        let body = ask(port, &ann, method, path, &of_ann);
        assert!(body.get(shown).is_some() && body["context"].is_string(), "{body}");
        let body = ask(port, &eve, method, path, &of_eve);
        assert_eq!(body, json!({ "key": "secret", "context": null, "nodes": body["nodes"] }));
        assert_eq!(ask(port, &eve, "DELETE", path, &json!({}))["context"], Value::Null);
    }
}

#[test]
fn a_write_with_the_context_of_a_deletion_keeps_the_siblings_that_survived_it() {
    let (_node, port) = start_node("dynamo", &[]);
    let send = |method, body| ask(port, "", method, "/key/color", &body);
    let red = send("PUT", json!({ "value": "red" }));
    send("PUT", json!({ "value": "blue" }));
    let deletion = send("DELETE", json!({ "context": red["context"] }));
    assert_eq!(deletion["deleted"], false);
    let green = send("PUT", json!({ "value": "green", "context": deletion["context"] }));
    assert_eq!(green["siblings"], json!([{ "value": "blue" }, { "value": "green" }]));
}

#[test]
fn a_deletion_removes_exactly_the_additions_that_its_context_has_seen() {
    let (_node, port) = start_node("dynamo", &[]);
    let format = || request(port, "", "GET", "/status", "").body["format"]["writes"].as_u64();
    wait_until("format 10", || format() >= Some(10));
    let send = |method, body| ask(port, "", method, "/counter/apples", &body);
    let responses: Vec<Value> = (0..50).map(|_| send("POST", json!({ "add": 1 }))).collect();
    for seen in [10, 16, 17, 40] {
        send("DELETE", json!({ "context": responses[seen - 1]["context"] }));
        assert_eq!(send("GET", json!({}))["value"], 50 - seen);
    }
}
