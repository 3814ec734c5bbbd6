//! The generated scenes of `causal-order`: random threads, whose posts arrive in any order, in part, and again.
//!
//! What a node has sent in the second after a post certainly carries that post, and perhaps all that the node had.

use std::collections::BTreeSet;

use serde_json::json;
use tester::{
    fail,
    message::{Message, abbreviate},
    scenes::{Move, Peers, Play, Stop},
    tell,
    workloads::replies::items,
};

use super::scenes::{CAUSAL, MISSING, REPEATED};
use crate::shared::{
    chat::cluster::FORMAT,
    tour::{Tour, Touring},
};

/// Texts repeat, and the order of ids says nothing about that of posts.
const TEXTS: [&str; 5] = ["yes", "yes", "", "0", "où ? \"ici\""];
const ID_PREFIXES: [&str; 4] = ["", "p", "n1:", "Z-"];
/// No peer confirms a post, so a node repeats each of its own for the rest of its life.
const POSTS_PER_NODE_MAX: usize = 6;

/// Posts, by their positions in [`Authors::posts`].
type Posts = BTreeSet<usize>;

struct Post {
    id: String,
    text: &'static str,
    question: Option<usize>,
    /// What its author's node may have had.
    earlier: Posts,
    /// What that node has sent up to a second later.
    messages: Vec<Message>,
}

#[derive(Default)]
pub(super) struct Authors {
    tour: Tour,
    posts: Vec<Post>,
    /// The posts from this position on are the node's own.
    first_own: usize,
    /// The posts that have certainly reached the node, and those that may have.
    certain: Posts,
    possible: Posts,
    /// The last read.
    shown: Vec<usize>,
}

impl Peers for Authors {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::post),
        (12, Self::receive),
        (3, Self::receive_part),
        (2, Self::catch_up),
        (2, Self::change_node),
        (2, Self::pause),
    ];
    const NODE_COUNTS: &'static [usize] = &[5, 3];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 80;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.tour.hear(play, message);
        Ok(())
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.catch_up(play)
    }
}

impl Touring for Authors {
    fn tour(&self) -> &Tour {
        &self.tour
    }

    fn tour_mut(&mut self) -> &mut Tour {
        &mut self.tour
    }
}

impl Authors {
    fn post(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let number = self.posts.len();
        if number - self.first_own == POSTS_PER_NODE_MAX {
            return play.skip();
        }
        let question = match play.rng.below(5) {
            0 => None,
            1 | 2 => self.shown.iter().max().copied(),
            _ => play.rng.pick(&self.shown).copied(),
        };
        let (id, text) = (format!("{}{number}", play.pick(&ID_PREFIXES)), play.pick(&TEXTS));
        let reply_to = question.map(|question| self.posts[question].id.clone());
        self.ask(play, json!({ "type": "post", "id": id, "text": text, "reply_to": reply_to }))?;
        if let Some(question) = reply_to {
            tell!(
                play,
                "A client posted `{id}`, in answer to `{question}`.",
                "Un client a publié `{id}`, en réponse à `{question}`."
            );
        } else {
            tell!(play, "A client posted `{id}`.", "Un client a publié `{id}`.");
        }
        let earlier = self.possible.clone();
        self.posts.push(Post { id, text, question, earlier, messages: Vec::new() });
        self.certain.insert(number);
        self.possible.insert(number);
        self.read(play)?;
        self.fail_if_missing(play)?;
        self.posts[number].messages = self.record(play)?;
        Ok(())
    }

    fn receive(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(number) = self.pick_foreign(play) else { return play.skip() };
        self.receive_post(play, number)
    }

    fn pick_foreign(&self, play: &mut Play<'_, '_>) -> Option<usize> {
        play.rng.pick(&Vec::from_iter(0..self.first_own)).copied()
    }

    fn receive_post(&mut self, play: &mut Play<'_, '_>, number: usize) -> Result<(), Stop> {
        let id = &self.posts[number].id;
        tell!(
            play,
            "You received what was sent to you up to a second after `{id}`.",
            "Vous avez reçu ce qui vous avait été envoyé jusqu'à une seconde après `{id}`."
        );
        self.certain.insert(number);
        let messages = self.posts[number].messages.clone();
        self.take_in(play, number, &messages)
    }

    fn receive_part(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(number) = self.pick_foreign(play) else { return play.skip() };
        let Post { id, messages, .. } = &self.posts[number];
        let addressed: Vec<_> = messages.iter().filter(|it| it.dest == play.stage.name()).collect();
        let Some(message) = play.rng.pick(&addressed).copied().cloned() else { return play.skip() };
        let text = tester::explain::format_body(&message.body);
        tell!(
            play,
            "Of what was sent to you up to a second after `{id}`, you received only {text}.",
            "De ce qui vous avait été envoyé jusqu'à une seconde après `{id}`, vous n'avez reçu que {text}."
        );
        self.take_in(play, number, &[message])
    }

    /// Delivers messages that were sent after this post. The node has a second to show what they release.
    fn take_in(
        &mut self,
        play: &mut Play<'_, '_>,
        number: usize,
        messages: &[Message],
    ) -> Result<(), Stop> {
        self.possible.extend(self.posts[number].earlier.iter().chain([&number]));
        self.deliver(play, messages)?;
        self.read(play)?;
        if self.missing().is_some() {
            self.wait(play, 1_000)?;
            self.read(play)?;
        }
        self.fail_if_missing(play)
    }

    /// Delivers all that the node still lacks, the latest post first.
    fn catch_up(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let lacking: Vec<_> = (0..self.first_own).filter(|it| !self.certain.contains(it)).collect();
        if lacking.is_empty() {
            return play.skip();
        }
        lacking.into_iter().rev().try_for_each(|number| self.receive_post(play, number))
    }

    fn change_node(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.tour.is_at_last_node(play) || self.posts.len() == self.first_own {
            return play.skip();
        }
        self.first_own = self.posts.len();
        (self.certain, self.possible, self.shown) = Default::default();
        self.move_on(play)
    }

    /// However long an answer waits for its question, it is neither shown nor dropped.
    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.certain.iter().any(|post| !self.shown.contains(post)) && self.sleep(play)? {
            self.read(play)?;
            self.fail_if_missing(play)
        } else {
            play.skip()
        }
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let body = self.ask(play, json!({ "type": "read" }))?;
        self.shown.clear();
        for item in items(&body["messages"]) {
            let is_it = |post: &Post| item["id"] == post.id && item["text"] == post.text;
            let Some(number) = self.posts.iter().position(is_it) else {
                let found = abbreviate(item, 80);
                return Err(fail!(
                    play,
                    FORMAT,
                    "Your `read_ok` contained {found}. Expected were the `id` and the `text` of a post.",
                    "Votre `read_ok` contenait {found}. Il fallait l'`id` et le `text` d'un message publié."
                ));
            };
            let Post { id, question, .. } = &self.posts[number];
            if self.shown.contains(&number) {
                return Err(fail!(
                    play,
                    REPEATED,
                    "A client read, and you showed `{id}` twice.",
                    "Un client a lu, et vous avez affiché `{id}` deux fois."
                ));
            }
            if let Some(question) = question.filter(|question| !self.shown.contains(question)) {
                let question = &self.posts[question].id;
                return Err(fail!(
                    play,
                    CAUSAL,
                    "A client read, and you showed `{id}`, but its question `{question}` is not above it.",
                    "Un client a lu, et vous avez affiché `{id}`, sans sa question `{question}` au-dessus."
                ));
            }
            self.shown.push(number);
        }
        Ok(())
    }

    /// A post that the last read lacks, although it is the node's own or has nothing left to wait for.
    fn missing(&self) -> Option<&Post> {
        let is_due = |number: usize| {
            number >= self.first_own || self.posts[number].earlier.is_subset(&self.certain)
        };
        let number = self.certain.iter().find(|it| is_due(**it) && !self.shown.contains(it))?;
        Some(&self.posts[*number])
    }

    fn fail_if_missing(&self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(Post { id, .. }) = self.missing() else { return Ok(()) };
        Err(fail!(
            play,
            MISSING,
            "A client read, and you did not show `{id}`, although it had nothing left to wait for.",
            "Un client a lu, et vous n'avez pas affiché `{id}`, qui n'avait pourtant plus rien à attendre."
        ))
    }
}
