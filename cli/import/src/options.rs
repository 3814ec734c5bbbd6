//! The options of `archipel import` for the data of Redis.

use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, ValueEnum};
use command::{
    cluster::EntryOptions,
    duration::{self, DAY, SECOND},
    exit::CommandResult,
};

use crate::{file, server::Server};

/// Copies a live Redis or its files into a running Redis-compatible store.
#[derive(Args, Clone, Debug)]
pub struct RedisImportOptions {
    /// The Redis or Valkey server to copy, or any node of a Redis Cluster. The server can stay in use. rediss:// uses
    /// TLS. If the URL ends with a database number, only that database is copied. The password can also be set in the
    /// environment variable REDISCLI_AUTH.
    #[arg(
        long,
        value_name = "redis://USER:PASSWORD@HOST:PORT/DATABASE",
        help_heading = "From Redis"
    )]
    from: Option<String>,

    /// The RDB files to copy, for example one for each shard, or - for standard input. They may be compressed with
    /// gzip, zstd, xz, bzip2 or lz4.
    #[arg(
        long,
        value_name = "FILE",
        num_args = 1..,
        conflicts_with_all = ["from", "file", "node_options"],
        help_heading = "From Redis"
    )]
    pub(crate) rdb: Vec<PathBuf>,

    /// The CA certificate for the Redis server. Default: the CAs that this machine trusts.
    #[arg(long, value_name = "FILE", requires = "from", help_heading = "From Redis")]
    from_cacert: Option<PathBuf>,

    /// The addresses at which the target cluster's nodes accept Redis clients.
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        default_value = Server::LOCAL_NODES,
        help_heading = "From Redis"
    )]
    to: Vec<String>,

    /// What happens to keys that the target cluster already has.
    #[arg(long, value_enum, default_value_t, help_heading = "From Redis")]
    pub(crate) existing: Existing,

    /// How to read the source. Use scan for managed services that do not accept replicas.
    #[arg(long, value_enum, default_value_t, requires = "from", help_heading = "From Redis")]
    pub(crate) method: Method,

    /// Copy only the keys of this node of a Redis Cluster, instead of all shards.
    #[arg(long, requires = "from", help_heading = "From Redis")]
    pub(crate) one_shard: bool,

    /// Read and check everything, and write nothing.
    #[arg(long, conflicts_with = "node_options", help_heading = "From Redis")]
    pub(crate) dry_run: bool,

    /// Write nothing if any key or library cannot be copied. By default, such keys and libraries are skipped.
    #[arg(long, conflicts_with = "node_options", help_heading = "From Redis")]
    pub(crate) strict: bool,

    /// Stop after the initial copy, instead of copying changes until Ctrl-C.
    #[arg(long, requires = "from", conflicts_with = "until_idle", help_heading = "From Redis")]
    pub(crate) once: bool,

    /// Stop when the source has not changed for this long, instead of copying changes until Ctrl-C.
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parser(SECOND, 1..=DAY),
        requires = "from",
        help_heading = "From Redis"
    )]
    until_idle: Option<Duration>,

    /// Skip the final comparison of the source with the target.
    #[arg(long, help_heading = "From Redis")]
    pub(crate) no_check: bool,

    /// The folder in which incoming data is buffered. Default: the folder for temporary files.
    #[arg(long, value_name = "FOLDER", help_heading = "From Redis")]
    buffer_dir: Option<PathBuf>,

    /// Print the result as JSON.
    #[arg(long, help_heading = "From Redis")]
    pub(crate) json: bool,

    #[command(flatten)]
    entry: EntryOptions,
}

/// What happens to keys that exist before an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Existing {
    /// Import only into an empty cluster, or continue an interrupted import.
    #[default]
    Refuse,
    /// Overwrite keys that also exist in the source, and keep the others.
    Replace,
    /// Delete all keys and functions, once the source has accepted the import.
    Delete,
}

/// How the source is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Method {
    /// Connect as a replica, which receives a snapshot and then every change.
    #[default]
    Replica,
    /// Read the keys with SCAN, and copy a key again when a keyspace event reports a change.
    Scan,
}

impl RedisImportOptions {
    /// Adds the positional argument FILE to the options. Returns `None` if the file should be imported as an etcd
    /// snapshot instead.
    pub fn with_file(&self, path: Option<&Path>, is_etcd: fn(&Path) -> bool) -> Option<Self> {
        let from_file =
            self.from.as_deref().map(Path::new).filter(|from| from.is_file() && file::is_rdb(from));
        let Some(path) = path.or(from_file) else {
            return Some(self.clone());
        };

        // Options that apply only to Redis suggest an RDB file, even if the file does not look like one.
        let has_options = self.json
            || self.no_check
            || self.buffer_dir.is_some()
            || self.existing != Existing::Refuse
            || self.to.join(",") != Server::LOCAL_NODES;
        (self.dry_run || self.strict || file::is_rdb(path) || has_options && !is_etcd(path))
            .then(|| Self { rdb: vec![path.to_owned()], ..self.clone() })
    }

    /// Parses `--from` into the source server and, if the URL names one, the database to copy.
    pub(crate) fn source(&self) -> CommandResult<(Server, Option<u64>)> {
        let url = self.from.as_deref().unwrap_or_default();
        Server::from_url(url, self.from_cacert.as_deref())
    }

    /// The nodes of the target.
    pub(crate) fn target(&self) -> CommandResult<Vec<Server>> {
        Server::nodes(&self.to, "--to", &self.entry)
    }

    pub(crate) fn buffer_dir(&self) -> PathBuf {
        self.buffer_dir.clone().unwrap_or_else(env::temp_dir)
    }

    pub(crate) const fn idle_time(&self) -> Option<Duration> {
        self.until_idle
    }
}
