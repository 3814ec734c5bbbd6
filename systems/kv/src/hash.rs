//! The hash by which etcd compares the stores of a cluster's members (`HashKV`). After the same operations, etcd and
//! this store have the same hash.
//!
//! The hash is the CRC-32C of the bucket name `key` and, for each change in order, of its revision key and of the
//! message that etcd stores under it. Compacted changes are left out.

use kernel::{FatalError, ReadView, checksum::Crc32c};

use crate::{
    export::{ExportedChange, each_change_up_to},
    failure::Failure,
    protobuf, store,
};

/// A hash and the revisions that it belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreHash {
    /// CRC-32C.
    pub hash: u32,
    /// The last revision that the hash covers.
    pub revision: u64,
    /// The current revision of the store.
    pub current_revision: u64,
    /// The revision of the last compaction; `None` if there was none.
    pub compact_revision: Option<u64>,
}

/// The hash up to `revision`, or up to the current revision if that is 0.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn hash(view: &ReadView, revision: u64) -> Result<Result<StoreHash, Failure>, FatalError> {
    let current_revision = store::revision(view)?;
    let compacted = store::compact_revision(view)?;
    if revision > 0 && compacted.is_some_and(|compacted| revision <= compacted) {
        return Ok(Err(Failure::Compacted));
    }
    if revision > current_revision {
        return Ok(Err(Failure::FutureRevision));
    }
    let revision = if revision == 0 { current_revision } else { revision };
    let mut sum = Crc32c::default();
    sum.take(b"key");
    each_change_up_to(view, revision, revision, |change| {
        add_change(change, &mut sum);
        Ok::<_, FatalError>(())
    })?;
    Ok(Ok(StoreHash { hash: sum.end(), revision, current_revision, compact_revision: compacted }))
}

fn add_change(change: ExportedChange, sum: &mut Crc32c) {
    let ExportedChange { revision, sub_revision, item } = change;
    sum.take(&protobuf::revision_key(revision, sub_revision, item.is_err()));
    match item {
        Ok(item) => sum.take(&protobuf::key_value(&item)),
        Err(key) => sum.take(&protobuf::tombstone(&key)),
    }
}
