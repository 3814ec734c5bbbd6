//! The search for a linearization of one key's operations, after Wing and Gong, with Lowe's memoization.
//!
//! The search tries the operations in every order that respects real time: an operation may come next if it was invoked
//! before any other pending operation returned. A configuration is the set of operations done so far and the resulting
//! value. A configuration that led to a dead end is not searched again (Lowe 2017, "Testing for linearizability", §4).
//! Even so, the search grows exponentially with the number of clients. These rules keep it small:
//!
//! - A read that may come next comes next at once: wherever else it was in a linearization, it could be moved here.
//! - Of equal operations, the one that returns first comes first, because two of them could change places.
//! - A value is not replaced while an operation needs to read it, if nobody can write it again in time (`register.rs`).
//! - Operations that let the one continue that returns first are tried first.
//! - An operation of unknown outcome may come at any later time, or never. It is tried only where another operation
//!   waits for the value that it writes, because an effect that nobody sees might as well not have happened. Equal ones
//!   are only counted. If a configuration leads nowhere without ever running out of some of them, it leads nowhere
//!   however many of them are left.
//!
//! ```text
//!   list      known operations that are not done, by call and by return
//!   classes   unknown operations by what they do, and how many of each are used
//!   memory    configurations that lead nowhere: first known operation not done, bits from there, value
//! ```

mod classes;
mod dead_ends;
mod pending;

use alloc::{vec, vec::Vec};

pub(crate) use classes::WantedValues;
use classes::{Classes, Goal};
use dead_ends::{Configuration, DeadEnds};
use pending::PendingOperations;

use crate::register::{Register, Value};

/// When an operation was invoked and when it returned, as positions in the history. An operation of unknown outcome
/// never returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    /// The position of the invocation.
    pub(crate) invoked: usize,
    /// The position of the return, later than `invoked`.
    pub(crate) returned: Option<usize>,
}

/// The most that a search may cost before it gives up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The number of operations that it may try.
    pub steps_max: u64,
    /// The approximate number of bytes that the memoized configurations may take.
    pub memory_bytes_max: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { steps_max: 50_000_000, memory_bytes_max: 512 << 20 }
    }
}

impl Limits {
    /// Subtracts `steps`.
    ///
    /// # Errors
    /// The limit that was reached: too few steps are left, or `memory_bytes` exceeds the memory limit.
    pub(crate) const fn spend(
        &mut self,
        steps: u64,
        memory_bytes: u64,
    ) -> Result<(), ReachedLimit> {
        if memory_bytes > self.memory_bytes_max {
            return Err(ReachedLimit::Memory);
        }
        let Some(remaining) = self.steps_max.checked_sub(steps) else {
            return Err(ReachedLimit::Steps);
        };
        self.steps_max = remaining;
        Ok(())
    }
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SearchResult {
    /// This order of the operations explains the history.
    Linearization(Vec<usize>),
    /// No order does.
    Impossible,
    /// The search reached a limit.
    LimitReached(ReachedLimit),
}

/// The limit that ended a search without a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReachedLimit {
    /// The search has tried as many operations as it may.
    Steps,
    /// The memoized configurations take as much memory as they may.
    Memory,
}

/// Searches for a linearization of `register` within `limits`, and subtracts from them what it used.
pub(crate) fn search(register: &mut Register, limits: &mut Limits) -> SearchResult {
    let search = Search::new(register);
    if search.has_value_without_writer() { SearchResult::Impossible } else { search.run(limits) }
}

/// The next operation that the search applies: either a returned operation, identified by its rank, or an operation of
/// unknown outcome, identified by its class.
#[derive(Clone, Copy)]
enum Move {
    Known(usize),
    Unknown(usize),
}

/// An operation that the search has done, with the value before it.
struct AppliedMove {
    applied_move: Move,
    operation: usize,
    previous_value: Value,
}

/// The order in which the search tries operations that have returned: whether it is the target, the position of its
/// return, and its rank.
type Priority = (bool, usize, usize);

/// What the search has tried in a configuration. The target is the operation that must return first. Moves that enable
/// the target are tried before the other moves.
enum SearchPhase {
    Leading(Option<Priority>),
    /// The classes that still have to be tried.
    LeadingUnknown(Vec<usize>),
    Other(Option<Priority>),
    OtherUnknown(Vec<usize>),
}

/// A configuration in which the search has a choice.
struct Node {
    configuration: Configuration,
    /// The number of operations done.
    depth: usize,
    phase: SearchPhase,
    /// Classes that ran out of operations when one more could have helped, each with the number of its operations used
    /// in this configuration.
    exhausted: Vec<(usize, usize)>,
}

struct Search<'a> {
    register: &'a mut Register,
    pending: PendingOperations,
    classes: Classes,
    dead_ends: DeadEnds,
    value: Value,
    applied: Vec<AppliedMove>,
    nodes: Vec<Node>,
    /// For each kind of operation, the last round in which one was tried.
    kind_rounds: Vec<u64>,
    round: u64,
    candidates: Vec<(usize, usize)>,
    /// The number of operations and classes inspected since steps were last subtracted from the limits.
    inspected_count: u64,
}

impl<'a> Search<'a> {
    fn new(register: &'a mut Register) -> Self {
        let pending = PendingOperations::new(register.spans());
        let classes = Classes::new(register, register.spans());
        Self {
            dead_ends: DeadEnds::new(pending.len()),
            value: Register::initial(),
            kind_rounds: vec![0; register.kinds_len()],
            register,
            pending,
            classes,
            applied: Vec::new(),
            nodes: Vec::new(),
            round: 0,
            candidates: Vec::new(),
            inspected_count: 0,
        }
    }

    fn run(mut self, limits: &mut Limits) -> SearchResult {
        self.apply_reads();
        self.push_node();
        while self.pending.first_to_return().is_some() {
            // A step is about as much work as inspecting four operations.
            let steps = 1 + core::mem::take(&mut self.inspected_count) / 4;
            if let Err(limit) = limits.spend(steps, self.dead_ends.bytes()) {
                return SearchResult::LimitReached(limit);
            }
            match self.next_move() {
                Some(next) => self.try_move(next),
                None => {
                    if !self.close_node() {
                        return SearchResult::Impossible;
                    }
                }
            }
        }
        SearchResult::Linearization(self.applied.iter().map(|applied| applied.operation).collect())
    }

    /// True if some operation read a value and returned before anybody can have written it.
    fn has_value_without_writer(&self) -> bool {
        self.register.values().filter(|value| *value != self.value).any(|value| {
            self.register.unserved_readers(value, None).is_some_and(|unserved| {
                let until = unserved.first.returned.unwrap_or(usize::MAX);
                !self.classes.can_write(self.register, self.value, value, until, &mut Vec::new())
            })
        })
    }

    /// The value after `operation`. `None` if the operation is not possible now, or if another operation could then
    /// never read the value that it needs: either the overwritten value, or the new value if that must be overwritten
    /// before the read. The cause may be that no operations of unknown outcome are left to write the value again.
    fn value_after(&mut self, operation: usize) -> Option<Value> {
        let after = self.register.effect(self.value, operation)?;
        if after == self.value {
            return Some(after);
        }
        let replaced_value = self.register.unserved_readers(self.value, Some(operation));
        let replaced_value = replaced_value.map(|unserved| (self.value, unserved.first));
        let new_value = self.register.unserved_readers(after, Some(operation));
        let new_value = new_value.map(|unserved| (after, unserved.last));
        let new_value =
            new_value.filter(|(_, last)| self.must_change_before(last.invoked, operation));
        for (value, Span { returned, .. }) in replaced_value.into_iter().chain(new_value) {
            let until = returned.expect("only operations that returned need a value");
            let mut exhausted = Vec::new();
            if !self.classes.can_write(self.register, after, value, until, &mut exhausted) {
                let used = |class: usize| (class, self.classes.used(class));
                let node = self.nodes.last_mut().expect("there is a last configuration");
                node.exhausted.extend(exhausted.into_iter().map(used));
                return None;
            }
        }
        Some(after)
    }

    /// True if a change other than `operation` must come before `position`.
    fn must_change_before(&self, position: usize, operation: usize) -> bool {
        let mut others = self.pending.by_return().take_while(|other| other.returned < position);
        others.any(|other| {
            other.operation != operation && !self.register.is_read_only(other.operation)
        })
    }

    /// The next move to try in the last configuration. `None` if all were tried.
    fn next_move(&mut self) -> Option<Move> {
        loop {
            let node = self.nodes.last_mut().expect("there is a last configuration");
            match &mut node.phase {
                SearchPhase::LeadingUnknown(classes) | SearchPhase::OtherUnknown(classes) => {
                    if let Some(class) = classes.pop() {
                        return Some(Move::Unknown(class));
                    }
                    if matches!(node.phase, SearchPhase::OtherUnknown(_)) {
                        return None;
                    }
                    node.phase = SearchPhase::Other(None);
                }
                SearchPhase::Leading(last) | SearchPhase::Other(last) => {
                    let last = *last;
                    let is_leading = matches!(node.phase, SearchPhase::Leading(_));
                    let known = self.next_known(last, is_leading);
                    let node = self.nodes.last_mut().expect("it was there");
                    if let Some(known) = known {
                        node.phase = match is_leading {
                            true => SearchPhase::Leading(Some(known)),
                            false => SearchPhase::Other(Some(known)),
                        };
                        return Some(Move::Known(known.2));
                    }
                    self.collect_unknown_moves(is_leading);
                }
            }
        }
    }

    /// The first returned operation after `previous` that is possible now. If `is_leading`, only operations that lead
    /// to the target are considered; otherwise only the remaining operations.
    fn next_known(&mut self, previous: Option<Priority>, is_leading: bool) -> Option<Priority> {
        let target = self.pending.first_to_return()?;
        let target_operation = self.pending.get(target).operation;
        let is_blocked = self.register.effect(self.value, target_operation).is_none();
        let mut candidates = core::mem::take(&mut self.candidates);
        candidates.clear();
        candidates
            .extend(self.pending.candidates().map(|rank| (self.pending.get(rank).returned, rank)));
        candidates.sort_unstable();
        self.inspected_count += candidates.len() as u64;
        self.round += 1;
        let mut best = None;
        for (returned, rank) in candidates.iter().copied() {
            let operation = self.pending.get(rank).operation;
            let last_round = &mut self.kind_rounds[self.register.kind(operation)];
            if core::mem::replace(last_round, self.round) == self.round {
                continue;
            }
            let Some(after) = self.value_after(operation) else {
                continue;
            };
            let leads_to_target = rank == target
                || is_blocked && self.register.effect(after, target_operation).is_some();
            let priority = (rank != target, returned, rank);
            if leads_to_target == is_leading && previous.is_none_or(|previous| priority > previous)
            {
                best = Some(priority);
                break;
            }
        }
        self.candidates = candidates;
        best
    }

    /// Collects the operations of unknown outcome that are worth trying in the last configuration.
    fn collect_unknown_moves(&mut self, is_leading: bool) {
        let Some(target) = self.pending.first_to_return() else {
            return;
        };
        let mut wanted = WantedValues::default();
        if is_leading {
            self.register.note_wanted_value(
                self.value,
                self.pending.get(target).operation,
                &mut wanted,
            );
        } else {
            for rank in self.pending.candidates() {
                self.register.note_wanted_value(
                    self.value,
                    self.pending.get(rank).operation,
                    &mut wanted,
                );
                self.inspected_count += 1;
            }
        }
        let horizon = self.pending.get(target).returned;
        let goal = Goal { wanted: &wanted, horizon, allows_chains: !is_leading };
        let choices = self.classes.choices(self.register, self.value, goal);
        self.inspected_count += choices.inspected_count;
        let node = self.nodes.last_mut().expect("there is a last configuration");
        if is_leading {
            node.phase = SearchPhase::LeadingUnknown(choices.available);
            return;
        }
        node.phase = SearchPhase::OtherUnknown(choices.available);
        let used = |class: usize| (class, self.classes.used(class));
        node.exhausted.extend(choices.exhausted.into_iter().map(used));
    }

    /// Does `next` and all reads that are then possible. Undoes them if this configuration is known to lead nowhere.
    fn try_move(&mut self, next: Move) {
        let operation = match next {
            Move::Known(rank) => self.pending.get(rank).operation,
            Move::Unknown(class) => {
                self.classes.next(class).expect("an operation of the class is left")
            }
        };
        // Replacing the value may be impossible, because another operation still needs it.
        let Some(after) = self.value_after(operation) else {
            return;
        };
        self.apply_move(next, operation, after);
        self.apply_reads();
        let Some(configuration) = self.configuration() else {
            return;
        };
        let used = |class| self.classes.used(class);
        let (condition, inspected_count) = self.dead_ends.find_condition(&configuration, used);
        self.inspected_count += inspected_count;
        let Some(condition) = condition else {
            self.push_node_for(configuration);
            return;
        };
        let classes: Vec<usize> = condition.iter().map(|(class, _)| *class).collect();
        self.undo_to_last_node(&classes);
    }

    /// The current configuration. `None` if all operations are done.
    fn configuration(&self) -> Option<Configuration> {
        let first = self.pending.first_invoked()?;
        Some(self.dead_ends.configuration(first, self.pending.candidates_end(), self.value))
    }

    fn push_node(&mut self) {
        if let Some(configuration) = self.configuration() {
            self.push_node_for(configuration);
        }
    }

    fn push_node_for(&mut self, configuration: Configuration) {
        self.nodes.push(Node {
            configuration,
            depth: self.applied.len(),
            phase: SearchPhase::Leading(None),
            exhausted: Vec::new(),
        });
    }

    /// Remembers that the last configuration leads nowhere, and returns to the one before. False if there is none.
    fn close_node(&mut self) -> bool {
        let Node { configuration, mut exhausted, .. } =
            self.nodes.pop().expect("there is a last configuration");
        exhausted.sort_unstable();
        exhausted.dedup();
        self.inspected_count += exhausted.len() as u64;
        let classes: Vec<usize> = exhausted.iter().map(|(class, _)| *class).collect();
        self.dead_ends.add(configuration, exhausted.into_boxed_slice());
        if self.nodes.is_empty() {
            return false;
        }
        self.undo_to_last_node(&classes);
        true
    }

    /// Undoes all moves since the last configuration. The classes in `exhausted` ran out of operations, which is one
    /// reason for the dead end.
    fn undo_to_last_node(&mut self, exhausted: &[usize]) {
        let depth = self.nodes.last().expect("there is an earlier configuration").depth;
        while self.applied.len() > depth {
            self.undo_move();
        }
        let used = |class: &usize| (*class, self.classes.used(*class));
        let node = self.nodes.last_mut().expect("it was there");
        node.exhausted.extend(exhausted.iter().map(used));
        node.exhausted.sort_unstable();
        node.exhausted.dedup();
        self.inspected_count += node.exhausted.len() as u64;
    }

    /// Does all reads that may come next.
    fn apply_reads(&mut self) {
        let mut horizon = None;
        while horizon != self.pending.first_to_return() {
            horizon = self.pending.first_to_return();
            let mut reads = core::mem::take(&mut self.candidates);
            reads.clear();
            let possible = self.pending.candidates().filter(|rank| {
                let operation = self.pending.get(*rank).operation;
                self.register.is_read_only(operation)
                    && self.register.effect(self.value, operation).is_some()
            });
            reads.extend(possible.map(|rank| (self.pending.get(rank).operation, rank)));
            self.inspected_count += self.pending.candidates().count() as u64;
            for (operation, rank) in &reads {
                self.apply_move(Move::Known(*rank), *operation, self.value);
            }
            self.candidates = reads;
        }
    }

    fn apply_move(&mut self, next: Move, operation: usize, after: Value) {
        match next {
            Move::Known(rank) => {
                self.pending.remove(rank);
                self.dead_ends.toggle(rank);
                self.register.mark_done(operation);
            }
            Move::Unknown(class) => self.classes.use_next(class),
        }
        let previous_value = core::mem::replace(&mut self.value, after);
        self.applied.push(AppliedMove { applied_move: next, operation, previous_value });
    }

    fn undo_move(&mut self) {
        let AppliedMove { applied_move, operation, previous_value } =
            self.applied.pop().expect("something was done");
        self.value = previous_value;
        match applied_move {
            Move::Known(rank) => {
                self.register.mark_pending(operation);
                self.dead_ends.toggle(rank);
                self.pending.restore(rank);
            }
            Move::Unknown(class) => self.classes.undo_use(class),
        }
    }
}
