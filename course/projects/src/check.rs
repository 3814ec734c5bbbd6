//! [`Project::check`]: plays a stage with a program.

use std::path::{Path, PathBuf};

use node_tester::language::Language;
use serde::{Deserialize, Serialize};

use crate::{Partner, Project, Server, stage::StageRun};

/// What is checked, and how.
#[derive(Clone, Copy, Debug)]
pub struct Check<'a> {
    /// The learner's program.
    pub server: &'a Server,
    /// A classmate's program, for the stages that can use one.
    pub partner: Option<&'a Partner>,
    /// The language of the stories.
    pub language: Language,
    /// False if the parts that only give advice are left out.
    pub gives_advice: bool,
    /// Gets a folder with the nodes' logs for each stage.
    pub logs: Option<&'a Path>,
}

/// What a stage says about a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StageVerdict {
    /// It does what the stage asks for.
    Passed,
    /// It does not.
    Failed,
    /// The machine was too slow to tell, or something other than the program has failed.
    Undecided,
}

/// A stage that has ended. Control characters in its texts are escaped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StageResult {
    /// The name of the stage.
    pub stage: String,
    /// Its verdict.
    pub verdict: StageVerdict,
    /// The number of the last step that has begun, if the stage has steps.
    pub step: Option<usize>,
    /// What is wrong, on one line. It is empty if the stage has passed.
    pub summary: String,
    /// The summary, then what was sent and received, then the ends of the logs.
    pub story: String,
    /// The story of a failure that does not count.
    pub advice: Option<String>,
    /// The end of the log, if the learner's program has ended by itself.
    pub crash: Option<String>,
    /// The folder with the whole logs, if they were kept.
    #[serde(skip)]
    pub logs: Option<PathBuf>,
    /// How long it took.
    pub time_ms: u64,
}

impl Project {
    /// Plays the stage with this index. It has its own ports and data folders, so several checks can run at once.
    #[must_use]
    pub fn check(&self, index: usize, check: &Check<'_>) -> StageResult {
        StageRun::play(self, &self.stages[index], *check)
    }
}
