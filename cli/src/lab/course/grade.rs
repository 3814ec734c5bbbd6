//! [`Check`]: plays the scenes of a lab, and then runs its seeds.

use std::{ops::RangeInclusive, thread, time::Duration};

use command::{
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
};
use labs::Lab;
use runner::{Lockstep, Paced, Program};
use tester::{
    language::Language,
    options::Nemesis,
    report::Report,
    scenes::{Outcome, Scene, Stop},
    turn::Nodes,
};

use crate::lab::{
    run_options::Setup,
    search::{self, Search},
};

/// The seed of a program's random numbers in scenes.
pub(super) const SCENE_SEED: u64 = 1;
/// A learner waits for this after every failed run, so it is shorter than in `archipel lab test`.
const SHRINK_TIME: Duration = Duration::from_secs(8);

/// What is checked.
#[derive(Clone, Debug)]
pub(super) struct Check {
    pub(super) lab: &'static Lab,
    pub(super) language: Language,
    pub(super) scenes: Vec<&'static Scene>,
    pub(super) seeds: RangeInclusive<u64>,
    pub(super) own: Program,
    /// The nodes that run another program.
    pub(super) others: Vec<(usize, Program)>,
    pub(super) is_real_time: bool,
}

/// The result of a check. Seeds run only after all scenes have passed.
#[derive(Debug)]
pub(super) struct Grade {
    pub(super) scenes: Vec<(&'static Scene, Outcome)>,
    pub(super) seeds_passed: u64,
    /// The run that has failed or is undecided, or else the last one.
    pub(super) run: Option<search::Outcome>,
}

impl Grade {
    pub(super) fn failed_scene(&self) -> Option<(&'static Scene, &Outcome, &Stop)> {
        self.scenes
            .iter()
            .find_map(|(scene, outcome)| Some((*scene, outcome, outcome.stop.as_ref()?)))
    }

    /// The scene that has failed, or else the last one.
    pub(super) fn shown_scene(&self) -> Option<(&'static Scene, &Outcome)> {
        let shown = self
            .scenes
            .iter()
            .find(|(_, outcome)| outcome.stop.is_some())
            .or_else(|| self.scenes.last());
        shown.map(|(scene, outcome)| (*scene, outcome))
    }

    /// The smallest form of the run.
    pub(super) fn report(&self) -> Option<&Report> {
        self.run.as_ref().map(|run| run.shrunk.as_ref().unwrap_or(&run.report))
    }

    pub(super) fn scenes_passed(&self) -> usize {
        self.scenes.iter().filter(|(_, outcome)| outcome.stop.is_none()).count()
    }

    pub(super) fn exit(&self) -> Exit {
        match self.report() {
            _ if self.failed_scene().is_some() => Exit::Missing,
            Some(report) if report.failure.is_some() => Exit::Missing,
            Some(report) if report.undecided.is_some() => Exit::Unknown,
            _ => Exit::Success,
        }
    }
}

impl Check {
    pub(super) fn seed_count(&self) -> u64 {
        if self.lab.runs.is_empty() { 0 } else { self.seeds.clone().count() as u64 }
    }

    /// Runs the check, and calls `on_scene` after each scene.
    pub(super) fn run(
        &self,
        progress: &Progress,
        mut on_scene: impl FnMut(&Scene, &Outcome),
    ) -> CommandResult<Grade> {
        let mut grade = Grade { scenes: Vec::new(), seeds_passed: 0, run: None };
        let mut node: Box<dyn Nodes> = if self.is_real_time {
            Box::new(Paced::new(self.own.clone()))
        } else {
            Box::new(Lockstep::new(vec![self.own.clone()]).map_err(CommandError::usage)?)
        };
        for scene in &self.scenes {
            let outcome = scene.play(node.as_mut(), SCENE_SEED, self.language);
            on_scene(scene, &outcome);
            let is_final = outcome.stop.as_ref().is_some_and(Stop::affects_all_scenes);
            grade.scenes.push((scene, outcome));
            if is_final {
                break;
            }
        }
        let (kinds, count) = (self.lab.runs.len() as u64, self.seed_count());
        for offset in 0..kinds.min(count) {
            if grade.exit() != Exit::Success {
                break;
            }
            let processors = thread::available_parallelism().map_or(1, |count| count.get() as u64);
            let search = Search {
                count: (count - offset).div_ceil(kinds),
                step: kinds,
                jobs: if self.is_real_time { 1 } else { processors },
                shrink_time: Some(SHRINK_TIME),
            };
            let outcome = search.run(&self.setup(self.seeds.start() + offset), progress)?;
            grade.seeds_passed += outcome.runs
                - u64::from(outcome.report.failure.is_some() || outcome.report.undecided.is_some());
            grade.run = Some(outcome);
        }
        Ok(grade)
    }

    /// The options and programs of the run with this seed.
    pub(super) fn setup(&self, seed: u64) -> Setup {
        let mut options =
            self.lab.options(seed, self.language).expect("only a lab with random runs has seeds");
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
