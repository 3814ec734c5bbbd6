//! [`Model`]: checks every message that a node sends against the rules of a lab.
//!
//! What a node has received and flushed determines what it may send. A model tracks this state, and reports the first
//! message that the state does not justify.
//!
//! ```text
//!   for each turn:  begin_turn ─▶ receive, if it has a message ─▶ send, for each message ─▶ end_turn
//! ```
//! A node may queue its input, so only its output proves that it has handled a message. Models therefore also work in
//! real time, where a node may read a message long after it was sent. A model sees neither `init` nor the disk's
//! messages.

use std::{any::Any, collections::BTreeMap, fmt::Display};

use super::Rule;
use crate::{
    explain::format_body, explanation::Comparison, language::Language, message::Message, translate,
};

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
    /// If the message breaks a rule.
    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation>;

    /// Called at the end of a turn, and when time has passed in a scene without any turn.
    ///
    /// # Errors
    /// If the node has missed a deadline.
    fn end_turn(&mut self, _at: &Moment) -> Result<(), RuleViolation> {
        Ok(())
    }

    /// Calls [`Self::end_turn`] from [`Self::send`], so that a late message does not hide a missed deadline.
    ///
    /// # Errors
    /// If the node has missed a deadline. The message that is being judged is not blamed for that.
    fn check_overdue(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.end_turn(at).map_err(RuleViolation::caused_earlier)
    }

    /// Lets the invariants substitute another message before a node's model sees `message`. A lab needs this for a
    /// message whose meaning depends on what other nodes have sent.
    fn restate(&self, _at: &Moment, _message: &Message) -> Option<Message> {
        None
    }

    /// The node starts again after the last of its [`Moment::power_cuts`].
    fn restart(&mut self, _at: &Moment) {}

    /// Suggestions for a node that has broken no rule. Called at the end of a scene.
    fn advice(&self) -> Vec<&'static str> {
        Vec::new()
    }
}

/// The kind of test in which a node is judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// A written or generated scene. The lab plays all other nodes, and the node under test is never paused.
    Scene,
    /// A random run, in which a pause or a wrong clock excuses a node that is late or early.
    Run,
    /// The final requests of a random run, long after all faults have ended.
    FinalPhase,
    /// A node under `lab serve`. The invariants see only the messages between this node and its peers since the node
    /// started, each through [`Model::send`] on behalf of its sender. They keep running after a violation, and must use
    /// bounded memory.
    Served,
}

/// A power cut, and its effect on the node's disk.
#[derive(Clone, Copy, Debug)]
pub struct PowerCut {
    /// When the node started again.
    pub restarted_ns: u64,
    /// When the node appended the first of the lost records; `None` if no record was lost.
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
    /// The sequence number of the last message shown to a model. Violations cite messages by this number.
    pub event: usize,
    /// The number of records on the node's disk, including deleted records.
    pub appended: usize,
    /// The number of flushed records, including deleted records.
    pub durable: usize,
    /// The number of records that the node has deleted.
    pub deleted: usize,
    /// The node's power cuts so far, oldest first.
    pub power_cuts: Vec<PowerCut>,
    /// True if one of the node's timers may fire in this turn.
    pub is_timer_due: bool,
    /// True if the program runs in real time. Computation then takes time, and turns do not show what caused a message,
    /// so only generous deadlines can be enforced.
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

    /// True if the invariants see every message of every node since the test began.
    #[must_use]
    pub const fn sees_all_nodes(&self) -> bool {
        matches!(self.setting, Setting::Run | Setting::FinalPhase)
    }
}

/// The messages that prove a violation, keyed by [`Moment::event`]. An optional sentence, such as "n1 votes for n0 in
/// term 2.", replaces the message's body in the story of a random run.
pub type Citations = BTreeMap<usize, Option<String>>;

/// A broken rule, usually created with the `violation!` macro.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleViolation {
    /// The rule.
    pub rule: Rule,
    /// What the node has sent or left undone, and why that is wrong. It addresses the node as "you".
    pub sentence: String,
    /// The messages that the story must include. It may omit all others.
    pub citations: Citations,
    /// True if the message lacks a field or has a wrong one, so that a correct receiver may crash on it.
    pub is_malformed: bool,
    /// False if the node's current message only reveals the violation, as when the node has missed a deadline.
    pub blames_current_message: bool,
    /// The value that was expected and the one that came, if the rule is about one value.
    pub comparison: Option<Box<Comparison>>,
}

impl RuleViolation {
    /// A violation that cites nothing yet.
    #[must_use]
    pub const fn new(rule: Rule, sentence: String) -> Self {
        Self {
            rule,
            sentence,
            citations: Citations::new(),
            is_malformed: false,
            blames_current_message: true,
            comparison: None,
        }
    }

    /// Cites earlier messages as evidence.
    #[must_use]
    pub fn citing(mut self, events: impl IntoIterator<Item = usize>) -> Self {
        for event in events {
            self.citations.entry(event).or_default();
        }
        self
    }

    /// Cites an earlier message, with a sentence that describes it and names the nodes involved.
    #[must_use]
    pub fn citing_as(mut self, event: usize, sentence: String) -> Self {
        self.citations.insert(event, Some(sentence));
        self
    }

    /// Prefixes the violation's sentence with a quote of the message that the node has sent.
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

    /// Records what the field should have held, and what it held. Each is a value or a short phrase.
    #[must_use]
    pub fn expecting(self, field: &str, expected: impl Display, actual: impl Display) -> Self {
        let comparison = Comparison {
            field: Some(field.to_owned()),
            expected: expected.to_string(),
            actual: actual.to_string(),
        };
        Self { comparison: Some(Box::new(comparison)), ..self }
    }

    /// Records the whole message that the node should have sent. The referee adds the one that it did send.
    #[must_use]
    pub fn expecting_message(self, expected: impl Display) -> Self {
        let comparison =
            Comparison { field: None, expected: expected.to_string(), actual: String::new() };
        Self { comparison: Some(Box::new(comparison)), ..self }
    }

    /// Marks the violation as one that the node's current message has not caused, such as a missed deadline.
    #[must_use]
    pub const fn caused_earlier(mut self) -> Self {
        self.blames_current_message = false;
        self
    }

    /// Marks the message as malformed.
    #[must_use]
    pub const fn malformed(mut self) -> Self {
        self.is_malformed = true;
        self
    }
}
