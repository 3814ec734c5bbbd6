//! The owners of nicknames.
//!
//! ```text
//! name ─▶ layout u8 = 1 | name | password hash | client u128 | since u64 | reserved until u64 | reserve ms u64
//! name ─▶ layout u8 = 2 | as layout 1, then: address u128
//! ```

use core::net::IpAddr;

use bytes::Bytes;
use kernel::{
    ClientId, ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::ReadTables,
};

use super::{corrupt, counters};
use crate::address_range::{put_address, take_address};

pub(crate) const NICKS: TableId = TableId(65);
const LAYOUT: u8 = 1;
const LAYOUT_WITH_ADDRESS: u8 = 2;

/// The owner of a nickname.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NickOwner {
    /// The nickname, spelled as it is displayed.
    pub(crate) name: Bytes,
    /// The hash of the password; empty if there is none.
    pub(crate) password: Bytes,
    /// The client that owns the nickname.
    pub(crate) client: ClientId,
    /// The cluster time at which the client took the nickname.
    pub(crate) since: ClusterTime,
    /// The time until which the nickname is reserved while its owner is not online.
    pub(crate) reserved_until: ClusterTime,
    /// How long the nickname stays reserved after its owner has disconnected, in milliseconds.
    pub(crate) reserve_ms: u64,
    /// The address of the client.
    pub(crate) address: Option<IpAddr>,
}

/// Reads the owner of a nickname, if it has one.
pub(crate) fn find(view: &impl ReadTables, name: &[u8]) -> Result<Option<NickOwner>, FatalError> {
    view.get(NICKS, name)?.map(NickOwner::from_bytes).transpose().map_err(corrupt)
}

/// Writes the owner of a nickname.
pub(crate) fn save(tables: &mut Tables, name: &[u8], owner: &NickOwner) -> Result<(), FatalError> {
    if find(tables, name)?.is_none() {
        let count = counters::get(tables, counters::NICKS)?;
        counters::set(tables, counters::NICKS, count + 1)?;
    }
    tables.put(NICKS, name, &owner.to_bytes())
}

/// Deletes the owner of a nickname, so that anybody can take it.
pub(crate) fn release(tables: &mut Tables, name: &[u8]) -> Result<(), FatalError> {
    if tables.delete(NICKS, name)? {
        let count = counters::get(tables, counters::NICKS)?;
        counters::set(tables, counters::NICKS, count - 1)?;
    }
    Ok(())
}

impl Wire for NickOwner {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(if self.address.is_some() { LAYOUT_WITH_ADDRESS } else { LAYOUT });
        writer.put_bytes(&self.name);
        writer.put_bytes(&self.password);
        self.client.encode(writer);
        self.since.encode(writer);
        self.reserved_until.encode(writer);
        writer.put_u64(self.reserve_ms);
        if let Some(address) = self.address {
            put_address(address, writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let layout = reader.take_u8()?;
        if layout != LAYOUT && layout != LAYOUT_WITH_ADDRESS {
            return Err(DecodeError("a nickname owner of layout 1 or 2"));
        }
        Ok(Self {
            name: reader.take_bytes()?,
            password: reader.take_bytes()?,
            client: ClientId::decode(reader)?,
            since: ClusterTime::decode(reader)?,
            reserved_until: ClusterTime::decode(reader)?,
            reserve_ms: reader.take_u64()?,
            address: if layout == LAYOUT { None } else { Some(take_address(reader)?) },
        })
    }
}
