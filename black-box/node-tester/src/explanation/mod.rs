//! [`Explanation`]: the story of a failure in a lab, as typed parts that can be printed or drawn.
//!
//! ```text
//!   Outcome ── scene ──┐                  ┌── text ──▶ conclusion, expected and actual, lines, sentences, clues
//!                      ├─▶ Explanation ───┤
//!   Report ─── run ────┘   lines, leads   └── json ──▶ the same, and the events of a sequence diagram
//! ```
//! The texts quote the output of programs, so the caller must escape them before displaying them.

mod json;
mod leads;
mod lines;
mod main_file;
mod run;
mod scene;
mod text;

use serde_json::Value;

pub(crate) use self::main_file::{declared_name, is_name_character};
pub use self::{lines::NamedLine, main_file::MainFile, text::Origin};
use crate::traceback::Frame;

/// The maximum number of sentences in a story, and of events in its diagram.
pub const EVENTS_MAX: usize = 20;

/// Why a scene or a run has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Explanation {
    /// What the program has done wrong, in a few sentences.
    pub conclusion: String,
    /// The name of the rule, or the kind of misbehaviour.
    pub rule: &'static str,
    /// What the rule demands; `None` for a misbehaviour.
    pub guarantee: Option<String>,
    /// The value that was expected and the one that came, if the rule is about one value.
    pub comparison: Option<Comparison>,
    /// For a misbehaviour: the error, its traceback and advice.
    pub details: Option<String>,
    /// The lines of the program that took part, the best lead first.
    pub lines: Vec<NamedLine>,
    /// What led to the failure, in chronological order.
    pub sentences: Vec<Sentence>,
    /// The messages and faults that led to the failure, in chronological order.
    pub events: Vec<Event>,
    /// Paragraphs about possible causes, and the end of the log.
    pub clues: Vec<String>,
}

/// What a rule has expected, and what came instead. Each is a value or a short phrase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The field that has the wrong value; `None` if whole messages are compared.
    pub field: Option<String>,
    /// What a correct program would have sent.
    pub expected: String,
    /// What the program has sent.
    pub actual: String,
}

/// A sentence of a story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sentence {
    /// When the event that it describes happened.
    pub at_ns: u64,
    /// It may continue with a list on further lines.
    pub text: String,
}

/// An arrow or a mark in a sequence diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// When it happened. A message has the time at which the program sent or received it.
    pub at_ns: u64,
    /// What happened.
    pub kind: EventKind,
    /// Its part in the failure.
    pub role: Role,
    /// The number of messages between the previous event and this one that the diagram leaves out.
    pub omitted_before: usize,
}

/// What can happen in a diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// A message, a reply or a request to the disk.
    Message(Arrow),
    /// The node with this name loses power.
    PowerCut(String),
    /// The node with this name starts again.
    Restart(String),
    /// Another fault begins or ends, as this sentence says.
    Fault(String),
}

/// A message in a diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arrow {
    /// The name of the sender.
    pub from: String,
    /// The name of the receiver.
    pub to: String,
    /// The body, or null if a very long run has not kept it.
    pub body: Value,
    /// True if the message is known not to have arrived.
    pub is_lost: bool,
    /// If the failure was replayed: the learner's line that sent it, and then the lines that called that one.
    pub calls: Vec<Frame>,
}

/// The part of an event in a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It helps to follow the other events.
    Context,
    /// The violation relies on it.
    Evidence,
    /// It is the message that breaks the rule. A missed deadline has no such event.
    Violation,
}

impl Arrow {
    fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }
}

impl Event {
    const fn arrow(&self) -> Option<&Arrow> {
        if let EventKind::Message(arrow) = &self.kind { Some(arrow) } else { None }
    }
}

impl Explanation {
    /// The message that breaks the rule.
    fn offending(&self) -> Option<&Arrow> {
        self.events.iter().find(|event| event.role == Role::Violation)?.arrow()
    }
}

/// Keeps the `count` most important items in their order. Among equally important ones, the first few and the
/// latest are kept, because a long proof begins with a promise and ends with its breach.
pub(crate) fn keep_important<T, Rank: Ord>(
    items: Vec<T>,
    count: usize,
    rank: impl Fn(&T) -> Rank,
) -> Vec<T> {
    let ranks: Vec<Rank> = items.iter().map(rank).collect();
    let mut is_kept = vec![false; items.len()];
    for index in by_importance(&ranks).into_iter().take(count) {
        is_kept[index] = true;
    }
    items.into_iter().zip(is_kept).filter_map(|(item, is_kept)| is_kept.then_some(item)).collect()
}

/// The indexes of the ranks, the highest rank first. See [`keep_important`] for equal ranks.
pub(crate) fn by_importance<Rank: Ord>(ranks: &[Rank]) -> Vec<usize> {
    /// The number of items at each end of a rank that are preferred to its middle.
    const EDGE: usize = 3;
    let mut order: Vec<usize> = (0..ranks.len()).rev().collect();
    order.sort_by(|one, other| ranks[*other].cmp(&ranks[*one]));
    for equals in order.chunk_by_mut(|one, other| ranks[*one] == ranks[*other]) {
        if equals.len() > 2 * EDGE {
            equals[EDGE..].rotate_right(EDGE);
        }
    }
    order
}

#[cfg(test)]
mod tests {
    use super::keep_important;

    #[test]
    fn a_long_list_keeps_its_important_items_and_then_both_of_its_ends() {
        let kept = keep_important((1..=50).collect(), 9, |number| *number == 20);
        assert_eq!(kept, [1, 2, 3, 20, 46, 47, 48, 49, 50]);
    }
}
