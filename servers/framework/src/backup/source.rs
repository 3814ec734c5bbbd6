//! [`BackupSource`]: where the rows of a backup come from.

use host_io::backup::{BackupHeader, Row, TableRows};
use tokio::task::spawn_blocking;

use super::no_such_backup;
use crate::{
    consistency::local_view,
    error::ApiError,
    node_handle::NodeHandle,
    node_requests::linearizable_view,
    outcome::{read_error, storage_error},
    system::BoxFuture,
};

/// Reads the rows of a backup in ascending order.
pub trait BackupSource: Send {
    /// The next page of rows, which may be empty; `None` after the last page. A call after an error skips no rows.
    fn next_page(&mut self) -> BoxFuture<'_, Result<Option<Vec<Row>>, ApiError>>;
}

/// A backup that has just begun.
pub struct NewBackup {
    /// Its header.
    pub header: BackupHeader,
    /// Roughly how large it will be.
    pub estimated_bytes: u64,
    /// Its rows.
    pub source: Box<dyn BackupSource>,
}

/// Begins a backup of this node's tables. Unless a stale backup is allowed, it includes every write that was
/// acknowledged before it began.
pub(super) async fn of_replica(
    system: &str,
    node: &NodeHandle,
    is_stale: bool,
) -> Result<NewBackup, ApiError> {
    let view = if is_stale { local_view(node).await } else { linearizable_view(node).await };
    let view = view.map_err(read_error)?;
    Ok(NewBackup {
        header: BackupHeader::of_view(system, &view).map_err(|error| storage_error(&error))?,
        estimated_bytes: node.tables_used_bytes(),
        source: Box::new(ReplicaSource(Some(TableRows::new(node.backup_view(view))))),
    })
}

/// The tables of a replica; `None` after an error.
struct ReplicaSource(Option<TableRows>);

impl BackupSource for ReplicaSource {
    fn next_page(&mut self) -> BoxFuture<'_, Result<Option<Vec<Row>>, ApiError>> {
        Box::pin(async {
            let mut rows = self.0.take().ok_or_else(no_such_backup)?;
            let read = spawn_blocking(move || (rows.next_page(), rows));
            let (page, rows) = read.await.map_err(|_| no_such_backup())?;
            let page = page.map_err(|error| storage_error(&error))?;
            self.0 = Some(rows);
            Ok(page)
        })
    }
}
