//! [`Tour`]: generated scenes for a protocol whose messages are free. One program plays the nodes one after the other,
//! and the lab delivers what it has sent as an earlier node: late, in any order, in part, or again.

use std::{collections::BTreeSet, mem};

use serde_json::Value;
use tester::{
    fail,
    message::{Message, abbreviate},
    scenes::{Peers, Play, Stop},
    tell,
};

use super::chat::cluster::{FORMAT, SERVE};

/// A little more than the second within which a node must send.
const SENDING_MS: u64 = 1_100;
/// A long wait ends after so many seconds, or when the node has sent so many bytes in it.
const SLEEP_SECONDS: u64 = 65;
const SLEEP_BYTES_MAX: usize = 500_000;

/// What a message has in common with its retries: the receiver, and the body without its `msg_id`.
pub(crate) fn content_of(message: &Message) -> (String, String) {
    let mut body = message.body.clone();
    if let Some(fields) = body.as_object_mut() {
        fields.remove("msg_id");
    }
    (message.dest.clone(), body.to_string())
}

/// What the node has sent.
#[derive(Default)]
pub(crate) struct Tour {
    /// Its messages to peers since the last recording, without repetitions.
    sent: Vec<Message>,
    contents: BTreeSet<(String, String)>,
    sent_bytes: usize,
    reply: Option<Message>,
    /// The number of nodes that the program has played before this one.
    earlier_count: usize,
    has_slept: bool,
}

impl Tour {
    pub(crate) fn hear(&mut self, play: &Play<'_, '_>, message: &Message) {
        if !play.stage.names().contains(&message.dest) {
            self.reply = Some(message.clone());
            return;
        }
        let content = content_of(message);
        self.sent_bytes += content.1.len();
        if self.contents.insert(content) {
            self.sent.push(message.clone());
        }
    }

    /// Returns the messages to peers since the last call.
    pub(crate) fn take_sent(&mut self) -> Vec<Message> {
        self.contents.clear();
        mem::take(&mut self.sent)
    }

    pub(crate) fn is_at_last_node(&self, play: &Play<'_, '_>) -> bool {
        self.earlier_count + 1 == play.stage.names().len()
    }
}

/// Peers that take the program on a tour.
pub(crate) trait Touring: Peers {
    fn tour(&self) -> &Tour;

    fn tour_mut(&mut self) -> &mut Tour;

    /// Sends the request of a client, which must succeed, and returns the body of the reply.
    fn ask(&mut self, play: &mut Play<'_, '_>, body: Value) -> Result<Value, Stop> {
        let kind = body["type"].as_str().unwrap_or_default().to_owned();
        let client = play.stage.request(body);
        self.wait_until(play, 1_000, |peers, _| {
            peers.tour().reply.as_ref().is_some_and(|reply| reply.dest == client)
        })?;
        let Some(reply) = self.tour_mut().reply.take_if(|reply| reply.dest == client) else {
            return Err(fail!(
                play,
                SERVE,
                "A client sent `{kind}`, and you did not answer within a second.",
                "Un client a envoyé `{kind}`, et vous n'avez pas répondu en une seconde."
            ));
        };
        if reply.kind() == format!("{kind}_ok") {
            return Ok(reply.body);
        }
        let found = abbreviate(&reply.body, 120);
        Err(fail!(
            play,
            FORMAT,
            "You answered `{kind}` with {found}. Expected was `{kind}_ok`.",
            "Vous avez répondu à `{kind}` par {found}. Il fallait `{kind}_ok`."
        ))
    }

    /// Lets a second pass, and returns what the node has sent since the last recording.
    fn record(&mut self, play: &mut Play<'_, '_>) -> Result<Vec<Message>, Stop> {
        self.wait(play, SENDING_MS)?;
        Ok(self.tour_mut().take_sent())
    }

    /// Delivers those of the recorded messages that are addressed to the node.
    fn deliver(&mut self, play: &mut Play<'_, '_>, messages: &[Message]) -> Result<(), Stop> {
        let name = play.stage.name().to_owned();
        for message in messages.iter().filter(|message| message.dest == name) {
            play.stage.send(&message.src, message.body.clone());
            self.wait(play, 1)?;
        }
        Ok(())
    }

    /// Starts the program as the next node.
    fn move_on(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let names = play.stage.names();
        let position = names.iter().position(|name| name == play.stage.name()).unwrap_or_default();
        let next = (position + 1) % names.len();
        play.stage.replace_node(next)?;
        self.tour_mut().take_sent();
        self.tour_mut().earlier_count += 1;
        tell!(
            play,
            "From here on, you were n{next}, in a new process.",
            "À partir de là, vous étiez n{next}, dans un nouveau processus."
        );
        Ok(())
    }

    /// Lets more than a minute pass, once in a scene. Returns false if it has done so before.
    fn sleep(&mut self, play: &mut Play<'_, '_>) -> Result<bool, Stop> {
        if mem::replace(&mut self.tour_mut().has_slept, true) {
            return Ok(false);
        }
        let (bytes_max, mut seconds) = (self.tour().sent_bytes + SLEEP_BYTES_MAX, 0);
        while seconds < SLEEP_SECONDS && self.tour().sent_bytes < bytes_max {
            self.wait(play, 5_000)?;
            seconds += 5;
        }
        tell!(
            play,
            "For {seconds} seconds, nothing arrived.",
            "Pendant {seconds} secondes, rien n'est arrivé."
        );
        Ok(true)
    }
}
