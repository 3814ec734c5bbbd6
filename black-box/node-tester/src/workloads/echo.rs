//! `echo`: a node returns what it was sent.

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Workload, WorkloadKind,
    general::may_stop_nodes,
    replies::{describe_failure, reply, show},
};
use crate::{
    history::{Operation, Outcome},
    language::Language,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
};

pub(super) struct Echo {
    language: Language,
    may_time_out: bool,
}

impl Echo {
    pub(super) fn new(options: &Options) -> Self {
        Self { language: options.language, may_time_out: may_stop_nodes(options) }
    }

    fn describe_mistake(&self, operation: &Operation) -> Option<String> {
        let sent = &operation.request["echo"];
        let mistake = match reply(WorkloadKind::Echo, operation) {
            Some(body) if body["echo"] == *sent => return None,
            Some(body) => {
                let returned = show(&body["echo"]);
                translate!(
                    self.language,
                    "the node returned {returned}",
                    "le nœud a renvoyé {returned}"
                )
            }
            None if self.may_time_out && operation.outcome == Outcome::Timeout => return None,
            None => describe_failure(WorkloadKind::Echo, operation, self.language),
        };
        Some(translate!(
            self.language,
            "A client sent {sent}, but {mistake}.",
            "Un client a envoyé {sent}, mais {mistake}."
        ))
    }
}

impl Workload for Echo {
    fn request(&mut self, _number: u64, _client: usize, rng: &mut Rng) -> Value {
        json!({ "type": "echo", "echo": format!("Please echo {}", rng.below(128)) })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let violation = history.iter().enumerate().find_map(|(index, operation)| {
            Some(Violation {
                rule: "wrong-echo",
                summary: self.describe_mistake(operation)?,
                guarantee: translate!(
                    self.language,
                    "A node must reply `echo_ok` with the text that it was sent.",
                    "Un nœud doit répondre `echo_ok` avec le texte qu'il a reçu."
                ),
                evidence: vec![(index, String::new())],
                ..Violation::default()
            })
        });
        Verdict { violation, ..Verdict::default() }
    }
}
