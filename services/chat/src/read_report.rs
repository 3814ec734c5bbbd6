//! Reports to the cluster which rooms were read. Reads bypass the log, so a room whose users only read its history
//! would otherwise count as abandoned. Few reads need a report: for a vacant room, about one between two of the state
//! machine's periodic reviews of the room.

use std::{
    collections::BTreeSet,
    sync::{MutexGuard, PoisonError},
};

use bytes::Bytes;
use chat::{Command, REPORT_MAX, channel};
use kernel::{FatalError, ReadView};

use crate::ChatService;

impl ChatService {
    /// Records that a user has read the history of a room in this view.
    ///
    /// # Errors
    /// If the tables are damaged.
    pub fn record_read(
        &self,
        view: &ReadView,
        room: &Bytes,
        user: &Bytes,
    ) -> Result<(), FatalError> {
        if channel::must_report_read(view, room, user)? {
            self.reads().insert((room.clone(), user.clone()));
        }
        Ok(())
    }

    /// Reports as many reads as fit into a command. If that fails, they stay recorded.
    pub(super) async fn report_reads(&self) {
        let reads: Vec<_> = self.reads().iter().take(REPORT_MAX).cloned().collect();
        if !reads.is_empty() && self.write(&Command::ReportReads(reads.clone()), None).await.is_ok()
        {
            self.reads().retain(|read| reads.binary_search(read).is_err());
        }
    }

    fn reads(&self) -> MutexGuard<'_, BTreeSet<(Bytes, Bytes)>> {
        self.reads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
