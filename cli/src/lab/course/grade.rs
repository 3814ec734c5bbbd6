//! [`Check`]: runs the steps of a [`Grade`] with processes, and scenes and seeds side by side.

use std::{sync::mpsc, thread};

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
    machine_failure,
    program_options::choose_time,
    run_options::Setup,
    search::{Repetition, Search},
};

/// Some runs of the course last minutes of virtual time. By the wall clock, nobody would wait for them.
const REAL_TIME_LIMIT_NS: u64 = 25 * tester::SECOND_NS;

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
        let is_real_time = !choose_time(&programs, wish);
        let plan = if is_real_time { plan.in_real_time() } else { plan };
        Self { plan, own, others, is_real_time }
    }

    /// Runs the check, and calls `on_scene` after each scene.
    pub(super) fn run(
        &self,
        progress: &Progress,
        mut on_scene: impl FnMut(&Scene, &Outcome),
    ) -> CommandResult<Grade> {
        let mut told = 0;
        self.run_steps(progress, |grade| {
            grade.scenes[told..].iter().for_each(|(scene, outcome)| on_scene(scene, outcome));
            told = grade.scenes.len();
        })
    }

    /// Runs the check, and calls `on_step` after each step.
    pub(super) fn run_steps(
        &self,
        progress: &Progress,
        mut on_step: impl FnMut(&Grade),
    ) -> CommandResult<Grade> {
        if self.plan.scenes.is_empty() && self.plan.seed_count() == 0 {
            return Err(CommandError::usage(self.plan.language.choose([
                "Generated scenes need virtual time.",
                "Les scènes générées exigent le temps virtuel.",
            ])));
        }
        let mut grade = Grade::new(self.plan.clone());
        while let Some(step) = grade.next_step() {
            match step {
                Step::Scene(_) => self.play_scenes(&mut grade, progress, &mut on_step)?,
                Step::Runs(seeds) => {
                    self.run_seeds(*seeds, &mut grade, progress)?;
                    on_step(&grade);
                }
            }
        }
        Ok(grade)
    }

    /// By the wall clock, programs that share the processors would be late.
    fn jobs(&self) -> usize {
        if self.is_real_time { 1 } else { thread::available_parallelism().map_or(1, usize::from) }
    }

    /// Plays the upcoming scenes side by side. They are recorded in order, so the result is that of a single job.
    fn play_scenes(
        &self,
        grade: &mut Grade,
        progress: &Progress,
        on_step: &mut impl FnMut(&Grade),
    ) -> CommandResult<()> {
        let scenes = grade.upcoming_scenes();
        let jobs = self.jobs().min(scenes.len()).min(runner::clusters_max(1) as usize);
        thread::scope(|scope| {
            let start_job = |job| {
                let (sender, receiver) = mpsc::sync_channel(0);
                let mut own_scenes = scenes.iter().skip(job).step_by(jobs);
                scope.spawn(move || own_scenes.all(|scene| sender.send(self.play(scene)).is_ok()));
                receiver
            };
            let outcomes: Vec<_> = (0..jobs).map(start_job).collect();
            for (scene, outcomes) in scenes.iter().zip(outcomes.iter().cycle()) {
                if !matches!(grade.next_step(), Some(Step::Scene(next)) if next.name == scene.name)
                {
                    break;
                }
                if let Some(line) = grade.search_progress() {
                    progress.show(&line);
                }
                let outcome = outcomes.recv().expect("a scene does not panic");
                progress.clear();
                grade.record_scene(
                    scene,
                    machine_failure::check_scene(outcome, self.plan.language)?,
                );
                on_step(grade);
            }
            Ok(())
        })
    }

    fn play(&self, scene: &Scene) -> Outcome {
        let mut node: Box<dyn Nodes> = if self.is_real_time {
            Box::new(Paced::new(self.own.clone()))
        } else {
            Box::new(Lockstep::new(vec![self.own.clone()]).expect("there is a program"))
        };
        scene.play(node.as_mut(), SCENE_SEED, self.plan.language)
    }

    /// Records the smallest form of a run that fails.
    fn run_seeds(&self, seeds: Seeds, grade: &mut Grade, progress: &Progress) -> CommandResult<()> {
        let Seeds { options, first, step, count } = seeds;
        let jobs = self.jobs() as u64;
        let search = Search { count, step, jobs, attempts: Some(tester::shrink::ATTEMPTS) };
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
            if self.plan.lab.listing.is_some() {
                options.time_limit_ns = options.time_limit_ns.min(REAL_TIME_LIMIT_NS);
            }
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
