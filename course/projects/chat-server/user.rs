//! A user of the chat, as the check plays one. It judges each event that it reads, and acknowledges messages.

use std::time::Duration;

use chaos::node_name;
use node_tester::language::Translated;
use serde_json::{Value, json};

use super::history::{Chat, Message, beginning};
use crate::stage::{Step, WebSocket};

/// How many messages a client may be sent beyond the last one that it has acknowledged.
pub(super) const WINDOW: u64 = 20;
/// How long a user waits for an event while only others arrive.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// A user who waits for nothing in particular reads until a silence of this length, and at most so many events.
const SILENCE: Duration = Duration::from_millis(60);
const EVENTS_MAX: usize = 200;

/// One connection, and what has arrived on it.
pub(super) struct User<'a> {
    chat: &'a Chat<'a>,
    pub(super) name: &'static str,
    pub(super) node: usize,
    /// It is empty before `join`.
    pub(super) room: &'static str,
    pub(super) socket: WebSocket<'a>,
    /// The number of the last message, and that of the last `ack`. Both begin at `after`.
    pub(super) last_number: u64,
    acknowledged: u64,
    pub(super) is_acknowledging: bool,
    /// True if a crash may have hit one of its posts.
    pub(super) may_be_refused: bool,
    pub(super) messages: Vec<Message>,
    /// The names in the last `presence`, sorted.
    pub(super) users: Vec<String>,
    /// Somebody whom every `presence` must list.
    pub(super) stays: Option<&'static str>,
    /// The reply that is due.
    awaited: Option<Value>,
    /// True if an event of an unknown type has come.
    has_stray_event: bool,
}

impl<'a> Chat<'a> {
    /// Connects, says `hello`, and checks the `welcome`.
    pub(super) fn connect(&'a self, name: &'static str, node: usize) -> Step<User<'a>> {
        let mut user = User {
            chat: self,
            name,
            node,
            room: "",
            socket: self.run.websocket(name, node, "/")?,
            last_number: 0,
            acknowledged: 0,
            is_acknowledging: true,
            may_be_refused: false,
            messages: Vec::new(),
            users: Vec::new(),
            stays: None,
            awaited: None,
            has_stray_event: false,
        };
        user.socket.send_json(&json!({"type": "hello", "name": name}))?;
        user.awaited = Some(json!({"type": "welcome", "name": name, "server": node_name(node)}));
        user.expect_reply().map(|()| user)
    }

    /// Connects, and joins a room from its first message on.
    pub(super) fn enter(
        &'a self,
        name: &'static str,
        node: usize,
        room: &'static str,
    ) -> Step<User<'a>> {
        self.connect(name, node)?.join(room, 0)
    }

    /// A new user must get all that anybody has received in this room.
    pub(super) fn expect_history(&'a self, node: usize, room: &'static str) -> Step<User<'a>> {
        let mut zoe = self.enter("Zoé", node, room)?;
        let advice = text!(
            "Zoé has joined with `after` 0, so she must get the whole history, with all that others have received \
             before.",
            "Zoé est entrée avec `after` à 0 : elle doit donc recevoir tout l'historique, avec tout ce que d'autres \
             ont déjà reçu."
        );
        zoe.expect_messages(&self.messages(room)).map(|()| zoe).map_err(|stop| stop.advise(&advice))
    }
}

impl User<'_> {
    pub(super) fn join(mut self, room: &'static str, after: u64) -> Step<Self> {
        self.send_join(room, after)?;
        self.expect_reply().map(|()| self)
    }

    /// Sends a `join`, and does not wait.
    pub(super) fn send_join(&mut self, room: &'static str, after: u64) -> Step {
        self.room = room;
        self.last_number = after;
        self.acknowledged = after;
        self.chat.record_join(room, self.name);
        self.awaited = Some(json!({"type": "joined", "room": room}));
        self.socket.send_json(&json!({"type": "join", "room": room, "after": after}))
    }

    /// Sends a `post`, and does not wait.
    pub(super) fn post(&mut self, text: &str) -> Step {
        self.chat.record_post(self.room, (self.name.to_owned(), text.to_owned()));
        self.socket.send_json(&json!({"type": "post", "text": text}))
    }

    /// Posts, and waits for the message to come back.
    pub(super) fn say(&mut self, text: &str) -> Step {
        let index = self.messages.len();
        self.post(text)?;
        self.expect_message(index, self.name, text)
    }

    /// Posts a text that must be refused, and must never appear.
    pub(super) fn expect_unavailable(&mut self, text: &str) -> Step {
        self.post(text)?;
        self.awaited = Some(json!({"type": "unavailable"}));
        self.expect_reply()?;
        self.chat.refused.borrow_mut().push(text.to_owned());
        Ok(())
    }

    pub(super) fn acknowledge(&mut self, number: u64) -> Step {
        self.acknowledged = number;
        self.socket.send_json(&json!({"type": "ack", "number": number}))
    }

    /// Sends an event that must get no reply, and must not end the connection.
    pub(super) fn expect_no_reply(&mut self, event: &Value) -> Step {
        self.drain()?;
        self.has_stray_event = false;
        self.socket.send_json(event)?;
        self.chat.run.let_run(Duration::from_millis(200))?;
        self.drain()?;
        self.chat.run.ensure(
            !self.has_stray_event && !self.socket.is_closed(),
            text!(
                "The server must neither answer {event}, nor close the connection because of it.",
                "Le serveur ne doit ni répondre à {event}, ni fermer la connexion pour autant."
            ),
        )
    }

    fn missing_reply(&self) -> Translated {
        let name = self.name;
        let expected = self.awaited.clone().unwrap_or_default();
        text!("{name} should have received {expected}.", "{name} aurait dû recevoir {expected}.")
    }

    pub(super) fn expect_reply(&mut self) -> Step {
        self.read_until(&self.missing_reply(), |user| user.awaited.is_none())
    }

    fn missing_message(&self, author: &str, text: &str) -> Translated {
        let name = self.name;
        let room = self.room;
        let count = self.messages.len();
        let text = beginning(text);
        let server = node_name(self.node);
        text!(
            "{name} has not received the message \"{text}\" from {author}, in the room \"{room}\" on {server}. \
             Messages received on this connection so far: {count}.",
            "{name} n'a pas reçu le message « {text} » écrit par {author}, dans le salon « {room} » sur {server}. \
             Messages reçus jusqu'ici sur cette connexion : {count}."
        )
    }

    /// Waits for the message with this index among those of the connection.
    fn expect_message(&mut self, index: usize, author: &str, text: &str) -> Step {
        self.read_until(&self.missing_message(author, text), |user| user.messages.len() > index)?;
        let name = self.name;
        let (from, received) = &self.messages[index];
        let wanted = beginning(text);
        let found = beginning(received);
        self.chat.run.ensure(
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
    pub(super) fn expect_messages(&mut self, messages: &[Message]) -> Step {
        let mut messages = messages.iter().enumerate();
        messages.try_for_each(|(index, (author, text))| self.expect_message(index, author, text))
    }

    /// Waits for a message that others may precede, and returns its index.
    pub(super) fn wait_for_message(&mut self, author: &str, text: &str) -> Step<usize> {
        loop {
            if let Some(index) = self.messages.iter().rposition(|it| it.1 == text) {
                return Ok(index);
            }
            let count = self.messages.len();
            self.read_until(&self.missing_message(author, text), |it| it.messages.len() > count)?;
        }
    }

    /// Waits until the last `presence` has exactly these names, which are sorted.
    pub(super) fn expect_users(&mut self, users: &[&str]) -> Step {
        let name = self.name;
        let room = self.room;
        let list = json!(users);
        let server = node_name(self.node);
        let failure = text!(
            "{name} should have received a `presence` with the users {list}, in the room \"{room}\" on {server}.",
            "{name} aurait dû recevoir un événement `presence` avec les utilisateurs {list}, dans le salon \
             « {room} » sur {server}."
        );
        self.read_until(&failure, |user| user.users == users).map_err(|stop| {
            let last = json!(self.users);
            stop.advise(&text!("The last list is {last}.", "La dernière liste est {last}."))
        })
    }

    /// The same, and the list must not be replaced by a wrong one right afterwards.
    pub(super) fn expect_users_at_rest(&mut self, users: &[&str]) -> Step {
        self.expect_users(users)?;
        self.drain()?;
        self.expect_users(users)
    }

    /// Reads and judges the events that come without a pause.
    pub(super) fn drain(&mut self) -> Step {
        for _ in 0..EVENTS_MAX {
            let Some(text) = self.socket.poll(SILENCE) else { break };
            self.handle(&text)?;
        }
        Ok(())
    }

    fn read_until(&mut self, failure: &Translated, is_done: impl Fn(&Self) -> bool) -> Step {
        let run = self.chat.run;
        let end = run.fair_time() + WAIT_MAX;
        while !is_done(self) {
            run.ensure(run.fair_time() < end, failure.clone())?;
            let text = self.socket.receive(failure.clone())?;
            self.handle(&text)?;
        }
        Ok(())
    }

    fn handle(&mut self, text: &str) -> Step {
        let name = self.name;
        let run = self.chat.run;
        let event: Value = serde_json::from_str(text).unwrap_or_default();
        match event["type"].as_str() {
            Some("presence") if !self.chat.has_presence() => Ok(()),
            Some("unavailable") if self.may_be_refused => Ok(()),
            // A list without anybody in it gives nothing away.
            Some("presence") if self.room.is_empty() && event["users"] == json!([]) => Ok(()),
            Some(kind @ ("message" | "presence")) if self.room.is_empty() => Err(run.fail(text!(
                "{name} has joined no room, and yet has received a `{kind}`.",
                "{name} n'a rejoint aucun salon, et a pourtant reçu un événement `{kind}`."
            ))),
            Some("message") => self.handle_message(&event),
            Some("presence") => self.handle_presence(&event),
            Some(kind @ ("welcome" | "joined" | "unavailable")) => self.handle_reply(kind, &event),
            Some(_) => {
                self.has_stray_event = true;
                Ok(())
            }
            None => Err(run.fail(text!(
                "{name} has received a text that is not a JSON object with a field `type`.",
                "{name} a reçu un texte qui n'est pas un objet JSON avec un champ `type`."
            ))),
        }
    }

    /// A reply may have more fields than the awaited one.
    fn handle_reply(&mut self, kind: &str, event: &Value) -> Step {
        let name = self.name;
        let run = self.chat.run;
        let failure = self.missing_reply();
        let Some(awaited) = self.awaited.take_if(|it| it["type"] == kind) else {
            return Err(run.fail(match kind {
                "unavailable" => text!(
                    "{name} has received `unavailable`. That is only for the author of a `post`, while n1 is down.",
                    "{name} a reçu `unavailable`. Cette réponse ne va qu'à l'auteur d'un `post`, quand n1 est en panne."
                ),
                _ => text!(
                    "{name} has received `{kind}` without asking. A reply is sent once, and only to the client that \
                     has asked.",
                    "{name} a reçu `{kind}` sans avoir rien demandé. Une réponse n'est envoyée qu'une fois, et \
                     seulement au client qui l'a demandée."
                ),
            }));
        };
        let mut fields = awaited.as_object().into_iter().flatten();
        run.ensure(fields.all(|(key, value)| event[key] == *value), failure)
    }

    fn handle_presence(&mut self, event: &Value) -> Step {
        let name = self.name;
        let run = self.chat.run;
        self.users = serde_json::from_value(event["users"].clone()).map_err(|_| {
            run.fail(text!(
                "{name} has received a `presence` whose field `users` is not a list of names.",
                "{name} a reçu un événement `presence` dont le champ `users` n'est pas une liste de noms."
            ))
        })?;
        self.users.sort();
        self.chat.judge_presence((name, self.room), &self.users)?;
        let Some(other) = self.stays else { return Ok(()) };
        run.ensure(
            self.users.iter().any(|it| it == other),
            text!(
                "{name} has received a `presence` without {other}, who still has a window open in this room.",
                "{name} a reçu un événement `presence` sans {other}, qui a encore une fenêtre ouverte dans ce salon."
            ),
        )
    }

    fn handle_message(&mut self, event: &Value) -> Step {
        let name = self.name;
        let room = self.room;
        let run = self.chat.run;
        let (Some(author), Some(text)) = (event["from"].as_str(), event["text"].as_str()) else {
            return Err(run.fail(text!(
                "{name} has received a `message` that lacks the string `from` or `text`.",
                "{name} a reçu un `message` auquel il manque la chaîne `from` ou `text`."
            )));
        };
        let message = (beginning(author), text.to_owned());
        self.chat.judge_message((name, room), &message, &self.messages)?;
        run.ensure(
            event["room"] == room,
            text!(
                "{name} has received a `message` whose field `room` is missing, or is not \"{room}\".",
                "{name} a reçu un `message` dont le champ `room` manque, ou ne vaut pas \"{room}\"."
            ),
        )?;
        if self.chat.has_numbers() {
            self.advance_to(&event["number"])?;
            self.chat.judge_number((name, room), &message, self.last_number)?;
        }
        self.messages.push(message);
        // Like `page.html`, also in the early stages: a finished server must pass them too.
        let number = event["number"].as_u64().filter(|_| self.is_acknowledging);
        number.map_or(Ok(()), |number| run.quietly(|| self.acknowledge(number)))
    }

    fn advance_to(&mut self, number: &Value) -> Step {
        let name = self.name;
        let next = self.last_number + 1;
        let limit = self.acknowledged + WINDOW;
        let reason = if number.is_null() {
            text!(
                "{name} has received a `message` without a `number`.",
                "{name} a reçu un `message` sans `number`."
            )
        } else if self.chat.has_window() && number.as_u64() > Some(limit) && !self.is_acknowledging
        {
            text!(
                "{name} was sent more than the window allows: until the next `ack` on this connection, it ends at \
                 message {limit}.",
                "{name} a reçu plus que sa fenêtre ne le permet : jusqu'au prochain `ack` sur cette connexion, elle \
                 s'arrête au message {limit}."
            )
        } else if *number != next {
            let room = self.room;
            text!(
                "In the room \"{room}\", {name} was waiting for message {next}, and has received one whose `number` is \
                 {number}.",
                "Dans le salon \"{room}\", {name} attendait le message {next}, et en a reçu un dont le champ `number` \
                 vaut {number}."
            )
        } else {
            self.last_number = next;
            return Ok(());
        };
        Err(self.chat.run.fail(reason))
    }
}
