//! [`History`]: every entry that a leader has sent. An index and a term identify an entry and all before it (§5.3).

use std::collections::BTreeMap;

use serde_json::Value;

use crate::shared::raft::messages::LogEnd;

/// Each entry as JSON, with the term and index of its predecessor.
#[derive(Default)]
pub(super) struct History(BTreeMap<LogEnd, (LogEnd, Value)>);

impl History {
    /// Adds consecutive entries that follow `previous`.
    pub(super) fn add(&mut self, mut previous: LogEnd, entries: &[Value]) {
        for entry in entries {
            let term = entry["term"].as_u64().unwrap_or_default();
            let place = LogEnd { term, index: previous.index + 1 };
            self.0.entry(place).or_insert_with(|| (previous, entry.clone()));
            previous = place;
        }
    }

    /// The log that ends with this entry, if there is one.
    pub(super) fn log_through(&self, mut end: LogEnd) -> Option<Vec<&Value>> {
        let mut log = Vec::new();
        while end != LogEnd::default() {
            let (previous, entry) = self.0.get(&end)?;
            log.push(entry);
            end = *previous;
        }
        log.reverse();
        Some(log)
    }
}

/// The entry that two fields of a message name.
pub(super) fn place_in(body: &Value, index: &str, term: &str) -> Option<LogEnd> {
    Some(LogEnd { term: body[term].as_u64()?, index: body[index].as_u64()?.try_into().ok()? })
}
