//! Checks whether a history of a key/value store is linearizable, key by key.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
use core::fmt;

use crate::{
    history::{History, Operation},
    linearizability::{self, Limits, ReachedLimit, SearchResult},
    operation::{OpEnd, Process},
    register::{Register, Scope},
    zones::{self, Decision},
};

/// The result of the check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// For each key, some order of its operations explains all responses.
    Linearizable,
    /// For some key, no order of its operations explains all responses.
    NotLinearizable(Counterexample),
    /// A limit was reached before the result was known. No violation had been found by then.
    Unknown,
}

/// Why a history is not linearizable: the longest linearizable prefix of one key's history, and the operation whose
/// response ends that prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// The key.
    pub key: Vec<u8>,
    /// The operations of the prefix, in an order that explains them.
    pub prefix: Vec<Operation>,
    /// The operation that fits nowhere in that order: with its response, no order explains the history.
    pub unexplained: Operation,
    /// True if it is proven that everything before that response can be explained. Otherwise a limit was reached, and
    /// `prefix` explains only a part of it.
    pub is_longest: bool,
}

/// Checks `history` within `limits`, which all keys share.
#[must_use]
pub fn check_linearizability(history: &History, limits: Limits) -> Verdict {
    match check_keys(history.operations(), limits) {
        Ok(None) => Verdict::Linearizable,
        Ok(Some(counterexample)) => Verdict::NotLinearizable(counterexample),
        Err(_) => Verdict::Unknown,
    }
}

/// Like [`check_linearizability`], but returns the limit that was reached.
pub(crate) fn check_keys(
    operations: &[Operation],
    limits: Limits,
) -> Result<Option<Counterexample>, ReachedLimit> {
    let mut keys: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
    for (index, operation) in operations.iter().enumerate() {
        keys.entry(&operation.input.key).or_default().push(index);
    }
    let mut remaining = limits;
    let mut limit = None;
    for indexes in keys.values() {
        match linearize(operations, indexes, Scope::default(), &mut remaining) {
            SearchResult::Linearization(_) => {}
            SearchResult::LimitReached(limit_reached) => limit = Some(limit_reached),
            SearchResult::Impossible => {
                let key = BrokenKey { operations, indexes };
                return Ok(Some(key.counterexample(limits)));
            }
        }
    }
    limit.map_or(Ok(None), Err)
}

/// Searches for an order of the operations at `indexes`, all on one key, that explains what counts in `scope`.
pub(crate) fn linearize(
    operations: &[Operation],
    indexes: &[usize],
    scope: Scope<'_>,
    limits: &mut Limits,
) -> SearchResult {
    let mut register = Register::new(operations, indexes, scope);
    let operation_indexes = |register: &Register, order: Vec<usize>| {
        order.into_iter().map(|number| register.operation_index(number)).collect()
    };
    match zones::decide(&register) {
        Decision::Order(order) => {
            return SearchResult::Linearization(operation_indexes(&register, order));
        }
        Decision::Broken => return SearchResult::Impossible,
        Decision::Undecided => {}
    }
    match linearizability::search(&mut register, limits) {
        SearchResult::Linearization(order) => {
            SearchResult::Linearization(operation_indexes(&register, order))
        }
        other => other,
    }
}

/// The operations of a key that is not linearizable.
struct BrokenKey<'a> {
    operations: &'a [Operation],
    indexes: &'a [usize],
}

impl BrokenKey<'_> {
    /// Finds the first response that cannot be explained. Binary search works, because every prefix of a linearizable
    /// history is linearizable.
    fn counterexample(&self, mut limits: Limits) -> Counterexample {
        let mut responses: Vec<(usize, usize)> = self
            .indexes
            .iter()
            .filter_map(|index| match self.operations[*index].end {
                OpEnd::Ok(responded_at, _) => Some((responded_at, *index)),
                OpEnd::Failed(_) | OpEnd::Unknown => None,
            })
            .collect();
        responses.sort_unstable();
        let mut explained = 0;
        let mut broken = responses.len();
        let mut prefix = Vec::new();
        let mut is_longest = true;
        while broken - explained > 1 {
            let middle = explained.midpoint(broken);
            let scope = Scope { until: responses[middle - 1].0 + 1, ..Scope::default() };
            match linearize(self.operations, self.indexes, scope, &mut limits) {
                SearchResult::Linearization(order) => {
                    explained = middle;
                    prefix = order;
                    is_longest = true;
                }
                SearchResult::Impossible => broken = middle,
                SearchResult::LimitReached(_) => {
                    explained = middle;
                    is_longest = false;
                }
            }
        }
        let unexplained = self.operations[responses[broken - 1].1].clone();
        Counterexample {
            key: unexplained.input.key.clone(),
            prefix: prefix.into_iter().map(|index| self.operations[index].clone()).collect(),
            unexplained,
            is_longest,
        }
    }
}

impl Counterexample {
    /// How many of the first operations of the prefix a description leaves out.
    #[must_use]
    pub const fn hidden_count(&self) -> usize {
        const SHOWN_MAX: usize = 12;
        self.prefix.len().saturating_sub(SHOWN_MAX)
    }
}

impl fmt::Display for Counterexample {
    /// Shows the last operations of the prefix, and the one that does not fit after them.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hidden = self.hidden_count();
        if hidden > 0 {
            writeln!(formatter, "after {hidden} operations")?;
        }
        for operation in &self.prefix[hidden..] {
            writeln!(formatter, "  {}", describe(operation))?;
        }
        write!(formatter, "this operation fits nowhere:\n  {}", describe(&self.unexplained))
    }
}

/// An operation with the positions of its events, by which it can be found in the history.
fn describe(operation: &Operation) -> String {
    let Operation { process: Process(process), input, invoked, end } = operation;
    let begin = format!("process {process} at event {invoked}: {input}");
    match end {
        OpEnd::Unknown => format!("{begin}, outcome unknown"),
        OpEnd::Failed(at) => format!("{begin}, refused at event {at}"),
        OpEnd::Ok(at, output) => format!("{begin}, at event {at}: {output}"),
    }
}
