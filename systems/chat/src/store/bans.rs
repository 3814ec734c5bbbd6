//! The clients and addresses that are banned from a room. Banned nicknames are in the table of roles.
//!
//! ```text
//! room ─▶ bans, each: name | 1 u8 | client u128
//!                     name | 2 u8 | address range
//!                     name | 3 u8 | address range | first message u64      since format 19
//! ```
//! Each room has one row, so that a room without bans costs a single read. Each ban stores the banned user's name,
//! which is empty if an operator banned an address range directly. Lifting the ban of a name also removes its bans
//! here.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    ClientId, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer, tables::ReadTables,
};

use super::{corrupt, nick_owners};
use crate::{BANS_MAX, address_range::AddressRange};

const BANS: TableId = TableId(78);

/// A ban that does not depend on the nickname.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ban {
    /// The nickname of the banned user in lower case; empty if an operator banned the address range directly.
    pub(crate) name: Bytes,
    pub(crate) subject: BanSubject,
    /// For a ban of addresses, the number of the first message that is posted under it; 0 if that is unknown.
    pub(crate) first_message: u64,
}

impl Ban {
    /// The banned addresses; nothing if a client is banned.
    pub(crate) const fn addresses(&self) -> Option<AddressRange> {
        match self.subject {
            BanSubject::Addresses(range) => Some(range),
            BanSubject::Client(_) => None,
        }
    }
}

/// Whom a ban covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BanSubject {
    Client(ClientId),
    Addresses(AddressRange),
}

/// Lists the bans of a room.
pub(crate) fn list(view: &impl ReadTables, room: &[u8]) -> Result<Vec<Ban>, FatalError> {
    let Some(row) = view.get(BANS, room)? else {
        return Ok(Vec::new());
    };
    Reader::new(row).take_list().map_err(corrupt)
}

/// The address ranges that operators banned directly. The addresses of banned users are left out, because they are
/// never shown.
pub(crate) fn named_ranges(
    view: &impl ReadTables,
    room: &[u8],
) -> Result<Vec<AddressRange>, FatalError> {
    let bans = list(view, room)?.into_iter().filter(|ban| ban.name.is_empty());
    Ok(bans.filter_map(|ban| ban.addresses()).collect())
}

/// True if a ban covers the client that owns this nickname, or that client's address.
pub(crate) fn covers(view: &impl ReadTables, room: &[u8], name: &[u8]) -> Result<bool, FatalError> {
    let bans = list(view, room)?;
    if bans.is_empty() {
        return Ok(false);
    }
    let Some(owner) = nick_owners::find(view, name)? else {
        return Ok(false);
    };
    Ok(bans.iter().any(|ban| match ban.subject {
        BanSubject::Client(client) => client == owner.client,
        BanSubject::Addresses(range) => {
            owner.address.is_some_and(|address| range.contains(address))
        }
    }))
}

/// Removes the bans of a room for which `keep` is false, and adds new ones. Returns false, and changes nothing, if
/// there are too many.
pub(crate) fn update(
    tables: &mut Tables,
    room: &[u8],
    keep: impl FnMut(&Ban) -> bool,
    new: impl IntoIterator<Item = Ban>,
) -> Result<bool, FatalError> {
    let before = list(tables, room)?;
    let mut bans = before.clone();
    bans.retain(keep);
    bans.extend(new);
    if bans.len() > BANS_MAX {
        return Ok(false);
    }
    if bans.is_empty() {
        clear(tables, room)?;
    } else if bans != before {
        let mut writer = Writer::default();
        writer.put_list(&bans);
        tables.put(BANS, room, writer.as_slice())?;
    }
    Ok(true)
}

/// Deletes all bans of a room.
pub(crate) fn clear(tables: &mut Tables, room: &[u8]) -> Result<(), FatalError> {
    tables.delete(BANS, room).map(drop)
}

impl Wire for Ban {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.name);
        match self.subject {
            BanSubject::Client(client) => {
                writer.put_u8(1);
                client.encode(writer);
            }
            BanSubject::Addresses(range) if self.first_message == 0 => {
                writer.put_u8(2);
                range.encode(writer);
            }
            BanSubject::Addresses(range) => {
                writer.put_u8(3);
                range.encode(writer);
                writer.put_u64(self.first_message);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let name = reader.take_bytes()?;
        let kind = reader.take_u8()?;
        let subject = match kind {
            1 => BanSubject::Client(ClientId::decode(reader)?),
            2 | 3 => BanSubject::Addresses(AddressRange::decode(reader)?),
            _ => return Err(DecodeError("a ban of kind 1 to 3")),
        };
        let first_message = if kind == 3 { reader.take_u64()? } else { 0 };
        Ok(Self { name, subject, first_message })
    }
}
