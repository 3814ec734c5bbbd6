//! What the page decides by comes in fields of its own, so that it never has to search a text.

use archipel_player::PlayResponder;
use serde_json::{Value, json};

use crate::request;

const QUIET: &str = "--seed 7 --no-faults --nodes 3 --spares 0 --clients 2 --scripted-clients";

/// The cluster of a scenario at a moment in milliseconds, with its history.
fn moment_at(scenario: &str, ms: u64) -> Value {
    let mut responder = PlayResponder::default();
    request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
    request(&mut responder, &json!({ "ask": "run", "until": ms * 1_000, "events": 1_000_000 }));
    request(&mut responder, &json!({ "ask": "moment", "us": ms * 1_000, "history": 0 }))
}

#[test]
fn an_entry_has_its_kind_and_its_write_and_a_read_its_values() {
    let moment =
        moment_at(&format!("{QUIET} --actions 800:read:1@1,1000:write:0@1,1200:read:1@1"), 1_400);
    let log = moment["nodes"][0]["log"].as_array().expect("a list");
    let writes_of = |kind: &str| -> Value {
        log.iter()
            .filter(|entry| entry["kind"] == kind)
            .map(|entry| entry["write"].clone())
            .collect()
    };
    assert_eq!(writes_of("no-op").get(0), Some(&Value::Null));
    assert_eq!(writes_of("command"), json!([{ "key": "key0", "value": 1 }]));
    let requests = moment["history"]["requests"].as_array().expect("a list");
    let read: Value = requests.iter().map(|request| request["end"]["read"].clone()).collect();
    assert_eq!(read, json!([[], null, ["1"]]));
}

#[test]
fn a_worker_has_the_task_and_the_token_that_the_table_shows() {
    let moment =
        moment_at(&format!("--system queue {QUIET} --actions 1000:write:0@1,1100:read:1@1"), 1_200);
    let taken = &moment["history"]["requests"][1]["end"]["taken"];
    assert_eq!(taken, &json!([{ "id": 1, "name": "t1", "token": 1 }]));
    let task = &moment["history"]["stored"][0]["tables"][0]["rows"][0];
    assert_eq!([&task["task"], &task["state"], &task["deliveries"]], ["1", "reserved", "1"]);
}

#[test]
fn a_node_is_no_longer_shown_as_paused_after_a_random_pause_has_ended() {
    // `archipel sim --seed 7 --trace` shows that node 1 is paused from 2,042 to 3,697 ms.
    let states = [3_690, 3_710].map(|ms| moment_at("--seed 7", ms)["nodes"][0]["state"].take());
    assert_eq!(states, ["paused", "up"]);
}
