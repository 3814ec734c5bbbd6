//! [`CheckedTables`]: the disk with the tables of one computer, with checks that transactions are atomic and durable.

use alloc::{boxed::Box, collections::BTreeMap, format, sync::Arc, vec, vec::Vec};

use bytes::Bytes;
use kernel::{
    ClusterTime, DurableView, EntryId, FatalError, Generation, Membership, Rng, SnapshotMeta,
    Tables, TablesMeta,
    tables::{Flush, pair_hash},
};

use crate::tables_disk::{InterruptedWork, TablesDisk};

/// A key that sorts after all other keys, because no table uses this id.
const END: &[u8] = &[255];

/// All generations of the tables of one computer.
///
/// A transaction is durable as a whole or not at all. So at startup, a generation's metadata must come from the last
/// transaction, or from a transaction that a crash or a failure interrupted. The digest in the metadata must match the
/// stored pairs.
#[derive(Debug)]
pub(crate) struct CheckedTables {
    disk: Box<dyn TablesDisk>,
    /// The metadata that each generation may have at the next start.
    possible_metas: BTreeMap<Generation, Vec<TablesMeta>>,
}

impl CheckedTables {
    /// The tables of a new computer: generation 0, empty.
    pub(crate) fn new(mut disk: Box<dyn TablesDisk>, membership: Membership) -> Self {
        let first = Generation(0);
        let meta = TablesMeta {
            applied: EntryId::default(),
            cluster_time: ClusterTime::default(),
            membership: Arc::new(membership),
            digest: 0,
        };
        disk.create(first, &meta);
        Self { disk, possible_metas: BTreeMap::from([(first, vec![meta])]) }
    }

    /// Opens the tables of a generation after a start, and drops the other generations.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if the tables are missing or differ from what was written.
    pub(crate) fn open(&mut self, generation: Generation) -> Result<Tables, FatalError> {
        let missing = || FatalError::Corrupt(format!("{generation:?} of the tables is missing"));
        let meta = self.disk.open(generation)?.ok_or_else(missing)?;
        let possible_metas = self.possible_metas.get(&generation);
        if !possible_metas.is_some_and(|metas| metas.contains(&meta)) {
            let text = format!(
                "{generation:?} has the metadata {meta:?}, which were never written: {possible_metas:?}"
            );
            return Err(FatalError::Corrupt(text));
        }
        let storage = self.disk.read_view(generation)?.ok_or_else(missing)?;
        let pairs = storage.scan(&[], END, usize::MAX)?;
        let sum =
            |sum: u128, (key, value): &(Bytes, Bytes)| sum.wrapping_add(pair_hash(key, value));
        let digest = pairs.iter().fold(0, sum);
        if digest != meta.digest {
            let text = format!(
                "{generation:?} has the metadata {meta:?}, but the digest of its pairs is {digest}"
            );
            return Err(FatalError::Corrupt(text));
        }
        self.possible_metas = BTreeMap::from([(generation, vec![meta.clone()])]);
        Ok(Tables::new(storage, meta))
    }

    /// A view of the current state of a generation. `None` if there is none.
    ///
    /// # Errors
    /// The error of the disk, as for all functions that follow.
    pub(crate) fn read_view(
        &self,
        generation: Generation,
    ) -> Result<Option<Arc<dyn DurableView>>, FatalError> {
        self.disk.read_view(generation)
    }

    /// Writes a flush in one transaction.
    pub(crate) fn flush(
        &mut self,
        generation: Generation,
        flush: &Flush,
    ) -> Result<(), FatalError> {
        self.begin_transaction(generation, &flush.meta);
        self.disk.flush(generation, flush)?;
        self.commit_transaction(generation);
        Ok(())
    }

    /// Begins a new generation, and drops unfinished ones.
    pub(crate) fn begin(&mut self, generation: Generation) -> Result<(), FatalError> {
        self.possible_metas.remove(&generation);
        self.disk.begin(generation)
    }

    /// Adds pairs to the new generation.
    pub(crate) fn store(
        &mut self,
        generation: Generation,
        pairs: Vec<(Bytes, Bytes)>,
    ) -> Result<(), FatalError> {
        self.disk.store(generation, pairs)
    }

    /// Makes the new generation durable.
    pub(crate) fn finish(
        &mut self,
        generation: Generation,
        meta: &SnapshotMeta,
    ) -> Result<(), FatalError> {
        let meta = tables_meta(meta);
        self.disk.finish(generation, &meta)?;
        self.possible_metas.insert(generation, vec![meta]);
        Ok(())
    }

    /// Drops the generations before this one.
    pub(crate) fn drop_before(&mut self, generation: Generation) {
        self.disk.drop_before(generation);
    }

    /// Drops unfinished generations.
    pub(crate) fn drop_unfinished(&mut self) {
        self.disk.drop_unfinished();
    }

    /// Ends the process during the `interrupted` work.
    pub(crate) fn crash(&mut self, interrupted: &InterruptedWork<'_>, rng: &mut Rng) {
        if let Some((generation, flush)) = interrupted.flush {
            self.begin_transaction(generation, &flush.meta);
        }
        self.disk.crash(interrupted, rng);
    }

    /// True for a storage engine over simulated files.
    pub(crate) fn is_storage_engine(&self) -> bool {
        self.disk.is_storage_engine()
    }

    /// Makes one of the next operations fail. False if the disk does not support injected failures.
    pub(crate) fn inject_failure(&mut self, rng: &mut Rng) -> bool {
        self.disk.inject_failure(rng)
    }

    /// Ends all failures.
    pub(crate) fn heal(&mut self) {
        self.disk.heal();
    }

    /// True if the last error was injected.
    pub(crate) fn take_injected_failure(&mut self) -> bool {
        self.disk.take_injected_failure()
    }

    /// Adds the metadata of a new transaction to `possible_metas`.
    fn begin_transaction(&mut self, generation: Generation, meta: &TablesMeta) {
        if let Some(metas) = self.possible_metas.get_mut(&generation) {
            metas.push(meta.clone());
        }
    }

    /// Leaves only the metadata of the last transaction in `possible_metas`.
    fn commit_transaction(&mut self, generation: Generation) {
        if let Some(metas) = self.possible_metas.get_mut(&generation) {
            metas.drain(..metas.len() - 1);
        }
    }
}

/// The metadata of tables that were installed from a snapshot.
pub(crate) fn tables_meta(meta: &SnapshotMeta) -> TablesMeta {
    TablesMeta {
        applied: meta.last,
        cluster_time: meta.cluster_time,
        membership: Arc::new(meta.membership.clone()),
        digest: meta.digest,
    }
}
