//! Verifies a generation by reading all of it. Each read checks its own pages, but damage in data that nobody reads
//! should be found while the other nodes still have that data.

use std::ops::ControlFlow;

use kernel::{
    FatalError,
    tables::{pair_bytes, pair_hash},
};
use xxhash_rust::xxh3::xxh3_64;

use crate::{DatabaseFile, TablesDatabase, catch_panics::catch_panics, runs::for_each_version};

/// The number of pairs between two calls of `should_continue`.
const PAIRS_PER_CHECK: usize = 1024;

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Reads all pairs in one transaction and compares their digest with the stored one. Calls `should_continue`
    /// regularly, and returns false if that ended the check early. A complete check also fills the Bloom filters.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if the digest differs or a page is invalid, [`FatalError::Storage`] if a page cannot be
    /// read.
    pub fn verify(&self, should_continue: impl FnMut() -> bool) -> Result<bool, FatalError> {
        catch_panics(self.file(), || self.verify_digest(should_continue))
    }

    fn verify_digest(&self, mut should_continue: impl FnMut() -> bool) -> Result<bool, FatalError> {
        let (trees, grown) = {
            let grown = self.size.grown();
            (self.open_trees()?, *grown)
        };
        let mut digest = 0_u128;
        let mut bytes = 0;
        let mut count = 0;
        let is_complete = for_each_version(trees.ranges(&[], None)?, |pair| {
            if count % PAIRS_PER_CHECK == 0 && !should_continue() {
                return Ok(ControlFlow::Break(()));
            }
            count += 1;
            if let Some(run) = trees.runs.get(pair.source) {
                run.filter.keys.add(xxh3_64(pair.key));
            }
            if pair.is_newest {
                digest = digest.wrapping_add(pair_hash(pair.key, pair.value));
                self.filter.add(pair.key);
                bytes += pair_bytes(pair.key, pair.value);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if !is_complete {
            return Ok(false);
        }
        if digest != trees.meta.digest {
            return Err(self.digest_mismatch());
        }
        self.size.set(bytes.saturating_add_signed(-grown));
        self.filter.set_complete();
        trees.runs.iter().for_each(|run| run.filter.set_complete());
        Ok(true)
    }

    pub(crate) fn digest_mismatch(&self) -> FatalError {
        let what = format!("the data in {:?} is not what was written there", self.file());
        FatalError::Corrupt(what)
    }
}
