//! The peer protocol (BEP 3, 10, 52): each side of a connection sends a handshake, then messages.
//!
//! ```text
//!   handshake  19 "BitTorrent protocol" | reserved 8 | info hash 20 | peer id 20
//!   message    length 4 | kind 1 | ...                 a length of 0 is a keep-alive
//! ```
//! Numbers are big-endian.

use alloc::vec::Vec;

use bytes::{BufMut as _, Bytes};

use super::tree::{Hash, HashRequest};
use crate::id::Id;

/// The length of a handshake in bytes.
pub const HANDSHAKE_BYTES: usize = 68;
/// The longest message that is accepted, in bytes. A message that carries a block is about a quarter of this size.
pub const MESSAGE_BYTES_MAX: u32 = 64 * 1024;

const PROTOCOL: &[u8; 20] = b"\x13BitTorrent protocol";
/// The reserved bits: this node supports extensions (BEP 10) and BitTorrent version 2 (BEP 52).
const RESERVED: [u8; 8] = [0, 0, 0, 0, 0, 0x10, 0, 0x10];

/// The handshake with which both sides begin a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Handshake {
    /// The id of the file that the connection is for.
    pub info_hash: Id,
    /// The peer id of the sender, random after each start.
    pub peer_id: Id,
}

impl Handshake {
    /// Encodes the handshake.
    #[must_use]
    pub fn to_bytes(self) -> [u8; HANDSHAKE_BYTES] {
        let mut bytes = [0; HANDSHAKE_BYTES];
        bytes[..20].copy_from_slice(PROTOCOL);
        bytes[20..28].copy_from_slice(&RESERVED);
        bytes[28..48].copy_from_slice(&self.info_hash.0);
        bytes[48..].copy_from_slice(&self.peer_id.0);
        bytes
    }

    /// Decodes a handshake; nothing if the other side uses another protocol.
    #[must_use]
    pub fn parse(bytes: &[u8; HANDSHAKE_BYTES]) -> Option<Self> {
        let id = |at: usize| Id(bytes[at..at + 20].try_into().expect("an id has 20 bytes"));
        bytes.starts_with(PROTOCOL).then(|| Self { info_hash: id(28), peer_id: id(48) })
    }
}

/// A block: a part of a piece that is requested at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Block {
    /// The number of the piece.
    pub piece: u32,
    /// The offset of the block in the piece, in bytes.
    pub begin: u32,
    /// The length of the block in bytes.
    pub length: u32,
}

/// A message between peers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Keeps the connection open.
    KeepAlive,
    /// The receiver may not request blocks, and its pending requests are dropped.
    Choke,
    /// The receiver may request blocks.
    Unchoke,
    /// The sender wants to download.
    Interested,
    /// The sender does not want to download.
    NotInterested,
    /// The sender has one more piece.
    Have(u32),
    /// The pieces that the sender has, one bit for each.
    Bitfield(Bytes),
    /// Requests a block.
    Request(Block),
    /// The content of a block.
    Block {
        /// The number of the piece.
        piece: u32,
        /// The offset of the block in the piece, in bytes.
        begin: u32,
        /// The content.
        bytes: Bytes,
    },
    /// Cancels the request for a block.
    Cancel(Block),
    /// A message of an extension (BEP 10).
    Extended {
        /// The id that the receiver has assigned to the extension; 0 for the extension handshake.
        id: u8,
        /// The content, which the extension defines.
        payload: Bytes,
    },
    /// Requests hashes of the tree.
    HashRequest(HashRequest),
    /// Hashes of the tree with their proof.
    Hashes(HashRequest, Vec<Hash>),
    /// Rejects a request for hashes.
    HashReject(HashRequest),
    /// An unknown message, which is ignored.
    Unknown(u8),
}

/// The error for bytes that are not a valid message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageError;

impl Message {
    /// Encodes the message with its length.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = alloc::vec![0; 4];
        self.put(&mut out);
        let length = u32::try_from(out.len() - 4).expect("a message is short");
        out[..4].copy_from_slice(&length.to_be_bytes());
        out
    }

    fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::KeepAlive => {}
            Self::Choke => out.put_u8(0),
            Self::Unchoke => out.put_u8(1),
            Self::Interested => out.put_u8(2),
            Self::NotInterested => out.put_u8(3),
            Self::Have(piece) => {
                out.put_u8(4);
                out.put_u32(*piece);
            }
            Self::Bitfield(bits) => {
                out.put_u8(5);
                out.put_slice(bits);
            }
            Self::Request(block) => put_block(out, 6, block),
            Self::Block { piece, begin, bytes } => {
                out.put_u8(7);
                out.put_u32(*piece);
                out.put_u32(*begin);
                out.put_slice(bytes);
            }
            Self::Cancel(block) => put_block(out, 8, block),
            Self::Extended { id, payload } => {
                out.put_slice(&[20, *id]);
                out.put_slice(payload);
            }
            Self::HashRequest(request) => put_hashes(out, 21, request, &[]),
            Self::Hashes(request, hashes) => put_hashes(out, 22, request, hashes),
            Self::HashReject(request) => put_hashes(out, 23, request, &[]),
            Self::Unknown(kind) => out.put_u8(*kind),
        }
    }

    /// Decodes a message without its length.
    ///
    /// # Errors
    /// If the message has the wrong length or is invalid.
    pub fn parse(mut bytes: Bytes) -> Result<Self, MessageError> {
        if bytes.is_empty() {
            return Ok(Self::KeepAlive);
        }
        let kind = bytes.split_to(1)[0];
        let message = match kind {
            0 => Self::Choke,
            1 => Self::Unchoke,
            2 => Self::Interested,
            3 => Self::NotInterested,
            4 => Self::Have(take_u32(&mut bytes)?),
            5 => Self::Bitfield(take_rest(&mut bytes)),
            6 => Self::Request(take_block(&mut bytes)?),
            7 => {
                let piece = take_u32(&mut bytes)?;
                let begin = take_u32(&mut bytes)?;
                Self::Block { piece, begin, bytes: take_rest(&mut bytes) }
            }
            8 => Self::Cancel(take_block(&mut bytes)?),
            20 => {
                let [id] = take(&mut bytes)?;
                Self::Extended { id, payload: take_rest(&mut bytes) }
            }
            21 => Self::HashRequest(take_hash_request(&mut bytes)?),
            22 => {
                let request = take_hash_request(&mut bytes)?;
                Self::Hashes(request, parse_hashes(&take_rest(&mut bytes))?)
            }
            23 => Self::HashReject(take_hash_request(&mut bytes)?),
            other => {
                take_rest(&mut bytes);
                Self::Unknown(other)
            }
        };
        if bytes.is_empty() { Ok(message) } else { Err(MessageError) }
    }
}

fn put_block(out: &mut Vec<u8>, kind: u8, block: &Block) {
    out.put_u8(kind);
    out.put_u32(block.piece);
    out.put_u32(block.begin);
    out.put_u32(block.length);
}

fn put_hashes(out: &mut Vec<u8>, kind: u8, request: &HashRequest, hashes: &[Hash]) {
    out.put_u8(kind);
    out.put_slice(&request.root);
    for number in [request.layer, request.first, request.count, request.proof_layers] {
        out.put_u32(number);
    }
    hashes.iter().for_each(|hash| out.put_slice(hash));
}

fn take<const COUNT: usize>(bytes: &mut Bytes) -> Result<[u8; COUNT], MessageError> {
    if bytes.len() < COUNT {
        return Err(MessageError);
    }
    Ok(bytes.split_to(COUNT)[..].try_into().expect("the length was checked"))
}

fn take_rest(bytes: &mut Bytes) -> Bytes {
    bytes.split_off(0)
}

fn take_u32(bytes: &mut Bytes) -> Result<u32, MessageError> {
    take(bytes).map(u32::from_be_bytes)
}

fn take_block(bytes: &mut Bytes) -> Result<Block, MessageError> {
    let piece = take_u32(bytes)?;
    let begin = take_u32(bytes)?;
    Ok(Block { piece, begin, length: take_u32(bytes)? })
}

fn take_hash_request(bytes: &mut Bytes) -> Result<HashRequest, MessageError> {
    Ok(HashRequest {
        root: take(bytes)?,
        layer: take_u32(bytes)?,
        first: take_u32(bytes)?,
        count: take_u32(bytes)?,
        proof_layers: take_u32(bytes)?,
    })
}

fn parse_hashes(bytes: &[u8]) -> Result<Vec<Hash>, MessageError> {
    let (hashes, rest) = bytes.as_chunks::<32>();
    if rest.is_empty() { Ok(hashes.to_vec()) } else { Err(MessageError) }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use bytes::Bytes;

    use super::{Block, Handshake, Message, MessageError};
    use crate::{id::Id, swarm::tree::HashRequest};

    fn golden() -> Vec<(Message, Vec<u8>)> {
        let block = Block { piece: 1, begin: 16_384, length: 16_384 };
        let block_bytes = b"\0\0\0\x01\0\0\x40\0\0\0\x40\0";
        let request =
            HashRequest { root: [b'r'; 32], layer: 2, first: 512, count: 2, proof_layers: 9 };
        let request_bytes = [&[b'r'; 32][..], b"\0\0\0\x02\0\0\x02\0\0\0\0\x02\0\0\0\x09"].concat();
        let short = Bytes::from_static;
        let message = |head: &[u8], rest: &[u8]| [head, rest].concat();
        [
            (Message::KeepAlive, b"\0\0\0\0".to_vec()),
            (Message::Choke, b"\0\0\0\x01\0".to_vec()),
            (Message::Unchoke, b"\0\0\0\x01\x01".to_vec()),
            (Message::Interested, b"\0\0\0\x01\x02".to_vec()),
            (Message::NotInterested, b"\0\0\0\x01\x03".to_vec()),
            (Message::Have(7), b"\0\0\0\x05\x04\0\0\0\x07".to_vec()),
            (Message::Bitfield(short(b"\xff\x80")), b"\0\0\0\x03\x05\xff\x80".to_vec()),
            (Message::Request(block), message(b"\0\0\0\x0d\x06", block_bytes)),
            (
                Message::Block { piece: 1, begin: 16_384, bytes: short(b"abc") },
                b"\0\0\0\x0c\x07\0\0\0\x01\0\0\x40\0abc".to_vec(),
            ),
            (Message::Cancel(block), message(b"\0\0\0\x0d\x08", block_bytes)),
            (Message::Extended { id: 3, payload: short(b"de") }, b"\0\0\0\x04\x14\x03de".to_vec()),
            (Message::HashRequest(request), message(b"\0\0\0\x31\x15", &request_bytes)),
            (
                Message::Hashes(request, [[b'h'; 32]].to_vec()),
                [b"\0\0\0\x51\x16", &request_bytes[..], &[b'h'; 32]].concat(),
            ),
            (Message::HashReject(request), message(b"\0\0\0\x31\x17", &request_bytes)),
            (Message::Unknown(9), b"\0\0\0\x01\x09".to_vec()),
        ]
        .into()
    }

    #[test]
    fn each_message_is_encoded_as_the_expected_bytes() {
        for (message, bytes) in golden() {
            assert_eq!(message.to_bytes(), bytes, "{message:?}");
            assert_eq!(Message::parse(Bytes::from(bytes).slice(4..)), Ok(message));
        }
    }

    #[test]
    fn a_message_of_the_wrong_length_is_refused() {
        for (message, bytes) in golden() {
            let has_fixed_length = !matches!(
                message,
                Message::KeepAlive
                    | Message::Bitfield(_)
                    | Message::Block { .. }
                    | Message::Extended { .. }
                    | Message::Unknown(_)
            );
            if has_fixed_length {
                let longer = [&bytes[4..], b"x"].concat();
                assert_eq!(Message::parse(longer.into()), Err(MessageError), "{message:?}");
                let shorter = Bytes::from(bytes[4..bytes.len() - 1].to_vec());
                assert!(shorter.is_empty() || Message::parse(shorter).is_err(), "{message:?}");
            }
        }
    }

    #[test]
    fn a_handshake_is_encoded_as_the_expected_bytes() {
        let handshake = Handshake { info_hash: Id([b'f'; 20]), peer_id: Id([b'p'; 20]) };
        let bytes = handshake.to_bytes();
        let expected =
            b"\x13BitTorrent protocol\0\0\0\0\0\x10\0\x10ffffffffffffffffffffpppppppppppppppppppp";
        assert_eq!(&bytes, expected);
        assert_eq!(Handshake::parse(&bytes), Some(handshake));
        assert_eq!(Handshake::parse(&[b'x'; 68]), None);
    }
}
