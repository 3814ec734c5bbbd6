//! A scenario as JSON. Times are seconds from its start.

use std::time::Duration;

use ::chaos::{
    Effect, LeaderFault, Loss, LossKind, NodeOutcomes, Omissions, Operation, Outcome,
    ScenarioReport, ScenarioVerdict,
};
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

fn of_leader_fault(report: &ScenarioReport, fault: &LeaderFault) -> Value {
    let (effect, successor, after) = match fault.effect {
        Effect::Takeover { successor, after } => ("takeover", successor, Some(after)),
        Effect::Unaffected => ("unaffected", None, None),
        Effect::NoTakeover => ("no-takeover", None, None),
        Effect::Bypassed => ("bypassed", None, None),
        Effect::Interrupted => ("interrupted", None, None),
    };
    json!({
        "kind": fault.kind.name(),
        "node": report.nodes[fault.node],
        "isGuess": fault.is_guess,
        "began": seconds(fault.began),
        "ended": fault.ended.map(seconds),
        "effect": effect,
        "successor": successor.map(|node| &report.nodes[node]),
        "after": after.map(seconds),
    })
}

fn of_loss(node: &str, loss: &Loss) -> Value {
    let kind = match loss.kind {
        LossKind::Writes => "unflushed-write",
        LossKind::TornWrite => "torn-write",
        LossKind::Name => "unflushed-folder",
    };
    json!({
        "kind": kind,
        "node": node,
        "file": loss.file.to_string_lossy(),
        "bytes": loss.bytes,
        "isEmptied": loss.is_emptied,
        "flushed": loss.flushed.map(seconds),
        "unfinishedFlush": loss.unfinished_flush.map(seconds),
    })
}

pub(super) fn of_omissions(omissions: &Omissions) -> Value {
    let faults = omissions.faults.iter();
    faults.map(|fault| json!({ "kind": fault.kind.name(), "reason": fault.reason })).collect()
}

pub(super) fn of_scenario(report: &ScenarioReport) -> Value {
    let [done, not_done, unknown] = report.outcomes();
    let faults = report.faults.iter().map(|fault| {
        let nodes: Vec<&String> = fault.nodes.iter().map(|node| &report.nodes[*node]).collect();
        let began = seconds(fault.began);
        let ended = fault.ended.map(seconds);
        let losses: Value =
            fault.losses.iter().map(|(node, loss)| of_loss(&report.nodes[*node], loss)).collect();
        json!({
            "kind": fault.kind.name(),
            "nodes": nodes,
            "began": began,
            "ended": ended,
            "hasEffect": fault.has_effect,
            "losses": losses,
        })
    });
    let nodes = report.nodes.iter().enumerate().map(|(node, name)| {
        let NodeOutcomes { done, not_done, unknown, redirected } = report.outcomes_at(node);
        json!({ "name": name, "done": done, "notDone": not_done, "unknown": unknown, "redirected": redirected })
    });
    let mut all = json!({
        "name": report.scenario.name(),
        "verdict": text::verdict_name(&report.verdict),
        "seconds": seconds(report.time),
        "requests": { "done": done, "notDone": not_done, "unknown": unknown },
        "tested": report.tested(),
        "nodes": nodes.collect::<Value>(),
        "faults": faults.collect::<Value>(),
        "leaderFaults": report.leader_faults.iter().map(|fault| of_leader_fault(report, fault)).collect::<Value>(),
        "notes": report.notes,
    });
    match &report.verdict {
        ScenarioVerdict::Passed => {}
        ScenarioVerdict::Undecided(reason) | ScenarioVerdict::Skipped(reason) => {
            all["reason"] = reason.as_str().into();
        }
        ScenarioVerdict::Violated(violation) => {
            let evidence = violation
                .evidence
                .iter()
                .map(|index| of_operation(report, &report.operations[*index]));
            all["violation"] = json!({
                "rule": violation.rule.name(),
                "summary": violation.summary,
                "evidence": evidence.collect::<Value>(),
                "story": text::details(report),
            });
        }
    }
    all
}
