//! [`Report`]: the result of a run.

use std::collections::BTreeMap;

use crate::{
    history::{Operation, Outcome},
    language::Language,
    message::node_name,
    options::Options,
    trace::{Event, SentMessage, Trace},
    traceback::Blocked,
    translate,
    turn::{Misbehaviour, Nodes},
    verdict::{Fact, Figure, Violation},
};

/// A run that has ended, with its verdict. It is valid if it has no failure and is not undecided.
#[derive(Clone, Debug)]
pub struct Report {
    /// Its options.
    pub options: Options,
    /// Its seed.
    pub seed: u64,
    /// Why it is invalid.
    pub failure: Option<Failure>,
    /// Why the checker could not decide.
    pub undecided: Option<String>,
    /// Its measurements.
    pub figures: Vec<Figure>,
    /// Sentences about oddities that do not make it invalid.
    pub notes: Vec<String>,
    /// What the clients saw.
    pub history: Vec<Operation>,
    /// Where each operation of the history comes from.
    pub requests: Vec<RequestOrigin>,
    /// The numbers of its planned faults.
    pub fault_numbers: Vec<u64>,
    /// Everything that happened.
    pub trace: Trace,
    /// [`Trace::hash`].
    pub hash: u64,
    /// When all nodes were ready, and requests began.
    pub began_ns: u64,
    /// When it ended.
    pub duration_ns: u64,
    /// The number of its turns, or that of its messages if it has more.
    pub work: u64,
    /// After a violation: a paragraph that says where the goroutines of a silent node are blocked.
    pub blocked: Option<String>,
}

/// Where an operation comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestOrigin {
    /// The number of the planned request that it is or follows; `None` in the final phase.
    pub number: Option<u64>,
    /// The number of its message in the trace.
    pub message: usize,
}

/// Why a run is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The history breaks a guarantee.
    Violation(Violation),
    /// A program has broken the rules of the protocol.
    Misbehaviour(Misbehaviour),
}

impl Failure {
    /// A short name for programs.
    #[must_use]
    pub const fn rule(&self) -> &'static str {
        match self {
            Self::Violation(violation) => violation.rule,
            Self::Misbehaviour(misbehaviour) => misbehaviour.kind,
        }
    }
}

impl Report {
    /// Adds to a violation where a node is blocked whose last request got no reply.
    pub(crate) fn find_blocked(&mut self, nodes: &mut (impl Nodes + ?Sized)) {
        if !matches!(self.failure, Some(Failure::Violation(_))) {
            return;
        }
        let is_silent = |node: &usize| {
            let last = self.history.iter().rfind(|operation| operation.node == *node);
            last.is_some_and(|operation| operation.outcome == Outcome::Timeout)
        };
        self.blocked = (0..self.options.node_count).filter(is_silent).find_map(|node| {
            Blocked::explain(&nodes.find_blocked(node)?, &node_name(node), self.options.language)
        });
    }

    /// The guarantee that it has broken.
    pub(crate) const fn violation(&self) -> Option<&Violation> {
        match &self.failure {
            Some(Failure::Violation(violation)) => Some(violation),
            _ => None,
        }
    }

    /// What the violation says about an operation, if it cites it.
    pub(crate) fn remark(&self, operation: usize) -> Option<&str> {
        let cited = self.violation()?.evidence.iter().find(|(index, _)| *index == operation);
        cited.map(|(_, remark)| remark.as_str())
    }

    /// The step of the last fact or reply that the failure cites, or else the last step. `None` without a failure.
    #[must_use]
    pub fn failing_step(&self) -> Option<usize> {
        let steps = &self.trace.steps;
        let last = self.failure.as_ref().and_then(|_| steps.len().checked_sub(1))?;
        let is_cited = |event: &Event| matches!(event, Event::Response(index) if self.remark(*index).is_some());
        let reply = steps.iter().rposition(|step| is_cited(&step.event));
        Some(self.facts().iter().map(|fact| fact.step).chain(reply).max().unwrap_or(last))
    }

    /// The facts of the violation.
    pub(crate) fn facts(&self) -> &[Fact] {
        self.violation().map_or(&[], |violation| &violation.facts)
    }

    /// For the steps of the facts and the failing one: what they have to do with the failure.
    pub(crate) fn marks(&self, language: Language) -> BTreeMap<usize, String> {
        let ending = self.failure.as_ref().map(|failure| match failure {
            Failure::Misbehaviour(misbehaviour) => misbehaviour.sentence.clone(),
            Failure::Violation(Violation { rule, .. }) => {
                translate!(
                    language,
                    "The rule `{rule}` is broken.",
                    "La règle `{rule}` est violée."
                )
            }
        });
        let facts = self.facts().iter().map(|fact| (fact.step, fact.text.clone()));
        let facts = facts.filter(|(_, text)| !text.is_empty());
        let mut marks = BTreeMap::<usize, Vec<String>>::new();
        for (step, sentence) in facts.chain(self.failing_step().zip(ending)) {
            marks.entry(step).or_default().push(sentence);
        }
        marks.into_iter().map(|(step, sentences)| (step, sentences.join(" "))).collect()
    }

    /// The first message that differs between two runs of one seed, as each of them has it.
    #[must_use]
    pub fn first_difference<'a>(&'a self, other: &'a Self) -> Option<[Option<&'a SentMessage>; 2]> {
        let essence = |sent: &'a SentMessage| (sent.sent_ns, sent.from, sent.to, &sent.body);
        let ours = &self.trace.messages;
        let theirs = &other.trace.messages;
        let pairs =
            (0..ours.len().max(theirs.len())).map(|number| [ours.get(number), theirs.get(number)]);
        pairs.into_iter().find(|[one, other]| one.map(essence) != other.map(essence))
    }
}
