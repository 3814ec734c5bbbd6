//! Shows the turns of a run to its [`Referee`], and converts a broken rule into the run's [`Violation`].

use super::{Run, delivery::InFlight};
use crate::{
    explain::format_time,
    message::Message,
    options::Options,
    rulebook::{Moment, Referee, Setting, Turn},
    trace::{Event, Step},
    translate,
    verdict::{Fact, Violation},
};

/// A message as one node saw it.
#[derive(Clone, Copy, Debug)]
pub(super) struct JudgedMessage {
    node: usize,
    /// The step in which the node received or sent the message.
    step: usize,
    /// The message's number in the trace.
    number: usize,
    is_input: bool,
}

pub(super) fn new_referee(options: &Options, names: &[String]) -> Referee {
    let first = names.first().map_or("", String::as_str);
    let common = Moment::new(first, names, Setting::Run, options.language);
    let common = Moment { is_real_time: options.is_real_time, ..common };
    Referee::new(options.rulebook, options.workload.invariants(), common)
}

impl Run {
    fn consult(&mut self, node: usize, show: impl FnOnce(&mut Referee, Turn<'_>)) {
        if self.referee.is_judging() {
            let turn = Turn { node, now_ns: self.now_ns, disk: &self.nodes[node].disk };
            show(&mut self.referee, turn);
        }
    }

    /// Returns the number by which a violation cites this message.
    fn add_judged(&mut self, node: usize, number: usize, is_input: bool) -> usize {
        let event = self.judged.len();
        if self.referee.is_judging() {
            let step = self.trace.steps.len() - 1;
            self.judged.push(JudgedMessage { node, step, number, is_input });
        }
        event
    }

    pub(super) fn judge_start(&mut self, node: usize) {
        self.consult(node, Referee::start);
    }

    pub(super) fn judge_input(&mut self, node: usize, input: Option<&InFlight>) {
        let input = input.map(|input| (self.add_judged(node, input.number, true), &input.message));
        self.consult(node, |referee, turn| referee.begin_turn(turn, input));
    }

    /// Judges a message that is about to be added to the trace.
    pub(super) fn judge_output(&mut self, node: usize, message: &Message) {
        let event = self.add_judged(node, self.trace.messages.len(), false);
        self.consult(node, |referee, turn| referee.send(turn, event, message));
    }

    pub(super) fn judge_end_of_turn(&mut self, node: usize, wake_ns: Option<u64>) {
        self.consult(node, |referee, turn| referee.end_turn(turn, wake_ns));
    }

    /// The referee's violation, as the failure of the run.
    pub(super) fn broken_rule(&self) -> Option<Violation> {
        let (at, violation) = self.referee.found()?;
        let name = &at.name;
        let time = format_time(at.now_ns);
        let sentence = &violation.sentence;
        let node = self.names.iter().position(|other| other == name)?;

        let citations = violation.citations.clone();
        let is_now = |step: usize| self.trace.steps[step].at_ns == at.now_ns;
        let operation_of = |event: &usize| {
            let number = self.judged.get(*event)?.number;
            self.clients.origins.binary_search_by_key(&number, |origin| origin.message).ok()
        };
        let operations = citations.keys().filter_map(operation_of).collect();
        let number_of = |event: &usize| {
            let number = self.judged.get(*event)?.number;
            (number < self.trace.messages.len()).then_some(number)
        };
        let messages = citations.keys().filter_map(number_of).collect();
        let offending = if violation.blames_current_message { number_of(&at.event) } else { None };
        let mut facts: Vec<Fact> =
            citations.into_iter().filter_map(|(event, text)| self.fact(event, text)).collect();

        // A missed deadline cites no message at the time of the violation, so the timer's turn is cited instead.
        if !facts.last().is_some_and(|last| is_now(last.step)) {
            let is_turn =
                |step: &Step| step.at_ns == at.now_ns && step.event == Event::Turn(node, None);
            let step = self.trace.steps.iter().rposition(is_turn);
            facts.extend(step.map(|step| Fact { node, step, text: String::new() }));
        }

        Some(Violation {
            facts,
            messages,
            offending,
            comparison: violation.comparison.as_deref().cloned(),
            operations,
            rule: violation.rule.name,
            guarantee: at.language.choose(violation.rule.text).to_owned(),
            summary: translate!(
                at.language,
                "At {time}, you were {name}. {sentence}",
                "À {time}, vous étiez {name}. {sentence}"
            ),
            ..Violation::default()
        })
    }

    fn fact(&self, event: usize, text: Option<String>) -> Option<Fact> {
        let JudgedMessage { node, step, number, is_input } = *self.judged.get(event)?;
        let message = self.trace.messages.get(number)?;
        let language = self.options.language;
        let text = match text {
            Some(text) => text,
            None if is_input => message.describe_arrival(language),
            None => message.describe(language),
        };
        Some(Fact { node, step, text })
    }
}
