//! [`Message`]: what nodes send each other.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, Incarnation, Instant, NodeId, Reader, Wire, Writer};

use crate::{
    cluster_state::ClusterState,
    command::{put_hash, put_hashes, put_pairs, take_hashes, take_pairs},
    key::{Key, Leaf, Partition},
    object::Object,
    request::{Request, Response},
    scan::{Page, Scan},
};

/// The number of an operation on the node that started it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OperationId(pub u64);

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Asks for an object.
    Fetch(OperationId, Key),
    /// The object, if the node has it.
    Fetched(OperationId, Option<Object>),
    /// Asks for the next objects with a prefix. Since format 10.
    Scan(OperationId, Scan),
    /// The page of objects in response to a `Scan`. Since format 10.
    Scanned(OperationId, Page),
    /// Asks the receiver to merge these objects into its own.
    Store(OperationId, Vec<(Key, Object)>),
    /// The objects are on the receiver's disk.
    Stored(OperationId),
    /// A change for a replica to coordinate, the time of day at which the client sent it, and the only incarnation that
    /// may apply it. A later incarnation cannot tell whether the change was already applied.
    Forward(OperationId, Request, u64, Incarnation),
    /// The response to a forwarded change.
    Reply(OperationId, Response),
    /// The sender's cluster state, and the heartbeats that it has received. If the message contains only the sender's
    /// own heartbeat, it asks for the receiver's gossip.
    Gossip(ClusterState, Vec<Heartbeat>),
    /// The hashes of the partitions that both nodes store. 0 if a partition is empty.
    Partitions(Vec<(Partition, u128)>),
    /// The hashes of the leaves of a partition that differs.
    Leaves(Partition, Vec<(u8, u128)>),
    /// The keys in leaves that differ, with the hashes of their objects.
    Keys(Partition, Vec<Leaf>, Vec<(Key, u128)>),
    /// Asks for objects that the sender lacks, or has in another version.
    Want(Vec<Key>),
    /// Objects that the sender can give to the receiver, with their hashes.
    Offer(OperationId, Vec<(Key, u128)>),
    /// The offered objects that the sender lacks, or stores in a different version. All other offered objects are on
    /// the sender's disk.
    Lacking(OperationId, Vec<Key>),
    /// Asks whether these tombstones can be removed, which requires that no node stores another version of their keys.
    /// A second-round review carries the id of the first round.
    Review(OperationId, Option<OperationId>, Vec<(Key, u128)>),
    /// The reviewed keys for which the sender stores either nothing or exactly this tombstone.
    Reviewed(OperationId, Vec<Key>),
    /// Tells the receiver to remove these tombstones, because no node stores another version of their keys.
    Purge(Vec<(Key, u128)>),
    /// A part of a long message.
    Part(OperationId, Part),
    /// Asks for the part of a long message that begins at this offset.
    NextPart(OperationId, u64),
    /// The offered keys that are overgrown on the sender. The receiver keeps its objects for these keys.
    Keep(OperationId, Vec<Key>),
    /// Tests the link to the receiver in both directions, and carries the time on the sender's clock. Since format 10.
    Ping(Instant),
    /// The response to a ping, with the time of the ping.
    Pong(Instant, Health),
    /// The sender's disk is full, so it did not apply the forwarded change or store the objects. Since format 10.
    Declined(OperationId),
    /// The sender was started from an old copy of its disk, and no longer participates.
    OldCopy,
}

/// A part of a message or a command that is too long to be sent or logged at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The byte offset of this part.
    pub offset: u64,
    /// True if no bytes follow.
    pub is_last: bool,
    /// The bytes.
    pub bytes: Bytes,
}

/// The health that a node reports in response to a ping, so that other nodes can choose where to forward changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// True if the node accepts no changes because its disk is full.
    pub is_disk_full: bool,
    /// The members on which it cannot store a change: it suspects them, or their disks are full.
    pub unusable: Vec<NodeId>,
}

/// A heartbeat: a number that its node keeps incrementing to show that it is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The node.
    pub node: NodeId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The number of the heartbeat in this incarnation.
    pub number: u64,
    /// A summary of the cluster state on the node's disk.
    pub progress: Progress,
}

/// How up to date a node's members and layout are. Each layout step waits for the slowest node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The version of its layout.
    pub layout: u64,
    /// The hash of its members.
    pub members: u128,
    /// How many partitions it has copied to their new replicas in this layout.
    pub copied: u32,
}

impl Message {
    /// The name of the message's kind.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Fetch(..) => "Fetch",
            Self::Fetched(..) => "Fetched",
            Self::Scan(..) => "Scan",
            Self::Scanned(..) => "Scanned",
            Self::Store(..) => "Store",
            Self::Stored(..) => "Stored",
            Self::Forward(..) => "Forward",
            Self::Reply(..) => "Reply",
            Self::Gossip(..) => "Gossip",
            Self::Partitions(..) => "Partitions",
            Self::Leaves(..) => "Leaves",
            Self::Keys(..) => "Keys",
            Self::Want(..) => "Want",
            Self::Offer(..) => "Offer",
            Self::Lacking(..) => "Lacking",
            Self::Review(..) => "Review",
            Self::Reviewed(..) => "Reviewed",
            Self::Purge(..) => "Purge",
            Self::Part(..) => "Part",
            Self::NextPart(..) => "NextPart",
            Self::Keep(..) => "Keep",
            Self::Ping(..) => "Ping",
            Self::Pong(..) => "Pong",
            Self::Declined(..) => "Declined",
            Self::OldCopy => "OldCopy",
        }
    }

    /// True if the message proves that its sender has received a message from the receiver.
    pub(crate) const fn is_response(&self) -> bool {
        matches!(
            self,
            Self::Fetched(..)
                | Self::Stored(..)
                | Self::Reply(..)
                | Self::Pong(..)
                | Self::Declined(..)
        )
    }

    /// The number of the message's kind, its first byte.
    const fn number(&self) -> u8 {
        match self {
            Self::Fetch(..) => 1,
            Self::Fetched(..) => 2,
            Self::Scan(..) => 70,
            Self::Scanned(..) => 71,
            Self::Store(..) => 3,
            Self::Stored(..) => 4,
            Self::Forward(..) => 5,
            Self::Reply(..) => 6,
            Self::Gossip(..) => 7,
            Self::Partitions(..) => 8,
            Self::Leaves(..) => 9,
            Self::Keys(..) => 10,
            Self::Want(..) => 11,
            Self::Offer(..) => 12,
            Self::Lacking(..) => 13,
            Self::Review(..) => 14,
            Self::Reviewed(..) => 15,
            Self::Purge(..) => 16,
            Self::Part(..) => 40,
            Self::NextPart(..) => 41,
            Self::Keep(..) => 42,
            Self::Ping(..) => 50,
            Self::Pong(..) => 51,
            Self::Declined(..) => 52,
            Self::OldCopy => 60,
        }
    }
}

impl Wire for OperationId {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_u64()?))
    }
}

impl Wire for Part {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.offset);
        writer.put_u8(u8::from(self.is_last));
        writer.put_bytes(&self.bytes);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let offset = reader.take_u64()?;
        let is_last = reader.take_u8()? == 1;
        Ok(Self { offset, is_last, bytes: reader.take_bytes()? })
    }
}

impl Wire for Health {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(self.is_disk_full));
        writer.put_list(&self.unusable);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { is_disk_full: reader.take_u8()? == 1, unusable: reader.take_list()? })
    }
}

impl Wire for Heartbeat {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        self.incarnation.encode(writer);
        writer.put_u64(self.number);
        writer.put_u64(self.progress.layout);
        writer.put_u128(self.progress.members);
        writer.put_u32(self.progress.copied);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            node: NodeId::decode(reader)?,
            incarnation: Incarnation::decode(reader)?,
            number: reader.take_u64()?,
            progress: Progress {
                layout: reader.take_u64()?,
                members: reader.take_u128()?,
                copied: reader.take_u32()?,
            },
        })
    }
}

fn put_after_id(id: OperationId, content: &impl Wire, writer: &mut Writer) {
    id.encode(writer);
    content.encode(writer);
}

impl Wire for Message {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.number());
        match self {
            Self::Fetch(id, key) => put_after_id(*id, key, writer),
            Self::Fetched(id, object) => {
                id.encode(writer);
                writer.put_option(object.as_ref());
            }
            Self::Scan(id, scan) => put_after_id(*id, scan, writer),
            Self::Scanned(id, page) => put_after_id(*id, page, writer),
            Self::Store(id, objects) => {
                id.encode(writer);
                put_pairs(objects, writer, Object::encode);
            }
            Self::Stored(id) | Self::Declined(id) => id.encode(writer),
            Self::Ping(sent_at) => writer.put_u64(sent_at.0),
            Self::Pong(sent_at, health) => {
                writer.put_u64(sent_at.0);
                health.encode(writer);
            }
            Self::OldCopy => {}
            Self::Forward(id, request, wall_ms, receiver) => {
                id.encode(writer);
                request.encode(writer);
                writer.put_u64(*wall_ms);
                receiver.encode(writer);
            }
            Self::Reply(id, response) => put_after_id(*id, response, writer),
            Self::Gossip(state, heartbeats) => {
                state.encode(writer);
                writer.put_list(heartbeats);
            }
            Self::Partitions(hashes) => {
                let hashes: Vec<_> =
                    hashes.iter().map(|(partition, hash)| (partition.0, *hash)).collect();
                put_hashes(&hashes, writer);
            }
            Self::Leaves(partition, hashes) => {
                partition.encode(writer);
                put_hashes(hashes, writer);
            }
            Self::Keys(partition, leaves, keys) => {
                partition.encode(writer);
                writer.put_list(leaves);
                put_pairs(keys, writer, put_hash);
            }
            Self::Want(keys) => writer.put_list(keys),
            Self::Offer(id, keys) => {
                id.encode(writer);
                put_pairs(keys, writer, put_hash);
            }
            Self::Lacking(id, keys) | Self::Reviewed(id, keys) | Self::Keep(id, keys) => {
                id.encode(writer);
                writer.put_list(keys);
            }
            Self::Review(id, first, tombstones) => {
                id.encode(writer);
                writer.put_option(first.as_ref());
                put_pairs(tombstones, writer, put_hash);
            }
            Self::Purge(tombstones) => put_pairs(tombstones, writer, put_hash),
            Self::Part(id, part) => put_after_id(*id, part, writer),
            Self::NextPart(id, offset) => {
                id.encode(writer);
                writer.put_u64(*offset);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Fetch(OperationId::decode(reader)?, Key::decode(reader)?),
            2 => Self::Fetched(OperationId::decode(reader)?, reader.take_option()?),
            70 => Self::Scan(OperationId::decode(reader)?, Scan::decode(reader)?),
            71 => Self::Scanned(OperationId::decode(reader)?, Page::decode(reader)?),
            3 => Self::Store(OperationId::decode(reader)?, take_pairs(reader, Object::decode)?),
            4 => Self::Stored(OperationId::decode(reader)?),
            5 => Self::Forward(
                OperationId::decode(reader)?,
                Request::decode(reader)?,
                reader.take_u64()?,
                Incarnation::decode(reader)?,
            ),
            6 => Self::Reply(OperationId::decode(reader)?, Response::decode(reader)?),
            7 => Self::Gossip(ClusterState::decode(reader)?, reader.take_list()?),
            8 => {
                let hashes = take_hashes(reader)?.into_iter();
                Self::Partitions(hashes.map(|(number, hash)| (Partition(number), hash)).collect())
            }
            9 => Self::Leaves(Partition::decode(reader)?, take_hashes(reader)?),
            10 => Self::Keys(
                Partition::decode(reader)?,
                reader.take_list()?,
                take_pairs(reader, Reader::take_u128)?,
            ),
            11 => Self::Want(reader.take_list()?),
            12 => Self::Offer(OperationId::decode(reader)?, take_pairs(reader, Reader::take_u128)?),
            13 => Self::Lacking(OperationId::decode(reader)?, reader.take_list()?),
            14 => Self::Review(
                OperationId::decode(reader)?,
                reader.take_option()?,
                take_pairs(reader, Reader::take_u128)?,
            ),
            15 => Self::Reviewed(OperationId::decode(reader)?, reader.take_list()?),
            16 => Self::Purge(take_pairs(reader, Reader::take_u128)?),
            40 => Self::Part(OperationId::decode(reader)?, Part::decode(reader)?),
            41 => Self::NextPart(OperationId::decode(reader)?, reader.take_u64()?),
            42 => Self::Keep(OperationId::decode(reader)?, reader.take_list()?),
            50 => Self::Ping(Instant(reader.take_u64()?)),
            51 => Self::Pong(Instant(reader.take_u64()?), Health::decode(reader)?),
            52 => Self::Declined(OperationId::decode(reader)?),
            60 => Self::OldCopy,
            _ => return Err(DecodeError("a known kind of message")),
        })
    }
}
