//! One page, which is checked while it is read.

use alloc::vec::Vec;
use core::ops::Range;

use super::error::{ElementFlaw, PageFlaw};
use crate::format::{ELEMENT_BYTES, Element, Kind, PAGE_HEADER_BYTES, PageHeader, PageId};

/// A leaf or a branch, and the position of the next element.
///
/// Elements are read in order. bbolt packs keys and values without gaps, so the data of an element starts where that of
/// the previous one ends. This is checked, so that elements cannot share bytes and a page cannot contain more data than
/// its size.
#[derive(Debug)]
pub(super) struct Page {
    /// The page number. For an inline bucket, this is the page that contains the bucket.
    pub(super) id: PageId,
    bytes: Vec<u8>,
    is_leaf: bool,
    count: u16,
    next: u16,
    /// Where the data of the next element starts.
    data: usize,
}

/// The contents of an element, with key and value as positions in the page.
#[derive(Debug)]
pub(super) enum Content {
    /// A pair or a bucket.
    Leaf { flags: u32, key: Range<usize>, value: Range<usize> },
    /// A child page.
    Branch { key: Range<usize>, child: PageId },
}

impl Page {
    /// Checks the header of a page. `bytes` include its overflow pages.
    pub(super) fn new(id: PageId, bytes: Vec<u8>) -> Result<Self, PageFlaw> {
        let header = PageHeader::decode(&bytes).ok_or(PageFlaw::Count { count: 0 })?;
        let kind =
            Kind::from_tree_flags(header.flags).ok_or(PageFlaw::Kind { flags: header.flags })?;
        let data = PAGE_HEADER_BYTES + usize::from(header.count) * ELEMENT_BYTES;
        if data > bytes.len() {
            return Err(PageFlaw::Count { count: header.count });
        }
        let is_leaf = kind == Kind::Leaf;
        let count = header.count;
        Ok(Self { id, bytes, is_leaf, count, next: 0, data })
    }

    /// The page in the value of an inline bucket, which must be a leaf.
    pub(super) fn inline(id: PageId, bytes: Vec<u8>) -> Result<Self, PageFlaw> {
        let page = Self::new(id, bytes)?;
        if page.is_leaf { Ok(page) } else { Err(PageFlaw::Kind { flags: Kind::Branch.flags() }) }
    }

    pub(super) const fn is_empty_leaf(&self) -> bool {
        self.is_leaf && self.count == 0
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The number of the last element that was read.
    pub(super) const fn last_number(&self) -> u16 {
        self.next.saturating_sub(1)
    }

    /// Reads the next element; `None` after the last.
    pub(super) fn next_element(&mut self) -> Result<Option<Content>, ElementFlaw> {
        if self.next == self.count {
            return Ok(None);
        }
        let start = PAGE_HEADER_BYTES + usize::from(self.next) * ELEMENT_BYTES;
        self.next += 1;
        let (element, position) = Element::decode(self.is_leaf, &self.bytes[start..])
            .expect("the page has space for all of its elements");
        if u64::from(position) != (self.data - start) as u64 {
            return Err(ElementFlaw::Position { found: position });
        }
        let remaining = self.bytes.len() - self.data;
        let length = usize::try_from(element.data_bytes()).map_err(|_| ElementFlaw::CutOff)?;
        if length > remaining {
            return Err(ElementFlaw::CutOff);
        }
        let key = self.data..self.data + element.key_bytes() as usize;
        let value = key.end..self.data + length;
        self.data = value.end;
        if key.is_empty() {
            return Err(ElementFlaw::EmptyKey);
        }
        Ok(Some(match element {
            Element::Leaf { flags, .. } => Content::Leaf { flags, key, value },
            Element::Branch { child, .. } => Content::Branch { key, child },
        }))
    }

    /// The bytes of a key or value.
    pub(super) fn bytes_at(&self, range: Range<usize>) -> &[u8] {
        &self.bytes[range]
    }
}
