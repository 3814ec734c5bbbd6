//! [`Command`]: an entry of a node's own log. No other node has this log.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    context::Context,
    key::Key,
    message::Part,
    object::Object,
    value::{Change, Rules},
    version_vector::Actor,
};

/// A change of the objects on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Applies a client's change, which this node coordinates.
    Change {
        /// The key.
        key: Key,
        /// The change.
        change: Change,
        /// The causal context: the updates that the client has seen.
        seen: Option<Context>,
        /// The actor to use, unless the row already has an actor from this incarnation.
        actor: Actor,
        /// How the change is made.
        rules: Rules,
        /// The change is refused if it makes the object larger than this, in bytes.
        object_bytes_max: u32,
    },
    /// Joins objects that other nodes have sent.
    Join {
        /// The objects.
        objects: Vec<(Key, Object)>,
        /// True if this node decides which of their concurrent writes is the last one, and discards the others.
        is_last_write_wins: bool,
    },
    /// Removes objects that were handed off to other nodes or are no longer needed. Each key comes with a hash, and an
    /// object that has changed since is kept. If the hash is that of the object's prunable part, only that part is
    /// removed.
    Remove(Vec<(Key, u128)>),
    /// Stores the cluster state that the node has received.
    SetClusterState(Bytes),
    /// A part of a command that is too long for one entry. The last part applies the command.
    Part(Part),
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Change { key, change, seen, actor, rules, object_bytes_max } => {
                writer.put_u8(if rules.is_format_10 { 40 } else { 5 });
                writer.put_u32(*object_bytes_max);
                key.encode(writer);
                change.encode(writer);
                writer.put_option(seen.as_ref());
                actor.encode(writer);
                writer.put_u8(u8::from(rules.is_last_write_wins));
            }
            Self::Join { objects, is_last_write_wins } => {
                writer.put_u8(2);
                writer.put_u8(u8::from(*is_last_write_wins));
                put_pairs(objects, writer, Object::encode);
            }
            Self::Remove(hashes) => {
                writer.put_u8(3);
                put_pairs(hashes, writer, put_hash);
            }
            Self::SetClusterState(state) => {
                writer.put_u8(4);
                writer.put_bytes(state);
            }
            Self::Part(part) => {
                writer.put_u8(41);
                part.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            // Changes in this old layout have no size limit, and are still applied without one.
            1 => decode_change(reader, u32::MAX, false)?,
            kind @ (5 | 40) => {
                let object_bytes_max = reader.take_u32()?;
                decode_change(reader, object_bytes_max, kind == 40)?
            }
            2 => Self::Join {
                is_last_write_wins: reader.take_u8()? == 1,
                objects: take_pairs(reader, Object::decode)?,
            },
            3 => Self::Remove(take_pairs(reader, Reader::take_u128)?),
            4 => Self::SetClusterState(reader.take_bytes()?),
            41 => Self::Part(Part::decode(reader)?),
            _ => return Err(DecodeError("a known kind of command")),
        })
    }
}

fn decode_change(
    reader: &mut Reader,
    object_bytes_max: u32,
    is_format_10: bool,
) -> Result<Command, DecodeError> {
    Ok(Command::Change {
        key: Key::decode(reader)?,
        change: Change::decode(reader)?,
        seen: reader.take_option()?,
        actor: Actor::decode(reader)?,
        rules: Rules { is_last_write_wins: reader.take_u8()? == 1, is_format_10 },
        object_bytes_max,
    })
}

/// Appends a count, then each key and its value.
pub(crate) fn put_pairs<T>(
    pairs: &[(Key, T)],
    writer: &mut Writer,
    mut put: impl FnMut(&T, &mut Writer),
) {
    writer.put_count(pairs.len());
    for (key, item) in pairs {
        key.encode(writer);
        put(item, writer);
    }
}

/// Appends the hash of an object.
pub(crate) fn put_hash(hash: &u128, writer: &mut Writer) {
    writer.put_u128(*hash);
}

/// Decodes the output of [`put_pairs`].
pub(crate) fn take_pairs<T>(
    reader: &mut Reader,
    mut take: impl FnMut(&mut Reader) -> Result<T, DecodeError>,
) -> Result<Vec<(Key, T)>, DecodeError> {
    let mut pairs = Vec::new();
    for _ in 0..reader.take_u32()? {
        pairs.push((Key::decode(reader)?, take(reader)?));
    }
    Ok(pairs)
}

/// Appends the hashes of partitions or leaves, each after its number.
pub(crate) fn put_hashes(hashes: &[(u8, u128)], writer: &mut Writer) {
    writer.put_count(hashes.len());
    for (number, hash) in hashes {
        writer.put_u8(*number);
        writer.put_u128(*hash);
    }
}

/// Decodes the output of [`put_hashes`].
pub(crate) fn take_hashes(reader: &mut Reader) -> Result<Vec<(u8, u128)>, DecodeError> {
    (0..reader.take_u32()?).map(|_| Ok((reader.take_u8()?, reader.take_u128()?))).collect()
}
