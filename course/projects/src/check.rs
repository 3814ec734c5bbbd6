//! [`Project::check`]: plays the stages in their order, until one does not pass.

use std::{path::Path, time::Instant};

use serde::{Deserialize, Serialize};
use tester::language::Language;

use crate::{Project, Server, Stage, stage::Run};

/// What is checked, and how.
#[derive(Clone, Copy, Debug)]
pub struct Check<'a> {
    /// The learner's program.
    pub server: &'a Server,
    /// A classmate's program, for the stages that can use one.
    pub partner: Option<&'a Server>,
    /// The language of the stories.
    pub language: Language,
    /// The index of the only stage to play.
    pub only: Option<usize>,
    /// Gets a folder with the nodes' logs for each stage.
    pub logs: Option<&'a Path>,
}

/// What the caller hears during a check, with the index of the stage.
#[derive(Clone, Copy, Debug)]
pub enum Progress<'a> {
    /// A stage begins.
    Began(usize, &'a Stage),
    /// It has ended, and so have its processes.
    Ended(usize, &'a StageResult),
}

/// What a stage says about a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// It does what the stage asks for.
    Passed,
    /// It does not.
    Failed,
    /// The machine was too slow to tell, or something other than the program has failed.
    Undecided,
}

/// A stage that has ended. Control characters in its texts are escaped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StageResult {
    /// The name of the stage.
    pub stage: String,
    /// Its verdict.
    pub verdict: Verdict,
    /// What is wrong, on one line. It is empty if the stage has passed.
    pub summary: String,
    /// The summary, then what was sent and received, then the ends of the logs.
    pub story: String,
    /// The end of the log, if the learner's program has ended by itself.
    pub crash: Option<String>,
    /// How long it took.
    pub time_ms: u64,
}

impl Project {
    /// Checks a program. Each stage has its own ports and data folders, so several checks can run at once.
    pub fn check(
        &self,
        check: &Check<'_>,
        on_progress: &mut dyn FnMut(Progress<'_>),
    ) -> Vec<StageResult> {
        let mut results = Vec::new();
        let stages = self.stages.iter().enumerate();
        for (index, stage) in
            stages.filter(|(index, _)| check.only.is_none_or(|only| only == *index))
        {
            on_progress(Progress::Began(index, stage));
            let began = Instant::now();
            let (verdict, story, crash) = Run::play(self, stage, *check);
            let result = StageResult {
                stage: stage.name.clone(),
                verdict,
                summary: story.lines().next().unwrap_or_default().to_owned(),
                story,
                crash,
                time_ms: began.elapsed().as_millis() as u64,
            };
            on_progress(Progress::Ended(index, &result));
            results.push(result);
            if verdict != Verdict::Passed {
                break;
            }
        }
        results
    }
}
