//! The pages of a file of redb, in version 3 of its format (`docs/design.md` of that package).
//!
//! ```text
//! header       9: flags u8 | 12: page size u32 | 16, 20: header and data pages of a region u32 | 64, 192: commits
//! commit       0: version u8 | 1, 2: whether there is a catalog of our B-trees, and of redb's own | 8, 40: their roots
//! root         page number u64 | checksum u128
//! page number  bits 0 to 19: index, in pages of its size | 20 to 39: region | 59 to 63: log2 of its size in pages
//! branch       2 | 2: keys u16 | 8: checksum u128 * children | page number * children | [end u32] * keys | key *
//! leaf         1 | 2: pairs u16 | 4: [end u32] * keys | [end u32] * values | key * | value *
//! definition   3 | 9: whether it has a root | 10: root | 42, 47: whether keys, values have a fixed width, width u32
//! ```
//! Keys and values of a fixed width have no ends. A catalog is a B-tree whose values are the definitions of others. A
//! checksum is the XXH3-128 of a page up to the end of its last key or value.

use std::{cmp::Ordering, io};

use xxhash_rust::xxh3::xxh3_128;

/// The version of redb's file format that this module parses.
const FORMAT_VERSION: u8 = 3;

/// The size of the header with both commits.
pub(crate) const HEADER_BYTES: usize = 320;

/// The size of the smallest page.
pub(crate) const PAGE_BYTES: usize = 4096;

/// The flag that says which of the two commits is the last one.
const SECOND_COMMIT_FLAG: u8 = 1;

/// The flag that says that all pages of the last commit were durable before it became the last one.
const TWO_PHASE_FLAG: u8 = 4;

const LEAF: u8 = 1;
const BRANCH: u8 = 2;

/// The first byte of the definition of a B-tree with one value for each key. The tables have no others.
const PLAIN_TREE: u8 = 3;

const IS_INTACT: &str = "a page that matches its checksum is well-formed";

/// The offset of a page, and what must be there.
pub(crate) type Reference = (u64, ExpectedPage);

/// What the parent of a page says about it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExpectedPage {
    /// The lower half of the checksum, which is enough and saves memory.
    checksum: [u8; 8],
    tree: TreeKind,
}

/// How the pages of a B-tree are encoded.
#[derive(Clone, Copy, Debug)]
struct TreeKind {
    /// `None` if the keys have different lengths.
    key_bytes: Option<u8>,
    value_bytes: Option<u8>,
    is_catalog: bool,
}

const CATALOG: TreeKind = TreeKind { key_bytes: None, value_bytes: None, is_catalog: true };

/// The number of a page.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Page(u64);

impl Page {
    /// The root of the catalog of our B-trees in the last commit, if there are any.
    pub(crate) fn of_catalog(header: &[u8; HEADER_BYTES]) -> Option<Self> {
        let commit = last_commit(header);
        let has_catalog = commit[1] != 0;
        if has_catalog { Self::at(commit, 8) } else { None }
    }

    /// The root page in a B-tree's definition; `None` if the B-tree is empty.
    pub(crate) fn of_root(definition: &[u8]) -> Option<Self> {
        let root = Self::at(definition, 10)?;
        if definition[9] == 0 {
            return None;
        }
        Some(root)
    }

    /// True if it has more than [`PAGE_BYTES`].
    pub(crate) const fn is_large(self) -> bool {
        self.order() > 0
    }

    const fn order(self) -> u64 {
        self.0 >> 59
    }

    fn at(bytes: &[u8], at: usize) -> Option<Self> {
        array_at(bytes, at).map(|number| Self(u64::from_le_bytes(number)))
    }
}

/// A leaf or a branch whose keys and values have any length. Its methods panic if it is damaged.
pub(crate) struct Node<'p>(&'p [u8]);

impl<'p> Node<'p> {
    pub(crate) fn new(page: &'p [u8]) -> Option<Self> {
        matches!(page[0], LEAF | BRANCH).then_some(Self(page))
    }

    pub(crate) const fn is_leaf(&self) -> bool {
        self.0[0] == LEAF
    }

    /// The number of keys. A branch has one child more.
    pub(crate) fn keys(&self) -> usize {
        u16::from_le_bytes([self.0[2], self.0[3]]).into()
    }

    pub(crate) fn key(&self, index: usize) -> &'p [u8] {
        let count = self.keys();
        let (ends, items) =
            if self.is_leaf() { (4, 2 * count) } else { (8 + 24 * (count + 1), count) };
        let end_of = |count| end_of_items(self.0, ends, ends + 4 * items, None, count);
        &self.0[end_of(index).expect(IS_INTACT)..end_of(index + 1).expect(IS_INTACT)]
    }

    pub(crate) fn child(&self, index: usize) -> Page {
        Page::at(self.0, 8 + 16 * (self.keys() + 1) + 8 * index).expect(IS_INTACT)
    }

    /// The value of a key in a leaf.
    pub(crate) fn value_of(&self, key: &[u8]) -> Option<&'p [u8]> {
        let mut first = 0;
        let mut end = self.keys();
        while first < end {
            let middle = first.midpoint(end);
            match self.key(middle).cmp(key) {
                Ordering::Less => first = middle + 1,
                Ordering::Greater => end = middle,
                // The values continue the list of the keys.
                Ordering::Equal => return Some(self.key(self.keys() + middle)),
            }
        }
        None
    }
}

/// Where the pages are: after the page with the header, the file consists of regions of equal size.
#[derive(Debug)]
pub(crate) struct Layout {
    region_header_pages: u64,
    region_data_pages: u64,
}

impl Layout {
    /// Fails if the file has another format or page size, because this module would then misread its pages.
    pub(crate) fn read(header: &[u8; HEADER_BYTES]) -> io::Result<Self> {
        let number = |at| u64::from(array_at(header, at).map_or(0, u32::from_le_bytes));
        let version = last_commit(header)[0];
        let page_bytes = number(12);
        if version != FORMAT_VERSION || page_bytes != PAGE_BYTES as u64 {
            let what = format!(
                "the header names version {version} of redb's format and pages of {page_bytes} bytes, but this \
                 program reads only version {FORMAT_VERSION} with pages of {PAGE_BYTES} bytes"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        Ok(Self { region_header_pages: number(16), region_data_pages: number(20) })
    }

    /// The roots of the last commit. redb itself checks the checksum of the commit.
    pub(crate) fn roots(&self, header: &[u8; HEADER_BYTES]) -> Vec<Reference> {
        // In this case redb checks all pages before it opens the file, and may fall back to the other commit.
        if header[9] & TWO_PHASE_FLAG == 0 {
            return Vec::new();
        }
        let commit = last_commit(header);
        let present = [(1, 8), (2, 40)].into_iter().filter(|(flag, _)| commit[*flag] != 0);
        present.filter_map(|(_, at)| self.reference(commit, at, at + 8, CATALOG)).collect()
    }

    /// The pages that this one refers to; `None` if it is damaged.
    pub(crate) fn checked_children(
        &self,
        page: &[u8],
        expected: ExpectedPage,
    ) -> Option<Vec<Reference>> {
        let tree = expected.tree;
        let count = usize::from(u16::from_le_bytes(array_at(page, 2)?));
        let check_up_to = |end: usize| {
            xxh3_128(page.get(..end)?).to_le_bytes().starts_with(&expected.checksum).then_some(())
        };
        let key_ends_bytes = ends_bytes(tree.key_bytes, count);
        let value_ends_bytes = ends_bytes(tree.value_bytes, count);
        match page[0] {
            BRANCH => {
                let numbers = 8 + 16 * (count + 1);
                let key_ends = 8 + 24 * (count + 1);
                let keys = key_ends + key_ends_bytes;
                check_up_to(end_of_items(page, key_ends, keys, tree.key_bytes, count)?)?;
                let child = |index| self.reference(page, numbers + 8 * index, 8 + 16 * index, tree);
                (0..=count).map(child).collect()
            }
            LEAF => {
                let value_ends = 4 + key_ends_bytes;
                let keys = value_ends + value_ends_bytes;
                let values = end_of_items(page, 4, keys, tree.key_bytes, count)?;
                let end_of_values =
                    |count| end_of_items(page, value_ends, values, tree.value_bytes, count);
                check_up_to(end_of_values(count)?)?;
                let definitions = 0..if tree.is_catalog { count } else { 0 };
                let root = |index| self.root_of_tree(page.get(end_of_values(index)?..)?);
                Some(definitions.filter_map(root).collect())
            }
            _ => None,
        }
    }

    /// The reference to the root page in a B-tree's definition; `None` if the B-tree is empty.
    fn root_of_tree(&self, definition: &[u8]) -> Option<Reference> {
        let width = |at: usize| match array_at::<5>(definition, at)? {
            [0, ..] => Some(None),
            [_, width @ ..] => u8::try_from(u32::from_le_bytes(width)).ok().map(Some),
        };
        let tree = TreeKind { key_bytes: width(42)?, value_bytes: width(47)?, is_catalog: false };
        let has_root = definition[0] == PLAIN_TREE && definition[9] != 0;
        if !has_root {
            return None;
        }
        self.reference(definition, 10, 18, tree)
    }

    fn reference(
        &self,
        bytes: &[u8],
        number_at: usize,
        checksum_at: usize,
        tree: TreeKind,
    ) -> Option<Reference> {
        let offset = self.offset(Page::at(bytes, number_at)?)?;
        Some((offset, ExpectedPage { checksum: array_at(bytes, checksum_at)?, tree }))
    }

    /// Where a page begins in the file.
    pub(crate) fn offset(&self, page: Page) -> Option<u64> {
        const MASK: u64 = (1 << 20) - 1;
        let region = (page.0 >> 20) & MASK;
        let region_start = 1 + region * (self.region_header_pages + self.region_data_pages);
        let index = region_start + self.region_header_pages + ((page.0 << page.order()) & MASK);
        index.checked_mul(PAGE_BYTES as u64)
    }
}

fn last_commit(header: &[u8; HEADER_BYTES]) -> &[u8] {
    &header[if header[9] & SECOND_COMMIT_FLAG == 0 { 64 } else { 192 }..]
}

/// The size of the list of end offsets for `count` keys or values. Items of a fixed width need no such list.
const fn ends_bytes(width: Option<u8>, count: usize) -> usize {
    if width.is_some() { 0 } else { 4 * count }
}

/// The offset at which the first `count` keys or values end. Their list of end offsets is at `ends`, and the first item
/// is at `start`.
fn end_of_items(
    page: &[u8],
    ends: usize,
    start: usize,
    width: Option<u8>,
    count: usize,
) -> Option<usize> {
    match (width, count.checked_sub(1)) {
        (None, Some(last)) => u32::from_le_bytes(array_at(page, ends + 4 * last)?).try_into().ok(),
        _ => start.checked_add(usize::from(width.unwrap_or(0)) * count),
    }
}

fn array_at<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}
