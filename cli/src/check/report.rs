//! The results as text.

use std::collections::BTreeSet;

use ::history_checker::{
    Consistency, ConsistencyReport, Evidence, ModelResult, OpEnd, OpInput, Outcomes,
    UndecidedReason,
};
use command::table::Table;

use super::{describe, history_file::RecordedHistory};

/// The maximum number of operations listed.
const OPERATIONS_MAX: usize = 10;

/// Prints whether the history satisfies the requested model and whether it is linearizable, then the operation that
/// cannot be explained, and the results for all models.
pub(super) fn print(
    recorded: &RecordedHistory,
    results: &ConsistencyReport,
    requested: Consistency,
) {
    if requested != Consistency::Linearizable {
        let verb = match results.result(requested) {
            ModelResult::Holds => "satisfies",
            ModelResult::Violated(_) => "violates",
            ModelResult::Unknown(_) => "may or may not satisfy",
        };
        println!("{} {verb} the model {}.\n", recorded.name, requested.name());
    }
    println!("{}", verdict(recorded, results));
    let Outcomes { reads, writes, failed, unknown } = recorded.history.outcomes();
    if failed + unknown > 0 {
        println!("Outcomes: {} ok, {failed} failed, {unknown} unknown.", reads + writes);
    }
    if let Some(warning) = warning(recorded, results) {
        println!("Warning: {warning}");
    }
    print_witness(recorded, results);
    println!();
    let mut table = Table::new(&["MODEL", "RESULT", "EVIDENCE"]);
    for model in Consistency::ALL {
        let (finding, evidence) = describe_result(recorded, results.result(model));
        table.add_row(vec![model.name().to_owned(), finding.to_owned(), evidence]);
    }
    table.print();
    println!("\n{}", strongest(results));
    for model in Consistency::ALL.into_iter().skip(1) {
        if let ModelResult::Violated(evidence) = results.result(model) {
            print_evidence(recorded, model, evidence);
        }
    }
}

/// Tells in a sentence whether the history is linearizable.
pub(super) fn verdict(recorded: &RecordedHistory, results: &ConsistencyReport) -> String {
    let operations = recorded.history.operations();
    let keys: BTreeSet<&[u8]> =
        operations.iter().map(|operation| operation.input.key.as_slice()).collect();
    let is = match results.result(Consistency::Linearizable) {
        ModelResult::Holds => "is linearizable".to_owned(),
        ModelResult::Violated(_) => "is not linearizable".to_owned(),
        ModelResult::Unknown(reason) => {
            format!("may or may not be linearizable: {}", describe_reason(recorded, reason))
        }
    };
    let operations = count_noun(operations.len(), "operation");
    let keys = count_noun(keys.len(), "key");
    format!("{} {is} ({operations} on {keys}).", recorded.name)
}

/// A warning if the history contains no violation but proves little, with the reason.
pub(super) fn warning(
    recorded: &RecordedHistory,
    results: &ConsistencyReport,
) -> Option<&'static str> {
    let Outcomes { reads, writes, failed, unknown } = recorded.history.outcomes();
    let compares = recorded.history.operations().iter().any(|operation| {
        matches!(operation.end, OpEnd::Ok(..)) && !matches!(operation.input.op, OpInput::Write(_))
    });
    if results.assumes_convergence {
        Some(
            "the last reads of a key differ. Eventual consistency holds only if a change of unknown outcome was still \
             spreading, and this history cannot show whether it was.",
        )
    } else if *results.result(Consistency::Linearizable) != ModelResult::Holds {
        None
    } else if reads + writes == 0 {
        Some("no operation has succeeded, so this says nothing about the store.")
    } else if !compares {
        Some("no read has succeeded, so a lost write would go unnoticed.")
    } else if failed + unknown > 9 * (reads + writes) {
        Some(
            "fewer than one in ten operations have succeeded, so this says little about the store.",
        )
    } else {
        None
    }
}

/// Names the strongest models that the history satisfies.
pub(super) fn strongest(results: &ConsistencyReport) -> String {
    let names: Vec<&str> = results.strongest().into_iter().map(Consistency::name).collect();
    if names.is_empty() {
        return String::from("None of these models is known to hold.");
    }
    let noun = if names.len() == 1 { "model that holds" } else { "models that hold" };
    format!("The strongest {noun}: {}.", names.join(", "))
}

/// The result for a model, and the evidence for it.
pub(super) fn describe_result(
    recorded: &RecordedHistory,
    finding: &ModelResult,
) -> (&'static str, String) {
    match finding {
        ModelResult::Holds => ("holds", String::new()),
        ModelResult::Unknown(reason) => ("unknown", describe_reason(recorded, reason)),
        ModelResult::Violated(evidence) => {
            let line_numbers: Vec<String> = evidence
                .operations
                .iter()
                .map(|index| recorded.history.operations()[*index].invoked)
                .map(|invoked| recorded.lines[invoked].to_string())
                .take(OPERATIONS_MAX)
                .collect();
            let more = if evidence.operations.len() > OPERATIONS_MAX { ", …" } else { "" };
            let operations = count_noun(evidence.operations.len(), "operation");
            (
                "broken",
                format!(
                    "{operations}{}, from lines {}{more}",
                    minimality_note(evidence),
                    line_numbers.join(", ")
                ),
            )
        }
    }
}

fn print_witness(recorded: &RecordedHistory, results: &ConsistencyReport) {
    let Some(witness) = &results.counterexample else {
        return;
    };
    let length = witness.prefix.len();
    let article = if witness.is_longest { "The longest" } else { "A" };
    println!(
        "\n{article} linearizable prefix for {} has {}, in this order:",
        describe::key(&witness.key),
        count_noun(length, "operation")
    );
    if length > OPERATIONS_MAX {
        println!("  … {} before", count_noun(length - OPERATIONS_MAX, "operation"));
    }
    for operation in &witness.prefix[length.saturating_sub(OPERATIONS_MAX)..] {
        println!("  {}", describe::operation_with_lines(recorded, operation));
    }
    println!(
        "No valid order includes this operation:\n  {}",
        describe::operation_with_lines(recorded, &witness.unexplained)
    );
}

fn print_evidence(recorded: &RecordedHistory, model: Consistency, evidence: &Evidence) {
    println!("\nThese operations alone violate the model {}:", model.name());
    for line in describe::evidence(recorded, evidence, OPERATIONS_MAX) {
        println!("  {line}");
    }
    if evidence.operations.len() > OPERATIONS_MAX {
        println!("  … {} more", evidence.operations.len() - OPERATIONS_MAX);
    }
}

/// Describes why a result is unknown.
pub(super) fn describe_reason(recorded: &RecordedHistory, reason: &UndecidedReason) -> String {
    match reason {
        UndecidedReason::Ambiguous { operation: place } => {
            let operation = &recorded.history.operations()[*place];
            let line = recorded.lines[operation.invoked];
            format!("{reason} (line {line}); this check needs unique values")
        }
        UndecidedReason::UnknownChange { operation: place } => {
            let operation = &recorded.history.operations()[*place];
            format!("{reason} (line {})", recorded.lines[operation.invoked])
        }
        _ => reason.to_string(),
    }
}

/// Tells whether the evidence is proven to be minimal.
pub(super) const fn minimality_note(evidence: &Evidence) -> &'static str {
    if evidence.is_shortest { " (proven to be minimal)" } else { "" }
}

/// A number with its noun.
pub(super) fn count_noun(number: usize, noun: &str) -> String {
    if number == 1 { format!("1 {noun}") } else { format!("{number} {noun}s") }
}
