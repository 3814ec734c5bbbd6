//! [`Isolation`]: what each consistency model forbids.

use crate::options::ConsistencyModel;

/// Which cycles are forbidden. Each class includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cycles {
    /// G0: cycles of writes.
    Writes,
    /// G1c: cycles of writes, and of reads of them.
    Flow,
    /// A transaction sees a write of another one, and afterwards misses one of its writes.
    Vanishing,
    /// A transaction sees one write of another one and misses another, in any order.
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
    /// Those of one client.
    Session,
    /// All that do not overlap.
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

    /// G1a, G1b, and lists whose reads disagree about the order.
    pub(super) fn forbids_dirty_reads(self) -> bool {
        self.cycles >= Cycles::Flow
    }

    /// Reads that contradict earlier steps of their own transaction.
    pub(super) fn forbids_internal_anomalies(self) -> bool {
        self.cycles >= Cycles::Fractured
    }

    pub(super) fn forbids_lost_updates(self) -> bool {
        self.cycles >= Cycles::Nonadjacent || self.model == ConsistencyModel::CursorStability
    }
}
