//! Commands that only read (peek, stats and lists), and those that change many jobs or a tube (kick and pause-tube).

use bytes::Bytes;
use kernel::ReadView;
use queue::{
    Command, KickSource, Query, QueueStats, Response, TASKS_PER_ENTRY_MAX, TaskDetails, TaskId,
    WaitingState,
    protocol::{Reply, Request, list},
};
use queue_service::PayloadSlot;
use service::RetryBudget;

use super::{
    DEFAULT_TUBE,
    client::Client,
    proposals::{error_reply, to_ms},
    stats,
};

impl Client {
    /// Replies to a command that only reads.
    pub(super) async fn run_read_only(&self, request: Request) -> Result<Reply, Reply> {
        let view = self.read_view().await?;
        let first = |state| Query::Peek { queue: self.used_tube.clone(), state };
        match request {
            Request::Peek(job) => self.peek(view, Query::Get { task: TaskId(job) }).await,
            Request::PeekReady => self.peek(view, first(WaitingState::Ready)).await,
            Request::PeekDelayed => self.peek(view, first(WaitingState::Delayed)).await,
            Request::PeekBuried => self.peek(view, first(WaitingState::Buried)).await,
            Request::StatsJob(job) => {
                let now = self.server.service.cluster_time(&view);
                let details = find(view, Query::Get { task: TaskId(job) }).await?;
                Ok(Reply::Page(stats::job_stats(&details, now)))
            }
            Request::StatsTube(tube) => self.stats_tube(view, tube).await,
            Request::Stats => {
                let tubes = self.tubes(view.clone()).await?.len();
                match run_query(view, Query::Totals).await? {
                    Response::Totals { counts, .. } => {
                        Ok(Reply::Page(stats::server_stats(&self.server, &counts, tubes)))
                    }
                    _ => Err(Reply::InternalError),
                }
            }
            Request::ListTubes => Ok(Reply::Page(list(&self.tubes(view).await?))),
            // All other commands are handled elsewhere.
            _ => Err(Reply::InternalError),
        }
    }

    async fn peek(&self, view: ReadView, query: Query) -> Result<Reply, Reply> {
        let slot = self.reserve_payload().await?;
        let details = find(view, query).await?;
        Ok(Reply::Found(details.id.0, slot.attach_to(details.payload)))
    }

    /// Waits for room for the body of a job, until the request's time limit.
    pub(super) async fn reserve_payload(&self) -> Result<PayloadSlot, Reply> {
        let service = &self.server.service;
        let budget = RetryBudget::from(self.server.node_server.limits.request_timeout);
        budget
            .run(service.node.clock(), || service.reserve_payload())
            .await
            .map_err(|_| Reply::OutOfMemory)
    }

    /// Makes buried or delayed jobs of the used tube ready, in batches.
    pub(super) async fn kick(&self, count: u32) -> Result<Reply, Reply> {
        let mut left = count;
        let mut kicked = 0;
        let mut source = KickSource::Any;
        while left > 0 {
            let batch = left.min(TASKS_PER_ENTRY_MAX);
            let command = Command::Kick { queue: self.used_tube.clone(), source, count: batch };
            match self.execute(&command).await? {
                Response::Kicked { source: next_source, count } => {
                    left -= count;
                    kicked += u64::from(count);
                    source = next_source;
                    if count < batch {
                        break;
                    }
                }
                _ => return Err(Reply::InternalError),
            }
        }
        Ok(Reply::Kicked(kicked))
    }

    /// Pauses a tube: no job can be reserved from it for this time.
    pub(super) async fn pause(&self, tube: Bytes, pause_s: u32) -> Result<Reply, Reply> {
        let view = self.read_view().await?;
        self.queue_stats(view, &tube).await?.ok_or(Reply::NotFound)?;
        match self.execute(&Command::Pause { queue: tube, for_ms: Some(to_ms(pause_s)) }).await? {
            Response::Done => Ok(Reply::Paused),
            _ => Err(Reply::InternalError),
        }
    }

    async fn stats_tube(&self, view: ReadView, tube: Bytes) -> Result<Reply, Reply> {
        let now = self.server.service.cluster_time(&view);
        let stats = self.queue_stats(view, &tube).await?.ok_or(Reply::NotFound)?;
        let clients = self.server.stats.tube_stats(&tube).unwrap_or_default();
        Ok(Reply::Page(stats::tube_stats(&stats, clients, now)))
    }

    /// The statistics of a tube. `None` if it has no jobs and no client of this node uses or watches it.
    async fn queue_stats(&self, view: ReadView, tube: &Bytes) -> Result<Option<QueueStats>, Reply> {
        let cluster_time = view.meta().cluster_time;
        let is_known_here = tube == DEFAULT_TUBE || self.server.stats.tube_stats(tube).is_some();
        match run_query(view, Query::Queue { queue: tube.clone() }).await? {
            Response::Queue(stats) if is_known_here || has_jobs(&stats) => Ok(Some(stats)),
            Response::Missing if is_known_here => Ok(Some(QueueStats {
                queue: tube.clone(),
                cluster_time,
                counts: Default::default(),
                settings: Default::default(),
                paused_until: None,
            })),
            Response::Queue(_) | Response::Missing => Ok(None),
            _ => Err(Reply::InternalError),
        }
    }

    /// The names of all tubes that have jobs or that a client of this node uses or watches.
    async fn tubes(&self, view: ReadView) -> Result<Vec<Bytes>, Reply> {
        let mut tubes = self.server.stats.tube_names();
        tubes.push(Bytes::from_static(DEFAULT_TUBE));
        let read = tokio::task::spawn_blocking(move || tubes_with_jobs(&view));
        tubes.extend(read.await.expect("a read does not panic")?);
        tubes.sort();
        tubes.dedup();
        Ok(tubes)
    }

    /// A read view that includes all writes that were replied to before.
    async fn read_view(&self) -> Result<ReadView, Reply> {
        let budget = self.server.node_server.limits.request_timeout.into();
        self.server.service.node.read_view(budget).await.map_err(|error| error_reply(&error.into()))
    }

    async fn execute(&self, command: &Command) -> Result<Response, Reply> {
        let submitted = self.submit_once(command);
        self.retry_until_deadline(command, submitted).await
    }
}

/// Finds a job. Completed and expired tasks no longer count as jobs.
async fn find(view: ReadView, query: Query) -> Result<Box<TaskDetails>, Reply> {
    match run_query(view, query).await? {
        Response::Found(details) if !details.task.state.is_final() => Ok(details),
        Response::Found(_) | Response::Missing => Err(Reply::NotFound),
        _ => Err(Reply::InternalError),
    }
}

/// Runs a query on a blocking thread, since it may read from the disk.
async fn run_query(view: ReadView, query: Query) -> Result<Response, Reply> {
    let response = tokio::task::spawn_blocking(move || respond(&view, &query));
    response.await.expect("a read does not panic")
}

fn respond(view: &ReadView, query: &Query) -> Result<Response, Reply> {
    query.respond(view).map_err(|error| {
        tracing::error!("A read failed: {error}.");
        Reply::InternalError
    })
}

fn tubes_with_jobs(view: &ReadView) -> Result<Vec<Bytes>, Reply> {
    let mut tubes = Vec::new();
    let mut after = None;
    loop {
        let Response::Names { names, more } = respond(view, &Query::Queues { after, limit: 0 })?
        else {
            return Err(Reply::InternalError);
        };
        after = names.last().cloned();
        for queue in names {
            match respond(view, &Query::Queue { queue: queue.clone() })? {
                Response::Queue(stats) if has_jobs(&stats) => tubes.push(queue),
                _ => {}
            }
        }
        if !more {
            return Ok(tubes);
        }
    }
}

const fn has_jobs(stats: &QueueStats) -> bool {
    stats.counts.length() + stats.counts.buried > 0
}
