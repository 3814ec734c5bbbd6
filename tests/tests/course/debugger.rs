//! `archipel lab debug`, with pdb and with `node inspect`.

use std::{fs, io::Write, process::Stdio};

use harness::{Process, command, run, run_with_input, wait_until};
use serde_json::Value;

use crate::course::slips::{LabFolder, nodes, pythons};

/// Charges every duplicate of a payment, and draws a random number each time.
const CHARGES_TWICE: [&str; 2] = [
    "    if payment not in answers:\n",
    "    import random, time\n    node.log('drawn', random.random(), time.time(), list({'a', 'b', 'c', 'd'}))\n    \
     if True:\n",
];

/// The exit code and all output of a session with these commands for pdb.
fn debug(folder: &LabFolder, options: &str, commands: &str) -> (Option<i32>, String) {
    let result =
        run_with_input(&mut folder.archipel(format!("lab debug {options}").trim_end()), commands);
    (result.code, result.stdout + &result.stderr)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn pdb_stops_before_the_turn_that_broke_the_rule_and_an_edit_is_noticed() {
    for python in pythons() {
        let folder = LabFolder::new("pay-once", &python);
        folder.change(CHARGES_TWICE[0], CHARGES_TWICE[1]);
        let (code, output) = debug(&folder, "", "p 'at', balance, message['body']['msg_id']\nc\n");
        assert!(code == Some(0) && output.contains("charge-once"), "{output}");
        assert!(
            output.contains("('at', 970, 2)") && output.contains("the same messages"),
            "{output}"
        );

        // Each log line appears twice: in the story of the check, and again in the replay.
        let drawn: Vec<&str> =
            output.lines().map(str::trim).filter(|line| line.starts_with("drawn")).collect();
        assert!(drawn.len() == 4 && drawn[..2] == drawn[2..] && drawn[0] != drawn[1], "{output}");

        folder.change("    if True:\n", "    breakpoint()\n    if payment not in answers:\n");
        let (code, output) = debug(&folder, "--again", "p 'first', balance\nc\nc\nc\n");
        assert!(code == Some(1) && output.contains("('first', 1000)"), "{output}");
        let (_, difference) = output.split_once("from the recording here").unwrap();
        let (then, now) = difference.split_once("Now it sends:").unwrap();
        assert!(
            then.contains("Turn 3") && then.contains(":940") && now.contains(":970"),
            "{output}"
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_crash_is_debugged_in_the_last_frame_of_the_learners_own_code() {
    for python in pythons() {
        let folder = LabFolder::new("pay-once", &python);
        folder.change("answers[payment]})", "{answers[payment]}})");
        let (code, output) = debug(&folder, "--lang fr", "c\np 'at', payment\nq\n");
        assert!(
            code == Some(1) && output.contains("('at', 'p1')") && output.contains("Tour 2"),
            "{output}"
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn in_a_random_run_the_node_that_breaks_an_invariant_is_replayed() {
    let folder = LabFolder::new("raft-vote", &pythons()[0]);
    // Only n1 has the mistake, and only after some turns.
    let malformed = "@node.on_init\ndef later() -> None:\n    if node.id == 'n1':\n        \
                     node.after(0.5, lambda: node.send('n0', {'type': 'append'}))\n\n\nnode.run()\n";
    folder.change("node.run()\n", malformed);
    let (code, output) = debug(&folder, "--seed 1", "c\n");
    assert!(
        code == Some(0) && output.contains("The replay of n1") && output.contains("<lambda>()"),
        "{output}"
    );
    let (code, output) = debug(&folder, "--seed 1 --of n2", "c\n");
    assert!(code == Some(0) && output.contains("The replay of n2"), "{output}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn the_editor_configuration_runs_the_replay_and_does_not_overwrite_an_existing_one() {
    let python = pythons().remove(0);
    let folder = LabFolder::new("pay-once", &python);
    run(&mut folder.archipel("lab debug --again")).expect(2, "no recording yet");
    run(&mut folder.archipel("lab debug --scene two-payments --turn 4"))
        .expect(2, "ends with turn 3");
    run(&mut folder.archipel("lab debug --scene two-payments --editor")).success();
    let launch = folder.file(".vscode/launch.json");
    let configurations: Value = serde_json::from_slice(&fs::read(&launch).unwrap()).unwrap();
    let program = configurations["configurations"][0]["program"].as_str().unwrap();
    let program = folder.file(program.strip_prefix("${workspaceFolder}/").unwrap());
    let replay = run_with_input(command(python).arg(program), "c\n");
    assert!(replay.stderr.contains("the same messages"), "{replay:?}");

    fs::write(&launch, "{}").unwrap();
    let advice = run(&mut folder.archipel("lab debug --scene two-payments --editor")).success();
    assert!(advice.contains("Copy the configuration"), "{advice}");
    assert_eq!(fs::read_to_string(launch).unwrap(), "{}");
}

/// Types each command into `node inspect` once the text before it has appeared. Returns all output.
fn inspect(folder: &LabFolder, options: &str, steps: &[(&str, &str)]) -> String {
    let mut session =
        Process::watch(folder.archipel(&format!("lab debug {options}")).stdin(Stdio::piped()));
    let mut keys = session.take_stdin();
    for (text, command) in steps {
        wait_until(text, || session.output().contains(text));
        writeln!(keys, "{command}").unwrap();
    }
    session.wait();
    session.output()
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` or `--only labs` runs it"]
fn node_inspect_stops_before_the_turn_that_broke_the_rule_and_an_edit_is_noticed() {
    for node in nodes() {
        let folder = LabFolder::new("pay-once", &node);
        folder.change("if (!answers.has(payment))", "if (true)");
        let steps = [
            ("  const payment", "exec `at ${balance} ${message.body.msg_id}`"),
            ("at 970 2", "c"),
            ("the same messages", ".exit"),
        ];
        inspect(&folder, "--scene lost-reply", &steps);

        folder
            .change("if (true)", "if (balance < 1000) { debugger; }\n  if (!answers.has(payment))");
        let steps =
            [("  const payment", "c"), ("break in main.ts:13", "c"), ("records it again", ".exit")];
        let output = inspect(&folder, "--again", &steps);
        let (then, now) = output.split_once("Now it sends:").unwrap();
        assert!(then.contains(":940") && now.contains(":970"), "{output}");
    }
}
