//! Pipelined commands for keys. Requests that arrive together are executed together: reads share a read view, and with
//! a write among them they share a log entry.

use std::{io, sync::Arc, time::Duration};

use bytes::Bytes;
use framework::level::WriteConcern;
use host_io::RequestError;
use kernel::{Budget, ClusterTime, FatalError, ReadView, Refusal, tables::TURN_WORK_MAX};
use service::RetryBudget;
use store::{
    Batch, CommandArgs, ReadConditions, ReadResult, Reply, ReplyLimits,
    commands::{CommandSpec, lookup_command},
};
use tokio::time::{Instant, timeout_at};

use super::{
    client::{Client, REPLY_BUFFER_BYTES},
    limits::NO_MEMORY_FOR_REPLY,
    stats::index_of,
};

/// The most requests in a batch, and their total size in bytes.
const PIPELINE_MAX: (usize, usize) = (1024, 512 << 10);

/// The budget in which long-running reads are tried first, about a millisecond. Most collections and ranges are small.
const TRIAL_WORK_MAX: u64 = TURN_WORK_MAX / 4;

/// How long a read waits until its misses are published.
const MISS_EVENT_TIMEOUT: Duration = Duration::from_secs(1);

/// The error for a request that has waited for a majority in vain. Clients retry after it.
pub(super) const NO_MAJORITY: &str = "LOADING This node cannot reach a majority of the cluster, so nothing was done. \
                                      Try again, or ask another node.";

/// Requests for keys, in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    pub(super) calls: Vec<CommandArgs>,
    /// The index of each command in the table.
    pub(super) commands: Vec<u16>,
    pub(super) bytes: usize,
    pub(super) has_writes: bool,
    pub(super) is_long_running: bool,
}

impl Pipeline {
    /// True if another request can join the batch. Long-running reads may not share a log entry with others.
    pub(super) fn has_room_for(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        let bytes = self.bytes + bytes_of(args);
        let is_long_running = self.is_long_running || spec.has(CommandSpec::LONG_RUNNING);
        let has_writes = self.has_writes || spec.has(CommandSpec::WRITE);
        self.calls.is_empty()
            || self.calls.len() < PIPELINE_MAX.0
                && bytes < PIPELINE_MAX.1
                && !(is_long_running && has_writes)
    }

    pub(super) fn add(&mut self, spec: &'static CommandSpec, args: Vec<Bytes>) {
        self.commands.push(u16::try_from(index_of(spec)).expect("there are some hundred commands"));
        self.bytes += bytes_of(&args);
        self.has_writes |= spec.has(CommandSpec::WRITE);
        self.is_long_running |= spec.has(CommandSpec::LONG_RUNNING);
        self.calls.push(CommandArgs(args));
    }
}

/// Executes read-only commands until there is no room for more replies. `cluster_time` is the current one.
fn read_now(
    view: &ReadView,
    database: u8,
    calls: &[CommandArgs],
    cluster_time: ClusterTime,
    replies: (&mut Reply, ReplyLimits),
) -> Result<ReadResult, FatalError> {
    // Drawing a random number costs more than most commands.
    let is_nondeterministic = |command: &CommandArgs| {
        lookup_command(&command.0[0]).is_some_and(|spec| spec.has(CommandSpec::NONDETERMINISTIC))
    };
    let seed = if calls.iter().any(is_nondeterministic) { host_io::random_u64() } else { 0 };
    store::run_read_only_within(
        view,
        database,
        calls,
        ReadConditions { seed, cluster_time },
        replies,
    )
}

fn bytes_of(args: &[Bytes]) -> usize {
    args.iter().map(|arg| arg.len() + 4).sum()
}

impl Client {
    /// Executes the pipeline and writes the replies. If they are long, the rest of the requests waits until they are
    /// sent.
    pub(super) async fn execute_pipeline(&mut self) -> io::Result<()> {
        if self.pipeline.calls.is_empty() {
            return Ok(());
        }
        let Pipeline { calls: commands, commands: indexes, has_writes, is_long_running, .. } =
            std::mem::take(&mut self.pipeline);
        if has_writes {
            let (count, begin, started) = (commands.len(), self.reply.bytes.len(), Instant::now());
            let batch = self.propose(self.batch_of(commands), count).await?;
            let replies = &self.reply.bytes[begin..];
            self.record_commands((&batch.commands, &indexes), started.elapsed(), replies);
            Ok(())
        } else {
            self.read((commands, indexes), is_long_running).await
        }
    }

    /// The client's commands as the store executes them.
    pub(super) fn batch_of(&self, commands: Vec<CommandArgs>) -> Batch {
        Batch {
            version: self.reply.version,
            database: self.database,
            permissions: self.script_permissions(&commands),
            commands,
            writer: self.writer(),
            ..Batch::default()
        }
    }

    /// How long the store may retry the client's request.
    pub(super) fn retry_budget(&self) -> RetryBudget {
        let length = self.server.node_server.limits.request_timeout;
        RetryBudget::of_client(
            Instant::now().into_std(),
            length,
            Arc::clone(&self.has_disconnected),
        )
    }

    /// Writes a batch to the log, and returns it. An error is repeated `replies` times.
    pub(super) async fn propose(
        &mut self,
        mut batch: Batch,
        replies: usize,
    ) -> io::Result<Arc<Batch>> {
        let is_tracked = self.track_reads(&batch.commands);
        batch.traces_scripts = self.needs_script_trace(&batch.commands, is_tracked);
        let (batch, budget) = (Arc::new(batch), self.retry_budget());
        let mut response = match self.server.service.write(Arc::clone(&batch), None, budget).await {
            Ok(response) => response,
            Err(error) => return self.reply_error(&error, replies).map(|()| batch),
        };
        if batch.traces_scripts || response.len() > REPLY_BUFFER_BYTES {
            event_loop::leave().await;
        }
        if batch.traces_scripts {
            response = self.use_script_trace(response, is_tracked).await?;
        }
        self.acknowledge(&response, replies).await.map(|()| batch)
    }

    /// Adds the replies to a write, once it is on as many disks as the client wants.
    pub(super) async fn acknowledge(&mut self, response: &[u8], replies: usize) -> io::Result<()> {
        if self.level.write == WriteConcern::All {
            let timeout = self.server.node_server.limits.request_timeout;
            if let Some(text) = self.wait_for_all_disks(timeout).await? {
                (0..replies).for_each(|_| self.reply.error(text.as_bytes()));
                return Ok(());
            }
        }
        self.reply.bytes.extend_from_slice(response);
        Ok(())
    }

    /// Waits until all disks have the client's last write. Returns an error text if some do not have it in time.
    async fn wait_for_all_disks(&self, timeout: Duration) -> io::Result<Option<String>> {
        let (written, total) = self.wait_for_disks(usize::MAX, timeout).await?;
        Ok((written < total).then(|| {
            format!("NOTALL The write succeeded, but only {written} of {total} disks have it yet")
        }))
    }

    /// Waits until `wanted` disks have all writes of this client. Returns how many have them and how many there are.
    pub(super) async fn wait_for_disks(
        &self,
        wanted: usize,
        timeout: Duration,
    ) -> io::Result<(usize, usize)> {
        let service = &self.server.service;
        let view =
            service.local_view().await.map_err(|error| io::Error::other(error.to_string()))?;
        let last = view.meta().applied.index.0;
        Ok(service.wait_for_disks(last, wanted, timeout).await)
    }

    /// Executes reads on one read view.
    async fn read(
        &mut self,
        (calls, commands): (Vec<CommandArgs>, Vec<u16>),
        is_long_running: bool,
    ) -> io::Result<()> {
        self.track_reads(&calls);
        let budget = self.retry_budget();
        let freshness = self.level.read.freshness(self.last_seen);
        match self.server.service.view_as(freshness, budget).await {
            Ok(view) => self.read_at(view, (calls, commands), is_long_running).await,
            Err(error) => self.reply_error(&error, calls.len()),
        }
    }

    /// Executes reads. If there is no memory for their replies, they wait for it and are executed again.
    async fn read_at(
        &mut self,
        view: ReadView,
        (mut calls, mut commands): (Vec<CommandArgs>, Vec<u16>),
        is_long_running: bool,
    ) -> io::Result<()> {
        let (begin, mut started) = (self.reply.bytes.len(), Instant::now());
        let deadline = started + self.server.node_server.limits.request_timeout;
        let mut is_on_loop = event_loop::is_current();
        let (result, elapsed) = loop {
            let result;
            (calls, result) = self.run_reads(&view, calls, is_long_running).await?;
            if result.executed == 0 && std::mem::take(&mut is_on_loop) {
                continue;
            }
            let elapsed = started.elapsed();
            if self.reserve_reply_memory().is_ok() {
                break (result, elapsed);
            }
            event_loop::leave().await;
            let length = self.reply.bytes.len();
            self.reply.bytes.truncate(begin);
            self.reply.bytes.shrink_to(REPLY_BUFFER_BYTES);
            if timeout_at(deadline, self.usage.replies.wait_to_repeat(length)).await.is_err() {
                (0..result.executed).for_each(|_| self.reply.error(NO_MEMORY_FOR_REPLY));
                break (result, elapsed);
            }
            started = Instant::now();
        };
        let done = result.executed;
        self.server.stats.record_lookups(result.lookups);
        let executed = (&calls[..done], &commands[..done]);
        self.record_commands(executed, elapsed, &self.reply.bytes[begin..]);
        if result.has_miss_events {
            event_loop::leave().await;
            self.publish_misses(view, calls[..done].to_vec()).await?;
        } else if view.is_slow_to_drop() {
            tokio::task::spawn_blocking(move || drop(view));
        }
        calls.drain(..done);
        commands.drain(..done);
        let bytes = calls.iter().map(|CommandArgs(args)| bytes_of(args)).sum();
        self.pipeline = Pipeline { calls, commands, bytes, has_writes: false, is_long_running };
        Ok(())
    }

    /// Publishes the event `keymiss` for reads. Without a leader it is lost, and the reads succeed nevertheless.
    async fn publish_misses(&self, view: ReadView, reads: Vec<CommandArgs>) -> io::Result<()> {
        let database = self.database;
        let commands =
            tokio::task::spawn_blocking(move || store::miss_events(&view, database, &reads))
                .await?;
        let commands = commands.map_err(|fault| io::Error::other(fault.to_string()))?;
        if !commands.is_empty() && self.server.service.has_leader() {
            let publishing = self.server.service.write(
                Batch { commands, ..Batch::default() },
                None,
                MISS_EVENT_TIMEOUT,
            );
            let _ = tokio::time::timeout(MISS_EVENT_TIMEOUT, publishing).await;
        }
        Ok(())
    }

    /// Writes the replies to the first of these reads, and returns all of the reads.
    async fn run_reads(
        &mut self,
        view: &ReadView,
        calls: Vec<CommandArgs>,
        is_long_running: bool,
    ) -> io::Result<(Vec<CommandArgs>, ReadResult)> {
        let (database, room) = (self.database, self.reply_room());
        let mut reply = std::mem::take(&mut self.reply);
        // Long-running reads are executed one by one, so that the rest is skipped if the client disconnects.
        let count = if is_long_running { 1 } else { calls.len() };
        let now = self.server.service.cluster_time();
        // Other clients share this thread, so reads that turn out to be long are repeated on another one.
        let work_max = if is_long_running { TRIAL_WORK_MAX } else { TURN_WORK_MAX };
        let budget = event_loop::budget().unwrap_or_else(|| Budget::new(work_max));
        let (short_view, mut short) = (view.with_budget(&budget), ReadResult::default());
        for group in calls.chunks(count) {
            let begin = reply.bytes.len();
            let result = read_now(&short_view, database, group, now, (&mut reply, room));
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
        if event_loop::is_current() {
            // Others may have used the budget of the turn, and a short read must not wait behind long ones.
            event_loop::leave().await;
            self.reply = reply;
            return Ok((calls, short));
        }
        let view = view.clone();
        let run = move || {
            let result = read_now(&view, database, &calls[..count], now, (&mut reply, room));
            (reply, calls, result)
        };
        let _permit = self.server.long_reads.acquire().await;
        let (reply, calls, result) =
            tokio::task::spawn_blocking(run).await.expect("a read does not panic");
        self.reply = reply;
        let result = result.map_err(|fault| io::Error::other(fault.to_string()))?;
        Ok((calls, result))
    }

    /// Replies with an error. If the outcome is unknown, the connection is closed instead, which clients interpret
    /// correctly.
    pub(super) fn reply_error(&mut self, error: &RequestError, replies: usize) -> io::Result<()> {
        let text = match error {
            RequestError::Refused(Refusal::NoLeader | Refusal::LeadershipLost | Refusal::Transferring) => {
                NO_MAJORITY.to_owned()
            }
            RequestError::Refused(Refusal::DiskFull) => {
                "MISCONF The disk is full, so nothing was written. Reads still work, and writes will when there is \
                 space."
                    .to_owned()
            }
            RequestError::Refused(Refusal::NotCaughtUp { .. }) => {
                "LOADING This node has not yet applied what you have seen. Try again, or ask another node.".to_owned()
            }
            RequestError::Refused(refusal) => format!("ERR Not done: {refusal}"),
            RequestError::Unknown => {
                return Err(io::Error::other("the outcome of the request is unknown"));
            }
            error => format!("ERR Not done: {error}"),
        };
        (0..replies).for_each(|_| self.reply.error(text.as_bytes()));
        Ok(())
    }
}
