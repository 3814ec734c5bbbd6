//! `archipel backup`: writes the whole content of a key/value store to one file.
//!
//! ```text
//! a linearizable read on a node ─▶ its snapshot, at least as new ─┬▶ FILE.part ─▶ check ─▶ FILE
//! the data folders of stopped nodes ──────────────────────────────┘
//! ```
//! The file is a snapshot in etcd's format, so `etcdctl` and etcd can read it too.

mod folders;

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use client::{Cluster, Login};
use etcd::etcdserverpb::{
    AuthenticateRequest, RangeRequest, SnapshotRequest, auth_client::AuthClient,
    kv_client::KvClient, maintenance_client::MaintenanceClient,
};
use front_etcd::{EtcdSnapshot, SnapshotSummary};
use serde_json::json;
use tokio::time::timeout;
use tonic::{
    Code, Request, Status,
    metadata::{Ascii, MetadataValue},
    transport::Channel,
};

use crate::{
    cluster::{self, ClusterOptions},
    exit::{CommandError, CommandResult, Exit},
    table::print_json,
};

/// A node that responds later than this is tried last.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The end of the error for a node of another system.
const ONLY_KV: &str = "only the key/value store can be backed up. Other systems keep their data as long as a majority \
                       of their nodes has its disks.";

/// The warning for a backup that was read from one node without asking a majority.
const STALE_WARNING: &str = "This is one node's own copy. Writes that were acknowledged, but that this node has not \
                             applied yet, may be missing.";

/// Back up the key/value store to a file.
///
/// The file has all keys with their revisions and history, leases, users and roles, as they were at one moment. Every
/// write that was acknowledged before the backup began is in it. The file gets its name only after it has been checked.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel backup monday.backup
  archipel backup monday.backup --cluster 192.0.2.1:3000,192.0.2.2:3000
  ARCHIPEL_PASSWORD=... archipel backup monday.backup --user root
  archipel backup rest.backup --dir /var/lib/archipel/node
  archipel backup all.backup --dir disks/host1 --dir disks/host2
  archipel restore monday.backup --check")]
pub(crate) struct BackupOptions {
    /// The file to write. It must not exist yet.
    file: PathBuf,
    /// Read one node's own copy, without asking a majority. The last acknowledged writes may be missing. A node that
    /// has found no majority since its start has no copy to give: stop it and use --dir.
    #[arg(long)]
    stale: bool,
    /// Read the data folder of a stopped node. Repeat the option for several nodes. The folders of a majority of the
    /// voters contain every acknowledged write; with fewer, a warning says what may be missing.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["stale", "cluster", "user"])]
    dir: Vec<PathBuf>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Writes the backup and prints a summary.
pub(crate) async fn run(options: &BackupOptions) -> CommandResult {
    let file = &options.file;
    if file.exists() {
        return Err(CommandError::usage(format!(
            "{} exists already, and a backup never replaces a file. Choose another name.",
            file.display()
        )));
    }
    let backup = if options.dir.is_empty() {
        back_up_cluster(&options.cluster.cluster()?, options).await?
    } else {
        let (dir, file) = (options.dir.clone(), file.clone());
        let task = tokio::task::spawn_blocking(move || folders::backup(&dir, &file));
        task.await.expect("reading folders does not panic")?
    };
    let FinishedBackup { from, summary, missing_writes } = backup;
    if options.cluster.json {
        let json = json!({
            "file": file.display().to_string(), "from": from, "revision": summary.revision,
            "changes": summary.changes, "leases": summary.leases, "users": summary.users,
            "mayLack": missing_writes,
        });
        print_json(&json);
    } else {
        println!("{} is written and whole: {summary}. It was read from {from}.", file.display());
        if let Some(missing_writes) = missing_writes {
            println!("{missing_writes}");
        }
    }
    Ok(Exit::Success)
}

/// A backup that has been written and checked.
struct FinishedBackup {
    /// The address of the node or the data folder that it was read from.
    from: String,
    summary: SnapshotSummary,
    /// A warning if acknowledged writes may be missing.
    missing_writes: Option<String>,
}

/// Tries one node after the other until one delivers a complete backup.
async fn back_up_cluster(
    cluster: &Cluster,
    options: &BackupOptions,
) -> CommandResult<FinishedBackup> {
    let mut last_error = None;
    for address in responding_first(cluster).await? {
        match back_up_node(address, cluster, options).await {
            Ok(summary) => {
                let missing_writes = options.stale.then(|| String::from(STALE_WARNING));
                return Ok(FinishedBackup { from: address.to_owned(), summary, missing_writes });
            }
            Err(error) if error.exit == Exit::Unavailable => last_error = Some(error),
            Err(error) => return Err(error),
        }
    }
    Err(last_error.expect("a cluster has at least one address"))
}

/// The addresses of the nodes, those that respond quickly first: a node that hangs would delay the backup for long.
/// Returns an error if a node runs another system. A server of etcd names no system, and can be backed up too.
async fn responding_first(cluster: &Cluster) -> CommandResult<Vec<&str>> {
    let (mut responding, mut silent) = (Vec::new(), Vec::new());
    for address in cluster.addresses() {
        let members = client::Request::get("/members");
        let Ok(reply) = cluster.send_to(address, &members, PROBE_TIMEOUT).await else {
            silent.push(address.as_str());
            continue;
        };
        match reply.body["system"].as_str() {
            None | Some("" | "kv") => responding.push(address.as_str()),
            Some(system) => {
                let system = crate::system::display_name(system);
                return Err(CommandError::usage(format!(
                    "{address} is a node of the system {system}, and {ONLY_KV}"
                )));
            }
        }
    }
    Ok([responding, silent].concat())
}

/// Backs up the node at `address`.
async fn back_up_node(
    address: &str,
    cluster: &Cluster,
    options: &BackupOptions,
) -> CommandResult<SnapshotSummary> {
    let to_error = |status: Status| node_error(address, &status);
    let (entry, request_timeout) = (cluster.connect_options(), cluster.timeout());
    let channel = cluster::channel(address, entry, request_timeout).await.map_err(|error| {
        let message = format!("{address} cannot be reached ({error}). Is the cluster running?");
        CommandError::new(Exit::Unavailable, message)
    })?;
    let token = match entry.login() {
        Some(login) => Some(token(&channel, login).await.map_err(to_error)?),
        None => None,
    };
    if !options.stale {
        let mut kv = KvClient::new(channel.clone());
        let read = timeout(request_timeout, kv.range(with_token(&token, cheap_read()))).await;
        read.map_err(|_| to_error(Status::unavailable("it took too long")))?.map_err(to_error)?;
    }
    let part = part_file(&options.file);
    let result = receive(&channel, &token, request_timeout, &part).await;
    finish(&options.file, result, to_error)
}

/// The name of the file while it is being written.
fn part_file(file: &Path) -> PathBuf {
    file.with_added_extension("part")
}

/// Checks the written file, and then gives it its final name.
fn finish(
    file: &Path,
    result: Result<(), BackupError>,
    to_error: impl FnOnce(Status) -> CommandError,
) -> CommandResult<SnapshotSummary> {
    let part = part_file(file);
    match result.and_then(|()| verify(&part)) {
        Ok(summary) => {
            rename_durably(&part, file).map(|()| summary).map_err(|error| write_error(file, &error))
        }
        Err(error) => {
            // An incomplete file is useless.
            let _ = fs::remove_file(&part);
            Err(match error {
                BackupError::Node(status) => to_error(status),
                BackupError::Write(error) => write_error(&part, &error),
                BackupError::Incomplete(reason) => CommandError::new(Exit::Unavailable, reason),
            })
        }
    }
}

/// Why there is no complete backup.
enum BackupError {
    Node(Status),
    Write(io::Error),
    Incomplete(String),
}

async fn receive(
    channel: &Channel,
    token: &Option<Token>,
    request_timeout: Duration,
    path: &Path,
) -> Result<(), BackupError> {
    let mut maintenance = MaintenanceClient::new(channel.clone());
    let response = maintenance.snapshot(with_token(token, SnapshotRequest::default())).await;
    let mut chunks = response.map_err(BackupError::Node)?.into_inner();
    let mut file = host::create_private_file(path).map_err(BackupError::Write)?;
    let stalled = || BackupError::Node(Status::unavailable("the snapshot stopped arriving"));
    while let Some(chunk) = timeout(request_timeout, chunks.message())
        .await
        .map_err(|_| stalled())?
        .map_err(BackupError::Node)?
    {
        file.write_all(&chunk.blob).map_err(BackupError::Write)?;
    }
    file.sync_all().map_err(BackupError::Write)
}

/// Reads the whole file, as a restore does.
fn verify(path: &Path) -> Result<SnapshotSummary, BackupError> {
    EtcdSnapshot::open(path)
        .and_then(|snapshot| snapshot.summary())
        .map_err(BackupError::Incomplete)
}

/// Renames the file, and flushes its folder so that the new name survives a power cut.
pub(crate) fn rename_durably(path: &Path, file: &Path) -> io::Result<()> {
    fs::rename(path, file)?;
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    File::open(folder.unwrap_or_else(|| Path::new(".")))?.sync_all()
}

type Token = MetadataValue<Ascii>;

async fn token(channel: &Channel, login: &Login) -> Result<Token, Status> {
    let (name, password) = (login.user.clone(), login.password.clone());
    let request = AuthenticateRequest { name, password };
    let response = AuthClient::new(channel.clone()).authenticate(request).await?;
    response.into_inner().token.parse().map_err(|_| Status::internal("the token is not text"))
}

fn with_token<T>(token: &Option<Token>, message: T) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(token) = token {
        request.metadata_mut().insert("authorization", token.clone());
    }
    request
}

/// A small linearizable read. After it, the node has applied every write that was acknowledged before.
fn cheap_read() -> RangeRequest {
    RangeRequest { key: vec![0].into(), count_only: true, ..RangeRequest::default() }
}

fn node_error(address: &str, status: &Status) -> CommandError {
    let reason = status.message();
    match status.code() {
        Code::Unavailable | Code::DeadlineExceeded => {
            let message = format!(
                "{address} cannot deliver a backup now: {reason}. Try again. If the majority is lost for good, stop \
                 the node and read its data folder with --dir."
            );
            CommandError::new(Exit::Unavailable, message)
        }
        Code::PermissionDenied | Code::InvalidArgument | Code::Unauthenticated => {
            let message = format!(
                "{address} refused the backup: {reason}. If the cluster uses authentication, log in as a user with \
                 the role root: --user root, with the password in ARCHIPEL_PASSWORD."
            );
            CommandError::new(Exit::Refused, message)
        }
        Code::Unimplemented => CommandError::usage(format!(
            "The server at {address} is not a node of the key/value store."
        )),
        _ => CommandError::new(
            Exit::InternalError,
            format!("{address} cannot deliver a backup: {reason}."),
        ),
    }
}

fn write_error(file: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!("{} cannot be written: {error}.", file.display()))
}
