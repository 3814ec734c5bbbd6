//! A user of the chat, as the check plays one. It judges each message that it reads, and acknowledges it.

use std::time::Duration;

use serde_json::{Value, json};
use tester::language::Translated;

use crate::stage::{Run, Step, WebSocket};

/// The room in which most stages play.
pub(super) const ROOM: &str = "cats";

/// One connection, and what has arrived on it.
pub(super) struct User<'a> {
    run: &'a Run<'a>,
    name: &'static str,
    pub(super) socket: WebSocket<'a>,
    /// The number of the last message. It is `None` in the stages that do not ask for numbers yet.
    pub(super) last_number: Option<u64>,
    pub(super) is_acknowledging: bool,
    /// The author and the text of each message.
    pub(super) messages: Vec<(String, String)>,
    /// The names in the last `presence`, sorted.
    pub(super) users: Vec<String>,
    /// The other events.
    replies: Vec<Value>,
}

impl<'a> User<'a> {
    /// Connects, says `hello`, and checks the `welcome`.
    pub(super) fn connect(run: &'a Run<'a>, name: &'static str, node: usize) -> Step<Self> {
        let mut user = Self {
            run,
            name,
            socket: run.websocket(name, node, "/")?,
            last_number: None,
            is_acknowledging: true,
            messages: Vec::new(),
            users: Vec::new(),
            replies: Vec::new(),
        };
        user.socket.send_json(&json!({"type": "hello", "name": name}))?;
        let server = format!("n{}", node + 1);
        user.expect_reply(&json!({"type": "welcome", "name": name, "server": server}))?;
        Ok(user)
    }

    /// Connects and joins [`ROOM`]. Its messages must have the numbers that follow `after`.
    pub(super) fn resume(
        run: &'a Run<'a>,
        name: &'static str,
        node: usize,
        after: u64,
    ) -> Step<Self> {
        Self::connect(run, name, node)?.join(ROOM, Some(after))
    }

    pub(super) fn join(mut self, room: &str, after: Option<u64>) -> Step<Self> {
        self.last_number = after;
        self.socket
            .send_json(&json!({"type": "join", "room": room, "after": after.unwrap_or(0)}))?;
        self.expect_reply(&json!({"type": "joined", "room": room}))?;
        Ok(self)
    }

    /// Sends a `post`, and does not wait.
    pub(super) fn post(&mut self, text: &str) -> Step {
        self.socket.send_json(&json!({"type": "post", "text": text}))
    }

    /// Posts, and waits for the message to come back.
    pub(super) fn say(&mut self, text: &str) -> Step {
        let index = self.messages.len();
        self.post(text)?;
        self.expect_message(index, self.name, text)
    }

    /// Waits for an event of this type, which may have more fields than `expected`.
    pub(super) fn expect_reply(&mut self, expected: &Value) -> Step {
        let name = self.name;
        let failure = text!(
            "{name} should have received {expected}.",
            "{name} aurait dû recevoir {expected}."
        );
        let find =
            |user: &Self| user.replies.iter().find(|it| it["type"] == expected["type"]).cloned();
        self.read_until(&failure, |user| find(user).is_some())?;
        let reply = find(self).unwrap_or_default();
        let mut fields = expected.as_object().into_iter().flatten();
        self.run.ensure(fields.all(|(key, value)| reply[key] == *value), failure)
    }

    /// Waits for the message with this index among those of the connection.
    pub(super) fn expect_message(&mut self, index: usize, author: &str, text: &str) -> Step {
        let (name, wanted) = (self.name, beginning(text));
        let failure = text!(
            "{name} has not received the message \"{wanted}\" from {author}.",
            "{name} n'a pas reçu le message « {wanted} » écrit par {author}."
        );
        self.read_until(&failure, |user| user.messages.len() > index)?;
        let (from, received) = &self.messages[index];
        let found = beginning(received);
        self.run.ensure(
            from == author && received == text,
            text!(
                "{name} has received \"{found}\" from {from}, but the next message of the room is \
                 \"{wanted}\" from {author}.",
                "{name} a reçu « {found} », écrit par {from}, alors que le message suivant du salon est \
                 « {wanted} », écrit par {author}."
            ),
        )
    }

    /// The connection must begin with these messages.
    pub(super) fn expect_messages(&mut self, messages: &[(String, String)]) -> Step {
        let mut messages = messages.iter().enumerate();
        messages.try_for_each(|(index, (author, text))| self.expect_message(index, author, text))
    }

    pub(super) fn expect_count(&mut self, count: usize) -> Step {
        let name = self.name;
        let failure = text!(
            "{name} has not received all {count} messages of the room.",
            "{name} n'a pas reçu l'ensemble des {count} messages du salon."
        );
        self.read_until(&failure, |user| user.messages.len() >= count)
    }

    /// Waits until the last `presence` has exactly these names, which are sorted.
    pub(super) fn expect_users(&mut self, users: &[&str]) -> Step {
        let (name, list) = (self.name, json!(users));
        let failure = text!(
            "{name} should have received a `presence` with the users {list}.",
            "{name} aurait dû recevoir un événement `presence` avec les utilisateurs {list}."
        );
        self.read_until(&failure, |user| user.users == users)
    }

    /// Reads the next event if one comes soon, and returns whether one came.
    pub(super) fn poll(&mut self) -> Step<bool> {
        let Some(text) = self.socket.poll(Duration::from_millis(200)) else { return Ok(false) };
        self.handle(&text).map(|()| true)
    }

    /// The count ends the wait for a server that keeps sending something else.
    fn read_until(&mut self, failure: &Translated, is_done: impl Fn(&Self) -> bool) -> Step {
        let mut count = 0;
        while !is_done(self) {
            self.run.ensure(count < 100, failure.clone())?;
            let text = self.socket.receive(failure.clone())?;
            self.handle(&text)?;
            count += 1;
        }
        Ok(())
    }

    fn handle(&mut self, text: &str) -> Step {
        let event: Value = serde_json::from_str(text).unwrap_or_default();
        match event["type"].as_str() {
            Some("message") => self.handle_message(&event)?,
            Some("presence") => {
                self.users = serde_json::from_value(event["users"].clone()).unwrap_or_default();
                self.users.sort();
            }
            Some(_) => self.replies.push(event),
            None => {
                let name = self.name;
                return Err(self.run.fail(text!(
                    "{name} has received a text that is not a JSON object with a field `type`.",
                    "{name} a reçu un texte qui n'est pas un objet JSON avec un champ `type`."
                )));
            }
        }
        Ok(())
    }

    fn handle_message(&mut self, event: &Value) -> Step {
        let (name, number) = (self.name, &event["number"]);
        let (Some(author), Some(text)) = (event["from"].as_str(), event["text"].as_str()) else {
            return Err(self.run.fail(text!(
                "{name} has received a `message` that lacks the string `from` or `text`.",
                "{name} a reçu un `message` auquel il manque la chaîne `from` ou `text`."
            )));
        };
        self.messages.push((author.to_owned(), text.to_owned()));
        let Some(next) = self.last_number.map(|last| last + 1) else { return Ok(()) };
        self.run.ensure(
            !number.is_null(),
            text!(
                "{name} has received a `message` without a `number`.",
                "{name} a reçu un `message` sans `number`."
            ),
        )?;
        self.run.ensure(
            *number == next,
            text!(
                "{name} was waiting for message {next}, and has received one whose `number` is {number}.",
                "{name} attendait le message {next}, et en a reçu un dont le champ `number` vaut {number}."
            ),
        )?;
        self.last_number = Some(next);
        if self.is_acknowledging {
            self.run.quietly(|| self.socket.send_json(&json!({"type": "ack", "number": next})))?;
        }
        Ok(())
    }
}

fn beginning(text: &str) -> String {
    text.char_indices()
        .nth(40)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}
