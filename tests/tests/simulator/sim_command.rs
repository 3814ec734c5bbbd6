//! `archipel sim`: output, files and exit codes.

use std::fs;

use harness::Folder;
use serde_json::Value;

use crate::support::steady::run;

/// The exit code and standard output.
fn sim(args: &[&str]) -> (i32, String) {
    let output = run(&[&["sim"], args].concat());
    (output.code.expect("no signal ended it"), output.stdout)
}

/// No client can make progress within a millisecond, so every seed reports a stall.
const STUCK: &[&str] = &["--recovery-timeout", "1ms"];

#[test]
fn a_search_that_finds_nothing_prints_a_table_and_exits_with_code_0() {
    let (code, text) = sim(&["--seeds", "4", "--time-limit", "1s", "--jobs", "2", "--stats"]);
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("faults injected") && text.contains("4 seeds, 0 to 3,"), "{text}");
    assert!(text.ends_with("No failure was found.\n"), "{text}");
}

#[test]
fn the_summary_is_short() {
    let (code, text) = sim(&["--seeds", "2", "--time-limit", "500ms"]);
    assert_eq!((code, text.lines().count()), (0, 6), "{text}");
    assert!(text.starts_with("random faults  total "), "{text}");
}

#[test]
fn old_option_names_give_the_same_run_and_old_json_fields_are_still_printed() {
    let json = |options: &str| -> Value {
        let args: Vec<&str> = options.split(' ').chain(["--seed", "7", "--json"]).collect();
        serde_json::from_str(&sim(&args).1).expect("it is JSON")
    };
    let former = json("--calm 1 --chaos-ms 2000 --keeps-order 0 --wire 1 --deeds 900:stop:1");
    let current =
        "--no-faults --time-limit 2s --no-fifo --encode-messages --actions 900:power-cut:1";
    assert_eq!(former, json(current));
    assert_ne!(former["hash"], json("--no-faults --time-limit 2s")["hash"]);
    assert!(former["stats"]["leaders elected"].as_u64() > Some(0), "{former}");
    assert_eq!(former["counters"]["leaders"], former["stats"]["leaders elected"]);
    assert_eq!(
        (&former["counters"]["mishaps"], former.get("finding")),
        (&0.into(), Some(&Value::Null))
    );
}

#[test]
fn two_runs_of_a_seed_give_identical_output() {
    let args = ["--seed", "7", "--time-limit", "1s", "--trace"];
    let one = sim(&args);
    let other = sim(&args);
    assert_eq!(one, other);
    assert!(one.1.contains("seed 7, event hash "), "{}", one.1);
    let hashes = sim(&["--seeds", "3", "--first", "6", "--time-limit", "1s", "--hashes"]);
    let line = hashes.1.lines().nth(1).expect("a line a seed").replace("7 ", "seed 7, event hash ");
    assert!(one.1.contains(&line), "{line}");
}

#[test]
fn a_failure_is_shrunk_written_and_saved() {
    let folder = Folder::new("sim");
    let path = |name: &str| folder.join(name).to_str().unwrap().to_owned();
    let out = path("out");
    let bugs = path("bugs");
    let args = ["--seeds", "2", "--time-limit", "500ms", "--shrink-time", "30s", "--json"];
    let args = [&args[..], STUCK, &["--out", &out, "--save-regressions", &bugs]].concat();
    let (code, text) = sim(&args);
    let output: Value = serde_json::from_str(&text).expect("it is JSON");
    let failure = &output["failures"][0];
    assert_eq!((code, failure["kind"].as_str()), (11, Some("liveness")), "{text}");
    let events = |size: &Value| size["size"]["events"].as_u64().expect("a number");
    assert!(events(&failure["smaller"]) < events(failure), "{text}");
    for (index, begins) in [(0, "       0.000  seed "), (1, "<!DOCTYPE html>")] {
        let path = failure["files"][index].as_str().expect("a trace and a page were written");
        let text = fs::read_to_string(path).unwrap();
        assert!(text.to_lowercase().starts_with(&begins.to_lowercase()), "{path}: {}", &text[..80]);
    }
    let visible = failure["files"][2].as_str().expect("what clients saw was written");
    assert_eq!(run(&["check", visible]).code, Some(0), "{visible} is linearizable");
    let bug = failure["bug"].as_str().expect("it was filed");
    let (code, text) = sim(&["--bug", bug, "--no-shrink", "--out", &out]);
    assert_eq!(code, 11, "{text}");
    assert!(text.contains("FOUND: the cluster makes no progress"), "{text}");
    let again: Value = serde_json::from_str(&sim(&args).1).expect("it is JSON");
    assert_eq!(again["failures"][0]["bug"], Value::Null, "it is filed once");
}

#[test]
fn queue_failures_are_also_shrunk_written_and_saved() {
    let (code, text) = sim(&["--system", "queue", "--seeds", "4", "--time-limit", "1s", "--stats"]);
    assert_eq!(code, 0, "{text}");
    for name in ["tasks put", "redeliveries", "stale tokens refused", "faults injected"] {
        assert!(text.contains(name), "{name}: {text}");
    }
    let folder = Folder::new("sim-queue");
    let path = |name: &str| folder.join(name).to_str().unwrap().to_owned();
    let out = path("out");
    let bugs = path("bugs");
    let args =
        ["--system", "queue", "--seeds", "1", "--time-limit", "500ms", "--shrink-time", "30s"];
    let args =
        [&args[..], &["--json"], STUCK, &["--out", &out, "--save-regressions", &bugs]].concat();
    let (code, text) = sim(&args);
    let output: Value = serde_json::from_str(&text).expect("it is JSON");
    let failure = &output["failures"][0];
    assert_eq!((code, output["system"].as_str()), (11, Some("queue")), "{text}");
    let run_again = failure["smaller"]["run"].as_str().expect("a command line");
    assert!(run_again.starts_with("archipel sim --system queue --seed 0"), "{run_again}");
    let visible = failure["files"][2].as_str().expect("what clients saw was written");
    assert!(fs::read_to_string(visible).unwrap().lines().count() > 0, "{visible}");
    let bug = failure["bug"].as_str().expect("it was filed");
    assert_eq!(sim(&["--bug", bug, "--no-shrink", "--out", &out]).0, 11);
}

#[test]
fn the_time_limit_accepts_the_same_forms_as_in_the_lab() {
    let hashes = |limit| sim(&["--seeds", "1", "--hashes", "--time-limit", limit]);
    let (code, expected) = hashes("1000ms");
    assert_eq!(code, 0, "{expected}");
    for limit in ["1sec", "0.5 seconds 500ms", "1"] {
        assert_eq!(hashes(limit).1.lines().next(), expected.lines().next(), "{limit}");
    }
}

#[test]
fn invalid_arguments_give_exit_code_2() {
    for args in [
        ["--system", "dns"],
        ["--mutant", "q00"],
        // This mutant belongs to the queue.
        ["--mutant", "q01"],
        ["--without", "earthquakes"],
        ["--nodes", "0"],
        ["--nodes", "many"],
        ["--time-limit", "soon"],
        ["--heartbeat-interval", "500"],
        ["--loss-rate", "5"],
        ["--fifo", "--no-fifo"],
        ["--no-faults", "--actions=1:power-cut:9"],
        ["--bug", "/there/is/none.bug"],
        ["--seeds", "many"],
        ["--page", "/tmp/of_no_seed.html"],
    ] {
        assert_eq!(sim(&args).0, 2, "{args:?}");
    }
}
