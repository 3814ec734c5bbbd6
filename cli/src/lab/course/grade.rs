//! [`Check`]: runs the steps of a [`Grade`] with processes, and the seeds side by side.

use std::{thread, time::Duration};

use command::{
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
};
use labs::{Grade, Plan, SCENE_SEED, Seeds, Step, Verdict};
use runner::{Lockstep, Paced, Program, TimeWish};
use tester::{
    options::{Nemesis, Options},
    scenes::{Outcome, Scene},
    turn::Nodes,
};

use crate::lab::{
    program_options::choose_time,
    run_options::Setup,
    search::{Repetition, Search},
};

/// A learner waits for this after every failed run, so it is shorter than in `archipel lab test`.
const SHRINK_TIME: Duration = Duration::from_secs(8);

/// What is checked, and with which programs.
#[derive(Clone, Debug)]
pub(super) struct Check {
    pub(super) plan: Plan,
    pub(super) own: Program,
    /// The nodes that run another program.
    pub(super) others: Vec<(usize, Program)>,
    pub(super) is_real_time: bool,
}

/// The exit code of a check.
pub(super) const fn exit(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Passed => Exit::Success,
        Verdict::Failed => Exit::CHECK_FAILED,
        Verdict::Undecided => Exit::Unknown,
    }
}

impl Check {
    /// It runs in virtual time if all programs can, and `wish` allows it.
    pub(super) fn new(
        plan: Plan,
        own: Program,
        others: Vec<(usize, Program)>,
        wish: TimeWish,
    ) -> Self {
        let programs: Vec<Program> =
            others.iter().map(|(_, program)| program).chain([&own]).cloned().collect();
        Self { plan, own, others, is_real_time: !choose_time(&programs, wish) }
    }

    /// Runs the check, and calls `on_scene` after each scene.
    pub(super) fn run(
        &self,
        progress: &Progress,
        mut on_scene: impl FnMut(&Scene, &Outcome),
    ) -> CommandResult<Grade> {
        let mut node: Box<dyn Nodes> = if self.is_real_time {
            Box::new(Paced::new(self.own.clone()))
        } else {
            Box::new(Lockstep::new(vec![self.own.clone()]).map_err(CommandError::usage)?)
        };
        let mut grade = Grade::new(self.plan.clone());
        while let Some(step) = grade.next_step() {
            match step {
                Step::Scene(scene) => {
                    let outcome = scene.play(node.as_mut(), SCENE_SEED, self.plan.language);
                    on_scene(scene, &outcome);
                    grade.record_scene(scene, outcome);
                }
                Step::Runs(seeds) => self.run_seeds(*seeds, &mut grade, progress)?,
            }
        }
        Ok(grade)
    }

    /// Records the smallest form of a run that fails.
    fn run_seeds(&self, seeds: Seeds, grade: &mut Grade, progress: &Progress) -> CommandResult<()> {
        let Seeds { options, first, step, count } = seeds;
        let processors = thread::available_parallelism().map_or(1, |count| count.get() as u64);
        let jobs = if self.is_real_time { 1 } else { processors };
        let search = Search { count, step, jobs, shrink_time: Some(SHRINK_TIME) };
        let outcome = search.run(&self.setup(options, first), progress)?;
        grade.record_runs(outcome.runs, outcome.shrunk.unwrap_or(outcome.report));
        if let Some(Repetition::Differs(messages)) = outcome.repetition {
            grade.difference = Some(messages);
        }
        Ok(())
    }

    /// The run with these options and this seed, and its programs.
    pub(super) fn setup(&self, mut options: Options, seed: u64) -> Setup {
        if self.is_real_time {
            options.is_real_time = true;
            options.nemeses.remove(&Nemesis::Clock);
        }
        let program = |node| {
            self.others
                .iter()
                .rfind(|(other, _)| *other == node)
                .map_or(&self.own, |(_, program)| program)
        };
        Setup { programs: (0..options.node_count).map(program).cloned().collect(), options, seed }
    }
}
