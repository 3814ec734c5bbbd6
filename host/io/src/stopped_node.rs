//! [`read_stopped_nodes`]: reads the data of nodes while they are not running.

use std::collections::BTreeSet;

use bootstrap::Fence;
use kernel::{
    DiskId, Entry, EntryId, EntryKind, FatalError, Incarnation, Index, Lineage, Membership, NodeId,
    PeerId, ReadView, StateMachine, Tables,
};
use replica::Applier;

use crate::{
    config::HostConfig,
    disk_files::StoredDisks,
    fatal_entry::{fatal_entry, refused_entries},
    folder::{Folder, Layout},
    recover::{self, StoppedNodeData, last_configuration},
    rollback::{read_starts, stored_fence},
    start_error::StartError,
};

/// The data of stopped nodes of one cluster. Their folders stay locked until this value is dropped, so none of them can
/// start.
#[derive(Debug)]
pub struct StoppedNode {
    /// The tables after applying all entries of the most up-to-date log: the log that would win an election among these
    /// nodes.
    pub view: ReadView,
    /// The node with the most up-to-date log.
    pub node: NodeId,
    /// The configuration at the end of the log.
    pub membership: Membership,
    /// The nodes that could vote for `node`: those whose logs are intact, whose folders are not old copies, and whose
    /// disks belong to the configuration. If they are a majority, the log contains every entry that was ever committed
    /// (§5.4.3).
    pub electors: BTreeSet<NodeId>,
    /// The end of each folder's log, in the order of the folders.
    pub logs: Vec<LogEnd>,
    _folders: Vec<Folder>,
}

/// How far the log of a stopped node goes.
#[derive(Clone, Debug)]
pub struct LogEnd {
    /// Its last entry.
    pub last: EntryId,
    /// When its last command was received, in milliseconds since 1970. `None` if the log has no command.
    pub last_write_ms: Option<u64>,
    /// True if it has committed entries that the most up-to-date log lacks. Only a rollback of other nodes causes that.
    pub has_diverged: bool,
    /// Whether the most up-to-date log contains its last commands.
    pub last_writes: LastWrites,
}

/// What the most up-to-date log shows about the last commands in another log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastWrites {
    /// It contains them.
    Kept,
    /// It lacks them. A deposed leader leaves such commands behind, which nobody has acknowledged. After a rollback of
    /// other nodes they may be acknowledged writes, because a node records a commit only some time later.
    Discarded,
    /// It has been compacted beyond them, so it shows nothing.
    Unknown,
}

/// What is kept of each log until the most up-to-date one is known.
struct LogSummary {
    last: ComparedEntry,
    last_committed: ComparedEntry,
    last_write: Option<Entry>,
    lineage: Lineage,
    fence: Option<Fence>,
}

impl LogSummary {
    fn of(data: &StoppedNodeData, fence: Option<Fence>) -> Self {
        let commit = data.commit.max(data.meta.applied.index).min(data.last.index);
        let last_write = data.entries.iter().rfind(|entry| entry.kind() == EntryKind::Command);
        Self {
            last: ComparedEntry::at(data, data.last.index),
            last_committed: ComparedEntry::at(data, commit),
            last_write: last_write.cloned(),
            lineage: data.lineage.clone(),
            fence,
        }
    }

    fn compare_with(&self, longest: &StoppedNodeData) -> LogEnd {
        let has_forked = self.lineage.find_fork(self.last_committed.id, &longest.lineage).is_some();
        // Where neither the logs nor their lineages overlap, only the node's own finding is left.
        let has_found_divergence = self.fence == Some(Fence::Diverged);
        let lacks_commit = self.last_committed.is_missing_from(longest);
        LogEnd {
            last: self.last.id,
            last_write_ms: self.last_write.as_ref().map(|entry| entry.head().wall_ms),
            has_diverged: has_forked || lacks_commit.unwrap_or(has_found_divergence),
            last_writes: self.last_writes_in(longest),
        }
    }

    fn last_writes_in(&self, longest: &StoppedNodeData) -> LastWrites {
        // Two logs that share an entry also share all entries before it (§5.3), compacted or not.
        let is_shared = |entry: &ComparedEntry| entry.is_missing_from(longest) == Some(false);
        if is_shared(&self.last) {
            return LastWrites::Kept;
        }
        let last_write = self.last_write.as_ref().map(ComparedEntry::of);
        let is_committed = |write: &ComparedEntry| write.id.index <= self.last_committed.id.index;
        let witness = last_write.as_ref().filter(|write| !is_committed(write));
        match witness.unwrap_or(&self.last_committed).is_missing_from(longest) {
            Some(false) => LastWrites::Kept,
            Some(true) => LastWrites::Discarded,
            None => LastWrites::Unknown,
        }
    }
}

/// An entry of one log, to look for in another log.
struct ComparedEntry {
    id: EntryId,
    /// The entry itself, unless it was compacted.
    entry: Option<Entry>,
}

impl ComparedEntry {
    fn of(entry: &Entry) -> Self {
        Self { id: entry.id(), entry: Some(entry.clone()) }
    }

    /// The entry at `index`, or the last compacted one if the log begins after `index`.
    fn at(data: &StoppedNodeData, index: Index) -> Self {
        data.entry_at(index).map_or(Self { id: data.base, entry: None }, Self::of)
    }

    /// True if `log` lacks the entry. `None` if that log has been compacted beyond it.
    fn is_missing_from(&self, log: &StoppedNodeData) -> Option<bool> {
        if self.id.index < log.base.index {
            return (self.id.term > log.base.term).then_some(true);
        }
        Some(match (log.entry_at(self.id.index), &self.entry) {
            (Some(other), Some(own)) => other != own,
            (Some(other), None) => other.id() != self.id,
            (None, _) => self.id != log.base,
        })
    }
}

/// Reads the folders of nodes that are not running, one for each of `configs`. Changes no file, and sends nothing to
/// other nodes. Entries after the last known commit are applied too, because the next leader would commit them. Blocks
/// until all logs have been read.
///
/// # Errors
/// [`StartError`] if one of the nodes is running, or could not be started.
///
/// # Panics
/// If `configs` is empty.
pub fn read_stopped_nodes<S: StateMachine>(
    configs: &[HostConfig],
    machine: S,
) -> Result<StoppedNode, StartError> {
    let mut folders = Vec::new();
    let mut certain: Vec<(NodeId, DiskId)> = Vec::new();
    let mut summaries = Vec::new();
    let mut longest: Option<(usize, StoppedNodeData)> = None;
    for (position, config) in configs.iter().enumerate() {
        let folder = Folder::open_read_only(config)?;
        let data = recover::read_folder(config, &folder)?;
        let fence = stored_fence(folder.layout.root())?;
        if !data.is_uncertain && fence != Some(Fence::OldCopy) {
            certain.push((config.node, folder.identity().disk));
        }
        folders.push(folder);
        summaries.push(LogSummary::of(&data, fence));
        // Logs are compared as in an election: by the last term, then by length (§5.4.1).
        if longest.as_ref().is_none_or(|(_, longest)| longest.last < data.last) {
            longest = Some((position, data));
        }
    }
    let (position, data) = longest.expect("there is at least one folder");
    let config = &configs[position];
    let logs = summaries.iter().map(|summary| summary.compare_with(&data)).collect();
    let unreadable = |error| StartError::Tables { error };
    let latest = last_configuration(&data.entries).map_err(unreadable)?;
    let membership = latest.unwrap_or_else(|| data.membership.clone());
    let is_known_disk = |node: &NodeId, disk: DiskId| {
        let member = membership.members.get(node);
        member.is_some_and(|member| member.disk == DiskId(0) || member.disk == disk)
    };
    let electors = certain.into_iter().filter(|(node, disk)| is_known_disk(node, *disk));
    let electors = electors.map(|(node, _)| node).collect();
    let stop_entries = stop_entries(config, &folders[position].layout)?;
    let node = config.node;
    let view = apply_all(node, machine, data, stop_entries).map_err(unreadable)?;
    Ok(StoppedNode { view, node, membership, electors, logs, _folders: folders })
}

/// Entries that stop every replica: those that all members refuse, and the one at which this node has stopped.
struct StopEntries {
    refused: Vec<EntryId>,
    fatal: Option<Index>,
}

fn stop_entries(config: &HostConfig, layout: &Layout) -> Result<StopEntries, StartError> {
    let refused = refused_entries(layout)?;
    let fatal = fatal_entry(layout.root())?.map(|fatal| fatal.id.index);
    if let Some(index) = fatal {
        let text =
            format!("The node stopped at entry {index}. The data is as it was before that entry.");
        config.notices.send(&text);
    }
    Ok(StopEntries { refused, fatal })
}

/// The tables after all entries of the log.
fn apply_all<S: StateMachine>(
    node: NodeId,
    machine: S,
    data: StoppedNodeData,
    StopEntries { refused, fatal }: StopEntries,
) -> Result<ReadView, FatalError> {
    let StoppedNodeData { mut entries, tables, meta, .. } = data;
    // Every replica stops at such an entry, so nothing after it has ever had an effect.
    let is_before_stop = |index| fatal.is_none_or(|fatal| index < fatal);
    entries.retain(|entry| entry.index() > meta.applied.index && is_before_stop(entry.index()));
    let tables = Tables::new(tables.begin_read()?, meta);
    // No process ever has incarnation 0, so the applier produces no responses.
    let me = PeerId { node, incarnation: Incarnation(0) };
    let mut applier = Applier::new(me, machine, tables)?;
    applier.refuse(refused);
    applier.apply(&entries, &mut Vec::new())?;
    applier.read_view()
}

/// Checks the data folder of a node by reading all of its log and its tables, as a start would. Does not begin a new
/// incarnation. Blocks until everything has been read.
///
/// # Errors
/// [`StartError::AlreadyRunning`] if the node is running, otherwise the reason why it could not be started.
pub fn check_folder(config: &HostConfig) -> Result<(), StartError> {
    let folder = Folder::open(config)?;
    StoredDisks::read(folder.layout.root(), folder.identity())?;
    read_starts(folder.layout.root())?;
    recover::read_folder(config, &folder).map(drop)
}
