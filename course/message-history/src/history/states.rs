//! Records the changes of a node's state, and attributes each change to the message that made it.

use std::{collections::BTreeMap, mem};

use serde_json::Value;

use super::History;
use crate::{
    MessageId, Micros, SECOND,
    diagram::Content,
    message::{Era, shorten, word},
    node_state::{Difference, EntryId, NodeState},
    notes::{Cause, LogEntry, Note, Replacement},
};

/// If the same fields change again within this time, as a count of heartbeats does, the change gets no row.
const REPETITION_WINDOW: Micros = 2 * SECOND;
const CHANGE_BYTES_MAX: usize = 240;
/// How many replacements in one state are listed.
const NOTES_PER_STATE_MAX: usize = 8;

impl History {
    pub(super) fn on_shown(&mut self, process: usize, new: NodeState, causes: &[MessageId]) {
        if self.processes[process].shown.0 == new.0 {
            return;
        }
        let old = mem::take(&mut self.processes[process].shown);
        self.draw_changes(process, &old, &new, causes);

        let era = Era::of(&new.0);
        if new.0["role"] == "leader" && (old.0["role"] != "leader" || Era::of(&old.0) != era) {
            self.notes.push(self.now, Note::Leads { process, era });
        }
        let mut notes = self.replaced_values(process, &old, &new, causes);
        notes.extend(self.replaced_entries(process, &old, &new, causes));
        self.writes.on_state(process, &new, &notes);
        for note in notes.into_iter().take(NOTES_PER_STATE_MAX) {
            self.notes.push(self.now, note);
        }
        self.processes[process].shown = new;
    }

    /// Writes each change beside its message in the diagram, or into a row of its own.
    fn draw_changes(
        &mut self,
        process: usize,
        old: &NodeState,
        new: &NodeState,
        causes: &[MessageId],
    ) {
        let first_cause = causes.first().copied();
        let mut changes: BTreeMap<Option<MessageId>, Vec<String>> = BTreeMap::new();
        for key in old.changed_keys(new) {
            changes.entry(self.choose_cause(&key, causes)).or_default().push(key.describe());
        }
        for entry in new.entries().filter(|entry| !old.may_hold(*entry)) {
            changes
                .entry(first_cause)
                .or_default()
                .push(self.describe_new_entry(process, old, entry));
        }
        let has_data_changed = !changes.is_empty();
        let fields = old.changed_fields(new);
        for field in &fields {
            changes.entry(first_cause).or_default().push(field.describe());
        }

        let names: Vec<String> = fields.iter().map(|field| field.key.to_owned()).collect();
        let (last_names, last_at) = &self.processes[process].last_change;
        let is_repetition =
            !has_data_changed && names == *last_names && self.now <= last_at + REPETITION_WINDOW;
        self.processes[process].last_change = (names, self.now);

        for (cause, descriptions) in changes {
            let change = shorten(&descriptions.join(", "), CHANGE_BYTES_MAX);
            if let Some(id) = cause {
                if !is_repetition {
                    self.traffic.list(id);
                }
                self.traffic.update(id, |message| {
                    // A handler may show its state several times, so append to any earlier change.
                    message.change = Some(match &message.change {
                        Some(earlier) => shorten(&format!("{earlier}, {change}"), CHANGE_BYTES_MAX),
                        None => change,
                    });
                    message.after = new.text();
                });
            } else if !is_repetition {
                self.traffic.diagram.push(self.now, Content::State { process, change });
            }
        }
    }

    fn describe_new_entry(&self, process: usize, old: &NodeState, entry: EntryId) -> String {
        let index = entry.index;
        let command = |term| self.processes[process].commands.get(EntryId { index, term });
        match (old.term_at(index).and_then(command), command(entry.term)) {
            (Some(old), Some(new)) => format!("log[{index}]: {old} → {new}"),
            (None, Some(new)) => format!("log[{index}] = {new}"),
            (_, None) => format!("+ log[{index}]"),
        }
    }

    fn replaced_values(
        &self,
        process: usize,
        old: &NodeState,
        new: &NodeState,
        causes: &[MessageId],
    ) -> Vec<Note> {
        let mut differences = old.changed_keys(new);
        // If the state has a `role`, list only changed keys: its other fields are bookkeeping for an election or a log.
        if new.0["role"].is_null() {
            differences.extend(old.changed_fields(new));
        }
        let describe = |difference: Difference<'_>| {
            Some(Note::Replaced(Replacement {
                process,
                key: word(&difference.key.into()),
                old: word(difference.old?),
                new: difference.new.map(word),
                cause: self.describe_cause(self.choose_cause(&difference, causes)),
            }))
        };
        differences.into_iter().filter_map(describe).collect()
    }

    fn replaced_entries(
        &self,
        process: usize,
        old: &NodeState,
        new: &NodeState,
        causes: &[MessageId],
    ) -> Vec<Note> {
        let commands = &self.processes[process].commands;
        let describe = |id: EntryId| LogEntry { term: id.term, command: commands.get(id).cloned() };
        let replaced = old.entries().filter(|entry| !new.may_hold(*entry));
        replaced
            .map(|entry| Note::EntryReplaced {
                process,
                index: entry.index,
                old: describe(entry),
                new: new.term_at(entry.index).map(|term| describe(EntryId { term, ..entry })),
                was_committed: old.0["commit"].as_u64() >= Some(entry.index),
                cause: self.describe_cause(causes.first().copied()),
            })
            .collect()
    }

    /// A program that shows its state after a flush may have handled several messages since the last time. The cause is
    /// then the first message that carries the new value or, for a removal, no longer carries the key.
    fn choose_cause(&self, difference: &Difference<'_>, causes: &[MessageId]) -> Option<MessageId> {
        if let [only] = causes {
            return Some(*only);
        }
        let key = Value::from(difference.key).to_string();
        let value = difference.new.map(Value::to_string);
        let explains = |body: &str| match &value {
            Some(value) if body.contains(&format!("{key}:")) => {
                body.contains(&format!("{key}:{value}"))
            }
            Some(value) => body.contains(&key) && body.contains(value),
            None => !body.contains(&format!("{key}:")),
        };
        causes
            .iter()
            .copied()
            .find(|id| self.traffic.get(*id).is_some_and(|message| explains(&message.body)))
    }

    fn describe_cause(&self, id: Option<MessageId>) -> Option<Cause> {
        self.traffic.get(id?).map(Cause::of)
    }
}
