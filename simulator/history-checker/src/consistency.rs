//! [`ConsistencyReport`]: checks a history by every consistency model, from the strongest down.
//!
//! ```text
//!   linearizable ─▶ sequential ─▶ causal ─▶ read your writes
//!        │                           └────▶ monotonic reads
//!        └─────────────────────────────────▶ eventual
//! ```
//! The arrows are implications. A history that satisfies a model satisfies all models that it implies, and a history
//! that violates a model violates all models that imply it. The weaker models are cheap to check, so they come first:
//! if one is violated, the search is unnecessary.
//!
//! The models between linearizable and eventual are checked using the observed values: those of reads, of successful
//! compare-and-sets, and of deletes that found nothing. A mismatch reveals no value and is not checked. The causal
//! model and the session guarantees need to know which write a read has seen. If several writes wrote the same value,
//! the result may be unknown, but a reported violation is always real.

use alloc::vec::Vec;
use core::fmt;

use crate::{
    causal,
    eventual::{self, Doubt},
    facts::{Facts, Part},
    history::{History, Operation},
    linearizability::{Limits, ReachedLimit, SearchResult},
    operation::OpEnd,
    register::Scope,
    sequential::{self, SEQUENTIAL_OPERATIONS_MAX},
    sessions,
    shrink::{self, BreakTest},
    verdict::{self, Counterexample},
};

/// A consistency model: what a store promises its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consistency {
    /// Every operation takes effect at one moment between its invocation and its response.
    Linearizable,
    /// One order explains all responses and keeps the order of each process.
    Sequential,
    /// For each process, some order explains what it read and keeps causes before effects.
    Causal,
    /// A process sees its own writes.
    ReadYourWrites,
    /// A process never reads an older value than before.
    MonotonicReads,
    /// Some time after the last write, all processes read the same.
    Eventual,
}

impl Consistency {
    /// All models, the stronger ones first.
    pub const ALL: [Self; 6] = [
        Self::Linearizable,
        Self::Sequential,
        Self::Causal,
        Self::ReadYourWrites,
        Self::MonotonicReads,
        Self::Eventual,
    ];

    /// The name of the model, as in reports and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::Causal => "causal",
            Self::ReadYourWrites => "read-your-writes",
            Self::MonotonicReads => "monotonic-reads",
            Self::Eventual => "eventual",
        }
    }

    /// True if every history that satisfies `self` satisfies `other`.
    #[must_use]
    pub const fn implies(self, other: Self) -> bool {
        match self {
            Self::Linearizable => true,
            Self::Sequential => !matches!(other, Self::Linearizable | Self::Eventual),
            Self::Causal => {
                matches!(other, Self::Causal | Self::ReadYourWrites | Self::MonotonicReads)
            }
            Self::ReadYourWrites => matches!(other, Self::ReadYourWrites),
            Self::MonotonicReads => matches!(other, Self::MonotonicReads),
            Self::Eventual => matches!(other, Self::Eventual),
        }
    }
}

/// The result of checking one model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ModelResult {
    /// The history satisfies the model.
    Holds,
    /// The history violates the model.
    Violated(Evidence),
    /// The check was inconclusive.
    Unknown(UndecidedReason),
}

/// Operations that violate a model on their own: a history of just these operations also violates it, if the operations
/// in `write_only` are treated as plain writes or deletes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evidence {
    /// The indexes of the operations in the history, ascending.
    pub operations: Vec<usize>,
    /// The operations whose write counts but whose read is ignored.
    pub write_only: Vec<usize>,
    /// True if it is proven that no smaller set of operations from this history violates the model.
    pub is_shortest: bool,
}

/// Why a check was inconclusive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UndecidedReason {
    /// A limit was reached.
    Limit(ReachedLimit),
    /// The history repeats or deletes a value, and exceeds the length up to which such histories are searched for a
    /// sequential order.
    TooLong {
        /// The number of operations in the history.
        operations: usize,
    },
    /// An operation read a value that several operations wrote.
    Ambiguous {
        /// The index of the reading operation in the history.
        operation: usize,
    },
    /// The last reads of a key violate eventual consistency, unless a change of unknown outcome takes effect later.
    UnknownChange {
        /// The index of that change in the history.
        operation: usize,
    },
}

/// The results for all consistency models.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsistencyReport {
    results: Vec<(Consistency, ModelResult)>,
    /// The counterexample if the history is not linearizable.
    pub counterexample: Option<Counterexample>,
    /// True if eventual consistency holds only on an assumption: the last reads of a key differ in whether they see a
    /// change of unknown outcome, which may still be spreading.
    pub assumes_convergence: bool,
}

impl ConsistencyReport {
    /// Checks `history` against every model. `limits` applies to each check separately.
    #[must_use]
    pub fn check(history: &History, limits: Limits) -> Self {
        ModelChecker::new(history.operations(), limits).run()
    }

    /// The result for `model`.
    ///
    /// # Panics
    /// Never: all models are checked.
    #[must_use]
    pub fn result(&self, model: Consistency) -> &ModelResult {
        let found = self.results.iter().find(|(other, _)| *other == model);
        &found.expect("all models are checked").1
    }

    /// The strongest models that the history satisfies: without those that others imply.
    #[must_use]
    pub fn strongest(&self) -> Vec<Consistency> {
        let holding: Vec<Consistency> = Consistency::ALL
            .into_iter()
            .filter(|model| *self.result(*model) == ModelResult::Holds)
            .collect();
        let is_implied = |model: Consistency| {
            holding.iter().any(|other| *other != model && other.implies(model))
        };
        holding.iter().copied().filter(|model| !is_implied(*model)).collect()
    }
}

struct ModelChecker<'a> {
    operations: &'a [Operation],
    facts: Facts,
    limits: Limits,
    report: ConsistencyReport,
}

impl<'a> ModelChecker<'a> {
    fn new(operations: &'a [Operation], limits: Limits) -> Self {
        let report = ConsistencyReport {
            results: Vec::new(),
            counterexample: None,
            assumes_convergence: false,
        };
        Self { operations, facts: Facts::new(operations), limits, report }
    }

    fn run(mut self) -> ConsistencyReport {
        match verdict::check_keys(self.operations, self.limits) {
            Ok(None) => {
                let holds = |model| (model, ModelResult::Holds);
                self.report.results = Consistency::ALL.into_iter().map(holds).collect();
                return self.report;
            }
            Ok(Some(counterexample)) => {
                let evidence = self.linearizability_evidence(&counterexample);
                self.add_result(Consistency::Linearizable, ModelResult::Violated(evidence));
                self.report.counterexample = Some(counterexample);
            }
            Err(limit) => {
                self.add_result(
                    Consistency::Linearizable,
                    ModelResult::Unknown(UndecidedReason::Limit(limit)),
                );
            }
        }
        let eventual = self.check_eventual();
        self.add_result(Consistency::Eventual, eventual);
        for model in [Consistency::ReadYourWrites, Consistency::MonotonicReads] {
            let result = self.check_session(model);
            self.add_result(model, result);
        }
        let causal = self.check_causal();
        self.add_result(Consistency::Causal, causal);
        let sequential = self.check_sequential();
        self.add_result(Consistency::Sequential, sequential);
        self.report.results.sort_unstable_by_key(|(model, _)| *model);
        self.apply_implications()
    }

    fn add_result(&mut self, model: Consistency, result: ModelResult) {
        self.report.results.push((model, result));
    }

    /// Propagates results between models. A history that satisfies the sequential model satisfies the weaker models,
    /// even if some source is ambiguous. A history that violates a weaker model is not linearizable, even if the
    /// linearizability search reached a limit.
    fn apply_implications(mut self) -> ConsistencyReport {
        if *self.report.result(Consistency::Sequential) == ModelResult::Holds {
            for (model, result) in &mut self.report.results {
                if Consistency::Sequential.implies(*model) {
                    *result = ModelResult::Holds;
                }
            }
        }
        if let ModelResult::Unknown(_) = self.report.result(Consistency::Linearizable)
            && let Some(evidence) = self.weaker_evidence(Consistency::Linearizable)
        {
            let evidence = Evidence { is_shortest: false, ..evidence };
            self.report.results[0].1 = ModelResult::Violated(evidence);
        }
        self.report
    }

    /// The shortest violation of a model that `model` implies.
    fn weaker_evidence(&self, model: Consistency) -> Option<Evidence> {
        let broken_models = self.report.results.iter().filter_map(|(other, result)| match result {
            ModelResult::Violated(evidence) if *other != model && model.implies(*other) => {
                Some(evidence)
            }
            _ => None,
        });
        broken_models.min_by_key(|evidence| evidence.operations.len()).cloned()
    }

    fn linearizability_evidence(&self, counterexample: &Counterexample) -> Evidence {
        let OpEnd::Ok(failed_at, _) = counterexample.unexplained.end else {
            unreachable!("an operation that fits nowhere has a response");
        };
        let is_of_key = |number: &usize| {
            self.operations[self.facts.get(*number).index].input.key == counterexample.key
        };
        let all_of_key: Vec<usize> = (0..self.facts.len()).filter(is_of_key).collect();
        let is_before = |number: &usize| self.facts.get(*number).invoked < failed_at;
        let beginning: Vec<usize> = all_of_key.iter().copied().filter(is_before).collect();
        let beginning = self.facts.part(&beginning);
        let mut limits = self.limits;
        let mut is_broken = |part: &Part<'_>| {
            let write_only = part.write_only_indexes();
            let scope = Scope { write_only: Some(&write_only), ..Scope::default() };
            match verdict::linearize(self.operations, &part.operation_indexes(), scope, &mut limits)
            {
                SearchResult::Linearization(_) => Some(false),
                SearchResult::Impossible => Some(true),
                SearchResult::LimitReached(_) => None,
            }
        };
        let is_beginning_broken = is_broken(&beginning) == Some(true);
        let start = if is_beginning_broken { beginning.numbers().to_vec() } else { all_of_key };
        self.shrink_evidence(start, &self.facts.by_key(), &mut is_broken)
    }

    fn check_eventual(&mut self) -> ModelResult {
        if let Some((violation, is_shortest)) = eventual::find_violation(&self.facts) {
            let operations = self.facts.part(&violation).operation_indexes();
            return ModelResult::Violated(Evidence {
                operations,
                write_only: Vec::new(),
                is_shortest,
            });
        }
        let doubt = eventual::find_doubt(&self.facts);
        if let Some(Doubt::Unexplained(change)) = doubt {
            let operation = self.facts.get(change).index;
            return ModelResult::Unknown(UndecidedReason::UnknownChange { operation });
        }
        self.report.assumes_convergence = doubt.is_some();
        ModelResult::Holds
    }

    fn check_session(&self, model: Consistency) -> ModelResult {
        let find_violation = match model {
            Consistency::ReadYourWrites => sessions::find_missed_own_write,
            _ => sessions::find_older_read,
        };
        let Some(violation) = find_violation(&self.facts.whole()) else {
            return self.holds_unless_ambiguous();
        };
        let mut test = |part: &Part<'_>| Some(find_violation(part).is_some());
        if !self.facts.have_compare_and_sets() {
            // Without compare-and-sets, a violation has one of only a few shapes, and the smallest one was already
            // found.
            return ModelResult::Violated(self.evidence_of(&violation, true));
        }
        ModelResult::Violated(self.shrink_evidence(violation, &self.facts.by_key(), &mut test))
    }

    fn check_causal(&self) -> ModelResult {
        let mut limits = self.limits;
        let mut test =
            |part: &Part<'_>| causal::is_causal(part, &mut limits).ok().map(|holds| !holds);
        let all: Vec<usize> = (0..self.facts.len()).collect();
        let start = match self.weaker_evidence(Consistency::Causal) {
            Some(evidence) => self.facts.at_operations(&evidence.operations),
            None => match causal::is_causal(&self.facts.whole(), &mut { self.limits }) {
                Ok(true) => return self.holds_unless_ambiguous(),
                Ok(false) => all.clone(),
                Err(limit) => return ModelResult::Unknown(UndecidedReason::Limit(limit)),
            },
        };
        ModelResult::Violated(self.shrink_evidence(start, &[all], &mut test))
    }

    fn check_sequential(&self) -> ModelResult {
        let mut limits = self.limits;
        let mut test = |part: &Part<'_>| {
            sequential::is_sequential(self.operations, part, &mut limits).ok().map(|holds| !holds)
        };
        let all: Vec<usize> = (0..self.facts.len()).collect();
        let start = match self.weaker_evidence(Consistency::Sequential) {
            Some(evidence) => self.facts.at_operations(&evidence.operations),
            None if sequential::is_too_long(self.operations, &self.facts.whole()) => {
                return ModelResult::Unknown(UndecidedReason::TooLong { operations: all.len() });
            }
            None => {
                let whole = self.facts.whole();
                match sequential::is_sequential(self.operations, &whole, &mut { self.limits }) {
                    Ok(true) => return ModelResult::Holds,
                    Ok(false) => all.clone(),
                    Err(limit) => return ModelResult::Unknown(UndecidedReason::Limit(limit)),
                }
            }
        };
        ModelResult::Violated(self.shrink_evidence(start, &[all], &mut test))
    }

    /// The result if no violation was found: the model holds unless some source is ambiguous.
    fn holds_unless_ambiguous(&self) -> ModelResult {
        match self.facts.ambiguous() {
            None => ModelResult::Holds,
            Some(fact) => {
                ModelResult::Unknown(UndecidedReason::Ambiguous { operation: fact.index })
            }
        }
    }

    fn shrink_evidence(
        &self,
        start: Vec<usize>,
        pools: &[Vec<usize>],
        test: &mut BreakTest<'_>,
    ) -> Evidence {
        let small = shrink::shrink(&self.facts, start, test);
        let (shortest, is_shortest) = shrink::shortest(&self.facts, pools, small, test);
        self.evidence_of(&shortest, is_shortest)
    }

    fn evidence_of(&self, numbers: &[usize], is_shortest: bool) -> Evidence {
        let part = self.facts.part(numbers);
        let write_only = part.write_only_indexes().into_iter().collect();
        Evidence { operations: part.operation_indexes(), write_only, is_shortest }
    }
}

impl fmt::Display for UndecidedReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Limit(ReachedLimit::Steps) => {
                formatter.write_str("the search reached its limit of steps")
            }
            Self::Limit(ReachedLimit::Memory) => {
                formatter.write_str("the search reached its limit of memory")
            }
            Self::TooLong { operations } => write!(
                formatter,
                "there are {operations} operations, and at most {SEQUENTIAL_OPERATIONS_MAX} are \
                 searched"
            ),
            Self::Ambiguous { .. } => {
                formatter.write_str("several operations wrote a value that was read")
            }
            Self::UnknownChange { .. } => formatter.write_str(
                "the last reads of a key have not converged, but a change of unknown outcome may still take effect",
            ),
        }
    }
}
