//! [`Overhead`]: the rows that are not user data. They do not count towards `maxmemory`, so they never cause an
//! eviction. Each kind has a limit of its own, and ticks delete the temporary ones. See `docs/deploy/overhead.md`.
//!
//! ```text
//! METADATA "overhead"    bytes u64 of each kind | { bytes u64 | oldest use u64 } of each class of scripts
//!                        | invalidations expire at u64 | reports are checked at (0, or 1 and u64)
//!                        | checked sessions u64
//! ```
//! The first entry of format 15 writes this row. Until then all rows count towards `maxmemory`.

use kernel::{
    ClusterTime, DecodeError, FatalError, FormatVersion, ReadView, Reader, TableId, Wire, Writer,
    tables::{ReadTables, each_row},
};

use crate::{
    broadcast_log::{self, BroadcastLog},
    chunks::CHUNKS_BYTES_MAX,
    import::{self, Import},
    keyspace::Keyspace,
    memory_meter::CEILINGS,
    node_reports,
    stored_scripts::{self, ClassUsage, ScriptClass},
    tables::{
        CHUNKS, INVALIDATIONS, METADATA, NODE_REPORTS, REMOVALS, SCRIPT_USES, SCRIPTS, StoreTables,
        TIMERS,
    },
    timers::CHUNK_EXPIRY,
};

/// From this format on, the overhead is counted apart from the data, and messages are not stored.
pub(crate) const SEPARATES_OVERHEAD: FormatVersion = FormatVersion(15);

const ROW: &[u8] = b"overhead";

/// What a row of overhead is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OverheadKind {
    Invalidations = 0,
    Removals = 1,
    Reports = 2,
    Import = 3,
    Chunks = 4,
    Scripts = 5,
}

/// The size of the rows of each [`OverheadKind`], in bytes.
type BytesByKind = [u64; 6];

/// All rows of overhead, by their table and the prefix of their keys.
const ROWS: [(TableId, &[u8], OverheadKind); 9] = [
    (INVALIDATIONS, &[], OverheadKind::Invalidations),
    (REMOVALS, &[], OverheadKind::Removals),
    (NODE_REPORTS, &[], OverheadKind::Reports),
    (METADATA, CEILINGS.key, OverheadKind::Reports),
    (METADATA, import::ROW, OverheadKind::Import),
    (CHUNKS, &[], OverheadKind::Chunks),
    (TIMERS, &[CHUNK_EXPIRY], OverheadKind::Chunks),
    (SCRIPTS, &[], OverheadKind::Scripts),
    (SCRIPT_USES, &[], OverheadKind::Scripts),
];

/// The size of the overhead, and when its temporary rows are deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Overhead {
    pub(crate) bytes: BytesByKind,
    /// The usage of each [`ScriptClass`].
    pub(crate) scripts: [ClassUsage; 2],
    /// When the latest invalidation expires.
    pub(crate) invalidations_expire_at: ClusterTime,
    /// When to look for subscriptions of nodes that are gone; `None` while there are no subscriptions.
    pub(crate) reports_check_at: Option<ClusterTime>,
    /// The version of the nodes' sessions when the last search for stale subscriptions began.
    pub(crate) checked_sessions: u64,
}

impl Overhead {
    /// `None` before the first entry of [`SEPARATES_OVERHEAD`].
    pub(crate) fn of(view: &impl ReadTables) -> Result<Option<Self>, FatalError> {
        let decoded = view.get(METADATA, ROW)?.map(Self::from_bytes).transpose();
        decoded.map_err(|error| {
            FatalError::Corrupt(alloc::format!(
                "the stored size of the overhead cannot be decoded: {error}"
            ))
        })
    }

    pub(crate) fn store(&self, tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        tables.put(METADATA, ROW, &self.to_bytes())
    }

    pub(crate) const fn bytes_of(&self, kind: OverheadKind) -> u64 {
        self.bytes[kind as usize]
    }

    /// Records the growth of a row, if the row is overhead.
    #[inline]
    pub(crate) fn count(&mut self, table: TableId, key: &[u8], grown_bytes: i64) {
        let found =
            ROWS.iter().find(|(other, prefix, _)| *other == table && key.starts_with(prefix));
        if let Some((.., kind)) = found {
            self.bytes[*kind as usize] = self.bytes_of(*kind).saturating_add_signed(grown_bytes);
        }
    }
}

/// The size and the limit in bytes of the overhead that is not merely a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OverheadUsage {
    /// The chunks of large requests.
    pub chunks: (u64, u64),
    /// The numbers of subscribers.
    pub subscriptions: (u64, u64),
    /// The scripts from `SCRIPT LOAD`.
    pub loaded_scripts: (u64, u64),
}

impl OverheadUsage {
    /// Reads the sizes, which are in one row.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn of(view: &ReadView) -> Result<Self, FatalError> {
        let overhead = Overhead::of(view)?.unwrap_or_default();
        let loaded = ScriptClass::Loaded;
        Ok(Self {
            chunks: (overhead.bytes_of(OverheadKind::Chunks), CHUNKS_BYTES_MAX),
            subscriptions: (
                overhead.bytes_of(OverheadKind::Reports),
                node_reports::REPORTS_BYTES_MAX,
            ),
            loaded_scripts: (overhead.scripts[loaded as usize].bytes, loaded.bytes_max()),
        })
    }
}

impl StoreTables<'_> {
    /// The size of a kind of overhead in bytes; 0 in earlier formats, which have no limits for it.
    pub(crate) fn overhead_bytes(&self, kind: OverheadKind) -> u64 {
        self.overhead.as_ref().map_or(0, |overhead| overhead.bytes_of(kind))
    }
}

/// In the first entry of [`SEPARATES_OVERHEAD`], deletes the overhead that earlier formats have accumulated, and
/// measures the rest. This does not count as work; otherwise the entry could be refused, and so could every later entry
/// that retried the upgrade.
pub(crate) fn upgrade(keyspace: &mut Keyspace<'_>) -> Result<(), FatalError> {
    let tables = &mut keyspace.tables;
    if tables.overhead.is_some() || !tables.writes_format(SEPARATES_OVERHEAD) {
        return Ok(());
    }
    BroadcastLog::ALL.into_iter().try_for_each(|log| log.clear(tables))?;
    keyspace.script_cache.clear();
    let scripts = tables.uncounted(stored_scripts::adopt_all)?;
    let bytes = tables.uncounted(|tables| measure(tables))?;
    let has_subscriptions = tables.uncounted(|tables| node_reports::has_subscriptions(tables))?;
    let reports_check_at = has_subscriptions.then_some(keyspace.now.cluster_time);
    tables.overhead = Some(Overhead { bytes, scripts, reports_check_at, ..Overhead::default() });
    Ok(())
}

/// Deletes some of the temporary rows that have expired.
pub(crate) fn expire(tables: &mut StoreTables<'_>, now: ClusterTime) -> Result<(), FatalError> {
    if tables.overhead_bytes(OverheadKind::Import) > 0 && Import::current(tables, now)?.is_none() {
        Import::end(tables)?;
    }
    broadcast_log::expire_invalidations(tables, now)?;
    node_reports::expire_subscriptions(tables, now)
}

/// When [`upgrade`] or [`expire`] next needs a tick. Chunks are not included, because they have their own timers.
pub(crate) fn next_deadline(
    view: &ReadView,
    tables: &StoreTables<'_>,
) -> Result<Option<ClusterTime>, FatalError> {
    let now = view.meta().cluster_time;
    let Some(overhead) = Overhead::of(view)? else {
        let has_rows = tables.metadata.used_bytes > 0;
        return Ok(
            (has_rows && FormatVersion::of_group(view)? >= SEPARATES_OVERHEAD).then_some(now)
        );
    };
    let of_import = match overhead.bytes_of(OverheadKind::Import) {
        0 => None,
        _ => Some(Import::current(tables, now)?.map_or(now, |import| import.until)),
    };
    let has_invalidations = overhead.bytes_of(OverheadKind::Invalidations) > 0;
    let of_invalidations = has_invalidations.then_some(overhead.invalidations_expire_at);
    Ok([of_import, of_invalidations, overhead.reports_check_at].into_iter().flatten().min())
}

/// Reads all rows of overhead, and returns their size.
pub(crate) fn measure(view: &impl ReadTables) -> Result<BytesByKind, FatalError> {
    let mut bytes = BytesByKind::default();
    for (table, prefix, kind) in ROWS {
        bytes[kind as usize] += rows_bytes(view, table, prefix)?;
    }
    Ok(bytes)
}

/// The size of the rows whose keys have a prefix, as the tables count it: with a byte for the number of the table.
pub(crate) fn rows_bytes(
    view: &impl ReadTables,
    table: TableId,
    prefix: &[u8],
) -> Result<u64, FatalError> {
    let mut bytes = 0;
    let end = kernel::tables::prefix_end(prefix);
    each_row(view, table, prefix, end.as_deref(), |key, row| {
        bytes += 1 + kernel::tables::pair_bytes(&key, &row);
        Ok::<_, FatalError>(())
    })?;
    Ok(bytes)
}

impl Wire for Overhead {
    fn encode(&self, writer: &mut Writer) {
        self.bytes.iter().for_each(|bytes| writer.put_u64(*bytes));
        for usage in self.scripts {
            writer.put_u64(usage.bytes);
            writer.put_u64(usage.oldest_use);
        }
        self.invalidations_expire_at.encode(writer);
        writer.put_option(self.reports_check_at.as_ref());
        writer.put_u64(self.checked_sessions);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut overhead = Self::default();
        for bytes in &mut overhead.bytes {
            *bytes = reader.take_u64()?;
        }
        for usage in &mut overhead.scripts {
            *usage = ClassUsage { bytes: reader.take_u64()?, oldest_use: reader.take_u64()? };
        }
        overhead.invalidations_expire_at = ClusterTime::decode(reader)?;
        overhead.reports_check_at = reader.take_option()?;
        overhead.checked_sessions = reader.take_u64()?;
        Ok(overhead)
    }
}
