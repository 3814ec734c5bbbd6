//! [`Crowd`]: users in two rooms who post without waiting for each other, while others come and go and servers crash.

use super::{history::Chat, user::User};
use crate::stage::Step;

/// The first is no valid name of a file, and a hasty repair turns it into the second.
const ROOMS: [&str; 2] = ["fish/été", "fish_été"];
/// The names, sorted, each with the index of its room.
const WRITERS: [(&str, usize); 6] =
    [("Ali", 0), ("Bea", 0), ("Cyd", 0), ("Dan", 0), ("Eli", 1), ("Flo", 1)];
/// How many texts each writer posts in a round. Together they exceed a window.
const BURST: usize = 6;

pub(super) struct Crowd<'a> {
    chat: &'a Chat<'a>,
    node_count: usize,
    writers: Vec<User<'a>>,
    /// How many texts each writer has posted.
    post_count: usize,
}

impl<'a> Crowd<'a> {
    /// All writers join at the same time, spread over the servers.
    pub(super) fn gather(chat: &'a Chat<'a>, node_count: usize) -> Step<Self> {
        chat.run.say(text!(
            "Six users join two new rooms, and all post at the same time.",
            "Six utilisateurs entrent dans deux nouveaux salons, et écrivent tous en même temps."
        ));
        let connect = |index: usize| chat.connect(WRITERS[index].0, index % node_count);
        let mut writers = (0..WRITERS.len()).map(connect).collect::<Step<Vec<_>>>()?;
        for (writer, (_, room)) in writers.iter_mut().zip(WRITERS) {
            writer.send_join(ROOMS[room], 0)?;
        }
        writers.iter_mut().try_for_each(User::expect_reply)?;
        let mut crowd = Self { chat, node_count, writers, post_count: 0 };
        crowd.expect_presence().map(|()| crowd)
    }

    /// In each round, a visitor resumes in the middle of the posts. His connection breaks during the next round.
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
            let has_history = self.chat.has_numbers();
            for reader in self.writers.iter_mut().chain(has_history.then_some(&mut visitor)) {
                expect_burst(self.chat, reader, first)?;
            }
            former = Some(visitor);
        }
        former.into_iter().for_each(|visitor| visitor.socket.close());
        Ok(())
    }

    /// Kills a server in the middle of a round, and restarts it. Its users resume where they were.
    pub(super) fn crash(&mut self, node: usize) -> Step {
        let Self { chat, post_count: first, .. } = *self;
        self.post(BURST)?;
        let witness = &mut self.writers[node];
        witness.wait_for_message(witness.name, &text_of(witness.name, first))?;
        chat.run.kill(&[node]);
        let mut gone: Vec<_> = self.writers.extract_if(.., |it| it.node == node).collect();
        for user in &mut gone {
            user.is_acknowledging = false;
            user.drain()?;
        }
        self.writers.iter_mut().for_each(|writer| writer.may_be_refused = node == 0);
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

    /// At rest, all users see who is there, and every server has the whole history.
    pub(super) fn expect_agreement(mut self) -> Step {
        self.expect_presence()?;
        let mut nodes = (0..self.node_count).filter(|_| self.chat.has_numbers());
        nodes.try_for_each(|node| self.expect_histories(node))
    }

    fn expect_histories(&self, node: usize) -> Step {
        for room in ROOMS {
            self.chat.expect_history(node, room)?.socket.close();
        }
        Ok(())
    }

    fn expect_presence(&mut self) -> Step {
        let present: Vec<_> = self.writers.iter().map(|it| (it.name, it.room)).collect();
        for writer in self.writers.iter_mut().filter(|_| self.chat.has_presence()) {
            let names = present.iter().filter(|it| it.1 == writer.room).map(|it| it.0);
            writer.expect_users_at_rest(&names.collect::<Vec<_>>())?;
        }
        Ok(())
    }

    fn post(&mut self, count: usize) -> Step {
        for index in self.post_count..self.post_count + count {
            self.writers.iter_mut().try_for_each(|it| it.post(&text_of(it.name, index)))?;
        }
        self.post_count += count;
        Ok(())
    }
}

fn text_of(author: &str, index: usize) -> String {
    format!("{author} {}", index + 1)
}

/// A reader gets all posts of a round in its room, and those of each writer in their order.
fn expect_burst(chat: &Chat<'_>, reader: &mut User<'_>, first: usize) -> Step {
    let name = reader.name;
    let room = reader.room;
    for (author, _) in WRITERS.into_iter().filter(|it| ROOMS[it.1] == room) {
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
