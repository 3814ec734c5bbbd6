//! Verifies a generation by reading all of it. redb checks its own checksums only when it opens a file that was not
//! closed cleanly, so a bit that flips later would go unnoticed.

use kernel::{
    FatalError,
    tables::{pair_bytes, pair_hash},
};
use redb::{ReadableDatabase, ReadableTable};

use crate::{
    DatabaseFile, PAIRS, TablesDatabase, catch_panics::catch_panics, fatal_error,
    tables_database::read_meta,
};

/// After how many pairs the caller is asked again whether to continue.
const PAIRS_PER_CHECK: usize = 1024;

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Reads all pairs in one transaction and compares their digest with the stored one. Calls `should_continue`
    /// regularly, and returns false if that ended the check early. A complete check also fills the filter of the keys.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if the digest differs or a page is invalid, [`FatalError::Storage`] if a page cannot be
    /// read.
    pub fn verify(&self, should_continue: impl FnMut() -> bool) -> Result<bool, FatalError> {
        catch_panics(self.file(), || self.verify_digest(should_continue))
    }

    fn verify_digest(&self, mut should_continue: impl FnMut() -> bool) -> Result<bool, FatalError> {
        let (transaction, grown) = {
            let grown = self.size.grown();
            (self.database.begin_read().map_err(fatal_error)?, *grown)
        };
        let meta = read_meta(&transaction, self.file())?;
        let pairs = transaction.open_table(PAIRS).map_err(fatal_error)?;
        let (mut digest, mut bytes) = (0_u128, 0);
        for (number, pair) in pairs.iter().map_err(fatal_error)?.enumerate() {
            if number % PAIRS_PER_CHECK == 0 && !should_continue() {
                return Ok(false);
            }
            let (key, value) = pair.map_err(fatal_error)?;
            digest = digest.wrapping_add(pair_hash(key.value(), value.value()));
            self.filter.add(key.value());
            bytes += pair_bytes(key.value(), value.value());
        }
        if digest == meta.digest {
            self.size.set(bytes.saturating_add_signed(-grown));
            self.filter.set_complete();
            return Ok(true);
        }
        Err(self.digest_mismatch())
    }

    pub(crate) fn digest_mismatch(&self) -> FatalError {
        let what = format!("the data in {:?} is not what was written there", self.file());
        FatalError::Corrupt(what)
    }
}
