//! [`Cluster`]: the clients and peers of a chat's node.

use std::ops::{Deref, DerefMut};

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, abbreviate},
    rules,
    scenes::{Stage, Stop},
    tell,
};

rules! {
    FORMAT = "format":
        "Messages have the types and fields that the lab's page lists.",
        "Les messages ont les types et les champs indiqués sur la page du TP.";
    SERVE = "serve":
        "A node answers within a second. It waits for no other node, unless the lab's page says so.",
        "Un nœud répond en moins d'une seconde. Il n'attend aucun autre nœud, sauf si la page du TP le prévoit.";
}

/// The stage, with all that the node has sent.
pub(crate) struct Cluster<'s, 'a> {
    stage: &'s mut Stage<'a>,
    /// The messages to peers and clients, oldest first.
    pub(crate) sent: Vec<Message>,
    /// Whether peers answer `gossip` and `fetch`.
    pub(crate) is_connected: bool,
    /// The sequencer's messages of the room, each with `number` and `text`.
    pub(crate) room: Vec<Value>,
}

impl<'a> Deref for Cluster<'_, 'a> {
    type Target = Stage<'a>;

    fn deref(&self) -> &Self::Target {
        self.stage
    }
}

impl DerefMut for Cluster<'_, '_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.stage
    }
}

impl<'s, 'a> Cluster<'s, 'a> {
    pub(crate) const fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, sent: Vec::new(), is_connected: true, room: Vec::new() }
    }

    /// What a peer replies to a message, if it replies.
    pub(crate) fn reply_of_peer(&self, message: &Message) -> Option<Message> {
        let body = match message.kind() {
            _ if !self.names().contains(&message.dest) => return None,
            "gossip" => json!({ "type": "gossip_ok", "messages": message.body["messages"] }),
            "fetch" => {
                let after = usize::try_from(message.body["after"].as_u64()?).ok()?;
                json!({ "type": "fetch_ok", "messages": self.room.get(after..).unwrap_or_default() })
            }
            _ => return None,
        };
        Some(message.reply(body))
    }

    /// Lets time pass until the node sends a wanted message, for at most so many milliseconds.
    pub(crate) fn wait_for(
        &mut self,
        milliseconds: u64,
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Result<Option<Message>, Stop> {
        let deadline_ns = self.after_ms(milliseconds);
        while let Some(message) = self.receive(deadline_ns)? {
            if let Some(reply) = self.reply_of_peer(&message).filter(|_| self.is_connected) {
                self.send(&reply.src, reply.body);
            }
            self.sent.push(message.clone());
            if is_wanted(&message) {
                return Ok(Some(message));
            }
        }
        Ok(None)
    }

    pub(crate) fn run_for(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.wait_for(milliseconds, |_| false).map(drop)
    }

    /// Sends the request of a new client, which must succeed, and returns the reply.
    pub(crate) fn ask(&mut self, body: Value) -> Result<Message, Stop> {
        let kind = body["type"].as_str().unwrap_or_default().to_owned();
        let client = self.request(body);
        let is_reply = |message: &Message| message.dest == client && message.kind() != "message";
        let Some(reply) = self.wait_for(1000, is_reply)? else {
            return Err(fail!(
                self,
                SERVE,
                "A client sent `{kind}`, and you did not answer within a second.",
                "Un client a envoyé `{kind}`, et vous n'avez pas répondu en une seconde."
            ));
        };
        if reply.kind() == format!("{kind}_ok") && reply.in_reply_to() == Some(1) {
            return Ok(reply);
        }
        let found = abbreviate(&reply.body, 120);
        Err(fail!(
            self,
            FORMAT,
            "You answered `{kind}` with {found}. Expected was `{kind}_ok` with `in_reply_to` 1.",
            "Vous avez répondu à `{kind}` par {found}. Il fallait `{kind}_ok`, avec `in_reply_to` à 1."
        ))
    }

    /// Sends a request without fields, whose reply has a list in this field.
    pub(crate) fn ask_for_list(&mut self, kind: &str, field: &str) -> Result<Vec<Value>, Stop> {
        let body = self.ask(json!({ "type": kind }))?.body;
        match body.get(field) {
            Some(Value::Array(items)) => Ok(items.clone()),
            Some(Value::Null) => Ok(Vec::new()),
            _ => {
                let found = abbreviate(&body, 120);
                Err(fail!(
                    self,
                    FORMAT,
                    "You answered `{kind}` with {found}. Expected was a list in the field `{field}`.",
                    "Vous avez répondu à `{kind}` par {found}. Il fallait une liste dans le champ `{field}`."
                ))
            }
        }
    }

    /// Starts the program as another node.
    pub(crate) fn become_node(&mut self, position: usize) -> Result<(), Stop> {
        self.replace_node(position)?;
        self.sent.clear();
        tell!(
            self,
            "From here on, you were n{position}, in a new process.",
            "À partir de là, vous étiez n{position}, dans un nouveau processus."
        );
        Ok(())
    }
}

/// True if this is a list with that item.
pub(crate) fn contains(list: &Value, item: impl Into<Value>) -> bool {
    list.as_array().is_some_and(|items| items.contains(&item.into()))
}
