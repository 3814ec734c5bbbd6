//! A failure in words: the guarantee, what happened, and the few requests, messages and faults that show it.
//!
//! The texts contain what programs wrote. Whoever shows them escapes them.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    MILLISECOND_NS, SECOND_NS, advice,
    causes::Cause,
    fault::Fault,
    history::{Operation, Outcome},
    language::Language,
    message::abbreviate,
    report::{Failure, Report},
    run::LOG_END_LINES,
    trace::{Event, Fate, Party, SentMessage, Step},
    translate,
    turn::Misbehaviour,
    verdict::{Fact, Violation},
};

/// The most messages, faults and causes in an explanation.
const MESSAGES_MAX: usize = 6;
const FAULTS_MAX: usize = 8;
const CAUSES_MAX: usize = 8;
/// The most characters of a body.
const BODY_CHARACTERS: usize = 100;

/// A time for readers: "1.250 s".
#[must_use]
pub fn format_time(ns: u64) -> String {
    format!("{}.{:03} s", ns / SECOND_NS, ns % SECOND_NS / MILLISECOND_NS)
}

/// A body without what only the protocol needs: `cas {"key":1,"from":2,"to":3}`.
#[must_use]
pub fn format_body(body: &Value) -> String {
    let mut fields = body.as_object().cloned().unwrap_or_default();
    let kind = fields
        .get("type")
        .and_then(Value::as_str)
        .map(|kind| kind.chars().take(40).collect::<String>());
    fields.retain(|name, _| !matches!(name.as_str(), "type" | "msg_id" | "in_reply_to"));
    let rest =
        (!fields.is_empty() || kind.is_none()).then(|| abbreviate(&fields.into(), BODY_CHARACTERS));
    kind.into_iter().chain(rest).collect::<Vec<_>>().join(" ")
}

impl SentMessage {
    /// Its body for readers.
    #[must_use]
    pub fn text(&self) -> String {
        let cut_body = || self.body.chars().take(BODY_CHARACTERS).collect();
        serde_json::from_str(&self.body).map_or_else(|_| cut_body(), |body| format_body(&body))
    }

    /// A sentence about its arrival.
    pub(crate) fn describe_arrival(&self, language: Language) -> String {
        let Self { from, to, .. } = self;
        let text = self.text();
        translate!(language, "{to} gets {text} from {from}.", "{to} reçoit {text} de {from}.")
    }

    /// A sentence about it, and about what became of it.
    #[must_use]
    pub fn describe(&self, language: Language) -> String {
        let Self { from, to, .. } = self;
        let text = self.text();
        let sending = if self.is_copy {
            translate!(
                language,
                "The network makes a copy of {text} from {from} to {to}",
                "Le réseau duplique {text}, de {from} à {to}"
            )
        } else {
            translate!(language, "{from} sends {text} to {to}", "{from} envoie {text} à {to}")
        };
        match self.fate {
            Fate::Cut => translate!(
                language,
                "{sending}, but the link is cut.",
                "{sending}, mais la liaison est coupée."
            ),
            Fate::Lost => translate!(
                language,
                "{sending}, but the network loses it.",
                "{sending}, mais le réseau le perd."
            ),
            Fate::Missed(_) => translate!(
                language,
                "{sending}, but {to} is down.",
                "{sending}, mais {to} est arrêté."
            ),
            Fate::Delivered(at_ns) if at_ns > self.sent_ns + 10 * MILLISECOND_NS => {
                let time = format_time(at_ns);
                translate!(
                    language,
                    "{sending}, which gets it at {time}.",
                    "{sending}, qui le reçoit à {time}."
                )
            }
            Fate::Delivered(_) | Fate::InFlight => format!("{sending}."),
        }
    }
}

impl Operation {
    /// How it ended, as the end of a sentence: "gets read_ok {...}".
    #[must_use]
    pub fn describe_outcome(&self, language: Language) -> String {
        let reply = match &self.outcome {
            Outcome::Reply(body) => format_body(body),
            Outcome::Error { code, text } => {
                let error = translate!(language, "error {code}", "l'erreur {code}");
                if text.is_empty() {
                    error
                } else {
                    format!("{error} {}", abbreviate(&text.as_str().into(), 60))
                }
            }
            Outcome::Timeout => return translate!(language, "gets no reply", "reste sans réponse"),
        };
        translate!(language, "gets {reply}", "reçoit {reply}")
    }

    fn describe(&self, remark: &str, language: Language) -> String {
        let client = self.client + 1;
        let node = self.node;
        let request = format_body(&self.request);
        let has_waited = self.end.ns / MILLISECOND_NS > self.start.ns / MILLISECOND_NS;
        let prepositions =
            if self.outcome == Outcome::Timeout { ["by", "jusqu'à"] } else { ["at", "à"] };
        let when = if has_waited {
            format!(" {} {}", language.choose(prepositions), format_time(self.end.ns))
        } else {
            String::new()
        };
        let remark = match remark.trim_end_matches('.') {
            "" => String::new(),
            remark => translate!(language, ": {remark}", " : {remark}"),
        };
        let outcome = self.describe_outcome(language);
        translate!(
            language,
            "c{client} sends {request} to n{node}, and {outcome}{when}{remark}.",
            "c{client} envoie {request} à n{node}, et {outcome}{when}{remark}."
        )
    }
}

impl Event {
    /// A sentence about a fault, a repair or a crash that has lost records; `None` for other events.
    #[must_use]
    pub fn describe_fault(&self, language: Language) -> Option<String> {
        match self {
            Self::FaultStart(fault) => Some(fault.describe_start(language)),
            Self::FaultEnd(fault) => Some(fault.describe_end(language)),
            Self::Action(action) => Some(action.describe_as_fault(language)),
            Self::Crash(node, 1) => Some(translate!(
                language,
                "n{node} loses a record that it had not flushed.",
                "n{node} perd un enregistrement qu'aucun `flush` n'avait rendu durable."
            )),
            Self::Crash(node, lost @ 2..) => Some(translate!(
                language,
                "n{node} loses {lost} records that it had not flushed.",
                "n{node} perd {lost} enregistrements qu'aucun `flush` n'avait rendus durables."
            )),
            _ => None,
        }
    }
}

/// A line of a program, indented and cut.
pub(crate) fn quote_line(line: &str) -> String {
    match line.char_indices().nth(300) {
        Some((end, _)) => format!("  {}…", &line[..end]),
        None => format!("  {line}"),
    }
}

impl Misbehaviour {
    /// Its sentence, its traceback if it has one, the last input and the log, in several lines.
    #[must_use]
    pub fn explain(&self, language: Language) -> String {
        if let Some(traceback) = &self.traceback {
            let details = traceback.explain(self.last_input.as_deref(), language);
            return format!("{}\n\n{details}", self.sentence);
        }
        let mut lines = vec![self.sentence.clone()];
        if let Some(input) = &self.last_input {
            let title = translate!(language, "Its last input:", "Sa dernière entrée :");
            lines.extend([String::new(), title, quote_line(input)]);
        }
        lines.push(String::new());
        lines.push(if self.log_end.is_empty() {
            translate!(language, "Its log is empty.", "Sa sortie d'erreur est vide.")
        } else {
            translate!(language, "The end of its log:", "La fin de sa sortie d'erreur :")
        });
        lines.extend(self.log_end.iter().map(|line| quote_line(line)));
        lines.join("\n")
    }
}

impl Report {
    /// The failure in several lines, of which the first is a summary. It is empty if there is no failure.
    #[must_use]
    pub fn explain(&self) -> String {
        match &self.failure {
            None => String::new(),
            Some(Failure::Misbehaviour(misbehaviour)) => {
                misbehaviour.explain(self.options.language)
            }
            Some(Failure::Violation(violation)) => {
                let story = self
                    .story()
                    .into_iter()
                    .map(|(ns, text)| format!("{:>10}  {text}", format_time(ns)));
                let story = story.collect::<Vec<_>>().join("\n");
                let stricter = violation.stricter.clone().unwrap_or_default();
                let log = self.trace.steps.iter().flat_map(|step| &step.log);
                let parts = [
                    format!("{}\n{}", violation.guarantee, violation.summary),
                    story,
                    self.blocked.clone().unwrap_or_default(),
                    self.log_of_silent_node(violation).unwrap_or_default(),
                    advice::explain_warnings(log, self.options.language).join("\n\n"),
                    stricter,
                ];
                parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
            }
        }
    }

    /// The end of the log of a node that has not answered a cited request. It may show an exception in a thread.
    fn log_of_silent_node(&self, violation: &Violation) -> Option<String> {
        let mut cited = violation.evidence.iter().map(|(index, _)| &self.history[*index]);
        let silent = cited.find(|operation| operation.outcome == Outcome::Timeout)?;
        let steps = self.trace.steps.iter().filter(|step| {
            let is_of_node = matches!(step.event, Event::Turn(node, _) if node == silent.node);
            is_of_node && (silent.start.ns..=silent.end.ns).contains(&step.at_ns)
        });
        let log: Vec<String> =
            steps.flat_map(|step| &step.log).map(|line| quote_line(line)).collect();
        let end = log[log.len().saturating_sub(LOG_END_LINES)..].join("\n");
        let node = silent.node;
        let client = silent.client + 1;
        (!log.is_empty()).then(|| {
            translate!(
                self.options.language,
                "The end of what n{node} logged while c{client} waited:\n{end}",
                "La fin de la sortie d'erreur de n{node}, pendant que c{client} attendait :\n{end}"
            )
        })
    }

    /// The facts, operations, messages and faults that show a violation, with their times and in that order.
    #[must_use]
    pub fn story(&self) -> Vec<(u64, String)> {
        let Some(Failure::Violation(violation)) = &self.failure else { return Vec::new() };
        // Each line has the number of the next message, and of its step if it has one. They order lines of one time.
        let mut lines: Vec<(u64, usize, usize, String)> = Vec::new();
        for (index, remark) in &violation.evidence {
            let operation = &self.history[*index];
            lines.push((
                operation.start.ns,
                self.requests[*index].message,
                usize::MAX,
                operation.describe(remark, self.options.language),
            ));
        }
        let telling_messages = self.telling_messages(violation);
        let mut causes = self.trace.causes(&self.cited_steps(violation));
        causes.retain(|cause| {
            !telling_messages.contains(&cause.message) && !self.is_cited(*cause, violation)
        });
        // A violation that cites much has already chosen what matters.
        causes.truncate(if violation.facts.len() > CAUSES_MAX {
            CAUSES_MAX / 2
        } else {
            CAUSES_MAX
        });
        for cause in causes {
            let Step { at_ns, sent, .. } = &self.trace.steps[cause.step];
            let text = cause.describe(&self.trace, self.options.language);
            lines.push((*at_ns, sent.start.max(cause.message), cause.step, text));
        }
        for Fact { step, text, .. } in self.facts() {
            let texts =
                if text.is_empty() { self.describe_turn(*step) } else { vec![text.clone()] };
            let Step { at_ns, sent, .. } = &self.trace.steps[*step];
            lines.extend(texts.into_iter().map(|text| (*at_ns, sent.start, *step, text)));
        }
        let steps = &self.trace.steps[..self.failing_step().map_or(0, |last| last + 1)];
        let language = self.options.language;
        let has_action = steps.iter().any(|step| matches!(step.event, Event::Action(_)));
        let faults = steps.iter().zip(0..).filter_map(|(step, rank)| {
            let text = match step.event {
                // The end of an action's fault has no event of its own.
                Event::TimeLimit if has_action => self.describe_time_limit(rank),
                _ => step.event.describe_fault(language)?,
            };
            let is_power = matches!(
                step.event,
                Event::Crash(..)
                    | Event::FaultStart(Fault::PowerCut(_))
                    | Event::FaultEnd(Fault::PowerCut(_))
            );
            let is_between_facts = violation.facts.first().is_some_and(|it| it.step < rank);
            let line = (step.at_ns, step.sent.start, rank, text);
            let is_told = step.event == Event::TimeLimit || concerns_facts(&line.3, violation);
            is_told.then_some((is_power && is_between_facts, line))
        });
        // A few facts must not get lost among the faults, but a power cut between them may explain them.
        let (power_cuts, others): (Vec<_>, Vec<_>) = faults.partition(|(is_cut, _)| *is_cut);
        let others_max = if violation.facts.is_empty() { FAULTS_MAX } else { FAULTS_MAX / 2 };
        for (mut faults, count_max) in [(others, others_max), (power_cuts, FAULTS_MAX)] {
            lines.extend(
                faults.drain(faults.len().saturating_sub(count_max)..).map(|(_, line)| line),
            );
        }
        for number in telling_messages {
            let message = &self.trace.messages[number];
            lines.push((
                message.sent_ns,
                number,
                usize::MAX,
                message.describe(self.options.language),
            ));
        }
        lines.sort_by_key(|(ns, number, rank, _)| (*ns, *number, *rank));
        lines.into_iter().map(|(ns, _, _, text)| (ns, text)).collect()
    }

    /// The turns of a violation's facts. In a lab, also those in which nodes have answered the requests that it cites.
    fn cited_steps(&self, violation: &Violation) -> BTreeSet<usize> {
        let mut steps: BTreeSet<usize> = violation.facts.iter().map(|fact| fact.step).collect();
        if self.options.rulebook.is_none() {
            return steps;
        }
        for (index, _) in &violation.evidence {
            let operation = &self.history[*index];
            let client = self.trace.messages[self.requests[*index].message].from;
            let is_reply = |sent: &SentMessage| {
                sent.to == client && sent.fate == Fate::Delivered(operation.end.ns)
            };
            let mut later = self.requests[*index].message..self.trace.messages.len();
            let reply = later.find(|number| is_reply(&self.trace.messages[*number]));
            steps.extend(reply.map(|reply| self.trace.step_that_sent(reply)));
        }
        steps
    }

    /// True if a fact or an operation of the violation tells this message already.
    fn is_cited(&self, cause: Cause, violation: &Violation) -> bool {
        let arrival = self.trace.messages[cause.message].describe_arrival(self.options.language);
        let tells_it =
            |fact: &Fact| fact.step == cause.step && (fact.text.is_empty() || fact.text == arrival);
        violation.facts.iter().any(tells_it)
            || violation
                .evidence
                .iter()
                .any(|(index, _)| self.requests[*index].message == cause.message)
    }

    /// The end of all faults, with the nodes that are down until then.
    fn describe_time_limit(&self, step: usize) -> String {
        let mut down = BTreeSet::new();
        for earlier in &self.trace.steps[..step] {
            match earlier.event {
                Event::Crash(node, _) => _ = down.insert(node),
                Event::Start(node) => _ = down.remove(&node),
                _ => {}
            }
        }
        let language = self.options.language;
        let end = translate!(language, "All faults end.", "Toutes les pannes cessent.");
        down.into_iter().fold(end, |text, node| {
            translate!(
                language,
                "{text} n{node}, which was down, starts again.",
                "{text} n{node}, qui était arrêté, redémarre."
            )
        })
    }

    /// A sentence for the message that a step handles, and for the first ones that it sends.
    fn describe_turn(&self, number: usize) -> Vec<String> {
        let step = &self.trace.steps[number];
        let messages = &self.trace.messages;
        let language = self.options.language;
        let received = step.event.input().map(|input| messages[input].describe_arrival(language));
        let sent =
            messages[step.sent.clone()].iter().filter(|sent| matches!(sent.from, Party::Node(_)));
        received
            .into_iter()
            .chain(sent.take(MESSAGES_MAX / 2).map(|sent| sent.describe(language)))
            .collect()
    }

    /// A few messages that carry the traced value, or else that the cited requests have caused. Those that went wrong
    /// come first, and of a repeated message only the first counts.
    fn telling_messages(&self, violation: &Violation) -> Vec<usize> {
        let mut caused: BTreeSet<usize> =
            violation.evidence.iter().map(|(index, _)| self.requests[*index].message).collect();
        let mut candidates = Vec::new();
        let mut seen = BTreeSet::new();
        let traced = violation.traced.as_ref().map(|value| (value, value.to_string()));
        let first = caused.first().copied().unwrap_or_default();
        for (number, message) in self.trace.messages.iter().enumerate().skip(first) {
            let is_caused = message.cause.is_some_and(|cause| caused.contains(&cause));
            if is_caused {
                caused.insert(number);
            }
            let is_related = match &traced {
                Some((value, text)) => {
                    message.body.contains(text) && body_contains(&message.body, value)
                }
                None => is_caused,
            };
            let is_of_client =
                matches!((message.from, message.to), (Party::Client(_), _) | (_, Party::Client(_)));
            let is_usual =
                matches!(message.fate, Fate::Delivered(_) | Fate::InFlight) && !message.is_copy;
            let request = message.cause.filter(|_| traced.is_none());
            // In a race, what matters is which nodes have heard from each other.
            let is_local =
                message.from == message.to || message.to == Party::Service(crate::disk::NAME);
            if is_related
                && !(is_local && self.options.races > 0)
                && !is_of_client
                && seen.insert((message.from, message.to, &message.kind, is_usual, request))
            {
                candidates.push((is_usual, number));
            }
        }
        candidates.sort_unstable();
        candidates.into_iter().take(MESSAGES_MAX).map(|(_, number)| number).collect()
    }
}

/// False if a violation has facts, and the sentence of a fault names only other nodes than theirs.
fn concerns_facts(fault: &str, violation: &Violation) -> bool {
    let words = fault.split(|letter: char| !letter.is_alphanumeric());
    let mut nodes =
        words.filter_map(|word| word.strip_prefix('n')?.parse::<usize>().ok()).peekable();
    violation.facts.is_empty()
        || nodes.peek().is_none()
        || nodes.any(|node| violation.facts.iter().any(|fact| fact.node == node))
}

fn body_contains(body: &str, wanted: &Value) -> bool {
    fn contains(value: &Value, wanted: &Value) -> bool {
        match value {
            _ if value == wanted => true,
            Value::Array(items) => items.iter().any(|item| contains(item, wanted)),
            Value::Object(fields) => {
                let mut payload = fields
                    .iter()
                    .filter(|(name, _)| !matches!(name.as_str(), "msg_id" | "in_reply_to"));
                payload.any(|(_, field)| contains(field, wanted))
            }
            _ => false,
        }
    }
    serde_json::from_str(body).is_ok_and(|body| contains(&body, wanted))
}
