//! Blocking commands: `BLPOP`, `BLMOVE`, `BZPOPMIN`, `XREAD BLOCK`, `XREADGROUP BLOCK` and others.
//!
//! The store itself never blocks: there such a command takes an item or returns nothing. The command of a client that
//! got nothing waits in a queue, and is executed again when there is an item.

use std::{io, pin::pin, sync::Arc, time::Duration};

use bytes::Bytes;
use event_loop::Socket;
use front::server::{sleep_until_deadline, wait_for_stop};
use host::RequestError;
use store::{
    Batch, CommandArgs,
    commands::{CommandSpec, TimeoutArgument},
};
use store_service::{PopGuard, ReadGuard, StoreService, is_empty_reply};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    client::{Client, NextStep},
    clients::Unblock,
    connection::equals_ignoring_case,
    decoder::Decoder,
    disconnect::read_ahead,
    push::Push,
};

/// The shortest and the longest pause between two searches for idle entries. `XCLAIM` can make one idle at any time.
const CLAIM_PAUSE_MS: (u64, u64) = (20, 1000);

/// How long a command may block: `Some(None)` is without a limit, and `None` is not at all.
fn blocking_timeout(spec: &CommandSpec, args: &[Bytes]) -> Option<Option<Duration>> {
    let seconds = |arg: &Bytes| {
        let seconds: f64 = std::str::from_utf8(arg).ok()?.parse().ok()?;
        let timeout = Duration::try_from_secs_f64(seconds).ok()?;
        Some((!timeout.is_zero()).then_some(timeout))
    };
    match spec.timeout_argument() {
        TimeoutArgument::AfterBlock => {
            let ms: u64 = std::str::from_utf8(spec.block_argument(args)?).ok()?.parse().ok()?;
            Some((ms > 0).then(|| Duration::from_millis(ms)))
        }
        TimeoutArgument::First => seconds(&args[1]),
        TimeoutArgument::Last => seconds(args.last()?),
    }
}

/// What a blocked client waits for.
enum Wait {
    /// An item that only this client gets.
    Pop(PopGuard),
    /// A change of a stream.
    Read(ReadGuard),
}

/// Why a client waits no longer.
enum WaitStep {
    /// The command was executed and has this reply.
    Served(Bytes),
    /// A key has changed or an entry can be claimed, and the command is tried again.
    Changed,
    TimedOut,
    /// Another client has ended the command.
    Unblocked(Unblock),
}

impl Wait {
    /// Waits for the reply or for a change. Cancel safe.
    async fn ended(&mut self) -> io::Result<WaitStep> {
        match self {
            Self::Pop(guard) => guard.served().await.map(WaitStep::Served).map_err(unknown_outcome),
            Self::Read(guard) => {
                guard.woken().await;
                Ok(WaitStep::Changed)
            }
        }
    }
}

/// Waits until `XREADGROUP` with `CLAIM` can claim an entry. For other commands this never ends.
async fn wait_until_claimable(
    service: Arc<StoreService>,
    database: u8,
    spec: &CommandSpec,
    args: &[Bytes],
) -> io::Result<()> {
    let Some(((group, _), wanted_ms)) = spec.read_group(args).zip(spec.claim_idle_ms(args)) else {
        return std::future::pending().await;
    };
    let mut pause_ms = 0;
    loop {
        sleep(Duration::from_millis(pause_ms.clamp(CLAIM_PAUSE_MS.0, CLAIM_PAUSE_MS.1))).await;
        let Ok(view) = service.local_view().await else { continue };
        let (keys, group, now) = (spec.source_keys(args), group.clone(), service.cluster_time());
        let search = move || {
            keys.iter().try_fold(None, |longest, key| {
                store::longest_idle_ms(&view, database, (key, &group), now)
                    .map(|ms| ms.max(longest))
            })
        };
        match tokio::task::spawn_blocking(search)
            .await?
            .map_err(|fault| io::Error::other(fault.to_string()))?
        {
            Some(idle_ms) if idle_ms >= wanted_ms => return Ok(()),
            idle_ms => pause_ms = wanted_ms - idle_ms.unwrap_or(0),
        }
    }
}

/// The client is disconnected, because it may have lost an item.
fn unknown_outcome(error: RequestError) -> io::Error {
    io::Error::other(error.to_string())
}

impl Client {
    /// Executes a command that may block.
    pub(super) async fn run_blocking(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
        decoder: &mut Decoder,
        halves: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        self.publish_state();
        let result = self.run_until_served(spec, args, decoder, halves, stop).await;
        self.set_blocked(false);
        result
    }

    async fn run_until_served(
        &mut self,
        spec: &'static CommandSpec,
        mut args: Vec<Bytes>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        let timeout = blocking_timeout(spec, &args);
        let deadline = timeout.flatten().map(|timeout| Instant::now() + timeout);
        if spec.reads_streams() {
            self.resolve_last_ids(&mut args).await?;
        }
        let begin = self.reply.bytes.len();
        loop {
            let seen = match timeout {
                Some(_) if spec.reads_streams() => self.key_revisions(spec, &args).await?,
                _ => Vec::new(),
            };
            self.reply.bytes.truncate(begin);
            self.execute_once(spec, &args).await?;
            if timeout.is_none() || !is_empty_reply(&self.reply.bytes[begin..]) {
                return Ok(NextStep::Continue);
            }
            let mut wait = self.begin_waiting(spec, &args, seen);
            let mut claimable = pin!(wait_until_claimable(
                Arc::clone(&self.server.service),
                self.database,
                spec,
                &args
            ));
            let step = loop {
                tokio::select! {
                    woken = wait.ended() => break woken?,
                    result = &mut claimable => break result.map(|()| WaitStep::Changed)?,
                    () = sleep_until_deadline(deadline) => break WaitStep::TimedOut,
                    push = self.next_push() => {
                        if matches!(push, Push::Woken)
                            && let Some(how) = self.control.take_unblock()
                        {
                            break WaitStep::Unblocked(how);
                        }
                        let empty_reply = self.reply.bytes.split_off(begin);
                        if self.write_pushes(push) == NextStep::Close {
                            return Ok(NextStep::Close);
                        }
                        self.send(decoder, socket).await?;
                        if let Some(text) = self.permission_error(spec, &args) {
                            self.reply.error(&text);
                            return Ok(NextStep::Continue);
                        }
                        self.reply.bytes.extend_from_slice(&empty_reply);
                    }
                    () = read_ahead(decoder, socket) => return Ok(NextStep::Close),
                    () = wait_for_stop(stop) => return Ok(NextStep::Close),
                }
            };
            self.reply.bytes.truncate(begin);
            if self.end_wait(step, wait).await? {
                return Ok(NextStep::Continue);
            }
        }
    }

    /// Writes the reply of a command that waits no longer. False if it has none yet and is tried again.
    async fn end_wait(&mut self, step: WaitStep, wait: Wait) -> io::Result<bool> {
        let served = match (&step, wait) {
            (WaitStep::Served(reply), _) => Some(reply.clone()),
            // The item may just be on its way.
            (_, Wait::Pop(guard)) => guard.withdraw().await.map_err(unknown_outcome)?,
            (_, Wait::Read(_)) => None,
        };
        match (served, step) {
            (Some(reply), _) => self.reply.bytes.extend_from_slice(&reply),
            (None, WaitStep::Changed) => return Ok(false),
            (None, WaitStep::Unblocked(Unblock::Error)) => {
                self.reply.error(b"UNBLOCKED client unblocked via CLIENT UNBLOCK");
            }
            (None, _) => self.reply.null_list(),
        }
        Ok(true)
    }

    /// Executes a blocking command without waiting.
    async fn execute_once(&mut self, spec: &'static CommandSpec, args: &[Bytes]) -> io::Result<()> {
        // The command was permitted when it arrived, but may not be any more.
        if self.have_permissions_changed()
            && let Some(text) = self.permission_error(spec, args)
        {
            self.reply.error(&text);
            return Ok(());
        }
        self.pipeline.add(spec, args.to_vec());
        self.execute_pipeline().await
    }

    /// Puts the client among those that wait. `seen` are the entries that wrote the keys of a read last.
    fn begin_waiting(&self, spec: &CommandSpec, args: &[Bytes], seen: Vec<(Bytes, u64)>) -> Wait {
        self.set_blocked(true);
        if spec.reads_streams() {
            return Wait::Read(self.server.service.block_read(self.database, seen));
        }
        let batch = Batch {
            version: self.reply.version,
            database: self.database,
            commands: vec![CommandArgs(args.to_vec())],
            ..Batch::default()
        };
        Wait::Pop(self.server.service.block_pop(batch, spec.source_keys(args)))
    }

    /// Executes a command that may take forever, as long as the client is connected. After the client has closed its
    /// side of the connection, the command may go on for the usual timeout, because the client may still read the
    /// reply.
    pub(super) async fn respond_while_connected(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        let time_limit = self.server.front.limits.request_timeout;
        let mut response = pin!(self.respond(spec, args));
        tokio::select! {
            then = &mut response => then,
            () = read_ahead(decoder, socket) => {
                timeout(time_limit, response).await.unwrap_or(Ok(NextStep::Close))
            }
            () = wait_for_stop(stop) => Ok(NextStep::Close),
        }
    }

    /// The entries that wrote the keys of a command last. A client that reads streams waits for later ones.
    async fn key_revisions(
        &self,
        spec: &CommandSpec,
        args: &[Bytes],
    ) -> io::Result<Vec<(Bytes, u64)>> {
        let view = self
            .server
            .service
            .local_view()
            .await
            .map_err(|error| io::Error::other(error.to_string()))?;
        let revisions = store::key_revisions(&view, self.database, &spec.source_keys(args))
            .map_err(|fault| io::Error::other(fault.to_string()))?;
        Ok(revisions.into_iter().map(|revisions| (revisions.key, revisions.revision)).collect())
    }

    /// Replaces `$` by the id of the last entry. Otherwise it would mean another entry at each try.
    async fn resolve_last_ids(&mut self, args: &mut [Bytes]) -> io::Result<()> {
        let Some(first) = args
            .iter()
            .position(|arg| equals_ignoring_case(arg, "streams"))
            .map(|position| position + 1)
        else {
            return Ok(());
        };
        let count = (args.len() - first) / 2;
        if !args[first + count..].iter().any(|arg| &arg[..] == b"$") {
            return Ok(());
        }
        let budget = self.retry_budget();
        let view = self
            .server
            .service
            .read_view(budget)
            .await
            .map_err(|error| io::Error::other(error.to_string()))?;
        for number in first..first + count {
            if &args[number + count][..] == b"$" {
                let last = store::last_stream_id(&view, self.database, &args[number]);
                args[number + count] = last.map_err(|fault| io::Error::other(fault.to_string()))?;
            }
        }
        Ok(())
    }
}
