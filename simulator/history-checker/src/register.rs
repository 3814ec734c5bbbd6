//! [`Register`]: the operations on one key, each with its effect on the value and the values on which it can have ended
//! as it did.
//!
//! For each value, a register tracks which pending operations must still read it and by when, and which can still write
//! it and from when. An order is a dead end if it overwrites a value that an operation still needs and that no
//! operation can write again in time.

use alloc::{collections::BTreeMap, collections::BTreeSet, vec, vec::Vec};

use crate::{
    history::{OpInput, OpOutput, Operation},
    linearizability::{Span, WantedValues},
    operation::OpEnd,
};

/// The number of a value, in the order of appearance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Value(u32);

/// No value: the initial state of a key, and its state after a delete.
pub(crate) const NOTHING: Value = Value(0);

/// Stands for all values that no operation can distinguish.
const INDISTINCT: Value = Value(1);

/// An operation with what is known about its outcome. `Maybe` stands for an unknown outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Read(Value),
    Write(Value),
    Swap { expected: Value, new: Value },
    Mismatch { expected: Value },
    Delete { existed: bool },
    MaybeWrite(Value),
    MaybeSwap { expected: Value, new: Value },
    MaybeDelete,
}

/// The operations on one key that can matter to a linearization.
#[derive(Clone, Debug, Default)]
pub(crate) struct Register {
    steps: Vec<Step>,
    spans: Vec<Span>,
    operation_indexes: Vec<usize>,
    /// For each operation a number that equal operations share.
    kinds: Vec<usize>,
    kinds_len: usize,
    /// For each value, the pending operations that read it, by the positions of their returns, and those that write it,
    /// by the positions of their invocations.
    readers: Vec<BTreeSet<(usize, usize)>>,
    writers: Vec<BTreeSet<(usize, usize)>>,
}

/// Pending operations that read a value that no other operation writes in time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnservedReaders {
    /// The reader that returns first.
    pub(crate) first: Span,
    /// A reader that was invoked late, usually the last one.
    pub(crate) last: Span,
}

/// How many readers of a value are compared to find one that was invoked late.
const READERS_CHECKED_MAX: usize = 8;

/// Which part of a history counts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scope<'a> {
    /// Only events before this position count.
    pub(crate) until: usize,
    /// The indexes of operations whose write counts but whose read is ignored.
    pub(crate) write_only: Option<&'a BTreeSet<usize>>,
    /// True if real time does not matter: any operation may come before any other one.
    pub(crate) is_timeless: bool,
}

impl Default for Scope<'_> {
    /// The whole history counts.
    fn default() -> Self {
        Self { until: usize::MAX, write_only: None, is_timeless: false }
    }
}

impl Value {
    /// The value as an index, from 0.
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

impl Step {
    /// The value that the register must hold for the operation to have its observed result, if only one value fits.
    pub(crate) const fn required_value(self) -> Option<Value> {
        match self {
            Self::Read(value) => Some(value),
            Self::Swap { expected, .. } => Some(expected),
            Self::Delete { existed: false } => Some(NOTHING),
            // An operation of unknown outcome need not be done, so it requires nothing.
            _ => None,
        }
    }

    /// Simplifies the operation: a compare-and-set whose new value equals its expected value becomes a read.
    const fn simplified(self) -> Option<Self> {
        match self {
            Self::Swap { expected, new } if expected.0 == new.0 => Some(Self::Read(expected)),
            Self::MaybeSwap { expected, new } if expected.0 == new.0 => None,
            _ => Some(self),
        }
    }

    /// Only the write of the operation, without what it read. `None` if it wrote nothing.
    const fn write_only(self) -> Option<Self> {
        match self {
            Self::Swap { new, .. } => Some(Self::Write(new)),
            Self::MaybeSwap { new, .. } => Some(Self::MaybeWrite(new)),
            Self::Delete { existed: true } => Some(Self::Write(NOTHING)),
            Self::Write(_) | Self::MaybeWrite(_) | Self::MaybeDelete => Some(self),
            Self::Read(_) | Self::Mismatch { .. } | Self::Delete { existed: false } => None,
        }
    }

    /// Converts an operation of unknown outcome into the equivalent operation that certainly happened.
    const fn as_certain(self) -> Option<Self> {
        match self {
            Self::MaybeWrite(value) => Some(Self::Write(value)),
            Self::MaybeSwap { expected, new } => Some(Self::Swap { expected, new }),
            _ => None,
        }
    }

    /// The same operation, writing a value that no operation can distinguish.
    const fn with_indistinct_value(self) -> Self {
        match self {
            Self::Write(_) => Self::Write(INDISTINCT),
            Self::MaybeWrite(_) => Self::MaybeWrite(INDISTINCT),
            Self::Swap { expected, .. } => Self::Swap { expected, new: INDISTINCT },
            Self::MaybeSwap { expected, .. } => Self::MaybeSwap { expected, new: INDISTINCT },
            _ => self,
        }
    }

    /// The value that the operation reads or compares with, and so can tell apart from all other values.
    const fn distinguished_value(self) -> Option<Value> {
        match self {
            Self::Read(value) => Some(value),
            Self::Swap { expected, .. }
            | Self::MaybeSwap { expected, .. }
            | Self::Mismatch { expected } => Some(expected),
            Self::Write(_) | Self::MaybeWrite(_) | Self::Delete { .. } | Self::MaybeDelete => None,
        }
    }

    /// The operations of unknown outcome that change `state` to `value`.
    pub(crate) fn uncertain_changes(state: Value, value: Value) -> impl Iterator<Item = Self> {
        let write = match value {
            NOTHING => Self::MaybeDelete,
            value => Self::MaybeWrite(value),
        };
        [write, Self::MaybeSwap { expected: state, new: value }].into_iter()
    }

    /// The value that the operation writes, if it changes something.
    pub(crate) const fn written_value(self) -> Option<Value> {
        match self {
            Self::Write(value) | Self::MaybeWrite(value) => Some(value),
            Self::Swap { new, .. } | Self::MaybeSwap { new, .. } => Some(new),
            Self::Delete { existed: true } | Self::MaybeDelete => Some(NOTHING),
            _ => None,
        }
    }
}

impl Register {
    /// Builds the register for the operations at `indexes`, which are all on one key, restricted to `scope`. It leaves
    /// out operations that cannot matter: failed operations, reads of unknown outcome, and changes of unknown outcome
    /// whose effect no other operation can observe.
    pub(crate) fn new(operations: &[Operation], indexes: &[usize], scope: Scope<'_>) -> Self {
        let mut values = ValueNumbers::default();
        let mut register = Self::default();
        for index in indexes {
            let operation = &operations[*index];
            if operation.invoked >= scope.until {
                continue;
            }
            let response = match &operation.end {
                OpEnd::Failed(_) => continue,
                OpEnd::Ok(at, response) if *at < scope.until => Some((*at, response)),
                OpEnd::Ok(..) | OpEnd::Unknown => None,
            };
            let step =
                step_of(&operation.input.op, response.map(|(_, output)| output), &mut values);
            let is_write_only =
                scope.write_only.is_some_and(|write_only| write_only.contains(index));
            let step = step
                .and_then(|step| if is_write_only { step.write_only() } else { step.simplified() });
            let Some(step) = step else {
                continue;
            };
            let returned = response.map(|(at, _)| at);
            register.steps.push(step);
            register.spans.push(match scope.is_timeless {
                false => Span { invoked: operation.invoked, returned },
                true => Span { invoked: 0, returned: returned.map(|_| usize::MAX) },
            });
            register.operation_indexes.push(*index);
        }
        register.drop_unobserved_changes();
        register.merge_indistinct_values();
        register.confirm_observed_changes(values.numbers.len() + 2);
        register.assign_kinds();
        register.index_pending(values.numbers.len() + 2, scope.is_timeless);
        register
    }

    fn index_pending(&mut self, value_count: usize, includes_unknown: bool) {
        self.readers = vec![BTreeSet::new(); value_count];
        self.writers = vec![BTreeSet::new(); value_count];
        for number in 0..self.steps.len() {
            if includes_unknown || self.spans[number].returned.is_some() {
                self.mark_pending(number);
            }
        }
    }

    fn assign_kinds(&mut self) {
        let mut kinds: BTreeMap<Step, usize> = BTreeMap::new();
        for step in &self.steps {
            let next = kinds.len();
            self.kinds.push(*kinds.entry(*step).or_insert(next));
        }
        self.kinds_len = kinds.len();
    }

    /// The number that equal operations share. It is below `kinds_len`.
    pub(crate) fn kind(&self, operation: usize) -> usize {
        self.kinds[operation]
    }

    pub(crate) const fn kinds_len(&self) -> usize {
        self.kinds_len
    }

    /// What each operation does.
    pub(crate) fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// One more than the largest index of a value.
    pub(crate) const fn values_len(&self) -> usize {
        self.readers.len()
    }

    /// When each operation was invoked and returned.
    pub(crate) fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// The index in the history of the register's operation `number`.
    pub(crate) fn operation_index(&self, number: usize) -> usize {
        self.operation_indexes[number]
    }

    /// Merges all written values that no operation can distinguish into a single value. A value is indistinguishable if
    /// no operation that would notice it can run before it is overwritten. It is certainly overwritten once a later
    /// change, invoked after the write returned, has itself returned.
    fn merge_indistinct_values(&mut self) {
        let read_times = ReadTimes::new(self);
        for number in 0..self.steps.len() {
            let step = self.steps[number];
            let Some(value) = step.written_value().filter(|value| *value != NOTHING) else {
                continue;
            };
            if !read_times.may_be_distinguished(value, self.spans[number]) {
                self.steps[number] = step.with_indistinct_value();
            }
        }
    }

    /// Pending operations other than `operation` that need to read `value` before any other one can write it. Unless
    /// the register is timeless, only operations that have returned count.
    pub(crate) fn unserved_readers(
        &self,
        value: Value,
        operation: Option<usize>,
    ) -> Option<UnservedReaders> {
        let is_other = |entry: &&(usize, usize)| Some(entry.1) != operation;
        let other_writers = self.writers[value.index()].iter().find(is_other);
        let until = other_writers.map_or(usize::MAX, |(written_from, _)| *written_from);
        let other_readers = self.readers[value.index()].iter().filter(is_other);
        let mut unserved =
            other_readers.take_while(|(returned, _)| *returned < until || other_writers.is_none());
        let first = *unserved.next()?;
        let last = unserved.take(READERS_CHECKED_MAX).copied().fold(first, |last, other| {
            let begins_later = self.spans[other.1].invoked > self.spans[last.1].invoked;
            if begins_later { other } else { last }
        });
        Some(UnservedReaders { first: self.spans[first.1], last: self.spans[last.1] })
    }

    /// True if a pending operation that has returned writes `value` and was invoked before `horizon`.
    pub(crate) fn is_written_before(&self, value: Value, horizon: usize) -> bool {
        self.writers[value.index()].first().is_some_and(|(from, _)| *from < horizon)
    }

    /// All values that operations name.
    pub(crate) fn values(&self) -> impl Iterator<Item = Value> + use<> {
        (0..self.readers.len()).map(|index| Value(u32::try_from(index).expect("as many as values")))
    }

    /// Finds operations of unknown outcome that certainly happened, because they are the only writer of a value that
    /// was read. Each happened before the first reader of its value returned.
    fn confirm_observed_changes(&mut self, value_count: usize) {
        let mut writers: Vec<(usize, usize)> = vec![(0, 0); value_count];
        let mut read_before = vec![usize::MAX; value_count];
        let mut unfollowed: Vec<usize> = Vec::new();
        for (number, step) in self.steps.iter().enumerate() {
            if let Some(value) = step.written_value() {
                writers[value.index()] = (writers[value.index()].0 + 1, number);
            }
            if let (Some(value), Some(until)) = (step.required_value(), self.spans[number].returned)
            {
                read_before[value.index()] = read_before[value.index()].min(until);
                unfollowed.push(value.index());
            }
        }
        while let Some(value) = unfollowed.pop() {
            let (count, writer) = writers[value];
            let until = read_before[value];
            if count != 1 || value == NOTHING.index() || self.spans[writer].invoked >= until {
                continue;
            }
            let Some(step) = self.steps[writer].as_certain() else {
                continue;
            };
            self.steps[writer] = step;
            self.spans[writer].returned = Some(until);
            if let Some(Value(expected)) = step.required_value() {
                let read_before_return = &mut read_before[expected as usize];
                *read_before_return = (*read_before_return).min(until);
                unfollowed.push(expected as usize);
            }
        }
    }

    /// Drops changes of unknown outcome whose result nobody reads. In a linearization, such a change can be left out if
    /// the next operation does not notice it. This keeps the search small.
    fn drop_unobserved_changes(&mut self) {
        let mut read_values = BTreeSet::new();
        let mut reads_any_value = false;
        for step in &self.steps {
            match *step {
                Step::Read(value) => _ = read_values.insert(value),
                Step::Swap { expected, .. } | Step::MaybeSwap { expected, .. } => {
                    read_values.insert(expected);
                }
                Step::Mismatch { .. } | Step::Delete { existed: true } => reads_any_value = true,
                Step::Delete { existed: false } => _ = read_values.insert(NOTHING),
                Step::Write(_) | Step::MaybeWrite(_) | Step::MaybeDelete => {}
            }
        }
        let matters = |step: Step| match step {
            Step::MaybeWrite(new) | Step::MaybeSwap { new, .. } => {
                reads_any_value || read_values.contains(&new)
            }
            Step::MaybeDelete => reads_any_value || read_values.contains(&NOTHING),
            _ => true,
        };
        let relevant: Vec<usize> =
            (0..self.steps.len()).filter(|number| matters(self.steps[*number])).collect();
        self.spans = relevant.iter().map(|number| self.spans[*number]).collect();
        self.operation_indexes =
            relevant.iter().map(|number| self.operation_indexes[*number]).collect();
        self.steps = relevant.iter().map(|number| self.steps[*number]).collect();
    }
}

impl Register {
    /// The initial state of the key.
    pub(crate) const fn initial() -> Value {
        NOTHING
    }

    /// The value after `operation`. `None` if the operation's observed result is impossible when the register holds
    /// `state`.
    pub(crate) fn effect(&self, state: Value, operation: usize) -> Option<Value> {
        // A change of unknown outcome that changes nothing need not be done at all.
        match self.steps[operation] {
            Step::Read(value) => (state == value).then_some(state),
            Step::Write(value) => Some(value),
            Step::Swap { expected, new } => (state == expected).then_some(new),
            Step::Mismatch { expected } => (state != expected).then_some(state),
            Step::Delete { existed } => (existed == (state != NOTHING)).then_some(NOTHING),
            Step::MaybeWrite(value) => (state != value).then_some(value),
            Step::MaybeSwap { expected, new } => (state == expected && state != new).then_some(new),
            Step::MaybeDelete => (state != NOTHING).then_some(NOTHING),
        }
    }

    /// Adds to `wanted` the value that `operation` waits for, if it cannot be done on `state`.
    pub(crate) fn note_wanted_value(
        &self,
        state: Value,
        operation: usize,
        wanted: &mut WantedValues,
    ) {
        if self.effect(state, operation).is_some() {
            return;
        }
        match self.steps[operation].required_value() {
            Some(value) => _ = wanted.values.insert(value),
            None => wanted.any_other = true,
        }
    }

    /// True if `operation` never changes the value.
    pub(crate) fn is_read_only(&self, operation: usize) -> bool {
        matches!(
            self.steps[operation],
            Step::Read(_) | Step::Mismatch { .. } | Step::Delete { existed: false }
        )
    }

    /// Notes that the search has done `operation`.
    pub(crate) fn mark_done(&mut self, operation: usize) {
        let Span { invoked, returned } = self.spans[operation];
        let step = self.steps[operation];
        if let (Some(value), Some(returned)) = (step.required_value(), returned) {
            self.readers[value.index()].remove(&(returned, operation));
        }
        if let Some(value) = step.written_value() {
            self.writers[value.index()].remove(&(invoked, operation));
        }
    }

    /// Marks `operation` as pending, either initially or when the search backtracks.
    pub(crate) fn mark_pending(&mut self, operation: usize) {
        let Span { invoked, returned } = self.spans[operation];
        let step = self.steps[operation];
        if let (Some(value), Some(returned)) = (step.required_value(), returned) {
            self.readers[value.index()].insert((returned, operation));
        }
        if let Some(value) = step.written_value() {
            self.writers[value.index()].insert((invoked, operation));
        }
    }
}

/// When values are read, and when they are replaced at the latest.
struct ReadTimes {
    /// For each value, the operations that distinguish it, sorted by invocation. Each pair holds an operation's
    /// invocation, and the latest return among that operation and all earlier ones.
    reads: BTreeMap<Value, Vec<(usize, usize)>>,
    /// The changes, sorted by invocation. Each pair holds a change's invocation, and the earliest return among that
    /// change and all later ones.
    changes: Vec<(usize, usize)>,
}

impl ReadTimes {
    fn new(register: &Register) -> Self {
        let mut reads: BTreeMap<Value, Vec<(usize, usize)>> = BTreeMap::new();
        let mut changes = Vec::new();
        for (step, span) in register.steps.iter().zip(&register.spans) {
            let end = span.returned.unwrap_or(usize::MAX);
            if let Some(value) = step.distinguished_value() {
                reads.entry(value).or_default().push((span.invoked, end));
            }
            if step.written_value().is_some() {
                changes.push((span.invoked, end));
            }
        }
        for value_reads in reads.values_mut() {
            value_reads.sort_unstable();
            let mut latest = 0;
            for (_, end) in value_reads {
                latest = latest.max(*end);
                *end = latest;
            }
        }
        changes.sort_unstable();
        let mut earliest = usize::MAX;
        for (_, end) in changes.iter_mut().rev() {
            earliest = earliest.min(*end);
            *end = earliest;
        }
        Self { reads, changes }
    }

    /// True if some operation can distinguish a value written in `span`.
    fn may_be_distinguished(&self, value: Value, span: Span) -> bool {
        let replaced_at = span.returned.and_then(|returned| {
            let after = self.changes.partition_point(|(invoked, _)| *invoked < returned);
            self.changes.get(after).map(|(_, end)| *end)
        });
        let replaced_at = replaced_at.unwrap_or(usize::MAX);
        self.reads.get(&value).is_some_and(|value_reads| {
            let begun = value_reads.partition_point(|(invoked, _)| *invoked < replaced_at);
            begun > 0 && value_reads[begun - 1].1 > span.invoked
        })
    }
}

/// The step for an operation; a missing response means an unknown outcome. `None` if the operation cannot matter.
pub(crate) fn step_of<'a>(
    call: &'a OpInput,
    response: Option<&'a OpOutput>,
    values: &mut ValueNumbers<'a>,
) -> Option<Step> {
    match (call, response) {
        (OpInput::Read, Some(OpOutput::Found(value))) => {
            Some(Step::Read(values.number_of(value.as_deref())))
        }
        (OpInput::Write(value), Some(_)) => Some(Step::Write(values.number_of(Some(value)))),
        (OpInput::Write(value), None) => Some(Step::MaybeWrite(values.number_of(Some(value)))),
        (OpInput::CompareAndSet { expected, new }, response) => {
            let expected = values.number_of(expected.as_deref());
            let new = values.number_of(Some(new));
            Some(match response {
                Some(OpOutput::Mismatch) => Step::Mismatch { expected },
                Some(_) => Step::Swap { expected, new },
                None => Step::MaybeSwap { expected, new },
            })
        }
        (OpInput::Delete, Some(OpOutput::Deleted(existed))) => {
            Some(Step::Delete { existed: *existed })
        }
        (OpInput::Delete, None) => Some(Step::MaybeDelete),
        // In a history, responses fit their operations. A read of unknown outcome has no effect.
        (OpInput::Read | OpInput::Delete, _) => None,
    }
}

/// Gives numbers to the values of a key.
#[derive(Default)]
pub(crate) struct ValueNumbers<'a> {
    numbers: BTreeMap<&'a [u8], Value>,
}

impl<'a> ValueNumbers<'a> {
    /// The number of a value. A new value gets the next one.
    pub(crate) fn number_of(&mut self, value: Option<&'a [u8]>) -> Value {
        let Some(value) = value else {
            return NOTHING;
        };
        let next = u32::try_from(self.numbers.len() + 2).expect("fewer than 2^32 values");
        *self.numbers.entry(value).or_insert(Value(next))
    }
}
