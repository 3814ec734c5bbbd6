//! Unmodified programs run in virtual time, and their runs are reproducible.

use std::path::Path;

use archipel_process_runner::{Lockstep, Program, TimeWish, choose_time};
use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    message::Message,
    turn::{Clock, EPOCH_NS, Nodes},
};
use serde_json::{Value, json};

use crate::samples::{nodes, pythons, sample};

const PYTHON_STYLES: &str = "plain buffer rewrapped reopened device builtin_input file_input threads main_thread_ends \
                             queues executor polling watching_the_clock watching_a_queue selector asyncio_executor \
                             asyncio_pipes late_flush";
const NODE_STYLES: &str =
    "plain data device promises intervals immediates watchingTheClock blocking";

fn with_shim(program: Program) -> Lockstep {
    assert_eq!(choose_time(std::slice::from_ref(&program), TimeWish::Automatic).notice, None);
    Lockstep::new(vec![program]).unwrap()
}

/// Sends a short message and one that fills several pipes. Each must come back after 250 ms, with one line of log.
fn check_delayed_answers(mut lockstep: Lockstep, what: &str) {
    lockstep.start(0, 7, Clock::at(0)).unwrap();
    for (sent_ns, text) in
        [(3600 * SECOND_NS, "é".to_owned()), (7200 * SECOND_NS, "é".repeat(100_000))]
    {
        let request = Message::new("c1", "n0", json!({ "type": "echo", "echo": text }));
        let mut now_ns = sent_ns;
        let mut input = Some(&request);
        let output = loop {
            let output = lockstep.turn(0, Clock::at(now_ns), input.take());
            let output = output
                .unwrap_or_else(|error| panic!("{what}: {} {:#?}", error.sentence, error.log_end));
            if !output.messages.is_empty() {
                break output;
            }
            assert_eq!(output.log, [""; 0], "{what}");
            now_ns = output.wake_ns.unwrap_or_else(|| panic!("{what} has no timer"));
            assert!(now_ns < sent_ns + SECOND_NS, "{what} does not answer");
        };
        assert!(output.messages == [Message::new("n0", "c1", request.body.clone())], "{what}");
        assert_eq!(output.log, ["answering"], "{what}");
        let delay_ms = (now_ns - sent_ns) / MILLISECOND_NS;
        assert!((249..=253).contains(&delay_ms), "{what} answers after {delay_ms} ms");
    }
}

fn check_styles(interpreter: &Path, file: &str, styles: &str) {
    for style in styles.split(' ') {
        let what = format!("{style} in {}", interpreter.display());
        check_delayed_answers(with_shim(sample(interpreter, file, &[style])), &what);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn every_way_of_waiting_in_python_uses_virtual_time() {
    pythons().iter().for_each(|python| check_styles(python, "styles.py", PYTHON_STYLES));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn every_way_of_waiting_in_nodejs_uses_virtual_time() {
    nodes().iter().for_each(|node| check_styles(node, "styles.mjs", NODE_STYLES));
}

#[test]
fn a_program_that_implements_the_turn_protocol_itself_runs_in_virtual_time() {
    let program = sample("python3", "turns.py", &[]);
    check_delayed_answers(Lockstep::taking_turns(vec![program]).unwrap(), "turns.py");
}

/// What a program shows in two turns. Between them 5 seconds pass, and its wall clock is set back by an hour.
fn facts(lockstep: &mut Lockstep, seed: u64) -> [Value; 2] {
    let skewed = Clock { monotonic_ns: 6 * SECOND_NS, wall_ns: EPOCH_NS - 3594 * SECOND_NS };
    let request = Message::new("c1", "n0", json!({}));
    lockstep.start(0, seed, Clock::at(0)).unwrap();
    [Clock::at(SECOND_NS), skewed]
        .map(|clock| lockstep.turn(0, clock, Some(&request)).unwrap().shown.unwrap())
}

fn check_facts(program: Program) {
    let mut lockstep = with_shim(program);
    let [first, second] = facts(&mut lockstep, 1);
    let numbers = |facts: &Value, name: &str| {
        serde_json::from_value::<Vec<u64>>(facts[name].clone()).unwrap()
    };
    let epoch_ms = EPOCH_NS / MILLISECOND_NS;
    assert!(numbers(&first, "wall_ms").iter().all(|ms| *ms == epoch_ms + 1000), "{first}");
    assert!(numbers(&second, "wall_ms").iter().all(|ms| *ms == epoch_ms - 3_594_000), "{second}");
    let later: Vec<u64> = numbers(&first, "monotonic_ms").iter().map(|ms| ms + 5000).collect();
    assert_eq!(numbers(&second, "monotonic_ms"), later);
    assert_eq!((&first["files"], &second["files"]), (&json!([]), &json!(["left-behind"])));

    let [other, _] = facts(&mut lockstep, 2);
    for (index, value) in first["random"].as_array().unwrap().iter().enumerate() {
        assert_ne!(*value, other["random"][index], "another seed gives other numbers");
    }
    assert_eq!(facts(&mut lockstep, 1), [first, second]);
}

#[test]
fn the_run_determines_pythons_clocks_and_random_numbers() {
    pythons().iter().for_each(|python| check_facts(sample(python, "facts.py", &[])));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn the_run_determines_the_clocks_and_random_numbers_of_nodejs() {
    nodes().iter().for_each(|node| check_facts(sample(node, "facts.cjs", &[])));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn typescript_runs_where_node_strips_types_and_is_refused_elsewhere() {
    for node in nodes() {
        let strips_types = harness::command(&node)
            .args(["--experimental-strip-types", "-e", "0"])
            .output()
            .unwrap();
        let program = Program::new(vec![node.into(), "tests/programs/samples/library.ts".into()]);
        if strips_types.status.success() {
            check_delayed_answers(with_shim(program.unwrap()), "library.ts");
        } else {
            assert!(program.unwrap_err().to_string().contains("cannot run TypeScript"));
        }
    }
}
