//! Recovery at the start of a node: reads the log and opens the tables.

use std::{
    fs::File,
    io::Read,
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use kernel::{
    ClusterTime, Entry, EntryId, EntryKind, FatalError, Generation, HardState, Incarnation, Index,
    Lineage, Membership, StartTag, Tables, TablesMeta, Term, Wire,
};
use log::{
    DiskOperation, Identity, InitialState, Log, LogIntegrity, Recovered, Recovery, RecoveryError,
    SegmentNumber,
};
use replica::check_tables_match_log;

use crate::{
    GROUP,
    clock::wall_ms,
    config::{HostConfig, StartMode},
    database::{self, FileDatabase},
    disk::{Disk, is_disk_full},
    entropy::random_u64,
    file_system::settle_failed_flush,
    folder::{Folder, Layout},
    start_error::StartError,
};

/// The recovered content of a data folder.
pub(crate) struct FolderContents {
    pub(crate) log: Log,
    pub(crate) disk: Disk,
    pub(crate) incarnation: Incarnation,
    pub(crate) hard: HardState,
    pub(crate) base: EntryId,
    pub(crate) base_cluster_time: ClusterTime,
    pub(crate) membership: Membership,
    pub(crate) entries: Vec<Entry>,
    pub(crate) uncertain_until: Option<EntryId>,
    pub(crate) generation: Generation,
    pub(crate) tables: Arc<FileDatabase>,
    pub(crate) tables_meta: TablesMeta,
}

/// Recovers the folder, or creates its content if it is new. Then begins a new incarnation, durably.
pub(crate) fn open(config: &HostConfig, folder: &mut Folder) -> Result<FolderContents, StartError> {
    let contents =
        if folder.is_complete() { reopen(config, folder)? } else { create(config, folder)? };
    folder.begin_incarnation(contents.incarnation)?;
    Ok(contents)
}

fn identity(folder: &Folder) -> Identity {
    let identity = folder.identity();
    Identity { cluster: identity.cluster, node: identity.node, disk: identity.disk }
}

fn limits(config: &HostConfig) -> log::Limits {
    let batch_bytes_max =
        log::Limits::default().batch_bytes_max.min(config.limits.segment_bytes / 4);
    log::Limits { segment_bytes: config.limits.segment_bytes, batch_bytes_max }
}

fn create(config: &HostConfig, folder: &Folder) -> Result<FolderContents, StartError> {
    let membership = match &config.start_mode {
        StartMode::Bootstrap { membership, .. } => membership.clone(),
        StartMode::Resume | StartMode::Join { .. } => Membership::default(),
    };
    let (log, operations) =
        Log::create(identity(folder), limits(config), GROUP, membership.clone());
    let disk = execute(&folder.layout, &operations)?;
    let tables_meta =
        TablesMeta { membership: Arc::new(membership.clone()), ..TablesMeta::default() };
    let generation = Generation::default();
    let path = folder.layout.generation(generation);
    let tables = database::create(&path, config.limits.tables_cache_bytes, &tables_meta)
        .map_err(|error| tables_error(error, &folder.layout))?;
    Ok(FolderContents {
        incarnation: log.incarnation(),
        log,
        disk,
        hard: HardState::default(),
        base: EntryId::default(),
        base_cluster_time: ClusterTime::default(),
        membership,
        entries: Vec::new(),
        uncertain_until: None,
        generation,
        tables,
        tables_meta,
    })
}

/// The initial tables of a first member while data is imported.
#[derive(Debug)]
pub struct InitialTables {
    database: Arc<FileDatabase>,
    tables: Tables,
    flush_bytes: u64,
}

impl InitialTables {
    /// Returns the tables for writing a few more rows. Flushes happen only in this method, so write only a few rows
    /// between calls.
    ///
    /// # Errors
    /// A [`FatalError`] if the flush fails.
    pub fn tables(&mut self) -> Result<&mut Tables, FatalError> {
        if self.tables.active_bytes() > self.flush_bytes {
            self.flush()?;
        }
        Ok(&mut self.tables)
    }

    fn flush(&mut self) -> Result<(), FatalError> {
        self.database.commit(&self.tables.start_flush())?;
        self.tables.finish_flush(self.database.begin_read()?);
        Ok(())
    }
}

/// Creates the folder of a first member whose tables already contain data. The data counts as the result of the
/// entry `base`, which no log contains, so nodes that join later receive it as a snapshot.
pub(crate) fn create_with_tables(
    config: &HostConfig,
    folder: &Folder,
    base: EntryId,
    cluster_time: ClusterTime,
    fill: &mut dyn FnMut(&mut InitialTables) -> Result<(), FatalError>,
) -> Result<Incarnation, StartError> {
    let base = EntryId { term: base.term.max(Term(1)), index: base.index.max(Index(1)) };
    let StartMode::Bootstrap { membership, .. } = &config.start_mode else {
        panic!("only a first member can start with data");
    };
    let layout = &folder.layout;
    let meta = TablesMeta {
        applied: base,
        cluster_time,
        membership: Arc::new(membership.clone()),
        digest: 0,
    };
    let initial = InitialState {
        hard_state: HardState { term: base.term, vote: None, commit: base.index },
        base,
        base_cluster_time: cluster_time,
        membership: membership.clone(),
        ..InitialState::default()
    };
    let path = layout.generation(initial.generation);
    let mut fill_all = || {
        let database = database::create(&path, config.limits.tables_cache_bytes, &meta)?;
        let tables = Tables::new(database.begin_read()?, meta.clone());
        let mut first = InitialTables { database, tables, flush_bytes: config.limits.flush_bytes };
        fill(&mut first)?;
        first.flush()
    };
    if let Err(error) = fill_all() {
        let error = tables_error(error, layout);
        // The incomplete tables are deleted, because they may be large.
        let _ = std::fs::remove_file(&path);
        return Err(error);
    }
    let (log, operations) = Log::create_from(identity(folder), limits(config), GROUP, initial);
    execute(layout, &operations)?;
    Ok(log.incarnation())
}

/// The recovered data of a node that is not running.
pub(crate) struct StoppedNodeData {
    /// The entries in its log.
    pub(crate) entries: Vec<Entry>,
    /// The entry before the first one.
    pub(crate) base: EntryId,
    /// The stored commit index, which may be behind.
    pub(crate) commit: Index,
    /// The last entry, or the one before the start of the log if it is empty.
    pub(crate) last: EntryId,
    /// True if the node may have acknowledged entries that the log has lost.
    pub(crate) is_uncertain: bool,
    /// The configuration before the first entry.
    pub(crate) membership: Membership,
    /// The lineage of the tables and the log.
    pub(crate) lineage: Lineage,
    pub(crate) tables: Arc<FileDatabase>,
    pub(crate) meta: TablesMeta,
}

impl StoppedNodeData {
    pub(crate) fn entry_at(&self, index: Index) -> Option<&Entry> {
        let position = self.entries.binary_search_by_key(&index, Entry::index).ok()?;
        self.entries.get(position)
    }
}

/// Recovers the folder without starting a new incarnation.
pub(crate) fn read_folder(
    config: &HostConfig,
    folder: &Folder,
) -> Result<StoppedNodeData, StartError> {
    let recovered = read_log(config, folder)?;
    check_incarnation(config, folder, &recovered)?;
    check_has_other_voter(folder, &recovered)?;
    let (tables, meta) = open_tables(config, folder, &recovered, Duration::MAX)?;
    Ok(StoppedNodeData {
        lineage: read_lineage(&tables, &meta)?.with_log(recovered.base, &recovered.entries),
        base: recovered.base,
        commit: recovered.hard_state.commit,
        last: recovered.log.last(),
        is_uncertain: matches!(recovered.integrity, LogIntegrity::Uncertain { .. }),
        membership: recovered.membership,
        entries: recovered.entries,
        tables,
        meta,
    })
}

/// The lineage in the durable tables.
pub(crate) fn read_lineage(
    tables: &Arc<FileDatabase>,
    meta: &TablesMeta,
) -> Result<Lineage, StartError> {
    let read = |storage| Lineage::read(&Tables::new(storage, meta.clone()).read_view());
    tables.begin_read().and_then(read).map_err(|error| StartError::Tables { error })
}

/// The last configuration among `entries`, if there is one.
pub(crate) fn last_configuration(entries: &[Entry]) -> Result<Option<Membership>, FatalError> {
    let last = entries.iter().rfind(|entry| entry.kind() == EntryKind::Configuration);
    let read = |entry: &Entry| {
        Membership::from_bytes(entry.data().clone()).map_err(|_| {
            let what =
                format!("entry {} is not a configuration that this build can read", entry.id());
            FatalError::Corrupt(what)
        })
    };
    last.map(read).transpose()
}

/// Refuses a log with an uncertain end if this node is the only voter. Other nodes would restore the lost entries, but
/// here it would wait for them forever.
fn check_has_other_voter(folder: &Folder, recovered: &Recovered) -> Result<(), StartError> {
    let LogIntegrity::Uncertain { from, .. } = recovered.integrity else {
        return Ok(());
    };
    let latest = last_configuration(&recovered.entries).ok().flatten();
    let membership = latest.as_ref().unwrap_or(&recovered.membership);
    let me = folder.identity().node;
    let is_only_voter =
        membership.voters.iter().chain(&membership.outgoing).all(|voter| *voter == me);
    if !is_only_voter || !membership.is_voter(me) {
        return Ok(());
    }
    Err(StartError::DamagedLog {
        folder: folder.layout.log(),
        what: format!("its end is damaged from index {from} on, and there is no other voter"),
    })
}

fn reopen(config: &HostConfig, folder: &Folder) -> Result<FolderContents, StartError> {
    let layout = &folder.layout;
    let recovered = read_log(config, folder)?;
    check_incarnation(config, folder, &recovered)?;
    check_has_other_voter(folder, &recovered)?;
    let (tables, tables_meta) = open_tables(config, folder, &recovered, VERIFY_TIME)?;
    let disk = execute(layout, &recovered.start_operations)?;
    let uncertain_until = match recovered.integrity {
        LogIntegrity::Intact => None,
        LogIntegrity::Torn { batch, from } => {
            config.notices.send(&format!(
                "The log ended in a write that was never finished (batch {batch}, from index {from}). It was removed; \
                 nothing that was acknowledged is lost."
            ));
            None
        }
        LogIntegrity::Uncertain { from, until } => {
            config.notices.send(&format!(
                "The end of the log is damaged from index {from} on. This node does not vote until it has received \
                 the entries up to index {} from the others.",
                until.index
            ));
            Some(until)
        }
    };
    Ok(FolderContents {
        log: recovered.log,
        disk,
        incarnation: recovered.incarnation,
        hard: recovered.hard_state,
        base: recovered.base,
        base_cluster_time: recovered.base_cluster_time,
        membership: recovered.membership,
        entries: recovered.entries,
        uncertain_until,
        generation: recovered.generation,
        tables,
        tables_meta,
    })
}

/// Reads the log segment by segment, so that only one of them is in memory.
fn read_log(config: &HostConfig, folder: &Folder) -> Result<Recovered, StartError> {
    let layout = &folder.layout;
    let segments = layout.segments()?;
    let error = |error| log_error(error, layout);
    let start_tag = config.fences_old_copies.then(|| StartTag::new(wall_ms(), random_u64()));
    let recovery = Recovery::new(identity(folder), limits(config), &segments).map_err(error)?;
    let mut recovery = recovery.with_start_tag(start_tag);
    while let Some(segment) = recovery.next_segment() {
        let bytes = read_segment(layout, segment)?;
        recovery.feed(segment, bytes).map_err(error)?;
    }
    recovery.finish().map_err(error)
}

fn read_segment(layout: &Layout, segment: SegmentNumber) -> Result<Bytes, StartError> {
    let path = layout.segment(segment);
    let cannot_read = |error| StartError::cannot_read(&path, error);
    let mut file = File::open(&path).map_err(cannot_read)?;
    settle_failed_flush(&file).map_err(|error| StartError::cannot_write(&path, error))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).map_err(cannot_read)?;
    Ok(Bytes::from(bytes))
}

/// Checks that the log contains the node's last incarnation. Otherwise the end of the log is missing, even if it looks
/// intact.
fn check_incarnation(
    config: &HostConfig,
    folder: &Folder,
    recovered: &Recovered,
) -> Result<(), StartError> {
    let last_incarnation = folder.identity().incarnation;
    // The log's next incarnation has a later tag even if the log lacks the last start, so the counts decide.
    let is_next = match config.fences_old_copies {
        true => recovered.incarnation.start_count() > last_incarnation.start_count(),
        false => recovered.incarnation > last_incarnation,
    };
    if is_next {
        return Ok(());
    }
    Err(StartError::DamagedLog {
        folder: folder.layout.log(),
        what: format!(
            "it ends before incarnation {} of the node; was it restored from a copy?",
            last_incarnation.start_count()
        ),
    })
}

/// How long a start may be delayed to verify the tables. The rest of larger tables is verified while the node runs.
const VERIFY_TIME: Duration = Duration::from_secs(1);

/// Opens the generation that the log names and verifies it for up to `verify_time`. Deletes all others, unless the
/// folder is read-only: they were incomplete or about to be deleted.
fn open_tables(
    config: &HostConfig,
    folder: &Folder,
    recovered: &Recovered,
    verify_time: Duration,
) -> Result<(Arc<FileDatabase>, TablesMeta), StartError> {
    let layout = &folder.layout;
    let current = recovered.generation;
    let path = layout.generation(current);
    let damaged = |what: String| StartError::DamagedFolder { path: path.clone(), what };
    if !path.exists() {
        let damaged_path = database::damaged_path(&path);
        return Err(damaged(match damaged_path.exists() {
            true => {
                format!("it was damaged and has been renamed to {}", damaged_path.display())
            }
            false => String::from("the file is missing"),
        }));
    }
    let open = if folder.is_read_only { database::open_read_only } else { database::open };
    let tables = open(&path, config.limits.tables_cache_bytes)
        .map_err(|error| tables_error(error, layout))?;
    let meta = tables.meta().map_err(|error| tables_error(error, layout))?;
    check_tables_match_log(recovered, &meta).map_err(|mismatch| {
        match mismatch.has_log_lost_data() {
            true => StartError::DamagedLog { folder: layout.log(), what: mismatch.to_string() },
            false => damaged(mismatch.to_string()),
        }
    })?;
    let start = Instant::now();
    tables.verify(|| start.elapsed() < verify_time).map_err(|error| tables_error(error, layout))?;
    if folder.is_read_only {
        return Ok((tables, meta));
    }
    // Deletes the partial copy that a process leaves if it stops while rewriting the file.
    let _ = std::fs::remove_file(database::copy_path(&path));
    for generation in layout.generations()? {
        if generation != current {
            let path = layout.generation(generation);
            std::fs::remove_file(&path).map_err(|error| StartError::cannot_write(path, error))?;
        }
    }
    Ok((tables, meta))
}

fn execute(layout: &Layout, operations: &[DiskOperation]) -> Result<Disk, StartError> {
    let mut disk = Disk::new(layout.clone());
    for operation in operations {
        disk.execute(operation).map_err(|error| StartError::cannot_write(layout.log(), error))?;
    }
    Ok(disk)
}

fn log_error(error: RecoveryError, layout: &Layout) -> StartError {
    let folder = layout.log();
    match error {
        RecoveryError::MissingSegment { segment } => {
            StartError::MissingSegment { folder, segment: segment.0 }
        }
        RecoveryError::Foreign { segment, .. } | RecoveryError::Misplaced { segment, .. } => {
            StartError::ForeignSegment { folder, segment: segment.0, what: error.to_string() }
        }
        RecoveryError::Newer { .. } => StartError::NewerLog { folder, what: error.to_string() },
        _ => StartError::DamagedLog { folder, what: error.to_string() },
    }
}

/// Converts an error from the tables into a startup error.
fn tables_error(error: FatalError, layout: &Layout) -> StartError {
    let path = layout.tables();
    match error {
        FatalError::Storage(_) if is_disk_full(layout) => StartError::DiskFull { path },
        FatalError::Storage(what) => {
            StartError::Unwritable { path, error: std::io::Error::other(what) }
        }
        error => StartError::DamagedFolder { path, what: error.to_string() },
    }
}
