//! Formats store commands as human-readable text.

use kernel::{Bytes, Wire};
use kv::{Command, Expect, KeyRange, Operation, Transaction};
use raft::print;

use crate::trace::without_padding;

/// For example `key1=17.`, `key1=17.(if 12.)` or `delete(key1)`.
pub(super) fn describe_command(data: &[u8]) -> String {
    let command = Command::from_bytes(Bytes::copy_from_slice(data));
    command.map_or_else(|_| print::command_label(data), |command| describe(&command))
}

fn describe(command: &Command) -> String {
    match command {
        Command::Put { key, value, expect } => {
            format!("{}={}{}", shorten(key), shorten(value), describe_expectation(expect))
        }
        Command::Delete { key, expect } => {
            format!("delete({}){}", shorten(key), describe_expectation(expect))
        }
        Command::Txn(transaction) => describe_transaction(transaction),
        Command::Compact { revision } => format!("compact({revision})"),
        Command::CompactPast { revision } => format!("compact_past({revision})"),
        Command::Ceiling(ceiling) => format!("ceiling({})", ceiling.node.0),
        Command::Grant { lease, seconds } => format!("grant({} {seconds}s)", lease.0),
        Command::Revoke { lease } => format!("revoke({})", lease.0),
        Command::KeepAlive { lease } => format!("keep_alive({})", lease.0),
        Command::KeepAliveMany { leases } => format!("keep_all({})", leases.len()),
        Command::TimeLeft { lease, .. } => format!("time_left({})", lease.0),
        Command::Withdraw { key, created } => format!("withdraw({} of {created})", shorten(key)),
        Command::AsUser { caller, command } => {
            format!("{}: {}", caller.user, describe(command))
        }
        Command::Auth(change) => format!("{change:?}"),
        Command::RaiseAlarm(alarm) => format!("raise({:?} of {})", alarm.kind, alarm.member),
        Command::DisarmAlarm(alarm) => format!("disarm({:?} of {})", alarm.kind, alarm.member),
    }
}

/// For example `[key1=17. delete(key2..) get(key3) if 2]`.
fn describe_transaction(transaction: &Transaction) -> String {
    let describe_operation = |operation: &Operation| match operation {
        Operation::Range(range) => format!("get({})", describe_keys(&range.keys)),
        Operation::Put(put) => format!("{}={}", shorten(&put.key), shorten(&put.value)),
        Operation::Delete(delete) => format!("delete({})", describe_keys(&delete.keys)),
        Operation::Transaction(inner) => describe_transaction(inner),
    };
    let operations: Vec<String> = transaction.success.iter().map(describe_operation).collect();
    let conditions = match transaction.comparisons.len() {
        0 => String::new(),
        count => format!(" if {count}"),
    };
    format!("[{}{conditions}]", operations.join(" "))
}

fn describe_keys(keys: &KeyRange) -> String {
    let rest = if matches!(keys, KeyRange::One(_)) { "" } else { ".." };
    shorten(keys.first()) + rest
}

fn describe_expectation(expect: &Expect) -> String {
    match expect {
        Expect::Any => String::new(),
        Expect::Absent => "(if absent)".into(),
        Expect::Value(value) => format!("(if {})", shorten(value)),
        Expect::Revision(revision) => format!("(if revision {revision})"),
    }
}

/// Bytes as text. A long value is shortened, and its length is added.
fn shorten(bytes: &[u8]) -> String {
    let text = without_padding(&String::from_utf8_lossy(bytes));
    if bytes.len() < 64 { text } else { format!("{text}({} bytes)", bytes.len()) }
}
