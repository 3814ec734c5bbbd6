//! `archipel import`: copies a live Redis, all shards of a Redis Cluster, or RDB files into a running Redis-compatible
//! store.
//!
//! ```text
//!   source ─snapshot, changes▶ replica ─▶ feed ─┬▶ snapshot ─┬▶ writer ─▶ store
//!      ▲                          │             └▶ changes ──┘    │         ▲
//!      ├──── acknowledgements ────┘                             ledger      │
//!      └──────────────────────── comparison ────────────────────────────────┘
//! ```
//! The program connects as a replica, so the source sends a snapshot and then each change. The replication position is
//! saved in the same transaction as the changes, so an interrupted import can resume without applying a change twice.
//! During the import the store keeps expired keys, because an in-flight change may extend their lifetime.
//!
//! The store is not changed until all the source's data has been read and checked. Writes that clients make on the
//! store are never undone: the ledger tracks who last wrote each key.

mod change;
mod changes;
mod comparison;
mod connection;
mod content;
mod error_reply;
mod feed;
mod file;
mod job;
mod large_value;
mod ledger;
mod libraries;
mod live;
mod options;
mod records;
mod replica;
mod report;
mod scan;
mod server;
mod shards;
mod snapshot;
mod source;
mod stale;
mod target;
mod translation;
mod value;
mod writer;

use command::{block_on, exit::CommandResult};
use futures_util::future::try_join_all;

pub use self::{
    connection::{Connection, SnapshotEnd},
    error_reply::{ErrorKind, ErrorReply},
    options::RedisImportOptions,
    server::Server,
};
use self::{
    job::{ImportJob, with_state},
    live::{LiveCopy, LiveSource},
    records::Snapshot,
    report::Report,
    snapshot::SnapshotCopy,
    source::SourceInfo,
    stale::StaleKeys,
    target::Target,
    writer::Writer,
};

/// Copies the data that the options name, and prints a report.
pub fn run(options: &RedisImportOptions) -> CommandResult {
    block_on(import(options))
}

async fn import(options: &RedisImportOptions) -> CommandResult {
    let report = Report::new(options.json);
    let store = options.target()?;
    let result = if options.rdb.is_empty() {
        import_servers(options, &report, &store).await
    } else {
        import_files(options, &report, store).await
    };
    report.show_status("");
    result
}

/// Copies a server or all shards of its cluster, until the clients have switched.
async fn import_servers(
    options: &RedisImportOptions,
    report: &Report,
    store: &[Server],
) -> CommandResult {
    let (server, only_database) = options.source()?;
    let name = only_database
        .map_or_else(|| server.address.clone(), |only| format!("{}/{only}", server.address));
    let sources = find_sources(&server, only_database, options.one_shard).await;
    let sources = sources.map_err(|error| with_state(&error, None))?;

    let writers = sources.iter().map(|source| {
        // A shard's bookmark is named after its first slot, because a failover changes its address.
        let name = source
            .shard
            .as_ref()
            .map_or_else(|| name.clone(), |shard| format!("slot-{}", shard.slots[0].start()));
        let mut writer = Writer::new(Target::new(store.to_vec()), &name, report, &source.stale);
        writer.is_one_shard = options.one_shard || source.shard.is_some();
        writer
    });
    let job = &ImportJob::new(options, report, writers.collect());

    let copy_all = async {
        let positions =
            try_join_all(job.writers.iter().map(|writer| job.inspect_store(writer))).await?;
        if positions.iter().any(Option::is_some) && positions.contains(&None) {
            return Err(job.cannot_resume("not every shard has a saved position").await);
        }
        let copies = sources.iter().zip(&job.writers).zip(positions).map(
            async |((source, writer), position)| {
                job.between_writes(LiveCopy { job, source, writer }.run(position)).await
            },
        );
        try_join_all(copies).await.map(drop)
    };
    job.run(copy_all).await
}

/// Returns the servers to copy: `server` itself, or all masters of its Redis Cluster in slot order.
async fn find_sources(
    server: &Server,
    only_database: Option<u64>,
    is_one_shard: bool,
) -> CommandResult<Vec<LiveSource>> {
    let source = |address: String, shard| LiveSource {
        server: Server { address, ..server.clone() },
        only_database,
        shard,
        stale: StaleKeys::default(),
    };
    if is_one_shard || !SourceInfo::read(server).await?.is_cluster {
        return Ok(vec![source(server.address.clone(), None)]);
    }

    let mut shards = shards::read(server).await?;
    shards.sort_by_key(|shard| *shard.slots[0].start());
    let are_several = shards.len() > 1;
    Ok(shards
        .into_iter()
        .map(|shard| source(shard.address.clone(), are_several.then_some(shard)))
        .collect())
}

async fn import_files(
    options: &RedisImportOptions,
    report: &Report,
    store: Vec<Server>,
) -> CommandResult {
    let files = options.rdb.iter().map(|path| file::open(path, &options.buffer_dir(), report));
    let files = files.collect::<CommandResult<Vec<_>>>()?;

    let stale = StaleKeys::default();
    let writer = Writer::new(Target::new(store), &format!("file:{}", files[0].0), report, &stale);
    let job = ImportJob::new(options, report, vec![writer]);
    let writer = &job.writers[0];
    let expired_before_ms = host_io::wall_ms();
    let copies = files.iter().map(|(name, feed)| SnapshotCopy {
        snapshot: Snapshot { feed, bytes: feed.waiting(), name, is_file: true },
        options,
        report,
        writer,
        only_database: None,
        expired_before_ms,
    });

    let copy_all = async {
        // Check every file before the first write, so that a damaged file leaves the store unchanged.
        for copy in copies.clone() {
            copy.check().await?;
        }
        job.inspect_store(writer).await?;
        if job.begin(writer).await? {
            for copy in copies {
                copy.copy().await?;
            }
        }
        Ok(())
    };
    job.run(copy_all).await
}
