//! [`Crowd`]: users in two rooms who post without waiting for each other, while others come and go and servers crash.

use super::{history::Chat, user::User};
use crate::stage::Step;

/// The first name is not a valid file name, and naive escaping turns it into the second name.
const ROOMS: [&str; 2] = ["fish/été", "fish_été"];
/// The writers' names in alphabetical order, each with its room.
const WRITERS: [(&str, &str); 6] = [
    ("Ali", ROOMS[0]),
    ("Bea", ROOMS[0]),
    ("Cyd", ROOMS[0]),
    ("Dan", ROOMS[0]),
    ("Eli", ROOMS[1]),
    ("Flo", ROOMS[1]),
];
/// How many messages each writer posts in a round. The first room's total exceeds the flow-control window.
const BURST: usize = 6;

pub(super) struct Crowd<'a> {
    chat: &'a Chat<'a>,
    node_count: usize,
    writers: Vec<User<'a>>,
    /// How many texts each writer has posted.
    post_count: usize,
}

impl<'a> Crowd<'a> {
    /// Connects all writers, spread over the servers, and lets them join their rooms at the same time.
    pub(super) fn gather(chat: &'a Chat<'a>, node_count: usize) -> Step<Self> {
        chat.run.say(text!(
            "Six users join two new rooms, and all post at the same time.",
            "Six utilisateurs entrent dans deux nouveaux salons, et écrivent tous en même temps."
        ));
        let connect = |index: usize| chat.connect(WRITERS[index].0, index % node_count);
        let mut writers = (0..WRITERS.len()).map(connect).collect::<Step<Vec<_>>>()?;

        for (writer, (_, room)) in writers.iter_mut().zip(WRITERS) {
            writer.send_join(room, 0)?;
        }
        writers.iter_mut().try_for_each(User::expect_reply)?;
        let mut crowd = Self { chat, node_count, writers, post_count: 0 };
        crowd.expect_presence()?;
        Ok(crowd)
    }

    /// Runs rounds of posts. In the middle of each round a new visitor joins, and the previous visitor's connection is
    /// reset.
    pub(super) fn talk(&mut self, rounds: usize) -> Step {
        let mut former: Option<User<'_>> = None;
        for round in 0..rounds {
            let mut visitor = self.chat.connect("Gus", round % self.node_count)?;
            let first = self.post_count;
            self.post(1)?;
            visitor.send_join(ROOMS[0], self.writers[0].last_number.saturating_sub(15))?;
            self.post(BURST / 2)?;
            if let Some(former) = former.take() {
                former.socket.reset();
            }
            self.post(BURST / 2 - 1)?;

            visitor.expect_reply()?;

            // The visitor joined late, so it receives the whole round only in the stages that require a history.
            let has_history = self.chat.has_numbers();
            for reader in self.writers.iter_mut().chain(has_history.then_some(&mut visitor)) {
                expect_burst(self.chat, reader, first)?;
            }
            former = Some(visitor);
        }
        if let Some(visitor) = former {
            visitor.socket.close();
        }
        Ok(())
    }

    /// Kills a server in the middle of a round, and restarts it. Its users resume where they were.
    pub(super) fn crash(&mut self, node: usize) -> Step {
        let Self { chat, post_count: first, .. } = *self;
        self.post(BURST)?;

        // Kill the server only after it has begun to deliver this round.
        let witness = &mut self.writers[node];
        witness.wait_for_message(witness.name, &text_of(witness.name, first))?;
        chat.run.kill(&[node]);

        // Read what the server sent before it died, because those messages must survive.
        let mut gone: Vec<_> = self.writers.extract_if(.., |writer| writer.node == node).collect();
        for user in &mut gone {
            user.is_acknowledging = false;
            user.drain()?;
        }

        // Only n1 numbers the messages, so n2 may refuse posts while n1 is down.
        for writer in &mut self.writers {
            writer.may_be_refused = node == 0;
        }
        self.expect_presence()?;

        chat.run.restart(&[node])?;
        if node == 0 {
            chat.run.say(text!(
                "Every message that somebody has received before the crash must still be there.",
                "Tout message que quelqu'un a reçu avant la panne doit encore être là."
            ));
            self.expect_histories(node)?;
        }

        for user in gone {
            self.writers.push(chat.connect(user.name, node)?.join(user.room, user.last_number)?);
        }
        self.writers.sort_by_key(|writer| writer.name);
        self.expect_presence()?;
        self.talk(1)
    }

    /// Checks the final state: all presence lists are correct, and every server stores the whole history.
    pub(super) fn expect_agreement(mut self) -> Step {
        self.expect_presence()?;
        if self.chat.has_numbers() {
            for node in 0..self.node_count {
                self.expect_histories(node)?;
            }
        }
        Ok(())
    }

    fn expect_histories(&self, node: usize) -> Step {
        for room in ROOMS {
            self.chat.expect_history(node, room)?.socket.close();
        }
        Ok(())
    }

    fn expect_presence(&mut self) -> Step {
        if !self.chat.has_presence() {
            return Ok(());
        }

        let present: Vec<_> =
            self.writers.iter().map(|writer| (writer.name, writer.room)).collect();
        for writer in &mut self.writers {
            let names =
                present.iter().filter(|(_, room)| *room == writer.room).map(|(name, _)| *name);
            writer.expect_users_at_rest(&names.collect::<Vec<_>>())?;
        }
        Ok(())
    }

    fn post(&mut self, count: usize) -> Step {
        for index in self.post_count..self.post_count + count {
            for writer in &mut self.writers {
                writer.post(&text_of(writer.name, index))?;
            }
        }
        self.post_count += count;
        Ok(())
    }
}

fn text_of(author: &str, index: usize) -> String {
    format!("{author} {}", index + 1)
}

/// Checks that a reader receives all of a round's posts in its room, and each writer's posts in order.
fn expect_burst(chat: &Chat<'_>, reader: &mut User<'_>, first: usize) -> Step {
    let name = reader.name;
    let room = reader.room;
    for (author, _) in WRITERS.into_iter().filter(|(_, own_room)| *own_room == room) {
        let find = |index| reader.wait_for_message(author, &text_of(author, index));
        let positions = (first..first + BURST).map(find).collect::<Step<Vec<_>>>()?;
        chat.run.ensure(
            positions.is_sorted(),
            text!(
                "{name} has not received the messages of {author} in the order in which {author} has posted them.",
                "{name} n'a pas reçu les messages de {author} dans l'ordre où {author} les a publiés."
            ),
        )?;
    }
    Ok(())
}
