//! [`Model`]: rules, as a judge of every message that a node sends.
//!
//! What a node has received and flushed determines what it may say. A model follows that, and the first message that
//! is not justified is the failure.
//!
//! ```text
//!   for each turn:  begin_turn ─▶ receive, if it has a message ─▶ send, for each message ─▶ end_turn
//! ```
//! A node may queue its input, so only what it sends shows what it has handled. That is also why a model works in real
//! time, where a message may be read long after it was written. A model sees neither `init` nor the disk's messages.

use std::{any::Any, collections::BTreeMap};

use super::Rule;
use crate::{explain::format_body, language::Language, message::Message, translate};

/// Creates a model when the first node that it judges starts.
pub type CreateModel = fn(&Moment) -> Option<Box<dyn Model>>;

/// The rules for one node, or the invariants of a cluster. It must accept every correct program.
///
/// The invariants are one model that is shown the turns of all nodes. [`Moment::name`] says whose turn it is.
pub trait Model: Any + Send {
    /// A turn begins.
    fn begin_turn(&mut self, _at: &Moment) {}

    /// The node gets a message. If [`Moment::is_timer_due`], its timers may run before it reads that message.
    fn receive(&mut self, _at: &Moment, _message: &Message) {}

    /// Judges a message of the node.
    ///
    /// # Errors
    /// If nothing justifies it.
    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation>;

    /// A turn has ended, or time has passed in a scene without one.
    ///
    /// # Errors
    /// If something is overdue.
    fn end_turn(&mut self, _at: &Moment) -> Result<(), RuleViolation> {
        Ok(())
    }

    /// In the invariants: what the model of a node is shown in place of this message. So a lab can add a message whose
    /// meaning depends on what other nodes have sent.
    fn restate(&self, _at: &Moment, _message: &Message) -> Option<Message> {
        None
    }

    /// The node starts again after the last of its [`Moment::power_cuts`].
    fn restart(&mut self, _at: &Moment) {}

    /// What the node could do better, although it has broken no rule. It is asked for at the end of a scene.
    fn advice(&self) -> Vec<&'static str> {
        Vec::new()
    }
}

/// The kind of test in which a node is judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// A written or generated scene. The lab plays all other nodes, and nothing delays this one.
    Scene,
    /// A random run, in which a pause or a wrong clock excuses a node that is late or early.
    Run,
    /// The final requests of a random run, long after all faults have ended.
    FinalPhase,
    /// `lab serve`. The invariants are shown the messages between one node and its peers since that node's start, each
    /// by [`Model::send`] in the name of its sender. They go on after a violation, and must keep their memory bounded.
    Served,
}

/// A power cut, as its node's disk has seen it.
#[derive(Clone, Copy, Debug)]
pub struct PowerCut {
    /// When the node started again.
    pub restarted_ns: u64,
    /// When the node had appended the first record that was erased, if any was.
    pub erased_since_ns: Option<u64>,
    /// The number of records that the node itself had deleted by then.
    pub deleted: usize,
}

/// The situation of the node that a model judges.
#[derive(Clone, Debug)]
pub struct Moment {
    /// The node's name.
    pub name: String,
    /// The names of all nodes.
    pub names: Vec<String>,
    /// The time since the test began.
    pub now_ns: u64,
    /// The number of the last message that was shown to a model, by which a violation cites it. The numbers grow.
    pub event: usize,
    /// The number of records on its disk, with the deleted ones.
    pub appended: usize,
    /// How many of them are flushed.
    pub durable: usize,
    /// How many of them it has deleted.
    pub deleted: usize,
    /// Its power cuts so far, the earliest first.
    pub power_cuts: Vec<PowerCut>,
    /// True if one of its timers may run in this turn.
    pub is_timer_due: bool,
    /// True if the program runs by the wall clock. It then takes time to compute, and its turns say nothing about
    /// what has caused a message. Only a deadline with a wide margin can be judged.
    pub is_real_time: bool,
    /// The kind of test.
    pub setting: Setting,
    /// The language of a [`RuleViolation`].
    pub language: Language,
}

impl Moment {
    /// The situation of a node with an empty disk, at the beginning of a test in virtual time.
    #[must_use]
    pub fn new(name: &str, names: &[String], setting: Setting, language: Language) -> Self {
        Self {
            name: name.to_owned(),
            names: names.to_vec(),
            now_ns: 0,
            event: 0,
            appended: 0,
            durable: 0,
            deleted: 0,
            power_cuts: Vec::new(),
            is_timer_due: false,
            is_real_time: false,
            setting,
            language,
        }
    }

    /// True in a scene, where deadlines are judged.
    #[must_use]
    pub fn is_scene(&self) -> bool {
        self.setting == Setting::Scene
    }

    /// The first power cut of the node since this time.
    #[must_use]
    pub fn power_cut_since(&self, earlier_ns: u64) -> Option<&PowerCut> {
        self.power_cuts.iter().find(|cut| cut.restarted_ns >= earlier_ns)
    }

    /// True if the invariants are shown all that every node has ever sent.
    #[must_use]
    pub const fn sees_all_nodes(&self) -> bool {
        matches!(self.setting, Setting::Run | Setting::FinalPhase)
    }
}

/// The messages on which a violation relies, by [`Moment::event`]. Each may have a sentence that a random run tells in
/// place of its body, such as "n1 votes for n0 in term 2."
pub type Citations = BTreeMap<usize, Option<String>>;

/// A broken rule. The macro `violation!` makes one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleViolation {
    /// The rule.
    pub rule: Rule,
    /// What the node has sent or left undone, and why that is wrong. It addresses the node as "you".
    pub sentence: String,
    /// The story tells these messages, and may leave out all others.
    pub citations: Citations,
    /// True if the message lacks a field or has a wrong one, so that a correct receiver may crash on it.
    pub is_malformed: bool,
}

impl RuleViolation {
    /// A violation that cites nothing yet.
    #[must_use]
    pub const fn new(rule: Rule, sentence: String) -> Self {
        Self { rule, sentence, citations: Citations::new(), is_malformed: false }
    }

    /// Adds earlier messages on which it relies.
    #[must_use]
    pub fn citing(mut self, events: impl IntoIterator<Item = usize>) -> Self {
        for event in events {
            self.citations.entry(event).or_default();
        }
        self
    }

    /// Adds such a message, with a sentence about it that names its nodes.
    #[must_use]
    pub fn citing_as(mut self, event: usize, sentence: String) -> Self {
        self.citations.insert(event, Some(sentence));
        self
    }

    /// Begins the sentence with the message that the node has sent.
    #[must_use]
    pub fn about_sent(self, at: &Moment, message: &Message) -> Self {
        let sent = format_body(&message.body);
        let dest = &message.dest;
        let reason = &self.sentence;
        let sentence = translate!(
            at.language,
            "You sent {sent} to {dest}. {reason}",
            "Vous avez envoyé {sent} à {dest}. {reason}"
        );
        Self { sentence, ..self }
    }

    /// Marks the message as malformed.
    #[must_use]
    pub const fn malformed(mut self) -> Self {
        self.is_malformed = true;
        self
    }
}
