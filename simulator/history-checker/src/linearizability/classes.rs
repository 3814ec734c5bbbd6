//! Operations of unknown outcome, grouped into classes of identical operations. The operations of a class are
//! interchangeable, so the search always uses the earliest invoked one.

use alloc::{collections::BTreeMap, collections::BTreeSet, vec, vec::Vec};

use super::Span;
use crate::register::{Register, Step, Value};

/// Equal operations, in the order of their invocations.
struct Class {
    operations: Vec<usize>,
    used: usize,
}

/// All classes, and how many operations of each are used.
pub(super) struct Classes {
    all: Vec<Class>,
    class_of_step: BTreeMap<Step, usize>,
    /// The classes that write each value.
    writers: BTreeMap<Value, Vec<usize>>,
}

/// The classes that the search can choose from.
#[derive(Default)]
pub(super) struct Choices {
    /// Classes with an operation that may be done.
    pub(super) available: Vec<usize>,
    /// Classes with an operation that could be done if fewer were used.
    pub(super) exhausted: Vec<usize>,
    /// The number of classes inspected.
    pub(super) inspected_count: u64,
}

/// The values that currently blocked operations are waiting for.
#[derive(Default)]
pub(crate) struct WantedValues {
    /// The specific values that some operations wait for.
    pub(crate) values: BTreeSet<Value>,
    /// True if some operation waits for any value other than the current value.
    pub(crate) any_other: bool,
}

impl Classes {
    pub(super) fn new(register: &Register, spans: &[Span]) -> Self {
        let mut unknown: Vec<usize> =
            (0..spans.len()).filter(|operation| spans[*operation].returned.is_none()).collect();
        unknown.sort_by_key(|operation| spans[*operation].invoked);
        let mut classes =
            Self { all: Vec::new(), class_of_step: BTreeMap::new(), writers: BTreeMap::new() };
        for operation in unknown {
            let step = register.steps()[operation];
            let next = classes.all.len();
            let class = *classes.class_of_step.entry(step).or_insert(next);
            if class == next {
                classes.all.push(Class { operations: Vec::new(), used: 0 });
                if let Some(value) = step.written_value() {
                    classes.writers.entry(value).or_default().push(class);
                }
            }
            classes.all[class].operations.push(operation);
        }
        classes
    }

    pub(super) fn used(&self, class: usize) -> usize {
        self.all[class].used
    }

    /// The operation of `class` that is used next, if one is left.
    pub(super) fn next(&self, class: usize) -> Option<usize> {
        self.all[class].operations.get(self.all[class].used).copied()
    }

    pub(super) fn use_next(&mut self, class: usize) {
        self.all[class].used += 1;
    }

    /// Undoes [`Self::use_next`].
    pub(super) fn undo_use(&mut self, class: usize) {
        self.all[class].used -= 1;
    }

    /// The classes that change `current` to a wanted value, at once or through further compare-and-sets.
    pub(super) fn choices(&self, register: &Register, current: Value, goal: Goal<'_>) -> Choices {
        let mut choices = Choices::default();
        if goal.wanted.any_other {
            for class in 0..self.all.len() {
                self.offer(register, current, class, goal.horizon, &mut choices);
            }
            return choices;
        }
        let mut reached_values = goal.wanted.values.clone();
        let mut unfollowed: Vec<Value> = reached_values.iter().copied().collect();
        while let Some(value) = unfollowed.pop() {
            for step in Step::uncertain_changes(current, value) {
                if let Some(class) = self.class_of_step.get(&step) {
                    self.offer(register, current, *class, goal.horizon, &mut choices);
                }
            }
            if !goal.allows_chains {
                continue;
            }
            for class in self.writers.get(&value).into_iter().flatten() {
                choices.inspected_count += 1;
                let step = register.steps()[self.all[*class].operations[0]];
                let Step::MaybeSwap { expected, .. } = step else {
                    continue;
                };
                match self.availability(register, *class, goal.horizon) {
                    Availability::Available if reached_values.insert(expected) => {
                        unfollowed.push(expected);
                    }
                    Availability::Exhausted => choices.exhausted.push(*class),
                    _ => {}
                }
            }
        }
        choices
    }

    /// True if operations of unknown outcome can write `value` before `horizon`, starting from `current`. If this fails
    /// only because too many operations are already used, adds the classes that ran out to `exhausted`.
    pub(super) fn can_write(
        &self,
        register: &Register,
        current: Value,
        value: Value,
        horizon: usize,
        exhausted: &mut Vec<usize>,
    ) -> bool {
        let len_before = exhausted.len();
        let mut reached_values = BTreeSet::from([value]);
        let mut unfollowed = vec![value];
        while let Some(next) = unfollowed.pop() {
            for class in self.writers.get(&next).into_iter().flatten().copied() {
                let step = register.steps()[self.all[class].operations[0]];
                match (self.availability(register, class, horizon), step) {
                    (Availability::Exhausted, _) => exhausted.push(class),
                    (Availability::Available, Step::MaybeSwap { expected, .. })
                        if expected != current
                            && !register.is_written_before(expected, horizon) =>
                    {
                        if reached_values.insert(expected) {
                            unfollowed.push(expected);
                        }
                    }
                    (Availability::Available, _) => {
                        exhausted.truncate(len_before);
                        return true;
                    }
                    (Availability::Later, _) => {}
                }
            }
        }
        false
    }

    fn offer(
        &self,
        register: &Register,
        current: Value,
        class: usize,
        horizon: usize,
        choices: &mut Choices,
    ) {
        choices.inspected_count += 1;
        let fits = register.effect(current, self.all[class].operations[0]).is_some();
        match self.availability(register, class, horizon) {
            Availability::Available if fits => choices.available.push(class),
            Availability::Exhausted if fits => choices.exhausted.push(class),
            _ => {}
        }
    }

    fn availability(&self, register: &Register, class: usize, horizon: usize) -> Availability {
        let is_early = |operation: usize| register.spans()[operation].invoked < horizon;
        if self.next(class).is_some_and(is_early) {
            Availability::Available
        } else if is_early(self.all[class].operations[0]) {
            Availability::Exhausted
        } else {
            Availability::Later
        }
    }
}

/// What the search needs from the classes.
#[derive(Clone, Copy)]
pub(super) struct Goal<'a> {
    pub(super) wanted: &'a WantedValues,
    /// Only operations that were invoked before this position may be done.
    pub(super) horizon: usize,
    /// True if a chain of several operations may lead to the value.
    pub(super) allows_chains: bool,
}

enum Availability {
    Available,
    Exhausted,
    Later,
}
