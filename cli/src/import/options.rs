//! The options of `archipel import --from`.

use std::{env, path::PathBuf, time::Duration};

use clap::{Args, ValueEnum};

use super::server::Server;
use crate::{
    cluster::EntryOptions,
    duration::{self, DAY, SECOND},
    exit::{CommandError, CommandResult},
};

/// Copies a live Redis into a running replicated store.
#[derive(Args, Clone, Debug)]
pub(crate) struct RedisImportOptions {
    /// The Redis server to copy, which stays in use. rediss:// uses TLS. With a number at the end, only that database
    /// is copied. The password can also be in the environment variable REDISCLI_AUTH.
    #[arg(
        long,
        value_name = "redis://USER:PASSWORD@HOST:PORT/DATABASE",
        help_heading = "From Redis"
    )]
    pub(crate) from: Option<String>,

    /// The CA certificate for the Redis server. Default: the CAs that this machine trusts.
    #[arg(long, value_name = "FILE", requires = "from", help_heading = "From Redis")]
    from_cacert: Option<PathBuf>,

    /// The nodes of the target cluster, by their addresses for Redis clients.
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        default_value = "127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381",
        help_heading = "From Redis"
    )]
    to: Vec<String>,

    /// What happens to keys that the target cluster already has.
    #[arg(long, value_enum, default_value_t, requires = "from", help_heading = "From Redis")]
    pub(super) existing: Existing,

    /// How the source is read. Managed services often accept no replicas.
    #[arg(long, value_enum, default_value_t, requires = "from", help_heading = "From Redis")]
    pub(super) method: Method,

    /// Copy only the keys of this node of a Redis Cluster. Each shard needs an import of its own.
    #[arg(long, requires = "from", help_heading = "From Redis")]
    pub(super) one_shard: bool,

    /// Read and check everything, and write nothing.
    #[arg(long, requires = "from", help_heading = "From Redis")]
    pub(super) dry_run: bool,

    /// End when everything is copied that the source had at the beginning, instead of copying changes until Ctrl-C.
    #[arg(long, requires = "from", conflicts_with = "until_idle", help_heading = "From Redis")]
    pub(super) once: bool,

    /// End when the source has had no changes for this long, instead of copying them until Ctrl-C.
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parser(SECOND, 1..=DAY),
        requires = "from",
        help_heading = "From Redis"
    )]
    until_idle: Option<Duration>,

    /// Do not compare the keys of both sides at the end.
    #[arg(long, requires = "from", help_heading = "From Redis")]
    pub(super) no_check: bool,

    /// The folder for what has arrived and waits to be copied. Default: the folder for temporary files.
    #[arg(long, value_name = "FOLDER", requires = "from", help_heading = "From Redis")]
    buffer_dir: Option<PathBuf>,

    /// Print the result as JSON.
    #[arg(long, requires = "from", help_heading = "From Redis")]
    pub(super) json: bool,

    #[command(flatten)]
    entry: EntryOptions,
}

/// What happens to keys that exist before an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Existing {
    /// Import only into an empty cluster, or continue an interrupted import.
    #[default]
    Refuse,
    /// Overwrite keys that the source has too, and keep the others.
    Replace,
    /// Delete all keys and functions, once the source has accepted the import.
    Delete,
}

/// How the source is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Method {
    /// As a replica: a snapshot, then each change once.
    #[default]
    Replica,
    /// Key by key. A key is copied again when a keyspace event says that it has changed.
    Scan,
}

impl RedisImportOptions {
    /// The source, and the only database to copy.
    pub(super) fn source(&self) -> CommandResult<(Server, Option<u64>)> {
        let url = self.from.as_deref().unwrap_or_default();
        Server::from_url(url, self.from_cacert.as_deref())
    }

    /// The nodes of the target.
    pub(super) fn target(&self) -> CommandResult<Vec<Server>> {
        let entry = self.entry.entry()?;
        let login = entry.login().map(|login| (login.user.clone(), login.password.clone()));
        let server = |address: &String| {
            let address = address.trim().trim_start_matches("redis://");
            let address = match address.rsplit_once(':') {
                _ if address.parse::<u16>().is_ok() => format!("127.0.0.1:{address}"),
                Some((_, port)) if port.parse::<u16>().is_ok() => address.to_owned(),
                _ => {
                    return Err(CommandError::usage(format!(
                        "{address:?} in --to is no address. Write host:port, for example 127.0.0.1:6379."
                    )));
                }
            };
            Ok(Server { address, entry: entry.clone(), login: login.clone() })
        };
        self.to.iter().map(server).collect()
    }

    pub(super) fn buffer_dir(&self) -> PathBuf {
        self.buffer_dir.clone().unwrap_or_else(env::temp_dir)
    }

    pub(super) const fn idle_time(&self) -> Option<Duration> {
        self.until_idle
    }
}
