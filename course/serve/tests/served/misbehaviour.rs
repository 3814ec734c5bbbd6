//! A program that breaks the protocol stops its node.

use std::time::Duration;

use harness::{is_running, wait_until};
use process_runner::Program;
use serde_json::json;

use crate::Served;

#[test]
fn the_error_names_the_node_its_last_input_and_the_end_of_its_log() {
    for (how, sentence) in [
        ("print", "n0 has written `hello, world` to standard output, but it is not JSON."),
        ("exit", "n0 has exited with the code 3."),
        ("flood", "n0 has written more than 64 MiB without a line break."),
        ("fork", "n0 has more than 16 processes."),
    ] {
        let node = Served::start(|_| {});
        let pid = node.post("echo", &json!({})).body["pid"].as_u64().unwrap();
        assert_eq!(node.post("misbehave", &json!({ "how": how })).status, 504);
        let error = node.error();
        assert!(error.starts_with(sentence), "{error}");
        assert!(error.contains(&format!(r#""how":"{how}""#)), "{error}");
        assert!(error.ends_with(&format!("about to \x1b[2J {how}")), "{error}");
        wait_until("the program has ended", || !is_running(pid.try_into().unwrap()));
    }
}

#[test]
fn a_program_that_does_not_answer_init_is_told_to_flush() {
    let node = Served::start(|config| {
        config.program = Program::new(vec!["sort".into()]).unwrap();
        config.program_timeout = Duration::from_millis(10);
    });
    let error = node.error();
    assert!(error.starts_with("n0 has not answered `init`") && error.contains("flush"), "{error}");
}
