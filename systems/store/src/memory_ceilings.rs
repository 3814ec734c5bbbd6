//! [`MemoryCeiling`]: how much memory each member can spare for one log entry.
//!
//! Every replica applies every entry, and all must refuse the same ones. So a node cannot apply its own memory limit.
//! It puts its ceiling into the log instead, and all replicas apply the lowest ceiling of the current members.
//!
//! ```text
//! METADATA "ceilings"    count u32 | { node u64 | bytes u64 } *
//! ```
//! The row exists only while a member has a ceiling. In a command, 0 bytes stands for no ceiling.

use alloc::vec::Vec;

use kernel::{
    DecodeError, FatalError, FormatVersion, NodeId, ReadView, Reader, Wire, Writer,
    tables::ReadTables,
};

use crate::tables::{METADATA, StoreTables};

/// From this format on, members announce their ceilings.
pub const ANNOUNCES_CEILINGS: FormatVersion = FormatVersion(21);

pub(crate) const ROW: &[u8] = b"ceilings";

/// The memory that one member can spare for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryCeiling {
    /// The member.
    pub node: NodeId,
    /// The ceiling in bytes; `None` if the member's memory has no limit.
    pub bytes: Option<u64>,
}

impl MemoryCeiling {
    /// The ceiling that `node` has announced last.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn of(view: &ReadView, node: NodeId) -> Result<Self, FatalError> {
        let announced = read_all(view)?.into_iter().find(|ceiling| ceiling.node == node);
        Ok(announced.unwrap_or(Self { node, bytes: None }))
    }

    /// Replaces the member's ceiling, and forgets the ceilings of former members.
    pub(crate) fn store(self, tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        let mut ceilings = of_members(tables.writable())?;
        ceilings.retain(|ceiling| ceiling.node != self.node);
        if self.bytes.is_some() {
            ceilings.push(self);
        }
        if ceilings.is_empty() {
            return tables.delete(METADATA, ROW).map(drop);
        }
        let mut row = Writer::with_capacity(64);
        row.put_list(&ceilings);
        tables.put(METADATA, ROW, row.as_slice())
    }
}

/// The lowest ceiling of the current members, in bytes.
pub(crate) fn lowest(tables: &kernel::Tables) -> Result<Option<u64>, FatalError> {
    Ok(of_members(tables)?.iter().filter_map(|ceiling| ceiling.bytes).min())
}

fn of_members(tables: &kernel::Tables) -> Result<Vec<MemoryCeiling>, FatalError> {
    let mut ceilings = read_all(tables)?;
    ceilings.retain(|ceiling| tables.meta().membership.members.contains_key(&ceiling.node));
    Ok(ceilings)
}

fn read_all(view: &impl ReadTables) -> Result<Vec<MemoryCeiling>, FatalError> {
    let Some(row) = view.get(METADATA, ROW)? else {
        return Ok(Vec::new());
    };
    Reader::new(row).take_list().map_err(|error| {
        FatalError::Corrupt(alloc::format!("the memory ceilings cannot be decoded: {error}"))
    })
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
