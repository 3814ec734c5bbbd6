//! The rules of the lab `shards`: a node is the store of `one-node` for its own keys, and a relay for all others.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tester::{
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use super::scenes::{FORWARD, SAME_OWNER};
use crate::{
    registry::one_node::model::{Answer, Store},
    shared::{
        requests::{PROMPT_NS, Request, Requests, answers, text},
        store::cluster::{FORMAT, SERVE},
    },
};

/// A request that the node has passed on.
struct Forward {
    message: Message,
    sent_ns: u64,
    /// The owner's reply, and when it came.
    reply: Option<(Value, u64)>,
}

#[derive(Default)]
pub(super) struct Shard {
    store: Store,
    /// The requests of the type `owner`.
    questions: Requests,
    /// The owner of each key and list of nodes, both as JSON.
    owners: BTreeMap<(String, String), String>,
    /// By their content: the requests that were received, and the `msg_id`s with which they were passed on.
    counts: BTreeMap<String, (usize, BTreeSet<String>)>,
    /// Those that may belong to an open request.
    forwards: Vec<Forward>,
}

/// The type and the fields of a request.
fn content(body: &Value) -> String {
    ["type", "key", "value", "from", "to"].map(|field| text(&body[field])).join(" ")
}

impl Shard {
    pub(super) fn owner(&self, key: &Value, nodes: &Value) -> Option<&str> {
        self.owners.get(&(text(key), nodes.to_string())).map(String::as_str)
    }

    /// Records the owner of a key, unless it has one. Returns the one that it has.
    fn place(&mut self, key: &Value, nodes: &Value, owner: &str) -> String {
        self.owners
            .entry((text(key), nodes.to_string()))
            .or_insert_with(|| owner.to_owned())
            .clone()
    }

    fn judge_owner(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let nodes = &request.body["nodes"];
        let owner = request.field(at, (reply, "node"), FORMAT, |node| {
            node.as_str().filter(|_| nodes.as_array().is_some_and(|nodes| nodes.contains(node)))
        })?;
        let earlier = self.place(&request.body["key"], nodes, owner);
        if earlier == owner {
            return Ok(());
        }
        Err(violation!(
            at,
            SAME_OWNER,
            "Earlier, you had placed this key on {earlier}, with the same list of nodes.",
            "Auparavant, vous aviez placé cette clé sur {earlier}, avec la même liste de nœuds."
        ))
    }

    fn judge_forward(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let Message { src, dest, body } = message;
        let (owner, sent) = (self.place(&body["key"], &json!(at.names), dest), format_body(body));
        let Some((received, ids)) = self.counts.get_mut(&content(body)).filter(|_| owner == *dest)
        else {
            return Err(violation!(
                at,
                FORWARD,
                "You sent {sent} to {dest}. That is no request that you had received for a key of {dest}.",
                "Vous avez envoyé {sent} à {dest}. Ce n'est pas une requête que vous aviez reçue pour une clé de \
                 {dest}."
            ));
        };
        // With a field of its own, or the same `msg_id`, a program can let the owner recognise a repetition.
        let is_plain =
            |name: &String| ["type", "msg_id", "key", "value", "from", "to"].contains(&&**name);
        if message.kind() != "read" && body.as_object().is_some_and(|it| it.keys().all(is_plain)) {
            ids.insert(format!("{src} {}", body["msg_id"]));
        }
        if ids.len() > *received {
            return Err(violation!(
                at,
                FORWARD,
                "You passed {sent} on a second time. {dest} may carry out both, and so undo a change in between.",
                "Vous avez transmis {sent} une seconde fois. {dest} peut exécuter les deux, et annuler ainsi une \
                 modification faite entre-temps."
            ));
        }
        self.store.disown(&text(&body["key"]));
        let open = &mut self.store.requests.open;
        // With the client's name as `src`, the owner answers the client itself.
        open.retain(|request| request.src != *src || request.body["msg_id"] != body["msg_id"]);
        self.forwards.retain(|it| open.iter().any(|request| it.serves(request)));
        self.forwards.push(Forward { message: message.clone(), sent_ns: at.now_ns, reply: None });
        Ok(())
    }

    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let (answer, names) = (Answer::parse(at, request, reply)?, json!(at.names));
        let key = &request.body["key"];
        let owner = match self.owner(key, &names) {
            None if !answer.is_result() => return Ok(()),
            _ => self.place(key, &names, &at.name),
        };
        if owner == at.name {
            return self.store.judge(at, request, &answer);
        }
        self.store.disown(&text(key));
        let forwards = || self.forwards.iter().filter(|forward| forward.serves(request));
        let mut replies = forwards().filter_map(|forward| forward.reply.as_ref());
        if replies.any(|(reply, _)| Answer::parse(at, request, reply).is_ok_and(|it| it == answer))
        {
            return Ok(());
        }
        if answer.is_result() || (at.is_scene() && forwards().all(Forward::is_answered_promptly)) {
            return Err(violation!(
                at,
                FORWARD,
                "But the key belongs to {owner}, which had not given you this reply to this request.",
                "Or la clé appartient à {owner}, qui ne vous avait pas donné cette réponse à cette requête."
            ));
        }
        let is_definite = matches!(answer, Answer::Error(code) if code::is_definite(code));
        if is_definite && at.is_scene() && request.kind() != "read" {
            return Err(violation!(
                at,
                FORWARD,
                "That error promises that nothing has changed, but {owner} may have carried out the request.",
                "Cette erreur promet que rien n'a changé, alors que {owner} a pu exécuter la requête."
            ));
        }
        Ok(())
    }
}

impl Forward {
    fn serves(&self, request: &Request) -> bool {
        self.sent_ns >= request.arrived_ns && content(&self.message.body) == content(&request.body)
    }

    fn is_answered_promptly(&self) -> bool {
        self.reply.as_ref().is_some_and(|(_, ns)| *ns <= self.sent_ns + PROMPT_NS)
    }
}

impl Model for Shard {
    fn receive(&mut self, at: &Moment, message: &Message) {
        if message.src == at.name {
            // A node may pass its own requests on to itself.
        } else if message.kind() == "owner" {
            self.questions.receive(at, message);
        } else if Store::is_request(message) {
            self.counts.entry(content(&message.body)).or_default().0 += 1;
            self.store.receive(at, message);
        } else {
            let mut unanswered = self.forwards.iter_mut().filter(|it| it.reply.is_none());
            let is_answered = |it: &&mut Forward| {
                it.message.dest == message.src && answers(message, &at.name, &it.message.body)
            };
            if let Some(forward) = unanswered.find(is_answered) {
                forward.reply = Some((message.body.clone(), at.now_ns));
            }
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let reply = &message.body;
        if let Some(request) = self.questions.close(message) {
            self.judge_owner(at, &request, reply)
                .map_err(|violation| request.blame(at, reply, violation))
        } else if let Some(request) = self.store.requests.close(message) {
            self.judge_reply(at, &request, reply)
                .map_err(|violation| request.blame(at, reply, violation))
        } else if Store::is_request(message)
            && message.dest != at.name
            && at.names.contains(&message.dest)
        {
            self.judge_forward(at, message)
        } else {
            Ok(())
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.questions.check_delays(at, SERVE, |_| true)?;
        self.store.requests.check_delays(at, SERVE, |request| {
            self.forwards.iter().filter(|it| it.serves(request)).all(Forward::is_answered_promptly)
        })
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        self.store.restart(at, lost_records);
        self.questions.open.clear();
        self.forwards.clear();
    }
}
