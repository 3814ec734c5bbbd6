//! [`Row`]: the result for one submission. The JSON, the gradebook and the JUnit report are all made from it.

use checking::{CheckResult, FirstFailure};
use serde::Serialize;

/// The points for the scenes, with all generated ones as one. The rest of 100 is given if the whole check passes.
const SCENE_POINTS: usize = 70;

/// The result for one submission.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// What its check has found.
    #[serde(flatten)]
    pub(crate) outcome: Outcome,
    /// The file that was checked.
    pub(crate) program: Option<String>,
    /// What a teacher should know about the choice of that file and about the score.
    pub(crate) note: Option<String>,
    /// Its file or folder.
    pub(crate) submission: String,
    /// Its author.
    pub name: String,
    /// The author's number on the platform.
    pub(crate) id: Option<String>,
    /// It is `None` for a program that was checked by itself.
    pub(crate) late: Option<bool>,
    /// From 0 to 100; `None` if a person must look at the submission.
    pub score: Option<usize>,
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

impl Row {
    /// The row of a program that has no author yet.
    #[must_use]
    pub fn of(result: CheckResult) -> Self {
        let share = (SCENE_POINTS * result.scenes.passed).checked_div(result.scenes.total);
        let score = if result.passed {
            Some(100)
        } else {
            result.failure.as_ref().map(|_| share.unwrap_or(0))
        };
        Self { score, ..Self::new(Outcome::Checked(Box::new(result))) }
    }

    pub(crate) fn unchecked(lab: &str, error: String) -> Self {
        Self::new(Outcome::Unchecked { lab: lab.to_owned(), passed: false, error })
    }

    pub(crate) fn new(outcome: Outcome) -> Self {
        let (submission, name) = (String::new(), String::new());
        Self {
            outcome,
            program: None,
            note: None,
            submission,
            name,
            id: None,
            late: None,
            score: None,
        }
    }

    /// The result of its check, if it has one.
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

    /// True if its whole check has passed.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        self.result().is_some_and(|result| result.passed)
    }

    /// What a teacher should read: why there is no score, and what was doubtful.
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
