//! The rules of the lab `one-node`: each key is a linearizable register, also across power cuts.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use super::scenes::{CAS, DURABLE_READ, DURABLE_WRITE, LATEST};
use crate::shared::{
    interleavings::{Interleavings, Sequential},
    requests::{Request, Requests, Restart, error_code, text},
    store::cluster::{FORMAT, SERVE},
};

/// The value of a key as JSON, if it exists.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Register(Option<String>);

/// What a reply says.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Answer {
    Done,
    /// As JSON.
    Value(String),
    Error(i64),
}

impl Answer {
    pub(crate) fn parse(
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<Self, RuleViolation> {
        match error_code(reply) {
            Some(code) => Ok(Self::Error(code)),
            None if request.kind() == "read" => {
                request.field(at, (reply, "value"), FORMAT, |value| Some(Self::Value(text(value))))
            }
            None => request.expect_ok(at, reply, FORMAT).map(|()| Self::Done),
        }
    }

    /// True if it says something about the key.
    pub(crate) const fn is_result(&self) -> bool {
        !matches!(self, Self::Error(code) if !matches!(*code, code::KEY_DOES_NOT_EXIST | code::PRECONDITION_FAILED))
    }

    /// The body of the reply to a request of this type.
    pub(crate) fn to_body(&self, kind: &str) -> Value {
        match self {
            Self::Done => json!({ "type": format!("{kind}_ok") }),
            Self::Value(text) => {
                json!({ "type": "read_ok", "value": text.parse::<Value>().unwrap_or_default() })
            }
            Self::Error(code) => json!({ "type": "error", "code": code }),
        }
    }
}

impl Sequential for Register {
    /// The body of a request.
    type Operation = Value;
    type Result = Answer;

    fn apply(&mut self, request: &Value) -> Answer {
        let field = match (request["type"].as_str(), &self.0) {
            (Some("write"), _) => "value",
            (_, None) => return Answer::Error(code::KEY_DOES_NOT_EXIST),
            (Some("read"), Some(value)) => return Answer::Value(value.clone()),
            (_, Some(value)) if *value == text(&request["from"]) => "to",
            _ => return Answer::Error(code::PRECONDITION_FAILED),
        };
        self.0 = Some(text(&request[field]));
        Answer::Done
    }
}

#[derive(Default)]
struct Key {
    register: Interleavings<Register>,
    /// The time of the last reply, and whether it confirmed a change.
    last_reply: Option<(u64, bool)>,
    /// True if a change of it was under way at the last power cut.
    was_changing: bool,
}

/// The keys of one node. The lab `shards` uses it for those that the node owns.
#[derive(Default)]
pub(crate) struct Store {
    pub(crate) requests: Requests,
    keys: BTreeMap<String, Key>,
    restart: Restart,
}

impl Store {
    pub(crate) fn is_request(message: &Message) -> bool {
        matches!(message.kind(), "read" | "write" | "cas")
    }

    /// Forgets a key that belongs to another node.
    pub(crate) fn disown(&mut self, key: &str) {
        self.keys.remove(key);
    }

    pub(crate) fn judge(
        &mut self,
        at: &Moment,
        request: &Request,
        answer: &Answer,
    ) -> Result<(), RuleViolation> {
        // The request stays open, because it may still take effect.
        if !answer.is_result() && !at.is_scene() {
            return Ok(());
        }
        let key = self.keys.entry(request.text("key")).or_default();
        let last_reply = key.last_reply.replace((at.now_ns, *answer == Answer::Done));
        let Err(possible) = key.register.end(request.id, answer) else { return Ok(()) };
        let rule = match last_reply.filter(|(ns, _)| self.restart.follows(*ns)) {
            _ if !answer.is_result() => SERVE,
            Some((_, false)) if key.was_changing => DURABLE_READ,
            Some(_) => DURABLE_WRITE,
            None if request.kind() == "cas" => CAS,
            None => LATEST,
        };
        let replies = possible.iter().map(|answer| format_body(&answer.to_body(request.kind())));
        let replies = replies.collect::<Vec<_>>().join(at.language.choose([" or ", " ou "]));
        let violation = violation!(
            at,
            rule,
            "After your earlier replies about this key, it had to be {replies}.",
            "Après vos réponses précédentes sur cette clé, il fallait {replies}."
        );
        Err(self.restart.explain(at, last_reply.map_or(u64::MAX, |(ns, _)| ns), violation))
    }
}

impl Model for Store {
    fn receive(&mut self, at: &Moment, message: &Message) {
        if Self::is_request(message) {
            let request = self.requests.receive(at, message);
            let key = self.keys.entry(request.text("key")).or_default();
            key.register.begin(request.id, request.body.clone());
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        Answer::parse(at, &request, &message.body)
            .and_then(|answer| self.judge(at, &request, &answer))
            .map_err(|violation| request.blame(at, &message.body, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, SERVE, |_| true)
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        for (name, key) in &mut self.keys {
            key.register.crash();
            key.was_changing =
                self.requests.open.iter().any(|it| it.kind() != "read" && it.text("key") == *name);
        }
        self.requests.open.clear();
        self.restart = Restart::new(at, lost_records);
    }
}
