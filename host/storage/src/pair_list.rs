//! [`PairList`]: buffers pairs in memory, so that they can be written to a B-tree as full pages.

use std::ops::Bound;

use kernel::FatalError;
use redb::Table;

use crate::{Slice, fatal_error};

/// Pairs in the order of their keys, in one allocation.
#[derive(Default)]
pub(crate) struct PairList {
    bytes: Vec<u8>,
    /// The lengths of each key and its value.
    lengths: Vec<(usize, usize)>,
}

impl PairList {
    pub(crate) fn push(&mut self, key: &[u8], value: &[u8]) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value);
        self.lengths.push((key.len(), value.len()));
    }

    pub(crate) const fn len(&self) -> usize {
        self.lengths.len()
    }

    /// The size of all keys and values.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Replaces the contents of a key range of a B-tree with these pairs, which must lie in that range.
    pub(crate) fn replace(
        &self,
        tree: &mut Table<'_, Slice, Slice>,
        range: (Bound<&[u8]>, Bound<&[u8]>),
    ) -> Result<(), FatalError> {
        tree.retain_in::<&[u8], _>(range, |_, _| false).map_err(fatal_error)?;
        let mut gap = tree.lower_bound_mut(range.0).map_err(fatal_error)?;
        let mut rest = &self.bytes[..];
        for (key_bytes, value_bytes) in &self.lengths {
            let pair;
            (pair, rest) = rest.split_at(key_bytes + value_bytes);
            let (key, value) = pair.split_at(*key_bytes);
            gap.insert_before(key, value).map_err(fatal_error)?;
        }
        gap.close().map_err(fatal_error)
    }
}
