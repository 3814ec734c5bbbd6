//! Executes a [`Pipeline`](super::parts::Pipeline) in one step. Reads share a read view. If the pipeline contains a
//! write, all its requests share a log entry (`writes.rs`).

use std::{collections::VecDeque, io, mem, time::Duration};

use bytes::Bytes;
use host_io::RequestError;
use kernel::{Budget, ClusterTime, FatalError, ReadView, Refusal, tables::TURN_WORK_MAX};
use store::{
    Batch, CommandArgs, PIPELINE_REPLY_BYTES_MAX, ReadConditions, ReadResult, Reply, ReplyLimits,
    commands::{CommandSpec, lookup_command},
    error_texts::NOT_DONE,
};
use tokio::time::Instant;

use super::{
    Server,
    client::{Client, NextStep, REPLY_BUFFER_BYTES},
    limits::{self, NO_MEMORY_FOR_REPLY},
    parts::{Commands, Content, Part},
    placement::{self, Work},
    slow_log::{logged_args, record_commands, record_server_command},
    time_slice::TimeSlice,
};

/// The budget for a first attempt at a potentially long read: about a millisecond. Most collections and ranges are
/// small.
const TRIAL_WORK_MAX: u64 = TURN_WORK_MAX / 4;

/// How long a read waits for its `keymiss` events to be published.
const MISS_EVENT_TIMEOUT: Duration = Duration::from_secs(1);

/// The error for a request that timed out waiting for a majority. Clients retry on this error.
pub(super) const NO_MAJORITY: &str = "LOADING This node cannot reach a majority of the cluster or has fallen behind, \
                                      so nothing was done. Try again, or ask another node.";

/// How an attempt at a group of reads has ended.
enum ReadProgress {
    /// At least one was executed.
    Advanced,
    /// None was executed, because the replies need this much memory, in bytes.
    NeedsMemory(usize),
}

/// Executes read-only commands until there is no room for more replies. `cluster_time` is the current cluster time.
fn read_now(
    view: &ReadView,
    database: u8,
    calls: &[CommandArgs],
    cluster_time: ClusterTime,
    reply: &mut Reply,
    limits: ReplyLimits,
) -> Result<ReadResult, FatalError> {
    // Draw a random seed only if a command needs one, because drawing it costs more than most commands do.
    let is_nondeterministic = |command: &CommandArgs| {
        lookup_command(&command.0[0]).is_some_and(|spec| spec.has(CommandSpec::NONDETERMINISTIC))
    };
    let seed = if calls.iter().any(is_nondeterministic) { host_io::random_u64() } else { 0 };
    store::run_read_only_within(
        view,
        database,
        calls,
        ReadConditions { seed, cluster_time, wall_us: host_io::wall_us() },
        reply,
        limits,
    )
}

impl Client {
    /// Executes a command of the store while the pipeline is empty.
    pub(super) async fn execute_alone(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
    ) -> io::Result<()> {
        self.pipeline.add_command(self.session.database, false, spec, args);
        self.execute_pipeline().await
    }

    /// Executes the pipeline and writes the replies. If the replies to reads are long, the remaining requests wait
    /// until those replies are sent.
    pub(super) async fn execute_pipeline(&mut self) -> io::Result<()> {
        if self.pipeline.is_split {
            self.execute_first_part().await?;
        } else if self.pipeline.has_writes {
            let mut parts = mem::take(&mut self.pipeline.parts);
            self.write_parts(&mut parts).await?;
            if !self.pipeline.is_split {
                self.pipeline.parts = parts;
            }
        } else {
            let mut time_slice = TimeSlice::default();
            while self.read_first_part().await?
                && !self.pipeline.is_empty()
                && self.reply.bytes.len() <= REPLY_BUFFER_BYTES
            {
                if !event_loop::is_current() {
                    time_slice.yield_if_used().await;
                }
            }
        }
        if self.pipeline.is_empty() {
            self.pipeline.clear();
        }
        Ok(())
    }

    /// Executes the first part as a step of its own.
    async fn execute_first_part(&mut self) -> io::Result<()> {
        if let Some(part) = self.pipeline.parts.pop_front_if(|part| part.has_writes()) {
            return self.write_parts(&mut VecDeque::from([part])).await;
        }
        self.read_first_part().await?;
        self.pipeline.release_view();
        Ok(())
    }

    /// Executes the first part, which has no writes. False if some of its reads are left.
    async fn read_first_part(&mut self) -> io::Result<bool> {
        let Some(part) = self.pipeline.parts.pop_front() else { return Ok(true) };
        let Part { database, is_muted, content: Content::Commands(mut commands) } = part else {
            return self.answer_without_store(part).await.map(|()| true);
        };
        let shares_view = self.pipeline.view.is_some();
        if !shares_view {
            self.pipeline.view = Some(self.view_for(&commands).await);
        }
        let begin = self.reply.bytes.len();
        if let ReadProgress::NeedsMemory(bytes) = self.read(database, &mut commands, 0).await? {
            // Boxed, because few reads wait, but an inline future would enlarge that of every client.
            Box::pin(self.read_with_memory(database, &mut commands, bytes, shares_view)).await?;
        }
        if is_muted {
            self.usage.discard_replies(&mut self.reply, begin);
        }
        if commands.calls.is_empty() {
            return Ok(true);
        }
        self.pipeline.parts.push_front(Part {
            database,
            is_muted,
            content: Content::Commands(commands),
        });
        Ok(false)
    }

    /// Waits for the memory that the replies need, and executes the reads again. A view keeps old writes in memory, so
    /// it is dropped meanwhile, unless earlier reads of the pipeline have seen it.
    async fn read_with_memory(
        &mut self,
        database: u8,
        commands: &mut Commands,
        mut bytes: usize,
        shares_view: bool,
    ) -> io::Result<()> {
        placement::prepare_for(Work::Backpressure).await;
        loop {
            if !shares_view {
                self.pipeline.view = None;
            }
            let waiting = self.usage.wait_for_reply_memory(&self.session, &mut self.reply, bytes);
            let Some(reserved_bytes) = waiting.await else {
                commands.calls.drain(..).for_each(|_| self.reply.error(NO_MEMORY_FOR_REPLY));
                return Ok(());
            };
            if !shares_view {
                self.pipeline.view = Some(self.fresh_view().await);
            }
            match self.read(database, commands, reserved_bytes).await? {
                ReadProgress::Advanced => return Ok(()),
                ReadProgress::NeedsMemory(more) => bytes = more,
            }
        }
    }

    /// The view for these reads and those in the pipeline. Their keys are tracked first, so that no change is missed.
    async fn view_for(&mut self, first: &Commands) -> Result<ReadView, RequestError> {
        self.tracking.track_reads(&first.calls);
        let later = mem::take(&mut self.pipeline.parts);
        for part in &later {
            if let Content::Commands(commands) = &part.content {
                self.tracking.track_reads(&commands.calls);
            }
        }
        self.pipeline.parts = later;
        self.fresh_view().await
    }

    async fn fresh_view(&mut self) -> Result<ReadView, RequestError> {
        let freshness = self.session.level.read.freshness(self.session.last_seen);
        self.session.server.service.view_as(freshness, self.session.retry_budget()).await
    }

    /// Writes the replies to a part for which the store has nothing to do.
    pub(super) async fn answer_without_store(&mut self, part: Part) -> io::Result<()> {
        let begin = self.reply.bytes.len();
        match part.content {
            Content::Commands(_) => unreachable!("the store executes these"),
            Content::Replies { bytes, .. } => self.reply.bytes.extend_from_slice(&bytes),
            Content::Transaction(transaction) => {
                self.reply.list(0);
                self.finish_transaction(transaction, part.database, &[], Duration::ZERO, begin)
                    .await?;
            }
            // The replies of a log entry are buffered until all are complete, so refuse further server commands once
            // the buffer is too large.
            Content::ServerCommand(..) if begin > 2 * PIPELINE_REPLY_BYTES_MAX => {
                self.reply.error(NO_MEMORY_FOR_REPLY);
            }
            Content::ServerCommand(spec, args) => {
                let logged = logged_args(Some(spec), &args);
                let started = Instant::now();
                self.run_server_command(spec, args, part.database).await?;
                record_server_command(
                    &self.session,
                    &self.reply,
                    Some(spec),
                    logged,
                    started.elapsed(),
                    begin,
                );
            }
        }
        if part.is_muted {
            self.reply.bytes.truncate(begin);
        }
        Ok(())
    }

    /// Executes a deferred server command, with the connection state from the time at which it was deferred.
    pub(super) async fn run_server_command(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
        database: u8,
    ) -> io::Result<()> {
        placement::prepare_for(Work::Command).await;
        let later_database = mem::replace(&mut self.session.database, database);
        let later_transaction = self.transaction.suspend();
        self.publish_state();
        self.request.is_deferred = true;
        // Boxed, because the call is recursive: other requests reach this function through `respond`.
        self.request.closes_connection |=
            Box::pin(self.respond(Some(spec), args)).await? == NextStep::Close;
        self.request.is_deferred = false;
        self.session.database = later_database;
        self.transaction.resume(later_transaction);
        self.publish_state();
        Ok(())
    }

    /// Executes reads on the pipeline's view, and removes them from `commands`. The client holds `reserved_bytes` of
    /// memory for the replies.
    async fn read(
        &mut self,
        database: u8,
        Commands { calls, indexes }: &mut Commands,
        reserved_bytes: usize,
    ) -> io::Result<ReadProgress> {
        let view = match self.pipeline.view.take().expect("the caller has provided a view") {
            Ok(view) => view,
            Err(error) => {
                reply_error(&mut self.reply, &error, mem::take(calls).len())?;
                self.pipeline.view = Some(Err(error));
                return Ok(ReadProgress::Advanced);
            }
        };
        let begin = self.reply.bytes.len();
        let started = Instant::now();
        let mut is_on_loop = event_loop::is_current();
        let result = loop {
            let result;
            (*calls, result) =
                self.run_reads(&view, database, mem::take(calls), reserved_bytes).await?;
            if result.executed > 0 || !mem::take(&mut is_on_loop) {
                break result;
            }
        };
        let elapsed = started.elapsed();
        self.pipeline.view = Some(Ok(view));
        let done = result.executed;
        if let (0, Some(bytes)) = (done, result.needed_bytes) {
            return Ok(ReadProgress::NeedsMemory(bytes));
        }
        if self.usage.reserve_reply_memory(&self.reply).is_err() {
            let bytes = self.reply.bytes.len();
            self.reply.bytes.truncate(begin);
            return Ok(ReadProgress::NeedsMemory(bytes));
        }
        self.session.server.stats.record_lookups(result.lookups);
        record_commands(
            &self.session,
            &calls[..done],
            &indexes[..done],
            elapsed,
            &self.reply.bytes[begin..],
        );
        if !result.miss_events.is_empty() {
            placement::prepare_for(Work::Observers).await;
            publish_misses(&self.session.server, result.miss_events).await;
        }
        calls.drain(..done);
        indexes.drain(..done);
        Ok(ReadProgress::Advanced)
    }

    /// Executes a prefix of these reads and writes its replies. Hands all of `calls` back with the result.
    async fn run_reads(
        &mut self,
        view: &ReadView,
        database: u8,
        calls: Vec<CommandArgs>,
        reserved_bytes: usize,
    ) -> io::Result<(Vec<CommandArgs>, ReadResult)> {
        let is_long_running = self.pipeline.is_long_running;
        let room = limits::reply_limits(&self.session.server);
        let mut reply = mem::take(&mut self.reply);
        // Long-running reads are executed one by one, so that the rest is skipped if the client disconnects.
        let count = if is_long_running { 1 } else { calls.len() };
        let now = self.session.server.service.cluster_time(view);
        // Other clients share this thread, so reads that turn out to be long are retried on another thread.
        let work_max = if is_long_running { TRIAL_WORK_MAX } else { TURN_WORK_MAX };
        let budget = event_loop::budget().unwrap_or_else(|| Budget::new(work_max));
        let short_view = view.with_budget(&budget);
        let mut short = ReadResult::default();
        for group in calls.chunks(count) {
            let begin = reply.bytes.len();
            let result = read_now(&short_view, database, group, now, &mut reply, room);
            if budget.is_exhausted() {
                reply.bytes.truncate(begin);
                break;
            }
            short += result.map_err(|fault| io::Error::other(fault.to_string()))?;
            if reply.bytes.len() > room.stop_after_bytes {
                break;
            }
        }
        if short.executed > 0 {
            self.reply = reply;
            return Ok((calls, short));
        }
        let was_on_loop = event_loop::is_current();
        self.placement.prepare_for_recurring(Work::LongRead).await;
        if was_on_loop {
            // Other clients may have used up the turn's budget, so the read may be short after all, and must not queue
            // behind long reads.
            self.reply = reply;
            return Ok((calls, short));
        }
        let view = view.clone();
        let memory = &self.session.server.node_server.response_memory;
        let room = ReplyLimits { room_bytes: reserved_bytes.max(memory.long_read_bytes()), ..room };
        let run = move || {
            let result = read_now(&view, database, &calls[..count], now, &mut reply, room);
            (reply, calls, result)
        };
        let _turn = memory.begin_long_read().await;
        let (reply, calls, result) =
            tokio::task::spawn_blocking(run).await.expect("a read does not panic");
        self.reply = reply;
        let result = result.map_err(|fault| io::Error::other(fault.to_string()))?;
        Ok((calls, result))
    }
}

/// Publishes the event `keymiss` for reads. Without a leader it is lost, and the reads succeed nevertheless.
async fn publish_misses(server: &Server, commands: Vec<CommandArgs>) {
    if server.service.has_leader() {
        let publishing =
            server.service.write(Batch { commands, ..Batch::default() }, None, MISS_EVENT_TIMEOUT);
        let _ = tokio::time::timeout(MISS_EVENT_TIMEOUT, publishing).await;
    }
}

/// Replies with an error. If the outcome is unknown, the connection is closed instead, which clients interpret
/// correctly.
pub(super) fn reply_error(
    reply: &mut Reply,
    error: &RequestError,
    replies: usize,
) -> io::Result<()> {
    let text = error_text(error)?;
    (0..replies).for_each(|_| reply.error(text.as_bytes()));
    Ok(())
}

/// The text of the error for a request that had no effect.
pub(super) fn error_text(error: &RequestError) -> io::Result<String> {
    let text = match error {
        RequestError::Refused(Refusal::NoLeader | Refusal::LeadershipLost | Refusal::Transferring) => {
            NO_MAJORITY.to_owned()
        }
        RequestError::Refused(Refusal::DiskFull) => {
            "MISCONF The disk is full, or has no room for the result, so nothing was written. Delete keys or add \
             space: see `archipel docs disks`."
                .to_owned()
        }
        RequestError::Refused(Refusal::NotCaughtUp { .. }) => {
            "LOADING This node has not yet applied what you have seen. Try again, or ask another node.".to_owned()
        }
        RequestError::Refused(refusal) => format!("{NOT_DONE}: {refusal}"),
        RequestError::Unknown => {
            return Err(io::Error::other("the outcome of the request is unknown"));
        }
        error => format!("{NOT_DONE}: {error}"),
    };
    Ok(text)
}
