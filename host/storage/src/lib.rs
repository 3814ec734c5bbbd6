//! The tables on disk: one redb database for each generation.
//!
//! ```text
//! a generation     pairs: full key -> value           the main tree: the pairs of all tables, sorted
//!                  run N: full key -> value           newer pairs of one table, since format 12: runs/
//!                  meta:  0 -> TablesMeta             with the digest of the main tree
//!                         1 -> index u64, bytes u64   total size of keys and values at this entry; versions that
//!                                                     do not know this row leave an outdated index in it
//!                         2 -> Manifest               the list of the runs, if there are any
//! ```
//! A flush changes all of them in one transaction. redb saves its allocator state with each commit ("quick repair"), so
//! it need not scan the file when it is opened after a crash.
//!
//! A [`DatabaseFile`] provides the storage: a file on a host, a simulated file in the simulator. Both run the same
//! code.

mod catch_panics;
mod checked_file;
mod data_size;
mod database_file;
mod deletion_span;
mod journal;
mod key_filter;
mod leaf_index;
mod page_format;
mod pair_list;
mod preload;
mod read_transaction;
mod row_cache;
mod runs;
mod shrink;
mod tables_database;
mod verify;

pub use catch_panics::catches_panics;
pub use database_file::DatabaseFile;
pub use journal::{Journal, transaction_space};
pub use preload::{PreloadPosition, PreloadProgress};
pub use redb::{BackendError, DatabaseError, StorageBackend, backends::FileBackend};
pub use row_cache::{ProcessLimit, RowCache, RowCacheUsage};
pub use shrink::{PackPosition, ShrinkTrigger};
pub use tables_database::{BulkLoad, TablesDatabase};

#[cfg(test)]
mod tests;

use kernel::FatalError;
use redb::TableDefinition;

/// The type of keys and values, as redb names it.
type Slice = &'static [u8];

const PAIRS: TableDefinition<'_, Slice, Slice> = TableDefinition::new("pairs");
const META: TableDefinition<'_, u8, &[u8]> = TableDefinition::new("meta");
const META_KEY: u8 = 0;
const SIZE_KEY: u8 = 1;
const MANIFEST_KEY: u8 = 2;

/// True if the file was read but its content is invalid.
fn is_content_error(error: &std::io::Error) -> bool {
    matches!(error.kind(), std::io::ErrorKind::InvalidData | std::io::ErrorKind::UnexpectedEof)
}

/// redb's error message for a database in which an earlier operation has failed.
const EARLIER_ERROR: &str = "the tables: an earlier operation has failed";

/// Converts an error of redb: to [`FatalError::Corrupt`] if the data is invalid, otherwise to [`FatalError::Storage`].
pub fn fatal_error(error: impl Into<redb::Error>) -> FatalError {
    match error.into() {
        redb::Error::Corrupted(what) => FatalError::Corrupt(format!("the tables: {what}")),
        // The program itself defines these tables, each with one type, so only damage explains a mismatch.
        error @ (redb::Error::TableTypeMismatch { .. }
        | redb::Error::TableIsMultimap(_)
        | redb::Error::TableIsNotMultimap(_)
        | redb::Error::TableDoesNotExist(_)
        | redb::Error::TypeDefinitionChanged { .. }) => {
            FatalError::Corrupt(format!("the tables: {error}"))
        }
        redb::Error::UnorderedKey => {
            FatalError::Corrupt("the tables: the keys of a run are out of order".to_owned())
        }
        redb::Error::Io(error) if is_content_error(&error) => {
            FatalError::Corrupt(format!("the tables: {error}"))
        }
        redb::Error::PreviousIo => FatalError::Storage(EARLIER_ERROR.to_owned()),
        other => FatalError::Storage(format!("the tables: {other}")),
    }
}
