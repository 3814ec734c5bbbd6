//! A backup from the data folders of stopped nodes.
//!
//! ```text
//! folders ─▶ the log that would win an election among these nodes ─▶ apply all entries ─▶ FILE
//! ```
//! Among the folders of a majority, at least one log contains every acknowledged write, unless nodes have run on old
//! copies. With fewer folders, or if another log has writes that this one lacks, a warning says what may be missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult, Exit};
use host_io::{
    FolderIdentity, HostConfig, LastWrites, LogEnd, StartError, StartMode, StoppedNode,
    backup::{BackupEncoder, BackupHeader, Row, TableRows},
};
use http_dynamo::backup::JoinedTables;
use kernel::{FatalError, Membership, NodeId};
use node::{
    backup::summary::{Summary, enumerate},
    folder_error,
    system::{self, System},
};

use super::{BackupOptions, FinishedBackup, origin::Origin, output::Output, watchdog::Watchdog};

/// Writes a backup from the data in the folders of `--dir`.
pub(super) fn back_up(
    options: &BackupOptions,
    watchdog: &Watchdog,
) -> CommandResult<FinishedBackup> {
    let folders = &options.dir;
    let identities: Vec<_> =
        folders.iter().map(|folder| read_identity(folder)).collect::<CommandResult<_>>()?;
    check_same_cluster(folders, &identities)?;
    let system = system::of_folder(&identities[0])?;
    let config = |(folder, identity): (&PathBuf, &FolderIdentity)| {
        HostConfig::new(folder, identity.node, StartMode::Resume)
    };
    let configs: Vec<HostConfig> = folders.iter().zip(&identities).map(config).collect();
    let origin = Origin {
        cluster: format!("{:032x}", identities[0].cluster.0),
        disks: folders.iter().flat_map(|folder| framework::backup::disk_ids(folder)).collect(),
    };
    let mut output = options.open_output(system, watchdog)?;
    if !system.has_leader() {
        return join_replicas(
            system,
            &configs,
            http_dynamo::replicas_of(identities[0].cluster),
            origin,
            output,
        );
    }
    let stopped = read_stopped(system, &configs)?;
    check_one_history(folders, &stopped.logs)?;
    let (file, summary) = if options.writes_etcd_snapshot(system) {
        etcd::save_snapshot(&stopped.view, &mut output).map_err(|error| output.error(&error))?;
        output.finish_etcd_snapshot()?
    } else {
        let header = BackupHeader::of_view(system.name(), &stopped.view).map_err(tables_error)?;
        let mut rows = TableRows::new(stopped.view.clone());
        write_rows(&header, || rows.next_page(), output)?
    };
    let position = identities.iter().position(|identity| identity.node == stopped.node);
    let from = folders[position.expect("its folder was read")].display().to_string();
    let warnings = [
        discarded_writes(folders, &stopped.logs),
        unverified_writes(folders, &stopped.logs),
        missing_majority(&stopped),
    ];
    let missing_writes = warnings.into_iter().flatten().reduce(|all, next| format!("{all} {next}"));
    Ok(FinishedBackup { file, from, origin, summary, missing_writes })
}

/// Writes a backup of the leaderless store, whose nodes each have a log of their own.
fn join_replicas(
    system: System,
    configs: &[HostConfig],
    replicas: u8,
    origin: Origin,
    output: Output,
) -> CommandResult<FinishedBackup> {
    let nodes: Vec<_> = configs
        .chunks(1)
        .map(|config| read_stopped(system, config))
        .collect::<CommandResult<_>>()?;
    let views = nodes.iter().map(|stopped| (stopped.node, stopped.view.clone())).collect();
    let mut joined = JoinedTables::new(views).map_err(tables_error)?;
    let header = BackupHeader::new(system.name(), joined.format());
    let (file, summary) = write_rows(&header, || joined.next_page(), output)?;
    let partitions = joined.partitions_without_quorum(replicas.into());
    let missing_writes = (partitions > 0).then(|| {
        format!(
            "The backup may lack acknowledged writes: {partitions} of the 256 partitions have no majority of their \
             replicas in these folders. If the folders of other nodes can still be read, add each with --dir."
        )
    });
    let folders: Vec<_> =
        configs.iter().map(|config| config.folder.display().to_string()).collect();
    Ok(FinishedBackup { file, from: enumerate(&folders), origin, summary, missing_writes })
}

fn read_stopped(system: System, configs: &[HostConfig]) -> CommandResult<StoppedNode> {
    (system.spec().backup.read_stopped)(configs).map_err(|error| folder_error(&error))
}

fn write_rows(
    header: &BackupHeader,
    mut next_page: impl FnMut() -> Result<Option<Vec<Row>>, FatalError>,
    mut output: Output,
) -> CommandResult<(PathBuf, Summary)> {
    let (mut encoder, start) = BackupEncoder::begin(header);
    output.append(&start)?;
    while let Some(rows) = next_page().map_err(tables_error)? {
        output.append(&encoder.rows(&rows))?;
    }
    output.append(&encoder.end())?;
    output.finish()
}

fn tables_error(error: FatalError) -> CommandError {
    folder_error(&StartError::Tables { error })
}

fn read_identity(folder: &Path) -> CommandResult<FolderIdentity> {
    let path = folder.display();
    let identity = host_io::read_identity(folder).map_err(|error| folder_error(&error))?;
    identity.ok_or_else(|| {
        CommandError::usage(format!(
            "{path} contains no node's data. Give the data folder of a node with --dir."
        ))
    })
}

/// Checks that the folders belong to different nodes of one cluster.
fn check_same_cluster(folders: &[PathBuf], identities: &[FolderIdentity]) -> CommandResult<()> {
    let mut folder_of: BTreeMap<NodeId, &PathBuf> = BTreeMap::new();
    for (folder, identity) in folders.iter().zip(identities) {
        if identity.cluster != identities[0].cluster {
            return Err(CommandError::usage(format!(
                "{} and {} belong to different clusters. Give only folders of one cluster.",
                folders[0].display(),
                folder.display()
            )));
        }
        let mut others = folder_of.iter().filter(|(node, _)| **node != identity.node);
        if let Some((_, other)) =
            others.find(|(_, other)| host_io::are_of_two_bootstraps(other, folder))
        {
            return Err(CommandError::usage(format!(
                "{} and {} belong to different clusters with the same options: one cluster was created after a data \
                 folder was lost. Give only folders of one cluster.",
                other.display(),
                folder.display()
            )));
        }
        if let Some(other) = folder_of.insert(identity.node, folder) {
            return Err(CommandError::usage(format!(
                "{} and {} both belong to the node {}. Give only the folder that the node used last.",
                other.display(),
                folder.display(),
                identity.name
            )));
        }
    }
    Ok(())
}

/// Checks that one log contains all that the others have committed. Otherwise only a person can decide what to give up.
fn check_one_history(folders: &[PathBuf], logs: &[LogEnd]) -> CommandResult<()> {
    if logs.iter().all(|log| !log.has_diverged) {
        return Ok(());
    }
    let mut message = String::from(
        "No backup can keep all writes: these folders have different histories, because some of them were restored \
         from older copies. Each history may have writes of its own.\n",
    );
    for (folder, log) in folders.iter().zip(logs) {
        let last_write =
            log.last_write_ms.map(|ms| format!(", last write at {}", irc::server_time::format(ms)));
        let remark =
            if log.has_diverged { "; has writes that the latest leader lacks" } else { "" };
        message.push_str(&format!(
            "  {}: log index {}{}{remark}\n",
            folder.display(),
            log.last.index,
            last_write.unwrap_or_default()
        ));
    }
    message.push_str(
        "Back up each history with the --dir of one of its folders, and follow \"The members have diverged\" in \
         `archipel docs copies`.",
    );
    Err(CommandError::new(Exit::Damaged, message))
}

/// A warning if other folders contain writes that the backup lacks. The logs do not show whether those writes were
/// acknowledged.
fn discarded_writes(folders: &[PathBuf], logs: &[LogEnd]) -> Option<String> {
    let others = folders_with(LastWrites::Discarded, folders, logs)?;
    Some(format!(
        "The backup lacks the last writes in {others}. If a node has been started on an older copy of its folder, they \
         may be acknowledged writes: follow \"The members have diverged\" in `archipel docs copies`. Otherwise no \
         client was told that they succeeded, because a later leader has replaced them."
    ))
}

/// A warning if other folders are so far behind that their writes cannot be looked up in the chosen log.
fn unverified_writes(folders: &[PathBuf], logs: &[LogEnd]) -> Option<String> {
    let others = folders_with(LastWrites::Unknown, folders, logs)?;
    Some(format!(
        "The last writes in {others} cannot be compared with the backup, because the newest log has been compacted \
         beyond them. That is harmless unless a node has been started on an older copy of its folder: in that case, \
         follow \"The members have diverged\" in `archipel docs copies`."
    ))
}

/// The folders whose last writes are in this state, as a list for a sentence; `None` if there are none.
fn folders_with(state: LastWrites, folders: &[PathBuf], logs: &[LogEnd]) -> Option<String> {
    let selected = folders.iter().zip(logs).filter(|(_, log)| log.last_writes == state);
    let paths: Vec<String> = selected.map(|(folder, _)| folder.display().to_string()).collect();
    (!paths.is_empty()).then(|| enumerate(&paths))
}

/// A warning if the folders are not those of a majority, so that acknowledged writes may be missing.
fn missing_majority(stopped: &StoppedNode) -> Option<String> {
    let StoppedNode { membership, electors, .. } = stopped;
    if raft::has_quorum(membership, |node| electors.contains(&node)) {
        return None;
    }
    let missing = names(membership, |node| !electors.contains(node));
    let (is, has) = if missing.contains(' ') { ("are", "have") } else { ("is", "has") };
    Some(format!(
        "The backup may lack acknowledged writes: a complete backup needs the folders of a majority of the voters, but \
         {missing} {is} missing here or {has} a damaged log. If their data folders can still be read, add each with \
         --dir, unless the members have diverged."
    ))
}

/// The names of the selected voters, for example "node2 and node3".
fn names(membership: &Membership, is_selected: impl Fn(&NodeId) -> bool) -> String {
    let voters: BTreeSet<&NodeId> = membership.voters.union(&membership.outgoing).collect();
    let selected = voters.into_iter().filter(|node| is_selected(node));
    let mut names: Vec<String> =
        selected.map(|node| membership.members[node].name.clone()).collect();
    names.sort_unstable();
    enumerate(&names)
}
