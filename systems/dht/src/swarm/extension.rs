//! The extension protocol (BEP 10), and the only extension that is used here: `ut_metadata` sends the info dictionary
//! to a peer that knows just the id of the file (BEP 9).
//!
//! ```text
//!   handshake  { m: { ut_metadata: id }, metadata_size: bytes }
//!   request    { msg_type: 0, piece }
//!   data       { msg_type: 1, piece, total_size } followed by up to 16 KiB
//!   reject     { msg_type: 2, piece }
//! ```

use alloc::vec::Vec;

use bytes::Bytes;

use super::message::Message;
use crate::bencode::{Raw, dict};

/// The length of the pieces in which an info dictionary is sent; the last one may be shorter.
pub const METADATA_PIECE_BYTES: u32 = 16 * 1024;

/// The id that this node assigns to `ut_metadata` messages.
const UT_METADATA: u8 = 1;
/// The number of block requests that a peer may have pending here.
const REQUEST_QUEUE_LENGTH: i64 = 250;

/// A decoded message of an extension.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Extension {
    /// The extension handshake.
    Handshake(ExtensionHandshake),
    /// Requests a piece of the info dictionary.
    Request(u32),
    /// A piece of the info dictionary.
    Data(u32, Bytes),
    /// Rejects the request for a piece.
    Reject(u32),
}

/// The extensions that a peer supports. A later handshake contains only what has changed (BEP 10).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExtensionHandshake {
    /// The id that the peer has assigned to `ut_metadata` messages; 0 if it has disabled them.
    pub ut_metadata: Option<u8>,
    /// The length of the info dictionary in bytes; 0 if the peer does not have it.
    pub metadata_size: Option<u32>,
}

impl ExtensionHandshake {
    /// Adds the changes of a later handshake.
    pub fn update(&mut self, later: Self) {
        self.ut_metadata = later.ut_metadata.or(self.ut_metadata);
        self.metadata_size = later.metadata_size.or(self.metadata_size);
    }
}

impl Extension {
    /// Decodes a message of an extension; nothing if the extension is not supported.
    #[must_use]
    pub fn parse(id: u8, payload: &Bytes) -> Option<Self> {
        let (value, rest) = Raw::first(payload).ok()?;
        let fields = value.as_dict()?;
        let integer = |key| fields.integer(key).and_then(|number| u32::try_from(number).ok());
        if id == 0 {
            let number = fields.dict("m").and_then(|names| names.integer("ut_metadata"));
            return Some(Self::Handshake(ExtensionHandshake {
                ut_metadata: number.and_then(|number| u8::try_from(number).ok()),
                metadata_size: integer("metadata_size"),
            }));
        }
        if id != UT_METADATA {
            return None;
        }
        let piece = integer("piece")?;
        match fields.integer("msg_type")? {
            0 => Some(Self::Request(piece)),
            1 => Some(Self::Data(piece, payload.slice_ref(rest))),
            2 => Some(Self::Reject(piece)),
            _ => None,
        }
    }
}

/// The extension handshake of this node. `metadata_size` is 0 if it does not have the info dictionary.
#[must_use]
pub fn extension_handshake(metadata_size: u32) -> Message {
    extension_message(0, &[], |fields| {
        fields.dict("m", |names| names.integer("ut_metadata", i64::from(UT_METADATA)));
        fields.optional_integer(
            "metadata_size",
            Some(i64::from(metadata_size)).filter(|bytes| *bytes > 0),
        );
        fields.integer("reqq", REQUEST_QUEUE_LENGTH);
        fields.string("v", b"archipel");
    })
}

/// Requests a piece of the info dictionary. `number` is the id that the peer has assigned to `ut_metadata`.
#[must_use]
pub fn metadata_request(number: u8, piece: u32) -> Message {
    extension_message(number, &[], |fields| {
        fields.integer("msg_type", 0);
        fields.integer("piece", i64::from(piece));
    })
}

/// Sends a piece of the info dictionary, or rejects the request if there is no such piece. `number` is the id that the
/// peer has assigned to `ut_metadata`.
#[must_use]
pub fn metadata_piece(number: u8, piece: u32, info: &[u8]) -> Message {
    let bytes = info.chunks(METADATA_PIECE_BYTES as usize).nth(piece as usize);
    extension_message(number, bytes.unwrap_or_default(), |fields| {
        fields.integer("msg_type", if bytes.is_some() { 1 } else { 2 });
        fields.integer("piece", i64::from(piece));
        let total = bytes.map(|_| i64::try_from(info.len()).expect("it is short"));
        fields.optional_integer("total_size", total);
    })
}

fn extension_message(
    id: u8,
    rest: &[u8],
    fill: impl FnOnce(&mut crate::bencode::DictWriter<'_>),
) -> Message {
    let mut payload = Vec::new();
    dict(&mut payload, fill);
    payload.extend_from_slice(rest);
    Message::Extended { id, payload: payload.into() }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::{
        Extension, ExtensionHandshake, Message, extension_handshake, metadata_piece,
        metadata_request,
    };

    fn payload(message: &Message) -> &[u8] {
        let Message::Extended { payload, .. } = message else {
            panic!("{message:?} is not an extension message");
        };
        payload
    }

    fn parsed(message: &Message) -> Option<Extension> {
        let Message::Extended { id, payload } = message else {
            return None;
        };
        Extension::parse(*id, payload)
    }

    #[test]
    fn an_info_dictionary_is_sent_in_pieces() {
        let info = vec![b'i'; 20_000];
        assert_eq!(payload(&metadata_request(1, 1)), b"d8:msg_typei0e5:piecei1ee");
        assert_eq!(parsed(&metadata_request(1, 1)), Some(Extension::Request(1)));
        let piece = metadata_piece(1, 1, &info);
        assert!(payload(&piece).starts_with(b"d8:msg_typei1e5:piecei1e10:total_sizei20000eeiii"));
        assert_eq!(parsed(&piece), Some(Extension::Data(1, info[16_384..].to_vec().into())));
        assert_eq!(payload(&metadata_piece(1, 2, &info)), b"d8:msg_typei2e5:piecei2ee");
        assert_eq!(parsed(&metadata_piece(1, 2, &info)), Some(Extension::Reject(2)));
        assert_eq!(
            parsed(&metadata_request(2, 1)),
            None,
            "another id belongs to another extension"
        );
    }

    #[test]
    fn later_extension_handshakes_update_earlier_ones() {
        let expected = b"d1:md11:ut_metadatai1ee13:metadata_sizei99e4:reqqi250e1:v8:archipele";
        assert_eq!(payload(&extension_handshake(99)), expected);
        let full = ExtensionHandshake { ut_metadata: Some(1), metadata_size: Some(99) };
        assert_eq!(parsed(&extension_handshake(99)), Some(Extension::Handshake(full)));
        let without_size = ExtensionHandshake { ut_metadata: Some(1), metadata_size: None };
        assert_eq!(parsed(&extension_handshake(0)), Some(Extension::Handshake(without_size)));
        let other = Message::Extended { id: 0, payload: (&b"d1:md6:ut_pexi1eee"[..]).into() };
        assert_eq!(parsed(&other), Some(Extension::Handshake(ExtensionHandshake::default())));
        let mut merged = full;
        merged.update(ExtensionHandshake::default());
        assert_eq!(merged, full, "what is not sent again stays the same");
        merged.update(ExtensionHandshake { ut_metadata: Some(0), metadata_size: None });
        assert_eq!(merged, ExtensionHandshake { ut_metadata: Some(0), ..full });
    }
}
