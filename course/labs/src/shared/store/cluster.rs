//! [`Cluster`]: the clients of a store's node, and its peers, whose behaviour depends on the lab.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
};

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, abbreviate, code},
    rulebook::Rule,
    rules,
    scenes::{Stage, Stop},
    tell, translate,
};

/// How long a client waits for a reply.
pub(crate) const TIMEOUT_MS: u64 = 1000;

rules! {
    FORMAT = "format":
        "Messages have the types and fields that the lab's page lists.",
        "Les messages ont les types et les champs indiqués sur la page du TP.";
    SERVE = "serve":
        "A node answers within a second, if the nodes that it needs are reachable.",
        "Un nœud répond en moins d'une seconde, si les nœuds dont il a besoin sont joignables.";
}

/// The other nodes of a scene.
pub(crate) trait Peers: Default {
    /// The field of `read_ok` that has the result.
    const READ_FIELD: &'static str = "value";

    /// Takes a message that the node has sent to a peer.
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) -> Result<(), Stop>;

    /// When [`Self::wake`] has something to do.
    fn wake_ns(&self) -> Option<u64> {
        None
    }

    /// Does what is due now.
    fn wake(&mut self, _stage: &mut Stage<'_>) {}
}

/// Peers that never answer. They keep what they were sent.
impl Peers for Vec<Message> {
    fn receive(&mut self, _stage: &mut Stage<'_>, message: Message) -> Result<(), Stop> {
        self.push(message);
        Ok(())
    }
}

/// How a request has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// With a reply that has no result.
    Done,
    Value(Value),
    Error(i64),
    Silence,
}

impl Answer {
    pub(crate) const NO_KEY: Self = Self::Error(code::KEY_DOES_NOT_EXIST);
    pub(crate) const OTHER_VALUE: Self = Self::Error(code::PRECONDITION_FAILED);

    pub(crate) fn of(value: impl Into<Value>) -> Self {
        Self::Value(value.into())
    }
}

/// A request that a client has sent.
pub(crate) struct Request {
    pub(crate) client: String,
    kind: String,
}

/// The stage, with clients that collect their replies while time passes.
pub(crate) struct Cluster<'s, 'a, P> {
    pub(crate) stage: &'s mut Stage<'a>,
    pub(crate) peers: P,
    /// The first reply to each client.
    replies: BTreeMap<String, Value>,
}

impl<'a, P> Deref for Cluster<'_, 'a, P> {
    type Target = Stage<'a>;

    fn deref(&self) -> &Self::Target {
        self.stage
    }
}

impl<P> DerefMut for Cluster<'_, '_, P> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.stage
    }
}

impl<'s, 'a, P: Peers> Cluster<'s, 'a, P> {
    pub(crate) fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, peers: P::default(), replies: BTreeMap::new() }
    }

    /// Lets time pass until a condition holds, for at most so many milliseconds. False if it never held.
    pub(crate) fn run_until(
        &mut self,
        milliseconds: u64,
        is_reached: impl Fn(&Self) -> bool,
    ) -> Result<bool, Stop> {
        let deadline_ns = self.after_ms(milliseconds);
        while !is_reached(self) {
            let until_ns = self.peers.wake_ns().map_or(deadline_ns, |ns| ns.min(deadline_ns));
            match self.stage.receive(until_ns)? {
                Some(message) if self.names().contains(&message.dest) => {
                    self.peers.receive(self.stage, message)?;
                }
                Some(message) => {
                    self.replies.entry(message.dest).or_insert(message.body);
                }
                None if until_ns == deadline_ns => return Ok(false),
                None => self.peers.wake(self.stage),
            }
        }
        Ok(true)
    }

    pub(crate) fn run_for(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.run_until(milliseconds, |_| false).map(drop)
    }

    /// Sends a request of a new client.
    pub(crate) fn begin(&mut self, body: Value) -> Request {
        let kind = body["type"].as_str().unwrap_or_default().to_owned();
        Request { client: self.request(body), kind }
    }

    pub(crate) fn is_answered(&self, request: &Request) -> bool {
        self.replies.contains_key(&request.client)
    }

    /// Waits for the reply to a request, and stops time at the moment when it is sent.
    pub(crate) fn wait(&mut self, request: &Request) -> Result<Answer, Stop> {
        self.run_until(TIMEOUT_MS, |cluster| cluster.is_answered(request))?;
        let Some(body) = self.replies.get(&request.client) else { return Ok(Answer::Silence) };
        let kind = &request.kind;
        let field = match kind.as_str() {
            "read" => Some(P::READ_FIELD),
            "owner" => Some("node"),
            _ => None,
        };
        let answer = if body["type"] == "error" {
            body["code"].as_i64().map(Answer::Error)
        } else if body["type"] == format!("{kind}_ok") {
            field.map_or(Some(Answer::Done), |field| body.get(field).cloned().map(Answer::Value))
        } else {
            None
        };
        if let Some(answer) = answer.filter(|_| body["in_reply_to"] == 1) {
            return Ok(answer);
        }
        let found = abbreviate(body, 120);
        let result = field.map(|field| format!(r#","{field}":…"#)).unwrap_or_default();
        let expected = format!(r#"{{"type":"{kind}_ok","in_reply_to":1{result}}}"#);
        Err(fail!(
            self,
            FORMAT,
            "You answered `{kind}` with {found}. Expected was {expected}, or an `error` with a `code`.",
            "Vous avez répondu à `{kind}` par {found}. Il fallait {expected}, ou un `error` avec un `code`."
        ))
    }

    pub(crate) fn ask(&mut self, body: Value) -> Result<Answer, Stop> {
        let request = self.begin(body);
        self.wait(&request)
    }

    /// Sends a request that has only one right answer.
    pub(crate) fn expect(&mut self, body: Value, right: &Answer, rule: Rule) -> Result<(), Stop> {
        let request = tester::explain::format_body(&body);
        let answer = self.ask(body)?;
        let clause = self.describe(&answer);
        if answer == *right {
            tell!(
                self,
                "A client sent {request}, and {clause}.",
                "Un client a envoyé {request}, et {clause}."
            );
            return Ok(());
        }
        let right = self.name_answer(right);
        Err(fail!(
            self,
            if answer == Answer::Silence { SERVE } else { rule },
            "A client sent {request}, and {clause}. It should have got {right}.",
            "Un client a envoyé {request}, et {clause}. Il aurait dû recevoir {right}."
        ))
    }

    /// Writes a value, which the node must confirm.
    pub(crate) fn write(&mut self, key: &str, value: impl Into<Value>) -> Result<(), Stop> {
        self.expect(write(key, value), &Answer::Done, SERVE)
    }

    /// What the node did, as a clause: "you answered with a confirmation".
    pub(crate) fn describe(&self, answer: &Answer) -> String {
        let (language, noun) = (self.language(), self.name_answer(answer));
        match answer {
            Answer::Silence => translate!(
                language,
                "you did not answer within a second",
                "vous n'avez pas répondu en une seconde"
            ),
            _ => translate!(language, "you answered with {noun}", "vous avez répondu par {noun}"),
        }
    }

    fn name_answer(&self, answer: &Answer) -> String {
        let language = self.language();
        match answer {
            Answer::Done => translate!(language, "a confirmation", "une confirmation"),
            Answer::Value(value) => {
                let value = abbreviate(value, 60);
                translate!(language, "the value {value}", "la valeur {value}")
            }
            Answer::Error(code::KEY_DOES_NOT_EXIST) => {
                translate!(language, "error 20 (no such key)", "l'erreur 20 (clé inexistante)")
            }
            Answer::Error(code::PRECONDITION_FAILED) => {
                translate!(language, "error 22 (another value)", "l'erreur 22 (autre valeur)")
            }
            Answer::Error(code) => translate!(language, "error {code}", "l'erreur {code}"),
            Answer::Silence => translate!(language, "nothing", "rien"),
        }
    }

    /// Starts the program as another node, with new peers, and returns the old ones.
    pub(crate) fn become_node(&mut self, position: usize) -> Result<P, Stop> {
        self.replace_node(position)?;
        let name = self.name().to_owned();
        tell!(
            self,
            "From here on, you were {name}, in a new process.",
            "À partir de là, vous étiez {name}, dans un nouveau processus."
        );
        Ok(std::mem::take(&mut self.peers))
    }
}

pub(crate) fn read(key: &str) -> Value {
    json!({ "type": "read", "key": key })
}

pub(crate) fn write(key: &str, value: impl Into<Value>) -> Value {
    json!({ "type": "write", "key": key, "value": value.into() })
}
