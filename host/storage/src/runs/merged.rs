//! [`for_each_version`]: a k-way merge of B-trees.

use std::{
    cmp::Ordering,
    collections::{BinaryHeap, binary_heap::PeekMut},
    ops::ControlFlow,
};

use kernel::{FatalError, tables::head_of};
use redb::{AccessGuard, Range};

use crate::{Slice, fatal_error};

/// A pair in one of the B-trees.
#[derive(Clone, Copy)]
pub(crate) struct Version<'a> {
    pub(crate) key: &'a [u8],
    pub(crate) value: &'a [u8],
    /// The position of its B-tree among the sources.
    pub(crate) source: usize,
    /// False if a newer source has the same key.
    pub(crate) is_newest: bool,
}

/// Visits the pairs of `sources`, which are listed newest first, in the order of their keys. Returns false if `visit`
/// has ended that early.
pub(crate) fn for_each_version(
    mut sources: Vec<Range<'_, Slice, Slice>>,
    mut visit: impl FnMut(Version<'_>) -> Result<ControlFlow<()>, FatalError>,
) -> Result<bool, FatalError> {
    let mut cursors = BinaryHeap::with_capacity(sources.len());
    for (source, range) in sources.iter_mut().enumerate() {
        if let Some((key, value)) = range.next().transpose().map_err(fatal_error)? {
            cursors.push(Box::new(Cursor::new(key, value, source)));
        }
    }
    let mut previous: Option<AccessGuard<'_, Slice>> = None;
    while let Some(mut cursor) = cursors.peek_mut() {
        let key = cursor.key.value();
        let value = cursor.value.value();
        let source = cursor.source;
        let is_newest = previous.as_ref().is_none_or(|previous| previous.value() != key);
        if visit(Version { key, value, source, is_newest })?.is_break() {
            return Ok(false);
        }
        previous = Some(match sources[source].next().transpose().map_err(fatal_error)? {
            Some((key, value)) => {
                std::mem::replace(&mut **cursor, Cursor::new(key, value, source)).key
            }
            None => PeekMut::pop(cursor).key,
        });
    }
    Ok(true)
}

/// The next pair of a source. The greatest cursor has the smallest key, and among equal keys the newest source.
struct Cursor<'a> {
    key: AccessGuard<'a, Slice>,
    value: AccessGuard<'a, Slice>,
    source: usize,
    /// The first bytes of the key, which decide most comparisons.
    key_head: u128,
}

impl<'a> Cursor<'a> {
    fn new(key: AccessGuard<'a, Slice>, value: AccessGuard<'a, Slice>, source: usize) -> Self {
        Self { key_head: head_of(key.value()), key, value, source }
    }
}

impl Ord for Cursor<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_key = || (other.key.value(), other.source).cmp(&(self.key.value(), self.source));
        other.key_head.cmp(&self.key_head).then_with(by_key)
    }
}

impl PartialOrd for Cursor<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Cursor<'_> {}
