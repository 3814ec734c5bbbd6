//! [`Transactions`]: parses a history into the reads and writes of each key.
//!
//! A transaction is identified by its index in the history. The result of a read is always a list, which for a register
//! holds at most one value.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::{
    history::Operation,
    verdict::Violation,
    workloads::{
        WorkloadKind,
        replies::{Status, counted, integer, items, show, status},
    },
};

/// How a transaction ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Committed,
    Aborted,
    Unknown,
}

/// A step that writes or appends a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    pub(super) transaction: usize,
    /// The previous value that the same transaction wrote to this key.
    pub(super) previous: Option<i64>,
    /// True if this is the transaction's last write to the key.
    pub(super) is_last: bool,
}

/// A read in a committed transaction.
#[derive(Clone, Debug)]
pub(super) struct Read {
    pub(super) transaction: usize,
    /// The position of the read in its transaction.
    pub(super) step: usize,
    pub(super) found: Vec<i64>,
    /// The values that the same transaction wrote to the key before this read.
    pub(super) own: Vec<i64>,
    /// True if this read is the transaction's first access to the key.
    pub(super) is_first: bool,
}

/// All reads and writes of one key.
#[derive(Debug, Default)]
pub(super) struct Key {
    /// The writes, keyed by the written value.
    pub(super) writes: BTreeMap<i64, Write>,
    /// For each transaction, the last value that it wrote.
    pub(super) last_writes: BTreeMap<usize, i64>,
    /// The reads, ordered by transaction and step.
    pub(super) reads: Vec<Read>,
}

/// A parsed history. Every value in a read is guaranteed to have a matching write.
pub(super) struct Transactions<'a> {
    pub(super) history: &'a [Operation],
    pub(super) has_lists: bool,
    pub(super) fates: Vec<Fate>,
    /// For each transaction, whether any of its writes was read. If so, it took effect even if it got no reply.
    pub(super) is_seen: Vec<bool>,
    pub(super) keys: BTreeMap<i64, Key>,
    /// The first reply that does not match its request, or that contains a value which nobody wrote. Such reads are
    /// ignored.
    pub(super) misfit: Option<Violation>,
}

impl<'a> Transactions<'a> {
    pub(super) fn parse(workload: WorkloadKind, history: &'a [Operation]) -> Self {
        let has_lists = workload == WorkloadKind::TxnListAppend;
        let mut transactions = Self {
            history,
            has_lists,
            fates: Vec::new(),
            is_seen: vec![false; history.len()],
            keys: BTreeMap::new(),
            misfit: None,
        };

        // All writes are collected first, because a read may see a transaction that began later.
        for index in 0..history.len() {
            transactions.add_writes(index);
        }
        for (index, operation) in history.iter().enumerate() {
            let fate = match status(workload, operation) {
                Status::Ok(body) => {
                    if let Err(misfit) = transactions.add_reads(index, items(&body["txn"])) {
                        transactions.misfit.get_or_insert(*misfit);
                    }
                    Fate::Committed
                }
                Status::Failed => Fate::Aborted,
                Status::Unknown => Fate::Unknown,
            };
            transactions.fates.push(fate);
        }
        transactions
    }

    fn add_writes(&mut self, transaction: usize) {
        for step in items(&self.history[transaction].request["txn"]) {
            let (Some(key), Some(value)) = (step[1].as_i64(), step[2].as_i64()) else { continue };
            let key = self.keys.entry(key).or_default();
            let previous = key.last_writes.insert(transaction, value);
            if let Some(write) = previous.and_then(|previous| key.writes.get_mut(&previous)) {
                write.is_last = false;
            }
            key.writes.insert(value, Write { transaction, previous, is_last: true });
        }
    }

    fn add_reads(&mut self, transaction: usize, replied: &[Value]) -> Result<(), Box<Violation>> {
        let requested = items(&self.history[transaction].request["txn"]);
        if requested.len() != replied.len() {
            let requested = counted(requested.len(), "step");
            let replied = replied.len();
            return Err(wrong_steps(
                transaction,
                format!("The request has {requested}, but the reply has {replied}."),
            ));
        }

        let mut written: BTreeMap<i64, Vec<i64>> = BTreeMap::new();
        for (step, (request, reply)) in requested.iter().zip(replied).enumerate() {
            let is_same =
                |position: usize| integer(&request[position]) == integer(&reply[position]);
            let is_read = request[2].is_null();
            let is_match = items(reply).len() == 3
                && request[0] == reply[0]
                && is_same(1)
                && (is_read || is_same(2));
            if !is_match {
                let summary = format!(
                    "The request contains the step {request}, but the reply contains {} in its place.",
                    show(reply)
                );
                return Err(wrong_steps(transaction, summary));
            }

            let key = request[1].as_i64().unwrap_or_default();
            let is_first = !written.contains_key(&key);
            let own = written.entry(key).or_default();
            own.extend(request[2].as_i64());
            if is_read {
                let found = self.parse_found(transaction, key, &reply[2])?;
                let read = Read { transaction, step, found, own: own.clone(), is_first };
                self.keys.entry(key).or_default().reads.push(read);
            }
        }
        Ok(())
    }

    /// Parses the result of a read, and marks the writers of its values as seen.
    fn parse_found(
        &mut self,
        transaction: usize,
        key: i64,
        found: &Value,
    ) -> Result<Vec<i64>, Box<Violation>> {
        let values = match found {
            Value::Null => &[],
            Value::Array(values) if self.has_lists => values.as_slice(),
            _ if self.has_lists => {
                let summary = format!(
                    "A read of key {key} returned {}, which is not a list or null.",
                    show(found)
                );
                return Err(wrong_steps(transaction, summary));
            }
            value => std::slice::from_ref(value),
        };

        let history = self.history;
        let writes = &self.keys.entry(key).or_default().writes;
        let mut parse = |value: &Value| {
            let value = integer(value)?;
            let write = writes.get(&value)?;
            self.is_seen[write.transaction] = true;
            (history[write.transaction].start < history[transaction].end).then_some(value)
        };
        values
            .iter()
            .map(|value| parse(value).ok_or_else(|| invented_value(transaction, key, value)))
            .collect()
    }

    /// Formats the result of a read as it appears in a reply.
    pub(super) fn show(&self, found: &[i64]) -> String {
        match found {
            [] if !self.has_lists => "null".to_owned(),
            [value] if !self.has_lists => value.to_string(),
            _ => show(&found.into()),
        }
    }

    /// A write in words: "wrote 5 to key 1".
    pub(super) fn describe_write(&self, key: i64, value: i64) -> String {
        format!("{} {value} to key {key}", if self.has_lists { "appended" } else { "wrote" })
    }

    /// The last value that each transaction wrote to the key, in the order of the transactions. Only transactions that
    /// have certainly taken effect are included.
    pub(super) fn certain_writes(&self, key: &Key) -> impl Iterator<Item = i64> {
        let is_certain = |(writer, _): &(&usize, &i64)| {
            self.fates[**writer] == Fate::Committed || self.is_seen[**writer]
        };
        key.last_writes.iter().filter(is_certain).map(|(_, value)| *value)
    }

    /// True if `earlier` was acknowledged before `later` began.
    pub(super) fn precedes(&self, earlier: usize, later: usize) -> bool {
        self.fates[earlier] == Fate::Committed
            && self.history[earlier].end.order < self.history[later].start.order
    }
}

fn wrong_steps(transaction: usize, summary: String) -> Box<Violation> {
    Box::new(Violation {
        rule: "wrong-steps",
        guarantee:
            "A reply must repeat the steps of its request in order, with the result of each read."
                .to_owned(),
        summary,
        evidence: vec![(transaction, String::new())],
        stricter: Some(
            "Maelstrom does not compare the steps of a reply with those of the request.".to_owned(),
        ),
        ..Violation::default()
    })
}

fn invented_value(transaction: usize, key: i64, value: &Value) -> Box<Violation> {
    let hint = if integer(value).is_some_and(|value| value <= 0) {
        " A key without a value reads as null."
    } else {
        ""
    };
    Box::new(Violation {
        rule: "invented-value",
        guarantee: "A read may return only values that a transaction has written to that key."
            .to_owned(),
        summary: format!(
            "A read of key {key} found {}, which nobody had written there.{hint}",
            show(value)
        ),
        evidence: vec![(transaction, String::new())],
        stricter: Some("Maelstrom does not always notice values that nobody wrote.".to_owned()),
        ..Violation::default()
    })
}
