//! [`BackupsInProgress`]: counts the copies of all data that a node is delivering, in any protocol.

use std::sync::Arc;

/// The backups, snapshots of etcd and exports in progress. While one lasts, the node cannot reuse the disk space of
/// what clients overwrite.
#[derive(Debug, Default)]
pub struct BackupsInProgress(Arc<()>);

impl BackupsInProgress {
    /// Counts one more until the result is dropped. Keep it for as long as the view of the tables.
    #[must_use]
    pub fn begin(&self) -> impl Send + use<> {
        Arc::clone(&self.0)
    }

    pub(crate) fn count(&self) -> u64 {
        Arc::strong_count(&self.0) as u64 - 1
    }
}
