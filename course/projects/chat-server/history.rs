//! [`Chat`]: a record of what all users have posted and received, against which each new event is checked.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

use node_tester::blame::shorten;

use crate::stage::{Node, StageRun, Step};

/// The author and the text of a message.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Message {
    pub(super) author: String,
    pub(super) text: String,
}

/// A message, and the user who received it.
#[derive(Clone)]
struct Delivery {
    message: Message,
    reader: String,
}

#[derive(Default)]
struct Room {
    /// The names of all users who have ever joined the room.
    visitors: BTreeSet<String>,
    posts: Vec<Message>,
    /// The first delivery of each message number.
    numbered: BTreeMap<u64, Delivery>,
}

/// The history of one cluster.
pub(super) struct Chat<'a> {
    pub(super) run: &'a StageRun<'a>,
    /// The number of the stage. The rules of later stages do not apply yet.
    stage: usize,
    rooms: RefCell<BTreeMap<String, Room>>,
    /// The texts of the posts that were answered with `unavailable`.
    pub(super) refused: RefCell<Vec<String>>,
}

/// Shortens a text so that it can be quoted in a sentence.
pub(super) fn beginning(text: &str) -> String {
    shorten(text.as_bytes(), 50)
}

impl<'a> Chat<'a> {
    pub(super) fn start(run: &'a StageRun<'a>, stage: usize, nodes: &[Node]) -> Step<Self> {
        run.start(nodes)?;
        Ok(Self { run, stage, rooms: RefCell::default(), refused: RefCell::default() })
    }

    pub(super) const fn has_presence(&self) -> bool {
        self.stage >= 3
    }

    pub(super) const fn has_numbers(&self) -> bool {
        self.stage >= 4
    }

    pub(super) const fn has_window(&self) -> bool {
        self.stage >= 5
    }

    fn with_room<T>(&self, room: &str, act: impl FnOnce(&mut Room) -> T) -> T {
        act(self.rooms.borrow_mut().entry(room.to_owned()).or_default())
    }

    pub(super) fn record_join(&self, room: &str, name: &str) {
        self.with_room(room, |room| room.visitors.insert(name.to_owned()));
    }

    pub(super) fn record_post(&self, room: &str, message: Message) {
        self.with_room(room, |room| room.posts.push(message));
    }

    /// The messages of a room that somebody has received, in the order of their numbers.
    pub(super) fn messages(&self, room: &str) -> Vec<Message> {
        self.with_room(room, |room| {
            room.numbered.values().map(|delivery| delivery.message.clone()).collect()
        })
    }

    /// Checks that a received message was posted in the reader's room, and is not a duplicate.
    pub(super) fn judge_message(
        &self,
        name: &str,
        room: &str,
        message: &Message,
        earlier: &[Message],
    ) -> Step {
        let count =
            |messages: &[Message]| messages.iter().filter(|other| *other == message).count();
        let post_count = self.with_room(room, |room| count(&room.posts));
        let author = &message.author;
        let text = beginning(&message.text);
        let rooms = self.rooms.borrow();

        let reason = if self.refused.borrow().contains(&message.text) {
            text!(
                "{name} has received \"{text}\", although that post was answered with `unavailable`. A refused post \
                 must be dropped.",
                "{name} a reçu « {text} », alors que la réponse à ce `post` était `unavailable`. Il doit être \
                 abandonné."
            )
        } else if count(earlier) < post_count {
            return Ok(());
        } else if post_count > 0 {
            text!(
                "{name} has received \"{text}\" from {author} a second time.",
                "{name} a reçu une seconde fois « {text} », écrit par {author}."
            )
        } else if let Some((other, _)) = rooms.iter().find(|(_, room)| room.posts.contains(message))
        {
            text!(
                "{name} has received \"{text}\" in the room \"{room}\", but it was posted in \"{other}\".",
                "{name} a reçu « {text} » dans le salon « {room} », alors qu'il a été publié dans « {other} »."
            )
        } else if let Some(Message { author: real, .. }) =
            rooms[room].posts.iter().rfind(|post| post.text == message.text)
        {
            text!(
                "{name} has received \"{text}\" from {author}, but its author is {real}.",
                "{name} a reçu « {text} » de la part de {author}, alors que son auteur est {real}."
            )
        } else {
            text!(
                "{name} has received \"{text}\" from {author}, but nobody has posted exactly that text. Does the \
                 server alter messages? Does it keep messages from an earlier run outside the folder DATA?",
                "{name} a reçu « {text} » de la part de {author}, mais personne n'a publié exactement cela. Le serveur \
                 modifie-t-il les textes ? Garde-t-il d'anciens messages en dehors du dossier DATA ?"
            )
        };
        Err(self.run.fail(reason))
    }

    /// Checks that a number identifies the same message for all readers, on all servers, and across crashes.
    pub(super) fn judge_number(
        &self,
        name: &str,
        room: &str,
        message: &Message,
        number: u64,
    ) -> Step {
        let delivery = Delivery { message: message.clone(), reader: name.to_owned() };
        let Delivery { message: first, reader } =
            self.with_room(room, |room| room.numbered.entry(number).or_insert(delivery).clone());
        let old = beginning(&first.text);
        let new = beginning(&message.text);
        self.run.ensure(
            first == *message,
            text!(
                "Two messages in \"{room}\" have the number {number}: {reader} has received \"{old}\", and now {name} \
                 receives \"{new}\". Assign each number only once, and save the message before you send it.",
                "Deux messages de « {room} » portent le numéro {number} : {reader} a reçu « {old} », et {name} reçoit \
                 maintenant « {new} ». N'attribuez chaque numéro qu'une fois, et enregistrez le message avant de \
                 l'envoyer."
            ),
        )
    }

    /// Checks that a `presence` event lists only users of the reader's room, without duplicates. `users` must be
    /// sorted.
    pub(super) fn judge_presence(&self, name: &str, room: &str, users: &[String]) -> Step {
        let is_stranger =
            |user: &&String| self.with_room(room, |room| !room.visitors.contains(*user));
        if let Some(user) = users.iter().find(is_stranger).map(|user| beginning(user)) {
            return Err(self.run.fail(text!(
                "{name} is in the room \"{room}\", and has received a `presence` with \"{user}\", who has never \
                 joined that room. Each room has its own list, which goes to that room only.",
                "{name} est dans le salon « {room} », et a reçu un événement `presence` avec « {user} », qui n'en a \
                 jamais fait partie. Chaque salon a sa propre liste, qui n'est envoyée qu'à lui."
            )));
        }

        let Some([user, _]) = users.windows(2).find(|pair| pair[0] == pair[1]) else {
            return Ok(());
        };
        Err(self.run.fail(text!(
            "{name} should have received a `presence` that lists {user} once, even if {user} has several windows \
             open.",
            "{name} aurait dû recevoir un événement `presence` où {user} figure une seule fois, même avec plusieurs \
             fenêtres."
        )))
    }
}
