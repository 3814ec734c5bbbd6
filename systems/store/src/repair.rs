//! Repairs sorted sets that were damaged before format 6.
//!
//! Once the group writes format 6, ticks go through all keys, a limited number at a time. The two trees of each sorted
//! set are compared, and the score tree is rebuilt if they differ. The progress is part of the metadata, so it survives
//! restarts and snapshots.

use kernel::{FatalError, FormatVersion, ReadView};

use crate::{
    commands::CommandSpec,
    keyspace::Keyspace,
    metadata::{DATABASES, StoreMetadata},
    tables::StoreTables,
    value::Value,
};

const REPAIRS_SORTED_SETS: FormatVersion = FormatVersion(6);

/// The progress value that means that all databases are checked.
const ALL: (u8, u64) = (DATABASES, 0);

impl StoreTables<'_> {
    /// True while some sorted sets have not been checked.
    fn is_repairing(&self) -> bool {
        self.metadata.repair_progress != ALL && self.writes_format(REPAIRS_SORTED_SETS)
    }

    /// True if no sorted set can be damaged any more.
    pub(crate) fn has_repaired_all(&self) -> bool {
        self.metadata.repair_progress == ALL
    }
}

/// True if some keys have not been checked, and the group writes format 6 or later.
pub(crate) fn is_pending(view: &ReadView, metadata: &StoreMetadata) -> Result<bool, FatalError> {
    let has_keys = metadata.keys.iter().any(|count| *count > 0);
    Ok(metadata.repair_progress != ALL
        && has_keys
        && FormatVersion::of_group(view)? >= REPAIRS_SORTED_SETS)
}

/// Checks the sorted sets among the next `keys_max` keys. A store without keys is finished at once.
pub(crate) fn continue_repair(
    keyspace: &mut Keyspace<'_>,
    keys_max: usize,
) -> Result<(), FatalError> {
    if !keyspace.tables.is_repairing() {
        return Ok(());
    }
    let original_database = keyspace.database;
    let mut keys_left = keys_max;
    while keyspace.tables.metadata.repair_progress != ALL {
        let (database, position) = keyspace.tables.metadata.repair_progress;
        keyspace.database = database;
        let next = if keyspace.len() == 0 {
            None
        } else if keys_left == 0 {
            break;
        } else {
            let (keys, next) = keyspace.keys_from(position, keys_left)?;
            keys_left = keys_left.saturating_sub(keys.len().max(1));
            for (key, stored) in keys {
                if let Value::SortedSet(set) = &stored.value
                    && !set.is_intact(&keyspace.tables)?
                {
                    repair(keyspace, &key)?;
                }
            }
            next
        };
        keyspace.tables.metadata.repair_progress =
            next.map_or((database + 1, 0), |next| (database, next));
    }
    keyspace.database = original_database;
    Ok(())
}

/// Repairs a value that is moved to another key, because that key may have been checked already.
pub(crate) fn ensure_intact(
    tables: &mut StoreTables<'_>,
    mut value: Value,
) -> Result<Value, FatalError> {
    if let Value::SortedSet(set) = &mut value
        && tables.is_repairing()
        && !set.is_intact(tables)?
    {
        set.rebuild_order(tables)?;
    }
    Ok(value)
}

/// Repairs the keys of a command that has found a damaged tree.
pub(crate) fn repair_keys(
    keyspace: &mut Keyspace<'_>,
    spec: &CommandSpec,
    args: &[bytes::Bytes],
) -> Result<(), FatalError> {
    spec.keys_in(args).into_iter().try_for_each(|key| repair(keyspace, key))
}

/// Rebuilds the score tree. This counts as a change for `WATCH` and client-side caches.
fn repair(keyspace: &mut Keyspace<'_>, key: &[u8]) -> Result<(), FatalError> {
    let Some(mut stored) = keyspace.find(key)? else {
        return Ok(());
    };
    let previous = stored.previous();
    if let Value::SortedSet(sorted) = &mut stored.value {
        sorted.rebuild_order(&mut keyspace.tables)?;
        keyspace.update(key, previous, stored.value)?;
    }
    Ok(())
}
