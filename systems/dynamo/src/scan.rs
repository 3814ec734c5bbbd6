//! [`Scan`]: reads the keys with a prefix in the order of the ring, a page at a time.
//!
//! ```text
//!   cursor   partition u8, leaf u8, key      any beginning of this, followed by anything
//! ```
//! The tables are sorted by the hashes of the keys, not by their names. So a scan reads all rows, and returns those
//! with the prefix. All nodes have the same order, so any of them can continue at a cursor.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, Reader, Wire, Writer,
    tables::{ReadTables, prefix_end, successor},
};

use crate::{
    command::{put_pairs, take_pairs},
    key::{Key, Partition},
    object::Object,
    store::{self, Row},
};

/// The objects of a page take at most this many bytes, unless there is only one.
const PAGE_BYTES_MAX: usize = 256 << 10;

/// Once a page has read this many bytes, it ends with the current leaf, so that a rare prefix does not block the
/// tables.
const READ_BYTES_MAX: usize = 1 << 20;

/// How many rows are read at a time.
const ROWS_AT_ONCE: usize = 16;

/// A position among all keys. The default is before the first key.
///
/// A cursor returned by a scan contains either no key or a key with the scan's prefix, so it reveals no other names.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor(pub Bytes);

/// A request for the next keys with a prefix, within one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// The prefix of the key names.
    pub prefix: Bytes,
    /// Where the page begins.
    pub from: Cursor,
}

/// All objects with a prefix between two cursors.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The objects, in ring order. A page may be empty even though more objects follow.
    pub objects: Vec<(Key, Object)>,
    /// Where the next page begins. `None` after the last partition.
    pub next: Option<Cursor>,
}

impl Cursor {
    /// The position before this key.
    #[must_use]
    pub fn before(key: &Key) -> Self {
        Self(store::place_of(key).2)
    }

    /// The partition in which a scan continues.
    #[must_use]
    pub fn partition(&self) -> Partition {
        Partition(self.0.first().copied().unwrap_or_default())
    }
}

impl Scan {
    /// Reads the page from the tables of one node, tombstones included.
    pub(crate) fn read(&self, view: &impl ReadTables) -> Result<Page, FatalError> {
        let to = prefix_end(&[self.from.partition().0]);
        let mut from = self.from.0.clone();
        let mut objects = Vec::new();
        let mut page_bytes = 0;
        let mut read_bytes = 0;
        loop {
            let rows = view.scan(store::OBJECTS, &from, to.as_deref(), ROWS_AT_ONCE)?;
            if rows.is_empty() {
                return Ok(Page { objects, next: to.map(|to| Cursor(to.into())) });
            }
            for (place, row) in rows {
                let key = store::key_at(&place)?;
                let bytes = place.len() + row.len();
                let leaf = place.slice(..2);
                if read_bytes >= READ_BYTES_MAX && !from.starts_with(&leaf) {
                    return Ok(Page { objects, next: Some(Cursor(leaf)) });
                }
                if key.name.starts_with(&self.prefix) {
                    if !objects.is_empty() && page_bytes + bytes > PAGE_BYTES_MAX {
                        return Ok(Page { objects, next: Some(Cursor(place)) });
                    }
                    page_bytes += bytes;
                    objects.push((key, Row::read(row)?.object));
                }
                read_bytes += bytes;
                from = successor(&place);
            }
        }
    }
}

impl Page {
    /// Joins the pages that several replicas have read for one scan. The result ends where the shortest one does:
    /// beyond that, a replica may have a newer version or a tombstone that it has not sent.
    pub(crate) fn join(pages: impl IntoIterator<Item = Self>) -> Self {
        let mut joined = BTreeMap::new();
        let mut next = None::<Cursor>;
        for page in pages {
            next = next.into_iter().chain(page.next).min();
            for (key, object) in page.objects {
                joined
                    .entry(Cursor::before(&key))
                    .and_modify(|(_, known): &mut (Key, Object)| known.join(&object))
                    .or_insert((key, object));
            }
        }
        joined.retain(|at, _| next.as_ref().is_none_or(|next| at < next));
        Self { objects: joined.into_values().collect(), next }
    }
}

impl Wire for Cursor {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_bytes()?))
    }
}

impl Wire for Scan {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.prefix);
        self.from.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { prefix: reader.take_bytes()?, from: Cursor::decode(reader)? })
    }
}

impl Wire for Page {
    fn encode(&self, writer: &mut Writer) {
        put_pairs(&self.objects, writer, Object::encode);
        writer.put_option(self.next.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { objects: take_pairs(reader, Object::decode)?, next: reader.take_option()? })
    }
}
