//! [`Ring`]: the other nodes and the clients, for written and generated scenes.
//!
//! The other nodes share one table of values, and route among themselves in no time. The story leaves out the lookups
//! with which a node maintains its contacts.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    explain::format_body,
    fail,
    message::{Message, code},
    scenes::{Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

use super::{
    JOIN, OWNER,
    model::{is_reply, subject},
    ring::{Contact, Items, RING_SIZE, RingArc, parse_items},
};

pub(super) const CLIENT: &str = "c1";
/// A little more than the second in which a reply is due, so that the model can say what is missing.
pub(super) const REPLY_MS: u64 = 1_050;
pub(super) const JOIN_MS: u64 = 10_000;
/// The maximum number of requests that the story shows for a node that fails to join.
const TOLD_ATTEMPTS_MAX: usize = 6;
/// How many requests for one key may be routed back to a joined node before it answers one. A node may look up a key in
/// its own arc, but must then answer when the request returns.
const RETURNS_MAX: usize = 20;

/// A fault that one of the node's requests encounters on the ring.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mishap {
    /// A node that is still joining refuses the request.
    Refusal,
    /// The owner executes the request, but a node on the route times out waiting for the reply.
    Timeout,
    /// Another node joins first, at this position.
    Rival(u64),
}

/// A request that the node has not answered.
struct Open {
    request: Message,
    is_told: bool,
    /// The node's original request, if this request is the result of the ring routing it back to the node.
    origin: Option<Message>,
}

#[derive(Default)]
pub(super) struct Ring {
    /// The position of the node under test.
    pub(super) position: u64,
    /// The names by position. The node under test is among them once its arc has been handed over.
    pub(super) members: BTreeMap<u64, String>,
    pub(super) values: Items,
    /// Pending faults. Each affects the next request of the given type.
    pub(super) mishaps: Vec<(&'static str, Mishap)>,
    /// The first `handover_ok` for the node.
    pub(super) grant: Option<Message>,
    /// To whom the node has forwarded the last read of each key.
    pub(super) next_hops: BTreeMap<u64, String>,
    pub(super) has_joined: bool,
    /// True while the story leaves out new requests.
    pub(super) is_quiet: bool,
    /// The unanswered requests, keyed by sender and `msg_id`.
    open: BTreeMap<(String, u64), Open>,
    /// For each key: how many requests have come back to the node since it last answered one.
    returns: BTreeMap<u64, usize>,
    used_ids: BTreeMap<String, BTreeSet<u64>>,
    last_id: u64,
    name_count: usize,
    attempt_count: usize,
    /// The time of the last fault before the last of these attempts.
    disturbed_ns: Option<u64>,
}

/// Sends a message to the node.
fn deliver(stage: &mut Stage<'_>, message: Message, is_told: bool) {
    let Message { src, body, .. } = message;
    if is_told {
        let text = format_body(&body);
        let sentence =
            translate!(stage.language(), "{src} sent you {text}.", "{src} vous a envoyé {text}.");
        stage.send_told(&src, body, sentence);
    } else {
        stage.send(&src, body);
    }
}

fn tell_sent(stage: &mut Stage<'_>, message: &Message) {
    let dest = &message.dest;
    let text = format_body(&message.body);
    tell!(stage, "You sent {text} to {dest}.", "Vous avez envoyé {text} à {dest}.");
}

impl Ring {
    /// The name of a node that has not appeared yet, if any is left.
    pub(super) fn take_name(&mut self, stage: &Stage<'_>) -> Option<String> {
        self.name_count += 1;
        stage.names().iter().filter(|name| *name != stage.name()).nth(self.name_count - 1).cloned()
    }

    /// Puts another node on the ring, at a position that the node under test does not own.
    pub(super) fn add_member(&mut self, stage: &mut Stage<'_>, position: u64) {
        if position != self.position
            && !self.members.contains_key(&position)
            && let Some(name) = self.take_name(stage)
        {
            tell!(
                stage,
                "{name} joined the ring at {position}.",
                "{name} a rejoint l'anneau en {position}."
            );
            self.members.insert(position, name);
        }
    }

    pub(super) fn owner(&self, key: u64) -> Option<Contact> {
        let (position, name) = self.members.range(key..).chain(&self.members).next()?;
        Some(Contact::new(name, *position))
    }

    pub(super) fn successor(&self) -> Option<Contact> {
        self.owner((self.position + 1) % RING_SIZE)
    }

    fn predecessor(&self) -> Option<Contact> {
        let (position, name) =
            self.members.iter().chain(self.members.range(..self.position)).next_back()?;
        Some(Contact::new(name, *position))
    }

    /// The arc that the node owns, or would own if it joined now.
    pub(super) fn arc(&self) -> RingArc {
        RingArc {
            start: self.predecessor().map_or(self.position, |contact| contact.position),
            end: self.position,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    pub(super) fn begin_join(&mut self, stage: &mut Stage<'_>) {
        let via = self.owner(0).map(|contact| contact.to_json());
        if via.is_none() {
            self.members.insert(self.position, stage.name().to_owned());
        }
        self.send(stage, CLIENT, json!({ "type": "join", "position": self.position, "via": via }));
    }

    /// Ends the scene if the node has not joined, after a wait of [`JOIN_MS`].
    pub(super) fn require_joined(&self, stage: &mut Stage<'_>) -> Result<(), Stop> {
        if self.has_joined {
            return Ok(());
        }
        if let Some(Message { src, .. }) = &self.grant {
            tell!(
                stage,
                "{src} had given up your arc, so your keys existed only in its reply to your `handover`.",
                "{src} avait cédé votre arc : seule sa réponse à un `handover` contenait vos clés."
            );
        }
        Err(fail!(
            stage,
            JOIN,
            "After ten seconds, you still had not answered the `join`.",
            "Au bout de dix secondes, vous n'aviez toujours pas répondu au `join`."
        ))
    }

    pub(super) fn send(&mut self, stage: &mut Stage<'_>, src: &str, body: Value) {
        let request = Message::new(src, stage.name(), body);
        self.begin(stage, Open { request, is_told: !self.is_quiet, origin: None });
    }

    fn begin(&mut self, stage: &mut Stage<'_>, mut open: Open) {
        let id = self.next_id(&open.request.src);
        open.request.body["msg_id"] = json!(id);
        deliver(stage, open.request.clone(), open.is_told);
        self.open.insert((open.request.src.clone(), id), open);
    }

    /// Different senders often use the same `msg_id`, and every third request of a peer arrives out of order.
    fn next_id(&mut self, src: &str) -> u64 {
        let used = self.used_ids.entry(src.to_owned()).or_default();
        self.last_id += u64::from(self.last_id == 0 || used.contains(&self.last_id));
        let is_overtaken = !src.starts_with('c') && used.len() % 3 == 2;
        let earlier = (1..self.last_id)
            .take(if is_overtaken { 100 } else { 0 })
            .find(|id| !used.contains(id));
        let id = earlier.unwrap_or(self.last_id);
        used.insert(id);
        id
    }

    /// Handles a message from the node, after the model has accepted it.
    pub(super) fn hear(&mut self, stage: &mut Stage<'_>, message: &Message) -> Result<(), Stop> {
        if is_reply(message) {
            self.hear_reply(stage, message);
        } else if let Some(key) = subject(&message.body)
            && stage.names().contains(&message.dest)
        {
            self.hear_request(stage, message, key);
            self.check_circle(stage, message, key)?;
        }
        Ok(())
    }

    /// Ends the scene if the node is in a routing loop. The model cannot detect that, because it cannot tell a
    /// forwarded `find` from one that the node started.
    fn check_circle(&self, stage: &mut Stage<'_>, request: &Message, key: u64) -> Result<(), Stop> {
        if self.returns.get(&key).is_none_or(|count| *count <= RETURNS_MAX) {
            return Ok(());
        }
        let text = format_body(&request.body);
        let keys = self.arc().describe(stage.language());
        Err(fail!(
            stage,
            OWNER,
            "You kept sending {text} to other nodes. You owned {keys}, so they forwarded it back to you. This \
             happened {RETURNS_MAX} times, and you never answered as the owner.",
            "Vous ne cessiez d'envoyer {text} à d'autres nœuds. Vous possédiez {keys} : ils vous le \
             retransmettaient donc. C'est arrivé {RETURNS_MAX} fois, sans que vous répondiez en tant que propriétaire."
        ))
    }

    fn hear_reply(&mut self, stage: &mut Stage<'_>, reply: &Message) {
        let id = reply.in_reply_to().map(|id| (reply.dest.clone(), id));
        let Some(Open { request, is_told, origin }) = id.and_then(|id| self.open.remove(&id))
        else {
            return tell_sent(stage, reply);
        };
        if is_told {
            tell_sent(stage, reply);
        }
        self.has_joined |= reply.kind() == "join_ok";
        if let Some(origin) = origin {
            if let Some(key) = subject(&request.body)
                && reply.kind() != "error"
            {
                self.returns.remove(&key);
            }
            deliver(stage, origin.reply(reply.body.clone()), is_told);
        } else if let Some(position) = subject(&request.body)
            && reply.kind() == "handover_ok"
            && self.members.insert(position, request.src).is_none()
        {
            self.values.extend(parse_items(&reply.body["items"]).unwrap_or_default());
        }
    }

    fn should_tell(&mut self, stage: &mut Stage<'_>, request: &Message, key: u64) -> bool {
        if self.has_joined {
            let mut told = self.open.values().filter(|open| open.is_told).map(|open| &open.request);
            return told
                .any(|other| other.kind() == request.kind() && subject(&other.body) == Some(key));
        }
        // The story needs the attempts that faults cause. A `find` after the handover is pointless, and one example is
        // enough to show that.
        let is_in_vain = self.grant.is_some() && request.kind() == "find";
        let has_fault =
            stage.disturbed_ns() != std::mem::replace(&mut self.disturbed_ns, stage.disturbed_ns());
        self.attempt_count = match self.attempt_count + 1 {
            count if is_in_vain => count.max(TOLD_ATTEMPTS_MAX),
            _ if has_fault => 1,
            count => count,
        };
        if self.attempt_count == TOLD_ATTEMPTS_MAX + 1 {
            tell!(
                stage,
                "(Some further attempts to join are left out.)",
                "(D'autres tentatives sont omises.)"
            );
        }
        self.attempt_count <= TOLD_ATTEMPTS_MAX
    }

    fn hear_request(&mut self, stage: &mut Stage<'_>, request: &Message, key: u64) {
        let is_told = self.should_tell(stage, request, key);
        let dest = &request.dest;
        if is_told {
            tell_sent(stage, request);
        }
        if request.kind() == "read" {
            self.next_hops.insert(key, dest.clone());
        }
        if !stage.passes(request) {
            return;
        }
        let index = self.mishaps.iter().position(|(kind, _)| *kind == request.kind());
        let mishap = index.map(|index| self.mishaps.remove(index).1);
        if let Some(Mishap::Rival(position)) = mishap {
            self.add_member(stage, position);
        }
        let is_ready =
            mishap != Some(Mishap::Refusal) && self.members.values().any(|name| name == dest);
        let owner = if is_ready { self.owner(key) } else { None };
        let reply = match owner {
            None => request.error(code::TEMPORARILY_UNAVAILABLE, "this node has not joined yet"),
            Some(owner) if request.kind() == "handover" => self.hand_over(request, &owner),
            Some(owner) if owner.position == self.position => {
                *self.returns.entry(key).or_default() += usize::from(self.has_joined);
                return self.route_back(stage, request, is_told);
            }
            Some(owner) => self.serve(request, key, &owner),
        };
        let reply = if mishap == Some(Mishap::Timeout) {
            request.error(code::TIMEOUT, "no reply came in time")
        } else {
            reply
        };
        if stage.passes(&reply) {
            deliver(stage, reply, is_told);
        }
    }

    /// The node has asked for a key of its own arc, so its successor forwards the request to it.
    fn route_back(&mut self, stage: &mut Stage<'_>, origin: &Message, is_told: bool) {
        let successor = self.successor().expect("the receiver of the request is on the ring");
        let request = Message::new(&successor.name, stage.name(), origin.body.clone());
        self.begin(stage, Open { request, is_told, origin: Some(origin.clone()) });
    }

    fn serve(&mut self, request: &Message, key: u64, owner: &Contact) -> Message {
        match (request.kind(), self.values.get(&key)) {
            ("find", _) => request.reply(json!({ "type": "find_ok", "owner": owner.to_json() })),
            ("read", Some(value)) => request.reply(json!({ "type": "read_ok", "value": value })),
            ("read", None) => request.error(code::KEY_DOES_NOT_EXIST, "the key does not exist"),
            _ => {
                self.values.insert(key, request.body["value"].clone());
                request.reply(json!({ "type": "write_ok" }))
            }
        }
    }

    fn hand_over(&mut self, request: &Message, owner: &Contact) -> Message {
        if let Some(grant) = self.grant.as_ref().filter(|grant| grant.src == request.dest) {
            return request.reply(grant.body.clone());
        }
        if owner.name != request.dest {
            return request
                .error(code::PRECONDITION_FAILED, "this position belongs to another node");
        }
        let arc = self.arc();
        let predecessor = self.predecessor().map(|contact| contact.to_json());
        let items: Vec<_> = self.values.iter().filter(|(key, _)| arc.contains(**key)).collect();
        let reply = request
            .reply(json!({ "type": "handover_ok", "predecessor": predecessor, "items": items }));
        self.members.insert(self.position, request.src.clone());
        self.grant.insert(reply).clone()
    }
}
