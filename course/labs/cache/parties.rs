//! [`Parties`]: the clients and the other nodes in written and generated scenes.

use std::collections::BTreeMap;

use node_tester::{
    explain::format_body,
    fail,
    message::Message,
    scenes::{Link, Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

use super::{
    SERVE,
    messages::{STORE, request},
};
use crate::shared::requests::answers;

/// How long a request may take while no message is lost or late, and after the last such message.
pub(super) const REPLY_MS: u64 = 1000;
pub(super) const RECOVERY_MS: u64 = 3000;

#[derive(Default)]
pub(super) struct Parties {
    /// The requests that the node has not answered, each with the time when it was sent.
    pub(super) open: Vec<(u64, Message)>,
    /// The number of requests of the node that were lost.
    pub(super) lost_count: u64,
    /// The data of the store, if the node is a cache.
    values: BTreeMap<String, Value>,
    /// Each sender numbers its own requests.
    pub(super) last_ids: BTreeMap<String, u64>,
    /// The sender of the next reads and writes. Without one, each comes from a new client.
    pub(super) client: Option<&'static str>,
    /// The requests of peers that the network has not delivered.
    undelivered: Vec<Message>,
    /// The time and the key of each `fetch` from or to the node.
    pub(super) fetches: Vec<(u64, String)>,
}

fn deliver(stage: &mut Stage<'_>, Message { src, body, .. }: Message) {
    let text = format_body(&body);
    let sentence =
        translate!(stage.language(), "{src} sent you {text}.", "{src} vous a envoyé {text}.");
    stage.send_told(&src, body, sentence);
}

impl Parties {
    /// Sends a request that arrives whatever the state of the network.
    pub(super) fn send(&mut self, stage: &mut Stage<'_>, src: &str, body: Value) {
        let message = self.number(stage, src, body);
        self.begin(stage, message);
    }

    /// Sends a peer's request through the network.
    pub(super) fn transmit(&mut self, stage: &mut Stage<'_>, src: &str, body: Value) {
        let message = self.number(stage, src, body);
        if stage.passes(&message) {
            self.begin(stage, message);
        } else {
            self.undelivered.push(message);
        }
    }

    /// A request that arrives late needs its reply too.
    pub(super) fn deliver_late(&mut self, stage: &mut Stage<'_>, message: Message) {
        if let Some(index) = self.undelivered.iter().position(|undelivered| *undelivered == message)
        {
            self.open.push((stage.now_ns(), self.undelivered.remove(index)));
        }
        stage.send_late(message);
    }

    /// Delivers all that is held back.
    pub(super) fn release_all(&mut self, stage: &mut Stage<'_>) {
        let released = self.undelivered.extract_if(.., |message| stage.held().contains(message));
        self.open.extend(released.map(|request| (stage.now_ns(), request)));
        stage.release_all();
    }

    fn note_fetch(&mut self, stage: &Stage<'_>, message: &Message) {
        if message.kind() == "fetch"
            && let Some(key) = message.body["key"].as_str()
        {
            self.fetches.push((stage.now_ns(), key.to_owned()));
        }
    }

    fn next_client(&self, stage: &mut Stage<'_>) -> String {
        self.client.map_or_else(|| stage.new_client(), str::to_owned)
    }

    fn number(&mut self, stage: &Stage<'_>, src: &str, mut body: Value) -> Message {
        let last_id = self.last_ids.entry(src.to_owned()).or_default();
        *last_id += 1;
        body["msg_id"] = json!(*last_id);
        Message::new(src, stage.name(), body)
    }

    fn begin(&mut self, stage: &mut Stage<'_>, request: Message) {
        self.open.push((stage.now_ns(), request.clone()));
        self.note_fetch(stage, &request);
        deliver(stage, request);
    }

    pub(super) fn read(&mut self, stage: &mut Stage<'_>, key: &str) {
        let client = self.next_client(stage);
        self.send(stage, &client, request("read", key));
    }

    /// A client writes at the store. If the node is a cache, the store sends it an invalidation.
    pub(super) fn write(&mut self, stage: &mut Stage<'_>, key: &str, value: Value) {
        if stage.name() == STORE {
            let client = self.next_client(stage);
            return self.send(
                stage,
                &client,
                json!({ "type": "write", "key": key, "value": value }),
            );
        }
        self.set(stage, key, value);
        // On a slow link, the invalidation overtakes the replies.
        let is_slow = matches!(stage.link(STORE), Link::Slow | Link::Lagging(_));
        let send = if is_slow { Self::send } else { Self::transmit };
        send(self, stage, STORE, request("invalidate", key));
    }

    /// Changes the data of the store that the lab plays.
    pub(super) fn set(&mut self, stage: &mut Stage<'_>, key: &str, value: Value) {
        tell!(
            stage,
            "At the store, a client set \"{key}\" to {value}.",
            "Dans la base, un client a mis \"{key}\" à {value}."
        );
        self.values.insert(key.to_owned(), value);
    }

    /// Handles a message from the node, after the model has accepted it.
    pub(super) fn hear(&mut self, stage: &mut Stage<'_>, message: &Message) {
        let dest = &message.dest;
        let text = format_body(&message.body);
        if let Some(index) =
            self.open.iter().position(|(_, request)| answers(message, &request.src, &request.body))
        {
            let kind = self.open.remove(index).1.kind().to_owned();
            return tell!(
                stage,
                "You answered the `{kind}` of {dest} with {text}.",
                "Vous avez répondu au `{kind}` de {dest} par {text}."
            );
        }
        tell!(stage, "You sent {text} to {dest}.", "Vous avez envoyé {text} à {dest}.");
        self.note_fetch(stage, message);
        let reply = message.reply(match (message.kind(), message.body["key"].as_str()) {
            ("fetch", Some(key)) => json!({ "type": "fetch_ok", "value": self.values.get(key) }),
            ("invalidate", _) => json!({ "type": "invalidate_ok" }),
            _ => return,
        });
        if !stage.passes(message) {
            self.lost_count += 1;
        } else if stage.passes(&reply) {
            deliver(stage, reply);
        }
    }

    /// Ends the scene if a request is still open after this wait.
    pub(super) fn expect_replies(&self, stage: &mut Stage<'_>, waited_ms: u64) -> Result<(), Stop> {
        let Some((_, Message { src, body, .. })) = self.open.first() else { return Ok(()) };
        let text = format_body(body);
        let seconds = waited_ms / 1000;
        Err(fail!(
            stage,
            SERVE,
            "After {seconds} s, {src} still had no reply to {text}.",
            "Au bout de {seconds} s, {src} n'avait toujours pas de réponse à {text}."
        ))
    }
}
