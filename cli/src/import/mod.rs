//! `archipel import --from redis://...`: copies a live Redis into a running replicated store.
//!
//! ```text
//!   source ─snapshot, changes▶ replica ─▶ feed ─┬▶ snapshot ─┬▶ target
//!      ▲                          │             └▶ changes ──┘     ▲
//!      ├──── acknowledgements ────┘                                │
//!      └──────────────────────── comparison ───────────────────────┘
//! ```
//! The program connects as a replica, so the source sends a snapshot and then each change. The position in the changes
//! is stored on the target with them, so an interrupted import continues where it was, and no change is copied twice.
//! Until the end, the target keeps keys that have expired: a change that is on its way may set a later date.

mod changes;
mod comparison;
mod feed;
mod options;
mod replica;
mod reply;
mod report;
mod resp;
mod scan;
mod server;
mod snapshot;
mod target;

use std::{
    cell::{Cell, RefCell},
    io,
    time::Duration,
};

use bytes::BytesMut;
use store::DATABASES;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use self::{
    changes::ChangeCopy,
    comparison::Comparison,
    feed::Feed,
    options::{Existing, Method},
    replica::{Position, Replica, Start},
    reply::Reply,
    report::Report,
    resp::Connection,
    scan::ScanCopy,
    server::Server,
    snapshot::SnapshotCopy,
    target::{Args, Target, args},
};
use crate::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
pub(crate) use options::RedisImportOptions;

/// How often it is checked whether the source is idle.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Copies a Redis server until its clients have switched.
pub(crate) async fn run(options: &RedisImportOptions) -> CommandResult {
    let (source, only_database) = options.source()?;
    let import = Import {
        options,
        report: Report::new(options.json),
        feed: Feed::new(&options.buffer_dir()),
        only_database,
        source,
    };
    import.run().await?;
    import.report.print(options.dry_run);
    Ok(if import.report.has_problems() { Exit::Missing } else { Exit::Success })
}

struct Import<'o> {
    options: &'o RedisImportOptions,
    source: Server,
    only_database: Option<u64>,
    report: Report,
    feed: Feed,
}

/// What the source says about itself.
struct SourceInfo {
    version: String,
    /// The databases that have keys.
    databases: Vec<u64>,
    /// How many bytes of changes it has had.
    offset: u64,
}

impl Import<'_> {
    async fn run(&self) -> CommandResult<()> {
        let info = self.source_info().await?;
        let mut target = Target::new(self.options.target()?);
        if self.options.method == Method::Scan {
            return self.scan(&info, &mut target).await;
        }
        let resumed = self.prepare_target(&mut target).await?;
        let replica = Replica::new(self.source.clone(), &self.feed);
        let subscription = replica.subscribe(resumed.as_ref()).await?;
        let (position, is_resumed) = match &subscription.start {
            Start::Changes(position) => (position.clone(), true),
            Start::Snapshot(_) if resumed.is_some() => return Err(cannot_resume()),
            Start::Snapshot(position) => (position.clone(), false),
        };
        let address = &self.source.address;
        self.report.say(&if is_resumed {
            format!("The import of {address} continues where it was interrupted.")
        } else {
            format!("Copying {address} (Redis {}).", info.version)
        });
        tokio::select! {
            result = replica.receive(subscription) => result,
            result = self.copy(&mut target, position, is_resumed) => result,
        }
    }

    /// Copies what arrives, and ends as the options say.
    async fn copy(
        &self,
        target: &mut Target,
        start: Position,
        is_resumed: bool,
    ) -> CommandResult<()> {
        let mut buffer = BytesMut::new();
        if !is_resumed {
            let is_dry_run = self.options.dry_run;
            let target = if is_dry_run { None } else { Some(&mut *target) };
            let mut copy = SnapshotCopy::new(&self.feed, &self.report, target);
            copy.only_database = self.only_database;
            copy.replaces_functions = self.options.existing == Existing::Replace;
            buffer = copy.run().await?;
            if is_dry_run {
                return Ok(());
            }
        }
        let changes = ChangeCopy {
            feed: &self.feed,
            report: &self.report,
            only_database: self.only_database,
            position: RefCell::new(start),
            last_change: Cell::new(Instant::now()),
            copied: Notify::new(),
        };
        tokio::select! {
            result = changes.run(target, buffer) => result?,
            result = self.finish(&changes) => result?,
        }
        // The store may delete expired keys again. The last transaction may have been given up half-way.
        target.reconnect();
        target.call(args(&["importing", "0"])).await.map(drop)
    }

    /// Copies a source that accepts no replica.
    async fn scan(&self, info: &SourceInfo, target: &mut Target) -> CommandResult<()> {
        if self.options.dry_run {
            return Err(CommandError::usage(
                "--dry-run reads a snapshot, so it needs --method replica.",
            ));
        }
        if self.prepare_target(target).await?.is_some() {
            return Err(cannot_resume());
        }
        let copy = ScanCopy::new(self.source.clone(), &self.report, self.only_database);
        let events = copy.subscribe().await?;
        self.report
            .say(&format!("Copying {} (Redis {}) key by key.", self.source.address, info.version));
        let copied_all = Notify::new();
        let finish = async {
            copied_all.notified().await;
            copy.wait_until_idle(Duration::ZERO).await;
            self.wait_for_end(&copy.last_change).await?;
            let last_steps = async {
                copy.wait_until_idle(IDLE_CHECK_INTERVAL).await;
                self.compare(&self.source_info().await?).await
            };
            unless_interrupted(last_steps, "Start the import again with --existing replace.").await
        };
        tokio::select! {
            result = copy.collect(events) => result?,
            result = copy.run(target, &info.databases, &copied_all) => result?,
            result = finish => result?,
        }
        target.reconnect();
        target.call(args(&["importing", "0"])).await.map(drop)
    }

    /// Waits until the import may end and everything is copied, and compares both sides.
    async fn finish(&self, changes: &ChangeCopy<'_>) -> CommandResult<()> {
        changes.wait_for(self.source_info().await?.offset).await;
        self.wait_for_end(&changes.last_change).await?;
        let last_steps = async {
            let info = self.source_info().await?;
            changes.wait_for(info.offset).await;
            self.compare(&info).await
        };
        unless_interrupted(
            last_steps,
            "Start the same import again within an hour, and it continues.",
        )
        .await
    }

    /// Waits as long as changes are to be copied.
    async fn wait_for_end(&self, last_change: &Cell<Instant>) -> CommandResult<()> {
        if self.options.once {
            return Ok(());
        }
        self.report.say(
            "All keys are copied, and changes are copied as they happen. Switch your clients to the replicated store. \
             Then press Ctrl-C here.",
        );
        let Some(idle_time) = self.options.idle_time() else {
            StopSignals::listen()?.next().await;
            return Ok(());
        };
        while last_change.get().elapsed() < idle_time {
            sleep(IDLE_CHECK_INTERVAL).await;
        }
        Ok(())
    }

    async fn compare(&self, info: &SourceInfo) -> CommandResult<()> {
        if self.options.no_check {
            return Ok(());
        }
        let (source, target) = (self.source.clone(), self.options.target()?);
        let mut comparison = Comparison::new(source, target, &self.report, self.only_database);
        comparison.run(&info.databases).await
    }

    async fn source_info(&self) -> CommandResult<SourceInfo> {
        let failed = |error: io::Error| replica::unreachable(&self.source, &error);
        let connection = Connection::open(&self.source).await.map_err(failed)?;
        let mut connection = connection.map_err(replica::refused)?;
        let reply = connection.call(&["info", "everything"]).await.map_err(failed)?;
        if let Some(text) = reply.error() {
            return Err(replica::refused(text.to_owned()));
        }
        Ok(SourceInfo::parse(&reply.text()))
    }

    /// Applies the option `--existing`. Returns the position of an interrupted import that can continue.
    async fn prepare_target(&self, target: &mut Target) -> CommandResult<Option<Position>> {
        if self.options.dry_run {
            return Ok(None);
        }
        let interrupted = target.position().await?;
        let databases = 0..u64::from(DATABASES);
        let count = |database: u64| [args(&["select", &database.to_string()]), args(&["dbsize"])];
        let counts = target.call_all(&databases.flat_map(count).collect::<Vec<Args>>()).await?;
        let keys: i64 = counts
            .iter()
            .map(|reply| if let Reply::Integer(keys) = reply { *keys } else { 0 })
            .sum();
        match self.options.existing {
            Existing::Refuse => match interrupted.as_deref().map(Position::parse) {
                Some(Some(position)) => return Ok(Some(position)),
                Some(None) if keys > 0 => return Err(interrupted_early(keys)),
                _ if keys > 0 => return Err(not_empty(keys)),
                _ => {}
            },
            Existing::Replace => {}
            Existing::Delete => {
                self.report
                    .say(&format!("Deleting the {keys} keys that the replicated store has."));
                target.call_all(&[args(&["flushall"]), args(&["function", "flush"])]).await?;
            }
        }
        target.call(args(&["importing", "3600", snapshot::IN_SNAPSHOT])).await?;
        Ok(None)
    }
}

impl SourceInfo {
    /// Parses the reply to `INFO`.
    fn parse(text: &str) -> Self {
        let mut info =
            Self { version: "of unknown version".to_owned(), databases: Vec::new(), offset: 0 };
        for (name, value) in text.lines().filter_map(|line| line.trim_end().split_once(':')) {
            match name {
                "redis_version" => value.clone_into(&mut info.version),
                "master_repl_offset" => info.offset = value.parse().unwrap_or(0),
                _ => info
                    .databases
                    .extend(name.strip_prefix("db").and_then(|number| number.parse::<u64>().ok())),
            }
        }
        info
    }
}

/// Runs the last steps of an import, which a second Ctrl-C ends.
async fn unless_interrupted(
    steps: impl Future<Output = CommandResult<()>>,
    advice: &str,
) -> CommandResult<()> {
    let mut signals = StopSignals::listen()?;
    tokio::select! {
        result = steps => result,
        signal = signals.next() => Err(CommandError::new(
            Exit::Unavailable,
            format!(
                "Stopped by {} before the last changes were copied and both sides compared. {advice}",
                signal.name()
            ),
        )),
    }
}

const CHOICE: &str = "With --existing delete they are deleted first. With --existing replace, keys that the source has \
                      too are overwritten, and the others stay.";

fn not_empty(keys: i64) -> CommandError {
    CommandError::usage(format!(
        "The replicated store already has {keys} keys, and nothing was changed. {CHOICE}"
    ))
}

fn interrupted_early(keys: i64) -> CommandError {
    CommandError::usage(format!(
        "An import was interrupted before it had copied everything, and has left {keys} keys here. {CHOICE}"
    ))
}

fn cannot_resume() -> CommandError {
    CommandError::usage(format!(
        "An import was interrupted, and the source no longer has the changes since then, so all keys must be copied \
         again. {CHOICE}"
    ))
}

#[cfg(test)]
mod tests {
    use super::SourceInfo;

    #[test]
    fn the_source_tells_its_version_databases_and_offset() {
        let info = SourceInfo::parse(
            "# Server\r\nredis_version:7.0.12\r\nmaster_repl_offset:42\r\n# Keyspace\r\n\
             db0:keys=1,expires=0,avg_ttl=0\r\ndb12:keys=9,expires=0,avg_ttl=0\r\n",
        );
        assert_eq!((info.version.as_str(), info.offset), ("7.0.12", 42));
        assert_eq!(info.databases, [0, 12]);
    }
}
