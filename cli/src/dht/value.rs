//! Converts between text and bencoded values.

use dht::bencode::{self, Raw};

/// Encodes text as a bencode string.
pub(super) fn encode_text(text: &str) -> Vec<u8> {
    let mut value = Vec::new();
    bencode::string(&mut value, text.as_bytes());
    value
}

/// Returns the bytes to print: the content of a string, or else the bencode itself.
pub(super) fn printable_bytes(value: &[u8]) -> &[u8] {
    Raw::parse(value).ok().and_then(Raw::as_string).unwrap_or(value)
}
