//! The handshake with which both sides of a connection identify themselves. Nothing else is accepted before it.
//!
//! ```text
//! magic "ARCHIPEL" | length u16 | checksum u32 of the body | body
//!
//! body   version u16 | purpose u8 (1: messages between nodes)
//!        cluster u128 | node u64 | disk u128 | incarnation u64 | intended receiver u64
//!        address with length | refusal with length        empty: accepted
//!        hello                                            only in version 2
//! ```
//! The connecting node sends version 1, which every build can read, unless the last refusal asked for its hello. Builds
//! before format 17 ignore the `refusal` field of a request, so later builds put the word `hello` in that field, and
//! get a response of version 2.

use bootstrap::Hello;
use bytes::Bytes;
use kernel::{ClusterId, DecodeError, DiskId, Incarnation, NodeId, Reader, Wire, Writer};

use super::frame::{ProtocolError, handshake_checksum};

const MAGIC: &[u8; 8] = b"ARCHIPEL";
const VERSION: u16 = 1;
const VERSION_WITH_HELLO: u16 = 2;
const OFFERS_HELLO: &str = "hello";
const PURPOSE_MESSAGES: u8 = 1;
const HEAD_BYTES: usize = MAGIC.len() + 2 + 4;
const BODY_BYTES_MAX: usize = 60_000;

/// The identity of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeIdentity {
    pub(crate) cluster: ClusterId,
    pub(crate) node: NodeId,
    pub(crate) disk: DiskId,
    pub(crate) incarnation: Incarnation,
    /// Its address, for nodes that do not know it as a member yet.
    pub(crate) address: String,
}

/// The first message in each direction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Handshake {
    pub(super) identity: NodeIdentity,
    /// The node that it is meant for.
    pub(super) to: NodeId,
    /// Why the other side is refused; empty if it is accepted.
    pub(super) refusal: String,
    /// The sender's hello, if the receiver can read hellos.
    pub(super) hello: Option<Hello>,
}

impl Handshake {
    /// The handshake of the node that connects.
    pub(super) fn request(identity: NodeIdentity, to: NodeId, hello: Option<Hello>) -> Self {
        Self { identity, to, refusal: String::from(OFFERS_HELLO), hello }
    }

    /// True if the node that connects can send and read a hello.
    pub(super) fn offers_hello(&self) -> bool {
        self.refusal == OFFERS_HELLO
    }

    pub(super) fn to_wire(&self) -> Vec<u8> {
        let body = self.to_bytes();
        let length = u16::try_from(body.len()).expect("a handshake is short");
        let mut writer = Writer::with_capacity(HEAD_BYTES + body.len());
        writer.put_raw(MAGIC);
        writer.put_u16(length);
        writer.put_u32(handshake_checksum(&body));
        writer.put_raw(&body);
        writer.into_vec()
    }

    /// Parses a handshake at the start of `bytes` and returns its length; `None` if it is still incomplete.
    pub(super) fn parse(bytes: &[u8]) -> Result<Option<(Self, usize)>, ProtocolError> {
        let known_bytes = bytes.len().min(MAGIC.len());
        if tls::is_tls(bytes) {
            return Err(
                "TLS, which this node does not use; give certificates to all nodes or to none",
            );
        }
        if bytes[..known_bytes] != MAGIC[..known_bytes] {
            return Err("data that is not a node's handshake");
        }
        let Some((head, rest)) = bytes.split_at_checked(HEAD_BYTES) else {
            return Ok(None);
        };
        let mut head = Reader::new(Bytes::copy_from_slice(&head[MAGIC.len()..]));
        let cut_short = |_: DecodeError| "an incomplete handshake";
        let length = usize::from(head.take_u16().map_err(cut_short)?);
        let checksum = head.take_u32().map_err(cut_short)?;
        if length > BODY_BYTES_MAX {
            return Err("a handshake that exceeds the limit");
        }
        let Some(body) = rest.get(..length) else {
            return Ok(None);
        };
        if handshake_checksum(body) != checksum {
            return Err("a handshake with a wrong checksum");
        }
        let handshake = Self::from_bytes(Bytes::copy_from_slice(body))
            .map_err(|_| "a handshake of another version; run the same version on all nodes")?;
        Ok(Some((handshake, HEAD_BYTES + length)))
    }
}

impl Wire for Handshake {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u16(if self.hello.is_some() { VERSION_WITH_HELLO } else { VERSION });
        writer.put_u8(PURPOSE_MESSAGES);
        self.identity.cluster.encode(writer);
        self.identity.node.encode(writer);
        self.identity.disk.encode(writer);
        self.identity.incarnation.encode(writer);
        self.to.encode(writer);
        writer.put_bytes(self.identity.address.as_bytes());
        writer.put_bytes(self.refusal.as_bytes());
        if let Some(hello) = &self.hello {
            hello.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let version = reader.take_u16()?;
        if !matches!(version, VERSION | VERSION_WITH_HELLO) || reader.take_u8()? != PURPOSE_MESSAGES
        {
            return Err(DecodeError("a handshake of version 1 or 2 for messages"));
        }
        let cluster = ClusterId::decode(reader)?;
        let node = NodeId::decode(reader)?;
        let disk = DiskId::decode(reader)?;
        let incarnation = Incarnation::decode(reader)?;
        let to = NodeId::decode(reader)?;
        let address = reader.take_string()?;
        let refusal = reader.take_string()?;
        let identity = NodeIdentity { cluster, node, disk, incarnation, address };
        let hello = (version == VERSION_WITH_HELLO).then(|| Hello::decode(reader)).transpose()?;
        Ok(Self { identity, to, refusal, hello })
    }
}

#[cfg(test)]
mod tests {
    use kernel::{ClusterId, DiskId, Incarnation, NodeId};

    use super::{Handshake, Hello, NodeIdentity};

    fn handshake() -> Handshake {
        let identity = NodeIdentity {
            cluster: ClusterId(1),
            node: NodeId(2),
            disk: DiskId(3),
            incarnation: Incarnation(4),
            address: String::from("127.0.0.1:5"),
        };
        Handshake {
            identity,
            to: NodeId(6),
            refusal: String::from("no"),
            hello: Some(Hello::default()),
        }
    }

    #[test]
    fn a_handshake_is_read_once_it_is_complete() {
        let bytes = handshake().to_wire();
        for length in 0..bytes.len() {
            assert_eq!(Handshake::parse(&bytes[..length]), Ok(None), "{length} bytes");
        }
        assert_eq!(Handshake::parse(&bytes), Ok(Some((handshake(), bytes.len()))));
    }

    #[test]
    fn other_protocols_are_recognized_by_their_first_bytes() {
        assert!(Handshake::parse(b"GET / HTTP/1.1").is_err());
        assert!(Handshake::parse(b"G").is_err());
    }

    #[test]
    fn every_flipped_bit_is_detected() {
        let bytes = handshake().to_wire();
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(!matches!(Handshake::parse(&damaged), Ok(Some(_))), "bit {bit}");
        }
    }
}
