//! [`Cluster`]: the clients and peers of a chat's node.

use std::ops::{Deref, DerefMut};

use node_tester::{
    message::Message,
    rules,
    scenes::{Stage, Stop},
    tell,
};
use serde_json::{Value, json};

rules! {
    FORMAT = "format":
        "Messages have the types and fields that the lab's page lists.",
        "Les messages ont les types et les champs indiqués sur la page du TP.";
    SERVE = "serve":
        "A node answers within a second. It waits for no other node, unless the lab's page says so.",
        "Un nœud répond en moins d'une seconde. Il n'attend aucun autre nœud, sauf si la page du TP le prévoit.";
}

/// A script waits a little longer for a reply than the models do.
pub(crate) const REPLY_MS: u64 = 1_100;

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

    /// Waits up to the given number of milliseconds for the node to send a wanted message.
    pub(crate) fn wait_for(
        &mut self,
        milliseconds: u64,
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Result<Option<Message>, Stop> {
        let deadline_ns = self.after_ms(milliseconds);
        while let Some(message) = self.receive(deadline_ns)? {
            if let Some(reply) = self.reply_of_peer(&message)
                && self.is_connected
            {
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

    /// Sends the request of a new client, and returns the body of the reply.
    pub(crate) fn ask(&mut self, body: Value) -> Result<Value, Stop> {
        let client = self.request(body);
        self.wait_for_reply(&client)
    }

    /// Sends a request from a new client, and adds `sentence` to the story when the request arrives. Returns the
    /// client's name.
    pub(crate) fn request_told(&mut self, mut body: Value, sentence: String) -> String {
        let client = self.new_client();
        body["msg_id"] = json!(1);
        self.send_told(&client, body, sentence);
        client
    }

    /// The body of the reply to a client; `null` if there is none, and the model excuses that.
    pub(crate) fn wait_for_reply(&mut self, client: &str) -> Result<Value, Stop> {
        let reply = self.wait_for(REPLY_MS, |message| {
            message.dest == client && message.in_reply_to() == Some(1)
        })?;
        Ok(reply.map_or(Value::Null, |reply| reply.body))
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
