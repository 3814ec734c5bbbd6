//! Histories that users pass to `archipel check`.

use std::collections::BTreeMap;

use history_checker::{Event, EventKind, History};
use parsers::history_line::{self, Lines};

/// The history before the first line that is not valid.
fn parse_history(text: &str) -> History {
    let mut lines = Lines::default();
    let mut history = History::default();
    for (time_ns, text) in (0..).zip(text.lines()) {
        let Ok(line) = lines.read(text) else { break };
        let event = Event { time_ns, process: line.process, kind: line.kind };
        if history.push(event).is_err() {
            break;
        }
    }
    history
}

fn format_history(history: &History) -> String {
    let mut invocations = BTreeMap::new();
    let mut text = String::new();
    for event in history.events() {
        if let EventKind::Invoke { op, .. } = &event.kind {
            invocations.insert(event.process, op);
        }
        text += &history_line::text(event, invocations.get(&event.process).copied());
        text.push('\n');
    }
    text
}

pub(super) fn run(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    let history = parse_history(text);
    let again = parse_history(&format_history(&history));
    assert_eq!(
        again.events(),
        history.events(),
        "a formatted history is parsed to the same history"
    );
}
