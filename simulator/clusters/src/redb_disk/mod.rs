//! [`RedbDisk`]: the storage engine of real hosts, over simulated files.
//!
//! A crash can happen at any time: between two writes of a transaction, before or during its flushes, and while the
//! file is opened after another crash. The simulated file then keeps, drops or tears the sectors that were not flushed.

mod row_memory;
mod simulated_file;

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use engine::{InterruptedWork, TablesDisk};
use kernel::{Bytes, DurableView, FatalError, Generation, Rng, TablesMeta, tables::Flush};
use storage::{BulkLoad, TablesDatabase};

use row_memory::RowMemory;
use simulated_file::{Device, Failure, Operation, SimulatedFile, lock};

/// The assumed number of file changes in a transaction, until one has been counted.
const CHANGES_ESTIMATE: u64 = 12;

/// The generations of the tables of one computer. Each is a database in a simulated file.
#[derive(Debug)]
pub struct RedbDisk {
    cache_bytes: usize,
    row_memory: RowMemory,
    device: Arc<Mutex<Device>>,
    /// The files, which survive a crash.
    files: BTreeMap<Generation, SimulatedFile>,
    /// The databases that the running process has open.
    open: BTreeMap<Generation, Arc<TablesDatabase<SimulatedFile>>>,
    /// The generation that is being written from a snapshot.
    bulk_load: Option<(Generation, BulkLoad<SimulatedFile>)>,
    /// The number of file changes in the last transaction.
    changes: u64,
}

impl RedbDisk {
    /// An empty disk. The engine caches `cache_bytes` of pages in memory. The sizes of its row cache are drawn from
    /// `seed`.
    #[must_use]
    pub fn new(cache_bytes: usize, seed: u64) -> Self {
        Self {
            cache_bytes,
            row_memory: RowMemory::new(seed),
            device: Arc::default(),
            files: BTreeMap::new(),
            open: BTreeMap::new(),
            bulk_load: None,
            changes: CHANGES_ESTIMATE,
        }
    }

    fn create_database(
        &mut self,
        generation: Generation,
        meta: &TablesMeta,
    ) -> Result<(), FatalError> {
        let file = SimulatedFile::new(&self.device);
        let database = TablesDatabase::create(file.clone(), self.cache_bytes, meta)?;
        self.row_memory.assign(&database);
        self.files.insert(generation, file);
        self.open.insert(generation, database);
        Ok(())
    }

    fn remove(&mut self, generation: Generation) {
        self.open.remove(&generation);
        self.files.remove(&generation);
    }

    /// Draws after how many changes a transaction is interrupted. Half of the draws are near its end, where the commit
    /// happens.
    fn draw_interruption(&self, rng: &mut Rng) -> u64 {
        let min = if rng.ratio(1, 2) { 0 } else { self.changes.saturating_sub(5) };
        rng.between(min, self.changes + 1)
    }

    fn interrupt(&mut self, interrupted: &InterruptedWork<'_>, rng: &mut Rng) {
        if let Some(generation) = interrupted.open
            && let Some(file) = self.files.get(&generation)
        {
            file.end_process_after(rng.below(8));
            if let Ok(database) = TablesDatabase::open(file.clone(), self.cache_bytes) {
                self.open.insert(generation, database);
            }
        }
        if let Some((generation, flush)) = interrupted.flush
            && let Some(database) = self.open.get(&generation)
        {
            database.file().end_process_after(self.draw_interruption(rng));
            // The result does not matter, because the process has crashed.
            let _ = database.commit(flush);
        }
        if let Some((generation, meta)) = &interrupted.finish
            && let Some((filled_generation, bulk_load)) = self.bulk_load.take()
        {
            assert_eq!(filled_generation, *generation, "only the last generation can be finished");
            // How much remains to be written depends on the cache.
            let changes_max = 1 << rng.between(1, 8);
            self.files[generation].end_process_after(rng.between(0, changes_max));
            let _ = bulk_load.commit(meta);
        }
    }
}

impl TablesDisk for RedbDisk {
    fn create(&mut self, generation: Generation, meta: &TablesMeta) {
        self.create_database(generation, meta).expect("nothing fails before the run begins");
        // Nothing is open before the first start.
        self.open.clear();
    }

    fn open(&mut self, generation: Generation) -> Result<Option<TablesMeta>, FatalError> {
        assert!(self.open.is_empty(), "a process opens its tables once");
        self.files.retain(|number, _| *number == generation);
        let Some(file) = self.files.get(&generation) else {
            return Ok(None);
        };
        let database = TablesDatabase::open(file.clone(), self.cache_bytes)?;
        self.row_memory.assign(&database);
        let meta = database.meta()?;
        self.open.insert(generation, database);
        Ok(Some(meta))
    }

    fn read_view(
        &self,
        generation: Generation,
    ) -> Result<Option<Arc<dyn DurableView>>, FatalError> {
        self.open.get(&generation).map(TablesDatabase::begin_read).transpose()
    }

    fn flush(&mut self, generation: Generation, flush: &Flush) -> Result<(), FatalError> {
        let Some(database) = self.open.get(&generation) else {
            return Ok(());
        };
        self.row_memory.vary(database)?;
        let changes_before = database.file().changes();
        database.commit(flush)?;
        self.changes = database.file().changes() - changes_before;
        Ok(())
    }

    fn begin(&mut self, generation: Generation) -> Result<(), FatalError> {
        self.drop_unfinished();
        self.remove(generation);
        self.create_database(generation, &TablesMeta::default())?;
        self.bulk_load = Some((generation, self.open[&generation].begin_bulk_load()?));
        Ok(())
    }

    fn store(
        &mut self,
        generation: Generation,
        pairs: Vec<(Bytes, Bytes)>,
    ) -> Result<(), FatalError> {
        let (open_generation, bulk_load) = self.bulk_load.as_ref().expect("a generation was begun");
        assert_eq!(*open_generation, generation, "pairs are stored in the last generation");
        bulk_load.store(&pairs)
    }

    fn finish(&mut self, generation: Generation, meta: &TablesMeta) -> Result<(), FatalError> {
        let (open_generation, bulk_load) = self.bulk_load.take().expect("a generation was begun");
        assert_eq!(open_generation, generation, "only the last generation can be finished");
        let result = bulk_load.commit(meta);
        if result.is_err() {
            self.remove(generation);
        }
        result
    }

    fn drop_unfinished(&mut self) {
        if let Some((generation, bulk_load)) = self.bulk_load.take() {
            drop(bulk_load);
            self.remove(generation);
        }
    }

    fn drop_before(&mut self, generation: Generation) {
        // Readers keep the databases that they still use.
        self.open.retain(|number, _| *number >= generation);
        self.files.retain(|number, _| *number >= generation);
    }

    fn crash(&mut self, interrupted: &InterruptedWork<'_>, rng: &mut Rng) {
        let planned_failure = lock(&self.device).take_planned_failure();
        self.interrupt(interrupted, rng);
        lock(&self.device).end_process();
        self.bulk_load = None;
        self.open.clear();
        for file in self.files.values() {
            file.crash(rng);
        }
        lock(&self.device).plan_failure(planned_failure);
    }

    fn is_storage_engine(&self) -> bool {
        true
    }

    fn inject_failure(&mut self, rng: &mut Rng) -> bool {
        let failures = [(Operation::Read, 4), (Operation::Write, 20), (Operation::Flush, 3)];
        let (kind, operations_max) = *rng.pick(&failures).expect("some failures");
        lock(&self.device)
            .plan_failure(Some(Failure { kind, after: rng.between(0, operations_max) }));
        true
    }

    fn heal(&mut self) {
        lock(&self.device).plan_failure(None);
    }

    fn take_injected_failure(&mut self) -> bool {
        lock(&self.device).take_failure()
    }
}
