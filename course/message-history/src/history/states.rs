//! Records the changes of a node's state, each beside the message that made it or in a row of its own.

use std::mem;

use super::{History, causes::Origin};
use crate::{
    MessageId, Micros, SECOND,
    conditions::Condition,
    diagram::Content,
    message::{without_digits, word},
    node_state::{Change, Difference, EntryId, NodeState, Part},
    notes::{Attribution, Cause, LogEntry, Note, Replacement},
};

/// If a change differs only in its numbers from one within this time, as that of a counter does, it gets no row.
const REPETITION_WINDOW: Micros = 2 * SECOND;
const RECENT_CHANGES_MAX: usize = 64;
/// How many changes of one message or one state are kept.
const CHANGES_MAX: usize = 8;

impl History {
    pub(super) fn on_shown(
        &mut self,
        process: usize,
        new: NodeState,
        causes: &[MessageId],
        is_on_timer: bool,
    ) {
        if self.processes[process].shown.0 != new.0 {
            let origin = self.find_origin(process, &new, causes, is_on_timer);
            self.forget_stale_states(process, &origin);
            let old = self.take_old_state(process, &new, &origin);
            self.record_change(process, &old, &new, &origin);
            self.processes[process].shown = new;
        }
        let own = &mut self.processes[process];
        own.handled.clear();
        own.shows_after_messages |= !is_on_timer && !causes.is_empty();
    }

    /// The state to compare `new` with. A key may have changed while the states showed no keys. That change is
    /// recorded when the keys return, unless a message would be blamed for it without evidence.
    fn take_old_state(&mut self, process: usize, new: &NodeState, origin: &Origin) -> NodeState {
        let own = &mut self.processes[process];
        let mut old = mem::take(&mut own.shown);
        if new.data().is_none() {
            own.hidden_keys = old.data().cloned().or_else(|| own.hidden_keys.take());
        } else if let Some(keys) = own.hidden_keys.take()
            && let Some(fields) = old.0.as_object_mut()
            && origin.messages.is_empty()
        {
            fields.insert("data".to_owned(), keys.into());
        }
        old
    }

    fn record_change(&mut self, process: usize, old: &NodeState, new: &NodeState, origin: &Origin) {
        let at = self.place_change(process, origin);
        match (old.is_leader(), new.is_leader()) {
            // A state that was fetched just before a kill may be recorded just after it.
            _ if !self.processes[process].state.is_alive() => {}
            (false, true) => self.conditions.push(at, Condition::Leader { process }),
            (true, false) => self.conditions.push(at, Condition::Ordinary { process }),
            _ => {}
        }

        let attribution = self.attribute(origin);
        let replaced_entries = self.replaced_entries(process, old, new, &attribution);
        let has_replaced_entries = !replaced_entries.is_empty();
        for note in replaced_entries.iter().take(CHANGES_MAX) {
            self.notes.push(self.now, note.clone());
        }
        let removals =
            [replaced_values(process, old, new, &attribution), replaced_entries].concat();
        let has_removed_write = self.writes.on_state(process, new, &removals);

        let changes = self.list_changes(process, old, new);
        let is_new = self.remember_changes(process, &changes);
        let needs_row = is_new || has_removed_write || has_replaced_entries;
        if needs_row {
            origin.messages.iter().for_each(|id| self.traffic.list(*id));
        }
        if let Some(cause) = &attribution.cause {
            self.traffic.update(cause.id, |message| {
                // A handler may show its state several times.
                message.changes.extend(changes);
                message.changes.truncate(CHANGES_MAX);
                message.after = new.text();
            });
        } else if needs_row {
            let state = Content::State { process, changes, attribution };
            self.traffic.diagram.push(self.now, state);
        }
    }

    /// The time of the row that shows a change. The changes of one node must stand in the order in which they happened.
    fn place_change(&mut self, process: usize, origin: &Origin) -> Micros {
        let changed_at = &mut self.processes[process].changed_at;
        let mut at = self.now;
        if let Some(id) = origin.only() {
            self.traffic.update(id, |message| {
                message.is_overtaken |= message.row_time() < *changed_at && message.handled_at > 0;
                at = message.row_time();
            });
        }
        *changed_at = at.max(*changed_at);
        *changed_at
    }

    fn attribute(&self, origin: &Origin) -> Attribution {
        let messages = origin.messages.iter().filter_map(|id| self.traffic.get(*id));
        let mut requests = messages.filter(|message| message.from.is_none());
        let cause = origin.only().and_then(|id| self.traffic.get(id)).map(Cause::of);
        Attribution {
            suspects: if cause.is_some() { Vec::new() } else { origin.messages.clone() },
            cause,
            may_be_timer: origin.may_be_timer,
            request: requests.rfind(|request| request.kind != "read").map(|request| request.id),
        }
    }

    /// The changed keys, log entries and other fields, in that order.
    fn list_changes(&self, process: usize, old: &NodeState, new: &NodeState) -> Vec<Change> {
        let describe_entry = |state: &NodeState, index: u64| {
            let term = state.term_at(index)?;
            let command = self.processes[process].commands.get(EntryId { index, term });
            Some(command.cloned().unwrap_or_default())
        };
        let dropped = old.entries().filter(|entry| !new.may_hold(*entry));
        let dropped = dropped.filter(|entry| new.term_at(entry.index).is_none());
        let added = new.entries().filter(|entry| !old.may_hold(*entry));
        let entries = added.chain(dropped).map(|EntryId { index, .. }| Change {
            part: Part::Entry,
            name: format!("log[{index}]"),
            old: describe_entry(old, index),
            new: describe_entry(new, index),
        });
        let keys = old.changed_keys(new).into_iter().map(|key| key.to_change(Part::Key));
        let fields = old.changed_fields(new).into_iter().map(|field| field.to_change(Part::Field));
        keys.chain(entries).chain(fields).take(CHANGES_MAX).collect()
    }

    /// Returns false if all of these changes repeat recent ones.
    fn remember_changes(&mut self, process: usize, changes: &[Change]) -> bool {
        let recent = &mut self.processes[process].recent_changes;
        recent.retain(|_, at| self.now <= *at + REPETITION_WINDOW);
        let mut is_new = false;
        for Change { part, name, old, new } in changes {
            let signature = match part {
                Part::Field if name != "role" => name.clone(),
                Part::Entry => without_digits(&format!("{old:?} {new:?}")),
                _ => format!("{name} {}", without_digits(&format!("{old:?} {new:?}"))),
            };
            if recent.len() == RECENT_CHANGES_MAX {
                recent.clear();
            }
            is_new |= recent.insert(signature, self.now).is_none();
        }
        is_new
    }

    fn replaced_entries(
        &self,
        process: usize,
        old: &NodeState,
        new: &NodeState,
        attribution: &Attribution,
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
                attribution: attribution.clone(),
            })
            .collect()
    }
}

fn replaced_values(
    process: usize,
    old: &NodeState,
    new: &NodeState,
    attribution: &Attribution,
) -> Vec<Note> {
    let describe = |difference: Difference<'_>| {
        Some(Note::Replaced(Replacement {
            process,
            key: word(&difference.key.into()),
            old: word(difference.old?),
            new: difference.new.map(word),
            attribution: attribution.clone(),
        }))
    };
    old.changed_keys(new).into_iter().filter_map(describe).collect()
}
