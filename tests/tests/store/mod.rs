//! The Redis-compatible store over HTTP on real nodes, and the cache of the Rust client.

mod levels;
mod library;
mod upgrade;

use harness::{
    Cluster, SHORT_REQUEST_TIMEOUT,
    http::{Client, Response},
    wait_for, wait_until,
};
use serde_json::{Value, json};

const SYSTEM: [&str; 2] = ["--system", "store"];

fn put(client: &mut Client, path: &str, value: &Value) -> Response {
    client.request("PUT", &format!("/key/{path}"), &[], value.to_string().as_bytes()).unwrap()
}

/// The session in the course's chapter, with the responses printed there.
#[test]
fn the_session_of_the_chapter_gets_the_documented_responses() {
    let cluster = Cluster::start_steady("store-course", 1, &SYSTEM);
    let mut client = cluster.client(0);
    let text_of = |response: Response| response.text.trim_end().to_owned();
    assert_eq!(
        text_of(put(&mut client, "name", &json!("Alice"))),
        r#"{"success":true,"key":"name","value":"Alice"}"#
    );
    put(&mut client, "age", &json!(30));
    let user = json!({ "name": "Alice", "age": 30, "city": "Paris" });
    assert_eq!(
        text_of(put(&mut client, "user:1", &user)),
        r#"{"success":true,"key":"user:1","value":{"name":"Alice","age":30,"city":"Paris"}}"#
    );
    put(&mut client, "tags", &json!(["a", "b", "c"]));
    let mut get = |path: &str| text_of(client.get(path).unwrap());
    assert_eq!(get("/key/name"), r#"{"key":"name","value":"Alice"}"#);
    assert_eq!(
        get("/key/user:1"),
        r#"{"key":"user:1","value":{"name":"Alice","age":30,"city":"Paris"}}"#
    );
    assert_eq!(get("/keys"), r#"{"totalKeys":4,"keys":["name","age","user:1","tags"]}"#);
    assert_eq!(text_of(client.delete("/key/age").unwrap()), r#"{"success":true,"key":"age"}"#);
    assert_eq!(
        text_of(client.get("/keys").unwrap()),
        r#"{"totalKeys":3,"keys":["name","user:1","tags"]}"#
    );
    assert_eq!(client.get("/key/age").unwrap().error(), (404, "not_found".to_owned()));
}

#[test]
fn writes_can_be_conditional_and_expire() {
    let cluster = Cluster::start_steady("store-expect", 1, &SYSTEM);
    let mut client = cluster.client(0);
    let first = put(&mut client, "a?expect=absent", &json!(1));
    let revision = first.header("x-revision").unwrap().to_owned();
    let refused = put(&mut client, "a?expect=absent", &json!(2));
    assert_eq!(refused.error(), (409, "mismatch".to_owned()));
    assert_eq!(refused.header("x-revision").unwrap(), revision, "it says what stands in the way");
    assert_eq!(put(&mut client, &format!("a?expect={revision}"), &json!(3)).status, 200);
    let late = put(&mut client, &format!("a?expect={revision}"), &json!(4));
    assert_eq!(late.error(), (409, "mismatch".to_owned()));
    assert_eq!(client.get("/key/a").unwrap().json()["value"], 3);
    let path = format!("/key/a?expect={revision}");
    assert_eq!(client.delete(&path).unwrap().status, 409);

    put(&mut client, "later?ttlSeconds=3600", &json!("here"));
    assert_eq!(put(&mut client, "soon?ttlSeconds=1", &json!("gone")).status, 200);
    wait_until("the end of its time", || {
        client.get("/key/soon").is_ok_and(|response| response.status == 404)
    });
    assert_eq!(client.get("/key/later").unwrap().status, 200);
    for wrong in ["a?ttlSeconds=0", "a?ttlSeconds=x", "a?expect=1.5", "a?ack=most", "a?ttl=1"] {
        assert_eq!(put(&mut client, wrong, &json!(1)).status, 400, "{wrong}");
    }
    assert_eq!(client.get("/key/a?consistency=mostly").unwrap().status, 400);
}

/// The walk-through of chapter 6: the leader stops, another node takes over, and the old leader returns as a follower.
/// Without a majority no write is acknowledged.
#[test]
fn writes_go_on_without_the_leader_and_are_refused_without_a_majority() {
    let mut cluster =
        Cluster::start_steady("store-walk", 3, &[SYSTEM, SHORT_REQUEST_TIMEOUT].concat());
    let leader = cluster.wait_for_leader();
    let follower = (leader + 1) % 3;
    wait_until("any node takes a write", || {
        put(&mut cluster.client(follower), "a", &json!(1)).status == 200
    });
    let refused = put(&mut cluster.client_without_retries(follower), "a?forward=false", &json!(2));
    assert_eq!(refused.error(), (503, "not_leader".to_owned()));
    let address = refused.json()["leader"].as_str().unwrap().to_owned();
    assert_eq!(address, cluster.nodes[leader].address(), "an address that can be used");

    cluster.nodes[leader].kill();
    let is_accepted =
        |cluster: &Cluster| put(&mut cluster.client(follower), "a", &json!(3)).status == 200;
    wait_until("a write under the next leader", || is_accepted(&cluster));
    cluster.start_all();
    let back = wait_for("the old leader", || {
        let response = cluster.client(leader).get("/key/a?consistency=eventual").ok()?;
        (response.status == 200 && response.json()["value"] == 3).then_some(response.json())
    });
    assert_eq!(back["nodeRole"], "follower");

    let left = cluster.wait_for_leader();
    (0..3).filter(|index| *index != left).for_each(|index| cluster.nodes[index].kill());
    let alone = put(&mut cluster.client_without_retries(left), "a", &json!(4));
    assert!(matches!(alone.status, 503 | 504), "{alone:?}");
}
