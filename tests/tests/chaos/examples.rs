//! The files in `examples/chaos` give the verdicts that they announce.

use std::{env, ffi::OsString, fs, thread};

use harness::{CommandResult, foreign, require_program};
use rustix::process::getuid;
use serde_json::Value;

use super::{PATIENT, Setup, assert_says, findings, finish, repository};

pub(super) const PLANTED: &str = "\
command = 'python3 planted_store.py --name {name} --port {port} --peers {peers} --data {folder} MISTAKE'
peer = '{name}={address}'
[client]
write = 'PUT /kv/{key} {value}'
cas = 'PUT /kv/{key}?expect={from} {to}'
read = 'GET /kv/{key}'
not-done = [503]
";

pub(super) fn example(name: &str) -> String {
    fs::read_to_string(repository().join(format!("examples/chaos/{name}.toml"))).unwrap()
}

fn assert_passes(text: &str, options: &[&str]) {
    let result = Setup::new(&format!("{PATIENT}{text}")).run(options);
    assert_eq!(result.code, Some(0), "{}{}", result.stdout, result.stderr);
}

/// `PATH`, with these folders below `target/foreign` prepended and PostgreSQL's folder appended.
fn path_with(folders: &[&str]) -> OsString {
    let mut path: Vec<_> = folders.iter().map(|folder| foreign(folder)).collect();
    path.extend(env::split_paths(&env::var_os("PATH").unwrap()));
    let versions = folder_listing::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    path.extend(versions.map(|version| version.path().join("bin")));
    env::join_paths(path).unwrap()
}

/// Runs a file for Redis, MongoDB or PostgreSQL.
pub(super) fn run_with_servers(text: &str, options: &[&str]) -> CommandResult {
    let programs = if text.contains("mongod") { "mongodb/bin" } else { "redis-8/bin" };
    let setup = Setup::new(text);
    // PostgreSQL refuses to run as root, so it gets a user namespace in which it has another id.
    let mut command = harness::command(if getuid().is_root() { "unshare" } else { "env" });
    if getuid().is_root() {
        command.args(["--map-user=1000", "--map-group=1000"]);
    }
    command
        .arg(harness::program())
        .args(["chaos", "--json"])
        .args(options)
        .current_dir(setup.0.path());
    finish(command.env("PATH", path_with(&["python-databases/bin", programs])))
}

/// The named scenarios, and some random faults.
const BRIEFLY: [&str; 2] = ["--time", "35s"];

#[test]
#[ignore = "needs dqlite: `cargo xtask ci --only real` runs it"]
fn dqlite_is_partitioned_although_it_announces_its_own_port() {
    require_program("dqlite-demo");
    let result = Setup::new(&format!("{PATIENT}{}", example("dqlite")))
        .run(&["--scenario", "leader-cut-off"]);
    assert!(
        matches!(result.code, Some(0 | 1)) && result.stdout.contains("took over after"),
        "{result:?}"
    );
}

#[test]
fn our_store_loses_nothing_when_all_nodes_are_killed_under_load() {
    assert_passes(&example("archipel-kv"), &["--scenario", "restart-all"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn our_systems_pass() {
    thread::scope(|scope| {
        for system in ["kv", "queue", "chat", "bank"] {
            scope.spawn(move || assert_passes(&example(&format!("archipel-{system}")), &BRIEFLY));
        }
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_chat_passes_although_its_readers_stay_connected_to_a_paused_node() {
    let text = format!("faults = ['pause']\n{}", example("archipel-chat"));
    assert_passes(&text, &["--scenario", "random", "--time", "10s"]);
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only real` runs it"]
fn etcd_and_the_store_without_a_planted_mistake_pass() {
    require_program("etcd");
    thread::scope(|scope| {
        for text in [example("etcd"), PLANTED.replace(" MISTAKE", "")] {
            scope.spawn(move || assert_passes(&text, &BRIEFLY));
        }
    });
}

#[test]
#[ignore = "needs etcd, and takes three minutes: `cargo xtask soak` runs it"]
fn soak_etcd_passes_the_scripted_scenarios_of_its_example() {
    require_program("etcd");
    assert_passes(&example("etcd-scripted"), &["--scenario", "long-cut,wrong-order,many-restarts"]);
}

/// From the third kill on, beanstalkd can really lose a job. Its example says why.
#[test]
#[ignore = "needs beanstalkd: `cargo xtask ci --only real` runs it"]
fn beanstalkd_passes_with_one_kill_and_with_lost_responses() {
    require_program("beanstalkd");
    let text = example("beanstalkd");
    assert_passes(&text, &["--scenario", "no-fault,failover,restart-all"]);
    let without_kills = format!("faults = ['lose-response']\n{text}");
    assert_passes(&without_kills, &["--scenario", "random", "--time", "10s"]);
}

#[test]
#[ignore = "needs etcd, Redis and PySyncObj: `cargo xtask ci --only real` runs it"]
fn local_reads_are_stale_and_a_server_without_persistence_loses_writes() {
    ["etcd", "redis-server"].into_iter().for_each(require_program);
    let path = path_with(&["python-pysyncobj/bin"]);
    for (name, scenarios, rule) in [
        ("etcd-serializable", "no-fault,leader-cut-off", "stale-read"),
        ("pysyncobj", "no-fault,leader-cut-off", "stale-read"),
        ("redis-replica", "no-fault,leader-cut-off", "stale-read"),
        ("redis-no-persistence", "failover,restart-all", "lost-write"),
    ] {
        let setup = Setup::new(&format!("{PATIENT}{}", example(name)));
        let mut command = setup.command(&["--json", "--scenario", scenarios]);
        let result = finish(command.env("PATH", &path));
        assert!(findings(&result).iter().any(|found| found == rule), "{name}: {}", result.stdout);
    }
}

#[test]
#[ignore = "needs Redis and PostgreSQL: `cargo xtask ci --only real` runs it"]
fn partitioned_replicas_and_shards_lose_writes_or_serve_stale_reads() {
    let quick = example("redis-cluster")
        .replace("--cluster-enabled", "--cluster-node-timeout 2000 --cluster-enabled");
    for (text, rule) in [(example("postgresql-replica"), "stale-read"), (quick, "lost-write")] {
        let result =
            run_with_servers(&format!("{PATIENT}{text}"), &["--scenario", "leader-cut-off"]);
        assert_eq!(findings(&result), [rule], "{result:?}");
    }
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only real` runs it"]
fn without_interception_a_proxy_for_each_node_partitions_etcd() {
    require_program("etcd");
    let setup = Setup::new(&format!("{PATIENT}intercept = false\n{}", example("etcd")));
    assert_says(&setup.run(&["--scenario", "leader-cut-off"]), 0, "took over after");
}

#[test]
#[ignore = "needs Redis: `cargo xtask ci --only real` runs it"]
fn with_a_password_and_wait_no_write_is_acknowledged_while_the_replica_is_cut_off() {
    let text = example("redis-replica")
        .replace("--appendonly", "--requirepass pw --masterauth pw --appendonly");
    // The replica lags even so, and refuses GETEX.
    let client = "hello = ['AUTH pw']\nconfirm = 'WAIT 1 300'\nread = 'GETEX {key}'";
    let result =
        run_with_servers(&format!("{PATIENT}{text}{client}"), &["--scenario", "leader-cut-off"]);
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    let primary = &report["scenarios"][0]["nodes"][0];
    assert!(result.code == Some(0) && primary["unknown"].as_u64() > Some(0), "{result:?}");
}

#[test]
#[ignore = "needs Redis: `cargo xtask ci --only real` runs it"]
fn a_new_leader_has_taken_over_even_if_no_replica_is_left_to_confirm_its_writes() {
    let quick = example("redis-cluster")
        .replace("--cluster-enabled", "--cluster-node-timeout 2000 --cluster-enabled");
    let result = run_with_servers(
        &format!("{PATIENT}{quick}confirm = 'WAIT 1 300'"),
        &["--scenario", "failover"],
    );
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    assert_eq!(report["scenarios"][0]["leaderFaults"][0]["effect"], "takeover", "{result:?}");
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only real` runs it"]
fn serializable_reads_of_etcd_are_sequential() {
    require_program("etcd");
    assert_passes(&format!("model = 'sequential'\n{}", example("etcd-serializable")), &BRIEFLY);
}

#[test]
#[ignore = "takes two hours: `cargo xtask soak` runs it"]
fn soak_servers_with_asynchronous_replication_show_a_violation_in_nine_of_ten_runs() {
    for name in ["mongodb-w1", "redis-sentinel", "postgresql-replica", "redis-cluster"] {
        let codes = [(); 10].map(|()| run_with_servers(&example(name), &[]).code);
        let count = |code| codes.iter().filter(|actual| **actual == Some(code)).count();
        assert!(count(1) >= 9 && (name != "redis-cluster" || count(0) == 0), "{name}: {codes:?}");
    }
}

#[test]
#[ignore = "takes an hour: `cargo xtask soak` runs it"]
fn soak_mongodb_with_majorities_fails_over_without_a_violation_in_ten_runs() {
    (0..10).for_each(|_| {
        assert_passed_with_takeovers(&run_with_servers(&example("mongodb-majority"), &[]));
    });
}

fn assert_passed_with_takeovers(result: &CommandResult) {
    assert_eq!(result.code, Some(0), "{result:?}");
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    for scenario in [1, 2] {
        assert_eq!(
            report["scenarios"][scenario]["leaderFaults"][0]["effect"], "takeover",
            "{result:?}"
        );
    }
}

/// The findings of default runs, two at a time.
fn repeat(text: &str, count: usize) -> Vec<Vec<String>> {
    let run =
        || (0..count / 2).map(|_| findings(&Setup::new(text).run(&["--json"]))).collect::<Vec<_>>();
    thread::scope(|scope| {
        [scope.spawn(run), scope.spawn(run)].map(|thread| thread.join().unwrap()).concat()
    })
}

#[test]
#[ignore = "takes 20 minutes: `cargo xtask soak` runs it"]
fn soak_etcd_and_our_store_have_no_violation_in_twenty_runs() {
    for name in ["etcd", "archipel-kv"] {
        let run = || {
            (0..10).for_each(|_| {
                assert_passed_with_takeovers(&Setup::new(&example(name)).run(&["--json"]));
            });
        };
        thread::scope(|scope| {
            [scope.spawn(run), scope.spawn(run)].map(|thread| thread.join().unwrap())
        });
    }
}

#[test]
#[ignore = "takes 20 minutes: `cargo xtask soak` runs it"]
fn soak_nine_planted_mistakes_are_found_in_nine_of_ten_runs() {
    let store = repository().join("tests/tests/chaos/planted_store.py");
    let names = harness::run(harness::command("python3").arg(store).arg("--list")).success();
    let is_found = |name: &&str| {
        let runs = repeat(&PLANTED.replace("MISTAKE", &format!("--mistake {name}")), 10);
        let count = runs
            .iter()
            .filter(|found| !["passed", "undecided"].contains(&found[0].as_str()))
            .count();
        println!("{name}: found in {count} of 10 runs");
        count >= 9
    };
    assert!(names.lines().filter(is_found).count() >= 9);
}
