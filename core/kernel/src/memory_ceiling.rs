//! [`MemoryCeiling`]: how much memory each member can spare for one log entry.
//!
//! Every replica applies every entry, and all must refuse the same ones. So a node cannot apply its own memory limit.
//! It puts its ceiling into the log instead, and all replicas apply the lowest ceiling of the current members. A system
//! needs ceilings if one of its short commands can touch any amount of data. It keeps them in a [`CeilingRow`]:
//!
//! ```text
//! count u32 | { node u64 | bytes u64 } *
//! ```
//! The row exists only while a member has a ceiling. In a command, 0 bytes stands for no ceiling.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    format::FormatVersion,
    ids::NodeId,
    outcome::FatalError,
    tables::{ReadTables, ReadView, TableId, Tables},
};

/// The memory that one member can spare for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryCeiling {
    /// The member.
    pub node: NodeId,
    /// The ceiling in bytes; `None` if the member's memory has no limit.
    pub bytes: Option<u64>,
}

/// The row in which a system stores the ceilings of its members.
#[derive(Clone, Copy, Debug)]
pub struct CeilingRow {
    /// The table of the row.
    pub table: TableId,
    /// The key of the row.
    pub key: &'static [u8],
    /// From this format on, the members of the system announce their ceilings.
    pub since: FormatVersion,
}

impl CeilingRow {
    /// The ceiling that `node` has announced last.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn announced_by(self, node: NodeId, view: &ReadView) -> Result<MemoryCeiling, FatalError> {
        let announced = self.read(view)?.into_iter().find(|ceiling| ceiling.node == node);
        Ok(announced.unwrap_or(MemoryCeiling { node, bytes: None }))
    }

    /// The lowest ceiling of the current members, in bytes.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn lowest(self, tables: &Tables) -> Result<Option<u64>, FatalError> {
        Ok(self.of_members(tables)?.iter().filter_map(|ceiling| ceiling.bytes).min())
    }

    /// The value of the row after an announcement, without the ceilings of former members; `None` if the row must be
    /// deleted.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn value_after(
        self,
        announced: MemoryCeiling,
        tables: &Tables,
    ) -> Result<Option<Bytes>, FatalError> {
        let mut ceilings = self.of_members(tables)?;
        ceilings.retain(|ceiling| ceiling.node != announced.node);
        if announced.bytes.is_some() {
            ceilings.push(announced);
        }
        if ceilings.is_empty() {
            return Ok(None);
        }
        let mut value = Writer::with_capacity(64);
        value.put_list(&ceilings);
        Ok(Some(value.into_vec().into()))
    }

    fn of_members(self, tables: &Tables) -> Result<Vec<MemoryCeiling>, FatalError> {
        let mut ceilings = self.read(tables)?;
        ceilings.retain(|ceiling| tables.meta().membership.members.contains_key(&ceiling.node));
        Ok(ceilings)
    }

    fn read(self, view: &impl ReadTables) -> Result<Vec<MemoryCeiling>, FatalError> {
        let Some(row) = view.get(self.table, self.key)? else {
            return Ok(Vec::new());
        };
        Reader::new(row).take_list().map_err(|error| {
            FatalError::Corrupt(alloc::format!("the memory ceilings cannot be decoded: {error}"))
        })
    }
}

impl Wire for MemoryCeiling {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        writer.put_u64(self.bytes.unwrap_or(0));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let node = NodeId::decode(reader)?;
        let bytes = reader.take_u64()?;
        Ok(Self { node, bytes: (bytes > 0).then_some(bytes) })
    }
}
