//! [`Encoder`]: writes the objects of payloads.

use alloc::vec::Vec;

use crate::{
    decode::{FUNCTION, LIST, SET, SORTED_SET, STRING},
    packed::length_bytes,
};

/// Writes a payload: first the type, then a length and that many items.
#[derive(Clone, Debug)]
pub struct Encoder {
    /// What is written so far.
    pub bytes: Vec<u8>,
}

impl Encoder {
    /// Begins the payload of a string.
    #[must_use]
    pub fn of_string() -> Self {
        Self::of(STRING)
    }

    /// Begins a list: its length follows, then its items.
    #[must_use]
    pub fn of_list() -> Self {
        Self::of(LIST)
    }

    /// Begins a set: its size follows, then its members.
    #[must_use]
    pub fn of_set() -> Self {
        Self::of(SET)
    }

    /// Begins a sorted set: its size follows, then its members, each with its score.
    #[must_use]
    pub fn of_sorted_set() -> Self {
        Self::of(SORTED_SET)
    }

    pub(crate) fn of(kind: u8) -> Self {
        Self { bytes: Vec::from([kind]) }
    }

    /// Writes a length.
    pub fn length(&mut self, length: u64) {
        let [.., high, low] = length.to_be_bytes();
        match length {
            0..=0x3f => self.bytes.push(low),
            0x40..=0x3fff => self.bytes.extend([0x40 | high, low]),
            _ => match u32::try_from(length) {
                Ok(length) => {
                    self.bytes.push(0x80);
                    self.bytes.extend_from_slice(&length.to_be_bytes());
                }
                Err(_) => {
                    self.bytes.push(0x81);
                    self.bytes.extend_from_slice(&length.to_be_bytes());
                }
            },
        }
    }

    /// Writes a string. As in Redis, a string that represents an integer of up to 32 bits is stored as an integer.
    pub fn string(&mut self, text: &[u8]) {
        match parse_number(text).and_then(|number| i32::try_from(number).ok()) {
            Some(number) => {
                if let Ok(number) = i8::try_from(number) {
                    self.bytes.push(0xc0);
                    self.bytes.extend_from_slice(&number.to_le_bytes());
                } else if let Ok(number) = i16::try_from(number) {
                    self.bytes.push(0xc1);
                    self.bytes.extend_from_slice(&number.to_le_bytes());
                } else {
                    self.bytes.push(0xc2);
                    self.bytes.extend_from_slice(&number.to_le_bytes());
                }
            }
            None => self.plain_string(text),
        }
    }

    pub(crate) fn plain_string(&mut self, text: &[u8]) {
        self.length(text.len() as u64);
        self.bytes.extend_from_slice(text);
    }

    /// Writes a time in milliseconds since 1970.
    pub fn time(&mut self, ms: u64) {
        self.bytes.extend_from_slice(&ms.to_le_bytes());
    }

    /// Writes a score.
    pub fn score(&mut self, score: f64) {
        self.bytes.extend_from_slice(&score.to_le_bytes());
    }
}

/// Encodes libraries of functions as the content of a payload.
pub fn encode_libraries<'s>(sources: impl Iterator<Item = &'s [u8]>) -> Vec<u8> {
    let mut encoder = Encoder { bytes: Vec::new() };
    for source in sources {
        encoder.bytes.push(FUNCTION);
        encoder.plain_string(source);
    }
    encoder.bytes
}

/// The number that a text stands for, if formatting the number gives the same text.
pub(crate) fn parse_number(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    let is_plain = match digits {
        [b'0'] => digits.len() == text.len(),
        [b'1'..=b'9', ..] => digits.len() < 20,
        _ => false,
    };
    if is_plain { core::str::from_utf8(text).ok()?.parse().ok() } else { None }
}

/// Writes a listpack, which `packed.rs` reads.
pub(crate) struct Listpack {
    pub(crate) bytes: Vec<u8>,
    items: u64,
}

impl Listpack {
    pub(crate) fn new() -> Self {
        Self { bytes: Vec::from([0; 6]), items: 0 }
    }

    /// Adds an item, which was encoded from `start` on.
    fn finish_item(&mut self, start: usize) {
        let length = self.bytes.len() - start;
        let groups = length_bytes(length);
        // The length is stored in seven bits per byte, most significant first. It is read backwards, so every byte but
        // the first has the continuation bit set.
        for group in (0..groups).rev() {
            let bits = (length >> (7 * group) & 0x7f).to_le_bytes()[0];
            self.bytes.push(if group == groups - 1 { bits } else { bits | 0x80 });
        }
        self.items += 1;
    }

    pub(crate) fn number(&mut self, number: i64) {
        let start = self.bytes.len();
        if let Ok(number @ 0..=0x7f) = u8::try_from(number) {
            self.bytes.push(number);
        } else if let Ok(number) = i16::try_from(number) {
            self.bytes.push(0xf1);
            self.bytes.extend_from_slice(&number.to_le_bytes());
        } else if let Ok(number) = i32::try_from(number) {
            self.bytes.push(0xf3);
            self.bytes.extend_from_slice(&number.to_le_bytes());
        } else {
            self.bytes.push(0xf4);
            self.bytes.extend_from_slice(&number.to_le_bytes());
        }
        self.finish_item(start);
    }

    pub(crate) fn string(&mut self, text: &[u8]) {
        if let Some(number) = parse_number(text) {
            return self.number(number);
        }
        let start = self.bytes.len();
        let length = u32::try_from(text.len()).expect("a string is far below 4 GiB");
        let [first, second, ..] = length.to_le_bytes();
        match length {
            0..=0x3f => self.bytes.push(0x80 | first),
            0x40..=0xfff => self.bytes.extend([0xe0 | second, first]),
            _ => {
                self.bytes.push(0xf0);
                self.bytes.extend_from_slice(&length.to_le_bytes());
            }
        }
        self.bytes.extend_from_slice(text);
        self.finish_item(start);
    }

    /// Adds all items of another listpack.
    pub(crate) fn append(&mut self, other: &Self) {
        self.bytes.extend_from_slice(&other.bytes[6..]);
        self.items += other.items;
    }

    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.bytes.push(0xff);
        let size = u32::try_from(self.bytes.len()).expect("a listpack is far below 4 GiB");
        self.bytes[..4].copy_from_slice(&size.to_le_bytes());
        let items = u16::try_from(self.items).unwrap_or(u16::MAX);
        self.bytes[4..6].copy_from_slice(&items.to_le_bytes());
        self.bytes
    }
}
