//! HPACK (RFC 7541), the compression of headers in HTTP/2: a complete decoder, and an encoder that uses no table.

mod huffman;

use std::{
    collections::VecDeque,
    sync::{Arc, LazyLock},
};

use bytes::Bytes;

/// The maximum size of a request's headers in bytes, as [`Field::size`] counts them (RFC 9113, section 6.5.2).
pub(crate) const HEADER_LIST_BYTES_MAX: usize = 64 << 10;

/// The size of the dynamic table in bytes, unless the peer makes it smaller.
const TABLE_BYTES: usize = 4096;

/// At the start of a block, this sets the size of the dynamic table to 0 (section 6.3).
pub(super) const NO_TABLE: u8 = 0x20;

/// Set in the first byte of a Huffman-coded string.
const HUFFMAN: u8 = 0x80;

/// The static table (appendix A), with `=` between a name and its value.
const STATIC_FIELDS: &str = "\
    :authority;:method=GET;:method=POST;:path=/;:path=/index.html;:scheme=http;:scheme=https;:status=200;:status=204;\
    :status=206;:status=304;:status=400;:status=404;:status=500;accept-charset;accept-encoding=gzip, deflate;\
    accept-language;accept-ranges;accept;access-control-allow-origin;age;allow;authorization;cache-control;\
    content-disposition;content-encoding;content-language;content-length;content-location;content-range;content-type;\
    cookie;date;etag;expect;expires;from;host;if-match;if-modified-since;if-none-match;if-range;if-unmodified-since;\
    last-modified;link;location;max-forwards;proxy-authenticate;proxy-authorization;range;referer;refresh;retry-after;\
    server;set-cookie;strict-transport-security;transfer-encoding;user-agent;vary;via;www-authenticate";

static STATIC_TABLE: LazyLock<Vec<Arc<Field>>> = LazyLock::new(|| {
    let field = |text: &'static str| {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        Arc::new(Field { name: name.into(), value: value.into() })
    };
    STATIC_FIELDS.split(';').map(field).collect()
});

/// A header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Field {
    pub(super) name: Bytes,
    pub(super) value: Bytes,
}

impl Field {
    /// The size that the field occupies in a table (section 4.1).
    const fn size(&self) -> usize {
        self.name.len() + self.value.len() + 32
    }
}

/// The fields of a block.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FieldList {
    pub(super) fields: Vec<Arc<Field>>,
    /// True if fields were dropped because the list exceeds [`HEADER_LIST_BYTES_MAX`]. One encoded byte can expand to a
    /// whole field.
    pub(super) is_too_large: bool,
}

/// Decodes the header blocks of one connection, in the order in which they were sent.
#[derive(Debug)]
pub(super) struct Decoder {
    /// The dynamic table, newest first.
    table: VecDeque<Arc<Field>>,
    table_bytes: usize,
    table_bytes_max: usize,
}

impl Default for Decoder {
    fn default() -> Self {
        Self { table: VecDeque::new(), table_bytes: 0, table_bytes_max: TABLE_BYTES }
    }
}

impl Decoder {
    /// Decodes a block; `None` if it is invalid. No later block can be decoded then.
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Option<FieldList> {
        let mut fields = Vec::with_capacity(8);
        let mut decoded_bytes = 0;
        let mut is_too_large = false;
        while let Some(first) = block.first() {
            let field = match first {
                0x80.. => Arc::clone(self.field(take_integer(&mut block, 7)?)?),
                0x40.. => {
                    let field = self.take_literal(&mut block, 6)?;
                    self.table_bytes += field.size();
                    self.table.push_front(Arc::clone(&field));
                    self.evict();
                    field
                }
                0x20.. => {
                    let bytes = take_integer(&mut block, 5)?;
                    self.table_bytes_max = (bytes <= TABLE_BYTES).then_some(bytes)?;
                    self.evict();
                    continue;
                }
                _ => self.take_literal(&mut block, 4)?,
            };
            if decoded_bytes + field.size() > HEADER_LIST_BYTES_MAX {
                is_too_large = true;
                continue;
            }
            decoded_bytes += field.size();
            fields.push(field);
        }
        Some(FieldList { fields, is_too_large })
    }

    fn field(&self, index: usize) -> Option<&Arc<Field>> {
        let position = index.checked_sub(1)?;
        STATIC_TABLE.get(position).or_else(|| self.table.get(position - STATIC_TABLE.len()))
    }

    fn take_literal(&self, block: &mut &[u8], prefix_bits: u32) -> Option<Arc<Field>> {
        let name = match take_integer(block, prefix_bits)? {
            0 => take_string(block)?,
            index => self.field(index)?.name.clone(),
        };
        Some(Arc::new(Field { name, value: take_string(block)? }))
    }

    fn evict(&mut self) {
        while self.table_bytes > self.table_bytes_max {
            self.table_bytes -= self.table.pop_back().expect("the bytes belong to fields").size();
        }
    }
}

/// Appends a field that changes no table, so that blocks of different encoders can share a connection (section 6.2.2).
pub(super) fn put_field(block: &mut Vec<u8>, name: &[u8], value: &[u8]) {
    block.push(0);
    put_string(block, name);
    put_string(block, value);
}

/// Appends a string without the Huffman code (sections 5.1 and 5.2).
fn put_string(block: &mut Vec<u8>, text: &[u8]) {
    const MASK: usize = 0x7f;
    block.push(text.len().min(MASK) as u8);
    if let Some(mut rest) = text.len().checked_sub(MASK) {
        while rest > MASK {
            block.push((rest & MASK) as u8 | 0x80);
            rest >>= 7;
        }
        block.push(rest as u8);
    }
    block.extend_from_slice(text);
}

fn take_string(block: &mut &[u8]) -> Option<Bytes> {
    let is_coded = block.first()? & HUFFMAN != 0;
    let length = take_integer(block, 7)?;
    let text = block.split_off(..length)?;
    if is_coded {
        huffman::decode(text).map(Bytes::from)
    } else {
        Some(Bytes::copy_from_slice(text))
    }
}

/// Decodes an integer with a prefix of this many bits (section 5.1).
fn take_integer(block: &mut &[u8], prefix_bits: u32) -> Option<usize> {
    let mask = (1 << prefix_bits) - 1;
    let mut number = usize::from(block.split_off_first()? & mask);
    if number < usize::from(mask) {
        return Some(number);
    }
    for shift in [0, 7, 14, 21] {
        let byte = block.split_off_first()?;
        number += usize::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{Decoder, STATIC_TABLE, put_field};

    fn decode(decoder: &mut Decoder, block: &[u8]) -> Option<String> {
        let fields = decoder.decode(block)?.fields;
        let texts = fields.iter().map(|field| [&field.name[..], &field.value].join(&b'='));
        String::from_utf8(texts.collect::<Vec<_>>().join(&b' ')).ok()
    }

    /// The requests of appendix C.4, each of which refers to fields of the ones before.
    #[test]
    fn the_examples_of_rfc_7541_are_decoded() {
        let mut decoder = Decoder::default();
        for (block, expected) in [
            (
                &b"\x82\x86\x84\x41\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff"[..],
                ":method=GET :scheme=http :path=/ :authority=www.example.com",
            ),
            (
                b"\x82\x86\x84\xbe\x58\x86\xa8\xeb\x10\x64\x9c\xbf",
                ":method=GET :scheme=http :path=/ :authority=www.example.com cache-control=no-cache",
            ),
            (
                b"\x82\x87\x85\xbf\x40\x88\x25\xa8\x49\xe9\x5b\xa9\x7d\x7f\x89\x25\xa8\x49\xe9\x5b\xb8\xe8\xb4\xbf",
                ":method=GET :scheme=https :path=/index.html :authority=www.example.com custom-key=custom-value",
            ),
        ] {
            assert_eq!(decode(&mut decoder, block).as_deref(), Some(expected));
        }
        assert_eq!((decoder.table_bytes, STATIC_TABLE.len()), (164, 61));
    }

    #[test]
    fn the_oldest_fields_are_evicted() {
        let mut decoder = Decoder::default();
        // A table of 70 bytes has room for two fields of 34.
        let three = b"\x3f\x27\x40\x01a\x011\x40\x01b\x012\x40\x01c\x013";
        assert_eq!(decode(&mut decoder, three).as_deref(), Some("a=1 b=2 c=3"));
        assert_eq!(decode(&mut decoder, b"\xbe\xbf").as_deref(), Some("c=3 b=2"));
        assert_eq!(decode(&mut decoder, b"\xc0"), None);
    }

    #[test]
    fn a_value_of_any_length_survives_the_round_trip() {
        for length in [0, 126, 127, 128, 254, 255, 300, 20_000] {
            let long = "a".repeat(length);
            let mut block = Vec::new();
            put_field(&mut block, b"name", long.as_bytes());
            assert_eq!(decode(&mut Decoder::default(), &block), Some(format!("name={long}")));
        }
    }

    #[test]
    fn truncated_and_invalid_blocks_are_refused() {
        let whole = b"\x82\x86\x84\x41\x0fwww.example.com";
        let truncated = (4..whole.len()).map(|length| &whole[..length]);
        let invalid = [&b"\x80"[..], b"\x41\xff\xff\xff\xff\xff\xff", b"\x3f\xe2\x1f"];
        for block in truncated.chain(invalid) {
            assert_eq!(Decoder::default().decode(block), None, "{block:x?}");
        }
    }
}
