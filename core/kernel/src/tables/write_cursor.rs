//! [`WriteCursor`]: finds the keys of a table that have changed between two read views.
//!
//! Two views share all unchanged parts of the recent writes. So the cost depends on the number of changes rather than
//! on the size of the table, and no extra data has to be stored.

use alloc::{
    sync::{Arc, Weak},
    vec::Vec,
};

use bytes::Bytes;

use super::{
    DurableView, ReadView, TableId,
    memtable::{MemTable, MemTableId},
    tree::Tree,
};

/// A position in the writes of one table.
#[derive(Debug)]
pub struct WriteCursor {
    table: TableId,
    last: Option<Position>,
}

#[derive(Debug)]
struct Position {
    writes: Tree,
    /// One of these two changes whenever a flush or a snapshot replaces the recent writes.
    storage: Weak<dyn DurableView>,
    frozen: Option<MemTableId>,
}

impl WriteCursor {
    /// A cursor that has seen no view yet.
    #[must_use]
    pub const fn new(table: TableId) -> Self {
        Self { table, last: None }
    }

    /// Moves to a later view. Returns every key whose value differs from the previous view, and possibly other keys
    /// written since. `None` if any key may have changed: on the first call, and when a flush has begun or ended.
    pub fn advance(&mut self, view: &ReadView) -> Option<Vec<Bytes>> {
        let last = self.last.take();
        let current = self.last.insert(Position {
            writes: view.active.tree(&[self.table.0]).cloned().unwrap_or_default(),
            storage: Arc::downgrade(&view.storage),
            frozen: view.frozen.as_ref().map(MemTable::id),
        });
        let last = last.filter(|last| {
            last.storage.ptr_eq(&current.storage) && last.frozen == current.frozen
        })?;
        let writes = current.writes.writes_since(&last.writes);
        Some(writes.iter().map(|write| write.shared_key().slice(1..)).collect())
    }
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeMap, format, sync::Arc, vec::Vec};

    use bytes::Bytes;

    use super::{DurableView, TableId, WriteCursor};
    use crate::{FatalError, Rng, Tables, TablesMeta};

    const TABLE: TableId = TableId(16);

    #[derive(Debug)]
    struct Empty;

    impl DurableView for Empty {
        fn get(&self, _: &[u8]) -> Result<Option<Bytes>, FatalError> {
            Ok(None)
        }

        fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
            Ok(Vec::new())
        }
    }

    #[test]
    fn a_cursor_finds_exactly_the_keys_that_have_changed() {
        let mut tables = Tables::new(Arc::new(Empty), TablesMeta::default());
        let mut rng = Rng::new(1);
        let mut cursor = WriteCursor::new(TABLE);
        assert_eq!(cursor.advance(&tables.read_view()), None);
        for round in 0..1000_u32 {
            let count = rng.below(20);
            let writes: BTreeMap<Bytes, bool> = (0..count)
                .map(|_| (format!("key/{}", rng.below(5000)).into(), rng.ratio(1, 4)))
                .collect();
            let mut changed = Vec::new();
            for (key, is_deletion) in writes {
                tables.put(TableId(17), &key, b"of another table").unwrap();
                if !is_deletion {
                    tables.put(TABLE, &key, &round.to_le_bytes()).unwrap();
                } else if !tables.delete(TABLE, &key).unwrap() {
                    continue;
                }
                changed.push(key);
            }
            assert_eq!(cursor.advance(&tables.read_view()), Some(changed));
        }
    }

    #[test]
    fn a_flush_that_is_canceled_and_begun_again_hides_no_write() {
        let mut tables = Tables::new(Arc::new(Empty), TablesMeta::default());
        let mut cursor = WriteCursor::new(TABLE);
        tables.start_flush();
        cursor.advance(&tables.read_view());
        tables.put(TABLE, b"key", b"").unwrap();
        tables.cancel_flush();
        tables.start_flush();
        assert_eq!(cursor.advance(&tables.read_view()), None);
    }

    #[test]
    fn a_flush_hides_no_write() {
        let mut tables = Tables::new(Arc::new(Empty), TablesMeta::default());
        let mut often = WriteCursor::new(TABLE);
        let mut seldom = WriteCursor::new(TABLE);
        often.advance(&tables.read_view());
        seldom.advance(&tables.read_view());
        tables.put(TABLE, b"key", b"").unwrap();
        tables.start_flush();
        assert_eq!(often.advance(&tables.read_view()), None);
        tables.finish_flush(Arc::new(Empty));
        assert_eq!(seldom.advance(&tables.read_view()), None);
        assert_eq!(seldom.advance(&tables.read_view()), Some(Vec::new()));
    }
}
