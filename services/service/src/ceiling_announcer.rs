//! [`CeilingAnnouncer`]: puts this node's [`MemoryCeiling`] into the log, and keeps it there.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use kernel::{CeilingRow, FatalError, FormatVersion, MemoryCeiling, Refusal};
use raft::Request;

use crate::{LocalNode, RequestError, Thread};

/// The time between two attempts, while there is no leader or a member runs an earlier version.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(100);

/// How often the node checks the stored ceiling. A delayed announcement of its previous process could replace it.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Announces how much memory this node can spare for one log entry.
#[derive(Debug)]
pub struct CeilingAnnouncer {
    node: LocalNode,
    row: CeilingRow,
    ceiling: MemoryCeiling,
    /// The system's command that stores the ceiling.
    command: Bytes,
    was_ever_stored: AtomicBool,
}

/// How an attempt to announce the ceiling has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Announcement {
    Stored,
    /// A member runs a version that could not read the command.
    Postponed,
}

impl CeilingAnnouncer {
    /// Announces a ceiling of `bytes` for as long as the node runs; `None` if its memory has no limit. `encode` returns
    /// the command that stores a ceiling in `row`.
    pub fn start(
        node: LocalNode,
        row: CeilingRow,
        bytes: Option<u64>,
        encode: fn(MemoryCeiling) -> Bytes,
    ) -> Arc<Self> {
        let ceiling = MemoryCeiling { node: node.me().node, bytes };
        let announcer = Arc::new(Self {
            node,
            row,
            ceiling,
            command: encode(ceiling),
            was_ever_stored: AtomicBool::new(false),
        });
        let name = "the task that announces the memory limit";
        announcer.node.supervise(name, Thread::Shared, Arc::clone(&announcer).run());
        announcer
    }

    /// Makes sure that the ceiling precedes a client's write in the log, if the group's format allows that.
    ///
    /// # Errors
    /// A refusal, after which the client's write may be retried.
    pub async fn announce_before_write(&self) -> Result<(), RequestError> {
        if self.ceiling.bytes.is_none() || self.was_ever_stored.load(Ordering::Relaxed) {
            return Ok(());
        }
        match Box::pin(self.announce()).await {
            Ok(_) => Ok(()),
            // The outcome of the client's write is not unknown: it has not been submitted.
            Err(RequestError::Unknown) => Err(RequestError::Refused(Refusal::NoLeader)),
            Err(error) => Err(error),
        }
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        while !self.node.is_stopped() {
            let pause = match self.announce().await {
                Ok(Announcement::Stored) => CHECK_INTERVAL,
                Ok(Announcement::Postponed) | Err(_) => ATTEMPT_INTERVAL,
            };
            self.node.sleep(pause).await;
        }
        Ok(())
    }

    /// Puts the ceiling into the log, unless it is there.
    async fn announce(&self) -> Result<Announcement, RequestError> {
        let stored = {
            let view = self.node.local_view().await?;
            let format = FormatVersion::of_group(&view).map_err(|_| RequestError::Stopped)?;
            if format < self.row.since {
                return Ok(Announcement::Postponed);
            }
            self.row.announced_by(self.ceiling.node, &view).map_err(|_| RequestError::Stopped)?
        };

        if stored != self.ceiling {
            // A submitted request cannot be cancelled, so it would wait for a leader.
            if !self.node.has_leader() {
                return Err(RequestError::Refused(Refusal::NoLeader));
            }
            self.node
                .submit(Request::Command { data: self.command.clone(), session: None })
                .await?;
        }
        self.was_ever_stored.store(true, Ordering::Relaxed);
        Ok(Announcement::Stored)
    }
}
