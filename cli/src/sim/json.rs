//! The results as JSON.
//!
//! Programs that were written for earlier versions read `counters`, `findings`, `finding`, `computers` and `mishaps`.
//! These fields repeat `stats`, `failures`, `failure`, `nodes` and `faults`.

use std::convert::identity;

use clusters::{FinishedRun, RunSize, Search, SearchTotals, former_counter_name};
use engine::Tally;
use serde_json::{Map, Value, json};

use super::{command, failure::ReportedFailure, summary};

/// The results of a search as one object.
pub(super) fn search(
    search: &Search,
    totals: &SearchTotals,
    reported: &[ReportedFailure],
) -> Value {
    let failures: Vec<Value> = reported.iter().map(failure).collect();
    json!({
        "system": search.common.system.name(),
        "first": search.first_seed,
        "seeds": totals.seeds,
        "jobs": search.jobs,
        "elapsed_ms": u64::try_from(totals.elapsed.as_millis()).unwrap_or(u64::MAX),
        "virtual_ms": totals.counters.virtual_ms,
        "faults": summary::faults(&totals.counters),
        "undecided": totals.undecided_histories,
        "stats": counters(totals.all_counters(), identity),
        "failures": failures,
        "counters": counters(totals.all_counters(), former_counter_name),
        "findings": failures,
    })
}

/// The result of one seed as one object.
pub(super) fn seed(finished: &FinishedRun, reported: Option<&ReportedFailure>) -> Value {
    json!({
        "system": finished.scenario.system.name(),
        "seed": finished.scenario.seed,
        "hash": format!("{:016x}", finished.outcome.hash),
        "virtual_ms": finished.outcome.counters.virtual_ms,
        "stats": counters(finished.outcome.all_counters(), identity),
        "failure": reported.map(failure),
        "counters": counters(finished.outcome.all_counters(), former_counter_name),
        "finding": reported.map(failure),
    })
}

fn failure(reported: &ReportedFailure) -> Value {
    let FinishedRun { scenario, outcome } = &reported.finished;
    let mut value = json!({
        "seed": scenario.seed,
        "kind": reported.kind().name(),
        "what": reported.found().description,
        "run": command(scenario),
        "size": size(RunSize::of(scenario, outcome)),
        "files": reported.files,
        "bug": reported.bug,
    });
    if let Some(shrunk) = &reported.shrunk {
        value["smaller"] = json!({
            "run": command(&shrunk.scenario),
            "size": size(RunSize::of(&shrunk.scenario, &shrunk.outcome)),
            "tries": shrunk.tries,
            "is_done": shrunk.is_minimal,
        });
    }
    value
}

fn size(size: RunSize) -> Value {
    json!({
        "nodes": size.computers,
        "faults": size.faults,
        "computers": size.computers,
        "clients": size.clients,
        "mishaps": size.faults,
        "operations": size.operations,
        "events": size.events,
        "virtual_ms": size.virtual_ms,
    })
}

fn counters(exercised: Tally, key: fn(&'static str) -> &'static str) -> Value {
    let named = exercised.into_iter().map(|(name, count)| (key(name).to_owned(), count.into()));
    Value::Object(named.collect::<Map<String, Value>>())
}
