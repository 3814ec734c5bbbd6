//! [`Cluster`]: the clients of a store's node in written scenes, and its peers, whose behaviour depends on the lab.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
};

use node_tester::{
    explain::format_body,
    message::{Message, abbreviate},
    scenes::{Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

/// A client waits a little longer than the second in which a reply is due, so that a model can say what is missing.
pub(crate) const TIMEOUT_MS: u64 = 1010;

/// The other nodes of a scene.
pub(crate) trait Peers: Default {
    /// Handles a message that the node has sent to a peer.
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message);

    /// When [`Self::wake`] has something to do.
    fn wake_ns(&self) -> Option<u64> {
        None
    }

    /// Does what is due now.
    fn wake(&mut self, _stage: &mut Stage<'_>) {}
}

/// Peers that never answer. They keep what they were sent.
impl Peers for Vec<Message> {
    fn receive(&mut self, _stage: &mut Stage<'_>, message: Message) {
        self.push(message);
    }
}

/// The stage, with clients that collect their replies while time passes. Each client sends one request.
pub(crate) struct Cluster<'s, 'a, P> {
    stage: &'s mut Stage<'a>,
    pub(crate) peers: P,
    /// The clients whose replies the story tells, each with the type of its request.
    told: BTreeMap<String, String>,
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
        Self { stage, peers: P::default(), told: BTreeMap::new(), replies: BTreeMap::new() }
    }

    /// Waits up to the given number of milliseconds for a condition to hold.
    pub(crate) fn run_until(
        &mut self,
        milliseconds: u64,
        is_reached: impl Fn(&Self) -> bool,
    ) -> Result<(), Stop> {
        let deadline_ns = self.after_ms(milliseconds);
        while !is_reached(self) {
            let until_ns = self.peers.wake_ns().map_or(deadline_ns, |ns| ns.min(deadline_ns));
            match self.stage.receive(until_ns)? {
                Some(message) if self.names().contains(&message.dest) => {
                    self.peers.receive(self.stage, message);
                }
                Some(message) => self.take_reply(message),
                None if until_ns == deadline_ns => break,
                None => self.peers.wake(self.stage),
            }
        }
        Ok(())
    }

    fn take_reply(&mut self, Message { dest, body, .. }: Message) {
        if body["in_reply_to"] != 1 {
            let text = abbreviate(&body, 120);
            return tell!(
                self,
                "You sent {text}. {dest} ignored this message, because the reply must contain \"in_reply_to\": 1.",
                "Vous avez envoyé {text}. {dest} l'a ignoré, car sa réponse doit contenir \"in_reply_to\": 1."
            );
        }
        if let Some(kind) = self.told.remove(&dest) {
            tell_reply(self, &kind, &dest, &body);
        }
        self.replies.entry(dest).or_insert(body);
    }

    pub(crate) fn run_for(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.run_until(milliseconds, |_| false)
    }

    /// Sends a message to the node, and quotes it in the story when it arrives.
    pub(crate) fn send_and_tell(&mut self, src: &str, body: Value) {
        let language = self.language();
        let text = format_body(&body);
        let sentence =
            translate!(language, "{src} sent you {text}.", "{src} vous a envoyé {text}.");
        self.send_told(src, body, sentence);
    }

    /// Sends the request of a new client, and returns that client. The story tells the request and its reply.
    pub(crate) fn begin(&mut self, mut body: Value) -> String {
        let client = self.new_client();
        self.told.insert(client.clone(), body["type"].as_str().unwrap_or_default().to_owned());
        body["msg_id"] = json!(1);
        self.send_and_tell(&client, body);
        client
    }

    pub(crate) fn is_answered(&self, client: &str) -> bool {
        self.replies.contains_key(client)
    }

    /// Waits for the reply to a client, and stops the clock when the reply is sent. Returns `null` if no reply comes.
    pub(crate) fn wait(&mut self, client: &str) -> Result<Value, Stop> {
        self.run_until(TIMEOUT_MS, |cluster| cluster.is_answered(client))?;
        Ok(self.replies.get(client).cloned().unwrap_or_default())
    }

    /// Sends a request, and waits for its reply.
    pub(crate) fn ask(&mut self, body: Value) -> Result<(), Stop> {
        let client = self.begin(body);
        self.wait(&client).map(drop)
    }

    /// Sends a request and returns its reply, leaving both out of the story.
    pub(crate) fn ask_quietly(&mut self, body: Value) -> Result<Value, Stop> {
        let client = self.request(body);
        self.wait(&client)
    }

    /// Starts the program as another node, with new peers, and returns the old ones.
    pub(crate) fn become_node(&mut self, position: usize) -> Result<P, Stop> {
        self.continue_as(position)?;
        tell!(
            self,
            "From here on, you were n{position}, in a new process.",
            "À partir de là, vous étiez n{position}, dans un nouveau processus."
        );
        Ok(std::mem::take(&mut self.peers))
    }
}

pub(crate) fn tell_reply(stage: &mut Stage<'_>, kind: &str, dest: &str, reply: &Value) {
    let text = format_body(reply);
    tell!(
        stage,
        "You answered the `{kind}` of {dest} with {text}.",
        "Vous avez répondu au `{kind}` de {dest} par {text}."
    );
}

pub(crate) fn read(key: &str) -> Value {
    json!({ "type": "read", "key": key })
}

pub(crate) fn write(key: &str, value: impl Into<Value>) -> Value {
    json!({ "type": "write", "key": key, "value": value.into() })
}
