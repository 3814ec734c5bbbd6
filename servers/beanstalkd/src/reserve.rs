//! The commands reserve, reserve-with-timeout and reserve-job.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use queue::{Command, Query, Response, TaskId, protocol::Reply};
use tokio::time::{Instant, sleep};

use super::{
    client::{Client, read_until_eof},
    proposals::error_reply,
};
use event_loop::{Socket, sleep_until_deadline};
use queue_service::{
    LeaseOptions, QueueService, TakeFilter, TimedDelivery, WaitGuard, timed_deliveries,
};
use service::{RETRY_PAUSE, RetryBudget};
use system_access::queue::Consumer;

/// A waiting client gets `DEADLINE_SOON` this long before the time-to-run (TTR) of one of its jobs expires.
const SAFETY_MARGIN: Duration = Duration::from_secs(1);

/// If a client half-closes its connection this soon after `reserve`, a ready job may not have reached it yet. After
/// this window no job is taken for the client, because it may have died instead, and the job would lose an attempt.
const HALF_CLOSE_WINDOW: Duration = Duration::from_secs(1);

/// Why a client stops waiting for a job.
enum WakeReason {
    Job(TimedDelivery),
    Timeout,
    /// The time-to-run (TTR) of a job that the client has reserved is about to expire.
    DeadlineSoon,
    /// An attempt to reserve a job had an unknown outcome, so the client may hold a job that was never sent to it.
    UncertainTake,
    /// The client has closed its sending side, as `nc -N` does, and may still read replies.
    HalfClosed,
    /// The connection has failed, or must be closed because this node is cut off. The protocol has no reply for that.
    Disconnected,
}

impl Client {
    /// Reserves a job from a watched tube. `None` if the connection ends while the client waits.
    pub(super) async fn reserve(&mut self, wait_s: Option<u32>, socket: &Socket) -> Option<Reply> {
        // Refuse too many tubes here, because the service would treat the invalid filter as a bug and stop the node.
        if self.watched_tubes.len() > queue::QUEUES_MAX {
            return Some(Reply::OutOfMemory);
        }
        self.mark_worker();
        let mut queues = self.watched_tubes.clone();
        queues.sort();
        let filter = Arc::new(TakeFilter { queues, kinds: Vec::new() });
        let node_server = Arc::clone(&self.server.node_server);
        let request = node_server.system.consumers.begin_request(Consumer {
            protocol: "beanstalkd",
            address: self.address,
            user: None,
            filter: Arc::clone(&filter),
        });
        let reply = self.reserve_from(&filter, wait_s, socket).await;
        if let Some(Reply::Reserved(job, _)) = &reply {
            let lease = self
                .reserved_jobs
                .get(job)
                .map(|end| end.saturating_duration_since(Instant::now()));
            request.count_delivery(lease.unwrap_or_default().as_secs().saturating_mul(1000));
        }
        reply
    }

    async fn reserve_from(
        &mut self,
        filter: &Arc<TakeFilter>,
        wait_s: Option<u32>,
        socket: &Socket,
    ) -> Option<Reply> {
        if let Some(reply) = self.find_unreported_job().await {
            return Some(reply);
        }
        let is_deadline_soon = self.is_deadline_soon().await;
        if wait_s == Some(0) || is_deadline_soon {
            let otherwise = if is_deadline_soon { Reply::DeadlineSoon } else { Reply::TimedOut };
            return Some(self.reserve_now(filter, otherwise).await);
        }
        let timeout = wait_s.map(|wait_s| Instant::now() + Duration::from_secs(wait_s.into()));
        self.count_waiting(true);
        let reply = self.wait(filter, timeout, socket).await;
        self.count_waiting(false);
        reply
    }

    /// Reserves a job if one is ready.
    async fn reserve_now(&mut self, filter: &TakeFilter, otherwise: Reply) -> Reply {
        let service = &self.server.service;
        let lease_options = self.lease_options();
        let budget = RetryBudget::from(self.server.node_server.limits.request_timeout);
        match budget.run(service.node.clock(), || service.take_now(filter, lease_options, 1)).await
        {
            Ok(mut deliveries) => {
                deliveries.pop().map_or(otherwise, |delivery| self.reserved_reply(delivery))
            }
            Err(error) => {
                service.note_uncertain_take(&error);
                error_reply(&error)
            }
        }
    }

    /// Finds a job that is reserved for this client but was never sent to it, because the response was lost when a
    /// leader died.
    async fn find_unreported_job(&mut self) -> Option<Reply> {
        let is_known = |task: TaskId| self.reserved_jobs.contains_key(&task.0);
        let (task, payload, time_left) = self.unreported_jobs.find(is_known).await?;
        self.reserved_jobs.insert(task.0, Instant::now() + time_left);
        Some(Reply::Reserved(task.0, payload))
    }

    /// Waits until a job is ready. As in beanstalkd, a half-closed connection ends the wait like a timeout. `None` if
    /// the connection fails, or if the client must move to another node.
    async fn wait(
        &mut self,
        filter: &Arc<TakeFilter>,
        timeout: Option<Instant>,
        socket: &Socket,
    ) -> Option<Reply> {
        let service: Arc<QueueService> = Arc::clone(&self.server.service);
        let started_at = Instant::now();
        loop {
            let mut wait_guard = service.wait(filter, self.lease_options());
            let wake_reason = self.wait_for_wake(&mut wait_guard, timeout, socket).await;
            let waited = started_at.elapsed();
            let delivery = match wake_reason {
                WakeReason::Job(delivery) => return Some(self.reserved_reply(delivery)),
                // Wait for a reservation that is in flight: if it succeeds, the job belongs to this client.
                _ => wait_guard.leave().await,
            };
            if let Some(delivery) = delivery {
                let reply = self.reserved_reply(delivery);
                if matches!(wake_reason, WakeReason::Disconnected) {
                    return None;
                }
                return Some(reply);
            }
            match wake_reason {
                WakeReason::HalfClosed if waited < HALF_CLOSE_WINDOW => {
                    return Some(self.reserve_now(filter, Reply::TimedOut).await);
                }
                WakeReason::Timeout => {
                    self.server.node_server.confirm_timeout().await.ok()?;
                    return Some(Reply::TimedOut);
                }
                WakeReason::HalfClosed => return Some(Reply::TimedOut),
                WakeReason::DeadlineSoon => return Some(Reply::DeadlineSoon),
                WakeReason::Disconnected => return None,
                WakeReason::UncertainTake | WakeReason::Job(_) => {
                    match self.find_unreported_job().await {
                        Some(reply) => return Some(reply),
                        None => sleep(RETRY_PAUSE).await,
                    }
                }
            }
        }
    }

    /// Waits until a job is reserved or something else ends the wait.
    async fn wait_for_wake(
        &mut self,
        wait_guard: &mut WaitGuard,
        timeout: Option<Instant>,
        socket: &Socket,
    ) -> WakeReason {
        let node_server = Arc::clone(&self.server.node_server);
        loop {
            let next_deadline =
                self.reserved_jobs.values().min().map(|deadline| *deadline - SAFETY_MARGIN);
            tokio::select! {
                delivery = wait_guard.task() => return WakeReason::Job(delivery),
                () = sleep_until_deadline(timeout) => return WakeReason::Timeout,
                () = sleep_until_deadline(next_deadline) => {
                    if self.is_deadline_soon().await {
                        return WakeReason::DeadlineSoon;
                    }
                }
                _ = node_server.wait_for_dismissal() => return WakeReason::Disconnected,
                () = self.unreported_jobs.suspected() => return WakeReason::UncertainTake,
                end = read_until_eof(&mut self.decoder, socket) => {
                    return if end.is_ok() { WakeReason::HalfClosed } else { WakeReason::Disconnected };
                }
            }
        }
    }

    /// Reserves the job with this id, whatever its tube.
    pub(super) async fn reserve_job(&mut self, job: u64) -> Result<Reply, Reply> {
        let slot = self.reserve_payload().await?;
        let holder = Some(self.connection_id);
        let command = Command::TakeTask { task: TaskId(job), lease_ms: None, holder };
        // If the response is lost, the job is found later among those that the connection has reserved.
        let result = self.retry_until_deadline(&command, self.submit(&command, None)).await;
        // As in beanstalkd, `reserve-job` makes a client a worker only if it gets the job. If the response was lost, it
        // may have got the job.
        if !matches!(result, Ok(Response::Failed(_))) {
            self.mark_worker();
        }
        match result? {
            Response::Delivered { cluster_time, tasks } => {
                let mut delivery =
                    timed_deliveries(cluster_time, tasks).pop().ok_or(Reply::NotFound)?;
                delivery.task.payload = slot.attach_to(delivery.task.payload);
                Ok(self.reserved_reply(delivery))
            }
            Response::Failed(_) => Err(Reply::NotFound),
            _ => Err(Reply::InternalError),
        }
    }

    fn reserved_reply(&mut self, delivery: TimedDelivery) -> Reply {
        let deadline = Instant::now() + Duration::from_millis(delivery.lease_ms());
        let job: u64 = delivery.task.task.0;
        let body: Bytes = delivery.task.payload;
        self.reserved_jobs.insert(job, deadline);
        Reply::Reserved(job, body)
    }

    fn lease_options(&self) -> LeaseOptions {
        LeaseOptions { lease_ms: None, holder: Some(self.connection_id) }
    }

    /// True if the time-to-run (TTR) of a reserved job is about to expire. Forgets jobs that the client no longer
    /// holds.
    async fn is_deadline_soon(&mut self) -> bool {
        let soon = Instant::now() + SAFETY_MARGIN;
        if self.reserved_jobs.values().all(|deadline| *deadline > soon) {
            return false;
        }
        if let Ok(view) = self.server.service.local_view().await
            && let Ok(Response::Held { tasks, .. }) =
                (Query::Held { holder: self.connection_id }).respond(&view)
        {
            self.reserved_jobs.retain(|job, _| tasks.iter().any(|task| task.task.0 == *job));
        }
        self.reserved_jobs.values().any(|deadline| *deadline <= soon)
    }

    fn mark_worker(&mut self) {
        if !self.is_worker {
            self.is_worker = true;
            self.server.stats.totals().workers += 1;
        }
    }

    fn count_waiting(&self, is_waiting: bool) {
        let change = |count: &mut u64| *count = if is_waiting { *count + 1 } else { *count - 1 };
        change(&mut self.server.stats.totals().waiting);
        for tube in &self.watched_tubes {
            self.server.stats.totals().change(tube, |stats| change(&mut stats.waiting));
        }
    }
}
