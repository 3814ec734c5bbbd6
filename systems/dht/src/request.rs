//! The requests that the process of a node can make, and their outcomes.

use alloc::{
    string::{String, ToString},
    vec::Vec,
};

use bytes::Bytes;
use kernel::{DecodeError, Endpoint, NodeId, Reader, Wire, Writer};

use crate::{
    id::Id,
    item::{Item, ItemSignature},
    krpc::KrpcError,
};

/// A request to the node.
#[derive(Clone, Debug)]
pub enum Request {
    /// Stores a value on the nodes nearest to its id.
    Put {
        /// The value. An invalid one is refused.
        item: Item,
        /// Store the value only if the stored one has this sequence number (BEP 44: `cas`).
        cas: Option<i64>,
        /// True to put the value again every hour while this node runs.
        republish: bool,
    },
    /// Finds the value under an id. For a mutable value, this is the newest version that any of the nearest nodes
    /// stores.
    Get {
        /// The id.
        target: Id,
        /// The salt of a mutable value; may be empty.
        salt: Bytes,
    },
    /// Announces that a peer at this address has a torrent.
    Announce {
        /// The info hash of the torrent.
        info_hash: Id,
        /// The port on which the peer listens; `None` means the node's own port.
        port: Option<u16>,
    },
    /// Finds peers that have a torrent.
    Peers {
        /// The info hash of the torrent.
        info_hash: Id,
    },
    /// Hands all values over to the nodes nearest to them. Later requests are refused.
    Leave,
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// A value or an announcement was sent to the nearest nodes.
    Stored {
        /// The id under which it is stored.
        target: Id,
        /// The number of nodes that have stored it.
        copies: u32,
        /// The errors of the other nodes.
        refusals: Vec<StoreRefusal>,
    },
    /// The value, if it was found.
    Found(Option<Item>),
    /// The peers that have the torrent, sorted by address.
    Peers(Vec<Endpoint>),
    /// The node has sent all of its values to other nodes.
    Left {
        /// The number of values that this node held when it began to leave.
        items: u32,
        /// How many of these values other nodes have stored.
        handed_over: u32,
    },
}

/// The error of a node that did not store a value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoreRefusal {
    /// The error code (BEP 5, BEP 44); 0 if the node has not replied.
    pub code: i64,
    /// The error message.
    pub text: String,
}

impl From<KrpcError> for StoreRefusal {
    fn from(error: KrpcError) -> Self {
        Self { code: error.code(), text: error.to_string() }
    }
}

impl Wire for Outcome {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Stored { target, copies, refusals } => {
                writer.put_u8(1);
                writer.put_raw(&target.0);
                writer.put_u32(*copies);
                writer.put_list(refusals);
            }
            Self::Found(item) => {
                writer.put_u8(2);
                writer.put_option(item.as_ref());
            }
            Self::Peers(peers) => {
                writer.put_u8(3);
                let names: Vec<NodeId> = peers.iter().map(|peer| peer.node_id()).collect();
                writer.put_list(&names);
            }
            Self::Left { items, handed_over } => {
                writer.put_u8(4);
                writer.put_u32(*items);
                writer.put_u32(*handed_over);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Stored {
                target: Id(array(reader)?),
                copies: reader.take_u32()?,
                refusals: reader.take_list()?,
            },
            2 => Self::Found(reader.take_option()?),
            3 => {
                let names: Vec<NodeId> = reader.take_list()?;
                let peers: Option<_> = names.into_iter().map(Endpoint::from_node_id).collect();
                Self::Peers(peers.ok_or(DecodeError("an address"))?)
            }
            4 => Self::Left { items: reader.take_u32()?, handed_over: reader.take_u32()? },
            _ => return Err(DecodeError("an outcome")),
        })
    }
}

impl Wire for StoreRefusal {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.code.cast_unsigned());
        writer.put_bytes(self.text.as_bytes());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { code: reader.take_u64()?.cast_signed(), text: reader.take_string()? })
    }
}

impl Wire for Item {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.value);
        writer.put_option(self.signature.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { value: reader.take_bytes()?, signature: reader.take_option()? })
    }
}

impl Wire for ItemSignature {
    fn encode(&self, writer: &mut Writer) {
        writer.put_raw(&self.key);
        writer.put_bytes(&self.salt);
        writer.put_u64(self.sequence.cast_unsigned());
        writer.put_raw(&self.signature);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            key: array(reader)?,
            salt: reader.take_bytes()?,
            sequence: reader.take_u64()?.cast_signed(),
            signature: array(reader)?,
        })
    }
}

fn array<const BYTES: usize>(reader: &mut Reader) -> Result<[u8; BYTES], DecodeError> {
    let bytes = reader.take(BYTES, "the bytes of a fixed-length field")?;
    Ok(bytes[..].try_into().expect("the length was checked"))
}
