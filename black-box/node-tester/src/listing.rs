//! [`Listing`]: a run or a scene as lines for a terminal, up to its failure.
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

/// The columns of the time, and of the sender and the receiver.
const TIME_COLUMNS: usize = 11;
const HEAD_COLUMNS: usize = 12;
/// The rows after which a text is cut: usually, and in the steps that show the failure.
const ROWS_MAX: usize = 2;
const MARKED_ROWS_MAX: usize = 20;
/// The last turns that are listed for a whole cluster, besides those of the facts.
const TURNS_MAX: usize = 50;

/// What is listed, and how.
#[derive(Clone, Copy, Debug)]
pub struct Listing {
    /// Only the turns of this node, besides the faults.
    pub node: Option<usize>,
    /// The columns of the terminal. With `None`, no text is cut and no turn is left out.
    pub width: Option<usize>,
    /// Makes a text of the program safe for a terminal.
    pub escape: fn(&str) -> String,
}

/// Who does what, such as `n0 -> n1`, and the text. A sentence has no head.
type Entry = (String, String);

/// Turns that one line stands for.
#[derive(Clone, Copy, Default)]
struct Folded {
    count: usize,
    /// False if they only repeat earlier ones.
    has_news: bool,
}

impl Listing {
    /// The lines for a report, in its language.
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
        let first_listed =
            turns.nth_back(TURNS_MAX).filter(|_| self.node.is_none()).map_or(0, |last| last + 1);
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
            entries.extend(mark.map(|mark| (String::new(), format!("!! {mark}"))));
            if !entries.is_empty() {
                lines.extend(self.fold(mem::take(&mut folded), language));
            }
            let mut time = format_time(steps[number].at_ns);
            for entry in &entries {
                let is_whole = mark.is_some() || entry.0.is_empty();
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
        self.rows("", &(String::new(), text), 1)
    }

    /// `shown` has the state that each node has shown last.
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
                let state =
                    step.shown.as_deref().filter(|state| shown[node].replace(state) != Some(state));
                // The next line says the same. This is how the peers of a scene send.
                let is_handled_next = report.trace.steps.get(number + 1).is_some_and(|next| {
                    let Event::Turn(to, Some(message)) = next.event else { return false };
                    is_listed(to) && step.sent == (message..message + 1)
                });
                if is_handled_next && input.is_none() && state.is_none() && step.log.is_empty() {
                    return Vec::new();
                }
                return turn_entries(report, step, (node, input), state);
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
        let sentence = is_told.then(|| describe_event(report, number, language));
        let lines = sentence.iter().flat_map(|sentence| sentence.lines());
        lines.map(|line| (String::new(), format!("-- {line}"))).collect()
    }

    /// An entry within the width. A text is broken after a space or a comma, and cut after `rows_max` rows.
    fn rows(&self, time: &str, (head, text): &Entry, rows_max: usize) -> Vec<String> {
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
            let (row, after) =
                rest.split_at(gap.filter(|gap| *gap > room / 2).map_or(room, |gap| gap + 1));
            rows.push(format!("{start}{}", row.iter().collect::<String>().trim_end()));
            rest = after;
            start = " ".repeat(indent);
        }
    }
}

fn turn_entries(
    report: &Report,
    step: &Step,
    (node, input): (usize, Option<usize>),
    state: Option<&str>,
) -> Vec<Entry> {
    let messages = &report.trace.messages;
    let language = report.options.language;
    let received = input.map(|number| &messages[number]);
    let received =
        received.map(|message| (format!("n{node} <- {}", message.from), message.body.to_string()));
    let logged = step.log.iter().map(|line| (format!("n{node} log"), line.clone()));
    let own = messages[step.sent.clone()].iter().filter(|sent| sent.from == Party::Node(node));
    let own: Vec<&SentMessage> = own.collect();
    let note = |sent: &SentMessage| match sent.fate {
        Fate::Cut | Fate::Lost | Fate::Missed(_) => language.choose(["(lost) ", "(perdu) "]),
        _ if sent.is_copy => language.choose(["(copy) ", "(copie) "]),
        _ => "",
    };
    let sent = own.chunk_by(|one, other| one.body == other.body && note(one) == note(other)).map(
        |group| {
            let receivers: Vec<String> = group.iter().map(|sent| sent.to.to_string()).collect();
            let receivers = match &receivers[..] {
                [first, _, _, _, .., last] => format!("{first}…{last}"),
                few => few.join(","),
            };
            (format!("n{node} -> {receivers}"), format!("{}{}", note(group[0]), group[0].body))
        },
    );
    let shown = state.map(|state| (format!("n{node} show"), state.to_owned()));
    received.into_iter().chain(logged).chain(sent).chain(shown).collect()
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

    /// n0 sends ten heartbeats to n1, which later contradicts it. Faults come before and after that.
    fn report() -> Report {
        let mut report = Run::new(&Options::new(WorkloadKind::Echo, 3), 1).unwrap().into_report();
        let trace = &mut report.trace;
        for ms in 1..=20 {
            let at_ns = ms * MILLISECOND_NS;
            let node = usize::from(ms > 10);
            let body = json!({ "type": "beat", "log": vec![node; 200] });
            trace.add_step(at_ns, Event::Turn(node, None));
            let route = (Party::Node(node), Party::Node(1 - node));
            let (number, _) = trace.add_message(route, &Message::new("", "", body), at_ns, None);
            trace.messages[number].fate = if ms == 6 { Fate::Lost } else { Fate::InFlight };
            let paused = [(2, 2), (7, 1), (12, 0)].into_iter().find(|(at_ms, _)| *at_ms == ms);
            paused
                .into_iter()
                .for_each(|(_, node)| trace.add_step(at_ns, Event::FaultStart(Fault::Pause(node))));
        }
        let fact = |node, ms| {
            let step = trace.steps.iter().position(|it| it.at_ns == ms * MILLISECOND_NS).unwrap();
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
    fn a_story_has_its_facts_and_only_earlier_faults_of_their_nodes() {
        let story: Vec<String> = report().story().into_iter().map(|(_, text)| text).collect();
        assert_eq!(story, ["Fact of n0.", "n1 is paused.", "Fact of n1."]);
    }

    #[test]
    fn a_long_run_is_listed_with_its_facts_and_its_last_turns_unless_a_node_is_chosen() {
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
    fn a_listing_folds_repetitions_fits_its_width_and_ends_at_the_last_fact() {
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
