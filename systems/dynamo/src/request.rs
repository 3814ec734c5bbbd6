//! [`Request`] and [`Response`]: what a client asks of a node, and what it gets.

use alloc::vec::Vec;

use kernel::{DecodeError, NodeId, Reader, Wire, Writer};

use crate::{
    admin::AdminRequest,
    context::Context,
    key::Key,
    object::Object,
    query::Query,
    scan::{Page, Scan},
    value::Change,
};

/// How many nodes must take part in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The number of nodes: R for a read, W for a write.
    pub nodes: u8,
    /// True if only the replicas of the key count. Otherwise fallback nodes may replace replicas that do not respond: a
    /// sloppy quorum (Dynamo §4.6).
    pub is_strict: bool,
}

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Reads an object.
    Read {
        /// The key.
        key: Key,
        /// How many nodes must respond.
        quorum: Quorum,
    },
    /// Changes an object.
    Change {
        /// The key.
        key: Key,
        /// The change.
        change: Change,
        /// What the client has seen: the context of its last read.
        seen: Option<Context>,
        /// How many nodes must have the change on their disks.
        quorum: Quorum,
    },
    /// Changes the members or a bucket.
    Admin(AdminRequest),
    /// Reads the tables of this node alone, for metrics and operators. The response is a
    /// [`QueryResult`](crate::QueryResult), not a [`Response`].
    Query(Query),
    /// Lists the next keys with a prefix. The number is how many of their replicas must respond.
    List(Scan, u8),
}

/// The response to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The quorum was reached.
    Done {
        /// The object merged from all responding nodes. `None` if no node stores the key.
        object: Option<Object>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<Participant>,
    },
    /// A page of a listing, without deleted keys.
    Listed(Page),
    /// Too few nodes responded in time. A change may have reached some of them, and can still become visible.
    TooFewNodes {
        /// How many nodes were needed.
        needed: u8,
        /// The nodes that responded.
        nodes: Vec<Participant>,
    },
    /// The change was not made: its object would be larger than this, in bytes.
    TooLarge(u32),
}

/// A node that took part in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Participant {
    /// The node.
    pub node: NodeId,
    /// False for a fallback node. While keys move, both the old and the new replicas count as replicas.
    pub is_replica: bool,
    /// When the version on this node was changed, in milliseconds since 1970. 0 if it had none.
    pub changed_ms: u64,
}

impl Request {
    /// The key that the request is about, if it is about one.
    #[must_use]
    pub const fn key(&self) -> Option<&Key> {
        match self {
            Self::Read { key, .. } | Self::Change { key, .. } => Some(key),
            Self::Admin(_) | Self::Query(_) | Self::List(..) => None,
        }
    }
}

impl Wire for Quorum {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.nodes);
        writer.put_u8(u8::from(self.is_strict));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { nodes: reader.take_u8()?, is_strict: reader.take_u8()? == 1 })
    }
}

impl Wire for Request {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Read { key, quorum } => {
                writer.put_u8(1);
                key.encode(writer);
                quorum.encode(writer);
            }
            Self::Change { key, change, seen, quorum } => {
                writer.put_u8(2);
                key.encode(writer);
                change.encode(writer);
                writer.put_option(seen.as_ref());
                quorum.encode(writer);
            }
            Self::Admin(request) => {
                writer.put_u8(3);
                request.encode(writer);
            }
            Self::List(scan, needed) => {
                writer.put_u8(70);
                scan.encode(writer);
                writer.put_u8(*needed);
            }
            Self::Query(query) => {
                writer.put_u8(4);
                query.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Read { key: Key::decode(reader)?, quorum: Quorum::decode(reader)? },
            2 => Self::Change {
                key: Key::decode(reader)?,
                change: Change::decode(reader)?,
                seen: reader.take_option()?,
                quorum: Quorum::decode(reader)?,
            },
            70 => Self::List(Scan::decode(reader)?, reader.take_u8()?),
            3 => Self::Admin(AdminRequest::decode(reader)?),
            4 => Self::Query(Query::decode(reader)?),
            _ => return Err(DecodeError("a kind of request from 1 to 4")),
        })
    }
}

impl Wire for Participant {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        writer.put_u8(u8::from(self.is_replica));
        writer.put_u64(self.changed_ms);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            node: NodeId::decode(reader)?,
            is_replica: reader.take_u8()? == 1,
            changed_ms: reader.take_u64()?,
        })
    }
}

impl Wire for Response {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Done { object, nodes } => {
                writer.put_u8(1);
                writer.put_option(object.as_ref());
                writer.put_list(nodes);
            }
            Self::Listed(page) => {
                writer.put_u8(70);
                page.encode(writer);
            }
            Self::TooFewNodes { needed, nodes } => {
                writer.put_u8(2);
                writer.put_u8(*needed);
                writer.put_list(nodes);
            }
            Self::TooLarge(object_bytes_max) => {
                writer.put_u8(3);
                writer.put_u32(*object_bytes_max);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Done { object: reader.take_option()?, nodes: reader.take_list()? },
            70 => Self::Listed(Page::decode(reader)?),
            2 => Self::TooFewNodes { needed: reader.take_u8()?, nodes: reader.take_list()? },
            3 => Self::TooLarge(reader.take_u32()?),
            _ => return Err(DecodeError("a kind of response from 1 to 3")),
        })
    }
}
