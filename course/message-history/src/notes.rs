//! [`Note`]: an item of the list "What has happened".

use std::collections::VecDeque;

use serde::Serialize;

use crate::{
    MessageId, Micros, SECOND,
    message::{Era, Lane, Message},
};

const NOTES_MAX: usize = 100;
/// If a value changes again within this time, only its latest change is kept.
const MERGE_WINDOW: Micros = SECOND;

/// The message that caused a change.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Cause {
    pub(crate) id: MessageId,
    pub(crate) from: Lane,
    kind: String,
    era: Option<Era>,
}

impl Cause {
    pub(crate) fn of(message: &Message) -> Self {
        Self { id: message.id, from: message.from, kind: message.kind.clone(), era: message.era }
    }
}

/// A value that was replaced, or removed if there is no `new` one.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Replacement {
    pub(crate) process: usize,
    pub(crate) key: String,
    pub(crate) old: String,
    pub(crate) new: Option<String>,
    pub(crate) cause: Option<Cause>,
}

/// An entry of Raft's log.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct LogEntry {
    pub(crate) term: u64,
    pub(crate) command: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(crate) enum Note {
    Cut {
        links: Vec<[usize; 2]>,
    },
    Healed {
        links: Vec<[usize; 2]>,
    },
    Killed {
        process: usize,
    },
    Crashed {
        process: usize,
    },
    Restarted {
        process: usize,
    },
    Paused {
        process: usize,
    },
    Resumed {
        process: usize,
    },
    Stuck {
        process: usize,
    },
    Responsive {
        process: usize,
    },
    Leads {
        process: usize,
        era: Option<Era>,
    },
    TimedOut {
        process: usize,
        label: String,
        request: MessageId,
    },
    Replaced(Replacement),
    EntryReplaced {
        process: usize,
        index: u64,
        old: LogEntry,
        new: Option<LogEntry>,
        was_committed: bool,
        cause: Option<Cause>,
    },
}

#[derive(Debug, Serialize)]
struct TimedNote {
    at: Micros,
    note: Note,
}

/// The latest notes, the oldest first.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Notes(VecDeque<TimedNote>);

impl Notes {
    pub(crate) fn push(&mut self, at: Micros, note: Note) {
        // Merge rapid changes, or a steady writer would push the faults out of the list within seconds.
        if let Note::Replaced(new) = &note {
            self.0.retain(|earlier| {
                let Note::Replaced(old) = &earlier.note else { return true };
                old.process != new.process || old.key != new.key || at > earlier.at + MERGE_WINDOW
            });
        }
        if self.0.len() == NOTES_MAX {
            self.0.pop_front();
        }
        self.0.push_back(TimedNote { at, note });
    }
}
