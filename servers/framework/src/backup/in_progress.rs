//! [`BackupsInProgress`]: counts the copies of all data that a node is delivering, in any protocol.

use std::sync::Arc;

/// The backups, etcd snapshots and exports in progress. While any of them runs, the node cannot reuse the disk space of
/// data that clients overwrite.
#[derive(Debug, Default)]
pub struct BackupsInProgress(Arc<()>);

impl BackupsInProgress {
    /// Counts one more backup until the returned guard is dropped. Keep the guard for as long as the view of the
    /// tables.
    #[must_use]
    pub fn begin(&self) -> impl Send + use<> {
        Arc::clone(&self.0)
    }

    pub(crate) fn count(&self) -> u64 {
        Arc::strong_count(&self.0) as u64 - 1
    }
}
