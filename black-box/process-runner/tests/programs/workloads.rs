//! The solutions in `course/examples` pass their workloads under all faults, and slightly mutated versions fail with
//! the right explanation.

use std::{
    fs,
    path::{Path, PathBuf},
};

use archipel_process_runner::{Lockstep, Program};
use harness::Folder;
use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{ConsistencyModel, LatencyDistribution, Nemesis, Options},
    report::Report,
    run::Run,
    workloads::WorkloadKind,
};

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../course/examples").join(name)
}

fn solution(workload: WorkloadKind) -> PathBuf {
    example(&format!("{}.py", workload.name().replace('-', "_")))
}

fn nodes(file: &Path, options: &Options) -> Lockstep {
    let program = Program::new(vec![file.into()]).unwrap();
    Lockstep::new(vec![program; options.node_count]).unwrap()
}

/// A short run on three nodes.
fn options(workload: WorkloadKind, nemeses: &[Nemesis]) -> Options {
    let mut options = Options::new(workload, 3);
    options.concurrency = 6;
    options.rate = 40.0;
    options.time_limit_ns = 5 * SECOND_NS;
    options.latency_ns = 5 * MILLISECOND_NS;
    options.latency_distribution = LatencyDistribution::Exponential;
    options.nemeses = nemeses.iter().copied().collect();
    options.nemesis_interval_ns = 2 * SECOND_NS;
    if workload == WorkloadKind::TxnRwRegister {
        options.consistency_models = vec![ConsistencyModel::ReadCommitted];
    }
    options
}

/// Clients of a node that is down wait five seconds, so only a longer run has requests after a restart.
fn with_time_to_recover(options: Options) -> Options {
    Options { rate: 15.0, time_limit_ns: 12 * SECOND_NS, ..options }
}

fn assert_valid(report: &Report) {
    let run = format!("{} with seed {}", report.options.workload.name(), report.seed);
    assert!(report.failure.is_none(), "{run}:\n{}", report.explain());
    assert_eq!(report.undecided, None, "{run}");
}

fn assert_solution_passes(workload: WorkloadKind, seed_count: u64) {
    let options = with_time_to_recover(options(workload, Nemesis::ALL));
    let mut nodes = nodes(&solution(workload), &options);
    let mut requests = 0;
    for seed in 1..=seed_count {
        let report = Run::new(&options, seed).unwrap().finish_with(&mut nodes);
        assert_valid(&report);
        requests += report.history.len() as u64;
    }
    println!("{} passed {seed_count} seeds with {requests} requests", workload.name());
    assert!(requests >= 20 * seed_count, "{} had only {requests} requests", workload.name());
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn each_solution_passes_under_all_faults() {
    for workload in WorkloadKind::OF_MAELSTROM {
        assert_solution_passes(*workload, 1);
    }
}

/// Declares a long test for each workload, so that they can run side by side.
macro_rules! soak_tests {
    ($($name:ident: $workload:ident,)*) => {$(
        #[test]
        #[ignore = "takes two minutes"]
        fn $name() {
            assert_solution_passes(WorkloadKind::$workload, 200);
        }
    )*};
}

soak_tests! {
    soak_echo_passes_200_seeds: Echo,
    soak_unique_ids_passes_200_seeds: UniqueIds,
    soak_broadcast_passes_200_seeds: Broadcast,
    soak_g_set_passes_200_seeds: GSet,
    soak_g_counter_passes_200_seeds: GCounter,
    soak_pn_counter_passes_200_seeds: PnCounter,
    soak_lin_kv_passes_200_seeds: LinKv,
    soak_kafka_passes_200_seeds: Kafka,
    soak_txn_rw_register_passes_200_seeds: TxnRwRegister,
    soak_txn_list_append_passes_200_seeds: TxnListAppend,
}

#[test]
#[ignore = "runs 25 interpreters"]
fn the_broadcast_solution_meets_the_targets_of_gossip_glomers_3d_and_3e() {
    let mut options = Options::new(WorkloadKind::Broadcast, 25);
    options.rate = 100.0;
    options.latency_ns = 100 * MILLISECOND_NS;
    options.time_limit_ns = 5 * SECOND_NS;
    let report = Run::new(&options, 1)
        .unwrap()
        .finish_with(&mut nodes(&solution(options.workload), &options));
    assert_valid(&report);
    let judged: Vec<_> = report.figures.iter().filter(|figure| figure.targets.len() == 2).collect();
    assert_eq!(judged.len(), 3);
    for figure in judged {
        println!("{}: {}", figure.name, figure.value);
        assert!(figure.targets.iter().all(|(_, bound)| figure.value < *bound), "{figure:?}");
    }
}

/// Replaces text in a solution. One of a few seeds must then break `rule`, and be explained with `words`.
#[track_caller]
fn assert_caught(options: &Options, changes: &[(&str, &str)], rule: &str, words: &str) {
    let mut source = fs::read_to_string(solution(options.workload)).unwrap();
    for (right, wrong) in changes {
        assert_eq!(source.matches(right).count(), 1, "{right}");
        source = source.replace(right, wrong);
    }
    let folder = Folder::new("wrong-solution");
    let file = folder.path().join("wrong.py");
    fs::write(&file, source).unwrap();
    fs::copy(example("../library/node.py"), folder.path().join("node.py")).unwrap();
    let mut nodes = nodes(&file, options);
    let is_caught = |seed| {
        let report = Run::new(options, seed).unwrap().finish_with(&mut nodes);
        let explanation = report.explain();
        println!("--- seed {seed}\n{explanation}\n");
        report.failure.is_some_and(|failure| failure.rule() == rule) && explanation.contains(words)
    };
    assert!((1..=20).any(is_caught), "no seed breaks {rule} with the words: {words}");
}

#[test]
fn wrong_echoes_are_caught() {
    let options = Options { node_count: 1, ..options(WorkloadKind::Echo, &[]) };
    assert_caught(
        &options,
        &[(r#"["echo"]}"#, r#"["echo"].upper()}"#)],
        "wrong-echo",
        "returned \"PLEASE ECHO",
    );
    assert_caught(
        &options,
        &[("echo_ok", "echo")],
        "never-succeeded",
        "its `type` is \"echo\", not \"echo_ok\"",
    );
}

#[test]
fn wrong_ids_are_caught() {
    let options = |nemeses| with_time_to_recover(options(WorkloadKind::UniqueIds, nemeses));
    assert_caught(&options(&[]), &[("{node.id}-", "")], "duplicate-id", "Both n");
    assert_caught(
        &options(&[Nemesis::PowerCut]),
        &[("{earlier_starts}-", "")],
        "duplicate-id",
        "-0\" twice",
    );
}

#[test]
fn wrong_broadcasts_are_caught() {
    let mut options = options(WorkloadKind::Broadcast, &[Nemesis::Partition]);
    let no_retry = ("    if batch:\n", "    unconfirmed[peer].clear()\n    if batch:\n");
    assert_caught(&options, &[no_retry], "lost-value", "but the link is cut");
    assert_caught(
        &options,
        &[("sorted(values)", "[str(v) for v in values]")],
        "invented-value",
        "only integers",
    );
    options.availability = Some(1.0);
    options.nemesis_interval_ns = 4 * SECOND_NS;
    let wait_for_peer = (
        "    store([value], acknowledge)",
        r#"    node.call(node.peers[0], {"type": "gossip", "values": [value]}, lambda _: store([value], acknowledge))"#,
    );
    assert_caught(&options, &[wait_for_peer], "availability", "gets no reply by");
}

#[test]
fn wrong_sets_are_caught() {
    let no_flush = (r#"node.call("disk", {"type": "flush"}, acknowledge)"#, "acknowledge(request)");
    assert_caught(
        &options(WorkloadKind::GSet, &[Nemesis::PowerCut]),
        &[no_flush],
        "lost-value",
        "had not flushed",
    );
}

#[test]
fn wrong_counters_are_caught() {
    let no_retry = (r#"reply["body"]["type"] == "cas_ok""#, "True");
    assert_caught(&options(WorkloadKind::GCounter, &[]), &[no_retry], "wrong-sum", "below the sum");
    let larger_sum_wins = (
        "(0, 0)), (additions, total))",
        "(0, 0)), (additions, total), key=lambda share: share[1])",
    );
    assert_caught(
        &options(WorkloadKind::PnCounter, &[]),
        &[larger_sum_wins],
        "wrong-sum",
        "above the sum",
    );
}

#[test]
fn wrong_stores_are_caught() {
    let options = options(WorkloadKind::LinKv, &[]);
    let sequential = (r#"STORE = "lin-kv""#, r#"STORE = "seq-kv""#);
    assert_caught(&options, &[sequential], "not-linearizable", "began after that, and found");
    let forgetful = (
        r#"STORE, request["body"],"#,
        r#"STORE, {**request["body"], "key": node.id + str(request["id"])},"#,
    );
    assert_caught(
        &options,
        &[forgetful],
        "not-linearizable",
        "Maelstrom does not check errors 20 and 22",
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn wrong_logs_are_caught() {
    let options = options(WorkloadKind::Kafka, &[]);
    let no_retry = (r#"reply["body"]["type"] == "cas_ok""#, "True");
    assert_caught(&options, &[no_retry], "offset-reused", "Both the message");
    let after = ("[offsets[key] :]", "[offsets[key] + (offsets[key] > 0) :]");
    assert_caught(&options, &[after], "poll-skips", "although the message");
    assert_caught(&options, &[("[offsets[key] :]", "")], "poll-goes-back", "began with offset 0");
    assert_caught(
        &options,
        &[("[offsets[key] :]", "[offsets[key] : -1]")],
        "lost-message",
        "no poll returned it",
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn wrong_register_transactions_are_caught() {
    let mut options = options(WorkloadKind::TxnRwRegister, &[]);
    let first_write = (
        "[timestamp] = list(written.items())",
        r#"[timestamp] = [(k, v) for f, k, v in steps if f == "w"]"#,
    );
    assert_caught(&options, &[first_write], "G1b", "in the middle of T1");
    let abort = (
        r#"node.reply(request, {"type": "txn_ok", "txn": steps})"#,
        r#"node.reply(request, {"type": "txn_ok", "txn": steps}) if clock % 7 else node.error(request, 30, "")"#,
    );
    assert_caught(&options, &[abort], "G1a", "failed with a definite error");
    options.consistency_models = vec![ConsistencyModel::SnapshotIsolation];
    assert_caught(&options, &[], "lost-update", "neither saw the other's write");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn wrong_list_transactions_are_caught() {
    let options = options(WorkloadKind::TxnListAppend, &[]);
    let local_reads = (
        "    waiting.append(request)\n",
        r#"    steps = request["body"]["txn"]
    if all(kind == "r" for kind, _, _ in steps):
        return node.reply(request, {"type": "txn_ok", "txn": [["r", key, lists[key]] for _, key, _ in steps]})
    waiting.append(request)
"#,
    );
    assert_caught(&options, &[local_reads], "G-single-realtime", "a read is stale");
    assert_caught(&options, &[("list(lists[key])", "lists[key]")], "internal", "T1 read key");
    let ignoring_others = (r#"run(entry["body"]["value"])"#, "run([])");
    assert_caught(&options, &[ignoring_others], "lost-update", "Both T1 and T2 read key");
}
