//! The presence of users in rooms, as the nodes report it.
//!
//! ```text
//! presence     room | name | node u64, big-endian ─▶ generation u64 | status u8 | since ms u64 | displayed name
//! by node      node | room | name                 ─▶ nothing
//! user counts  room                               ─▶ users u32
//! ```
//! A user can be connected to several nodes. The user is in a room if at least one node reports them there, and online
//! if at least one node reports them as online.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, NodeId, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, each_row, prefix_end, successor},
};

use super::{corrupt, name_key};
use crate::{PAGE_MAX, response::Presence, room::PresenceStatus};

/// Pairs of a room and a user.
type RoomUsers = Vec<(Bytes, Bytes)>;

const PRESENCE: TableId = TableId(70);
const BY_NODE: TableId = TableId(71);
const USER_COUNTS: TableId = TableId(76);

/// The most nodes on which a user can be in one room: others are ignored.
const NODES_MAX: usize = 16;

/// The presence of a user in a room, as one node reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodePresence {
    /// The generation of the node that reported it.
    pub(crate) generation: u64,
    /// The status.
    pub(crate) status: PresenceStatus,
    /// The time since which the status holds, in milliseconds since 1970.
    pub(crate) since_ms: u64,
    /// The nickname, spelled as it is displayed.
    pub(crate) user: Bytes,
}

/// Reads the presence of a user in a room, merged from all nodes.
pub(crate) fn find(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Option<Presence>, FatalError> {
    let prefix = [name_key(room), name_key(name)].concat();
    let end = prefix_end(&prefix);
    let mut merged: Option<Presence> = None;
    for (_, row) in view.scan(PRESENCE, &prefix, end.as_deref(), NODES_MAX)? {
        let node_presence = NodePresence::from_bytes(row).map_err(corrupt)?;
        merge(&mut merged, node_presence);
    }
    Ok(merged)
}

/// The nodes that report a user in a room.
pub(crate) fn nodes_of(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Vec<NodeId>, FatalError> {
    let prefix = [name_key(room), name_key(name)].concat();
    let rows = view.scan(PRESENCE, &prefix, prefix_end(&prefix).as_deref(), NODES_MAX)?;
    let node_of = |(key, _): &(Bytes, Bytes)| {
        let node = key.last_chunk().ok_or(DecodeError("a key that ends in a node"))?;
        Ok(NodeId(u64::from_be_bytes(*node)))
    };
    rows.iter().map(node_of).collect::<Result<_, DecodeError>>().map_err(corrupt)
}

/// Merges the report of one more node. Online wins over away, and between equal statuses the earlier one wins.
fn merge(merged: &mut Option<Presence>, node_presence: NodePresence) {
    let NodePresence { status, since_ms, user, .. } = node_presence;
    let takes_precedence = merged.as_ref().is_none_or(|merged| {
        status > merged.status || status == merged.status && since_ms < merged.since_ms
    });
    if takes_precedence {
        *merged = Some(Presence { user, status, since_ms });
    }
}

/// Reads the presence of a user in a room, as one node reports it.
pub(crate) fn find_on_node(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
    node: NodeId,
) -> Result<Option<NodePresence>, FatalError> {
    view.get(PRESENCE, &key(room, name, node))?
        .map(NodePresence::from_bytes)
        .transpose()
        .map_err(corrupt)
}

/// Sets or deletes the presence of a user in a room, as one node reports it.
pub(crate) fn set(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    node: NodeId,
    node_presence: Option<&NodePresence>,
) -> Result<(), FatalError> {
    let was_present = find(tables, room, name)?.is_some();
    let key = key(room, name, node);
    let node_key = node_key(node, room, name);
    match node_presence {
        Some(node_presence) => {
            tables.put(PRESENCE, &key, &node_presence.to_bytes())?;
            tables.put(BY_NODE, &node_key, &[])?;
        }
        None => {
            tables.delete(PRESENCE, &key)?;
            tables.delete(BY_NODE, &node_key)?;
        }
    }
    let is_present = node_presence.is_some() || find(tables, room, name)?.is_some();
    let count = count_users(tables, room)?;
    match (was_present, is_present) {
        (false, true) => tables.put(USER_COUNTS, room, &(count + 1).to_le_bytes()),
        (true, false) if count == 1 => tables.delete(USER_COUNTS, room).map(drop),
        (true, false) => tables.put(USER_COUNTS, room, &(count - 1).to_le_bytes()),
        _ => Ok(()),
    }
}

/// The number of users in a room.
pub(crate) fn count_users(view: &impl ReadTables, room: &[u8]) -> Result<u32, FatalError> {
    let Some(row) = view.get(USER_COUNTS, room)? else {
        return Ok(0);
    };
    let bytes = (*row).try_into().map_err(|_| corrupt(DecodeError("a count of four bytes")))?;
    Ok(u32::from_le_bytes(bytes))
}

/// Lists the users in a room by name, at most one page.
pub(crate) fn list_room(view: &impl ReadTables, room: &[u8]) -> Result<Vec<Presence>, FatalError> {
    let prefix = name_key(room);
    let end = prefix_end(&prefix);
    let mut users: Vec<Presence> = Vec::new();
    let mut from = Bytes::from(prefix.clone());
    let mut last_name = Bytes::new();
    loop {
        let rows = view.scan(PRESENCE, &from, end.as_deref(), PAGE_MAX as usize)?;
        let Some((last, _)) = rows.last() else {
            return Ok(users);
        };
        from = successor(last);
        for (key, row) in rows {
            // The key without the node at its end.
            let name = key.slice(prefix.len()..key.len() - 8);
            let node_presence = NodePresence::from_bytes(row).map_err(corrupt)?;
            let mut merged = if name == last_name { users.pop() } else { None };
            if merged.is_none() && users.len() == PAGE_MAX as usize {
                return Ok(users);
            }
            merge(&mut merged, node_presence);
            users.extend(merged);
            last_name = name;
        }
    }
}

/// Lists the rooms and users that a node reports, from a key on. The second value is the key after the last one, if
/// there may be more.
pub(crate) fn list_node(
    view: &impl ReadTables,
    node: NodeId,
    from: &Bytes,
    limit: usize,
) -> Result<(RoomUsers, Option<Bytes>), FatalError> {
    let prefix = node.0.to_be_bytes();
    let first = if from.is_empty() { &prefix[..] } else { &from[..] };
    let end = prefix_end(&prefix);
    let rows = view.scan(BY_NODE, first, end.as_deref(), limit)?;
    let next = if rows.len() == limit { rows.last().map(|(key, _)| successor(key)) } else { None };
    let users = rows.iter().map(|(key, _)| {
        let mut reader = Reader::new(key.slice(prefix.len()..));
        Ok((take_name(&mut reader)?, take_name(&mut reader)?))
    });
    Ok((users.collect::<Result<_, DecodeError>>().map_err(corrupt)?, next))
}

fn take_name(reader: &mut Reader) -> Result<Bytes, DecodeError> {
    let length = reader.take_u8()?;
    reader.take(length.into(), "a name of the encoded length")
}

fn key(room: &[u8], name: &[u8], node: NodeId) -> Vec<u8> {
    let mut key = name_key(room);
    key.extend_from_slice(&name_key(name));
    key.extend_from_slice(&node.0.to_be_bytes());
    key
}

fn node_key(node: NodeId, room: &[u8], name: &[u8]) -> Vec<u8> {
    let mut key = node.0.to_be_bytes().to_vec();
    key.extend_from_slice(&name_key(room));
    key.extend_from_slice(&name_key(name));
    key
}

/// Asserts that both indexes have the same rows, and that the user counts are right.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    let mut by_node = 0_u64;
    each_row(view, BY_NODE, &[], None, |_, _| {
        by_node += 1;
        Ok::<_, FatalError>(())
    })?;
    let mut by_room = 0_u64;
    each_row(view, PRESENCE, &[], None, |_, _| {
        by_room += 1;
        Ok::<_, FatalError>(())
    })?;
    assert_eq!(by_node, by_room, "both presence indexes have the same rows");
    each_row(view, USER_COUNTS, &[], None, |room, _| {
        let counted = count_users(view, &room)? as usize;
        let listed = list_room(view, &room)?.len();
        assert!(
            listed == counted || listed == PAGE_MAX as usize,
            "{listed} users, counted {counted}"
        );
        Ok::<_, FatalError>(())
    })
}

impl Wire for NodePresence {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.generation);
        self.status.encode(writer);
        writer.put_u64(self.since_ms);
        writer.put_bytes(&self.user);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            generation: reader.take_u64()?,
            status: PresenceStatus::decode(reader)?,
            since_ms: reader.take_u64()?,
            user: reader.take_bytes()?,
        })
    }
}
