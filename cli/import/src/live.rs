//! [`LiveCopy`]: copies one running server, which may be one of several shards.
//!
//! ```text
//!   check ─▶ │ ─▶ copy keys ─▶ │ ─▶ catch up ─▶ │ ─▶ the clients switch ─▶ catch up ─▶ compare
//! ```
//! At each bar a shard waits for the others, while its changes keep arriving.

use std::cell::{Cell, RefCell};

use command::exit::CommandResult;
use tokio::{
    sync::{Mutex, Notify},
    time::{Instant, sleep},
};

use crate::{
    changes::ChangeCopy,
    comparison::Comparison,
    feed::Feed,
    job::{IDLE_CHECK_INTERVAL, ImportJob},
    options::Method,
    records::Snapshot,
    replica::{Position, Replica, Start},
    scan::ScanCopy,
    server::Server,
    shards::Shard,
    snapshot::SnapshotCopy,
    source::{self, SourceInfo},
    stale::StaleKeys,
    target::Target,
    writer::{RENEW_INTERVAL, Writer},
};

/// A running server from which data is imported.
pub(crate) struct LiveSource {
    pub(crate) server: Server,
    pub(crate) only_database: Option<u64>,
    /// The server's hash slots, if the import copies several shards.
    pub(crate) shard: Option<Shard>,
    pub(crate) stale: StaleKeys,
}

pub(crate) struct LiveCopy<'i, 'w> {
    pub(crate) job: &'i ImportJob<'w>,
    pub(crate) source: &'i LiveSource,
    pub(crate) writer: &'i Mutex<Writer<'w>>,
}

impl LiveCopy<'_, '_> {
    /// Copies from the beginning, or from the position of an interrupted import.
    pub(crate) async fn run(&self, resumed: Option<Position>) -> CommandResult<()> {
        let options = self.job.options;
        let info = self.read_info().await?;
        let is_scan = options.method == Method::Scan;

        // Scanning and the final comparison both read keys. If the source forbids that, fail before copying.
        if is_scan || !options.dry_run && !options.no_check {
            let database = self.source.only_database.or_else(|| info.databases.first().copied());
            source::require_reads(&mut self.connect_to_source(), database.unwrap_or(0), is_scan)
                .await?;
        }

        match resumed {
            Some(_) if is_scan => {
                Err(self.job.cannot_resume("it cannot be resumed with --method scan").await)
            }
            None if is_scan => self.scan().await,
            resumed => self.replicate(&info, resumed).await,
        }
    }

    /// Reads the source's `INFO`, and fails if the source's hash slots have moved.
    async fn read_info(&self) -> CommandResult<SourceInfo> {
        let info = SourceInfo::read(&self.source.server).await?;
        if let Some(shard) = &self.source.shard {
            shard.require_same_slots(&self.source.server).await?;
        }
        Ok(info)
    }

    /// Connects to the source as a replica, and copies its snapshot and its changes.
    async fn replicate(&self, info: &SourceInfo, resumed: Option<Position>) -> CommandResult<()> {
        let job = self.job;
        let address = &self.source.server.address;
        let feed = Feed::new(&job.options.buffer_dir());
        let replica = Replica::new(self.source.server.clone(), &feed, job.report);
        let subscription = replica.subscribe(resumed.as_ref()).await?;
        let position = match &subscription.start {
            Start::Snapshot(_) if resumed.is_some() => {
                return Err(job
                    .cannot_resume("the source no longer has the changes since then")
                    .await);
            }
            Start::Changes(position) | Start::Snapshot(position) => position.clone(),
        };

        let copy = async {
            let mut expired_before = 0;
            if resumed.is_some() {
                job.complete().await;
                job.report
                    .say(&format!("The import of {address} continues where it was interrupted."));
                let has_expired = self.writer.lock().await.resume(position.to_text()).await?;
                // With several shards, assume that keys have expired: `has_expired` is unreliable, because the import
                // of another shard may just have suspended expiry again.
                if has_expired || self.source.shard.is_some() {
                    expired_before = self.read_info().await?.offset;
                }
            } else {
                job.report.say(&format!("Copying {address} ({}).", info.version));
                let bytes = replica.wait_for_snapshot().await;
                let copy = SnapshotCopy {
                    snapshot: Snapshot { feed: &feed, bytes, name: address, is_file: false },
                    options: job.options,
                    report: job.report,
                    writer: self.writer,
                    only_database: self.source.only_database,
                    expired_before_ms: 0,
                };
                copy.check().await?;
                if !job.begin(self.writer).await? {
                    return Ok(());
                }
                copy.copy().await?;
                feed.discard(bytes);
                job.complete().await;
            }
            self.copy_changes(&feed, info, position, expired_before).await
        };

        tokio::select! {
            result = job.between_writes(replica.receive(subscription)) => result,
            result = self.keep_expired_keys(&replica.is_connected) => result,
            result = copy => result,
        }
    }

    /// Applies the replication stream until the import is finished.
    async fn copy_changes(
        &self,
        feed: &Feed,
        info: &SourceInfo,
        start: Position,
        expired_before: u64,
    ) -> CommandResult<()> {
        let changes = ChangeCopy {
            feed,
            report: self.job.report,
            stale: &self.source.stale,
            only_database: self.source.only_database,
            position: RefCell::new(start),
            last_change: &self.job.last_change,
            copied: Notify::new(),
            has_read_counters: info.sends_read_counters(),
            has_other_shards: self.source.shard.is_some(),
        };
        let catch_up = async || {
            let info = self.read_info().await?;
            changes.wait_for(info.offset).await;
            self.source.stale.wait_until_copied().await;
            Ok(info)
        };

        let mut source = self.connect_to_source();
        self.job.last_change.set(Instant::now());
        tokio::select! {
            result = changes.run(&mut source, self.writer, expired_before) => result,
            result = self.job.between_writes(self.finish(catch_up)) => result,
        }
    }

    /// Copies the source key by key, for servers that do not accept replicas.
    async fn scan(&self) -> CommandResult<()> {
        let job = self.job;
        let copy = ScanCopy {
            source: self.source.server.clone(),
            writer: self.writer,
            report: job.report,
            only_database: self.source.only_database,
            stale: &self.source.stale,
            last_change: &job.last_change,
            libraries: Mutex::default(),
            uncopied: RefCell::default(),
        };
        let events = copy.subscribe().await?;
        // List the databases after subscribing, so that an event reveals any database that gets its first key later.
        let info = self.read_info().await?;
        job.report.say(&format!("Copying {} ({}) key by key.", copy.source.address, info.version));
        let catch_up = async || {
            let info = self.read_info().await?;
            copy.copy_libraries(&mut self.connect_to_source()).await?;
            // Give the last keyspace events time to arrive.
            sleep(IDLE_CHECK_INTERVAL).await;
            self.source.stale.wait_until_copied().await;
            Ok(info)
        };

        let copy_all = async {
            let mut source = self.connect_to_source();
            copy.check(&mut source, &info.databases).await?;
            if !job.begin(self.writer).await? {
                return Ok(());
            }
            copy.copy_all(&mut source, &info.databases).await?;
            job.complete().await;
            tokio::select! {
                result = copy.copy_changes(&mut source) => result,
                result = job.between_writes(copy.poll()) => result,
                result = job.between_writes(self.finish(catch_up)) => result,
            }
        };

        let is_connected = Cell::new(true);
        tokio::select! {
            result = job.between_writes(copy.collect(events)) => result,
            result = self.keep_expired_keys(&is_connected) => result,
            result = copy_all => result,
        }
    }

    /// Keeps expiry suspended on the store while the source is connected. Returns only on an error.
    async fn keep_expired_keys(&self, is_connected: &Cell<bool>) -> CommandResult<()> {
        loop {
            sleep(RENEW_INTERVAL).await;
            if is_connected.get() {
                self.writer.lock().await.renew().await?;
            }
        }
    }

    /// Waits for the clients to switch, copies the last changes, and compares the source with the store. `catch_up`
    /// must wait until all changes that the source has made so far are copied.
    async fn finish(
        &self,
        catch_up: impl AsyncFn() -> CommandResult<SourceInfo>,
    ) -> CommandResult<()> {
        let options = self.job.options;
        let mut info = catch_up().await?;
        if !options.once {
            self.job.wait_for_switch().await;
            info = catch_up().await?;
        }

        if options.no_check {
            return Ok(());
        }
        let mut comparison = Comparison {
            source: self.connect_to_source(),
            target: Target::new(options.target()?),
            writer: self.writer,
            stale: &self.source.stale,
            report: self.job.report,
            only_database: self.source.only_database,
            is_one_shard: options.one_shard,
            shard: self.source.shard.as_ref(),
        };
        comparison.run(&info.databases).await
    }

    fn connect_to_source(&self) -> Target {
        Target::new(vec![self.source.server.clone()])
    }
}
