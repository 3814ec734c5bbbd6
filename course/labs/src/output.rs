//! What a program has printed during a check, for the tab "Output" of the book's editor.
//!
//! Each scene or run in which it has printed has a list of turns. A turn has `atMs`, its `node`, its `cause` (`start`,
//! `message`, `timer`, or `stop` for the turn in which the program crashed or hung), the `from` and `label` of a
//! message, and the `lines`. `omittedBefore` counts the lines that are left out before it.

use node_tester::{
    MILLISECOND_NS,
    explain::format_body,
    message::node_name,
    report::{Failure, Report},
    scenes::{Event, Outcome, Stop},
    trace,
    traceback::Activity,
    turn::Misbehaviour,
};
use serde_json::{Value, json};

use crate::Grade;

/// A long output keeps its first lines and its last ones, which are nearest to a failure.
const FIRST_LINES: usize = 50;
const LAST_LINES: usize = 150;
const LINE_CHARACTERS_MAX: usize = 500;

/// Why a node has run.
#[derive(Clone, Debug)]
enum Cause {
    Start,
    Message { from: String, label: String },
    Timer,
    Stop,
}

#[derive(Clone, Debug)]
struct Turn<'a> {
    at_ns: u64,
    node: usize,
    cause: Cause,
    lines: Vec<&'a str>,
}

impl Grade {
    /// The output of each scene, and of the run that the player shows.
    pub(crate) fn output(&self) -> Value {
        let scenes = self
            .scenes
            .iter()
            .map(|(scene, outcome)| (json!({ "scene": scene.name }), turns_of_scene(outcome)));
        let run =
            self.report.iter().map(|report| (json!({ "seed": report.seed }), turns_of_run(report)));
        let mut places = Vec::new();
        for (mut place, turns) in scenes.chain(run) {
            let line_count: usize = turns.iter().map(|turn| turn.lines.len()).sum();
            if line_count > 0 {
                place["lineCount"] = line_count.into();
                place["turns"] = shorten(&turns, line_count).into();
                places.push(place);
            }
        }
        places.into()
    }
}

fn turns_of_scene(outcome: &Outcome) -> Vec<Turn<'_>> {
    let mut turns: Vec<Turn<'_>> = Vec::new();
    let mut node = 0;
    for (at_ns, event) in &outcome.transcript {
        let cause = match event {
            Event::Started(index) => {
                node = *index;
                Some(Cause::Start)
            }
            Event::Received(message) => Some(Cause::Message {
                from: message.src.clone(),
                label: format_body(&message.body),
            }),
            Event::Logged(_) if turns.last().is_none_or(|turn| turn.at_ns != *at_ns) => {
                Some(Cause::Timer)
            }
            _ => None,
        };
        if let Some(cause) = cause {
            turns.push(Turn { at_ns: *at_ns, node, cause, lines: Vec::new() });
        }
        if let (Event::Logged(line), Some(turn)) = (event, turns.last_mut()) {
            turn.lines.push(line);
        }
    }
    if let Some(Stop::Misbehaviour(misbehaviour)) = &outcome.stop {
        let at_ns = outcome.transcript.last().map_or(0, |(at_ns, _)| *at_ns);
        let lines = last_words(&turns, node, misbehaviour);
        turns.push(Turn { at_ns, node, cause: Cause::Stop, lines });
    }
    turns
}

fn turns_of_run(report: &Report) -> Vec<Turn<'_>> {
    let mut turns = Vec::new();
    for step in report.trace.steps.iter().filter(|step| !step.log.is_empty()) {
        let (node, cause) = match step.event {
            trace::Event::Start(node) => (node, Cause::Start),
            trace::Event::Turn(node, None) => (node, Cause::Timer),
            trace::Event::Turn(node, Some(input)) => {
                let message = &report.trace.messages[input];
                (node, Cause::Message { from: message.from.to_string(), label: message.text() })
            }
            _ => continue,
        };
        let lines = step.log.iter().map(String::as_str).collect();
        turns.push(Turn { at_ns: step.at_ns, node, cause, lines });
    }
    if let Some(Failure::Misbehaviour(misbehaviour)) = &report.failure {
        let node = misbehaviour.node;
        let lines = last_words(&turns, node, misbehaviour);
        turns.push(Turn { at_ns: report.duration_ns, node, cause: Cause::Stop, lines });
    }
    turns
}

/// The lines of a turn that never ended. The end of a node's log may begin with lines of earlier turns.
fn last_words<'a>(turns: &[Turn<'_>], node: usize, misbehaviour: &'a Misbehaviour) -> Vec<&'a str> {
    let log = match &misbehaviour.traceback {
        Some(traceback) if traceback.activity != Activity::Unknown => {
            return traceback.log.iter().map(String::as_str).collect();
        }
        Some(traceback) => &traceback.log,
        None => &misbehaviour.log_end,
    };
    let log: Vec<&str> = log.iter().map(String::as_str).collect();
    let own = turns.iter().filter(|turn| turn.node == node);
    let earlier: Vec<&str> = own.flat_map(|turn| &turn.lines).copied().collect();
    let repeated = (0..=log.len()).rfind(|count| earlier.ends_with(&log[..*count]));
    log[repeated.unwrap_or_default()..].to_vec()
}

/// The turns as JSON, without the middle of a long output.
fn shorten(turns: &[Turn<'_>], line_count: usize) -> Vec<Value> {
    let omitted = FIRST_LINES..line_count.saturating_sub(LAST_LINES).max(FIRST_LINES);
    let mut shortened = Vec::new();
    let mut first = 0;
    for turn in turns {
        let index_of = |number: usize| number.saturating_sub(first).min(turn.lines.len());
        let head = &turn.lines[..index_of(omitted.start)];
        let tail = &turn.lines[index_of(omitted.end)..];
        if omitted.is_empty() {
            shortened.extend(turn.to_json(&turn.lines, 0));
        } else {
            let omitted_before = if first <= omitted.end { omitted.len() } else { 0 };
            shortened.extend(turn.to_json(head, 0));
            shortened.extend(turn.to_json(tail, omitted_before));
        }
        first += turn.lines.len();
    }
    shortened
}

impl Turn<'_> {
    /// This turn with some of its lines; `None` without any.
    fn to_json(&self, lines: &[&str], omitted_before: usize) -> Option<Value> {
        if lines.is_empty() {
            return None;
        }
        let mut turn = match &self.cause {
            Cause::Start => json!({ "cause": "start" }),
            Cause::Message { from, label } => {
                json!({ "cause": "message", "from": from, "label": label })
            }
            Cause::Timer => json!({ "cause": "timer" }),
            Cause::Stop => json!({ "cause": "stop" }),
        };
        let cut = |line: &&str| match line.char_indices().nth(LINE_CHARACTERS_MAX) {
            Some((end, _)) => format!("{}…", &line[..end]),
            None => (*line).to_owned(),
        };
        turn["atMs"] = (self.at_ns / MILLISECOND_NS).into();
        turn["node"] = node_name(self.node).into();
        turn["lines"] = lines.iter().map(cut).collect();
        turn["omittedBefore"] = omitted_before.into();
        Some(turn)
    }
}

#[cfg(test)]
mod tests {
    use super::{Cause, Turn, shorten};

    #[test]
    fn a_long_output_keeps_both_ends_and_counts_its_middle_once() {
        let numbers: Vec<String> = (0..1000).map(|number| number.to_string()).collect();
        let lines: Vec<&str> = numbers.iter().map(String::as_str).collect();
        for lines_per_turn in [1, 7, 50, 1000] {
            let turn = |lines: &[_]| Turn {
                at_ns: 0,
                node: 0,
                cause: Cause::Timer,
                lines: lines.to_vec(),
            };
            let turns: Vec<Turn<'_>> = lines.chunks(lines_per_turn).map(turn).collect();
            let shortened = shorten(&turns, lines.len());
            let kept = shortened.iter().flat_map(|turn| turn["lines"].as_array().unwrap());
            assert!(kept.eq(lines[..50].iter().chain(&lines[850..])));
            let gaps: Vec<_> = shortened.iter().filter(|turn| turn["omittedBefore"] != 0).collect();
            assert_eq!(gaps.len(), 1);
            assert_eq!(gaps[0]["omittedBefore"], 800);
            assert_eq!(gaps[0]["lines"][0], "850");
        }
    }
}
