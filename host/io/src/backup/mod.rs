//! Backups: the rows of the tables as one stream of bytes, for every system.
//!
//! ```text
//! file     "archipel backup\n" | a header frame | frames of rows | an end frame
//! frame    length u32 | the inverted length u32 | content | checksum u64
//! content  1 header   format u16 | system | created ms u64 | last entry | cluster time u64
//!          2 rows     for each, ascending: table u8 | key | value
//!          3 end
//! ```
//! A checksum is the XXH3 of the content, seeded with the previous checksum. So a missing, duplicated or reordered
//! frame is detected. A frame is verified before its rows are used, and neither the encoder nor the decoder holds more
//! than one frame.

mod decoder;
mod encoder;
mod table_rows;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use kernel::{
    ClusterTime, EntryId, FatalError, FormatVersion, ReadView, TableId, Tables, format::FORMATS,
    lineage::LINEAGE,
};

pub use decoder::{BackupDecoder, BackupError, Frame};
pub use encoder::BackupEncoder;
pub use table_rows::TableRows;

/// The first bytes of a backup.
pub const MAGIC: &[u8] = b"archipel backup\n";

const HEADER: u8 = 1;
const ROWS: u8 = 2;
const END: u8 = 3;

/// A row: its table, its key and its value.
pub type Row = (TableId, Bytes, Bytes);

/// What a backup says about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupHeader {
    /// The format that the cluster wrote.
    pub format: FormatVersion,
    /// The name of the system, as in data folders.
    pub system: String,
    /// When the backup began, in milliseconds since 1970.
    pub created_ms: u64,
    /// The last entry that the rows contain; zero if the system has no common log.
    pub applied: EntryId,
    /// The cluster time of that entry.
    pub cluster_time: ClusterTime,
}

impl BackupHeader {
    /// The header of a backup that begins now, of a system without a common log.
    #[must_use]
    pub fn new(system: &str, format: FormatVersion) -> Self {
        Self {
            format,
            system: system.to_owned(),
            created_ms: crate::wall_ms(),
            applied: EntryId::default(),
            cluster_time: ClusterTime::default(),
        }
    }

    /// The header of a backup of these tables that begins now.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn of_view(system: &str, view: &ReadView) -> Result<Self, FatalError> {
        let applied = view.meta().applied;
        let cluster_time = view.meta().cluster_time;
        Ok(Self { applied, cluster_time, ..Self::new(system, FormatVersion::of_group(view)?) })
    }
}

/// Writes a row of a backup into the tables of a new replica. Skips the rows about the old cluster: which formats its
/// members can read, and the lineage of its log.
pub fn restore_row(tables: &mut Tables, (table, key, value): &Row) {
    let is_member_format = *table == FORMATS && !key.is_empty();
    if !is_member_format && *table != LINEAGE {
        tables.insert(*table, key, value);
    }
}
