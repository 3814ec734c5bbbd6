//! Anomalies that can be found without a dependency graph, from one or two reads of a single key.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    isolation::Isolation,
    transaction::{Fate, Key, Read, Transactions},
};
use crate::verdict::Violation;

/// Finds the simplest single-key anomaly that `isolation` forbids.
pub(super) fn find_anomaly(
    transactions: &Transactions<'_>,
    isolation: Isolation,
) -> Option<Violation> {
    type Search = fn(&KeyCheck<'_>) -> Option<Violation>;
    let has_lists = transactions.has_lists;
    let is_clean = isolation.forbids_dirty_reads();
    let searches: [(bool, Search); 7] = [
        (has_lists, |check| check.find_duplicate()),
        (is_clean, |check| check.find_aborted_read()),
        (isolation.forbids_internal_anomalies(), |check| check.find_internal_anomaly()),
        (is_clean, |check| check.find_intermediate_read()),
        (isolation.forbids_lost_updates(), |check| check.find_lost_update()),
        (has_lists && is_clean, |check| check.find_incompatible_order()),
        (has_lists && isolation.forbids_internal_anomalies(), |check| {
            check.find_misordered_append()
        }),
    ];
    searches.iter().filter(|(applies, _)| *applies).find_map(|(_, search)| {
        let mut keys = transactions.keys.iter();
        keys.find_map(|(name, key)| search(&KeyCheck { transactions, isolation, name: *name, key }))
    })
}

/// The read that found the longest list.
pub(super) fn longest_read(key: &Key) -> Option<&Read> {
    key.reads.iter().rev().max_by_key(|read| read.found.len())
}

/// Finds a read whose list is not a prefix of the longest list.
pub(super) fn incompatible_read(key: &Key) -> Option<&Read> {
    let longest = longest_read(key)?;
    key.reads.iter().find(|read| !longest.found.starts_with(&read.found))
}

struct KeyCheck<'a> {
    transactions: &'a Transactions<'a>,
    isolation: Isolation,
    name: i64,
    key: &'a Key,
}

impl KeyCheck<'_> {
    /// A violation whose transactions are called T1, T2 and so on.
    fn violation(
        &self,
        rule: &'static str,
        guarantee: &str,
        summary: String,
        involved: &[usize],
    ) -> Violation {
        let guarantee = format!("Under {}, {guarantee}", self.isolation.model.name());
        let evidence =
            involved.iter().zip(1..).map(|(index, number)| (*index, format!("this is T{number}")));
        Violation { rule, guarantee, summary, evidence: evidence.collect(), ..Violation::default() }
    }

    fn describe_read(&self, read: &Read) -> String {
        format!("read key {} as {}", self.name, self.transactions.show(&read.found))
    }

    /// A set of reads that together contain every value read: the longest read, and all reads that are not a prefix of
    /// it.
    fn covering_reads(&self) -> impl Iterator<Item = &Read> {
        let longest = longest_read(self.key);
        let is_covered = move |read: &Read| {
            longest.is_some_and(|longest| longest.found.starts_with(&read.found))
        };
        longest.into_iter().chain(self.key.reads.iter().filter(move |read| !is_covered(read)))
    }

    fn find_duplicate(&self) -> Option<Violation> {
        self.covering_reads().find_map(|read| {
            let mut seen = BTreeSet::new();
            let value = read.found.iter().find(|value| !seen.insert(**value))?;
            let summary =
                format!("{value} was appended once, but T1 {}.", self.describe_read(read));
            let guarantee = "an append must take effect at most once.";
            Some(self.violation("duplicate-elements", guarantee, summary, &[read.transaction]))
        })
    }

    fn find_aborted_read(&self) -> Option<Violation> {
        self.covering_reads().find_map(|read| {
            let is_aborted = |value: &&i64| {
                self.transactions.fates[self.key.writes[value].transaction] == Fate::Aborted
            };
            let value = *read.found.iter().find(is_aborted)?;
            let wrote = self.transactions.describe_write(self.name, value);
            let found = self.describe_read(read);
            let summary = format!("T1 {wrote}, but failed with a definite error. Yet T2 {found}.");
            let guarantee =
                "nobody may see a write of a transaction that failed (an aborted read, G1a).";
            let writer = self.key.writes[&value].transaction;
            Some(self.violation("G1a", guarantee, summary, &[writer, read.transaction]))
        })
    }

    fn find_intermediate_read(&self) -> Option<Violation> {
        self.key.reads.iter().find_map(|read| {
            let value = *read.found.last()?;
            let write = self.key.writes[&value];
            if write.is_last || write.transaction == read.transaction {
                return None;
            }
            let wrote = self.transactions.describe_write(self.name, value);
            let last = self.key.last_writes[&write.transaction];
            let summary = format!(
                "T1 {wrote}, and then {last}. T2 {}, in the middle of T1.",
                self.describe_read(read)
            );
            let guarantee =
                "nobody may see a half-finished transaction (an intermediate read, G1b).";
            Some(self.violation("G1b", guarantee, summary, &[write.transaction, read.transaction]))
        })
    }

    fn find_internal_anomaly(&self) -> Option<Violation> {
        let guarantee = "a read must agree with the earlier steps of its own transaction (internal consistency).";
        let mut previous: Option<&Read> = None;
        self.key.reads.iter().find_map(|read| {
            let earlier =
                previous.replace(read).filter(|earlier| earlier.transaction == read.transaction);
            let conflict = self.internal_conflict(read, earlier)?;
            let summary = format!("T1 {}, although {conflict}.", self.describe_read(read));
            Some(self.violation("internal", guarantee, summary, &[read.transaction]))
        })
    }

    /// Describes how a read contradicts its own transaction, if it does. `earlier` is the transaction's previous read
    /// of the key.
    fn internal_conflict(&self, read: &Read, earlier: Option<&Read>) -> Option<String> {
        let has_lists = self.transactions.has_lists;
        let own = if has_lists { &read.own } else { &read.own[read.own.len().saturating_sub(1)..] };
        let Some(foreign) = read.found.strip_suffix(own) else {
            let verb = if has_lists { "appended" } else { "written" };
            return Some(format!("it had just {verb} {}", self.transactions.show(own)));
        };

        let may_have_written = self.key.last_writes.contains_key(&read.transaction);
        let is_own = |value: &&i64| self.key.writes[value].transaction == read.transaction;
        if may_have_written && let Some(value) = foreign.iter().find(is_own) {
            return Some(format!("it writes {value} only in a later step"));
        }

        // Once the transaction has overwritten a register, its earlier read is irrelevant.
        if !has_lists && !own.is_empty() {
            return None;
        }
        let earlier = earlier?;
        let has_changed = earlier.found.strip_suffix(earlier.own.as_slice()) != Some(foreign);
        has_changed.then(|| {
            format!("it had read {} in an earlier step", self.transactions.show(&earlier.found))
        })
    }

    fn find_lost_update(&self) -> Option<Violation> {
        let mut updates: BTreeMap<&[i64], usize> = BTreeMap::new();
        let is_update =
            |read: &&Read| read.is_first && self.key.last_writes.contains_key(&read.transaction);
        self.key.reads.iter().filter(is_update).find_map(|read| {
            let first = updates.insert(&read.found, read.transaction)?;
            let wrote = |writer| self.transactions.describe_write(self.name, self.key.last_writes[&writer]);
            let summary = format!(
                "Both T1 and T2 {}. Then T1 {}, and T2 {}. Both succeeded, although neither saw the other's write.",
                self.describe_read(read),
                wrote(first),
                wrote(read.transaction)
            );
            let guarantee = "two transactions must not both change the same version of a key (a lost update).";
            Some(self.violation("lost-update", guarantee, summary, &[first, read.transaction]))
        })
    }

    fn find_incompatible_order(&self) -> Option<Violation> {
        let one = longest_read(self.key)?;
        let other = incompatible_read(self.key)?;
        let position = one.found.iter().zip(&other.found).position(|(one, other)| one != other)?;
        let ours = one.found[position];
        let theirs = other.found[position];

        let mut involved = vec![one.transaction, other.transaction];
        involved.dedup();
        let summary = format!(
            "T1 {}, and T{} {}. Item {} is {ours} in one list and {theirs} in the other.",
            self.describe_read(one),
            involved.len(),
            self.describe_read(other),
            position + 1
        );
        let guarantee =
            "a list only grows at its end, so one of any two reads must be a prefix of the other.";
        Some(self.violation("incompatible-order", guarantee, summary, &involved))
    }

    /// Finds a list that contains an append, but not the same transaction's previous append before it.
    fn find_misordered_append(&self) -> Option<Violation> {
        let read = longest_read(self.key)?;
        let mut seen = BTreeSet::new();
        read.found.iter().find_map(|value| {
            seen.insert(*value);
            let write = self.key.writes[value];
            let previous = write.previous.filter(|previous| !seen.contains(previous))?;
            let wrote = self.transactions.describe_write(self.name, previous);
            let summary = format!("T1 {wrote}, and then {value}. But T2 {}.", self.describe_read(read));
            let guarantee = "all appends of a transaction must take effect, in their order (internal consistency).";
            Some(self.violation("internal", guarantee, summary, &[write.transaction, read.transaction]))
        })
    }
}
