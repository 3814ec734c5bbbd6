//! [`User`]: a simulated chat client, which validates each event that it reads and acknowledges messages.

use std::time::Duration;

use chaos::node_name;
use node_tester::language::Translated;
use serde_json::{Value, json};

use super::history::{Chat, Message, beginning};
use crate::stage::{Step, WebSocket};

/// How many messages a client may be sent beyond the last one that it has acknowledged.
pub(super) const WINDOW: u64 = 20;
/// How long a user waits for an expected event while unrelated events keep arriving.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// [`User::drain`] stops after a silence of this length, or after [`EVENTS_MAX`] events.
const SILENCE: Duration = Duration::from_millis(60);
const EVENTS_MAX: usize = 200;

/// One connection, and what has arrived on it.
pub(super) struct User<'a> {
    chat: &'a Chat<'a>,
    pub(super) name: &'static str,
    pub(super) node: usize,
    /// The user's room, or an empty string before `join`.
    pub(super) room: &'static str,
    pub(super) socket: WebSocket<'a>,
    /// The number of the last message received. It starts at the `after` of the user's `join`.
    pub(super) last_number: u64,
    /// The number of the last message acknowledged.
    acknowledged: u64,
    pub(super) is_acknowledging: bool,
    /// True if a server has crashed, so that this user's posts may be answered with `unavailable`.
    pub(super) may_be_refused: bool,
    pub(super) messages: Vec<Message>,
    /// The names in the last `presence`, sorted.
    pub(super) users: Vec<String>,
    /// The name of a user whom every `presence` event must list.
    pub(super) stays: Option<&'static str>,
    /// The expected reply to the last request, until it arrives.
    awaited: Option<Value>,
    /// True if an event of an unknown type has arrived.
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
        user.expect_reply()?;
        Ok(user)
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

    /// Connects a new user, and checks that she receives every message that anybody has received in this room.
    pub(super) fn expect_history(&'a self, node: usize, room: &'static str) -> Step<User<'a>> {
        let mut zoe = self.enter("Zoé", node, room)?;
        let advice = text!(
            "Zoé has joined with `after` set to 0, so she must receive the whole history, including every message \
             that other users have already received.",
            "Zoé est entrée avec `after` à 0 : elle doit donc recevoir tout l'historique, avec tout ce que d'autres \
             ont déjà reçu."
        );
        zoe.expect_messages(&self.messages(room)).map_err(|stop| stop.advise(&advice))?;
        Ok(zoe)
    }
}

impl User<'_> {
    pub(super) fn join(mut self, room: &'static str, after: u64) -> Step<Self> {
        self.send_join(room, after)?;
        self.expect_reply()?;
        Ok(self)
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
        self.chat.record_post(
            self.room,
            Message { author: self.name.to_owned(), text: text.to_owned() },
        );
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

    /// Waits for this connection's message at `index`, and checks its author and text.
    fn expect_message(&mut self, index: usize, author: &str, text: &str) -> Step {
        self.read_until(&self.missing_message(author, text), |user| user.messages.len() > index)?;

        let name = self.name;
        let Message { author: from, text: received } = &self.messages[index];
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

    /// Checks that these are the first messages received on this connection.
    pub(super) fn expect_messages(&mut self, messages: &[Message]) -> Step {
        for (index, message) in messages.iter().enumerate() {
            self.expect_message(index, &message.author, &message.text)?;
        }
        Ok(())
    }

    /// Reads until a message with this text has arrived, and returns its index.
    pub(super) fn wait_for_message(&mut self, author: &str, text: &str) -> Step<usize> {
        loop {
            if let Some(index) = self.messages.iter().rposition(|message| message.text == text) {
                return Ok(index);
            }
            let count = self.messages.len();
            self.read_until(&self.missing_message(author, text), |user| {
                user.messages.len() > count
            })?;
        }
    }

    /// Waits until the latest `presence` event lists exactly `users`, which must be sorted.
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
            stop.advise(&text!(
                "The last list received was {last}.",
                "La dernière liste reçue était {last}."
            ))
        })
    }

    /// Like [`Self::expect_users`], but also checks that no wrong list follows right afterwards.
    pub(super) fn expect_users_at_rest(&mut self, users: &[&str]) -> Step {
        self.expect_users(users)?;
        self.drain()?;
        self.expect_users(users)
    }

    /// Reads and validates events until the server falls silent.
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
            // An empty list reveals nothing about any room, so it is allowed before `join`.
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

    /// Checks a reply against the expected reply. Extra fields are allowed.
    fn handle_reply(&mut self, kind: &str, event: &Value) -> Step {
        let name = self.name;
        let run = self.chat.run;
        let failure = self.missing_reply();
        let Some(awaited) = self.awaited.take_if(|reply| reply["type"] == kind) else {
            return Err(run.fail(match kind {
                "unavailable" => text!(
                    "{name} has received `unavailable`. That reply is only for the author of a `post`, while n1 is \
                     down.",
                    "{name} a reçu `unavailable`. Cette réponse ne va qu'à l'auteur d'un `post`, quand n1 est en panne."
                ),
                _ => text!(
                    "{name} has received `{kind}` without asking. A reply must be sent once, and only to the client \
                     that has asked.",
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
        self.chat.judge_presence(name, self.room, &self.users)?;

        let Some(other) = self.stays else { return Ok(()) };
        run.ensure(
            self.users.iter().any(|user| user == other),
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

        let message = Message { author: beginning(author), text: text.to_owned() };
        self.chat.judge_message(name, room, &message, &self.messages)?;
        run.ensure(
            event["room"] == room,
            text!(
                "{name} has received a `message` whose field `room` is missing, or is not \"{room}\".",
                "{name} a reçu un `message` dont le champ `room` manque, ou ne vaut pas \"{room}\"."
            ),
        )?;

        if self.chat.has_numbers() {
            self.advance_to(&event["number"])?;
            self.chat.judge_number(name, room, &message, self.last_number)?;
        }
        self.messages.push(message);

        // Acknowledge even in the early stages, as `page.html` does. Otherwise a server that already implements flow
        // control would stall in them.
        if self.is_acknowledging
            && let Some(number) = event["number"].as_u64()
        {
            run.quietly(|| self.acknowledge(number))?;
        }
        Ok(())
    }

    /// Checks that a message's number is the next in sequence, and within the flow-control window.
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
                "{name} was sent more than the window allows: until the next `ack` on this connection, the window \
                 ends at message {limit}.",
                "{name} a reçu plus que sa fenêtre ne le permet : jusqu'au prochain `ack` sur cette connexion, elle \
                 s'arrête au message {limit}."
            )
        } else if *number != next {
            let room = self.room;
            text!(
                "In the room \"{room}\", {name} was waiting for message {next}, but received a message whose `number` \
                 is {number}.",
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
