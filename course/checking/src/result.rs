//! [`CheckResult`]: what `archipel lab check --json` prints, and a grader reads.

use labs::{Grade, Verdict};
use serde::{Deserialize, Serialize};

/// The result of a check, without its traces.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct CheckResult {
    /// The name of the lab.
    pub lab: String,
    /// True if everything has passed.
    pub passed: bool,
    /// The scenes, with all generated ones as one.
    pub scenes: SceneCounts,
    /// The random runs.
    pub runs: RunCounts,
    /// Why the checker could not decide.
    pub undecided: Option<String>,
    /// The first failure.
    pub failure: Option<FirstFailure>,
}

/// The scenes of a check. Those that have neither passed nor failed were not played.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct SceneCounts {
    /// The number that have passed.
    pub passed: usize,
    /// The number in the plan.
    pub total: usize,
    /// The names of those that have failed.
    pub failed: Vec<String>,
}

/// The random runs of a check.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub struct RunCounts {
    /// The number that have passed.
    pub passed: u64,
    /// The number in the plan.
    pub total: u64,
}

/// The first failure of a check.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct FirstFailure {
    /// The name of the rule, or the kind of misbehaviour.
    pub rule: String,
    /// Its scene, if it has happened in one.
    pub scene: Option<String>,
    /// The seed of its run, if it has happened in one.
    pub seed: Option<u64>,
    /// The command that repeats it.
    pub command: String,
    /// What happened.
    pub story: String,
    /// The page that explains the rule.
    pub page: String,
}

impl CheckResult {
    /// The result of a check that has ended. `command` repeats its first failure.
    #[must_use]
    pub fn new(grade: &Grade, command: String) -> Self {
        let plan = &grade.plan;
        let failed = grade.failed_scenes().map(|(scene, _)| scene.name.to_owned()).collect();
        Self {
            lab: plan.lab.name.clone(),
            passed: grade.verdict() == Verdict::Passed,
            scenes: SceneCounts { passed: grade.scenes_passed(), total: plan.scenes.len(), failed },
            runs: RunCounts { passed: grade.seeds_passed, total: plan.seed_count() },
            undecided: grade.undecided().map(str::to_owned),
            failure: grade.first_failure().map(|failure| FirstFailure {
                rule: failure.rule.to_owned(),
                scene: failure.place.scene().map(str::to_owned),
                seed: failure.place.seed(),
                command,
                story: grade.story().unwrap_or_default(),
                page: plan.lab.page_about(failure.rule, plan.language).location().to_owned(),
            }),
        }
    }
}
