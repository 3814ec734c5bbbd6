//! A check without search, for a register on which each value is written once (Gibbons and Korach 1997, "Testing shared
//! memories", §4: zones; extended here to compare-and-set).
//!
//! Each value exists during a single interval, from the operation that writes it to the last operation that reads it. A
//! successful compare-and-set ties its expected value to its new value. Values that are tied together form a block, and
//! no operation of another block fits between the operations of a block. So a linearization is an order of blocks.
//! Block A must precede block B if an operation of A returned before an operation of B was invoked: that is, if A's
//! first return precedes B's last invocation.
//!
//! ```text
//!   forward    ├─op─┤   ├─op─┤      first end ═══▶ last begin: the value was there all that time
//!   backward   ├─op──────┤          last begin ──▶ first end: any moment in it will do
//!                ├─op───────┤
//! ```
//! If sorting the blocks by their left edges does not give a valid order, no valid order exists.

use alloc::{vec, vec::Vec};

use crate::{
    linearizability::Span,
    register::{NOTHING, Register, Step},
};

/// The result of the check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// This order of the operations explains the history.
    Order(Vec<usize>),
    /// No order does.
    Broken,
    /// A search is needed: values repeat, or responses do not name the value.
    Undecided,
}

/// Where the value that an operation needs came from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// It is the initial state.
    Initial,
    Write(usize),
    /// No operation wrote it.
    Missing,
    /// One of several operations wrote it.
    Ambiguous,
}

/// Checks `register` by its zones. Operations whose value is uncertain are left out. That can only make the register
/// easier to explain, so a violation that is still found is real.
pub(crate) fn decide(register: &Register) -> Decision {
    let steps = register.steps();
    let zones = Zones { steps, spans: register.spans(), writers: writers(register) };
    let happened = zones.happened();
    let mut is_complete = true;
    let mut uses = ValueUses::new(steps.len());
    for operation in 0..steps.len() {
        let source = zones.source(operation);
        if !happened[operation] || zones.is_vague(operation) {
            is_complete &= !happened[operation];
            continue;
        }
        is_complete &= source != Some(Source::Ambiguous);
        if !uses.add(operation, source, steps[operation].written_value().is_some()) {
            return Decision::Broken;
        }
    }
    match zones.blocks(&uses).and_then(in_order) {
        None => Decision::Broken,
        Some(order) if is_complete => Decision::Order(order),
        Some(_) => Decision::Undecided,
    }
}

/// The operations that write each value.
fn writers(register: &Register) -> Vec<Vec<usize>> {
    let mut writers = vec![Vec::new(); register.values_len()];
    for (operation, step) in register.steps().iter().enumerate() {
        if let Some(value) = step.written_value() {
            writers[value.index()].push(operation);
        }
    }
    writers
}

/// For each written value, indexed by the operation that writes it: the operations that read it, and the
/// compare-and-set that replaces it. The initial state comes last.
struct ValueUses {
    readers: Vec<Vec<usize>>,
    replaced_by: Vec<Option<usize>>,
    begins_block: Vec<bool>,
}

impl ValueUses {
    fn new(operations: usize) -> Self {
        let mut begins_block = vec![false; operations + 1];
        begins_block[operations] = true;
        Self {
            readers: vec![Vec::new(); operations + 1],
            replaced_by: vec![None; operations + 1],
            begins_block,
        }
    }

    /// Adds an operation to the value that it uses. False if there is no such value, or if it was already replaced.
    fn add(&mut self, operation: usize, source: Option<Source>, is_maker: bool) -> bool {
        let writer = match source {
            None | Some(Source::Ambiguous) => {
                self.begins_block[operation] = is_maker;
                return true;
            }
            Some(Source::Missing) => return false,
            Some(Source::Initial) => self.readers.len() - 1,
            Some(Source::Write(writer)) => writer,
        };
        if is_maker {
            // A value that is written once can be replaced once.
            return self.replaced_by[writer].replace(operation).is_none();
        }
        self.readers[writer].push(operation);
        true
    }
}

/// Operations that belong together, in their order, and their zone. Positions of events count from 1; 0 is before all
/// of them, and `usize::MAX` after all.
struct Block {
    order: Vec<usize>,
    first_end: usize,
    last_begin: usize,
}

struct Zones<'a> {
    steps: &'a [Step],
    spans: &'a [Span],
    writers: Vec<Vec<usize>>,
}

impl Zones<'_> {
    fn source(&self, operation: usize) -> Option<Source> {
        let value = match self.steps[operation] {
            Step::MaybeSwap { expected, .. } => expected,
            step => step.required_value()?,
        };
        Some(match self.writers[value.index()].as_slice() {
            [] if value == NOTHING => Source::Initial,
            [] => Source::Missing,
            [writer] if value != NOTHING => Source::Write(*writer),
            _ => Source::Ambiguous,
        })
    }

    /// Tells which operations certainly took effect: those that ended, and those whose value was read.
    fn happened(&self) -> Vec<bool> {
        let mut happened: Vec<bool> =
            self.spans.iter().map(|span| span.returned.is_some()).collect();
        let mut unfollowed: Vec<usize> =
            (0..self.steps.len()).filter(|operation| happened[*operation]).collect();
        while let Some(operation) = unfollowed.pop() {
            if let Some(Source::Write(writer)) = self.source(operation)
                && !happened[writer]
            {
                happened[writer] = true;
                unfollowed.push(writer);
            }
        }
        happened
    }

    /// True if the operation took effect but does not name the value that it read or wrote, or if it only read an
    /// ambiguous one. Such an operation can be left out.
    fn is_vague(&self, operation: usize) -> bool {
        let step = self.steps[operation];
        matches!(step, Step::Mismatch { .. } | Step::Delete { existed: true })
            || step.written_value().is_none() && self.source(operation) == Some(Source::Ambiguous)
    }

    /// All blocks. `None` if one contradicts itself.
    fn blocks(&self, uses: &ValueUses) -> Option<Vec<Block>> {
        let mut blocks = Vec::new();
        let mut grouped_count = 0;
        for first in (0..uses.readers.len()).filter(|writer| uses.begins_block[*writer]) {
            let block = self.block(uses, first)?;
            grouped_count += block.order.len();
            blocks.push(block);
        }
        let expected_count = uses.readers.iter().map(Vec::len).sum::<usize>()
            + uses.replaced_by.iter().flatten().count()
            + uses.begins_block.iter().filter(|is_first| **is_first).count();
        // Operations that belong to no block overwrite each other in a cycle. The `+ 1` is for the initial state, which
        // has no operation.
        (grouped_count + 1 == expected_count).then_some(blocks)
    }

    fn block(&self, uses: &ValueUses, first: usize) -> Option<Block> {
        let initial = self.steps.len();
        let mut block = Block { order: Vec::new(), first_end: usize::MAX, last_begin: 0 };
        if first == initial {
            block.first_end = 0;
        }
        let mut next = Some(first);
        while let Some(writer) = next {
            if writer != initial && !self.add(&mut block, &[writer]) {
                return None;
            }
            if !self.add(&mut block, &uses.readers[writer]) {
                return None;
            }
            next = uses.replaced_by[writer];
        }
        Some(block)
    }

    /// Adds operations that may come in any order. False if one of them returned before an operation that must precede
    /// it in the block was invoked.
    fn add(&self, block: &mut Block, operations: &[usize]) -> bool {
        let last_begin = block.last_begin;
        let first = block.order.len();
        block.order.extend_from_slice(operations);
        block.order[first..].sort_by_key(|operation| self.spans[*operation].invoked);
        operations.iter().all(|operation| {
            let Span { invoked, returned } = self.spans[*operation];
            let end = returned.map_or(usize::MAX, |at| at + 1);
            block.first_end = block.first_end.min(end);
            block.last_begin = block.last_begin.max(invoked + 1);
            end >= last_begin
        })
    }
}

/// The operations of all blocks in order. `None` if there is no such order.
fn in_order(mut blocks: Vec<Block>) -> Option<Vec<usize>> {
    blocks.sort_by_key(|block| block.first_end.min(block.last_begin));
    let mut last_begin = 0;
    for block in &blocks {
        if block.first_end < last_begin {
            return None;
        }
        last_begin = last_begin.max(block.last_begin);
    }
    Some(blocks.into_iter().flat_map(|block| block.order).collect())
}
