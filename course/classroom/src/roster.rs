//! [`Roster`]: the durable state of a class. Only an [`Event`] changes it, so replaying the log restores it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::{Report, Status};

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Roster {
    pub(crate) code: String,
    pub(crate) teacher_token: String,
    pub(crate) learners: BTreeMap<u64, Learner>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Learner {
    pub(crate) name: String,
    /// The name without case, accents and word order, as grading compares it.
    pub(crate) name_key: String,
    /// `None` after the teacher has freed the name.
    pub(crate) token_hash: Option<String>,
    /// False after leaving. The name then stays reserved, because programs were handed in under it.
    pub(crate) is_present: bool,
    pub(crate) last_serial: u64,
    pub(crate) current_lab: Option<String>,
    pub(crate) labs: BTreeMap<String, LabProgress>,
    /// The answer to each question, by its id.
    pub(crate) votes: BTreeMap<String, String>,
    pub(crate) hand_ins: BTreeMap<String, HandIn>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct LabProgress {
    pub(crate) status: Status,
    /// When this status was first reported, in Unix time.
    pub(crate) since_s: u64,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct HandIn {
    pub(crate) at_s: u64,
    pub(crate) bytes: usize,
}

/// A record of the log. The names of its variants and fields are stored on disk, so they must not change.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) enum Event {
    Snapshot(Roster),
    Learner(u64, Change),
}

#[derive(Debug, Deserialize, Serialize)]
pub(crate) enum Change {
    Joined { name: String, token_hash: String },
    Reported { report: Report, at_s: u64 },
    Voted { question: String, answer: String },
    HandedIn { lab: String, hand_in: HandIn },
    Left,
    Removed,
}

impl Roster {
    pub(crate) fn apply(&mut self, event: Event) {
        match event {
            Event::Snapshot(roster) => *self = roster,
            Event::Learner(number, change) => {
                let learner = self.learners.entry(number).or_default();
                learner.apply(change);
                if !learner.is_present && learner.hand_ins.is_empty() {
                    self.learners.remove(&number);
                }
            }
        }
    }

    /// The number of the learner who has this token.
    pub(crate) fn owner_of(&self, token_hash: &str) -> Option<u64> {
        let mut learners = self.learners.iter();
        learners
            .find(|(_, learner)| learner.token_hash.as_deref() == Some(token_hash))
            .map(|(number, _)| *number)
    }

    pub(crate) fn present(&self) -> impl Iterator<Item = &Learner> {
        self.learners.values().filter(|learner| learner.is_present)
    }
}

impl Learner {
    fn apply(&mut self, change: Change) {
        match change {
            Change::Joined { name, token_hash } => {
                self.name_key = grading::name_key(&name);
                self.name = name;
                self.token_hash = Some(token_hash);
                self.is_present = true;
            }
            Change::Reported { report: Report { serial, lab, status }, at_s } => {
                self.last_serial = serial;
                self.current_lab = Some(lab.clone());
                // Keep the old status and its `since_s` if the learner fails the same rule again, or only goes back to
                // the editor.
                let is_new = self
                    .labs
                    .get(&lab)
                    .is_none_or(|old| old.status != status && status != Status::Working);
                if is_new {
                    self.labs.insert(lab, LabProgress { status, since_s: at_s });
                }
            }
            Change::Voted { question, answer } => {
                self.votes.insert(question, answer);
            }
            Change::HandedIn { lab, hand_in } => {
                self.hand_ins.insert(lab, hand_in);
            }
            Change::Left => self.leave(),
            Change::Removed => {
                self.leave();
                self.token_hash = None;
            }
        }
    }

    fn leave(&mut self) {
        self.is_present = false;
        self.last_serial = 0;
        self.current_lab = None;
        self.labs.clear();
        self.votes.clear();
    }
}
