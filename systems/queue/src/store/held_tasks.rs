//! The tasks that are leased to each connection.
//!
//! ```text
//! node u64 | incarnation u64 | connection u64 | task u64 ─▶ nothing     numbers are big-endian
//! ```

use alloc::vec::Vec;
use core::ops::Range;

use kernel::{FatalError, Incarnation, NodeId, TableId};

use super::{ReadTables, last_task};
use crate::task::{ConnectionId, TaskId};

/// The tasks that are leased to each connection.
pub(crate) const HELD: TableId = TableId(43);

/// The row key of a task that is leased to a connection.
pub(crate) fn held_key(holder: ConnectionId, id: TaskId) -> Vec<u8> {
    [&connection_key(holder)[..], &id.to_key()].concat()
}

/// The tasks that are leased to these connections, up to `limit`.
pub(crate) fn find(
    view: &impl ReadTables,
    connections: &Range<ConnectionId>,
    limit: usize,
) -> Result<Vec<TaskId>, FatalError> {
    let from = connection_key(connections.start);
    let end = connection_key(connections.end);
    let rows = view.scan(HELD, &from, Some(&end), limit)?;
    rows.iter().map(|(key, _)| last_task(key)).collect()
}

/// The range with only this connection.
pub(crate) fn single_connection(holder: ConnectionId) -> Range<ConnectionId> {
    // No connection has the highest number, so the addition cannot saturate in practice.
    holder..ConnectionId { connection: holder.connection.saturating_add(1), ..holder }
}

/// The range with all connections of a node's earlier incarnations.
pub(crate) fn earlier_incarnations(node: NodeId, incarnation: Incarnation) -> Range<ConnectionId> {
    let first = |incarnation| ConnectionId { node, incarnation, connection: 0 };
    first(Incarnation(0))..first(incarnation)
}

fn connection_key(holder: ConnectionId) -> Vec<u8> {
    let numbers = [holder.node.0, holder.incarnation.0, holder.connection];
    numbers.map(u64::to_be_bytes).concat()
}
