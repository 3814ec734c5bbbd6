//! [`Grade`]: the result of a check, and the one loop over scenes and seeds.
//!
//! The terminal, the book's page and the tests run programs in different ways, and the page cannot block on a program.
//! So the grading loop runs nothing itself: it returns the next [`Step`], and the caller passes in the result.
//!
//! ```text
//!   Plan ─▶ Grade::next_step ─▶ Scene ─▶ record_scene       the written scenes
//!                            ─▶ Scene ─▶ record_scene       then the scene of a short starter, if the lab has one
//!                            ─▶ Scene ─▶ record_scene       then the generated ones, shrunk if one fails
//!                            ─▶ Runs  ─▶ record_runs        then the seeds, one kind of run after the other
//!                            ─▶ None  ─▶ verdict, first_failure
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use node_tester::{
    cost::Cost,
    explanation::{Explanation, MainFile, Origin},
    language::Language,
    options::Options,
    report::Report,
    scenes::{Outcome, Scene, Search, Stop, WORK_AFTER_FAILURE_MAX},
    shrink::Part,
    translate,
    turn::Nodes,
};

use crate::{CodeLanguage, Lab};

/// The seed of a program's random numbers in scenes.
pub const SCENE_SEED: u64 = 1;

/// What a check plays and runs.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The lab.
    pub lab: &'static Lab,
    /// The language of stories.
    pub language: Language,
    /// The scenes, in order.
    pub scenes: Vec<&'static Scene>,
    /// The scene that failed last time. It is played first, provided that the plan's scenes include or generate it.
    pub first_scene: Option<&'static Scene>,
    /// The seeds. They run only after all scenes have passed.
    pub seeds: Option<RangeInclusive<u64>>,
    /// Set if only a part of each run is wanted, such as the part that remains after shrinking.
    pub part: Option<Part>,
    /// True if no scene is played after one that has failed.
    pub stops_at_first_failure: bool,
    /// True if the written scenes go on after a crash or a hang. A score needs that; a learner would only wait.
    pub plays_every_scene: bool,
    /// True if a failed generated scene is shrunk.
    pub shrinks: bool,
    /// True if the program runs by the wall clock. Then no model judges it, and it gets no generated scenes.
    pub is_real_time: bool,
    /// True if the program has begun as a short starter.
    pub is_short: bool,
    /// The programming language whose identifiers appear in hints and stories.
    pub code_language: CodeLanguage,
}

impl Plan {
    /// The whole check of a lab.
    #[must_use]
    pub fn whole(lab: &'static Lab, language: Language) -> Self {
        let scenes = lab.scenes.clone();
        let seeds = Some(1..=lab.seeds);
        Self {
            lab,
            language,
            scenes,
            seeds,
            first_scene: None,
            part: None,
            stops_at_first_failure: false,
            plays_every_scene: false,
            shrinks: true,
            is_real_time: false,
            is_short: false,
            code_language: CodeLanguage::Python,
        }
    }

    /// The same check for a program that runs by the wall clock.
    #[must_use]
    pub fn in_real_time(self) -> Self {
        let scenes = self.scenes.iter().copied().filter(|scene| !scene.is_generated());
        Self { scenes: scenes.collect(), is_real_time: true, ..self }
    }

    /// The same check with the seeds from 1 to `count`.
    #[must_use]
    pub fn with_seeds(self, count: u64) -> Self {
        Self { seeds: Some(1..=count), ..self }
    }

    /// The same check with the same number of seeds, starting at `first`.
    #[must_use]
    pub fn starting_at(self, first: u64) -> Self {
        let shift = |seed: &u64| seed + first - 1;
        let seeds = self.seeds.as_ref().map(|seeds| shift(seeds.start())..=shift(seeds.end()));
        Self { seeds, ..self }
    }

    /// Only one scene or one run of this check.
    #[must_use]
    pub fn only(self, place: Place) -> Self {
        match place {
            Place::Scene(scene) => Self { scenes: vec![scene], seeds: None, ..self },
            Place::Seed(seed) => Self { scenes: Vec::new(), seeds: Some(seed..=seed), ..self },
        }
    }

    /// True if no scene is played after one that has failed in this way.
    #[must_use]
    pub fn ends_at(&self, stop: &Stop) -> bool {
        self.stops_at_first_failure || (stop.affects_all_scenes() && !self.plays_every_scene)
    }

    /// The number of random runs.
    #[must_use]
    pub fn seed_count(&self) -> u64 {
        if self.lab.runs().is_empty() {
            return 0;
        }
        let seeds = self.seeds.as_ref();
        seeds.map_or(0, |seeds| (seeds.end() + 1).saturating_sub(*seeds.start()))
    }
}

/// One scene or one run of a check.
#[derive(Clone, Copy, Debug)]
pub enum Place {
    /// This scene.
    Scene(&'static Scene),
    /// The random run with this seed.
    Seed(u64),
}

/// What a check needs next.
#[derive(Clone, Debug)]
pub enum Step {
    /// Play this scene with [`SCENE_SEED`], and call [`Grade::record_scene`].
    Scene(&'static Scene),
    /// Run one or more of these seeds, starting with the first, and call [`Grade::record_runs`].
    Runs(Box<Seeds>),
}

/// Seeds of one kind of run, which can run in parallel.
#[derive(Clone, Debug)]
pub struct Seeds {
    /// The options shared by all these seeds.
    pub options: Options,
    /// The first seed.
    pub first: u64,
    /// The difference between consecutive seeds.
    pub step: u64,
    /// The number of seeds, at least 1.
    pub count: u64,
}

/// What a check says about a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LabVerdict {
    /// No scene and no run has found a mistake.
    Passed,
    /// The program has broken a rule.
    Failed,
    /// The checker could not decide about a run.
    Undecided,
}

/// The first failure of a check.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Where it happened.
    pub place: Place,
    /// The name of the rule, or the kind of misbehaviour.
    pub rule: &'static str,
    /// What happened, beginning with the conclusion. It may quote the program, and is not escaped.
    pub story: String,
    /// The parts of that story.
    pub explanation: Explanation,
    /// The story in chronological order, before it is shortened for the learner. `mistakes.toml` quotes this text.
    pub chronicle: String,
}

/// The result of a check, which is complete when it has no next step.
#[derive(Clone, Debug)]
pub struct Grade {
    /// What is checked.
    pub plan: Plan,
    /// The scenes that were played. The generated scenes share one entry, which is the smallest failing scene if any
    /// failed.
    pub scenes: Vec<(&'static Scene, Outcome)>,
    /// The number of runs that have passed.
    pub seeds_passed: u64,
    /// The run that has failed or is undecided, or else the one that was recorded last.
    pub report: Option<Report>,
    /// If rerunning the failed seed gave a different run: the first differing message of each run.
    pub difference: Option<[String; 2]>,
    /// What the program could do better, from the scenes that it has passed. It changes no verdict and no score.
    pub advice: BTreeSet<&'static str>,
    /// In a solved lab: the learner's lines that never ran, by their numbers. They are advice too.
    pub missed_lines: BTreeMap<usize, String>,
    /// The cost of the first run of each kind.
    pub cost: Cost,
    /// After a replay of the failure: the name and the text of the program's main file.
    pub(crate) main_file: Option<(String, String)>,
    /// The search through the generated scenes, until it has ended.
    search: Option<Search>,
    /// The plan's `first_scene`, if that is a generated scene and has not been played yet. Its result counts only if it
    /// fails again.
    repeated: Option<&'static Scene>,
    /// The lab's `short_scene`, until it has been played. It is recorded only if it fails, and then in the place of the
    /// generated scenes, so both starters have the same number of scenes, and a score means the same for both.
    short_scene: Option<&'static Scene>,
    /// The work spent on written scenes since the first failure.
    work_after_failure: usize,
}

impl Grade {
    /// A check that has not begun.
    #[must_use]
    pub fn new(mut plan: Plan) -> Self {
        if let Some(written) = plan.first_scene.filter(|scene| !scene.is_generated()) {
            plan.scenes.sort_by_key(|scene| scene.name != written.name);
        }
        // More or different seeds also mean more or different generated scenes.
        let first = plan.seeds.as_ref().map_or(1, |seeds| *seeds.start());
        let count_min = if plan.seed_count() > plan.lab.seeds { plan.seed_count() } else { 0 };
        let search =
            plan.scenes.iter().find_map(|all| Search::new(all, first, count_min, plan.shrinks));
        let count_written =
            |scenes: &[&Scene]| scenes.iter().filter(|scene| !scene.is_generated()).count();
        let is_whole = count_written(&plan.scenes) == count_written(&plan.lab.scenes);
        Self {
            short_scene: if plan.is_short && is_whole { plan.lab.short_scene } else { None },
            repeated: plan.first_scene.filter(|scene| scene.is_generated() && search.is_some()),
            plan,
            scenes: Vec::new(),
            seeds_passed: 0,
            report: None,
            difference: None,
            advice: BTreeSet::new(),
            missed_lines: BTreeMap::new(),
            cost: Cost::default(),
            main_file: None,
            search,
            work_after_failure: 0,
        }
    }

    /// What must be done next; `None` if the check has ended.
    #[must_use]
    pub fn next_step(&self) -> Option<Step> {
        if let Some(scene) = self.repeated.or_else(|| self.due_short_scene()) {
            return Some(Step::Scene(scene));
        }
        if let Some(scene) = self.plan.scenes.get(self.scenes.len()) {
            let stop = self.scenes.last().and_then(|(_, outcome)| outcome.stop.as_ref());
            let has_ended = stop.is_some_and(|stop| self.plan.ends_at(stop))
                || self.work_after_failure > WORK_AFTER_FAILURE_MAX;
            return match self.search() {
                Some(_) if self.verdict() != LabVerdict::Passed => None,
                Some(search) => search.next_scene().map(Step::Scene),
                None => (!has_ended).then_some(Step::Scene(scene)),
            };
        }
        if self.verdict() != LabVerdict::Passed {
            return None;
        }
        self.upcoming_seeds().next().map(Box::new).map(Step::Runs)
    }

    /// The scene of [`Step::Scene`], and the scenes that are likely to follow it. They can be played in parallel, and
    /// are recorded in order for as long as [`Self::next_step`] names them.
    #[must_use]
    pub fn upcoming_scenes(&self) -> Vec<&'static Scene> {
        if let Some(scene) = self.due_short_scene() {
            return vec![scene];
        }
        let written = self.plan.scenes[self.scenes.len()..]
            .iter()
            .take_while(|scene| !scene.is_all_generated());
        let later =
            self.search().map_or_else(|| written.copied().collect(), Search::upcoming_scenes);
        self.repeated.into_iter().chain(later).collect()
    }

    /// The scene of the short starter, if all written scenes have passed.
    fn due_short_scene(&self) -> Option<&'static Scene> {
        let next = self.plan.scenes.get(self.scenes.len());
        let is_due = next.is_none_or(|scene| scene.is_all_generated())
            && self.verdict() == LabVerdict::Passed;
        if is_due { self.short_scene } else { None }
    }

    /// The search through the generated scenes, if it is the current step.
    fn search(&self) -> Option<&Search> {
        let scene = self.plan.scenes.get(self.scenes.len())?;
        if scene.is_all_generated() { self.search.as_ref() } else { None }
    }

    /// A line about the generated scenes, while they are played.
    #[must_use]
    pub fn search_progress(&self) -> Option<String> {
        let search = self.search()?;
        let (done, total) = search.progress();
        Some(if search.has_failed() {
            let percent = 100 * done / total;
            translate!(
                self.plan.language,
                "A generated scene has failed. Looking for a shorter one: {percent}%",
                "Une scène générée a échoué. Recherche d'une scène plus courte : {percent} %"
            )
        } else {
            translate!(
                self.plan.language,
                "{done} of {total} generated scenes",
                "Scènes générées : {done} sur {total}"
            )
        })
    }

    /// The seeds of [`Step::Runs`], and the seeds of the later kinds of runs. They can all run in parallel.
    pub fn upcoming_seeds(&self) -> impl Iterator<Item = Seeds> {
        let Plan { lab, language, seeds, part, .. } = &self.plan;
        let kinds = lab.runs().len() as u64;
        let total = self.plan.seed_count();
        let mut uncounted = self.seeds_passed;
        (0..kinds.min(total)).filter_map(move |kind| {
            let count = (total - kind).div_ceil(kinds);
            let passed = uncounted.min(count);
            uncounted -= passed;
            if passed == count {
                return None;
            }
            let first = seeds.as_ref()?.start() + kind + passed * kinds;
            let options = lab.options(first, *language)?;
            let options = part.iter().fold(options, |whole, part| part.apply(whole));
            Some(Seeds { options, first, step: kinds, count: count - passed })
        })
    }

    /// The limit on the next scene's [`Outcome::work`]. A scene that exceeds it is not counted, and can be abandoned,
    /// because after a failure the learner is waiting for the story.
    #[must_use]
    pub fn scene_work_max(&self) -> usize {
        if self.limits_written_scenes() {
            WORK_AFTER_FAILURE_MAX.saturating_sub(self.work_after_failure)
        } else {
            self.search().map_or(usize::MAX, Search::work_max)
        }
    }

    fn limits_written_scenes(&self) -> bool {
        // The limit does not apply in real time, where the work mostly comes from polling the program every
        // millisecond.
        self.verdict() == LabVerdict::Failed
            && !self.plan.plays_every_scene
            && !self.plan.is_real_time
    }

    /// Records the result of [`Step::Scene`].
    pub fn record_scene(&mut self, scene: &'static Scene, outcome: Outcome) {
        if self.limits_written_scenes() {
            self.work_after_failure += outcome.work;
            if self.work_after_failure > WORK_AFTER_FAILURE_MAX {
                return;
            }
        }
        if self.repeated.take().is_some() {
            if outcome.stop.is_none() {
                return;
            }
            // The failed scene replaces the search, which would only find and shrink the same scene again.
            self.search = None;
            self.plan.scenes.retain(|other| !other.is_all_generated());
            self.plan.scenes.insert(0, scene);
        } else if self.due_short_scene().is_some() {
            self.short_scene = None;
            if outcome.stop.is_none() {
                return;
            }
            self.search = None;
            self.plan.scenes.retain(|other| !other.is_all_generated());
            self.plan.scenes.push(scene);
        }
        if outcome.stop.is_none() {
            self.advice.extend(&outcome.advice);
        }
        match self.search.as_mut() {
            Some(search) if scene.is_generated() => self.scenes.extend(search.record(outcome)),
            _ => self.scenes.push((scene, outcome)),
        }
    }

    /// Plays the scene of [`Step::Scene`] with node 0 of `nodes`, and records it.
    pub fn play(&mut self, scene: &'static Scene, nodes: &mut dyn Nodes) {
        let language = self.plan.language;
        let work_max = self.scene_work_max();
        let outcome = scene.play_while(nodes, SCENE_SEED, language, &|work| work <= work_max);
        self.record_scene(scene, outcome);
    }

    /// Records the result of the first `count` seeds of [`Step::Runs`]. All of them have passed, except perhaps the
    /// seed of `report`. If all have passed, `report` belongs to the first seed.
    pub fn record_runs(&mut self, count: u64, report: Report) {
        let first = self.plan.seeds.as_ref().map_or(1, |seeds| *seeds.start());
        if report.seed < first + self.plan.lab.runs().len() as u64 {
            self.cost.add_run(&report);
        }
        self.seeds_passed +=
            count - u64::from(report.failure.is_some() || report.undecided.is_some());
        self.report = Some(report);
    }

    /// What the steps so far say about the program.
    #[must_use]
    pub fn verdict(&self) -> LabVerdict {
        match &self.report {
            _ if self.failed_scenes().next().is_some() => LabVerdict::Failed,
            Some(report) if report.failure.is_some() => LabVerdict::Failed,
            Some(report) if report.undecided.is_some() => LabVerdict::Undecided,
            _ => LabVerdict::Passed,
        }
    }

    /// True if all scenes of the lab have passed, and at least as many seeds as it asks for.
    #[must_use]
    pub fn is_solved(&self) -> bool {
        let lab = self.plan.lab;
        let is_due = |scene: &&&Scene| !(self.plan.is_real_time && scene.is_generated());
        let scene_count = lab.scenes.iter().filter(is_due).count();
        let is_whole = self.scenes.len() == scene_count && self.seeds_passed >= lab.seeds;
        is_whole && self.verdict() == LabVerdict::Passed
    }

    /// The scenes that have failed, in the lab's order. So the story does not depend on which was played first.
    pub fn failed_scenes(&self) -> impl Iterator<Item = &(&'static Scene, Outcome)> {
        let mut failed: Vec<_> =
            self.scenes.iter().filter(|(_, outcome)| outcome.stop.is_some()).collect();
        let all = &self.plan.lab.scenes;
        failed.sort_by_key(|(scene, _)| {
            all.iter().take_while(|other| other.name != scene.name).count()
        });
        failed.into_iter()
    }

    /// The number of scenes that have passed.
    #[must_use]
    pub fn scenes_passed(&self) -> usize {
        self.scenes.len() - self.failed_scenes().count()
    }

    /// The first scene that has failed, or else the last one.
    #[must_use]
    pub fn shown_scene(&self) -> Option<&(&'static Scene, Outcome)> {
        self.failed_scenes().next().or_else(|| self.scenes.last())
    }

    /// What the player shows: the failure, or else the last run or scene.
    #[must_use]
    pub fn shown_report(&self) -> Option<Report> {
        self.report.clone().or_else(|| {
            let (scene, outcome) = self.shown_scene()?;
            Some(outcome.to_report(scene, SCENE_SEED, self.plan.language))
        })
    }

    /// The part of its run that the report shows, unless that is the whole run.
    #[must_use]
    pub fn part(&self) -> Option<Part> {
        let report = self.report.as_ref()?;
        let whole = self.plan.lab.options(report.seed, self.plan.language)?;
        (report.options.requests != whole.requests).then(|| Part::of(&report.options))
    }

    /// Why the checker could not decide.
    #[must_use]
    pub fn undecided(&self) -> Option<&str> {
        self.report.as_ref()?.undecided.as_deref()
    }

    /// The first failure, in the language of the plan.
    #[must_use]
    pub fn first_failure(&self) -> Option<Failure> {
        let language = self.plan.language;
        let (place, origin, mut explanation, chronicle) = match self.failed_scenes().next() {
            Some((scene, outcome)) => (
                Place::Scene(scene),
                Origin::Scene(scene.name),
                outcome.explanation(language)?,
                outcome.explain(language),
            ),
            None => {
                let report = self.report.as_ref()?;
                let seed = report.seed;
                (Place::Seed(seed), Origin::Seed(seed), report.explanation()?, report.explain())
            }
        };
        if let Some((name, source)) = &self.main_file {
            let own_lines = self.plan.learners_lines(source).into_keys().collect();
            explanation.name_other_lines(&MainFile::new(name, source, &own_lines), language);
        }
        let story = explanation.to_text(origin, language);
        Some(Failure { place, rule: explanation.rule, story, explanation, chronicle })
    }
}

impl Place {
    /// The name of the scene, if this place is a scene.
    #[must_use]
    pub const fn scene(self) -> Option<&'static str> {
        match self {
            Self::Scene(scene) => Some(scene.name),
            Self::Seed(_) => None,
        }
    }

    /// The seed, if it is a run.
    #[must_use]
    pub const fn seed(self) -> Option<u64> {
        match self {
            Self::Scene(_) => None,
            Self::Seed(seed) => Some(seed),
        }
    }
}

#[cfg(test)]
mod tests {
    use node_tester::{
        language::Language,
        rulebook::Rule,
        scenes::{Links, Outcome, Stop},
    };

    use super::{Grade, Lab, LabVerdict, Place, Plan, Step, WORK_AFTER_FAILURE_MAX};

    const BROKEN: Stop = Stop::Broken(Rule { name: "rule", text: [""; 2] });

    fn outcome(stop: Option<Stop>) -> Outcome {
        Outcome {
            stop,
            story: Vec::new(),
            clues: Vec::new(),
            advice: Vec::new(),
            transcript: Vec::new(),
            links: Links::default(),
            steps: Vec::new(),
            work: 0,
        }
    }

    /// Runs the grading loop with fake results, one seed at a time. Returns the seeds in the order in which they ran.
    fn grade(plan: Plan, failing_scenes: &str, undecided_seed: u64) -> (Grade, Vec<u64>) {
        let mut grade = Grade::new(plan);
        let mut seeds = Vec::new();
        while let Some(step) = grade.next_step() {
            match step {
                Step::Scene(scene) => {
                    grade.record_scene(
                        scene,
                        outcome(
                            failing_scenes
                                .split(' ')
                                .any(|name| name == scene.name)
                                .then_some(BROKEN),
                        ),
                    );
                }
                Step::Runs(next) => {
                    let scene = grade.plan.lab.scenes[0];
                    let mut report = outcome(None).to_report(scene, next.first, Language::English);
                    report.undecided = (next.first == undecided_seed).then(String::new);
                    seeds.push(next.first);
                    grade.record_runs(1, report);
                }
            }
        }
        (grade, seeds)
    }

    /// This lab has three kinds of runs, and six seeds.
    fn plan() -> Plan {
        Plan::whole(Lab::named("room").unwrap(), Language::English)
    }

    #[test]
    fn every_seed_runs_once_and_only_a_whole_check_solves_a_lab() {
        let (whole, seeds) = grade(plan().with_seeds(7), "", 0);
        assert_eq!((seeds, whole.is_solved()), (vec![1, 4, 7, 2, 5, 3, 6], true));
        let (part, seeds) = grade(plan().with_seeds(2), "", 0);
        assert_eq!(
            (seeds, part.verdict(), part.is_solved()),
            (vec![1, 2], LabVerdict::Passed, false)
        );
    }

    #[test]
    fn the_scene_that_failed_last_is_played_first_but_failures_are_reported_in_lab_order() {
        let earliest = plan().scenes[0].name;
        let written = plan().scenes[2].name;
        for name in [written, "random-2:3.9"] {
            let plan = || Plan { first_scene: plan().lab.scene_named(name), ..plan() };
            let (failed, _) = grade(plan(), &format!("{name} {earliest}"), 0);
            assert_eq!(failed.scenes[0].0.name, name);
            assert_eq!(failed.plan.scenes.len(), plan().scenes.len());
            assert_eq!(failed.first_failure().unwrap().place.scene(), Some(earliest));
            assert_eq!(grade(plan(), name, 0).0.verdict(), LabVerdict::Failed);
            assert_eq!(grade(plan(), "random-2", 0).0.verdict(), LabVerdict::Failed);
            assert!(grade(plan(), "", 0).0.is_solved());
        }
    }

    #[test]
    fn only_a_short_starter_plays_the_short_scene_and_the_number_of_scenes_stays_the_same() {
        const NAME: &str = "election-restriction";
        let long = Plan::whole(Lab::named("raft-vote").unwrap(), Language::English);
        let short = Plan { is_short: true, ..long.clone() };
        let count = long.scenes.len();
        assert!(grade(long, NAME, 0).0.is_solved() && grade(short.clone(), "", 0).0.is_solved());

        let (failed, seeds) = grade(short.clone(), NAME, 0);
        assert_eq!(failed.first_failure().unwrap().place.scene(), Some(NAME));
        assert_eq!((failed.scenes_passed(), failed.plan.scenes.len()), (count - 1, count));
        assert!(seeds.is_empty());
        assert_eq!(grade(short.clone().in_real_time(), NAME, 0).0.verdict(), LabVerdict::Failed);

        let (early, _) = grade(short.clone(), &format!("election {NAME}"), 0);
        assert_eq!(early.failed_scenes().count(), 1);
        let first = Place::Scene(short.scenes[0]);
        assert_eq!(grade(short.only(first), NAME, 0).0.verdict(), LabVerdict::Passed);
    }

    #[test]
    fn after_a_failure_the_remaining_written_scenes_share_a_limited_work_budget() {
        let played = |plan, failing: usize| {
            let mut grade = Grade::new(plan);
            while let Some(Step::Scene(scene)) = grade.next_step()
                && grade.search().is_none()
            {
                let stop = (grade.scenes.len() == failing).then_some(BROKEN);
                let work = WORK_AFTER_FAILURE_MAX / 2;
                grade.record_scene(scene, Outcome { work, ..outcome(stop) });
            }
            grade.scenes.len()
        };
        let count = plan().scenes.len() - 1;
        assert!(count > 3);
        assert_eq!(played(plan(), 0), 3);
        assert_eq!(played(plan(), count), count);
        assert_eq!(played(Plan { plays_every_scene: true, ..plan() }, 0), count);
    }

    #[test]
    fn no_seed_runs_after_a_failed_scene_or_an_undecided_run() {
        let first = plan().scenes[0].name;
        let count = plan().scenes.iter().filter(|scene| !scene.is_generated()).count();
        let (failed, seeds) = grade(plan(), first, 0);
        assert_eq!(
            (failed.verdict(), failed.scenes.len(), seeds),
            (LabVerdict::Failed, count, vec![])
        );
        let (stopped, _) = grade(Plan { stops_at_first_failure: true, ..plan() }, first, 0);
        assert_eq!(stopped.scenes.len(), 1);
        assert!(stopped.counts().ends_with("not played. The check ends early after a failure."));
        let (undecided, seeds) = grade(plan(), "", 2);
        assert_eq!((undecided.verdict(), seeds), (LabVerdict::Undecided, vec![1, 4, 2]));
        assert_eq!(undecided.seeds_passed, 2);
    }
}
