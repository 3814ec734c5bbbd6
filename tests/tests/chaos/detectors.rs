//! A partition must be visible to every kind of failure detector, and must outlast it.

use std::{thread, time::Duration};

use harness::{Host, Process, Switch, require_program, run, run_within};
use serde_json::Value;

use super::{PATIENT, Setup, assert_says, repository};

const CUT: [&str; 2] = ["--scenario", "leader-cut-off"];

/// A cluster of `detector_store.py`.
#[derive(Clone, Copy, Debug)]
struct Store {
    design: &'static str,
    detector: &'static str,
    timeout_s: u64,
}

const fn with_backup(detector: &'static str, timeout_s: u64) -> Store {
    Store { design: "backup", detector, timeout_s }
}

const fn with_quorum(detector: &'static str, timeout_s: u64) -> Store {
    Store { design: "quorum", detector, timeout_s }
}

const STORES: [Store; 10] = [
    with_backup("read-timeout", 3),
    with_backup("keepalive", 4),
    with_backup("user-timeout", 3),
    with_backup("connect-timeout", 2),
    with_backup("blocking-connect", 3),
    with_backup("datagrams", 10),
    with_backup("heartbeats", 30),
    with_quorum("heartbeats", 10),
    with_quorum("keepalive", 15),
    with_quorum("read-timeout", 30),
];

impl Store {
    fn node_count(self) -> usize {
        if self.design == "backup" { 2 } else { 3 }
    }

    fn arguments(self, variant: &str) -> String {
        format!("{} {} {} {variant}", self.design, self.detector, self.timeout_s)
    }

    /// The store's file, with additional settings at its top.
    fn setup(self, variant: &str, keys: &str) -> Setup {
        Setup::new(&format!(
            "{keys}\ncommand = 'python3 detector_store.py {{name}} {{port}} {{cluster}} {}'
            nodes = {}\nports = ['peer']\nrate = 5
            [client]\nprotocol = 'lines'\nwrite = '{{key}} {{value}}'\nread = '{{key}}'\nfields.value = 'words.0'
            missing = 'none'\nnot-done = 'refused'\nunknown = 'unknown'",
            self.arguments(variant),
            self.node_count()
        ))
    }

    /// Runs the store on hosts of its own, cuts n1 off with nftables, and returns what an independent client sees.
    fn watch_under_packet_filter(self, variant: &str) -> String {
        const CLIENT_PORT: &str = "7000";
        let script = |name| repository().join("tests/tests/chaos").join(name);
        let (_switch, [hosts @ .., client]) = Switch::with_hosts::<4>();
        let hosts = &hosts[..self.node_count()];
        let addresses: Vec<String> =
            (1..=hosts.len()).map(|number| format!("192.0.2.{number}")).collect();
        let cluster = format!("{}:7001", addresses.join(":7001,"));

        let start = |(number, host): (usize, &Host)| {
            let mut node = host.command("python3");
            node.arg(script("detector_store.py")).args([
                &format!("n{number}"),
                CLIENT_PORT,
                &cluster,
            ]);
            Process::watch(node.args(self.arguments(variant).split(' ')))
        };
        let _nodes: Vec<Process> = (1..).zip(hosts).map(start).collect();
        let mut ask = client.command("python3");
        run(ask.arg(script("split_brain_client.py")).args(["ready", &addresses[0], CLIENT_PORT]))
            .success();

        for (index, host) in hosts.iter().enumerate() {
            let blocked = if index == 0 { addresses[1..].join(", ") } else { addresses[0].clone() };
            let chain =
                format!("type filter hook input priority 0; ip saddr {{ {blocked} }} drop;");
            host.run(&format!("nft 'table ip partition {{ chain input {{ {chain} }}; }}'"));
        }
        let seconds = (self.timeout_s + 15).to_string();
        let mut ask = client.command("python3");
        ask.arg(script("split_brain_client.py"));
        ask.args(["watch", &seconds, &addresses[0], &addresses[1], CLIENT_PORT]);
        run_within(Duration::from_mins(5), &mut ask).success().trim().to_owned()
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_split_brain_is_found_if_only_the_timers_of_tcp_detect_the_partition() {
    thread::scope(|scope| {
        for detector in ["keepalive", "user-timeout", "connect-timeout", "blocking-connect"] {
            scope.spawn(move || {
                let result = with_backup(detector, 4).setup("split", PATIENT).run(&CUT);
                assert_says(&result, 1, "n1 is cut off from n2");
            });
        }
    });
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_leaderless_cluster_is_cut_off_until_its_node_goes_on_alone() {
    let result = with_quorum("heartbeats", 10).setup("split", PATIENT).run(&CUT);
    assert_says(&result, 1, " is cut off from ");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_leaderless_cluster_passes_only_after_a_partition_as_long_as_failover() {
    let store = with_quorum("heartbeats", 10);
    let result =
        store.setup("safe", &format!("{PATIENT}failover = '8s'")).run(&["--json", CUT[0], CUT[1]]);
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    let cut = report["scenarios"][0]["faults"].as_array().unwrap().last().unwrap();
    let length = cut["ended"].as_f64().unwrap() - cut["began"].as_f64().unwrap();
    assert!(report["verdict"] == "passed" && length >= 8.0, "{report}");
}

#[test]
#[ignore = "needs root and nftables, and takes ten minutes: `cargo xtask soak` runs it"]
fn soak_the_verdicts_on_ten_failure_detectors_agree_with_a_real_packet_filter() {
    require_program("nft");
    let compare = |store: Store, variant, expected_finding, expected_code| {
        let finding = store.watch_under_packet_filter(variant);
        let result = store.setup(variant, "").run(&CUT);
        println!("{store:?}, {variant}: {finding} under nftables\n{}", result.stdout);
        assert_eq!(
            (finding.as_str(), result.code),
            (expected_finding, Some(expected_code)),
            "{store:?}: {result:?}"
        );
    };
    for stores in STORES.chunks(2) {
        thread::scope(|scope| {
            for &store in stores {
                scope.spawn(move || compare(store, "split", "split brain", 1));
                scope.spawn(move || compare(store, "safe", "one brain", 0));
            }
        });
    }
}
