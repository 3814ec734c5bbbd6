//! `archipel import --from redis://...`: copies a live Redis into a running replicated store.
//!
//! ```text
//!   source ─snapshot, changes▶ replica ─▶ feed ─┬▶ snapshot ─┬▶ writer ─▶ store
//!      ▲                          │             └▶ changes ──┘    │         ▲
//!      ├──── acknowledgements ────┘                             ledger      │
//!      └──────────────────────── comparison ────────────────────────────────┘
//! ```
//! The program connects as a replica, so the source sends a snapshot and then each change. The position in the changes
//! is stored on the target with them, so an interrupted import continues where it was, and no change is copied twice.
//! While the import runs, the target keeps keys that have expired: a change that is on its way may set a later date.
//!
//! The store is not changed before the source has accepted the import. What clients write on the store is never undone:
//! the ledger tells their keys from those of the import.

mod change;
mod changes;
mod comparison;
mod feed;
mod ledger;
mod libraries;
mod options;
mod replica;
mod reply;
mod report;
mod resp;
mod scan;
mod server;
mod snapshot;
mod source;
mod stale;
mod target;
mod writer;

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use bytes::BytesMut;
use tokio::{
    sync::{Mutex, Notify},
    time::{Instant, sleep, timeout},
};

use self::{
    changes::ChangeCopy,
    comparison::Comparison,
    feed::Feed,
    options::{Existing, Method},
    replica::{Position, Replica, Start},
    report::Report,
    scan::ScanCopy,
    server::Server,
    snapshot::SnapshotCopy,
    source::SourceInfo,
    stale::StaleKeys,
    target::Target,
    writer::{RENEW_INTERVAL, Writer},
};
use crate::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
pub(crate) use options::RedisImportOptions;

/// How often it is checked whether the source is idle.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How long the end of an import waits for a write that is on its way.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Copies a Redis server until its clients have switched.
pub(crate) async fn run(options: &RedisImportOptions) -> CommandResult {
    let (source, only_database) = options.source()?;
    let (report, stale) = (Report::new(options.json), StaleKeys::default());
    let name = only_database
        .map_or_else(|| source.address.clone(), |only| format!("{}/{only}", source.address));
    let mut writer = Writer::new(Target::new(options.target()?), &name, &report, &stale);
    writer.is_one_shard = options.one_shard;
    let import = Import {
        options,
        writer: Mutex::new(writer),
        report: &report,
        stale: &stale,
        feed: Feed::new(&options.buffer_dir()),
        only_database,
        source,
        is_complete: Cell::new(false),
        last_change: Cell::new(Instant::now()),
        has_switched: Notify::new(),
    };
    import.run().await?;
    report.print(options.dry_run, options.one_shard);
    Ok(if report.has_problems() { Exit::Missing } else { Exit::Success })
}

struct Import<'i> {
    options: &'i RedisImportOptions,
    source: Server,
    only_database: Option<u64>,
    writer: Mutex<Writer<'i>>,
    report: &'i Report,
    stale: &'i StaleKeys,
    feed: Feed,
    /// True once all keys are copied, and only changes follow.
    is_complete: Cell<bool>,
    last_change: Cell<Instant>,
    /// Notified by the Ctrl-C that ends the import.
    has_switched: Notify,
}

impl Import<'_> {
    /// Copies, and cleans up however that ends.
    async fn run(&self) -> CommandResult<()> {
        let mut signals = StopSignals::listen()?;
        let result = tokio::select! {
            result = self.copy() => result,
            error = self.wait_for_interruption(&mut signals) => Err(error),
        };
        if self.options.dry_run {
            return result;
        }
        let mut writer = self.writer.lock().await;
        let cleanup = async {
            let Err(error) = result else {
                return writer.end().await;
            };
            let left =
                writer.abort(self.is_complete.get(), self.options.method == Method::Replica).await;
            Err(CommandError::new(error.exit, format!("{} {left}", error.message)))
        };
        tokio::select! {
            result = cleanup => result,
            signal = signals.next() => Err(CommandError::new(Exit::Unavailable, format!(
                "Stopped by {} while cleaning up. The replicated store may keep keys that were copied.",
                signal.name()
            ))),
        }
    }

    /// Waits for a signal, other than the one that says that the clients have switched.
    async fn wait_for_interruption(&self, signals: &mut StopSignals) -> CommandError {
        let mut signal = self.between_writes(signals.next()).await;
        if self.is_complete.get() && !self.options.once {
            self.has_switched.notify_one();
            signal = self.between_writes(signals.next()).await;
        }
        let rest = match (self.is_complete.get(), self.options.method) {
            (false, _) => "all keys were copied.",
            (true, Method::Replica) => {
                "the last changes were copied and both sides compared. Start the same import again within an hour, and \
                 it continues."
            }
            (true, Method::Scan) => {
                "the last changes were copied and both sides compared. Unless the clients have switched, start the \
                 import again with --existing replace."
            }
        };
        CommandError::new(Exit::Unavailable, format!("Stopped by {} before {rest}", signal.name()))
    }

    /// Returns the result of a future that ends the import, once no write is on its way: that one could take effect
    /// after the cleanup.
    async fn between_writes<T>(&self, end: impl Future<Output = T>) -> T {
        let result = end.await;
        drop(timeout(LAST_WRITE_TIMEOUT, self.writer.lock()).await);
        result
    }

    async fn copy(&self) -> CommandResult<()> {
        let (options, mut source) = (self.options, self.connect_to_source());
        if options.dry_run && options.method == Method::Scan {
            return Err(CommandError::usage(
                "--dry-run reads a snapshot, so it needs --method replica.",
            ));
        }
        let info = SourceInfo::read(&self.source).await?;
        if !options.one_shard {
            info.require_all_keys(&mut source).await?;
        }
        let resumed = self.inspect_store().await?;
        let is_scan = options.method == Method::Scan;
        if is_scan || !options.dry_run && !options.no_check {
            let database = self.only_database.or_else(|| info.databases.first().copied());
            source::require_reads(&mut source, database.unwrap_or(0), is_scan).await?;
        }
        match resumed {
            Some(_) if is_scan => Err(self.cannot_resume("--method scan cannot continue it").await),
            None if is_scan => self.scan().await,
            resumed => self.replicate(&info, resumed).await,
        }
    }

    /// Copies the source as its replica.
    async fn replicate(&self, info: &SourceInfo, resumed: Option<Position>) -> CommandResult<()> {
        let replica = Replica::new(self.source.clone(), &self.feed, self.report);
        let subscription = replica.subscribe(resumed.as_ref()).await?;
        let (position, is_resumed) = match &subscription.start {
            Start::Changes(position) => (position.clone(), true),
            Start::Snapshot(_) if resumed.is_some() => {
                return Err(self
                    .cannot_resume("the source no longer has the changes since then")
                    .await);
            }
            Start::Snapshot(position) => (position.clone(), false),
        };
        let address = &self.source.address;
        self.report.say(&if is_resumed {
            format!("The import of {address} continues where it was interrupted.")
        } else {
            format!("Copying {address} (Redis {}).", info.version)
        });
        let copy = async {
            if is_resumed {
                self.is_complete.set(true);
                let has_expired = self.writer.lock().await.resume(position.to_text()).await?;
                let offset =
                    if has_expired { SourceInfo::read(&self.source).await?.offset } else { 0 };
                return self.copy_changes(position, BytesMut::new(), offset).await;
            }
            let buffer = self.copy_snapshot(&replica).await?;
            if self.options.dry_run {
                return Ok(());
            }
            self.is_complete.set(true);
            self.copy_changes(position, buffer, 0).await
        };
        tokio::select! {
            result = self.between_writes(replica.receive(subscription)) => result,
            result = self.keep_expired_keys(&replica.is_connected) => result,
            result = copy => result,
        }
    }

    /// Copies the snapshot. Returns what has arrived behind it.
    async fn copy_snapshot(&self, replica: &Replica<'_>) -> CommandResult<BytesMut> {
        let writer = (!self.options.dry_run).then_some(&self.writer);
        let mut copy = SnapshotCopy::new(&self.feed, self.report, writer);
        copy.only_database = self.only_database;
        copy.replaces_functions = self.options.existing == Existing::Replace;
        copy.read_header().await?;
        if let Some(writer) = writer {
            // Keys that are deleted or overwritten cannot be brought back if the source breaks off.
            let has_keys = writer.lock().await.has_found_keys();
            if has_keys {
                replica.has_snapshot.notified().await;
            }
            writer.lock().await.begin(self.options.existing).await?;
        }
        copy.run().await
    }

    /// Copies changes, and ends as the options say.
    async fn copy_changes(
        &self,
        start: Position,
        buffer: BytesMut,
        expired_before: u64,
    ) -> CommandResult<()> {
        let changes = ChangeCopy {
            feed: &self.feed,
            report: self.report,
            stale: self.stale,
            only_database: self.only_database,
            position: RefCell::new(start),
            last_change: &self.last_change,
            copied: Notify::new(),
        };
        let catch_up = async || {
            let info = SourceInfo::read(&self.source).await?;
            changes.wait_for(info.offset).await;
            self.stale.wait_until_copied().await;
            Ok(info)
        };
        let mut source = self.connect_to_source();
        self.last_change.set(Instant::now());
        tokio::select! {
            result = changes.run((&mut source, &self.writer), buffer, expired_before) => result,
            result = self.between_writes(self.finish(catch_up)) => result,
        }
    }

    /// Copies a source that accepts no replica.
    async fn scan(&self) -> CommandResult<()> {
        let copy = ScanCopy {
            source: self.source.clone(),
            writer: &self.writer,
            report: self.report,
            only_database: self.only_database,
            stale: self.stale,
            last_change: &self.last_change,
            libraries: Mutex::default(),
        };
        let events = copy.subscribe().await?;
        // A database that gets its first key from now on is known by the event.
        let info = SourceInfo::read(&self.source).await?;
        self.report
            .say(&format!("Copying {} (Redis {}) key by key.", self.source.address, info.version));
        let catch_up = async || {
            let info = SourceInfo::read(&self.source).await?;
            copy.copy_libraries(&mut self.connect_to_source()).await?.ok();
            // The last events are on their way.
            sleep(IDLE_CHECK_INTERVAL).await;
            self.stale.wait_until_copied().await;
            Ok(info)
        };
        let copy_all = async {
            let mut source = self.connect_to_source();
            self.writer.lock().await.begin(self.options.existing).await?;
            copy.copy_all(&mut source, &info.databases).await?;
            self.is_complete.set(true);
            tokio::select! {
                result = copy.copy_changes(&mut source) => result,
                result = self.between_writes(copy.poll()) => result,
                result = self.between_writes(self.finish(catch_up)) => result,
            }
        };
        let is_connected = Cell::new(true);
        tokio::select! {
            result = self.between_writes(copy.collect(events)) => result,
            result = self.keep_expired_keys(&is_connected) => result,
            result = copy_all => result,
        }
    }

    /// Makes the store keep expired keys while changes can arrive. Never ends without an error.
    async fn keep_expired_keys(&self, is_connected: &Cell<bool>) -> CommandResult<()> {
        loop {
            sleep(RENEW_INTERVAL).await;
            if is_connected.get() {
                self.writer.lock().await.renew().await?;
            }
        }
    }

    /// Waits until the import may end and everything is copied, and compares both sides. `catch_up` waits until the
    /// source's changes so far are copied.
    async fn finish(
        &self,
        catch_up: impl AsyncFn() -> CommandResult<SourceInfo>,
    ) -> CommandResult<()> {
        let mut info = catch_up().await?;
        if !self.options.once {
            self.report.ask_for_switch();
            tokio::select! {
                () = self.has_switched.notified() => {}
                () = self.wait_until_idle() => {}
            }
            info = catch_up().await?;
        }
        if self.options.no_check {
            return Ok(());
        }
        let mut comparison = Comparison {
            source: self.connect_to_source(),
            target: Target::new(self.options.target()?),
            writer: &self.writer,
            stale: self.stale,
            report: self.report,
            only_database: self.only_database,
            is_one_shard: self.options.one_shard,
        };
        comparison.run(&info.databases).await
    }

    /// Never ends without the option `--until-idle`.
    async fn wait_until_idle(&self) {
        let Some(idle_time) = self.options.idle_time() else {
            return std::future::pending().await;
        };
        while self.last_change.get().elapsed() < idle_time {
            sleep(IDLE_CHECK_INTERVAL).await;
        }
    }

    fn connect_to_source(&self) -> Target {
        Target::new(vec![self.source.clone()])
    }

    /// Checks the option `--existing`. Returns the position of an interrupted import, which continues whatever that
    /// option says: clients may have switched.
    async fn inspect_store(&self) -> CommandResult<Option<Position>> {
        if self.options.dry_run {
            return Ok(None);
        }
        let refuses_keys = self.options.existing == Existing::Refuse;
        let (keys, interrupted) = self.writer.lock().await.inspect(refuses_keys).await?;
        match interrupted.as_deref().map(Position::parse) {
            Some(Some(position)) => Ok(Some(position)),
            Some(None) if keys > 0 && refuses_keys => Err(interrupted_early(keys)),
            _ if keys > 0 && refuses_keys => Err(not_empty(keys)),
            _ => Ok(None),
        }
    }

    async fn cannot_resume(&self, reason: &str) -> CommandError {
        let first_step = self.writer.lock().await.describe_bookmark().map_or_else(String::new, |key| {
            format!(" To do that all the same, delete {key} of the replicated store, and start the import again.")
        });
        CommandError::usage(format!(
            "An import was interrupted, and {reason}, so all keys must be copied again. If clients have switched to \
             the replicated store, that would undo their writes.{first_step} The keys that are there need an option. \
             {CHOICE}"
        ))
    }
}

const CHOICE: &str = "With --existing delete they are deleted first. With --existing replace, keys that the source has \
                      too are overwritten, and the others stay.";

fn not_empty(keys: u64) -> CommandError {
    CommandError::usage(format!("The replicated store already has {keys} keys. {CHOICE}"))
}

fn interrupted_early(keys: u64) -> CommandError {
    CommandError::usage(format!(
        "An import was interrupted before it had copied everything, and has left {keys} keys here. {CHOICE}"
    ))
}
