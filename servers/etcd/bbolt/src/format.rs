//! The byte layout of pages and their elements. All numbers are little-endian.
//!
//! ```text
//! page      ┌────────┬───────────┬───────────┬──────────────┐
//! header    │ id u64 │ flags u16 │ count u16 │ overflow u32 │   overflow: pages that follow and belong to it
//!           └────────┴───────────┴───────────┴──────────────┘
//! leaf      ┌───────────┬─────────┬─────────────────┬───────────────────┐
//! element   │ flags u32 │ pos u32 │ key's bytes u32 │ value's bytes u32 │   flags 1: the value is a bucket
//!           └───────────┴─────────┴─────────────────┴───────────────────┘
//! branch    ┌─────────┬─────────────────┬───────────┐
//! element   │ pos u32 │ key's bytes u32 │ child u64 │   the key is the first one of the child
//!           └─────────┴─────────────────┴───────────┘
//! bucket    ┌──────────┬──────────────┐
//! header    │ root u64 │ sequence u64 │   root 0: the bucket is inline, one leaf page follows in the value
//!           └──────────┴──────────────┘
//! ```
//! In a leaf or branch the elements follow the header, and the keys (each with its value) follow the elements,
//! in the same order and without gaps. `pos` counts from the first byte of its own element.

use core::fmt;

/// The size of the pages that this crate writes, in bytes. Files from other sources may use a different size.
pub const PAGE_BYTES: u32 = 4096;
/// The longest key that bbolt takes, in bytes.
pub const KEY_BYTES_MAX: usize = 32_768;
/// The longest value that bbolt takes, in bytes.
pub const VALUE_BYTES_MAX: usize = (1 << 31) - 2;

pub(crate) const PAGE_HEADER_BYTES: usize = 16;
pub(crate) const ELEMENT_BYTES: usize = 16;
pub(crate) const BUCKET_HEADER_BYTES: usize = 16;
/// The page after the two metas.
pub(crate) const FREELIST_PAGE: PageId = PageId(2);
/// Marks an element whose value is a bucket.
pub(crate) const BUCKET_FLAG: u32 = 1;

/// The number of a page. It starts at this number times the page size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PageId(pub u64);

impl fmt::Display for PageId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

/// The type of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Keys with their child pages.
    Branch,
    /// Keys with their values.
    Leaf,
    /// One of the two pages that name the root of the tree.
    Meta,
    /// Pages that are free to use.
    Freelist,
}

impl Kind {
    /// The flags of a page of this type.
    pub(crate) const fn flags(self) -> u16 {
        match self {
            Self::Branch => 0x01,
            Self::Leaf => 0x02,
            Self::Meta => 0x04,
            Self::Freelist => 0x10,
        }
    }

    /// The type of a tree's page with these flags.
    pub(crate) const fn from_tree_flags(flags: u16) -> Option<Self> {
        match flags {
            0x01 => Some(Self::Branch),
            0x02 => Some(Self::Leaf),
            _ => None,
        }
    }
}

/// The header of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PageHeader {
    pub(crate) id: PageId,
    pub(crate) flags: u16,
    pub(crate) count: u16,
    pub(crate) overflow: u32,
}

impl PageHeader {
    /// A header without elements and overflow pages.
    pub(crate) const fn new(id: PageId, kind: Kind) -> Self {
        Self { id, flags: kind.flags(), count: 0, overflow: 0 }
    }

    pub(crate) fn encode(self) -> [u8; PAGE_HEADER_BYTES] {
        let mut bytes = [0; PAGE_HEADER_BYTES];
        bytes[..8].copy_from_slice(&self.id.0.to_le_bytes());
        bytes[8..10].copy_from_slice(&self.flags.to_le_bytes());
        bytes[10..12].copy_from_slice(&self.count.to_le_bytes());
        bytes[12..].copy_from_slice(&self.overflow.to_le_bytes());
        bytes
    }

    /// Decodes the header at the start of `bytes`. `None` if they are too short.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        Some(Self {
            id: PageId(read_u64(bytes, 0)?),
            flags: u16::from_le_bytes(*bytes.get(8..)?.first_chunk()?),
            count: u16::from_le_bytes(*bytes.get(10..)?.first_chunk()?),
            overflow: read_u32(bytes, 12)?,
        })
    }
}

/// An element of a leaf or a branch, without its key and value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Element {
    /// In a leaf: a pair or a bucket.
    Leaf { flags: u32, key_bytes: u32, value_bytes: u32 },
    /// In a branch: a child page.
    Branch { key_bytes: u32, child: PageId },
}

impl Element {
    /// The bytes of its key and value.
    pub(crate) fn data_bytes(self) -> u64 {
        match self {
            Self::Leaf { key_bytes, value_bytes, .. } => {
                u64::from(key_bytes) + u64::from(value_bytes)
            }
            Self::Branch { key_bytes, .. } => u64::from(key_bytes),
        }
    }

    pub(crate) const fn key_bytes(self) -> u32 {
        match self {
            Self::Leaf { key_bytes, .. } | Self::Branch { key_bytes, .. } => key_bytes,
        }
    }

    /// Encodes the element. Its key starts `position` bytes after its own first byte.
    pub(crate) fn encode(self, position: u32) -> [u8; ELEMENT_BYTES] {
        let mut bytes = [0; ELEMENT_BYTES];
        let (node_server, back) = bytes.split_at_mut(8);
        match self {
            Self::Leaf { flags, key_bytes, value_bytes } => {
                node_server[..4].copy_from_slice(&flags.to_le_bytes());
                node_server[4..].copy_from_slice(&position.to_le_bytes());
                back[..4].copy_from_slice(&key_bytes.to_le_bytes());
                back[4..].copy_from_slice(&value_bytes.to_le_bytes());
            }
            Self::Branch { key_bytes, child } => {
                node_server[..4].copy_from_slice(&position.to_le_bytes());
                node_server[4..].copy_from_slice(&key_bytes.to_le_bytes());
                back.copy_from_slice(&child.0.to_le_bytes());
            }
        }
        bytes
    }

    /// Decodes the element at the start of `bytes`, with the position of its key.
    pub(crate) fn decode(is_leaf: bool, bytes: &[u8]) -> Option<(Self, u32)> {
        if is_leaf {
            let key_bytes = read_u32(bytes, 8)?;
            let value_bytes = read_u32(bytes, 12)?;
            let element = Self::Leaf { flags: read_u32(bytes, 0)?, key_bytes, value_bytes };
            return Some((element, read_u32(bytes, 4)?));
        }
        let child = PageId(read_u64(bytes, 8)?);
        Some((Self::Branch { key_bytes: read_u32(bytes, 4)?, child }, read_u32(bytes, 0)?))
    }
}

/// The value of an element whose bucket has pages of its own.
pub(crate) fn bucket_header(root: PageId) -> [u8; BUCKET_HEADER_BYTES] {
    let mut bytes = [0; BUCKET_HEADER_BYTES];
    bytes[..8].copy_from_slice(&root.0.to_le_bytes());
    bytes
}

/// The number at `offset`; `None` if the bytes end before.
pub(crate) fn read_u32(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// The number at `offset`; `None` if the bytes end before.
pub(crate) fn read_u64(bytes: &[u8], offset: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use super::{Element, Kind, PageHeader, PageId};

    #[test]
    fn a_page_header_survives_the_round_trip() {
        let header =
            PageHeader { count: 3, overflow: 2, ..PageHeader::new(PageId(7), Kind::Branch) };
        let bytes = header.encode();
        assert_eq!(bytes, [7, 0, 0, 0, 0, 0, 0, 0, 1, 0, 3, 0, 2, 0, 0, 0]);
        assert_eq!(PageHeader::decode(&bytes), Some(header));
        assert_eq!(PageHeader::decode(&bytes[..15]), None);
    }

    #[test]
    fn elements_survive_the_round_trip() {
        let leaf = Element::Leaf { flags: 1, key_bytes: 2, value_bytes: 3 };
        let branch = Element::Branch { key_bytes: 4, child: PageId(5) };
        assert_eq!(leaf.encode(9), [1, 0, 0, 0, 9, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0]);
        assert_eq!(branch.encode(9), [9, 0, 0, 0, 4, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0]);
        for (is_leaf, element) in [(true, leaf), (false, branch)] {
            let bytes = element.encode(9);
            assert_eq!(Element::decode(is_leaf, &bytes), Some((element, 9)));
            assert_eq!(Element::decode(is_leaf, &bytes[..15]), None);
        }
    }
}
