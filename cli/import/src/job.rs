//! [`ImportJob`]: coordinates the shards of an import, from the first write through the clients' switchover to the
//! cleanup. It also handles signals.

use std::{cell::Cell, time::Duration};

use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use tokio::{
    sync::{Barrier, Mutex, Notify},
    time::{Instant, sleep, timeout},
};

use crate::{
    options::{Existing, Method, RedisImportOptions},
    replica::Position,
    report::Report,
    writer::{Inspection, Writer},
};

/// How often the import checks whether the source is idle.
pub(crate) const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How long the import waits for an in-flight write before it ends.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct ImportJob<'i> {
    pub(crate) options: &'i RedisImportOptions,
    pub(crate) report: &'i Report,
    /// One writer for each shard.
    pub(crate) writers: Vec<Mutex<Writer<'i>>>,
    pub(crate) last_change: Cell<Instant>,
    all_shards: Barrier,
    /// True if the import only checks the source, because of `--dry-run` or a failed `--strict` check.
    is_dry_run: Cell<bool>,
    /// True once all keys are copied, and only changes follow.
    is_complete: Cell<bool>,
    /// Notified when the user presses Ctrl-C to signal that the clients have switched.
    has_switched: Notify,
}

impl<'i> ImportJob<'i> {
    pub(crate) fn new(
        options: &'i RedisImportOptions,
        report: &'i Report,
        writers: Vec<Writer<'i>>,
    ) -> Self {
        Self {
            options,
            report,
            all_shards: Barrier::new(writers.len()),
            writers: writers.into_iter().map(Mutex::new).collect(),
            last_change: Cell::new(Instant::now()),
            is_dry_run: Cell::new(options.dry_run),
            is_complete: Cell::new(false),
            has_switched: Notify::new(),
        }
    }

    /// Runs `copy`, cleans up whether it succeeds or fails, and prints the summary.
    pub(crate) async fn run(&self, copy: impl Future<Output = CommandResult<()>>) -> CommandResult {
        let mut signals = StopSignals::listen()?;
        let result = tokio::select! {
            result = copy => result,
            error = self.wait_for_interruption(&mut signals) => Err(error),
        };

        // Another signal interrupts the cleanup, which may be waiting for an unreachable store.
        tokio::select! {
            result = self.clean_up(result) => result?,
            signal = signals.next() => return Err(CommandError::new(Exit::Unavailable, format!(
                "Stopped by {} while cleaning up. The Redis-compatible store may still contain keys that were copied.",
                signal.name()
            ))),
        }

        self.report.print(self.is_dry_run.get(), self.options.one_shard);
        Ok(if self.report.has_problems() { Exit::Missing } else { Exit::Success })
    }

    async fn clean_up(&self, result: CommandResult<()>) -> CommandResult<()> {
        if self.is_dry_run.get() {
            return result;
        }

        let can_resume = self.options.method == Method::Replica;
        let mut left = None;
        for writer in &self.writers {
            let mut writer = writer.lock().await;
            match result {
                Ok(()) => writer.end().await?,
                Err(_) => left = writer.abort(self.is_complete.get(), can_resume).await.or(left),
            }
        }
        result.map_err(|error| with_state(&error, left.as_deref()))
    }

    /// Waits for a signal that aborts the import.
    async fn wait_for_interruption(&self, signals: &mut StopSignals) -> CommandError {
        let mut signal = self.between_writes(signals.next()).await;

        // Once all keys are copied, the first Ctrl-C only means that the clients have switched to the store.
        if self.is_complete.get() && !self.options.once {
            self.has_switched.notify_one();
            signal = self.between_writes(signals.next()).await;
        }

        let rest = match (self.is_complete.get(), self.options.method) {
            (false, _) => "all keys were copied.",
            (true, Method::Replica) => {
                "the last changes were copied and both sides compared. To resume, start the same import again \
                 within an hour."
            }
            (true, Method::Scan) => {
                "the last changes were copied and both sides compared. Unless the clients have switched, start the \
                 import again with --existing replace."
            }
        };
        CommandError::new(Exit::Unavailable, format!("Stopped by {} before {rest}", signal.name()))
    }

    /// Awaits `end`, a future that ends the import, and then waits for in-flight writes. Otherwise such a write could
    /// take effect after the cleanup.
    pub(crate) async fn between_writes<T>(&self, end: impl Future<Output = T>) -> T {
        let result = end.await;
        let mut locks = Vec::new();
        for writer in &self.writers {
            locks.push(timeout(LAST_WRITE_TIMEOUT, writer.lock()).await);
        }
        drop(locks);
        result
    }

    /// Waits until all shards are checked, and prepares the store. Returns false if nothing must be written.
    pub(crate) async fn begin(&self, writer: &Mutex<Writer<'i>>) -> CommandResult<bool> {
        // The barrier picks one shard to do the work that is needed only once.
        if self.all_shards.wait().await.is_leader() {
            self.prepare_store(&mut *writer.lock().await).await?;
        }
        self.all_shards.wait().await;
        if !self.is_dry_run.get() {
            writer.lock().await.begin(self.options.existing).await?;
        }
        Ok(!self.is_dry_run.get())
    }

    async fn prepare_store(&self, writer: &mut Writer<'i>) -> CommandResult<()> {
        if self.options.dry_run || self.options.strict && self.report.has_skipped() {
            self.is_dry_run.set(true);
            return Ok(());
        }
        if self.report.numbers.borrow().has_expiring_fields {
            writer.require_expiring_fields().await?;
        }
        if self.options.existing == Existing::Delete {
            writer.delete_all().await?;
        }
        Ok(())
    }

    /// Waits until the keys of all shards are copied.
    pub(crate) async fn complete(&self) {
        self.all_shards.wait().await;
        self.is_complete.set(true);
    }

    /// Waits until all shards have caught up, and then until the clients have switched.
    pub(crate) async fn wait_for_switch(&self) {
        if self.all_shards.wait().await.is_leader() {
            self.report.ask_for_switch();
            tokio::select! {
                () = self.has_switched.notified() => {}
                () = self.wait_until_idle() => {}
            }
        }
        self.all_shards.wait().await;
    }

    /// Waits until the source has been idle for `--until-idle`. Without that option, it waits forever.
    async fn wait_until_idle(&self) {
        let Some(idle_time) = self.options.idle_time() else {
            return std::future::pending().await;
        };
        while self.last_change.get().elapsed() < idle_time {
            sleep(IDLE_CHECK_INTERVAL).await;
        }
    }

    /// Checks that `--existing` allows the keys that the store already holds. Returns the position of an interrupted
    /// import, if any. Such an import resumes regardless of the option, because clients may already have switched.
    pub(crate) async fn inspect_store(
        &self,
        writer: &Mutex<Writer<'i>>,
    ) -> CommandResult<Option<Position>> {
        if self.options.dry_run {
            return Ok(None);
        }

        let refuses_keys = self.options.existing == Existing::Refuse;
        let is_one_server = self.writers.len() == 1 && self.options.rdb.is_empty();
        let Inspection { keys, interrupted } =
            writer.lock().await.inspect(refuses_keys && is_one_server).await?;
        match interrupted.as_deref().map(Position::parse) {
            Some(Some(position)) => Ok(Some(position)),
            Some(None) if keys > 0 && refuses_keys => Err(interrupted_early(keys)),
            _ if keys > 0 && refuses_keys => Err(not_empty(keys)),
            _ => Ok(None),
        }
    }

    pub(crate) async fn cannot_resume(&self, reason: &str) -> CommandError {
        let mut bookmarks = Vec::new();
        for writer in &self.writers {
            bookmarks.extend(writer.lock().await.describe_bookmark());
        }
        let first_step = if bookmarks.is_empty() {
            String::new()
        } else {
            let keys = bookmarks.join(" and ");
            format!(
                " To copy all keys anyway, delete {keys} from the Redis-compatible store, and start the import again."
            )
        };
        CommandError::usage(format!(
            "An import was interrupted, and {reason}, so all keys must be copied again. If clients have switched to \
             the Redis-compatible store, that would undo their writes.{first_step} Choose what happens to the \
             existing keys. {CHOICE}"
        ))
    }
}

const CHOICE: &str = "With --existing delete they are deleted first. With --existing replace, keys that also exist in \
                      the source are overwritten, and the others are kept.";

fn not_empty(keys: u64) -> CommandError {
    CommandError::usage(format!("The Redis-compatible store already has {keys} keys. {CHOICE}"))
}

fn interrupted_early(keys: u64) -> CommandError {
    CommandError::usage(format!(
        "An import was interrupted before it had copied everything, and has left {keys} keys here. {CHOICE}"
    ))
}

/// Appends to an error message the state in which the import has left the store.
pub(crate) fn with_state(error: &CommandError, left: Option<&str>) -> CommandError {
    let left = left.unwrap_or("The Redis-compatible store was not changed.");
    CommandError::new(error.exit, format!("{} {left}", error.message))
}
