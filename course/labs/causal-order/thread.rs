//! [`Thread`]: the posts of a scene. The program plays the nodes one after the other, and receives its own messages.
//!
//! The format of the messages is up to the program. The messages that a node sends in the second after a post certainly
//! carry that post, and perhaps all other posts on that node. So only the script that delivers these messages can tell
//! that a post is overdue.

use std::{collections::BTreeSet, mem};

use node_tester::{
    explain::format_body,
    fail,
    message::{Message, abbreviate},
    scenes::{Stage, Stop},
    tell, translate,
    workloads::replies::items,
};
use serde_json::{Value, json};

use super::MISSING;
use crate::shared::chat::cluster::REPLY_MS;

/// A little more than the second within which a node must send.
const SENDING_MS: u64 = 1_100;

/// Posts, by their positions in [`Thread::posts`].
type Posts = BTreeSet<usize>;

pub(super) struct Post {
    id: String,
    /// The posts that the author's node may have stored before this post.
    earlier: Posts,
    /// The messages that the author's node sent from its previous post until one second after this post.
    pub(super) messages: Vec<Message>,
}

#[derive(Default)]
pub(super) struct Thread {
    pub(super) posts: Vec<Post>,
    /// The posts from this position on are the node's own.
    pub(super) first_own: usize,
    /// The posts that have certainly reached the node, and those that may have.
    pub(super) certain: Posts,
    possible: Posts,
    /// The last read.
    pub(super) shown: Vec<usize>,
    /// The node's messages to peers since its last post. Retries are dropped, because each would give the receiver
    /// another chance to release a post that it overlooked.
    sent: Vec<Message>,
    contents: BTreeSet<(String, String)>,
    pub(super) sent_bytes: usize,
    /// The number of times that the program has become another node.
    pub(super) move_count: usize,
    pub(super) has_slept: bool,
}

impl Thread {
    pub(super) fn record(&mut self, stage: &Stage<'_>, message: &Message) {
        if stage.names().contains(&message.dest) {
            let content = content_of(message);
            self.sent_bytes += content.1.len();
            self.sent.extend(self.contents.insert(content).then(|| message.clone()));
        }
    }

    /// Lets time pass, but only until this client gets its reply. Returns the body of that reply, or `null`.
    pub(super) fn run(
        &mut self,
        stage: &mut Stage<'_>,
        milliseconds: u64,
        client: Option<&str>,
    ) -> Result<Value, Stop> {
        let deadline_ns = stage.after_ms(milliseconds);
        while let Some(message) = stage.receive(deadline_ns)? {
            if Some(&*message.dest) == client && message.in_reply_to() == Some(1) {
                return Ok(message.body);
            }
            self.record(stage, &message);
        }
        Ok(Value::Null)
    }

    /// Starts the program as a node that has no posts.
    pub(super) fn move_to(&mut self, stage: &mut Stage<'_>, position: usize) -> Result<(), Stop> {
        self.first_own = self.posts.len();
        self.move_count += 1;
        (self.certain, self.possible, self.shown, self.sent, self.contents) = Default::default();
        stage.continue_as(position)?;
        tell!(
            stage,
            "From here on, you were n{position}, in a new process.",
            "À partir de là, vous étiez n{position}, dans un nouveau processus."
        );
        Ok(())
    }

    /// A client posts, and reads. Returns the position of the post.
    pub(super) fn post(
        &mut self,
        stage: &mut Stage<'_>,
        id: &str,
        text: &str,
        question: Option<usize>,
    ) -> Result<usize, Stop> {
        let reply_to = question.map(|question| &self.posts[question].id);
        let client = stage.new_client();
        let name = stage.name();
        let language = stage.language();
        let mut sentence = match reply_to {
            Some(question) => translate!(
                language,
                "A client of {name} posted `{id}`, in answer to `{question}`.",
                "Un client de {name} a publié `{id}`, en réponse à `{question}`."
            ),
            None => translate!(
                language,
                "A client of {name} posted `{id}`.",
                "Un client de {name} a publié `{id}`."
            ),
        };
        if text != id {
            sentence +=
                &translate!(language, " Its text was {text:?}.", " Son texte était {text:?}.");
        }
        let body =
            json!({ "type": "post", "msg_id": 1, "id": id, "text": text, "reply_to": reply_to });
        stage.send_told(&client, body, sentence);
        self.run(stage, REPLY_MS, Some(&client))?;
        let number = self.posts.len();
        let earlier = self.possible.clone();
        self.posts.push(Post { id: id.to_owned(), earlier, messages: Vec::new() });
        self.certain.insert(number);
        self.possible.insert(number);
        self.check_read(stage, 0)?;
        self.run(stage, SENDING_MS, None)?;
        self.contents.clear();
        self.posts[number].messages = mem::take(&mut self.sent);
        Ok(number)
    }

    /// Delivers all messages to the node that were recorded with a post, or only one of them.
    pub(super) fn deliver(
        &mut self,
        stage: &mut Stage<'_>,
        number: usize,
        only: Option<Message>,
    ) -> Result<(), Stop> {
        let Post { id, earlier, messages } = &self.posts[number];
        self.possible.extend(earlier.iter().chain([&number]));
        self.certain.extend(only.is_none().then_some(number));
        let messages: Vec<Message> = match only {
            Some(message) => vec![message],
            None => {
                messages.iter().filter(|message| message.dest == stage.name()).cloned().collect()
            }
        };
        match &messages[..] {
            [] => tell!(
                stage,
                "In the second after `{id}` was posted, the node that accepted it had sent you nothing.",
                "Le nœud où `{id}` a été publié ne vous avait rien envoyé dans la seconde suivante."
            ),
            [Message { src, body, .. }] => {
                let text = format_body(body);
                tell!(
                    stage,
                    "You received {text}, which {src} had sent at most a second after `{id}`.",
                    "Vous avez reçu {text}, que {src} avait envoyé au plus une seconde après `{id}`."
                );
            }
            [Message { src, .. }, ..] => tell!(
                stage,
                "You received only what {src} had sent you in the second after `{id}`.",
                "Vous avez reçu seulement ce que {src} vous avait envoyé dans la seconde suivant `{id}`."
            ),
        }
        for message in messages {
            stage.send(&message.src, message.body);
            self.run(stage, 1, None)?;
        }
        Ok(())
    }

    /// A client reads. If a post is missing although all its dependencies have arrived, the client reads again after
    /// `delay_ms`.
    pub(super) fn check_read(&mut self, stage: &mut Stage<'_>, delay_ms: u64) -> Result<(), Stop> {
        let client = stage.request(json!({ "type": "read" }));
        let reply = self.run(stage, REPLY_MS, Some(&client))?;
        let position = |item: &Value| self.posts.iter().position(|post| item["id"] == post.id);
        self.shown = items(&reply["messages"]).iter().filter_map(position).collect();
        let is_missing = |number: &&usize| {
            let is_due =
                **number >= self.first_own || self.posts[**number].earlier.is_subset(&self.certain);
            is_due && !self.shown.contains(number)
        };
        let Some(&number) = self.certain.iter().find(is_missing) else { return Ok(()) };
        if delay_ms > 0 {
            self.run(stage, delay_ms, None)?;
            return self.check_read(stage, 0);
        }
        let id = &self.posts[number].id;
        let shown = abbreviate(&reply["messages"], 200);
        Err(fail!(
            stage,
            MISSING,
            "A client read, and got {shown}. You did not show `{id}`, although you had every post that it depends on.",
            "Un client a lu, et a reçu {shown}. Vous n'avez pas affiché `{id}`, alors que vous aviez tous les \
             messages dont il dépend."
        ))
    }
}

/// What a message has in common with its retries: the receiver, and the body without its `msg_id`.
fn content_of(message: &Message) -> (String, String) {
    let mut body = message.body.clone();
    if let Some(fields) = body.as_object_mut() {
        fields.remove("msg_id");
    }
    (message.dest.clone(), body.to_string())
}
