//! `echo`: a node returns what it was sent.

use kernel::Rng;
use serde_json::{Value, json};

use super::Workload;
use crate::{
    history::{Operation, Outcome},
    verdict::{Verdict, Violation},
};

pub(super) struct Echo;

impl Workload for Echo {
    fn request(&mut self, _number: u64, _client: usize, rng: &mut Rng) -> Value {
        json!({ "type": "echo", "echo": format!("Please echo {}", rng.below(128)) })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let is_wrong = |operation: &Operation| {
            operation.outcome
                != Outcome::Reply(json!({ "type": "echo_ok", "echo": operation.request["echo"] }))
        };
        let violation = history.iter().position(is_wrong).map(|index| Violation {
            rule: "wrong-echo",
            guarantee: "A node must reply `echo_ok` with the text that it was sent.".to_owned(),
            summary: "A request got another reply, or none.".to_owned(),
            evidence: vec![(index, String::new())],
            ..Violation::default()
        });
        Verdict { violation, ..Verdict::default() }
    }
}
