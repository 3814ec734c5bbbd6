//! [`TimeSlice`]: lets other clients and timers run between the pipelined commands of one client.
//!
//! The runtime preempts a task only after many socket operations. A client that pipelines commands such as `INFO`
//! causes few socket operations, and would occupy the thread for seconds.

use std::time::{Duration, Instant};

use tokio::task::yield_now;

const LENGTH: Duration = Duration::from_millis(1);

/// The time since a client's task has last yielded.
#[derive(Default)]
pub(crate) struct TimeSlice {
    /// A slice starts when it is first checked, because most slices are never checked.
    began_at: Option<Instant>,
}

impl TimeSlice {
    /// Yields to the runtime and begins a new slice if this one has ended.
    pub(crate) async fn yield_if_used(&mut self) {
        if self.began_at.get_or_insert_with(Instant::now).elapsed() >= LENGTH {
            yield_now().await;
            self.began_at = Some(Instant::now());
        }
    }
}
