//! KRPC, the protocol between nodes (BEP 5): queries, replies and errors, each in one datagram.
//!
//! ```text
//!   query   { t, y: "q", q: method, a: { id, ... } }     ro: 1 if the sender is read-only (BEP 43)
//!   reply   { t, y: "r", r: { id, ... }, ip }            ip is the address that the query came from (BEP 42)
//!   error   { t, y: "e", e: [code, text] }
//! ```

mod decode;
mod encode;
mod error;
mod peers;

pub use decode::decode;
pub use encode::{encode_error, encode_query, encode_reply};
pub use error::KrpcError;
use kernel::Endpoint;
pub use peers::Peers;

use crate::{
    bencode::Raw,
    contact::Contact,
    id::Id,
    item::{Item, mutable_target},
};

/// A decoded message.
#[derive(Clone, Debug)]
pub struct Message<'a> {
    /// The transaction id that the sender of a query chose. The reply echoes it.
    pub transaction: &'a [u8],
    /// The body.
    pub body: Body<'a>,
    /// In a reply: the address that the query came from, as the sender of the reply has observed it (BEP 42).
    pub observed_ip: Option<[u8; 4]>,
}

/// The body of a message.
#[derive(Clone, Debug)]
pub enum Body<'a> {
    /// A query, or an invalid one that gets an error as its response.
    Query {
        /// The query, or why it is invalid.
        query: Result<Query<'a>, KrpcError>,
        /// True if the sender does not respond to queries, and must not be added to the routing table (BEP 43).
        is_read_only: bool,
    },
    /// The reply to a query.
    Reply(Reply<'a>),
    /// The error for a query.
    Error {
        /// The error code.
        code: i64,
        /// The error message.
        text: &'a [u8],
    },
}

/// A query.
#[derive(Clone, Debug)]
pub struct Query<'a> {
    /// The sender's id.
    pub sender: Id,
    /// The method and its arguments.
    pub method: Method<'a>,
}

/// The method of a query, with its arguments.
#[derive(Clone, Debug)]
pub enum Method<'a> {
    /// Checks whether a node responds.
    Ping,
    /// Asks for the nodes nearest to an id.
    FindNode {
        /// The id.
        target: Id,
        /// The address families of the nodes to return (BEP 32).
        want: Want,
    },
    /// Asks for the peers that have a torrent.
    GetPeers {
        /// The info hash of the torrent.
        info_hash: Id,
        /// The address families of the nodes to return (BEP 32).
        want: Want,
    },
    /// Announces that the sender has a torrent.
    AnnouncePeer {
        /// The info hash of the torrent.
        info_hash: Id,
        /// The port on which the peer listens; `None` means the port that the query came from.
        port: Option<u16>,
        /// A token that the receiver has returned recently.
        token: &'a [u8],
    },
    /// Asks for the value under an id (BEP 44).
    Get {
        /// The id.
        target: Id,
        /// Return the value only if its sequence number is higher than this.
        newer_than: Option<i64>,
        /// The address families of the nodes to return (BEP 32).
        want: Want,
    },
    /// Stores a value (BEP 44).
    Put(Put<'a>),
}

/// The address families of the nodes that a query asks for (BEP 32). This node only knows IPv4 nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Want {
    /// IPv4 nodes.
    pub n4: bool,
    /// IPv6 nodes.
    pub n6: bool,
}

/// The arguments of a `put` query.
#[derive(Clone, Copy, Debug)]
pub struct Put<'a> {
    /// A token that the receiver has returned recently.
    pub token: &'a [u8],
    /// The value.
    pub value: Raw<'a>,
    /// The signature of a mutable value.
    pub signature: Option<RawSignature<'a>>,
    /// Store the value only if the stored one has this sequence number (BEP 44: `cas`).
    pub cas: Option<i64>,
}

impl Put<'_> {
    /// The id under which the value is stored.
    #[must_use]
    pub fn target(&self) -> Id {
        match &self.signature {
            Some(signature) => mutable_target(&signature.key, signature.salt),
            None => Id::hash(&[self.value.bytes()]),
        }
    }
}

/// The fields of an [`ItemSignature`](crate::ItemSignature), borrowed from a datagram.
#[derive(Clone, Copy, Debug)]
pub struct RawSignature<'a> {
    /// The public key.
    pub key: [u8; 32],
    /// The salt.
    pub salt: &'a [u8],
    /// The sequence number.
    pub sequence: i64,
    /// The signature.
    pub signature: [u8; 64],
}

/// A decoded reply. Which fields it has depends on the query.
#[derive(Clone, Debug)]
pub struct Reply<'a> {
    /// The sender's id.
    pub sender: Id,
    /// Compact node info of the nodes nearest to the target (BEP 5).
    pub nodes: &'a [u8],
    /// Peers that have a torrent.
    pub peers: Peers<'a>,
    /// A token that allows the receiver to announce a peer or put a value here.
    pub token: Option<&'a [u8]>,
    /// A stored value.
    pub value: Option<Raw<'a>>,
    /// The public key of a mutable value.
    pub key: Option<[u8; 32]>,
    /// Its sequence number.
    pub sequence: Option<i64>,
    /// Its signature.
    pub signature: Option<[u8; 64]>,
}

/// The fields of a reply to encode. [`Reply`] is its decoded counterpart.
#[derive(Clone, Debug, Default)]
pub struct OutgoingReply<'a> {
    /// The nodes nearest to the target.
    pub nodes: Option<&'a [Contact]>,
    /// Peers that have a torrent.
    pub peers: Option<&'a [Endpoint]>,
    /// A token that allows the receiver to announce a peer or put a value here.
    pub token: Option<&'a [u8]>,
    /// A stored item.
    pub item: Option<&'a Item>,
    /// True to send only the sequence number of the item, because the receiver has its value already.
    pub omits_value: bool,
}
