//! The files in `examples/chaos` give the verdicts that they announce.

use std::{env, fs, thread};

use harness::{foreign, require_program};

use super::{PATIENT, Setup, findings, finish, repository};

const PLANTED: &str = "\
command = 'python3 planted_store.py --name {name} --port {port} --peers {peers} --data {folder} MISTAKE'
peer = '{name}={address}'
[client]
write = 'PUT /kv/{key} {value}'
cas = 'PUT /kv/{key}?expect={from} {to}'
read = 'GET /kv/{key}'
not-done = [503]
";

fn example(name: &str) -> String {
    fs::read_to_string(repository().join(format!("examples/chaos/{name}.toml"))).unwrap()
}

fn assert_passes(text: &str, options: &[&str]) {
    let result = Setup::new(&format!("{PATIENT}{text}")).run(options);
    assert_eq!(result.code, Some(0), "{}{}", result.stdout, result.stderr);
}

/// The named scenarios, and some random faults.
const BRIEFLY: [&str; 2] = ["--time", "35s"];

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
#[ignore = "needs etcd: `cargo xtask ci --only real` runs it"]
fn etcd_and_the_store_without_a_planted_mistake_pass() {
    require_program("etcd");
    thread::scope(|scope| {
        for text in [example("etcd"), PLANTED.replace(" MISTAKE", "")] {
            scope.spawn(move || assert_passes(&text, &BRIEFLY));
        }
    });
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
fn local_reads_are_stale_and_memory_forgets() {
    ["etcd", "redis-server"].into_iter().for_each(require_program);
    let mut path = vec![foreign("python-pysyncobj/bin/python3").with_file_name("")];
    path.extend(env::split_paths(&env::var_os("PATH").unwrap()));
    for (name, scenarios, rule) in [
        ("etcd-serializable", "no-fault,leader-cut-off", "stale-read"),
        ("pysyncobj", "no-fault,leader-cut-off", "stale-read"),
        ("redis-replica", "no-fault,leader-cut-off", "stale-read"),
        ("redis-no-persistence", "failover,restart-all", "lost-write"),
    ] {
        let setup = Setup::new(&format!("{PATIENT}{}", example(name)));
        let mut command = setup.command(&["--json", "--scenario", scenarios]);
        let result = finish(command.env("PATH", env::join_paths(&path).unwrap()));
        assert!(findings(&result).iter().any(|found| found == rule), "{name}: {}", result.stdout);
    }
}

/// The findings of default runs, two at a time.
fn repeat(text: &str, count: usize) -> Vec<Vec<String>> {
    let run =
        || (0..count / 2).map(|_| findings(&Setup::new(text).run(&["--json"]))).collect::<Vec<_>>();
    thread::scope(|scope| {
        [scope.spawn(run), scope.spawn(run)].map(|it| it.join().unwrap()).concat()
    })
}

#[test]
#[ignore = "takes 20 minutes: `cargo xtask soak` runs it"]
fn soak_etcd_and_our_store_have_no_violation_in_twenty_runs() {
    for name in ["etcd", "archipel-kv"] {
        assert_eq!(repeat(&example(name), 20), vec![["passed"]; 20], "{name}");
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
