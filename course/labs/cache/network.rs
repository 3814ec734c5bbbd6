//! [`Network`]: the clients and the other nodes in written and generated scenes, and the links to these nodes.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    explain::format_body,
    fail,
    message::Message,
    scenes::{Stage, Stop},
    tell, translate,
};

use super::{
    SERVE,
    messages::{STORE, request},
};
use crate::shared::requests::answers;

/// How long a request may take while no message is lost or late, and after the last such message.
pub(super) const REPLY_MS: u64 = 1000;
pub(super) const RECOVERY_MS: u64 = 3000;

/// What happens to the node's requests to one peer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Link {
    Working,
    /// They arrive, and their replies are held back.
    Slow,
    Cut,
}

#[derive(Default)]
pub(super) struct Network {
    /// By peer. The others work.
    pub(super) links: BTreeMap<String, Link>,
    /// The requests that the node has not answered.
    pub(super) open: Vec<Message>,
    /// The replies on slow links.
    pub(super) held: Vec<Message>,
    /// The number of requests that the node has sent on cut links.
    pub(super) lost_count: u64,
    /// The data of the store, if the node is a cache.
    values: BTreeMap<String, Value>,
    last_id: u64,
}

fn deliver(stage: &mut Stage<'_>, Message { src, body, .. }: Message) {
    let text = format_body(&body);
    let sentence =
        translate!(stage.language(), "{src} sent you {text}.", "{src} vous a envoyé {text}.");
    stage.send_told(&src, body, sentence);
}

impl Network {
    pub(super) fn send(&mut self, stage: &mut Stage<'_>, src: &str, mut body: Value) {
        self.last_id += 1;
        body["msg_id"] = json!(self.last_id);
        let message = Message::new(src, stage.name(), body);
        self.open.push(message.clone());
        deliver(stage, message);
    }

    pub(super) fn read(&mut self, stage: &mut Stage<'_>, key: &str) {
        let client = stage.new_client();
        self.send(stage, &client, request("read", key));
    }

    /// A client writes at the store. If the node is a cache, it gets an invalidation unless its link is cut.
    pub(super) fn write(&mut self, stage: &mut Stage<'_>, key: &str, value: Value) {
        if stage.name() == STORE {
            let client = stage.new_client();
            return self.send(
                stage,
                &client,
                json!({ "type": "write", "key": key, "value": value }),
            );
        }
        self.set(stage, key, value);
        if self.links.get(STORE) == Some(&Link::Cut) {
            tell!(
                stage,
                "The store's `invalidate` was lost.",
                "L'`invalidate` de la base s'est perdu."
            );
        } else {
            self.send(stage, STORE, request("invalidate", key));
        }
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

    /// Takes a message of the node, which its model has accepted.
    pub(super) fn hear(&mut self, stage: &mut Stage<'_>, message: &Message) {
        let (dest, text) = (&message.dest, format_body(&message.body));
        if let Some(index) = self.open.iter().position(|it| answers(message, &it.src, &it.body)) {
            let kind = self.open.remove(index).kind().to_owned();
            return tell!(
                stage,
                "You answered the `{kind}` of {dest} with {text}.",
                "Vous avez répondu au `{kind}` de {dest} par {text}."
            );
        }
        tell!(stage, "You sent {text} to {dest}.", "Vous avez envoyé {text} à {dest}.");
        let reply = message.reply(match (message.kind(), message.body["key"].as_str()) {
            ("fetch", Some(key)) => json!({ "type": "fetch_ok", "value": self.values.get(key) }),
            ("invalidate", _) => json!({ "type": "invalidate_ok" }),
            _ => return,
        });
        match self.links.get(dest) {
            None | Some(Link::Working) => deliver(stage, reply),
            Some(Link::Slow) => {
                tell!(
                    stage,
                    "The reply of {dest} was delayed.",
                    "La réponse de {dest} a pris du retard."
                );
                self.held.push(reply);
            }
            Some(Link::Cut) => {
                self.lost_count += 1;
                tell!(stage, "That message was lost.", "Ce message s'est perdu.");
            }
        }
    }

    /// Delivers one of the replies that were held back.
    pub(super) fn release(&mut self, stage: &mut Stage<'_>, index: usize) {
        let Message { src, body, .. } = self.held.remove(index);
        let text = format_body(&body);
        let sentence = translate!(
            stage.language(),
            "A delayed reply of {src} arrived: {text}.",
            "Une réponse retardée de {src} est arrivée : {text}."
        );
        stage.send_told(&src, body, sentence);
    }

    /// Makes all links work, and delivers the held replies, the oldest first.
    pub(super) fn heal(&mut self, stage: &mut Stage<'_>) {
        if std::mem::take(&mut self.links).values().any(|link| *link == Link::Cut) {
            tell!(stage, "The network worked again.", "Le réseau s'est rétabli.");
        }
        while !self.held.is_empty() {
            self.release(stage, 0);
        }
    }

    /// Ends the scene if a request is still open after this wait.
    pub(super) fn expect_replies(&self, stage: &mut Stage<'_>, waited_ms: u64) -> Result<(), Stop> {
        let Some(Message { src, body, .. }) = self.open.first() else { return Ok(()) };
        let (text, seconds) = (format_body(body), waited_ms / 1000);
        Err(fail!(
            stage,
            SERVE,
            "After {seconds} s, {src} still had no reply to {text}.",
            "Au bout de {seconds} s, {src} n'avait toujours pas de réponse à {text}."
        ))
    }
}
