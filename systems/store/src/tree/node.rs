//! The encoding of a node.
//!
//! ```text
//! leaf    0 u8 | { length | key | length | value } *
//! inner   1 u8 | { child u32 | number of items below it | length | its first key } *
//! ```
//! Lengths and counts are LEB128: seven bits in each byte, the lowest first, and the highest bit clear in the last
//! byte.

use alloc::vec::Vec;

use super::NODE_BYTES_MAX;

pub(super) const LEAF: u8 = 0;
pub(super) const INNER: u8 = 1;

const CACHE_LINE_BYTES: usize = 64;

const WHOLE: &str = "a node of a tree is whole";

/// An item of a leaf.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Item<'n> {
    pub(crate) key: &'n [u8],
    pub(crate) value: &'n [u8],
}

/// The reference to a child in an inner node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Child<'n> {
    pub(super) node: u32,
    pub(super) count: u64,
    pub(super) first_key: &'n [u8],
}

/// Iterates over the items of a leaf or the children of an inner node.
#[derive(Clone, Debug)]
pub(super) struct Cursor<'n> {
    node: &'n [u8],
    pub(super) offset: usize,
}

pub(super) fn is_leaf(node: &[u8]) -> bool {
    node.first().is_none_or(|kind| *kind == LEAF)
}

/// Prefetches a node into the CPU cache. This lets the cache misses overlap, whereas a cursor would stall on each in
/// turn.
pub(super) fn prefetch(node: &[u8]) {
    let (lines, rest) = node[..node.len().min(NODE_BYTES_MAX)].as_chunks::<CACHE_LINE_BYTES>();
    let last = rest.last().copied().unwrap_or_default();
    core::hint::black_box(lines.iter().fold(last, |sum, line| sum ^ line[0]));
}

impl<'n> Cursor<'n> {
    pub(super) const fn new(node: &'n [u8]) -> Self {
        Self { node, offset: 1 }
    }

    fn is_at_end(&self) -> bool {
        self.offset >= self.node.len()
    }

    #[inline]
    fn number(&mut self) -> u64 {
        let first = self.node[self.offset];
        self.offset += 1;
        if first < 0x80 { u64::from(first) } else { self.long_number(first) }
    }

    /// Decodes the rest of a multi-byte number. This is a separate function so that [`Cursor::number`] is short enough
    /// to be inlined.
    #[inline(never)]
    fn long_number(&mut self, first: u8) -> u64 {
        let mut number = u64::from(first & 0x7f);
        let mut shift = 7;
        loop {
            let byte = self.node[self.offset];
            self.offset += 1;
            number |= u64::from(byte & 0x7f) << shift;
            shift += 7;
            if byte < 0x80 {
                return number;
            }
        }
    }

    #[inline]
    fn bytes(&mut self) -> &'n [u8] {
        let length = usize::try_from(self.number()).expect(WHOLE);
        let end = self.offset.checked_add(length).expect(WHOLE);
        let bytes = self.node.get(self.offset..end).expect(WHOLE);
        self.offset = end;
        bytes
    }

    #[inline(always)]
    pub(super) fn item(&mut self) -> Option<Item<'n>> {
        // Most items have two lengths of one byte each.
        if let Some([key_length @ ..0x80, rest @ ..]) = self.node.get(self.offset..)
            && let Some((key, [value_length @ ..0x80, rest @ ..])) =
                rest.split_at_checked(usize::from(*key_length))
            && let Some((value, rest)) = rest.split_at_checked(usize::from(*value_length))
        {
            self.offset = self.node.len() - rest.len();
            return Some(Item { key, value });
        }
        self.long_item()
    }

    /// Skips items whose first eight key bytes are below `first_bytes`, as long as the items are short and their values
    /// are `value_bytes` long, as in any set. Each step then depends on loading one length instead of two. Returns the
    /// number of skipped items, and sets `last` to the offset of the last of them.
    #[inline(never)]
    pub(super) fn skip_items(
        &mut self,
        first_bytes: u64,
        value_bytes: usize,
        last: &mut usize,
    ) -> u64 {
        let Ok(value_length @ ..0x80) = u8::try_from(value_bytes) else { return 0 };
        let mut rest = &self.node[self.offset..];
        let mut count = 0_u64;
        while let Some([key_length @ 8..0x80, first @ ..]) = rest.first_chunk::<9>()
            && u64::from_be_bytes(*first) < first_bytes
            && let Some((item, after)) =
                rest.split_at_checked(usize::from(*key_length) + (value_bytes + 2))
            && item[1 + usize::from(*key_length)] == value_length
        {
            *last = self.node.len().wrapping_sub(rest.len());
            rest = after;
            count = count.wrapping_add(1);
        }
        self.offset = self.node.len() - rest.len();
        count
    }

    /// Moves to the last child whose first eight bytes are below `first_bytes`, or stops earlier at an unusual length.
    /// Returns the number of items below the children that it has passed.
    #[inline(never)]
    pub(super) fn skip_children(&mut self, first_bytes: u64) -> u64 {
        let mut rest = &self.node[self.offset..];
        let mut passed = 0;
        let mut total = 0_u64;
        while let Some(head) = rest.first_chunk::<16>() {
            let bits = |byte: usize| u64::from(head[4 + byte] & 0x7f) << (7 * byte);
            let (count, key_start) = match head[4..] {
                [..0x80, ..] => (bits(0), 6),
                [_, ..0x80, ..] => (bits(0) | bits(1), 7),
                [_, _, ..0x80, ..] => (bits(0) | bits(1) | bits(2), 8),
                _ => break,
            };
            let key_length = head[key_start - 1];
            let first = head[key_start..].first_chunk();
            if !(8..0x80).contains(&key_length)
                || first.is_none_or(|first| u64::from_be_bytes(*first) >= first_bytes)
            {
                break;
            }
            self.offset = self.node.len().wrapping_sub(rest.len());
            passed = total;
            total = total.wrapping_add(count);
            rest = &rest[key_start + usize::from(key_length)..];
        }
        passed
    }

    #[inline(never)]
    fn long_item(&mut self) -> Option<Item<'n>> {
        if self.is_at_end() {
            return None;
        }
        let key = self.bytes();
        Some(Item { key, value: self.bytes() })
    }

    #[inline(always)]
    pub(super) fn child(&mut self) -> Option<Child<'n>> {
        if self.is_at_end() {
            return None;
        }
        // Nearly all children have a count of one or two bytes, and a short key.
        let short = match &self.node[self.offset..] {
            [a, b, c, d, low @ ..0x80, length @ ..0x80, rest @ ..] => {
                Some(([*a, *b, *c, *d], u64::from(*low), *length, rest))
            }
            [a, b, c, d, low @ 0x80..=0xff, high @ ..0x80, length @ ..0x80, rest @ ..] => Some((
                [*a, *b, *c, *d],
                u64::from(low & 0x7f) | u64::from(*high) << 7,
                *length,
                rest,
            )),
            _ => None,
        };
        if let Some((number, count, length, rest)) = short
            && let Some((first_key, rest)) = rest.split_at_checked(usize::from(length))
        {
            self.offset = self.node.len() - rest.len();
            return Some(Child { node: u32::from_le_bytes(number), count, first_key });
        }
        Some(self.long_child())
    }

    #[inline(never)]
    fn long_child(&mut self) -> Child<'n> {
        let number = self.node.get(self.offset..).and_then(|rest| rest.first_chunk()).expect(WHOLE);
        self.offset += size_of::<u32>();
        let count = self.number();
        Child { node: u32::from_le_bytes(*number), count, first_key: self.bytes() }
    }
}

/// The number of items in and below a node, and the first key.
pub(super) fn count_and_first_key(node: &[u8]) -> (u64, &[u8]) {
    let mut cursor = Cursor::new(node);
    let mut count = 0;
    let mut first_key = None;
    if is_leaf(node) {
        while let Some(item) = cursor.item() {
            count += 1;
            first_key.get_or_insert(item.key);
        }
    } else {
        while let Some(child) = cursor.child() {
            count += child.count;
            first_key.get_or_insert(child.first_key);
        }
    }
    (count, first_key.unwrap_or_default())
}

pub(super) fn put_item(node: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    put_bytes(node, key);
    put_bytes(node, value);
}

pub(super) fn put_child(node: &mut Vec<u8>, child: Child<'_>) {
    node.extend_from_slice(&child.node.to_le_bytes());
    put_number(node, child.count);
    put_bytes(node, child.first_key);
}

fn put_bytes(node: &mut Vec<u8>, bytes: &[u8]) {
    put_number(node, bytes.len() as u64);
    node.extend_from_slice(bytes);
}

fn put_number(node: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        node.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    node.push(number.to_le_bytes()[0]);
}

/// The encoded length of a number.
pub(super) const fn encoded_length(number: u64) -> u32 {
    (u64::BITS - (number | 1).leading_zeros()).div_ceil(7)
}

/// Encodes a number into a buffer.
pub(super) fn encode_number(buffer: &mut [u8; 10], mut number: u64) -> &[u8] {
    let mut last = 0;
    while number >= 0x80 {
        buffer[last] = number.to_le_bytes()[0] | 0x80;
        last += 1;
        number >>= 7;
    }
    buffer[last] = number.to_le_bytes()[0];
    &buffer[..=last]
}
