//! Finds the causes of a violation in a run, by going back from the turns that the violation cites.
//!
//! A turn depends on the message that it handles, and so on the turn that sent this message. It also depends on the
//! node's state, which the tester cannot inspect. The node's last late or new messages and its last writes stand in for
//! that state.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    SECOND_NS, disk,
    explain::format_time,
    language::Language,
    trace::{Event, Party, SentMessage, Trace},
    translate,
};

/// Only the last cited turns are followed, since each costs a pass over the trace.
const CITED_STEPS_MAX: usize = 20;
/// The limits for each cited turn: on its direct causes, on late messages, and on messages with new content.
const CHAIN_MAX: usize = 3;
const LATE_MAX: usize = 2;
const NEWS_MAX: usize = 3;
/// A message that travels longer than this is late, even if no other message overtakes it.
const SLOW_NS: u64 = SECOND_NS / 2;
/// A late message counts as a cause of the turns that follow its arrival within this time.
const RECENT_NS: u64 = SECOND_NS;
const DISK: Party = Party::Service(disk::NAME);

/// A message that a node has received, or sent to its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cause {
    pub(crate) step: usize,
    /// The number of the message.
    pub(crate) message: usize,
    /// True if the message was slow, was overtaken by a later message of its sender, or is a duplicate.
    is_late: bool,
}

impl Cause {
    pub(crate) fn describe(self, trace: &Trace, language: Language) -> String {
        let message = &trace.messages[self.message];
        if message.to == DISK {
            return message.describe(language);
        }
        if !self.is_late {
            return message.describe_arrival(language);
        }
        let SentMessage { from, to, .. } = message;
        let text = message.text();
        let time = format_time(message.sent_ns);
        translate!(
            language,
            "A late or repeated message reaches {to}: {text}, which {from} sent at {time}.",
            "Un message tardif ou répété parvient à {to} : {text}, que {from} a envoyé à {time}."
        )
    }
}

/// A cause with its relevance. Rank 0 is the most relevant.
struct RankedCause {
    rank: usize,
    cause: Cause,
}

/// Gives the causes consecutive ranks, beginning with `first`.
fn rank_from(
    first: usize,
    causes: impl Iterator<Item = Cause>,
) -> impl Iterator<Item = RankedCause> {
    (first..).zip(causes).map(|(rank, cause)| RankedCause { rank, cause })
}

impl Trace {
    /// Returns the causes of the turns at these steps, the most relevant first.
    pub(crate) fn causes(&self, cited_steps: &BTreeSet<usize>) -> Vec<Cause> {
        let arrivals = self.arrivals();
        let mut ranked = Vec::new();
        for &step in cited_steps.iter().rev().take(CITED_STEPS_MAX) {
            let Event::Turn(node, input) = self.steps[step].event else { continue };
            ranked.extend(rank_from(0, self.chain_from(input, &arrivals)));

            let news = self.news(&self.received_before(step, &arrivals));
            ranked.extend(rank_from(1, news.into_iter().rev().take(NEWS_MAX)));

            ranked.extend(self.late_causes(step, &arrivals));
            // A late message may also have misled the sender of this turn's message.
            if let Some(input) = input {
                ranked.extend(self.late_causes(self.step_that_sent(input), &arrivals));
            }

            // If the violation spans a restart, the node's last writes before that restart are causes too.
            let start = self.last_start(node, step);
            if cited_steps.first().is_some_and(|first| *first < start) {
                ranked.extend(rank_from(0, self.last_writes(node, start)));
            }
        }

        // A message that was found several times keeps its best rank.
        ranked.sort_by_key(|candidate| candidate.rank);
        let mut seen = BTreeSet::new();
        let causes = ranked.into_iter().map(|candidate| candidate.cause);
        causes.filter(|cause| seen.insert(cause.message)).collect()
    }

    /// The chain of causes: the message `last`, the message that caused it, and so on.
    fn chain_from(
        &self,
        last: Option<usize>,
        arrivals: &BTreeMap<usize, Cause>,
    ) -> impl Iterator<Item = Cause> {
        let numbers = std::iter::successors(last, |number| self.messages[*number].cause);
        numbers.filter_map(|number| arrivals.get(&number).copied()).take(CHAIN_MAX)
    }

    /// The late messages that have reached the node shortly before this turn.
    fn late_causes(&self, turn: usize, arrivals: &BTreeMap<usize, Cause>) -> Vec<RankedCause> {
        let is_recent =
            |cause: &Cause| self.steps[cause.step].at_ns + RECENT_NS > self.steps[turn].at_ns;
        let newest_first = self.received_before(turn, arrivals).into_iter().rev();
        let late = newest_first.filter(|cause| cause.is_late && is_recent(cause));

        let mut ranked = Vec::new();
        for (rank, cause) in late.take(LATE_MAX).enumerate() {
            ranked.push(RankedCause { rank, cause });
            // A late reply is explained by the late request that it answers, perhaps after a flush.
            let mut chain = self.chain_from(self.messages[cause.message].cause, arrivals);
            if let Some(request) = chain.find(|earlier| earlier.is_late) {
                ranked.push(RankedCause { rank, cause: request });
            }
        }
        ranked
    }

    /// The step of the node's last start before the step `before`.
    fn last_start(&self, node: usize, before: usize) -> usize {
        self.steps[..before].iter().rposition(|step| step.event == Event::Start(node)).unwrap_or(0)
    }

    /// The messages that the node of this turn has received from its peers since it last started.
    fn received_before(&self, turn: usize, arrivals: &BTreeMap<usize, Cause>) -> Vec<Cause> {
        let Event::Turn(node, _) = self.steps[turn].event else { return Vec::new() };
        let inputs = self.steps[self.last_start(node, turn)..turn]
            .iter()
            .filter_map(|step| step.event.input());
        let of_peers = inputs.filter(|number| {
            let SentMessage { from, to, .. } = self.messages[*number];
            to == Party::Node(node) && from != to && matches!(from, Party::Node(_))
        });
        of_peers.filter_map(|number| arrivals.get(&number).copied()).collect()
    }

    /// All messages that nodes have handled, by message number.
    fn arrivals(&self) -> BTreeMap<usize, Cause> {
        let mut arrivals = BTreeMap::new();
        let mut newest: BTreeMap<(Party, Party), &SentMessage> = BTreeMap::new();
        for (step, event) in self.steps.iter().map(|step| &step.event).enumerate() {
            let Event::Turn(_, Some(number)) = *event else { continue };
            let message = &self.messages[number];
            // Startup requests, such as `init`, are not reported as causes.
            if message.from == Party::SETUP_CLIENT || arrivals.contains_key(&number) {
                continue;
            }
            let link = (message.from, message.to);
            let is_overtaken = newest.get(&link).is_some_and(|other| {
                other.sent_ns > message.sent_ns
                    || (other.sent_ns == message.sent_ns && other.body == message.body)
            });
            if !is_overtaken {
                newest.insert(link, message);
            }
            let is_slow = self.steps[step].at_ns > message.sent_ns + SLOW_NS;
            let is_late = matches!(message.from, Party::Node(_)) && (is_overtaken || is_slow);
            arrivals.insert(number, Cause { step, message: number, is_late });
        }
        arrivals
    }

    /// Keeps the messages that are on time and differ from the previous one of their sender and type. This drops
    /// heartbeats.
    fn news(&self, received: &[Cause]) -> Vec<Cause> {
        let mut last_bodies = BTreeMap::new();
        let is_new = |cause: &Cause| {
            let SentMessage { from, kind, body, .. } = &self.messages[cause.message];
            !cause.is_late && last_bodies.insert((from, kind), body) != Some(body)
        };
        received.iter().copied().filter(is_new).collect()
    }

    /// The last deletion, the last record and the last flush of a node before this step.
    fn last_writes(&self, node: usize, before: usize) -> impl Iterator<Item = Cause> {
        let earlier = &self.messages[..self.steps[before].sent.start];
        ["trim", "append", "flush"].into_iter().filter_map(move |kind| {
            let message = earlier.iter().rposition(|sent| {
                sent.from == Party::Node(node) && sent.to == DISK && &*sent.kind == kind
            })?;
            Some(Cause { step: self.step_that_sent(message), message, is_late: false })
        })
    }

    pub(crate) fn step_that_sent(&self, message: usize) -> usize {
        self.steps.partition_point(|step| step.sent.end <= message)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{DISK, Event, Language, Party, Trace};
    use crate::{MILLISECOND_NS, message::Message};

    /// Adds a turn, a millisecond after the last one, and returns the number of the message that it sends.
    fn send(trace: &mut Trace, node: usize, to: Party, body: Value) -> usize {
        let now_ns = trace.steps.len() as u64 * MILLISECOND_NS;
        trace.add_step(now_ns, Event::Turn(node, None));
        trace.add_message(Party::Node(node), to, &Message::new("", "", body), now_ns, None).0
    }

    fn add_step(trace: &mut Trace, event: Event) -> usize {
        trace.add_step(trace.steps.len() as u64 * MILLISECOND_NS, event);
        trace.steps.len() - 1
    }

    fn tell(trace: &Trace, cited: &[usize]) -> Vec<String> {
        let causes = trace.causes(&cited.iter().copied().collect());
        causes.into_iter().map(|cause| cause.describe(trace, Language::English)).collect()
    }

    #[test]
    fn a_late_acknowledgement_is_a_cause_even_if_many_heartbeats_follow_it() {
        let mut trace = Trace::default();
        let old = send(&mut trace, 1, Party::Node(0), json!({ "type": "ack" }));
        for round in 0..30 {
            let beat = send(&mut trace, 1, Party::Node(0), json!({ "type": "beat" }));
            add_step(&mut trace, Event::Turn(0, Some(beat)));
            if round == 5 {
                add_step(&mut trace, Event::Turn(0, Some(old)));
            }
        }
        let commit = add_step(&mut trace, Event::Turn(0, None));
        let late = "A late or repeated message reaches n0: ack, which n1 sent at 0.000 s.";
        assert_eq!(tell(&trace, &[commit]), [late, "n0 gets beat from n1."]);
    }

    #[test]
    fn writes_before_a_restart_are_causes_but_messages_received_before_it_are_not() {
        let mut trace = Trace::default();
        send(&mut trace, 0, DISK, json!({ "type": "trim" }));
        let forgotten = send(&mut trace, 1, Party::Node(0), json!({ "type": "beat" }));
        add_step(&mut trace, Event::Turn(0, Some(forgotten)));
        add_step(&mut trace, Event::Start(0));
        let read = add_step(&mut trace, Event::Turn(0, None));
        assert_eq!(tell(&trace, &[0, read]), ["n0 sends trim to disk."]);
    }
}
