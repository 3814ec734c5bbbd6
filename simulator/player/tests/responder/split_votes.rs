//! The button "Cause a split vote" works at any moment.

use std::collections::BTreeSet;

use archipel_player::PlayResponder;
use serde_json::{Value, json};

use crate::request;

/// Opens a scenario, and returns the cluster with its history at a moment in milliseconds.
fn open_at(responder: &mut PlayResponder, scenario: &str, at_ms: u64) -> Value {
    request(responder, &json!({ "ask": "open", "scenario": scenario }));
    request(responder, &json!({ "ask": "run", "until": at_ms * 1_000, "events": 1_000_000 }));
    request(responder, &json!({ "ask": "moment", "us": at_ms * 1_000, "history": 0 }))
}

#[test]
fn a_term_has_several_candidates_and_no_leader() {
    let faults = ["", " --actions 400:power-cut:1", " --actions 400:cut:2,400:pause:1"];
    for (seed, faults) in (0..15).zip(faults.iter().cycle()) {
        let nodes = 2 + seed % 4;
        let at_ms = 100 + seed * 60;
        let scenario = format!("--seed {seed} --no-faults --nodes {nodes}{faults}");
        let mut responder = PlayResponder::default();
        let before = open_at(&mut responder, &scenario, at_ms);
        let plan = request(&mut responder, &json!({ "ask": "split-vote", "step": before["step"] }));
        let plan = plan["scenario"].as_str().unwrap_or_else(|| panic!("no plan for {scenario}"));
        let after = open_at(&mut responder, plan, at_ms + 1_500);
        let changes = after["history"]["changes"].as_array().expect("a list");
        let count = |role: &str, term: u64| {
            let new = changes.iter().filter(|change| change["at"].as_f64() > before["at"].as_f64());
            let matching = new.filter(|change| change["role"] == role && change["term"] == term);
            matching.map(|change| change["node"].as_u64()).collect::<BTreeSet<_>>().len()
        };
        assert!(
            (1..9).any(|term| count("candidate", term) > 1 && count("leader", term) == 0),
            "{plan}"
        );
    }
}

#[test]
fn a_single_node_cannot_split_a_vote() {
    let mut responder = PlayResponder::default();
    let moment = open_at(&mut responder, "--seed 7 --no-faults --nodes 1", 500);
    let plan = request(&mut responder, &json!({ "ask": "split-vote", "step": moment["step"] }));
    assert!(plan["scenario"].is_null(), "{plan}");
}
