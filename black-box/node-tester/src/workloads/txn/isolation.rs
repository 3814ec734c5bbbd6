//! [`Isolation`]: what each consistency model forbids.

use crate::options::ConsistencyModel;

/// Which cycles are forbidden. Each class includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cycles {
    /// G0: cycles of writes.
    Writes,
    /// G1c: cycles of write-write and write-read dependencies.
    Flow,
    /// A transaction sees one write of another transaction, and later misses a second write.
    Vanishing,
    /// A transaction sees one write of another transaction and misses a second write, in either order.
    Fractured,
    /// Cycles in which no two anti-dependencies are adjacent (Cerone and Gotsman 2016), which includes G-single.
    Nonadjacent,
    /// All cycles, which includes G2.
    All,
}

/// Which transactions must take effect in the order in which they ran.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    None,
    /// The transactions of the same client.
    Session,
    /// All transactions that do not overlap in time.
    RealTime,
}

/// The rules of a model.
#[derive(Clone, Copy, Debug)]
pub(super) struct Isolation {
    pub(super) model: ConsistencyModel,
    pub(super) cycles: Cycles,
    pub(super) order: Order,
}

impl Isolation {
    pub(super) const fn of(model: ConsistencyModel) -> Self {
        let (cycles, order) = match model {
            ConsistencyModel::ReadUncommitted => (Cycles::Writes, Order::None),
            ConsistencyModel::ReadCommitted | ConsistencyModel::CursorStability => {
                (Cycles::Flow, Order::None)
            }
            ConsistencyModel::MonotonicAtomicView => (Cycles::Vanishing, Order::None),
            ConsistencyModel::ReadAtomic => (Cycles::Fractured, Order::None),
            ConsistencyModel::SnapshotIsolation => (Cycles::Nonadjacent, Order::None),
            ConsistencyModel::StrongSessionSnapshotIsolation => {
                (Cycles::Nonadjacent, Order::Session)
            }
            ConsistencyModel::StrongSnapshotIsolation => (Cycles::Nonadjacent, Order::RealTime),
            ConsistencyModel::Serializable => (Cycles::All, Order::None),
            ConsistencyModel::StrongSessionSerializable => (Cycles::All, Order::Session),
            ConsistencyModel::StrictSerializable => (Cycles::All, Order::RealTime),
        };
        Self { model, cycles, order }
    }

    /// True if the model forbids G1a, G1b, and reads that disagree about the order of a list.
    pub(super) fn forbids_dirty_reads(self) -> bool {
        self.cycles >= Cycles::Flow
    }

    /// True if the model forbids reads that contradict earlier steps of their own transaction.
    pub(super) fn forbids_internal_anomalies(self) -> bool {
        self.cycles >= Cycles::Fractured
    }

    pub(super) fn forbids_lost_updates(self) -> bool {
        self.cycles >= Cycles::Nonadjacent || self.model == ConsistencyModel::CursorStability
    }
}
