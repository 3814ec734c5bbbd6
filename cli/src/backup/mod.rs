//! `archipel backup`: writes all data of a cluster to one file.
//!
//! ```text
//! a running node                 live.rs, etcd_snapshot.rs ─┬▶ output.rs: FILE.part ─▶ check ─▶ FILE ─▶ rotation.rs
//! the folders of stopped nodes   folders.rs ────────────────┘             or standard output
//! ```
//! All systems use the format of [`host_io::backup`]. Only a file of the key/value store is a snapshot in etcd's
//! format, so that `etcdctl` and etcd can read it too.

mod etcd_snapshot;
mod folders;
mod grpc;
mod live;
mod origin;
mod output;
mod rotation;
mod watchdog;

use std::{
    io::{IsTerminal, stdout},
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    table::{escape_line, print_json},
};
use node::{
    backup::{STANDARD_STREAM, summary::Summary},
    system::System,
};
use serde_json::json;

use origin::Origin;
use output::Output;
use rotation::Rotation;
use watchdog::Watchdog;

/// What a backup of the leaderless store guarantees.
const QUORUM_NOTE: &str = "For each key, the backup contains every change that a majority of its replicas had \
     stored before the backup began. Different keys may have been read at different times.";

/// Back up a cluster to a file.
///
/// The backup is a point-in-time copy of all data, taken while clients keep working. It contains every write that was
/// acknowledged before the backup began. A backup of the leaderless store is not a point-in-time copy: each key is read
/// from a quorum. The file gets its final name only after it has been verified. If the cluster has users, only root may
/// make a backup.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel backup monday.backup
  archipel backup monday.backup --cluster 192.0.2.1:3000,192.0.2.2:3000
  ARCHIPEL_PASSWORD=... archipel backup monday.backup --user root
  archipel backup - | gzip > monday.backup.gz
  archipel backup /mnt/backup --keep 14
  archipel backup rest.backup --dir /var/lib/archipel/node
  archipel backup all.backup --dir disks/host1 --dir disks/host2
  archipel restore monday.backup --check")]
pub(crate) struct BackupOptions {
    /// The file to write, which must not exist yet, or - for standard output. With --keep, a folder.
    file: PathBuf,
    /// Treat FILE as a folder, and write the backup there as SYSTEM-TIME.backup. Then keep only this many of the
    /// cluster's newest backups in that folder. Backups of other clusters are never deleted.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..))]
    keep: Option<u16>,
    /// Read one node's own copy, without asking a majority. The last acknowledged writes may be missing. A node that
    /// has not reached a majority since it started cannot serve a backup: stop it and use --dir.
    #[arg(long)]
    stale: bool,
    /// Read the data folder of a stopped node, without changing it. Repeat the option for several nodes. The folders of
    /// a majority of the voters contain every acknowledged write; with fewer, a warning says what may be missing.
    #[arg(long, value_name = "FOLDER", conflicts_with = "stale")]
    dir: Vec<PathBuf>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

impl BackupOptions {
    fn is_piped(&self) -> bool {
        self.file == Path::new(STANDARD_STREAM)
    }

    /// True if a backup of this system is written in etcd's format, which cannot be checked or restored as a stream.
    fn writes_etcd_snapshot(&self, system: System) -> bool {
        system == System::default() && !self.is_piped()
    }

    fn open_output(&self, system: System, watchdog: &Watchdog) -> CommandResult<Output> {
        if self.keep.is_none() {
            return Output::create(&self.file, watchdog);
        }
        rotation::delete_abandoned(&self.file, system);
        Output::create(&rotation::next_file(&self.file, system), watchdog)
    }

    fn check(&self) -> CommandResult<()> {
        let file = self.file.display();
        let problem = match self.keep {
            _ if !self.dir.is_empty() && self.cluster.is_on_command_line() => {
                "--dir reads the folders of stopped nodes, so it cannot be used with --cluster or --user.".to_owned()
            }
            Some(_) if self.is_piped() || !self.file.is_dir() => {
                format!(
                    "{file} is not a folder. With --keep, give an existing folder for the backups."
                )
            }
            None if self.is_piped() && stdout().is_terminal() => {
                "A backup is binary data, so it is not written to a terminal. Redirect standard output, or give the \
                 name of a file."
                    .to_owned()
            }
            None if !self.is_piped() && self.file.exists() => {
                format!(
                    "{file} already exists, and a backup never replaces a file. Choose another name."
                )
            }
            _ => return Ok(()),
        };
        Err(CommandError::usage(problem))
    }
}

/// A backup that has been written and checked.
struct FinishedBackup {
    file: PathBuf,
    /// The address of the node or the data folders that it was read from.
    from: String,
    origin: Origin,
    summary: Summary,
    /// A warning if acknowledged writes may be missing.
    missing_writes: Option<String>,
}

/// Writes the backup and prints a summary.
pub(crate) async fn run(options: &BackupOptions) -> CommandResult {
    options.check()?;
    let watchdog = &Watchdog::start()?;
    let backup = if options.dir.is_empty() {
        live::back_up(&options.cluster.cluster()?, options, watchdog).await?
    } else {
        // Writing an etcd snapshot blocks on a channel, which is not allowed on the event loop's thread. So the backup
        // runs on another thread.
        let result =
            std::thread::scope(|scope| scope.spawn(|| folders::back_up(options, watchdog)).join());
        result.expect("reading folders does not panic")?
    };
    let FinishedBackup { file, summary, origin, .. } = &backup;
    let rotation = match options.keep {
        Some(keep) => rotation::rotate(file, summary.system(), origin.clone(), keep.into())?,
        None => Rotation::default(),
    };
    report(options, &backup, &rotation);
    Ok(Exit::Success)
}

/// Prints the result, to standard error if the backup itself goes to standard output.
fn report(options: &BackupOptions, backup: &FinishedBackup, rotation: &Rotation) {
    let FinishedBackup { file, from, summary, missing_writes, .. } = backup;
    let Rotation { deleted, foreign } = rotation;
    if let Some(example) = foreign.first() {
        eprintln!(
            "archipel: The folder contains backups of another cluster or of unknown origin ({} in all), such as {}. \
             They are kept. Check that {} contains the data that you expect, and delete the other backups when you \
             no longer need them.",
            foreign.len(),
            escape_line(example),
            escape_line(from)
        );
    }
    let file = file.display().to_string();
    if options.cluster.json {
        let mut json = summary.to_json();
        json["file"] = json!(file);
        json["from"] = json!(from);
        json["mayLack"] = json!(missing_writes);
        json["deleted"] = json!(deleted);
        json["foreign"] = json!(foreign);
        return if options.is_piped() { eprintln!("{json}") } else { print_json(&json) };
    }
    let name = if options.is_piped() { "The backup" } else { &file };
    let mut lines =
        vec![format!("{name} was written and verified: {summary}. It was read from {from}.")];
    if !summary.system().has_leader() && missing_writes.is_none() {
        lines.push(QUORUM_NOTE.to_owned());
    }
    lines.extend(missing_writes.clone());
    lines.extend(deleted.iter().map(|old| format!("{old} was deleted.")));
    for line in lines.iter().map(|line| escape_line(line)) {
        if options.is_piped() { eprintln!("{line}") } else { println!("{line}") }
    }
}
