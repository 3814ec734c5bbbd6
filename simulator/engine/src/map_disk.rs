//! [`MapDisk`]: tables in memory, with generations that are ordered maps.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use bytes::Bytes;
use kernel::{DurableView, FatalError, Generation, Rng, TablesMeta, tables::Flush};

use crate::{
    cow_map::CowMap,
    tables_disk::{InterruptedWork, TablesDisk},
};

/// All generations of one computer's tables.
#[derive(Clone, Debug, Default)]
pub struct MapDisk {
    generations: BTreeMap<Generation, Stored>,
}

#[derive(Clone, Debug, Default)]
struct Stored {
    pairs: CowMap,
    /// `None` until the generation is complete and durable.
    meta: Option<TablesMeta>,
}

impl TablesDisk for MapDisk {
    fn create(&mut self, generation: Generation, meta: &TablesMeta) {
        let stored = Stored { meta: Some(meta.clone()), ..Stored::default() };
        self.generations.insert(generation, stored);
    }

    fn open(&mut self, generation: Generation) -> Result<Option<TablesMeta>, FatalError> {
        self.generations.retain(|number, _| *number == generation);
        Ok(self.generations.get(&generation).and_then(|stored| stored.meta.clone()))
    }

    fn read_view(
        &self,
        generation: Generation,
    ) -> Result<Option<Arc<dyn DurableView>>, FatalError> {
        Ok(self.generations.get(&generation).map(|stored| {
            let pairs: Arc<dyn DurableView> = Arc::new(stored.pairs.clone());
            pairs
        }))
    }

    fn flush(&mut self, generation: Generation, flush: &Flush) -> Result<(), FatalError> {
        let Some(stored) = self.generations.get_mut(&generation) else {
            return Ok(());
        };
        for write in flush.changes.iter() {
            match write.shared_value() {
                Some(value) => stored.pairs.insert(write.shared_key(), value),
                None => stored.pairs.remove(write.key()),
            }
        }
        stored.meta = Some(flush.meta.clone());
        Ok(())
    }

    fn begin(&mut self, generation: Generation) -> Result<(), FatalError> {
        self.drop_unfinished();
        self.generations.insert(generation, Stored::default());
        Ok(())
    }

    fn store(
        &mut self,
        generation: Generation,
        pairs: Vec<(Bytes, Bytes)>,
    ) -> Result<(), FatalError> {
        let stored = self.generations.get_mut(&generation).expect("the generation was begun");
        for (key, value) in pairs {
            stored.pairs.insert(key, value);
        }
        Ok(())
    }

    fn finish(&mut self, generation: Generation, meta: &TablesMeta) -> Result<(), FatalError> {
        if let Some(stored) = self.generations.get_mut(&generation) {
            stored.meta = Some(meta.clone());
        }
        Ok(())
    }

    fn drop_unfinished(&mut self) {
        self.generations.retain(|_, stored| stored.meta.is_some());
    }

    fn drop_before(&mut self, generation: Generation) {
        self.generations.retain(|number, _| *number >= generation);
    }

    fn crash(&mut self, interrupted: &InterruptedWork<'_>, rng: &mut Rng) {
        if let Some((generation, flush)) = interrupted.flush
            && rng.ratio(1, 2)
        {
            self.flush(generation, flush).expect("a map does not fail");
        }
        if let Some((generation, meta)) = &interrupted.finish
            && rng.ratio(1, 2)
        {
            self.finish(*generation, meta).expect("a map does not fail");
        }
        self.drop_unfinished();
    }
}
