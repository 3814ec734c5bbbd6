//! A scenario as JSON. Times are seconds from its start.

use std::time::Duration;

use ::chaos::{Operation, Outcome, ScenarioReport, Verdict};
use serde_json::{Value, json};

use super::text;

fn seconds(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e6
}

pub(super) fn of_operation(report: &ScenarioReport, operation: &Operation) -> Value {
    let (outcome, result) = match &operation.outcome {
        Outcome::Done(result) => ("done", Some(result)),
        Outcome::NotDone => ("not-done", None),
        Outcome::Unknown => ("unknown", None),
    };
    json!({
        "began": seconds(operation.began),
        "ended": operation.ended.map(seconds),
        "node": report.nodes[operation.node],
        "client": operation.client,
        "request": operation.request,
        "outcome": outcome,
        "result": result,
        "response": operation.response,
    })
}

pub(super) fn of_scenario(report: &ScenarioReport) -> Value {
    let [done, not_done, unknown] = report.outcomes();
    let faults = report.faults.iter().map(|fault| {
        let nodes: Vec<&String> = fault.nodes.iter().map(|node| &report.nodes[*node]).collect();
        let (began, ended) = (seconds(fault.began), fault.ended.map(seconds));
        json!({ "kind": fault.kind.name(), "nodes": nodes, "began": began, "ended": ended })
    });
    let mut all = json!({
        "name": report.scenario.name(),
        "verdict": text::verdict_name(&report.verdict),
        "seconds": seconds(report.time),
        "requests": { "done": done, "notDone": not_done, "unknown": unknown },
        "faults": faults.collect::<Value>(),
        "notes": report.notes,
    });
    match &report.verdict {
        Verdict::Passed => {}
        Verdict::Undecided(reason) | Verdict::Skipped(reason) => {
            all["reason"] = reason.as_str().into();
        }
        Verdict::Violated(violation) => {
            let evidence = violation
                .evidence
                .iter()
                .map(|index| of_operation(report, &report.operations[*index]));
            all["violation"] = json!({
                "rule": violation.rule,
                "summary": violation.summary,
                "evidence": evidence.collect::<Value>(),
                "story": text::details(report),
            });
        }
    }
    all
}
