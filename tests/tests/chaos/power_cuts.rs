//! A power cut detects a missing flush, and reports no violation for a server that flushes.

use super::{
    PATIENT, Setup, assert_says,
    examples::{example, run_with_servers},
    findings,
};

const POWER_CUT: [&str; 4] = ["--scenario", "power-cut", "--time", "15s"];

/// Files for servers that may lose an acknowledged write.
fn careless_servers() -> Vec<String> {
    let sqlite = example("sqlite-off");
    vec![example("redis-everysec"), sqlite.replace("DELETE", "WAL"), sqlite]
}

fn durable_servers() -> Vec<String> {
    let with_flushes = |text: String| text.replace("everysec", "always").replace("OFF", "FULL");
    let postgresql = example("postgresql-replica").replace("nodes = 2", "nodes = 1");
    let primary = postgresql.split("\n\n").filter(|table| !table.starts_with("[node.n2]"));
    let mut servers = vec![primary.collect::<Vec<_>>().join("\n\n")];
    servers.extend(careless_servers().into_iter().map(with_flushes));
    servers.extend(["etcd", "archipel-kv", "archipel-queue", "archipel-chat"].map(example));
    servers
}

fn assert_verdicts(runs: usize) {
    for (servers, verdict) in [(careless_servers(), "lost-write"), (durable_servers(), "passed")] {
        for text in servers.iter().cycle().take(runs * servers.len()) {
            let result = run_with_servers(&format!("{PATIENT}{text}"), &POWER_CUT);
            assert_eq!(findings(&result), [verdict], "{text}{result:?}");
        }
    }
}

#[test]
#[ignore = "needs etcd, Redis and PostgreSQL: `cargo xtask ci --only real` runs it"]
fn only_servers_that_do_not_flush_lose_writes() {
    assert_verdicts(1);
}

#[test]
#[ignore = "takes 20 minutes: `cargo xtask soak` runs it"]
fn soak_power_cuts_give_the_same_verdicts_in_ten_runs() {
    assert_verdicts(10);
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn the_power_is_cut_only_on_request() {
    let asking = format!("{PATIENT}{}", example("sqlite-off"));
    let result = Setup::new(&asking.replace("faults =", "# faults =")).run(&["--time", "5s"]);
    assert!(result.code == Some(0) && !result.stdout.contains("power-cut"), "{result:?}");
    assert_says(&Setup::new(&asking).run(&[]), 1, "of \"pairs.db\", which was never flushed");
    assert_says(&Setup::new(&asking).run(&["--scenario", "random"]), 1, "n1 loses power");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_response_before_the_flush_is_reported_with_the_write_the_file_and_its_last_flush() {
    let setup = Setup::new(&format!(
        "{PATIENT}command = 'python3 late_flush_server.py {{port}} {{folder}}'\nnodes = 1\nrate = 100\n\
         [client]\nprotocol = 'lines'\nwrite = '{{key}} {{value}}'\nread = '{{key}}'\nmissing = ['none']\n\
         fields.value = 'words.0'"
    ));
    let result = setup.run(&POWER_CUT);
    for text in [": acknowledged", r#"of "log\u{1b}", last flushed at "#, "had not returned"] {
        assert_says(&result, 1, text);
    }
}

const DISK_FAULTS: &str = "disk-faults = ['unflushed-folder', 'torn-write']";

fn log_store(mistake: &str, keys: &str) -> String {
    format!(
        "{PATIENT}{keys}\ncommand = 'python3 log_store.py {{port}} {{folder}} {mistake}'\nnodes = 1\n\
         [client]\nprotocol = 'lines'\nwrite = '{{key}} {{value}}'\nread = '{{key}}'\nmissing = ['none']\n\
         fields.value = 'words.0'"
    )
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_power_cut_that_cannot_reach_the_data_is_undecided() {
    let result = Setup::new(&log_store("mmap", "")).run(&POWER_CUT);
    assert_says(&result, 4, "could not drop anything from \"log-000001\"");
    assert!(result.stdout.lines().last().unwrap().contains("mmap"), "{result:?}");
    let result = run_with_servers(&log_store("outside", ""), &POWER_CUT);
    let report: serde_json::Value = serde_json::from_str(&result.stdout).unwrap();
    assert!(report["reason"].as_str().unwrap().contains("outside the node's {folder}"), "{report}");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_read_only_file_does_not_escape_the_power_cut_of_an_ordinary_user() {
    let result = run_with_servers(&log_store("read-only", ""), &POWER_CUT);
    assert_says(&result, 1, "which was never flushed");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn power_cuts_expose_bugs_in_snapshots_and_in_group_commit() {
    for mistake in
        ["unflushed-snapshot", "snapshot-in-place", "delete-before-rename", "joins-running-flush"]
    {
        let result =
            Setup::new(&log_store(mistake, "")).run(&["--scenario", "power-cut", "--time", "2m"]);
        assert_says(&result, 1, "n1 loses power");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn unflushed_folders_and_torn_writes_are_simulated_only_on_request() {
    let run = |mistake, keys| Setup::new(&log_store(mistake, keys)).run(&POWER_CUT);
    run("none", DISK_FAULTS).success();
    run("unflushed-folder", "").success();
    run("torn-write", "").success();
    assert_says(&run("unflushed-folder", DISK_FAULTS), 1, "because its folder was not flushed");
    let result = run("torn-write", DISK_FAULTS);
    for text in
        ["n1 was restarting after the power cut at ", "of \"log-0", "its last write is torn"]
    {
        assert_says(&result, 1, text);
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_file_of_the_first_start_that_prevents_a_restart_is_named_and_the_writes_are_still_tested() {
    // The node needs the smallest of the five files that it writes at its first start.
    let script = "cd $2
        test -e id || { echo 7 > id; for name in a b c d; do seq 1000 > $name; done; }
        test -s id || exit 3
        exec python3 $OLDPWD/log_store.py \"$@\"";
    for (mistake, later_verdict) in
        [("none", "✓ power-cut-later"), ("read-only", "✗ power-cut-later")]
    {
        let setup =
            Setup::new(&log_store(mistake, "").replace("python3 log_store.py", "sh start.sh"));
        std::fs::write(setup.0.join("start.sh"), script).unwrap();
        let result = setup.run(&POWER_CUT);
        assert_says(&result, 1, "✗ power-cut       crash");
        assert_says(&result, 1, later_verdict);
        let emptied = result.stdout.lines().find(|line| line.contains("empty or missing")).unwrap();
        assert!(
            ["\"id\"", "\"a\"", "\"d\""].iter().all(|name| emptied.contains(name)),
            "{emptied}"
        );
    }
}

/// A process can have only one seccomp listener, so a run that is nested inside a node of another run cannot install
/// its own listener.
#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only real` runs it"]
fn a_power_cut_that_the_system_does_not_allow_is_reported_as_not_injected() {
    let text = example("sqlite-off").replace(
        "python3 sqlite_store.py {port} {folder}/pairs.db DELETE OFF",
        "archipel chaos --scenario power-cut --out {folder}/{port}",
    );
    let result = Setup::new(&format!("{PATIENT}{text}")).run(&POWER_CUT);
    assert_says(&result, 2, "skipped, the fault was not injected: another seccomp listener");
    assert_says(&result, 2, "Undecided");
}
