//! [`Project::check`]: checks a program against one stage.

use std::path::{Path, PathBuf};

use node_tester::language::Language;
use serde::{Deserialize, Serialize};

use crate::{Partner, Project, Server, stage::StageRun};

/// The program to check, and the options of the check.
#[derive(Clone, Copy, Debug)]
pub struct Check<'a> {
    /// The learner's program.
    pub server: &'a Server,
    /// A classmate's program, for the stages that can use one.
    pub partner: Option<&'a Partner>,
    /// The language of the stories.
    pub language: Language,
    /// Whether to run the extra tests that can give advice, but cannot fail the stage.
    pub gives_advice: bool,
    /// Where to save the nodes' logs, in a subfolder for each stage.
    pub logs: Option<&'a Path>,
}

/// The verdict of a stage on a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StageVerdict {
    /// The program meets the stage's requirements.
    Passed,
    /// The program violates a requirement of the stage.
    Failed,
    /// The machine was too slow to tell, or something other than the program has failed.
    Undecided,
}

/// The result of checking one stage. Control characters in its texts are escaped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StageResult {
    /// The name of the stage.
    pub stage: String,
    /// Whether the program passed the stage.
    pub verdict: StageVerdict,
    /// The number of the last step that has begun, if the stage has steps.
    pub step: Option<usize>,
    /// What is wrong, on one line. It is empty if the stage has passed.
    pub summary: String,
    /// The explanation of a failure: the summary, the messages exchanged, and excerpts of the logs.
    pub story: String,
    /// The story of a problem that does not affect the verdict.
    pub advice: Option<String>,
    /// The end of the log, if the learner's program exited unexpectedly.
    pub crash: Option<String>,
    /// The folder with the whole logs, if they were kept.
    #[serde(skip)]
    pub logs: Option<PathBuf>,
    /// How long the check took, in milliseconds.
    pub time_ms: u64,
}

impl Project {
    /// Checks the stage with this index. Each check gets its own ports and data folders, so several can run at once.
    #[must_use]
    pub fn check(&self, index: usize, check: &Check<'_>) -> StageResult {
        StageRun::play(self, &self.stages[index], *check)
    }
}
