//! The nodes that report the presence of their users.
//!
//! ```text
//! node u64, big-endian ─▶ incarnation u64 | generation u64 | last report u64
//! ```

use kernel::{
    ClusterTime, DecodeError, FatalError, Incarnation, NodeId, Reader, TableId, Tables, Wire,
    Writer, tables::ReadTables,
};

use super::corrupt;

const NODES: TableId = TableId(74);

/// A node that reports the presence of its users.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeState {
    /// Its incarnation.
    pub(crate) incarnation: Incarnation,
    /// The index of the log entry with this incarnation's first report. Presence rows from this incarnation are tagged
    /// with it.
    pub(crate) generation: u64,
    /// The cluster time of its last report.
    pub(crate) last_report: ClusterTime,
}

/// Reads a node, if it has reported.
pub(crate) fn find(view: &impl ReadTables, node: NodeId) -> Result<Option<NodeState>, FatalError> {
    view.get(NODES, &node.0.to_be_bytes())?.map(NodeState::from_bytes).transpose().map_err(corrupt)
}

/// Writes a node.
pub(crate) fn save(tables: &mut Tables, node: NodeId, row: &NodeState) -> Result<(), FatalError> {
    tables.put(NODES, &node.0.to_be_bytes(), &row.to_bytes())
}

/// Deletes a node.
pub(crate) fn delete(tables: &mut Tables, node: NodeId) -> Result<(), FatalError> {
    tables.delete(NODES, &node.0.to_be_bytes()).map(drop)
}

impl Wire for NodeState {
    fn encode(&self, writer: &mut Writer) {
        self.incarnation.encode(writer);
        writer.put_u64(self.generation);
        self.last_report.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            incarnation: Incarnation::decode(reader)?,
            generation: reader.take_u64()?,
            last_report: ClusterTime::decode(reader)?,
        })
    }
}
