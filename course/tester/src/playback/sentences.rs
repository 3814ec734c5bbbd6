//! A step of a run as a sentence.

use super::timeline::Timeline;
use crate::{
    disk,
    explain::format_body,
    language::Language,
    trace::{Event, Party, SentMessage},
};

/// The most kinds of messages that a sentence lists.
const LISTED_MAX: usize = 3;

pub(super) fn describe_step(timeline: &Timeline, number: usize) -> String {
    let report = &timeline.report;
    let (step, messages) = (&report.trace.steps[number], &report.trace.messages);
    // The disk's replies are planned in the step of their request.
    let is_of_actor = |sent: &&SentMessage| sent.from != Party::Service(disk::NAME);
    let sent: &[&SentMessage] =
        &messages[step.sent.clone()].iter().filter(is_of_actor).collect::<Vec<_>>();
    let handles = |input: &SentMessage| {
        let sends = if sent.is_empty() {
            String::new()
        } else {
            format!(", and sends {}", list_messages(sent))
        };
        format!("{} gets {} from {}{sends}.", input.to, input.text(), input.from)
    };
    match step.event {
        Event::Start(node) => format!("n{node} starts."),
        Event::Turn(_, Some(input)) | Event::Service(input) => handles(&messages[input]),
        Event::Turn(node, None) if sent.is_empty() => format!("n{node} runs, and sends nothing."),
        Event::Turn(node, None) => format!("n{node} sends {}.", list_messages(sent)),
        Event::Crash(node, 0) => format!("n{node} is down."),
        Event::Request(index) => {
            let operation = &report.history[index];
            format!(
                "c{} sends {} to n{}.",
                operation.client + 1,
                format_body(&operation.request),
                operation.node
            )
        }
        Event::Response(index) => {
            let operation = &report.history[index];
            let remark = timeline.remark(index).filter(|remark| !remark.is_empty());
            let remark = remark
                .map(|remark| format!(": {}", remark.trim_end_matches('.')))
                .unwrap_or_default();
            format!(
                "c{} {} from n{}{remark}.",
                operation.client + 1,
                operation.describe_outcome(Language::English),
                operation.node
            )
        }
        Event::Story(ref sentence) => sentence.clone(),
        Event::Action(action) => action.describe_as_fault(Language::English),
        Event::TimeLimit => {
            "The time limit is reached: all faults end, and no more requests begin.".to_owned()
        }
        _ => step.event.describe_fault(Language::English).unwrap_or_default(),
    }
}

/// "`append` to n1, n2; `write_ok` to c3".
fn list_messages(messages: &[&SentMessage]) -> String {
    let groups: Vec<_> = messages.chunk_by(|one, other| one.kind == other.kind).collect();
    let describe = |group: &&[&SentMessage]| {
        let mut receivers: Vec<String> =
            group.iter().filter(|sent| !sent.is_copy).map(|sent| sent.to.to_string()).collect();
        receivers.dedup();
        let receivers = if receivers.len() > 4 {
            format!("{} receivers", receivers.len())
        } else {
            receivers.join(", ")
        };
        format!("{} to {receivers}", group[0].kind)
    };
    let more = if groups.len() > LISTED_MAX { " and more" } else { "" };
    format!("{}{more}", groups.iter().take(LISTED_MAX).map(describe).collect::<Vec<_>>().join("; "))
}
