//! Sequential consistency (Lamport 1979): one order of all operations on all keys explains every response and keeps the
//! order of each process. Real time does not matter.
//!
//! Keys cannot be checked one by one: each key may have a valid order although no order is valid for all keys together.
//! If each value is written once, the `unique` module decides. Otherwise the search here resembles the search for a
//! linearization, but any process may run its next operation.

mod graph;
mod unique;

use alloc::{boxed::Box, collections::BTreeMap, collections::BTreeSet, vec, vec::Vec};

use crate::{
    facts::Part,
    history::Operation,
    linearizability::{Limits, ReachedLimit},
    operation::Process,
    register::{Register, Scope, Value},
};

/// The most operations that are searched unless the values are unique. The problem is NP-complete (Gibbons and Korach
/// 1997).
pub(crate) const SEQUENTIAL_OPERATIONS_MAX: usize = 2_000;

/// The approximate size of a configuration without its numbers.
const OVERHEAD_BYTES: u64 = 64;

/// True if the operations in `part` are sequentially consistent.
///
/// # Errors
/// The limit that was reached before the result was known.
pub(crate) fn is_sequential(
    operations: &[Operation],
    part: &Part<'_>,
    limits: &mut Limits,
) -> Result<bool, ReachedLimit> {
    match graph::Graph::new(operations, part) {
        Some(graph) => unique::has_order(graph, limits),
        None => Search::new(operations, part).run(limits),
    }
}

/// True if `part` needs the general search but has too many operations for it.
pub(crate) fn is_too_long(operations: &[Operation], part: &Part<'_>) -> bool {
    part.numbers().len() > SEQUENTIAL_OPERATIONS_MAX
        && graph::Graph::new(operations, part).is_none()
}

/// An operation of a process, as represented in its key's register.
#[derive(Clone, Copy)]
struct ProcessStep {
    key: usize,
    number: usize,
    is_certain: bool,
}

/// A step that the search has done, and how to undo it.
struct AppliedStep {
    process: usize,
    before: Value,
    /// There was no choice, so nothing else has to be tried in its place.
    is_forced: bool,
}

struct Search {
    registers: Vec<Register>,
    values: Vec<Value>,
    /// For each process its operations, and how many of them are done.
    processes: Vec<Vec<ProcessStep>>,
    applied_counts: Vec<usize>,
    /// The number of operations that must still be done.
    certain_remaining: usize,
    stack: Vec<AppliedStep>,
    visited: BTreeSet<Box<[u32]>>,
    bytes: u64,
}

impl Search {
    fn new(operations: &[Operation], part: &Part<'_>) -> Self {
        let write_only = part.write_only_indexes();
        let scope = Scope { write_only: Some(&write_only), is_timeless: true, ..Scope::default() };
        let mut keys: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
        for index in part.operation_indexes() {
            keys.entry(&operations[index].input.key).or_default().push(index);
        }
        let registers: Vec<Register> =
            keys.values().map(|indexes| Register::new(operations, indexes, scope)).collect();
        let mut steps: Vec<(usize, ProcessStep)> = Vec::new();
        for (key, register) in registers.iter().enumerate() {
            for (number, span) in register.spans().iter().enumerate() {
                let is_certain = span.returned.is_some();
                steps.push((
                    register.operation_index(number),
                    ProcessStep { key, number, is_certain },
                ));
            }
        }
        steps.sort_unstable_by_key(|(index, _)| *index);
        let certain_remaining = steps.iter().filter(|(_, step)| step.is_certain).count();
        let mut processes: BTreeMap<Process, Vec<ProcessStep>> = BTreeMap::new();
        for (index, step) in steps {
            processes.entry(operations[index].process).or_default().push(step);
        }
        Self {
            values: vec![Register::initial(); registers.len()],
            registers,
            applied_counts: vec![0; processes.len()],
            processes: processes.into_values().collect(),
            certain_remaining,
            stack: Vec::new(),
            visited: BTreeSet::new(),
            bytes: 0,
        }
    }

    fn run(mut self, limits: &mut Limits) -> Result<bool, ReachedLimit> {
        self.apply_reads();
        let mut process = 0;
        while self.certain_remaining > 0 {
            // The cost of a step grows with the number of processes and keys: applying the reads inspects every
            // process, and a configuration contains a number for each.
            let width = self.processes.len() + self.values.len();
            limits.spend(1 + (width / 16) as u64, self.bytes)?;
            if process == self.processes.len() {
                let Some(last) = self.undo() else {
                    return Ok(false);
                };
                process = last + 1;
            } else if self.apply_next(process, false) {
                self.apply_reads();
                process = if self.is_new_configuration() {
                    0
                } else {
                    1 + self.undo().expect("a step was done")
                };
            } else {
                process += 1;
            }
        }
        Ok(true)
    }

    /// Does the next operation of `process` if that is possible now.
    fn apply_next(&mut self, process: usize, is_forced: bool) -> bool {
        let Some(step) = self.processes[process].get(self.applied_counts[process]).copied() else {
            return false;
        };
        let register = &mut self.registers[step.key];
        let before = self.values[step.key];
        let Some(after) = register.effect(before, step.number) else {
            return false;
        };
        if after != before && register.unserved_readers(before, Some(step.number)).is_some() {
            return false;
        }
        if is_forced && !register.is_read_only(step.number) {
            return false;
        }
        register.mark_done(step.number);
        self.values[step.key] = after;
        self.applied_counts[process] += 1;
        self.certain_remaining -= usize::from(step.is_certain);
        self.stack.push(AppliedStep { process, before, is_forced });
        true
    }

    /// Does all reads that are possible now, because later they could only become impossible.
    fn apply_reads(&mut self) {
        let mut is_stable = false;
        while !is_stable {
            is_stable = true;
            for process in 0..self.processes.len() {
                while self.apply_next(process, true) {
                    is_stable = false;
                }
            }
        }
    }

    /// Undoes all steps back to and including the last choice. Returns the process that was chosen.
    fn undo(&mut self) -> Option<usize> {
        loop {
            let AppliedStep { process, before, is_forced } = self.stack.pop()?;
            self.applied_counts[process] -= 1;
            let step = self.processes[process][self.applied_counts[process]];
            self.registers[step.key].mark_pending(step.number);
            self.values[step.key] = before;
            self.certain_remaining += usize::from(step.is_certain);
            if !is_forced {
                return Some(process);
            }
        }
    }

    /// Remembers the current configuration. False if the search has been here before.
    fn is_new_configuration(&mut self) -> bool {
        let number = |count: usize| u32::try_from(count).expect("far below 2^32 operations");
        let counts = self.applied_counts.iter().map(|count| number(*count));
        let values = self.values.iter().map(|value| number(value.index()));
        let configuration: Box<[u32]> = counts.chain(values).collect();
        let bytes = configuration.len() as u64 * 4 + OVERHEAD_BYTES;
        let is_new = self.visited.insert(configuration);
        self.bytes += if is_new { bytes } else { 0 };
        is_new
    }
}
