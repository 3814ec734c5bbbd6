//! The scenarios that a file describes step by step.

use std::fs;

use serde_json::Value;

use super::{
    PATIENT, Setup, assert_says,
    effects::{CLUSTER, only_scenario},
    examples::PLANTED,
};

const MINE: [&str; 2] = ["--scenario", "mine"];
const RESTART: &str = "steps = ['kill all', 'restart', 'wait for write']";

/// The toy cluster, with additional settings and a scenario called `mine`.
fn toy(keys: &str, scenario: &str) -> Setup {
    Setup::new(&format!("{PATIENT}{keys}\n{CLUSTER}[scenario.mine]\n{scenario}"))
}

/// A correct Raft cluster with a scenario called `mine`.
fn raft(scenario: &str) -> Setup {
    let keys = "rate = 10\nleader = { request = 'GET /role', match = 'leader' }";
    let store = PLANTED.replace(" MISTAKE", "");
    Setup::new(&format!("{PATIENT}{keys}\n{store}[scenario.mine]\n{scenario}"))
}

fn seconds(fault: &Value, field: &str) -> f64 {
    fault[field].as_f64().unwrap_or_else(|| panic!("{fault}"))
}

#[test]
fn a_scripted_isolation_of_the_leader_reveals_two_primaries_and_ends_soon_after() {
    let setup = toy("env.TAKEOVER = 3", "steps = ['isolate the leader for 1h']");
    let scenario = only_scenario(&setup, "mine");
    assert_eq!(scenario["verdict"], "violated", "{scenario}");
    assert_eq!(scenario["leaderFaults"][0]["successor"], "n2", "{scenario}");
}

#[test]
fn nodes_are_restarted_in_the_order_of_the_steps_and_as_often_as_repeat_says() {
    let steps = "steps = ['kill n1 n2', 'restart n2', 'wait 300ms', 'restart n1']\nrepeat = 2";
    let scenario = only_scenario(&raft(steps), "mine");
    assert_eq!(scenario["verdict"], "passed", "{scenario}");

    let faults = scenario["faults"].as_array().unwrap();
    let nodes: Vec<&Value> = faults.iter().map(|fault| &fault["nodes"][0]).collect();
    assert_eq!(nodes, ["n2", "n1", "n2", "n1"], "{scenario}");
    assert!(seconds(&faults[1], "ended") - seconds(&faults[0], "ended") >= 0.3, "{scenario}");
}

#[test]
fn a_restart_of_running_nodes_kills_them_first_and_so_reveals_a_lost_write() {
    assert_says(&toy("", "steps = ['restart all']").run(&MINE), 1, "n1 and n2 are killed");
}

#[test]
fn after_a_restart_a_read_is_served_before_a_write_can_hide_a_loss() {
    expect_reads_first(&toy("", RESTART));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn reads_come_first_even_if_the_nodes_take_longer_to_start_than_an_election() {
    expect_reads_first(&toy("env.START_DELAY = 5", RESTART));
}

fn expect_reads_first(setup: &Setup) {
    let scenario = only_scenario(setup, "mine");
    assert_eq!(scenario["verdict"], "violated", "{scenario}");

    let restarted = seconds(&scenario["faults"][0], "ended");
    let requests = fs::read_to_string(setup.0.join("cluster-results/mine/requests.jsonl")).unwrap();
    let served = requests
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap())
        .filter(|request| seconds(request, "began") >= restarted && request["outcome"] == "done");
    let kinds: Vec<Value> =
        served.take(3).map(|request| request["request"]["type"].clone()).collect();
    assert_eq!(kinds, ["read"; 3], "{requests}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_correct_cluster_passes_a_script_with_each_kind_of_step() {
    let steps = "steps = [
        'kill leader', 'wait for takeover', 'restart leader', 'recover',
        'pause leader for 3s', 'wait for write', 'pause follower', 'wait 1s', 'kill-all', 'restart', 'recover',
        'isolate n1', 'isolate n2', 'wait 1s', 'partition n1 n2', 'wait 1s', 'heal', 'cut n1 n3 for 1s', 'recover',
        'delay all for 1s', 'lose-response for 2s', 'pause followers', 'wait 500ms', 'resume',
    ]";
    let scenario = only_scenario(&raft(steps), "mine");
    assert_eq!(scenario["verdict"], "passed", "{scenario}");
    let tested = scenario["tested"].as_str().unwrap();
    assert!(
        tested.contains("1 kill, 1 kill-all, 3 pause, ") && tested.contains("takeover"),
        "{scenario}"
    );
    // "restart leader" has started the node that was killed, and has not killed its successor.
    assert_eq!(scenario["faults"][1]["kind"], "pause", "{scenario}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_script_is_undecided_if_a_step_misses_its_aim() {
    for (keys, steps, reason) in [
        ("", "'isolate leader for 1s'", "add failover = false to [scenario.mine]"),
        (
            "failover = '1s'",
            "'pause leader', 'wait for takeover'",
            "no node took over from n1 within 1 s",
        ),
        ("", "'kill n2', 'pause n2'", "The step \"pause n2\" missed its aim"),
    ] {
        assert_says(&toy(keys, &format!("steps = [{steps}]")).run(&MINE), 4, reason);
    }
    toy("", "steps = ['isolate leader for 1s']\nfailover = false").run(&MINE).success();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_write_that_crosses_a_scripted_partition_makes_it_undecided() {
    let keys = "model = 'eventual'\nenv.LOCAL_READS = 1\npeer = '127.0.0.1:{client_port}'\nintercept = false
        sidecars = 'python3 toy_cluster.py {name} {spare_port} {n1.spare_address}'\nports = ['spare']";
    assert_says(
        &toy(keys, "steps = ['isolate n2 for 4s']").run(&MINE),
        4,
        "The partition did not isolate n2",
    );
}

#[test]
fn a_script_runs_by_default_and_its_name_is_checked() {
    let setup = toy("faults = []", "steps = ['pause n2 for 1s']");
    assert_says(&setup.run(&[]), 0, "✓ mine");
    assert!(fs::exists(setup.0.join("cluster-results/mine/timeline.html")).unwrap());
    assert_says(
        &setup.run(&["--scenario", "mien"]),
        2,
        "There is no scenario mien, only no-fault, ",
    );
    assert_says(&setup.run(&["--scenario", "pause"]), 2, "The nearest is `random`");
}
