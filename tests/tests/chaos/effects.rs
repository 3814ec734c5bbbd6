//! A run passes only if its faults took effect. A response that is not understood does not count as a violation.

use serde_json::Value;

use super::{PATIENT, Setup, assert_says, examples::PLANTED, findings};

pub(super) const CLUSTER: &str = "command = 'python3 toy_cluster.py {name} {port} {n1}'
nodes = 2
rate = 10
[client]
write = 'PUT /{key} {value}'
read = 'GET /{key}'
not-done = 503
";

const CUT: [&str; 2] = ["--scenario", "leader-cut-off"];
/// A scenario whose only fault comes long after the first 50 writes.
const LATE_FAULT: &str = "scenario.late.steps = ['wait 40s', 'pause n2 for 1s']";

/// The toy cluster, with additional settings at the top of its configuration file.
fn cluster(keys: &str) -> Setup {
    Setup::new(&format!("{PATIENT}{keys}\n{CLUSTER}"))
}

pub(super) fn only_scenario(setup: &Setup, name: &str) -> Value {
    let result = setup.run(&["--json", "--scenario", name]);
    let mut report: Value =
        serde_json::from_str(&result.stdout).unwrap_or_else(|_| panic!("{result:?}"));
    report["scenarios"][0].take()
}

#[test]
fn a_partition_outlasts_a_slow_failover_and_so_reveals_two_primaries() {
    let scenario = only_scenario(&cluster("env.TAKEOVER = 6"), "leader-cut-off");
    let cut = &scenario["leaderFaults"][0];
    assert_eq!(scenario["verdict"], "violated", "{scenario}");
    assert_eq!(
        [&cut["node"], &cut["effect"], &cut["successor"]],
        ["n1", "takeover", "n2"],
        "{scenario}"
    );
    assert!(scenario["tested"].as_str().unwrap().starts_with("n1 led, and was cut off for "));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn the_last_line_reports_a_missing_failover_unless_the_file_expects_none() {
    let result = cluster("failover = '1s'").run(&CUT);
    let last = result.stdout.lines().last().unwrap();
    assert!(
        result.code == Some(4)
            && last.contains("No node took over from n1, so no failover was tested"),
        "{result:?}"
    );
    let result = cluster("failover = '1s'\nfaults = ['pause']").run(&[
        "--scenario",
        "random",
        "--time",
        "5s",
    ]);
    assert_says(&result, 4, "No node took over from n1");

    let result = cluster("failover = false").run(&CUT);
    assert_says(&result, 0, "no takeover was expected");
    assert!(!result.stdout.contains("No node took over"));
}

#[test]
fn a_run_does_not_pass_if_time_runs_out_while_it_waits_for_a_takeover() {
    let result =
        Setup::new(CLUSTER).run(&["--scenario", "leader-cut-off,restart-all", "--time", "8s"]);
    assert_says(&result, 4, "Time ran out");
    assert_says(&result, 4, "restart-all     skipped, time ran out");
}

#[test]
fn replicas_that_bypass_the_proxies_make_a_partition_undecided() {
    // The sidecar sends some bytes through a proxy, so only the writes during the partition reveal the bypass.
    let keys = "failover = '4s'\nmodel = 'eventual'\nenv.LOCAL_READS = 1\npeer = '127.0.0.1:{client_port}'
        sidecars = 'python3 toy_cluster.py {name} {spare_port} {n1.spare_address}'\nports = ['spare']
        intercept = false";
    let result = cluster(keys).run(&CUT);
    assert_says(&result, 4, "The partition did not isolate n");
    assert_says(&result, 4, "These requests were on different sides of it");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_pass_says_what_it_may_hide_if_connections_succeed_during_a_partition() {
    let result = cluster("failover = false\nintercept = false\nproxy = 'node'").run(&CUT);
    assert_says(&result, 0, "can hide a split brain in a server that relies on a connect timeout");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn short_connections_to_a_real_port_are_cut() {
    let result = cluster("env.TAKEOVER = 6\npeer = 'localhost:{client_port}'").run(&CUT);
    assert_says(&result, 1, "n2 took over");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_node_that_fills_the_proxies_is_named() {
    let keys = "ports = ['spare']\nsidecars = 'python3 hoarder.py {name} {n1.spare_port}'\nready.command = 'false'";
    assert_says(&cluster(keys).run(&CUT), 4, "n2 has opened ");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_random_scenario_passes_only_after_injecting_each_kind_of_fault() {
    let keys = "failover = false\nfaults = ['pause', 'partition', 'delay', 'lose-response']";
    let briefly = ["--scenario", "random", "--time", "6s"];
    // With a long `recovery`, the run may continue past `--time` until all faults have been injected.
    let result = cluster(keys).run(&briefly);
    assert_says(&result, 0, "1 pause, 1 partition, 1 delay, 1 lose-response");
    assert_says(&Setup::new(&format!("{keys}\n{CLUSTER}")).run(&briefly), 4, "Time ran out");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_partition_that_blocks_no_traffic_is_undecided() {
    // Only this one request goes through a proxy, and the replica serves no read that could reveal the bypass.
    let keys = r#"intercept = false
        failover = '1s'
        peer = '127.0.0.1:{client_port}'
        node.n2.prepare = "curl --noproxy '*' http://{n1.address}/role""#;
    assert_says(&cluster(keys).run(&CUT), 4, "The fault `partition` did not affect any message");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_replica_that_polls_rarely_is_cut_off_and_gets_time_to_converge() {
    let keys =
        "failover = false\nmodel = 'eventual'\nenv = { LOCAL_READS = 1, POLL_INTERVAL = 14 }";
    Setup::new(&format!("{keys}\n{CLUSTER}")).run(&CUT).success();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_replica_whose_reads_all_fail_has_not_converged() {
    let run = |status| {
        cluster(&format!("model = 'eventual'\nenv.REFUSAL = {status}"))
            .run(&["--scenario", "no-fault"])
    };
    assert_says(&run(500), 4, "n2 has served no read");
    run(503).success();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_node_that_never_serves_is_not_healthy() {
    let failing = "failover = '1s'\nenv.REFUSAL = 500";
    assert_says(&cluster(failing).run(&CUT), 4, "n2 has served no request and has not taken over");
    let text = format!(
        "recovery = '1s'\nnode.n3.env.REFUSAL = 500\n{}",
        CLUSTER.replace("nodes = 2", "nodes = 3")
    );
    assert_says(&Setup::new(&text).run(&["--scenario", "no-fault"]), 4, "n3: ");
}

#[test]
fn a_refusal_with_status_200_is_shown_and_is_not_a_violation() {
    let setup = cluster("env.REFUSAL = 200");
    let scenario = only_scenario(&setup, "no-fault");
    assert_eq!(
        (&scenario["verdict"], &scenario["nodes"][1]["done"]),
        (&"passed".into(), &0.into()),
        "{scenario}"
    );
    let notes = scenario["notes"].to_string();
    assert!(
        notes.contains("ask n1") && notes.contains("`not-done`") && !notes.contains("no key"),
        "{notes}"
    );
}

#[test]
fn a_peer_port_used_only_in_the_node_list_prompts_a_hint_to_declare_a_second_port() {
    let result = cluster("env.PEER_ADDRESS = '{cluster}'").run(&["--scenario", "no-fault"]);
    assert_says(&result, 0, "Add ports = [\"peer\"]");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_that_serves_before_it_binds_its_port_twice_also_gets_a_second_port() {
    let keys = "env = { PEER_ADDRESS = '{cluster}', LATE_BIND = 50 }";
    let result = cluster(&format!("{keys}\n{LATE_FAULT}")).run(&["--scenario", "late"]);
    assert_says(&result, 0, "Add ports = [\"peer\"]");
    assert_says(&result, 0, "With one port, n1 exited");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_crash_long_after_a_warning_about_a_port_is_reported_and_not_blamed_on_the_port() {
    let keys = "env = { STARTUP_WARNING = 'no metrics: address in use', START_DELAY = 4, CRASH_ONCE = 50 }";
    let result = cluster(&format!("{keys}\n{LATE_FAULT}")).run(&["--json", "--scenario", "late"]);
    assert_eq!(findings(&result), ["crash"], "{result:?}");
    assert!(!result.stdout.contains("different placeholder"), "{result:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn the_leader_query_selects_the_leader_and_a_wrong_query_is_reported() {
    let question = |text: &str| {
        format!("failover = false\nleader = {{ request = 'GET /role', match = '{text}' }}")
    };
    // The result of the leader query decides, even though the other node acknowledges the writes.
    let scenario = only_scenario(&cluster(&question("copy")), "leader-cut-off");
    assert_eq!(scenario["leaderFaults"][0]["node"], "n2", "{scenario}");
    let text = format!("recovery = '1s'\n{}\n{CLUSTER}", question("master"));
    assert_says(&Setup::new(&text).run(&["--scenario", "no-fault"]), 4, "n1: ");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_fault_that_has_no_effect_moves_on_to_the_next_node() {
    // The sidecars make n2 and n3 exchange far more bytes than the leader, wherever that is.
    let noise =
        "ports = ['noise']\nsidecars = 'python3 noise.py {name} {noise_port} {n3.noise_port}'\n";
    let setup = Setup::new(&format!(
        "{PATIENT}{noise}{}",
        PLANTED.replace("MISTAKE", "--mistake early-ack")
    ));
    let result = setup.run(&["--json", "--scenario", "leader-cut-off"]);
    assert_ne!(findings(&result), ["passed"], "{result:?}");
    assert_eq!(result.code, Some(1), "{result:?}");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs seccomp: the full level runs it"]
fn nodes_that_interception_does_not_reach_get_the_addresses_of_proxies() {
    // Under a seccomp filter, the first script fails as sudo does, and the second one shows no traffic between nodes.
    for reaction in
        ["echo 'sudo: The \"no new privileges\" flag is set'; exit 1", "set -- $1 $2 127.0.0.1:$2"]
    {
        let setup = Setup::new(&format!(
            "{PATIENT}failover = false\n{}",
            CLUSTER.replace("python3 toy_cluster.py", "sh start.sh")
        ));
        let script = format!(
            "if grep -q 'NoNewPrivs:.1' /proc/self/status; then {reaction}; fi\n\
             exec python3 toy_cluster.py \"$@\"\n"
        );
        std::fs::write(setup.0.join("start.sh"), script).unwrap();
        let scenario = only_scenario(&setup, "leader-cut-off");
        assert_eq!(scenario["verdict"], "passed", "{scenario}");
        assert!(scenario["notes"].to_string().contains("intercept = false"), "{scenario}");
    }
}
