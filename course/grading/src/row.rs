//! [`Row`]: the result for one submission. The JSON, the gradebook and the JUnit report are all made from it.

use folder::Assignment;
use jiff::Timestamp;
use lab_check::{CheckResult, FirstFailure};
use serde::{Serialize, Serializer};

use crate::{Layout, names::without_lab, time};

/// A student who has submitted work, or is expected to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Author {
    pub(crate) name: String,
    /// The student's id on the learning platform.
    pub(crate) id: Option<String>,
    #[serde(skip)]
    pub(crate) email: Option<String>,
}

impl Author {
    pub(crate) fn new(name: &str, id: Option<&str>) -> Self {
        Self { name: name.to_owned(), id: id.map(str::to_owned), email: None }
    }
}

/// The result for one submission.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The result of the check, or the reason why there was no check.
    #[serde(flatten)]
    pub(crate) outcome: Outcome,
    /// The file that was checked.
    pub(crate) program: Option<String>,
    /// Notes for the teacher about the choice of the program and about the score.
    pub(crate) note: Option<String>,
    /// The name of the submission's file or folder.
    pub(crate) submission: String,
    /// The layout in which the submission was found. It is `None` for a program that was checked on its own, and for a
    /// student without a submission.
    pub(crate) layout: Option<Layout>,
    #[serde(flatten)]
    pub(crate) author: Author,
    /// `None` unless the platform or a deadline says whether the submission is late.
    pub(crate) late: Option<bool>,
    #[serde(rename = "handedIn", serialize_with = "serialize_time")]
    pub(crate) handed_in: Option<Timestamp>,
    /// The id of the class on whose board it was handed in.
    #[serde(skip)]
    pub(crate) class: Option<String>,
    /// True if the student has handed in again after the deadline.
    #[serde(skip)]
    pub(crate) has_later_hand_ins: bool,
    /// True if an earlier hand-in would get a higher score.
    #[serde(skip)]
    pub(crate) has_better_hand_in: bool,
    /// From 0 to 100; `None` if a person must look at the submission.
    pub score: Option<usize>,
    /// The authors that are listed in the program.
    #[serde(skip)]
    pub(crate) named_authors: Vec<String>,
    /// True if the student has handed in programs, but only for other assignments.
    #[serde(skip)]
    pub(crate) is_missing: bool,
}

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Outcome {
    Checked(Box<CheckResult>),
    /// `passed` is always false, and `error` says why there was no check.
    Unchecked {
        lab: String,
        passed: bool,
        error: String,
    },
}

fn serialize_time<S: Serializer>(
    time: &Option<Timestamp>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}

impl Row {
    pub(crate) fn checked(result: CheckResult) -> Self {
        Self::new(Outcome::Checked(Box::new(result)))
    }

    pub(crate) fn unchecked(assignment: Assignment, error: String) -> Self {
        Self::new(Outcome::Unchecked { lab: assignment.name().to_owned(), passed: false, error })
    }

    fn new(outcome: Outcome) -> Self {
        Self {
            outcome,
            program: None,
            note: None,
            submission: String::new(),
            layout: None,
            author: Author::default(),
            late: None,
            handed_in: None,
            class: None,
            has_later_hand_ins: false,
            has_better_hand_in: false,
            score: None,
            named_authors: Vec::new(),
            is_missing: false,
        }
    }

    pub(crate) fn add_note(&mut self, sentence: &str) {
        match &mut self.note {
            Some(note) => note.extend([" ", sentence]),
            None => self.note = Some(sentence.to_owned()),
        }
    }

    /// The author's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.author.name
    }

    /// When the submission was handed in, in local time, if that is known.
    #[must_use]
    pub fn handed_in(&self) -> Option<String> {
        self.handed_in.map(time::local)
    }

    /// True if the submission is known to be late.
    #[must_use]
    pub fn is_late(&self) -> bool {
        self.late == Some(true)
    }

    /// The author's name without the lab's name, which file and repository names such as `pay-once-ann` often include.
    pub(crate) fn person_name(&self) -> String {
        let lab = match &self.outcome {
            Outcome::Checked(result) => &result.lab,
            Outcome::Unchecked { lab, .. } => lab,
        };
        match without_lab(self.name(), lab) {
            // A name with a space or a platform id is a real name, such as `Echo Li`, and is left unchanged.
            Some(rest)
                if !rest.is_empty() && self.author.id.is_none() && !self.name().contains(' ') =>
            {
                rest
            }
            _ => self.name().to_owned(),
        }
    }

    /// The result of the check, if the submission was checked.
    #[must_use]
    pub fn result(&self) -> Option<&CheckResult> {
        match &self.outcome {
            Outcome::Checked(result) => Some(result),
            Outcome::Unchecked { .. } => None,
        }
    }

    pub(crate) fn failure(&self) -> Option<&FirstFailure> {
        self.result()?.failure.as_ref()
    }

    /// True if the submission passed the whole check.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        self.result().is_some_and(|result| result.passed)
    }

    /// The remarks for the teacher: the reason for a missing score, followed by the notes.
    #[must_use]
    pub fn remarks(&self) -> Option<String> {
        let first = match &self.outcome {
            Outcome::Checked(result) => result.undecided.as_deref(),
            Outcome::Unchecked { error, .. } => Some(error.as_str()),
        };
        let all: Vec<&str> = first.into_iter().chain(self.note.as_deref()).collect();
        (!all.is_empty()).then(|| all.join(" "))
    }
}
