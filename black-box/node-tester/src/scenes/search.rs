//! [`Search`]: plays the generated scenes of a lab until one fails, and then leaves out the steps that do not matter.
//!
//! It calls nothing: it names the next scene, and is given the outcome. Shrinking is limited by the number of times
//! that the program starts, not by a clock, so a program always gets the same story.

use std::ops::Range;

use super::{Event, Outcome, Scene, Stop, WORK_AFTER_FAILURE_MAX, generated::Selection};
use crate::rulebook::Rulebook;

/// Shrinking ends when it has started the program so often.
const STARTS_MAX: usize = 80;
/// So much [`Outcome::work`] takes about as long as a start, and counts as one.
const WORK_PER_START: usize = 1000;
const UPCOMING_MAX: usize = 64;

/// The search for a generated scene that a program fails.
#[derive(Clone, Debug)]
pub struct Search {
    rulebook: &'static Rulebook,
    /// The ordinary scenes have these numbers. Those from `stress_start` on stand for the stress scenes.
    numbers: Range<u64>,
    stress_start: u64,
    shrinks: bool,
    /// The number of the scene that is played or shrunk.
    number: u64,
    next: Option<&'static Scene>,
    /// The smallest failure so far, or else the first scene.
    shown: Option<(&'static Scene, Outcome)>,
    /// The name of the scene that stands for all.
    name: &'static str,
    /// The next attempt leaves out `length` steps from this position on.
    position: usize,
    length: usize,
    starts: usize,
}

impl Search {
    /// A search through the scenes from the number `first` on, of which it plays at least `count_min`. `None` unless
    /// `all` stands for the generated scenes of a lab.
    #[must_use]
    pub fn new(all: &'static Scene, first: u64, count_min: u64, shrinks: bool) -> Option<Self> {
        let rulebook = all.rulebook.filter(|_| all.is_all_generated())?;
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

    /// The next scene, and some that follow it if none fails.
    #[must_use]
    pub fn upcoming_scenes(&self) -> Vec<&'static Scene> {
        let later = (self.number + 1..self.numbers.end).take(if self.has_failed() {
            0
        } else {
            UPCOMING_MAX
        });
        let scene = |number| self.rulebook.generated(&self.select(number, None).to_string());
        self.next.into_iter().chain(later.filter_map(scene)).collect()
    }

    /// True if a scene has failed.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.shown.as_ref().is_some_and(|(_, outcome)| outcome.stop.is_some())
    }

    /// The [`Outcome::work`] beyond which the next scene can be given up. An attempt that outlasts the failed scene is
    /// unlikely to fail, and would make no shorter story.
    #[must_use]
    pub fn work_max(&self) -> usize {
        match &self.shown {
            Some((_, failed)) if self.has_failed() => {
                (failed.work * 5 / 4 + 100).min(WORK_AFTER_FAILURE_MAX)
            }
            _ => usize::MAX,
        }
    }

    /// How much is done, and of how much: of the scenes, or after a failure of the shrinking.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        if self.has_failed() {
            (self.starts.min(STARTS_MAX) as u64, STARTS_MAX as u64)
        } else {
            (self.number - self.numbers.start, self.numbers.end - self.numbers.start)
        }
    }

    /// Takes the outcome of [`Self::next_scene`]. At the end it returns the result: the smallest scene that fails, or
    /// else the scene that stands for all.
    pub fn record(&mut self, outcome: Outcome) -> Option<(&'static Scene, Outcome)> {
        let next = if self.has_failed() { self.shrink(outcome) } else { self.explore(outcome) };
        self.next = next.and_then(|selection| self.rulebook.generated(&selection.to_string()));
        if self.next.is_none() { self.shown.take() } else { None }
    }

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
        self.next_attempt().filter(|_| self.shrinks && is_quick)
    }

    fn shrink(&mut self, outcome: Outcome) -> Option<Selection> {
        let is_given_up = outcome.work > self.work_max();
        if has_hit_limit(&outcome) && !is_given_up {
            return None;
        }
        // The count must not depend on whether the caller has stopped the attempt.
        let counted = if is_given_up { &self.shown.as_ref()?.1 } else { &outcome };
        let is_start = |(_, event): &&(u64, Event)| matches!(event, Event::Started(_));
        self.starts += counted.transcript.iter().filter(is_start).count().max(1);
        self.starts += counted.work / WORK_PER_START;
        let rule = |outcome: &Outcome| outcome.stop.as_ref().map(Stop::name);
        if !is_given_up && rule(&outcome) == rule(&self.shown.as_ref()?.1) {
            let steps = Some(outcome.steps.clone());
            let name = self.select(self.number, steps).to_string();
            self.length = self.length.min(outcome.steps.len().div_ceil(2));
            self.shown = Some((self.rulebook.generated(&name)?, outcome));
        } else {
            self.position += self.length;
        }
        self.next_attempt().filter(|_| self.starts < STARTS_MAX)
    }

    /// Delta debugging: leaves out each half of the steps, then each quarter, and so on.
    fn next_attempt(&mut self) -> Option<Selection> {
        let steps = &self.shown.as_ref()?.1.steps;
        if self.position >= steps.len() {
            (self.position, self.length) = (0, self.length / 2);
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
