//! [`MutableQueueMachine`]: the state machine of the work queue, with or without a known bug.

use kernel::{
    AppliedResponses, Bytes, ClusterTime, Entry, FatalError, Growth, ReadView, StateMachine,
    TableId, Tables,
};
use mutants::{Mutant, queue::QueueMachine as MutatedMachine};
use queue::QueueMachine;

/// The production state machine, or a copy of it with a mutant. Queries run without a machine instance that could
/// select the mutant, so the production code answers them.
#[derive(Clone, Copy, Debug, Default)]
pub struct MutableQueueMachine {
    correct: QueueMachine,
    mutated: MutatedMachine,
    mutant: Option<&'static Mutant>,
}

impl MutableQueueMachine {
    pub(super) fn new(mutant: Option<&'static Mutant>) -> Self {
        Self { mutant, ..Self::default() }
    }
}

impl StateMachine for MutableQueueMachine {
    const HELD: &'static [TableId] = QueueMachine::HELD;

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        match self.mutant {
            None => self.correct.apply(entry, tables, responses),
            Some(mutant) => mutant.run(|| self.mutated.apply(entry, tables, responses)),
        }
    }

    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        QueueMachine::query(view, query)
    }

    fn growth(command: &Bytes) -> Growth {
        QueueMachine::growth(command)
    }

    fn admission_growth(command: &Bytes) -> Growth {
        QueueMachine::admission_growth(command)
    }

    fn describe(command: &Bytes) -> String {
        QueueMachine::describe(command)
    }

    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        match self.mutant {
            None => self.correct.deadline(view),
            Some(mutant) => mutant.run(|| self.mutated.deadline(view)),
        }
    }

    fn rebuild(&mut self, view: &ReadView) -> Result<(), FatalError> {
        match self.mutant {
            None => self.correct.rebuild(view),
            Some(mutant) => mutant.run(|| self.mutated.rebuild(view)),
        }
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        match self.mutant {
            None => self.correct.check(view),
            Some(mutant) => mutant.run(|| self.mutated.check(view)),
        }
    }
}
