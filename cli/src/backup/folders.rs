//! A backup from the data folders of stopped nodes.
//!
//! ```text
//! folders ─▶ the log that would win an election among these nodes ─▶ apply all entries ─▶ FILE
//! ```
//! The folders of a majority contain a log with every acknowledged write. With fewer folders, a warning says what may
//! be missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use host::{FolderIdentity, HostConfig, StartMode, StoppedNode};
use kernel::{Membership, NodeId};

use super::{BackupError, FinishedBackup, ONLY_KV, finish, node_error, part_file};
use crate::{
    exit::{CommandError, CommandResult},
    node::folder_error,
    system::{self, System},
};

/// Writes a backup from the data in `folders`.
pub(super) fn backup(folders: &[PathBuf], file: &Path) -> CommandResult<FinishedBackup> {
    let identities: Vec<_> =
        folders.iter().map(|folder| read_identity(folder)).collect::<CommandResult<_>>()?;
    check_same_cluster(folders, &identities)?;
    let config = |(folder, identity): (&PathBuf, &FolderIdentity)| {
        HostConfig::new(folder, identity.node, StartMode::Resume)
    };
    let configs: Vec<HostConfig> = folders.iter().zip(&identities).map(config).collect();
    let stopped = host::read_stopped_nodes(&configs, kv::KvMachine::default())
        .map_err(|error| folder_error(&error))?;
    let result = host::create_private_file(&part_file(file)).and_then(|mut part| {
        front_etcd::save_snapshot(&stopped.view, &mut part)?;
        part.sync_all()
    });
    let position = identities.iter().position(|identity| identity.node == stopped.node);
    let from = folders[position.expect("its folder was read")].display().to_string();
    let to_error = |status| node_error(&from, &status);
    let summary = finish(file, result.map_err(BackupError::Write), to_error)?;
    Ok(FinishedBackup { missing_writes: missing_writes(&stopped), from, summary })
}

fn read_identity(folder: &Path) -> CommandResult<FolderIdentity> {
    let path = folder.display();
    let identity = host::read_identity(folder).map_err(|error| folder_error(&error))?;
    let identity = identity.ok_or_else(|| {
        CommandError::usage(format!(
            "There is no node's data in {path}. Give the data folder of a node with --dir."
        ))
    })?;
    let system = system::of_folder(&identity)?;
    if system != System::default() {
        return Err(CommandError::usage(format!(
            "{path} belongs to the system {system}, and {ONLY_KV}"
        )));
    }
    Ok(identity)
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
        if let Some(other) = folder_of.insert(identity.node, folder) {
            return Err(CommandError::usage(format!(
                "{} and {} are both of the node {}. Give only the one that it used last.",
                other.display(),
                folder.display(),
                identity.name
            )));
        }
    }
    Ok(())
}

/// A warning if the folders are not those of a majority, so that acknowledged writes may be missing.
fn missing_writes(stopped: &StoppedNode) -> Option<String> {
    let StoppedNode { membership, electors, .. } = stopped;
    if raft::has_quorum(membership, |node| electors.contains(&node)) {
        return None;
    }
    let missing = names(membership, |node| !electors.contains(node));
    let (is, has) = if missing.contains(' ') { ("are", "have") } else { ("is", "has") };
    Some(format!(
        "The backup may lack writes that were acknowledged: only a majority of the voters has them all, and {missing} \
         {is} missing here or {has} a damaged log. If their data folders can still be read, add each with --dir."
    ))
}

/// The names of the selected voters, for example "node2 and node3".
fn names(membership: &Membership, is_selected: impl Fn(&NodeId) -> bool) -> String {
    let voters: BTreeSet<&NodeId> = membership.voters.union(&membership.outgoing).collect();
    let selected = voters.into_iter().filter(|node| is_selected(node));
    let mut names: Vec<&str> =
        selected.map(|node| membership.members[node].name.as_str()).collect();
    names.sort_unstable();
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => names.concat(),
    }
}
