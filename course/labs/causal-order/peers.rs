//! The generated scenes of `causal-order`: random threads, whose posts arrive out of order, partially, or more than
//! once.

use std::mem;

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
};

use super::thread::Thread;

/// Texts repeat, and the order of ids says nothing about that of posts.
const TEXTS: [&str; 5] = ["yes", "yes", "", "0", "où ? \"ici\""];
const ID_PREFIXES: [&str; 4] = ["", "p", "n1:", "Z-"];
/// No peer acknowledges a post, so a node retransmits each of its own posts for as long as it runs.
const POSTS_PER_NODE_MAX: usize = 6;
/// How long a node may take to show the posts that a message unblocks.
const RELEASE_MS: u64 = 1_000;
/// A long wait ends after this many seconds, or earlier if the node's output reaches the byte limit below.
const SLEEP_SECONDS: u64 = 65;
const SLEEP_BYTES_MAX: usize = 500_000;

impl Peers for Thread {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::write),
        (12, Self::receive),
        (3, Self::receive_part),
        (2, Self::catch_up),
        (2, Self::change_node),
        (2, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[(1, SceneFault::Copy)];
    const NODE_COUNTS: &'static [usize] = &[5, 3];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 80;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.record(play.stage, message);
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.check_read(play.stage, RELEASE_MS)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.catch_up(play)
    }
}

impl Thread {
    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let number = self.posts.len();
        if number - self.first_own == POSTS_PER_NODE_MAX {
            return play.skip();
        }
        let question = match play.rng.below(5) {
            0 => None,
            1 | 2 => self.shown.iter().max().copied(),
            _ => play.rng.pick(&self.shown).copied(),
        };
        let prefix = play.pick(&ID_PREFIXES);
        // In half of the scenes the first question has the empty id, which a truthiness check mistakes for `null`.
        let has_empty_id = number == 0 && play.stage.names().len() == 3;
        let id = if has_empty_id { String::new() } else { format!("{prefix}{number}") };
        let text = play.pick(&TEXTS);
        self.post(play.stage, &id, text, question).map(drop)
    }

    fn pick_foreign(&self, play: &mut Play<'_, '_>) -> Option<usize> {
        play.rng.pick(&Vec::from_iter(0..self.first_own)).copied()
    }

    fn receive(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(number) = self.pick_foreign(play) else { return play.skip() };
        self.deliver(play.stage, number, None)?;
        self.check_read(play.stage, RELEASE_MS)
    }

    fn receive_part(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(number) = self.pick_foreign(play) else { return play.skip() };
        let messages = self.posts[number].messages.iter();
        let addressed: Vec<_> =
            messages.filter(|message| message.dest == play.stage.name()).collect();
        let Some(message) = play.rng.pick(&addressed).copied().cloned() else { return play.skip() };
        self.deliver(play.stage, number, Some(message))?;
        self.check_read(play.stage, RELEASE_MS)
    }

    /// Delivers all that the node still lacks, the latest post first.
    fn catch_up(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let lacking: Vec<_> =
            (0..self.first_own).filter(|number| !self.certain.contains(number)).collect();
        if lacking.is_empty() {
            return play.skip();
        }
        lacking.into_iter().rev().try_for_each(|number| {
            self.deliver(play.stage, number, None)?;
            self.check_read(play.stage, RELEASE_MS)
        })
    }

    fn change_node(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let names = play.stage.names();
        if self.move_count + 1 == names.len() || self.posts.len() == self.first_own {
            return play.skip();
        }
        let position = names.iter().position(|name| name == play.stage.name()).unwrap_or_default();
        let next = (position + 1) % names.len();
        self.move_to(play.stage, next)
    }

    /// However long an answer waits for its question, it is neither shown nor dropped.
    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_waiting = self.certain.iter().any(|post| !self.shown.contains(post));
        if !is_waiting || mem::replace(&mut self.has_slept, true) {
            return play.skip();
        }
        let bytes_max = self.sent_bytes + SLEEP_BYTES_MAX;
        let mut seconds = 0;
        while seconds < SLEEP_SECONDS && self.sent_bytes < bytes_max {
            self.wait(play, 5_000)?;
            seconds += 5;
        }
        tell!(
            play,
            "For {seconds} seconds, nothing arrived.",
            "Pendant {seconds} secondes, rien n'est arrivé."
        );
        self.check_read(play.stage, 0)
    }
}
