//! [`UnreportedTasks`]: finds the tasks that were taken for a connection by a request whose response was lost.

use std::{sync::Arc, time::Duration};

use kernel::Bytes;
use queue::{ConnectionId, Query, Response, TaskId};
use tokio::sync::watch;

use super::QueueService;

/// Finds the tasks that were taken for one connection but whose response was lost.
#[derive(Debug)]
pub struct UnreportedTasks {
    service: Arc<QueueService>,
    holder: ConnectionId,
    /// Stays marked as changed while an unreported task may exist.
    uncertain_takes: watch::Receiver<()>,
}

impl UnreportedTasks {
    /// Creates the search for a connection that holds no task yet.
    #[must_use]
    pub fn new(service: &Arc<QueueService>, holder: ConnectionId) -> Self {
        let uncertain_takes = service.uncertain_takes.subscribe();
        Self { service: Arc::clone(service), holder, uncertain_takes }
    }

    /// Waits until an unreported task may exist. Cancel safe.
    pub async fn suspected(&mut self) {
        // The service outlives this value.
        let _ = self.uncertain_takes.changed().await;
        self.uncertain_takes.mark_changed();
    }

    /// Finds a task that the connection holds but its client has not received, with its payload and remaining lease
    /// time.
    pub async fn find(
        &mut self,
        is_known: impl Fn(TaskId) -> bool,
    ) -> Option<(TaskId, Bytes, Duration)> {
        if !self.uncertain_takes.borrow_and_update().has_changed() {
            return None;
        }
        let Ok(view) = self.service.read_view().await else {
            // The outcome is still unknown. It can be read once there is a leader.
            self.uncertain_takes.mark_changed();
            return None;
        };
        let Ok(Response::Held { tasks, .. }) = (Query::Held { holder: self.holder }).respond(&view)
        else {
            return None;
        };
        let held = tasks.iter().find(|held| !is_known(held.task))?;
        let Ok(Response::Found(details)) = (Query::Get { task: held.task }).respond(&view) else {
            return None;
        };
        // There may be another unreported task.
        self.uncertain_takes.mark_changed();
        let left_ns = held.deadline.0.saturating_sub(self.service.cluster_time(&view).0);
        Some((held.task, details.payload, Duration::from_nanos(left_ns)))
    }
}
