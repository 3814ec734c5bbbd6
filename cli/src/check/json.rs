//! The results as JSON.

use ::history_checker::{Consistency, ConsistencyReport, ModelResult, Operation, Outcomes};
use serde_json::{Value, json};

use super::{describe, history_file::RecordedHistory, report};

/// All results as one object.
pub(super) fn results_to_json(recorded: &RecordedHistory, results: &ConsistencyReport) -> Value {
    let models: Vec<Value> = Consistency::ALL
        .into_iter()
        .map(|model| model_to_json(recorded, model, results.result(model)))
        .collect();
    let strongest: Vec<&str> = results.strongest().into_iter().map(Consistency::name).collect();
    let Outcomes { reads, writes, failed, unknown } = recorded.history.outcomes();
    let mut all = json!({
        "operations": recorded.history.operations().len(),
        "outcomes": { "ok": reads + writes, "failed": failed, "unknown": unknown },
        "warning": report::warning(recorded, results),
        "strongest": strongest,
        "models": models,
    });
    if let Some(witness) = &results.counterexample {
        let prefix: Vec<Value> =
            witness.prefix.iter().map(|operation| operation_to_json(recorded, operation)).collect();
        all["stuck"] = operation_to_json(recorded, &witness.unexplained);
        all["prefix"] = Value::from(prefix);
        all["prefix_is_longest"] = Value::from(witness.is_longest);
    }
    all
}

fn model_to_json(recorded: &RecordedHistory, model: Consistency, finding: &ModelResult) -> Value {
    let name = model.name();
    match finding {
        ModelResult::Holds => json!({ "model": name, "finding": "holds" }),
        ModelResult::Unknown(reason) => {
            let reason = report::describe_reason(recorded, reason);
            json!({ "model": name, "finding": "unknown", "reason": reason })
        }
        ModelResult::Violated(evidence) => {
            let operations = recorded.history.operations();
            let places = evidence.operations.iter();
            let witness: Vec<Value> = places
                .map(|index| {
                    let mut value = operation_to_json(recorded, &operations[*index]);
                    value["written_only"] =
                        Value::from(evidence.write_only.binary_search(index).is_ok());
                    value
                })
                .collect();
            json!({
                "model": name,
                "finding": "broken",
                "witness": witness,
                "witness_is_shortest": evidence.is_shortest,
            })
        }
    }
}

fn operation_to_json(recorded: &RecordedHistory, operation: &Operation) -> Value {
    let (invoke_line, response_line) = describe::line_numbers(recorded, operation);
    json!({
        "process": operation.process.0,
        "operation": describe::operation_text(operation),
        "asked_line": invoke_line,
        "answered_line": response_line,
    })
}
