//! What the page draws at a step, as JSON. `simulator/player/page/moment.js` declares its types.

use serde_json::{Value, json};

use super::{sentences::describe_event, timeline::Timeline};
use crate::{
    explain::format_body,
    history::Outcome,
    message::{abbreviate, code},
    trace::{Fate, Party, SentMessage},
};

/// The maximum number of clients that are drawn.
pub(super) const CLIENTS_MAX: usize = 10;
/// The maximum number of messages that are drawn in flight, or listed for one step.
const MESSAGES_MAX: usize = 300;
/// The maximum number of Raft log entries that are drawn for a node.
const ENTRIES_MAX: usize = 12;

/// Converts to microseconds, the unit of time that the page uses.
pub(super) fn to_us(ns: u64) -> f64 {
    ns as f64 / 1_000.0
}

/// The time, importance and description of a step.
pub(super) fn summary(timeline: &Timeline, step: usize) -> Value {
    let event = describe_event(&timeline.report, step, timeline.language);
    let sentences: Vec<&str> =
        [&event].into_iter().chain(timeline.marks.get(&step)).map(String::as_str).collect();
    json!({
        "step": step,
        "event": step,
        "at": to_us(timeline.report.trace.steps[step].at_ns),
        "weight": timeline.importance[step] as u8,
        "says": sentences.join(" "),
    })
}

/// The state of the nodes, clients, links and messages at a step.
pub(super) fn moment(timeline: &Timeline, number: usize) -> Value {
    let report = &timeline.report;
    let steps = &report.trace.steps;
    let messages = &report.trace.messages;
    let step = &steps[number];
    let input = step.event.input();
    let exchanged = |number: usize| {
        let SentMessage { from, to, body, .. } = &messages[number];
        json!({ "from": from.to_string(), "to": to.to_string(), "body": body })
    };
    let first = timeline.landed_ns.partition_point(|ns| *ns <= step.at_ns);
    let flights = (first..step.sent.end).filter_map(|number| flight(timeline, number, step.at_ns));
    let links = timeline.links.at(number).into_iter().flatten();
    let until_ns = steps.get(number + 1).map_or(report.duration_ns, |next| next.at_ns);
    let client_count = timeline.clients.len().min(CLIENTS_MAX);

    let mut moment = summary(timeline, number);
    moment["until"] = json!(to_us(until_ns));
    moment["steps"] = json!(steps.len());
    moment["nodes"] = (0..report.options.node_count).map(|id| node(timeline, id, number)).collect();
    moment["clients"] = (0..client_count).map(|id| client(timeline, id, number)).collect();
    moment["flights"] = flights.take(MESSAGES_MAX).collect();
    moment["links"] = links
        .map(|(from, to, fault)| json!({ "from": from, "to": to, "fault": fault.name() }))
        .collect();
    moment["told"] = json!([]);
    moment["exchanged"] =
        input.into_iter().chain(step.sent.clone()).take(MESSAGES_MAX).map(exchanged).collect();
    moment["stderr"] = json!(step.log);
    moment
}

/// Describes a message if it is in flight between two nodes at `now_ns`.
fn flight(timeline: &Timeline, number: usize, now_ns: u64) -> Option<Value> {
    let message = &timeline.report.trace.messages[number];
    let SentMessage { from: Party::Node(from), to: Party::Node(to), kind, sent_ns, .. } = message
    else {
        return None;
    };
    let fate = match message.fate {
        Fate::Cut => "cut",
        Fate::Lost => "lost",
        _ => "arrives",
    };
    let end_ns = timeline.flight_end_ns(message);
    if end_ns <= now_ns || from == to {
        return None;
    }
    Some(json!({
        "id": number,
        "from": from,
        "to": to,
        "kind": kind,
        "text": message.text(),
        "sent": to_us(*sent_ns),
        "end": to_us(end_ns),
        "fate": fate,
    }))
}

/// The state that a node shows at a step, and its previous state if this step has changed it.
pub(super) fn shown_state(timeline: &Timeline, id: usize, step: usize) -> (Value, Option<Value>) {
    let parse = |shown_at: &Option<usize>| {
        let text = timeline.report.trace.steps[(*shown_at)?].shown.as_ref()?;
        Some(serde_json::from_str(text).unwrap_or_else(|_| json!(text)))
    };
    let mut states = timeline.shown[id].back_from(step);
    let shown_at = states.next().unwrap_or(&None);
    let before_at = states.next().unwrap_or(&None);
    let shown: Value = parse(shown_at).unwrap_or_default();
    let before = (*shown_at == Some(step)).then(|| parse(before_at).unwrap_or_else(|| json!({})));
    (shown, before)
}

fn node(timeline: &Timeline, id: usize, step: usize) -> Value {
    let (shown, before) = shown_state(timeline, id, step);

    // A node that shows a role and a term is drawn as a Raft node.
    let role =
        shown["role"].as_str().filter(|role| ["leader", "candidate", "follower"].contains(role));
    let raft = role.zip(shown["term"].as_u64());
    let log = if raft.is_some() { raft_log(&shown) } else { None };
    let commit = shown["commit"].as_u64().unwrap_or_default();

    json!({
        "id": id,
        "name": Party::Node(id).to_string(),
        "state": timeline.processes[id].at(step).unwrap_or(&"starting"),
        "role": raft.map(|(role, _)| role),
        "term": raft.map(|(_, term)| term),
        "commit": commit,
        "applied": 0,
        "durable": u32::MAX,
        "stands": null,
        "log": log.unwrap_or_default(),
        "lab": { "before": before, "shown": shown },
    })
}

/// The last entries of the `log` that a node shows. The node may show an entry as a bare term, or as an object with a
/// `term`.
fn raft_log(shown: &Value) -> Option<Vec<Value>> {
    let entries = shown["log"].as_array()?;
    let first_index = shown["first_index"].as_u64().unwrap_or(1);
    let entry = |(offset, entry): (usize, &Value)| {
        let text = if entry["op"].is_null() { String::new() } else { abbreviate(&entry["op"], 16) };
        let index = first_index.saturating_add(offset as u64);
        let term = entry.as_u64().or_else(|| entry["term"].as_u64())?;
        Some(json!({ "index": index, "term": term, "text": text }))
    };
    entries.iter().enumerate().skip(entries.len().saturating_sub(ENTRIES_MAX)).map(entry).collect()
}

fn client(timeline: &Timeline, id: usize, step: usize) -> Value {
    let name = Party::Client(id + 1).to_string();
    let Some((index, has_ended)) = timeline.clients[id].at(step) else {
        return json!({ "id": id, "name": name, "wants": null, "asks": null, "told": null, "caption": null });
    };
    let operation = &timeline.report.history[*index];
    let (result, class) = match &operation.outcome {
        Outcome::Reply(_) => ("ok".to_owned(), "done"),
        Outcome::Error { code, .. } => (
            format!("{} {code}", timeline.language.choose(["error", "erreur"])),
            if code::is_definite(*code) { "refused" } else { "unknown" },
        ),
        Outcome::Timeout => {
            (timeline.language.choose(["timeout", "sans réponse"]).to_owned(), "unknown")
        }
    };

    let request = format_body(&operation.request);
    let outcome = operation.describe_outcome(timeline.language);
    json!({
        "id": id,
        "name": name,
        "wants": (!has_ended).then_some(&request),
        "asks": operation.node,
        "told": has_ended.then(|| json!({ "text": format!("{request}: {name} {outcome}"), "outcome": class })),
        "caption": { "call": operation.kind(), "result": if *has_ended { result.as_str() } else { "…" } },
    })
}
