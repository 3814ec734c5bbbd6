//! Packed fields: how a message stores IRC tags that exceed the limits on message fields.
//!
//! IRCv3 allows 4,094 bytes of tags, in any number and of any length. A message has at most 16 fields, whose names and
//! values have 256 bytes each. All replicas must apply the same limits, so the tags are made to fit them: they are
//! joined into one text, which is cut into the names and values of fields.
//!
//! ```text
//! text    for each tag: name "=" length of the value in decimal ":" value
//! field   name: the byte 1, then a piece of the text    value: the next piece
//! ```
//! Earlier versions store such a message too, and send it to IRC clients without its tags.

use std::borrow::Cow;

use bytes::Bytes;
use chat::{FIELD_BYTES_MAX, FIELDS_MAX};

use crate::chat::names::text;

/// The name and the value of a field.
type Field = (Bytes, Bytes);

/// The name of a packed field begins with this.
const MARK: &str = "\u{1}";

/// Packs tags, unless they fit into the fields of a message as they are. Their names must not contain `=`.
#[must_use]
pub fn pack_fields(tags: Vec<Field>) -> Vec<Field> {
    let fits = |(name, value): &Field| name.len().max(value.len()) <= FIELD_BYTES_MAX;
    if tags.len() <= FIELDS_MAX && tags.iter().all(fits) {
        return tags;
    }
    let encode = |(name, value): &Field| format!("{}={}:{}", text(name), value.len(), text(value));
    let whole = tags.iter().map(encode).collect::<Vec<_>>().concat();
    let mut rest = whole.as_str();
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let [name, value] = [FIELD_BYTES_MAX - MARK.len(), FIELD_BYTES_MAX].map(|bytes_max| {
            let piece;
            (piece, rest) = rest.split_at(rest.floor_char_boundary(bytes_max));
            piece
        });
        fields.push((format!("{MARK}{name}").into(), value.to_owned().into()));
    }
    fields
}

/// The fields of a message as its sender gave them.
#[must_use]
pub fn unpack_fields(fields: &[Field]) -> Cow<'_, [Field]> {
    let count = fields.iter().take_while(|(name, _)| name.starts_with(MARK.as_bytes())).count();
    if count == 0 {
        return fields.into();
    }
    let (packed, plain) = fields.split_at(count);
    let pieces = packed.iter().flat_map(|(name, value)| [&name[MARK.len()..], value]);
    // Decoding can fail: a client may have given an ordinary field a name that starts with the mark.
    decode(&text(&pieces.collect::<Vec<_>>().concat()))
        .map_or_else(|| fields.into(), |tags| [&tags[..], plain].concat().into())
}

fn decode(mut rest: &str) -> Option<Vec<Field>> {
    let mut tags = Vec::new();
    while !rest.is_empty() {
        let (name, after_name) = rest.split_once('=')?;
        let (length, after_length) = after_name.split_once(':')?;
        let value;
        (value, rest) = after_length.split_at_checked(length.parse().ok()?)?;
        tags.push((name.to_owned().into(), value.to_owned().into()));
    }
    Some(tags)
}
