//! A user leaves the chat when their WebSocket closes.

use harness::wait_for;
use serde_json::{Value, json};

use crate::{
    Served,
    clients::{ask, open},
};

fn join(user: &str) -> String {
    json!({ "type": "join", "user": user, "after": 0 }).to_string()
}

/// Waits until the program has received `leave` for this user, and returns all users for whom it has received `leave`.
fn wait_for_leave(node: &Served, user: &str) -> Value {
    wait_for("the user has left", || {
        let users = node.post("who_left", &json!({})).body["users"].take();
        users.as_array()?.contains(&json!(user)).then_some(users)
    })
}

#[test]
fn closing_a_socket_sends_leave_unless_its_user_has_joined_again() {
    let node = Served::start(|config| config.limits.client_timeout = crate::HOUR);
    let [mut old, mut new] = [(); 2].map(|()| open(&node, None).unwrap());
    ask(&mut old, &join("ann"));
    ask(&mut old, r#"{"type": "join", "user": "another protocol"}"#);
    ask(&mut old, &join("zoe"));
    ask(&mut new, &join("ann"));
    drop(old);
    assert_eq!(wait_for_leave(&node, "zoe"), json!(["zoe"]));
    drop(new);
    assert_eq!(wait_for_leave(&node, "ann"), json!(["zoe", "ann"]));
}
