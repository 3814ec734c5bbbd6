//! The requests to the class server. Each is a `POST` of JSON to `/learner` or `/teacher`, with a bearer token.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The texts of a program, by their paths with slashes.
pub type ProgramFiles = BTreeMap<String, String>;

/// How a learner is doing in one lab or project.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// The last check has failed at this rule or stage.
    Failing(String),
    /// The learner is on this lab, without a new verdict.
    Working,
    /// The whole check has passed.
    Finished,
}

/// All that is sent about a check.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Report {
    /// Increases with each of a learner's reports, so that a late or duplicate report is ignored.
    pub(crate) serial: u64,
    pub(crate) lab: String,
    pub(crate) status: Status,
}

/// A question on a slide, as plain text and without its answer.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Question {
    pub(crate) text: String,
    /// Without choices, learners type a short answer.
    pub(crate) choices: Vec<String>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LearnerRequest {
    /// The learner generates the token, so this request can be retried if its response is lost.
    Join {
        code: String,
        name: String,
    },
    /// Delivers these reports, and asks for the open question.
    Poll(Vec<Report>),
    Vote {
        question: String,
        answer: String,
    },
    HandIn {
        lab: String,
        files: ProgramFiles,
    },
    Leave,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub(crate) enum TeacherRequest {
    Board {
        lang: String,
        has_names: bool,
    },
    /// Returns the votes. A question stays open only as long as this request keeps being sent.
    Question {
        question: Question,
        is_open: bool,
    },
    /// Takes the learner with this number off the board, and frees their name.
    Remove(u64),
    Download,
}
