//! [`Search`]: plays the generated scenes of a lab until one fails, and then leaves out the steps that do not matter.
//!
//! The search runs no program itself: the caller asks for the next scene, plays it, and reports the outcome. Shrinking
//! is limited by the number of program starts rather than by time, so the same program always gets the same story.

use std::ops::Range;

use super::{Event, Outcome, Scene, Stop, WORK_AFTER_FAILURE_MAX, generated::Selection};
use crate::rulebook::Rulebook;

/// The maximum number of program starts that shrinking may use.
const STARTS_MAX: usize = 80;
/// The amount of [`Outcome::work`] that takes about as long as starting the program, and is counted as one start.
const WORK_PER_START: usize = 1000;
const UPCOMING_MAX: usize = 64;

/// The search for a generated scene that a program fails.
#[derive(Clone, Debug)]
pub struct Search {
    rulebook: &'static Rulebook,
    /// The numbers of all scenes to play. Numbers from `stress_start` on denote stress scenes.
    numbers: Range<u64>,
    stress_start: u64,
    shrinks: bool,
    /// The number of the scene that is played or shrunk.
    number: u64,
    next: Option<&'static Scene>,
    /// The result to report: the smallest failure so far, or the first scene if no scene has failed.
    shown: Option<(&'static Scene, Outcome)>,
    /// The name of the placeholder for all generated scenes.
    name: &'static str,
    /// The next attempt leaves out `length` steps from this position on.
    position: usize,
    length: usize,
    /// The number of program starts that shrinking has used.
    starts: usize,
}

impl Search {
    /// Creates a search that plays at least `count_min` scenes, starting with number `first`. Returns `None` unless
    /// `all` is the placeholder for a lab's generated scenes.
    #[must_use]
    pub fn new(all: &'static Scene, first: u64, count_min: u64, shrinks: bool) -> Option<Self> {
        if !all.is_all_generated() {
            return None;
        }

        let rulebook = all.rulebook?;
        let generator = rulebook.generator?;
        let count = generator.scene_count.max(count_min);
        let stress_count = generator.stress_count() * count / generator.scene_count;
        Some(Self {
            rulebook,
            numbers: first..first + count + stress_count,
            stress_start: first + count,
            shrinks,
            number: first,
            next: rulebook
                .generated(&Selection { number: first, ..Selection::default() }.to_string()),
            shown: None,
            name: all.name,
            position: 0,
            length: 0,
            starts: 0,
        })
    }

    const fn select(&self, number: u64, steps: Option<Vec<u64>>) -> Selection {
        match number.checked_sub(self.stress_start) {
            Some(index) => Selection { number: self.numbers.start + index, is_stress: true, steps },
            None => Selection { number, is_stress: false, steps },
        }
    }

    /// The scene to play; `None` if the search has ended.
    #[must_use]
    pub const fn next_scene(&self) -> Option<&'static Scene> {
        self.next
    }

    /// The next scene, and some of the scenes that will follow unless there is a failure.
    #[must_use]
    pub fn upcoming_scenes(&self) -> Vec<&'static Scene> {
        // During shrinking, each attempt depends on the outcome of the previous attempt.
        let later_count = if self.has_failed() { 0 } else { UPCOMING_MAX };
        let later = (self.number + 1..self.numbers.end).take(later_count);
        let scene = |number| self.rulebook.generated(&self.select(number, None).to_string());
        self.next.into_iter().chain(later.filter_map(scene)).collect()
    }

    /// True if a scene has failed.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.shown.as_ref().is_some_and(|(_, outcome)| outcome.stop.is_some())
    }

    /// The [`Outcome::work`] after which the caller may abandon the next scene. A shrinking attempt that runs longer
    /// than the failed scene is unlikely to fail, and would not shorten the story.
    #[must_use]
    pub fn work_max(&self) -> usize {
        match &self.shown {
            Some((_, failed)) if self.has_failed() => {
                (failed.work * 5 / 4 + 100).min(WORK_AFTER_FAILURE_MAX)
            }
            _ => usize::MAX,
        }
    }

    /// The progress as `(done, total)`. It counts scenes until a scene fails, and then the program starts used for
    /// shrinking.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        if self.has_failed() {
            (self.starts.min(STARTS_MAX) as u64, STARTS_MAX as u64)
        } else {
            (self.number - self.numbers.start, self.numbers.end - self.numbers.start)
        }
    }

    /// Records the outcome of [`Self::next_scene`]. Once the search has ended, returns the smallest failing scene, or
    /// the placeholder scene if all scenes passed.
    pub fn record(&mut self, outcome: Outcome) -> Option<(&'static Scene, Outcome)> {
        let next = if self.has_failed() { self.shrink(outcome) } else { self.explore(outcome) };
        self.next = next.and_then(|selection| self.rulebook.generated(&selection.to_string()));
        if self.next.is_none() { self.shown.take() } else { None }
    }

    /// Handles an outcome before the first failure, and returns the scene to play next.
    fn explore(&mut self, outcome: Outcome) -> Option<Selection> {
        if outcome.stop.is_none() {
            if self.shown.is_none() {
                let all = Scene { name: self.name, ..*self.next? };
                self.shown = Some((Box::leak(Box::new(all)), outcome));
            }
            self.number += 1;
            return self.numbers.contains(&self.number).then(|| self.select(self.number, None));
        }

        let is_quick = !has_hit_limit(&outcome);
        self.length = outcome.steps.len().div_ceil(2);
        self.shown = Some((self.next?, outcome));
        if self.shrinks && is_quick { self.next_attempt() } else { None }
    }

    /// Handles the outcome of a shrinking attempt, and returns the next attempt.
    fn shrink(&mut self, outcome: Outcome) -> Option<Selection> {
        let is_given_up = outcome.work > self.work_max();
        if has_hit_limit(&outcome) && !is_given_up {
            return None;
        }

        // Charge an attempt that exceeds its work limit the cost of the smallest failure. The count is then the same
        // whether or not the caller has stopped the attempt early.
        let (_, smallest) = self.shown.as_ref()?;
        let counted = if is_given_up { smallest } else { &outcome };
        let is_start = |(_, event): &&(u64, Event)| matches!(event, Event::Started(_));
        self.starts += counted.transcript.iter().filter(is_start).count().max(1);
        self.starts += counted.work / WORK_PER_START;

        // An attempt only replaces the smallest failure if it breaks the same rule.
        let rule = |outcome: &Outcome| outcome.stop.as_ref().map(Stop::name);
        if !is_given_up && rule(&outcome) == rule(smallest) {
            let steps = Some(outcome.steps.clone());
            let name = self.select(self.number, steps).to_string();
            self.length = self.length.min(outcome.steps.len().div_ceil(2));
            self.shown = Some((self.rulebook.generated(&name)?, outcome));
        } else {
            self.position += self.length;
        }

        if self.starts < STARTS_MAX { self.next_attempt() } else { None }
    }

    /// Delta debugging: leaves out each half of the steps, then each quarter, and so on.
    fn next_attempt(&mut self) -> Option<Selection> {
        let (_, smallest) = self.shown.as_ref()?;
        let steps = &smallest.steps;
        if self.position >= steps.len() {
            self.position = 0;
            self.length /= 2;
        }
        if self.length == 0 {
            return None;
        }

        let end = steps.len().min(self.position + self.length);
        let kept = [&steps[..self.position], &steps[end..]].concat();
        Some(self.select(self.number, Some(kept)))
    }
}

/// True if the program hangs or floods. Each further attempt with it would take seconds.
fn has_hit_limit(outcome: &Outcome) -> bool {
    outcome.stop.as_ref().is_some_and(|stop| stop.affects_all_scenes() && stop.name() != "exit")
}
