//! A run in the player is the run of `archipel sim`, and the text of a scenario always gives the same run.

use archipel_player::{FullRun, PlayResponder, Player};
use clusters::Scenario;
use serde_json::{Value, json};

use crate::request;

fn parse_scenario(text: &str) -> Scenario {
    text.parse().unwrap_or_else(|malformed| panic!("{text}: {malformed}"))
}

fn run_to_end(scenario: &Scenario) -> FullRun {
    Player::run_to_end(scenario).expect("this build contains the system")
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn a_run_in_the_player_has_the_event_hash_of_archipel_sim() {
    for text in [
        "--seed 1",
        "--seed 17",
        "--seed 42 --time-limit 2s",
        "--system queue --seed 7",
        "--system chat --seed 7",
        "--system shop+bank --seed 7",
        "--system dht --seed 3",
        "--system dht --seed 7 --no-faults",
        "--seed 5 --no-faults --nodes 5 --time-limit 4s",
    ] {
        let scenario = parse_scenario(text);
        let played = run_to_end(&scenario);
        let simulated = scenario.run(None);
        assert_eq!(
            (played.hash, played.finding.map(Into::into)),
            (simulated.hash, simulated.bug),
            "{text}"
        );
    }
}

/// A scenario with every kind of action.
const ACTIONS: &str = "--seed 5 --no-faults --nodes 5 --time-limit 9s --actions \
    1000:cut:1-2,1000:slow:3,1100:lossy:4to5,1200:power-cut:1,1700:restart:1,1800:pause:2,2200:resume:2,2300:heal:3,\
    2400:torn-write:3,3000:fail-write:4,3600:stall-disk:5,3900:repair-disk:5,4000:fill-disk:1,4100:repair-disk:1,\
    4200:expire-timer:2,4300:write:0@3,4350:read:1@3,\
    4400:stale-read:1@3,4500:delay:2000,4500:drop:2001,4500:deliver:2002,5000:power-cut:2,5001:flip-bit:2,\
    5100:restart:2,\
    6000:heal:1,\
    6500:delay-writes:3,7000:delay-timer:4";

/// A scenario with every kind of action in the hash table.
const DHT_ACTIONS: &str = "--system dht --seed 5 --no-faults --nodes 12 --time-limit 12s --actions \
    3500:write:0@2,3600:read:1@9,4000:power-cut:3,4100:cut:1-2,4200:slow:4,4300:lossy:5to6,4400:write:1@7,\
    4600:delay:2000,4600:drop:2001,4600:deliver:2002,5000:read:0@8,6000:restart:3,\
    7000:power-cut:1,7000:power-cut:2,7100:cut:5,9000:heal:5";

#[test]
fn a_run_with_actions_can_be_repeated_from_its_scenario() {
    assert_repeatable(ACTIONS);
    assert_repeatable(DHT_ACTIONS);
}

fn assert_repeatable(text: &str) {
    let first = parse_scenario(text);
    let outcome = first.run(None);
    assert_eq!(outcome.bug, None, "the cluster tolerates the faults of one node at a time");
    let again = parse_scenario(&first.to_string());
    assert_eq!(again.run(None).hash, outcome.hash);
    assert_eq!(run_to_end(&again).hash, outcome.hash);
    let without = Scenario { actions: Vec::new(), ..first };
    assert_ne!(without.run(None).hash, outcome.hash);
}

fn first_steps(responder: &mut PlayResponder, steps: u64) -> Vec<Value> {
    let moment = |step| json!({ "ask": "moment", "step": step, "language": "en" });
    let without_later_steps = |mut response: Value| {
        // Clear the fields that depend on later steps.
        response["steps"] = Value::Null;
        response["until"] = Value::Null;
        response["flights"] = Value::Null;
        response
    };
    (0..steps).map(|step| without_later_steps(request(responder, &moment(step)))).collect()
}

#[test]
fn an_action_in_the_past_changes_nothing_before_it() {
    let mut responder = PlayResponder::default();
    let opened = request(
        &mut responder,
        &json!({ "ask": "open", "scenario": "--seed 7 --no-faults --nodes 3" }),
    );
    let progress =
        request(&mut responder, &json!({ "ask": "run", "until": 2_000_000, "events": 100_000 }));
    assert_eq!(progress["isThere"], true);
    let step = request(&mut responder, &json!({ "ask": "moment", "us": 900_000 }))["step"]
        .as_u64()
        .unwrap();
    let before = first_steps(&mut responder, step);
    let changed =
        request(&mut responder, &json!({ "ask": "action", "step": step, "action": "power-cut:1" }));
    assert_ne!(changed["scenario"], opened["scenario"]);
    request(&mut responder, &json!({ "ask": "open", "scenario": changed["scenario"] }));
    request(&mut responder, &json!({ "ask": "run", "until": 2_000_000, "events": 100_000 }));
    assert_eq!(first_steps(&mut responder, step), before);
    let step_after =
        request(&mut responder, &json!({ "ask": "moment", "us": changed["at"] }))["step"]
            .as_u64()
            .unwrap();
    let moment =
        request(&mut responder, &json!({ "ask": "moment", "step": step_after, "language": "en" }));
    assert_eq!(moment["nodes"][0]["state"], "down");
    assert_eq!(moment["told"][0]["says"], "Node 1 loses power.");
}

#[test]
fn the_steps_of_a_lookup_are_explained() {
    let mut responder = PlayResponder::default();
    let text =
        "--system dht --seed 7 --no-faults --actions 5000:power-cut:3,6000:read:0@5,8000:restart:3";
    request(&mut responder, &json!({ "ask": "open", "scenario": text }));
    let progress =
        request(&mut responder, &json!({ "ask": "run", "until": 12_000_000, "events": 100_000 }));
    let steps = first_steps(&mut responder, progress["steps"].as_u64().unwrap());
    let sentences = || steps.iter().flat_map(|step| step["told"].as_array().unwrap());
    for wanted in [
        "Node 16 joins the network",
        "Node 5 looks up key",
        "the nodes nearest to key",
        "has found key",
        "Node 3 loses power.",
        "No response for two seconds: 3.",
        "Node 3 starts.",
    ] {
        let is_wanted =
            |explanation: &Value| explanation["says"].as_str().unwrap().contains(wanted);
        assert!(sentences().any(is_wanted), "no sentence contains `{wanted}`");
    }
    let is_filled = |explanation: &Value| !explanation["says"].as_str().unwrap().contains('{');
    assert!(sentences().all(is_filled));
    // In the end, every node has others in its routing table, and stored values have names.
    let last = steps.last().unwrap()["nodes"].as_array().unwrap();
    assert_eq!(last.len(), 16);
    assert!(last.iter().all(|node| !node["look"]["knows"].as_array().unwrap().is_empty()));
    assert!(last.iter().any(|node| node["look"]["keeps"][0].as_str().is_some()));
}

#[test]
fn an_invalid_request_gets_an_error() {
    let mut responder = PlayResponder::default();
    for (fields, error) in [
        ("{}", "unknown request ``"),
        ("no json", "unknown request ``"),
        (r#"{"ask": "moment", "step": 0}"#, "no scenario is open"),
        (r#"{"ask": "open", "scenario": "--nodes 3"}"#, "--seed is missing"),
        (
            r#"{"ask": "code", "item": "core/raft/src/lib.rs#x"}"#,
            "`core/raft/src/lib.rs#x` is not shown here",
        ),
    ] {
        let response: Value =
            serde_json::from_str(&responder.respond(fields)).expect("the response is JSON");
        assert_eq!(response["error"], error, "{fields}");
    }
}
