//! Traverses a tree from its first leaf to its last.

use alloc::{vec, vec::Vec};

use super::{
    error::{ElementFlaw, PageFlaw, ReadError},
    order::Order,
    page::{Content, Page},
    reader::Reader,
    source::Source,
};
use crate::format::PageId;

/// The maximum depth of a tree. Even with only two elements per page, such a tree would have 2^32 leaves.
const DEPTH_MAX: usize = 32;

/// The position in a tree: the pages from the root to a leaf, each read up to its current child.
#[derive(Debug)]
pub(super) struct Cursor<'reader, S> {
    reader: &'reader Reader<S>,
    path: Vec<Page>,
    order: Order,
}

/// An element of a leaf.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry<'page> {
    pub(super) page: PageId,
    pub(super) number: u16,
    pub(super) flags: u32,
    pub(super) key: &'page [u8],
    pub(super) value: &'page [u8],
}

impl Entry<'_> {
    /// The error for this element.
    pub(super) const fn flawed<E>(&self, flaw: ElementFlaw) -> ReadError<E> {
        ReadError::Element { page: self.page, number: self.number, flaw }
    }
}

impl<'reader, S: Source> Cursor<'reader, S> {
    /// Starts at the first leaf below `root`.
    pub(super) fn new(reader: &'reader Reader<S>, root: Page) -> Result<Self, ReadError<S::Error>> {
        if root.is_empty() && !root.is_empty_leaf() {
            return Err(ReadError::Page { page: root.id, flaw: PageFlaw::Empty });
        }
        Ok(Self { reader, path: vec![root], order: Order::default() })
    }

    /// The next element of a leaf; `None` at the end and after an error.
    pub(super) fn next_entry(&mut self) -> Result<Option<Entry<'_>>, ReadError<S::Error>> {
        match self.advance() {
            Ok(Some(leaf)) => Ok(self.path.last().map(|page| entry(page, leaf))),
            Ok(None) => Ok(None),
            Err(error) => {
                self.path.clear();
                Err(error)
            }
        }
    }

    /// Moves to the next element of a leaf. Its page is then the last one of the path.
    fn advance(&mut self) -> Result<Option<LeafElement>, ReadError<S::Error>> {
        while let Some(page) = self.path.last_mut() {
            let content = page.next_element();
            let flawed =
                |flaw| ReadError::Element { page: page.id, number: page.last_number(), flaw };
            match content.map_err(flawed)? {
                None => {
                    self.path.pop();
                }
                Some(Content::Leaf { flags, key, value }) => {
                    if !self.order.admits_leaf(page.bytes_at(key.clone())) {
                        return Err(flawed(ElementFlaw::OutOfOrder));
                    }
                    return Ok(Some(LeafElement { flags, key, value }));
                }
                Some(Content::Branch { key, child }) => {
                    if !self.order.admits_branch(page.bytes_at(key)) {
                        return Err(flawed(ElementFlaw::OutOfOrder));
                    }
                    self.descend(child)?;
                }
            }
        }
        Ok(None)
    }

    fn descend(&mut self, child: PageId) -> Result<(), ReadError<S::Error>> {
        let flawed = |flaw| ReadError::Page { page: child, flaw };
        if self.path.len() == DEPTH_MAX {
            return Err(flawed(PageFlaw::Depth));
        }
        let page = self.reader.page(child)?;
        if page.is_empty() {
            return Err(flawed(PageFlaw::Empty));
        }
        self.path.push(page);
        Ok(())
    }
}

/// An element of a leaf, with its key and value as positions in the page.
struct LeafElement {
    flags: u32,
    key: core::ops::Range<usize>,
    value: core::ops::Range<usize>,
}

fn entry(page: &Page, leaf: LeafElement) -> Entry<'_> {
    Entry {
        page: page.id,
        number: page.last_number(),
        flags: leaf.flags,
        key: page.bytes_at(leaf.key),
        value: page.bytes_at(leaf.value),
    }
}
