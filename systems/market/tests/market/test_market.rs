//! [`TestMarket`]: the state machine with tables in memory and a log without failures.

use kernel::{Bytes, EntryKind, FormatVersion, StateMachine};
use market::Market;
use standalone::SingleReplica;

/// The state machine, its tables and its clock.
pub(crate) struct TestMarket<const IS_ATOMIC: bool>(pub(crate) SingleReplica<Market<IS_ATOMIC>>);

impl<const IS_ATOMIC: bool> TestMarket<IS_ATOMIC> {
    /// A market in the latest format.
    pub(crate) fn new(machine: Market<IS_ATOMIC>) -> Self {
        let mut replica = SingleReplica::new(machine);
        replica.upgrade(FormatVersion::LATEST);
        Self(replica)
    }

    /// Applies an entry, checks all invariants, and returns the response if there is one.
    pub(crate) fn apply(&mut self, kind: EntryKind, data: &[u8]) -> Option<Bytes> {
        let responses = self.0.apply_entry(kind, data).expect("no script causes a fatal error");
        let view = self.0.read_view();
        shop::ShopMachine.check(&view).expect("the tables can be read");
        bank::BankMachine.check(&view).expect("the tables can be read");
        responses.into_iter().next_back()
    }

    /// Advances the time, and applies a tick if a timer is due.
    pub(crate) fn wait_ms(&mut self, wait_ms: u64) {
        self.0.wait_ms(wait_ms);
        if self.0.deadline().is_some_and(|deadline| deadline <= self.0.now) {
            self.apply(EntryKind::Tick, b"");
        }
    }
}
