//! Problems with the data folder of a node on this machine.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult};
use framework::doctor::{
    Finding, NodeReport, Severity, fence_finding, is_slow, reference, slow_disk,
};
use host_io::{FORGOTTEN_ADVICE, FolderIdentity, REPLACE_NODE_ADVICE};
use node::{
    check_folder,
    restore::{UNFINISHED_ADVICE, unfinished_problem},
};

use super::entry;
use crate::bench;

/// Checks the folder, and measures how fast its disk flushes. `reports` are the reports of the cluster's nodes, if
/// their addresses are known.
pub(super) fn check(
    dir: &Path,
    reports: &[NodeReport],
    is_unknown: bool,
) -> CommandResult<Vec<Finding>> {
    let path = dir.display().to_string();
    if !dir.is_dir() {
        return Err(CommandError::usage(format!(
            "There is no folder {path}. Give the data folder of a node with --dir."
        )));
    }
    let mut findings = Vec::new();
    let result = host_io::read_identity(dir).and_then(|identity| match identity {
        Some(identity) => {
            findings.extend(is_unknown.then(|| unknown_cluster(dir)));
            findings.extend(other_cluster(&path, &identity, reports));
            findings.extend(removed_node(&path, &identity, reports));
            // A running node reports its fence itself, so this check is only for a stopped node.
            let id = identity.node.to_string();
            let is_running = reports.iter().any(|report| report.status.node.id == id);
            if !is_running && let Some(fence) = host_io::stored_fence(dir)? {
                findings.push(fence_finding(&identity.name, fence).with(Severity::Damaged));
            }
            check_folder(dir, &identity)
        }
        None => {
            findings.push(no_node(dir));
            Ok(())
        }
    });
    if let Err(error) = result {
        let problem = format!("The data folder {path} cannot be used. {error}");
        findings.push(match error.is_damage() {
            true => damaged(problem, "`archipel docs replace-disk` lists the commands."),
            false => Finding::problem("unusable-data", problem, "The data itself is not damaged."),
        });
    }
    let leftovers = host_io::find_orphaned_files(dir).map_err(|error| {
        CommandError::usage(format!("The folder {path} cannot be read: {error}."))
    })?;
    if !leftovers.damaged_tables.is_empty() {
        let problem =
            format!("Damaged tables were set aside in {}.", join_paths(&leftovers.damaged_tables));
        findings.push(damaged(
            problem,
            &format!("{REPLACE_NODE_ADVICE} `archipel docs replace-disk` lists the commands."),
        ));
    }
    // A node that reads a damaged page also stops at an entry. That entry is not the cause, so it is reported only if
    // nothing is damaged.
    if findings.iter().all(|finding| finding.severity != Severity::Damaged) {
        findings.extend(entry::check(dir));
    }
    // A node also saves its last inputs when it stops after a rollback. That is not a bug, so it is not reported as
    // one.
    let is_fenced = matches!(host_io::stored_fence(dir), Ok(Some(_)));
    if !leftovers.last_inputs.is_empty() && !is_fenced {
        let files = join_paths(&leftovers.last_inputs);
        findings.push(Finding::problem(
            "broken-assertion",
            format!("A node stopped because an assertion failed. Its last inputs are in {files}."),
            "This is a bug in archipel. Keep the file, reproduce the failure with `archipel replay FILE`, and report \
             it.",
        ));
    }
    findings.extend(check_disk(dir));
    Ok(findings)
}

/// Measures how fast the disk flushes. A failed write is a finding rather than an error, because the other findings
/// matter most when nothing can be written.
fn check_disk(dir: &Path) -> Option<Finding> {
    let path = dir.display().to_string();
    match bench::disk::flush_times(dir) {
        Ok(times) => {
            let flush = times.value_at_quantile(0.99);
            is_slow(flush).then(|| slow_disk(&path, flush))
        }
        Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
            Some(Finding::problem(
                "full-disk",
                format!("The disk of {path} is full."),
                "Free some space. A running node then continues by itself; one that has stopped can be started again.",
            ))
        }
        Err(error) => Some(Finding::problem(
            "unwritable-folder",
            format!("No file can be written in {path}: {error}."),
            "Run this command as the user that runs the node. If that user cannot write there either, check the disk \
             and the permissions.",
        )),
    }
}

/// The finding for a folder without a node.
fn no_node(dir: &Path) -> Finding {
    if let Some(problem) = unfinished_problem(dir) {
        return Finding::problem("unfinished-restore", problem, UNFINISHED_ADVICE);
    }
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_node = |path: &PathBuf| host_io::read_identity(path).is_ok_and(|found| found.is_some());
    let mut nodes: Vec<PathBuf> = entries.filter(is_node).collect();
    nodes.sort();
    let advice = if nodes.is_empty() {
        "If a node stored its data here, the data is lost, for example because the disk was replaced. Do not start \
         the node on the empty folder: it has to join again. `archipel docs replace-disk` lists the commands."
            .to_owned()
    } else {
        format!("Give the data folder of one node with --dir: {}.", join_paths(&nodes))
    };
    Finding::problem("no-node", format!("There is no node in {}.", dir.display()), advice)
}

/// The finding for a folder whose cluster's addresses are unknown.
fn unknown_cluster(dir: &Path) -> Finding {
    Finding::problem(
        "unknown-cluster",
        format!(
            "Only the folder was checked: {} does not record the addresses of its cluster.",
            dir.display()
        ),
        "To check the cluster too, give the addresses of its nodes with --cluster.",
    )
    .with(Severity::Hint)
}

/// The finding for a folder that does not belong to the cluster of the queried nodes.
fn other_cluster(path: &str, own: &FolderIdentity, reports: &[NodeReport]) -> Option<Finding> {
    let own_cluster = format!("{:032x}", own.cluster.0);
    let reference = reference(reports)?;
    let is_own = |report: &NodeReport| report.status.node.id == own.node.to_string();
    // A node that is fenced or has joined the wrong cluster already gets a finding that names the cause.
    if reports.iter().any(|report| is_own(report) && report.is_outsider(reference)) {
        return None;
    }
    let mut members =
        reports.iter().filter(|report| report.responded() && !report.is_outsider(reference));
    let other = members.find(|report| report.status.cluster != own_cluster)?;
    Some(Finding::problem(
        "another-cluster",
        format!(
            "The data folder {path} belongs to {}, but {} at {} is a node of another cluster.",
            own.name,
            other.name(),
            other.address
        ),
        "Give the addresses of the folder's own cluster with --cluster, or leave --cluster out.",
    ))
}

/// The finding for the folder of a stopped node that is no longer a member. If the node is running, its own report
/// reveals the removal.
fn removed_node(path: &str, own: &FolderIdentity, reports: &[NodeReport]) -> Option<Finding> {
    let id = own.node.to_string();
    let cluster = format!("{:032x}", own.cluster.0);
    let leader = reports
        .iter()
        .find(|report| report.status.role == "leader" && report.status.cluster == cluster)?;
    let is_known = leader.members().iter().any(|member| member.id == *id)
        || reports.iter().any(|report| report.status.node.id == *id);
    (!is_known).then(|| {
        Finding::problem(
            "not-a-member",
            format!("The data folder {path} belongs to {}, which is no longer a member of the cluster.", own.name),
            format!(
                "To use this machine again, move the folder away and start the node with --join: it then joins as a \
                 new member. {FORGOTTEN_ADVICE}"
            ),
        )
    })
}

fn damaged(problem: String, advice: &str) -> Finding {
    Finding::problem("damaged-data", problem, advice).with(Severity::Damaged)
}

fn join_paths(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
}
