//! Names a cycle of dependencies as Elle does, and explains each of its edges in a sentence.

use super::{
    cycles::Cycle,
    dependencies::{Dependency, Kind},
    transaction::Transactions,
    write_order::Contradiction,
};
use crate::{options::ConsistencyModel, verdict::Violation};

/// Elle's names for each class of cycle: plain, with a session edge, and with a real-time edge.
const RULES: [[&str; 3]; 5] = [
    ["G0", "G0-process", "G0-realtime"],
    ["G1c", "G1c-process", "G1c-realtime"],
    ["G-single", "G-single-process", "G-single-realtime"],
    ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    ["G2", "G2-process", "G2-realtime"],
];

/// The maximum number of transactions that are listed for a contradiction.
const EVIDENCE_MAX: usize = 12;
const UNORDERED_WRITES: &str =
    "Maelstrom can miss this, because it orders two writes only if a read shows which came first.";

/// Describes a cycle as a violation. The transactions are named T1, T2 and so on, starting with the earliest.
pub(super) fn explain_cycle(
    transactions: &Transactions<'_>,
    cycle: &Cycle<'_>,
    model: ConsistencyModel,
) -> Violation {
    let mut cycle = cycle.clone();
    let first = (0..cycle.len()).min_by_key(|position| cycle[*position].from).unwrap_or_default();
    cycle.rotate_left(first);
    let mut names = Names(cycle.iter().map(|edge| edge.from).collect());
    let mut sentences: Vec<String> = Vec::new();
    for edge in &cycle {
        let from = names.of(edge.from);
        let to = names.of(edge.to);
        let reason = describe(transactions, edge, &mut names);
        sentences.push(format!("{from} must come before {to}, because {reason}."));
    }

    let (rule, meaning) = classify(&cycle);
    let relies_on_real_time =
        cycle.iter().any(|edge| edge.reason.is_some_and(|reason| reason.earlier_writer.is_some()));
    let stricter = if relies_on_real_time {
        Some(
            "Maelstrom can miss this cycle, because it does not infer the order of writes from real time.",
        )
    } else {
        relies_on_atomicity(&cycle).then_some(UNORDERED_WRITES)
    };
    Violation {
        rule,
        guarantee: format!("Under {}, {}", model.name(), guarantee(model)),
        summary: format!(
            "{} No order satisfies this cycle ({rule}): {meaning}.",
            sentences.join(" ")
        ),
        evidence: names.evidence(),
        stricter: stricter.map(str::to_owned),
        ..Violation::default()
    }
}

/// The violation of a history in which every order of some writes leads to a cycle.
pub(super) fn explain_contradiction(
    contradiction: &Contradiction,
    model: ConsistencyModel,
) -> Violation {
    let mut names = Names(Vec::new());
    let count = contradiction.involved.len();
    let mut summary = format!("No order of {count} transactions explains what they have read.");
    if let Some((key, mut writers)) = contradiction.writers {
        writers.sort_unstable();
        let [one, other] = writers.map(|writer| names.of(writer));
        summary += &format!(
            " Both {one} and {other} wrote key {key}. Whichever did so first, some transaction has missed a write that \
             should come before it."
        );
    }
    for transaction in contradiction.involved.iter().take(EVIDENCE_MAX) {
        names.of(*transaction);
    }
    Violation {
        rule: "no-write-order",
        guarantee: format!("Under {}, {}", model.name(), guarantee(model)),
        summary,
        evidence: names.evidence(),
        stricter: Some(UNORDERED_WRITES.to_owned()),
        ..Violation::default()
    }
}

fn relies_on_atomicity(cycle: &Cycle<'_>) -> bool {
    cycle.iter().any(|edge| edge.reason.is_some_and(|reason| reason.seen.is_some()))
}

/// Assigns the names T1, T2 and so on to transactions, in the order in which they are first mentioned.
struct Names(Vec<usize>);

impl Names {
    fn of(&mut self, transaction: usize) -> String {
        let position =
            self.0.iter().position(|named| *named == transaction).unwrap_or(self.0.len());
        if position == self.0.len() {
            self.0.push(transaction);
        }
        format!("T{}", position + 1)
    }

    fn evidence(&self) -> Vec<(usize, String)> {
        self.0
            .iter()
            .zip(1..)
            .map(|(index, number)| (*index, format!("this is T{number}")))
            .collect()
    }
}

/// Returns the rule name for a cycle, and a plain description of the anomaly.
fn classify(cycle: &Cycle<'_>) -> (&'static str, &'static str) {
    let count = |kind| cycle.iter().filter(|edge| edge.kind == kind).count();
    if count(Kind::ReadWrite) == 0 && relies_on_atomicity(cycle) {
        return ("fractured-read", "a transaction saw only some of the writes of another one");
    }
    let is_anti = |position: usize| cycle[position % cycle.len()].kind == Kind::ReadWrite;
    let has_adjacent = (0..cycle.len()).any(|position| is_anti(position) && is_anti(position + 1));
    let order = if count(Kind::RealTime) > 0 { 2 } else { count(Kind::Session).min(1) };
    let (class, meaning) = match (count(Kind::ReadWrite), count(Kind::WriteRead)) {
        (0, 0) if order > 0 => {
            (0, "writes took effect in a different order from the order in which they were sent")
        }
        (0, 0) => (0, "the writes of transactions are interleaved"),
        (0, _) => (1, "a transaction saw a write that should come after it"),
        (1, _) if order > 0 => (2, "a read is stale"),
        (1, _) => (2, "a transaction missed a write that should come before it"),
        _ if has_adjacent => (4, "transactions missed each other's writes (write skew)"),
        _ => (3, "transactions saw the same writes in different orders"),
    };
    (RULES[class][order], meaning)
}

const fn guarantee(model: ConsistencyModel) -> &'static str {
    match model {
        ConsistencyModel::ReadUncommitted => {
            "all keys must order the writes of transactions in the same way."
        }
        ConsistencyModel::ReadCommitted | ConsistencyModel::CursorStability => {
            "a transaction may read and overwrite only what transactions before it have written."
        }
        ConsistencyModel::MonotonicAtomicView => {
            "a transaction may see only earlier transactions, and once it has seen one write of a transaction, it \
             must see all of that transaction's writes."
        }
        ConsistencyModel::ReadAtomic => {
            "a transaction may see only earlier transactions, and must see either all or none of the writes of each."
        }
        ConsistencyModel::SnapshotIsolation => {
            "each transaction must read one snapshot of all keys."
        }
        ConsistencyModel::StrongSessionSnapshotIsolation => {
            "each transaction must read one snapshot of all keys, which includes all earlier transactions of its \
             client."
        }
        ConsistencyModel::StrongSnapshotIsolation => {
            "each transaction must read one snapshot of all keys, which includes all transactions that ended before \
             it began."
        }
        ConsistencyModel::Serializable => "transactions must seem to run one after the other.",
        ConsistencyModel::StrongSessionSerializable => {
            "transactions must seem to run one after the other, and each client's transactions in the order in which \
             they were sent."
        }
        ConsistencyModel::StrictSerializable => {
            "transactions must seem to run one after the other, each at a moment between its start and its reply."
        }
    }
}

/// The reason for a dependency, as a clause that follows "because".
fn describe(transactions: &Transactions<'_>, edge: &Dependency<'_>, names: &mut Names) -> String {
    let from = names.of(edge.from);
    let to = names.of(edge.to);
    let Some(reason) = edge.reason else {
        return match edge.kind {
            Kind::Session => format!("the same client sent {to} after {from} had ended"),
            _ => format!("{from} had ended before {to} began"),
        };
    };

    let key = reason.key;
    let value = reason.value;
    let wrote = transactions.describe_write(key, value);
    let found = transactions.show(&reason.read.found);
    if let Some((seen_key, seen_value)) = reason.seen {
        let reader = names.of(reason.read.transaction);
        return format!(
            "{reader} saw the value {seen_value} that {from} wrote to key {seen_key}, but read key {key} as {found}, \
             written by {to}. That write must therefore have replaced the value {value} that {from} wrote there"
        );
    }
    match (edge.kind, reason.later_value, reason.earlier_writer) {
        (Kind::WriteRead, ..) => format!("{from} {wrote}, and {to} read that"),
        (_, Some(later), _) if !transactions.has_lists => {
            format!("{from} {wrote}, and {to} read that and replaced it by {later}")
        }
        (_, Some(later), _) => {
            let reader = names.of(reason.read.transaction);
            let order = if reason.read.found.contains(&later) { "before" } else { "but not yet" };
            format!(
                "{from} {wrote}, {to} appended {later}, and {reader} found {value} {order} {later}"
            )
        }
        (_, _, Some(writer)) => {
            let writer = names.of(writer);
            format!("{from} read {found}, which {writer} had written before {to} began and {wrote}")
        }
        _ if transactions.has_lists => {
            format!("{from} read key {key} as {found}, without the {value} that {to} appended")
        }
        _ => format!("{from} read key {key} as {found}, which {to} replaced by {value}"),
    }
}
