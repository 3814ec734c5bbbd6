//! Backups over HTTP. A client fetches the file in parts, so each response is small, and a lost part can be requested
//! again.
//!
//! ```text
//! PUT    /backups/{name}          begins: the node holds its tables as they are after a linearizable read
//! GET    /backups/{name}?part=    the next part of the file, or the last one again; empty after the end
//! POST   /backups/{name}          renews its lease, as each part does; without that, the node ends the backup
//! DELETE /backups/{name}          releases the tables
//! POST   /last-backup             records that a backup was stored, for the metric
//! ```

mod download;
mod in_progress;
mod last_backup;
mod routes;
mod source;

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api::node::{BACKUP_LEASE_SECONDS_MAX, BackupPartQuery, BackupQuery, BegunBackup, Empty};
use hyper::StatusCode;
use tokio::{task::spawn_blocking, time::Instant};

use crate::{
    api_request::ApiRequest, error::ApiError, node_handle::NodeKind, node_server::CommonServer,
    response::ApiResponse,
};
use download::Download;
pub use in_progress::BackupsInProgress;
pub(crate) use last_backup::LastBackup;
pub(crate) use routes::ROUTES;
pub use source::{BackupSource, NewBackup};

/// The maximum number of backups in progress on a node. Starting another backup ends the one that has been idle
/// longest.
const DOWNLOADS_MAX: usize = 4;

/// The backups in progress by their names, with the time of the last request.
#[derive(Debug, Default)]
pub(crate) struct Downloads(Mutex<BTreeMap<String, (Instant, Download)>>);

impl Downloads {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Download)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The backup that a request names.
    fn find(&self, request: &ApiRequest) -> Result<Download, ApiError> {
        let mut downloads = self.lock();
        let (used, download) =
            downloads.get_mut(&request.path_parameter).ok_or_else(no_such_backup)?;
        *used = Instant::now();
        Ok(download.clone())
    }
}

/// The disk ids stored in a data folder, keyed by node id, as [`BegunBackup`] lists them.
#[must_use]
pub fn disk_ids(folder: &Path) -> BTreeMap<String, String> {
    let disks = host_io::known_disks(folder).into_iter();
    disks.map(|(node, disk)| (node.0.to_string(), format!("{:032x}", disk.0))).collect()
}

async fn begin(server: &CommonServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let BackupQuery { stale, lease_seconds } = request.query.read()?;
    let is_stale = stale.unwrap_or_default();
    let lease = lease_of(lease_seconds)?;
    let backup = match &server.node {
        NodeKind::Replica(node) => source::of_replica(server.api.system, node, is_stale).await?,
        NodeKind::Leaderless(node) => Arc::clone(node).begin_backup(is_stale).await?,
    };
    let folder = server.data_folder.clone();
    let disks = spawn_blocking(move || folder.as_deref().map(disk_ids)).await;
    let disks = disks.ok().flatten().unwrap_or_default();
    let body = BegunBackup { estimated_bytes: backup.estimated_bytes, disks };
    let download = Download::start(backup, lease, &server.backups_in_progress);
    let mut downloads = server.downloads.lock();
    downloads.insert(request.path_parameter.clone(), (Instant::now(), download));
    if downloads.len() > DOWNLOADS_MAX {
        let oldest = downloads.values().map(|(used, _)| *used).min();
        downloads.retain(|_, (used, _)| Some(*used) != oldest);
    }
    Ok(ApiResponse::ok(&body))
}

fn lease_of(seconds: Option<u16>) -> Result<Duration, ApiError> {
    match seconds.unwrap_or(BACKUP_LEASE_SECONDS_MAX) {
        seconds @ 1..=BACKUP_LEASE_SECONDS_MAX => Ok(Duration::from_secs(seconds.into())),
        _ => {
            let message = format!(
                "The parameter \"leaseSeconds\" must be a whole number from 1 to {BACKUP_LEASE_SECONDS_MAX}."
            );
            Err(ApiError::bad_request("bad_query", message))
        }
    }
}

async fn read_part(server: &CommonServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let number = request.query.read::<BackupPartQuery>()?.part.map_or(0, u64::from);
    server.downloads.find(request)?.part(number).await.map(ApiResponse::bytes)
}

async fn renew(server: &CommonServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    server.downloads.find(request)?.renew().await?;
    Ok(ApiResponse::ok(&Empty {}))
}

fn end(server: &CommonServer, request: &ApiRequest) -> ApiResponse {
    server.downloads.lock().remove(&request.path_parameter);
    ApiResponse::ok(&Empty {})
}

fn no_such_backup() -> ApiError {
    let message = "This node has no such backup in progress. A backup ends if the node restarts, if four newer backups \
                   begin, or if its client is silent for longer than its lease. Start a new backup.";
    ApiError::new(StatusCode::NOT_FOUND, "not_found", message)
}
