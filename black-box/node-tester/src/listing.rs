//! [`Listing`]: formats a run or a scene for a terminal, up to its failure.
//!
//! ```text
//!    0.212 s  n0 <- n1     {"type":"vote","term":1,"granted":true}
//!             n0 log       elected
//!             n0 -> n1,n2  {"type":"append","term":1,...}
//!             n0 show      {"role":"leader"}
//!             ... 14 turns like earlier ones
//!    0.480 s  -- A partition cuts n2 off from the other nodes.
//! ```

use std::mem;

use crate::{
    explain::format_time,
    history::Outcome,
    language::Language,
    playback::describe_event,
    report::Report,
    trace::{Event, Fate, Party, SentMessage, Step},
    translate,
};

/// The width of the column that shows the time.
const TIME_COLUMNS: usize = 11;
/// The width of the column that shows the sender and the receiver.
const HEAD_COLUMNS: usize = 12;
/// The number of rows after which a text is truncated.
const ROWS_MAX: usize = 2;
/// The number of rows after which a sentence, or a text that shows the failure, is truncated.
const MARKED_ROWS_MAX: usize = 20;
/// How many of the last turns are listed for a whole cluster, in addition to the turns that the violation cites.
const TURNS_MAX: usize = 50;

/// What is listed, and how.
#[derive(Clone, Copy, Debug)]
pub struct Listing {
    /// If set, only this node's turns are listed. Faults are always listed.
    pub node: Option<usize>,
    /// The width of the terminal. With `None`, no text is truncated and no turn is omitted.
    pub width: Option<usize>,
    /// Escapes the program's output so that it is safe to print in a terminal.
    pub escape: fn(&str) -> String,
}

/// One item of the listing, before it is wrapped into rows.
struct Entry {
    /// Who does what, such as `n0 -> n1`. The head of a sentence is empty.
    head: String,
    text: String,
}

impl Entry {
    const fn sentence(text: String) -> Self {
        Self { head: String::new(), text }
    }
}

/// Consecutive turns that are omitted and summarized in one line.
#[derive(Clone, Copy, Default)]
struct Folded {
    count: usize,
    /// False if the omitted turns only repeat earlier turns.
    has_news: bool,
}

impl Listing {
    /// Formats a report, in the language of its options.
    #[must_use]
    pub fn lines(&self, report: &Report) -> Vec<String> {
        let steps = &report.trace.steps;
        let language = report.options.language;
        let marks = report.marks(language);
        let is_routine = report.trace.routine_steps();
        let end = report.failing_step().map_or(steps.len(), |last| last + 1);
        let first = steps.iter().position(|step| !matches!(step.event, Event::Start(_)));
        let is_turn = |number: &usize| matches!(steps[*number].event, Event::Turn(..));
        let mut turns = (0..end).filter(|number| is_turn(number) && !is_routine[*number]);
        // The turns of a whole cluster are too many, so only the last ones are listed.
        let first_listed = match self.node {
            Some(_) => 0,
            None => turns.nth_back(TURNS_MAX).map_or(0, |last| last + 1),
        };

        let mut lines = Vec::new();
        let mut folded = Folded::default();
        let mut shown = vec![None; report.options.node_count];
        for number in first.unwrap_or_default()..end {
            let mark = marks.get(&number);
            let mut entries = self.entries(report, number, &mut shown);
            let is_of_node = is_turn(&number) || matches!(steps[number].event, Event::Story(_));
            let is_early = number < first_listed && is_of_node;
            if (is_routine[number] || is_early) && mark.is_none() && self.width.is_some() {
                folded.count += usize::from(is_turn(&number) && !entries.is_empty());
                folded.has_news |= !is_routine[number];
                continue;
            }

            entries.extend(mark.map(|mark| Entry::sentence(format!("!! {mark}"))));
            if !entries.is_empty() {
                lines.extend(self.fold(mem::take(&mut folded), language));
            }

            // Only the first entry of a step shows the time.
            let mut time = format_time(steps[number].at_ns);
            for entry in &entries {
                let is_whole = mark.is_some() || entry.head.is_empty();
                let rows_max = if is_whole { MARKED_ROWS_MAX } else { ROWS_MAX };
                lines.extend(self.rows(&mem::take(&mut time), entry, rows_max));
            }
        }
        lines.extend(self.fold(folded, language));
        lines
    }

    fn fold(&self, Folded { count, has_news }: Folded, language: Language) -> Vec<String> {
        let text = match (count, has_news) {
            (0, _) => return Vec::new(),
            (_, true) => translate!(
                language,
                "... turns left out: {count} (see --of or --full)",
                "... tours omis : {count} (voir --of ou --full)"
            ),
            (1, _) => translate!(language, "... 1 turn like an earlier one", "... 1 tour déjà vu"),
            _ => translate!(
                language,
                "... {count} turns like earlier ones",
                "... {count} tours déjà vus"
            ),
        };
        self.rows("", &Entry::sentence(text), 1)
    }

    /// The entries for step `number`. `shown` tracks each node's last shown state, so that only changes are listed.
    fn entries<'a>(
        &self,
        report: &'a Report,
        number: usize,
        shown: &mut [Option<&'a str>],
    ) -> Vec<Entry> {
        let step = &report.trace.steps[number];
        let language = report.options.language;
        let is_listed = |node: usize| self.node.is_none_or(|listed| listed == node);
        let is_told = match step.event {
            Event::Turn(node, input) if is_listed(node) => {
                let mut state = step.shown.as_deref();
                if let Some(new) = state
                    && shown[node].replace(new) == Some(new)
                {
                    state = None;
                }

                // Skip a turn whose only message is shown as the input of the next step, as happens with scripted
                // peers.
                let is_handled_next = report.trace.steps.get(number + 1).is_some_and(|next| {
                    let Event::Turn(to, Some(message)) = next.event else { return false };
                    is_listed(to) && step.sent == (message..message + 1)
                });
                if is_handled_next && input.is_none() && state.is_none() && step.log.is_empty() {
                    return Vec::new();
                }
                return turn_entries(report, step, node, input, state);
            }
            Event::Turn(..) | Event::Service(_) | Event::Request(_) => false,
            Event::Start(node) | Event::Crash(node, _) => {
                shown[node] = None;
                is_listed(node)
            }
            Event::Response(index) => {
                let operation = &report.history[index];
                let is_telling =
                    operation.outcome == Outcome::Timeout || report.remark(index).is_some();
                is_telling && is_listed(operation.node)
            }
            _ => true,
        };
        if !is_told {
            return Vec::new();
        }
        let sentence = describe_event(report, number, language);
        sentence.lines().map(|line| Entry::sentence(format!("-- {line}"))).collect()
    }

    /// Wraps an entry to the terminal's width, preferably after a space or a comma, and truncates it after `rows_max`
    /// rows.
    fn rows(&self, time: &str, entry: &Entry, rows_max: usize) -> Vec<String> {
        let Entry { head, text } = entry;
        let head = if head.is_empty() { String::new() } else { format!("{head:<HEAD_COLUMNS$} ") };
        let mut start = format!("{:>TIME_COLUMNS$}{head}", format!("{time}  "));
        let text: Vec<char> = (self.escape)(text).chars().collect();
        let indent = TIME_COLUMNS + if head.is_empty() { 3 } else { HEAD_COLUMNS + 2 };

        let mut rest = &text[..];
        let mut rows = Vec::new();
        loop {
            let room =
                self.width.unwrap_or(usize::MAX).saturating_sub(start.chars().count()).max(10);
            if rest.len() <= room {
                rows.push(start.chars().chain(rest.iter().copied()).collect());
                return rows;
            }
            if rows.len() + 1 == rows_max {
                rows.push(
                    start.chars().chain(rest[..room - 1].iter().copied()).chain(['…']).collect(),
                );
                return rows;
            }

            let gap = rest[..room].iter().rposition(|letter| matches!(letter, ' ' | ','));
            let row_length = match gap {
                Some(gap) if gap > room / 2 => gap + 1,
                _ => room,
            };
            let (row, after) = rest.split_at(row_length);
            rows.push(format!("{start}{}", row.iter().collect::<String>().trim_end()));
            rest = after;
            start = " ".repeat(indent);
        }
    }
}

/// The entries for a turn: its input, its log, its messages, and the node's new state.
fn turn_entries(
    report: &Report,
    step: &Step,
    node: usize,
    input: Option<usize>,
    state: Option<&str>,
) -> Vec<Entry> {
    let messages = &report.trace.messages;
    let language = report.options.language;
    let mut entries = Vec::new();
    if let Some(number) = input {
        let message = &messages[number];
        entries.push(Entry {
            head: format!("n{node} <- {}", message.from),
            text: message.body.to_string(),
        });
    }
    for line in &step.log {
        entries.push(Entry { head: format!("n{node} log"), text: line.clone() });
    }

    let own = messages[step.sent.clone()].iter().filter(|sent| sent.from == Party::Node(node));
    let own: Vec<&SentMessage> = own.collect();
    let note = |sent: &SentMessage| match sent.fate {
        Fate::Cut | Fate::Lost | Fate::Missed(_) => language.choose(["(lost) ", "(perdu) "]),
        _ if sent.is_copy => language.choose(["(copy) ", "(copie) "]),
        _ => "",
    };
    // A broadcast is shown as one entry with several receivers.
    for group in own.chunk_by(|one, other| one.body == other.body && note(one) == note(other)) {
        let receivers: Vec<String> = group.iter().map(|sent| sent.to.to_string()).collect();
        let receivers = match &receivers[..] {
            [first, _, _, _, .., last] => format!("{first}…{last}"),
            few => few.join(","),
        };
        let text = format!("{}{}", note(group[0]), group[0].body);
        entries.push(Entry { head: format!("n{node} -> {receivers}"), text });
    }

    if let Some(state) = state {
        entries.push(Entry { head: format!("n{node} show"), text: state.to_owned() });
    }
    entries
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Listing;
    use crate::{
        MILLISECOND_NS,
        fault::Fault,
        message::Message,
        options::Options,
        report::{Failure, Report},
        run::Run,
        trace::{Event, Fate, Party},
        verdict::{Fact, Violation},
        workloads::WorkloadKind,
    };

    /// A failed run in which n0 sends ten heartbeats, and n1 then contradicts n0. Nodes are paused before and after the
    /// violation.
    fn report() -> Report {
        let mut report = Run::new(&Options::new(WorkloadKind::Echo, 3), 1).unwrap().into_report();
        let trace = &mut report.trace;
        for ms in 1..=20 {
            let at_ns = ms * MILLISECOND_NS;
            let node = usize::from(ms > 10);
            let body = json!({ "type": "beat", "log": vec![node; 200] });
            trace.add_step(at_ns, Event::Turn(node, None));
            let from = Party::Node(node);
            let to = Party::Node(1 - node);
            let (number, _) = trace.add_message(from, to, &Message::new("", "", body), at_ns, None);
            trace.messages[number].fate = if ms == 6 { Fate::Lost } else { Fate::InFlight };
            let paused = [(2, 2), (7, 1), (12, 0)].into_iter().find(|(at_ms, _)| *at_ms == ms);
            if let Some((_, node)) = paused {
                trace.add_step(at_ns, Event::FaultStart(Fault::Pause(node)));
            }
        }

        let fact = |node, ms| {
            let step =
                trace.steps.iter().position(|step| step.at_ns == ms * MILLISECOND_NS).unwrap();
            Fact { node, step, text: format!("Fact of n{node}.") }
        };
        let violation = Violation {
            rule: "same",
            facts: vec![fact(0, 1), fact(1, 11)],
            ..Violation::default()
        };
        Report { failure: Some(Failure::Violation(violation)), ..report }
    }

    #[test]
    fn a_story_omits_faults_that_follow_the_violation_or_hit_uninvolved_nodes() {
        let story: Vec<String> = report().story().into_iter().map(|(_, text)| text).collect();
        assert_eq!(story, ["Fact of n0.", "n1 is paused.", "Fact of n1."]);
    }

    #[test]
    fn a_long_listing_keeps_only_cited_and_recent_turns_unless_a_node_is_selected() {
        let mut report = report();
        for count in 0..100 {
            report.trace.add_step(MILLISECOND_NS * (30 + count), Event::Turn(0, None));
            report.trace.steps.last_mut().unwrap().log.push(format!("count {count}."));
        }
        let Some(Failure::Violation(violation)) = &mut report.failure else { unreachable!() };
        violation.facts.push(Fact {
            node: 0,
            step: report.trace.steps.len() - 1,
            text: String::new(),
        });

        let listing = Listing { node: None, width: Some(80), escape: str::to_owned };
        let text = listing.lines(&report).join("\n");
        assert!(text.contains("Fact of n0.") && text.contains("... turns left out: "), "{text}");
        assert!(text.contains("count 50.") && !text.contains("count 49."), "{text}");
        assert!(
            Listing { node: Some(0), ..listing }.lines(&report).join("\n").contains("count 0.")
        );
    }

    #[test]
    fn a_listing_folds_repeated_turns_fits_the_terminal_and_ends_at_the_violation() {
        let listing = Listing { node: None, width: Some(60), escape: str::to_owned };
        let lines = listing.lines(&report());
        let text = lines.join("\n");
        assert!(lines.iter().all(|line| line.chars().count() <= 60), "{text}");
        assert!(text.ends_with("!! Fact of n1. The rule `same` is broken."), "{text}");
        for part in ["... 3 turns like earlier ones", "n0 -> n1     (lost) {", "-- n2 is paused."] {
            assert!(text.contains(part), "{part}: {text}");
        }

        let whole = Listing { width: None, ..listing }.lines(&report()).join("\n");
        assert_eq!((whole.matches("n0 -> n1").count(), whole.contains('…')), (10, false));
        let of_one = Listing { node: Some(1), ..listing }.lines(&report()).join("\n");
        assert!(!of_one.contains("n0 ->") && of_one.contains("n1 -> n0"), "{of_one}");
    }
}
