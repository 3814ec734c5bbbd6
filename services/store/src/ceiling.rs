//! Announces this node's [`MemoryCeiling`] in the log, before the first write of a client.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use kernel::{FatalError, FormatVersion};
use service::{RequestError, Thread};
use store::{ANNOUNCES_CEILINGS, Command, MemoryCeiling};

use super::{StoreService, read_error};

/// The time between two attempts, while there is no leader or a member runs an earlier version.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(100);

/// How often the node checks the stored ceiling. A delayed announcement of its previous process could replace it.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The ceiling of this node.
#[derive(Debug)]
pub(super) struct OwnCeiling {
    ceiling: MemoryCeiling,
    is_announced: AtomicBool,
}

impl StoreService {
    /// Sets how many bytes this node can spare for one log entry; `None` if its memory has no limit. All members then
    /// refuse the writes and scripts that need more. Only the first call has an effect.
    pub fn limit_entries(self: &Arc<Self>, bytes: Option<u64>) {
        let ceiling = MemoryCeiling { node: self.node.me().node, bytes };
        if self.ceiling.set(OwnCeiling { ceiling, is_announced: AtomicBool::new(false) }).is_ok() {
            let name = "the task that announces the memory limit";
            self.node.supervise(name, Thread::Shared, Arc::clone(self).keep_ceiling_announced());
        }
    }

    /// Makes sure that the ceiling precedes a client's write in the log, if the group's format allows that.
    ///
    /// # Errors
    /// A refusal, after which the client's write may be retried.
    pub(super) async fn announce_ceiling_once(&self) -> Result<(), RequestError> {
        match self.ceiling.get() {
            Some(own)
                if own.ceiling.bytes.is_some() && !own.is_announced.load(Ordering::Relaxed) =>
            {
                // An announcement with an unknown outcome says nothing about the write, which has not been submitted.
                Box::pin(self.announce(own)).await.map_err(read_error)
            }
            _ => Ok(()),
        }
    }

    async fn keep_ceiling_announced(self: Arc<Self>) -> Result<(), FatalError> {
        let own = self.ceiling.get().expect("this task starts after the ceiling is set");
        while !self.node.is_stopped() {
            let is_done =
                self.announce(own).await.is_ok() && own.is_announced.load(Ordering::Relaxed);
            self.node.sleep(if is_done { CHECK_INTERVAL } else { ATTEMPT_INTERVAL }).await;
        }
        Ok(())
    }

    /// Puts the ceiling into the log, unless it is there or a member could not read it.
    async fn announce(&self, own: &OwnCeiling) -> Result<(), RequestError> {
        let stored = {
            let view = self.local_view().await?;
            let format = FormatVersion::of_group(&view).map_err(|_| RequestError::Stopped)?;
            if format < ANNOUNCES_CEILINGS {
                return Ok(());
            }
            MemoryCeiling::of(&view, own.ceiling.node).map_err(|_| RequestError::Stopped)?
        };
        if stored != own.ceiling {
            self.execute(&Command::Ceiling(own.ceiling), Duration::ZERO).await?;
        }
        own.is_announced.store(true, Ordering::Relaxed);
        Ok(())
    }
}
