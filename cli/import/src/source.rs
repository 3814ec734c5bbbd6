//! [`SourceInfo`]: reads the source's `INFO`, and checks that the source allows the reads that an import needs.

use std::io;

use command::exit::{CommandError, CommandResult, Exit};

use crate::{connection::Connection, replica, server::Server, stale, target::Target};

/// The fields of the source's `INFO` that the import uses.
pub(crate) struct SourceInfo {
    /// The product and version, such as `Redis 7.0.12`.
    pub(crate) version: String,
    /// The databases that have keys.
    pub(crate) databases: Vec<u64>,
    /// The current replication offset.
    pub(crate) offset: u64,
    /// True for a node of a Redis Cluster.
    pub(crate) is_cluster: bool,
}

impl SourceInfo {
    pub(crate) async fn read(source: &Server) -> CommandResult<Self> {
        let failed = |error: io::Error| replica::unreachable(source, &error);
        let connection = Connection::open(source).await.map_err(failed)?;
        let mut connection = connection.map_err(replica::refused)?;
        let reply = connection.call(&["info", "everything"]).await.map_err(failed)?;
        if let Some(text) = reply.error() {
            return Err(replica::refused(text.to_owned()));
        }
        Ok(Self::parse(&reply.text()))
    }

    /// Parses the reply to `INFO`.
    pub(crate) fn parse(text: &str) -> Self {
        let version = "unknown version".to_owned();
        let mut info = Self { version, databases: Vec::new(), offset: 0, is_cluster: false };
        for (name, value) in text.lines().filter_map(|line| line.trim_end().split_once(':')) {
            match name {
                "redis_version" => info.version = format!("Redis {value}"),
                // Valkey also reports a `redis_version`, but `valkey_version` comes later and overrides it.
                "valkey_version" => info.version = format!("Valkey {value}"),
                "master_repl_offset" => info.offset = value.parse().unwrap_or(0),
                "cluster_enabled" => info.is_cluster = value == "1",
                _ => info
                    .databases
                    .extend(name.strip_prefix("db").and_then(|number| number.parse::<u64>().ok())),
            }
        }
        info
    }

    /// True if the source replicates how many entries a consumer group has read, as Redis 7.4 and later do.
    pub(crate) fn sends_read_counters(&self) -> bool {
        let numbers = self.version.split([' ', '.']).filter_map(|part| part.parse::<u32>().ok());
        numbers.ge([7, 4])
    }
}

/// Checks that the source allows `SCAN` and, if `reads_values` is set, `DUMP`.
pub(crate) async fn require_reads(
    source: &mut Target,
    database: u64,
    reads_values: bool,
) -> CommandResult<()> {
    let (_, names) = source.scan(database, "0").await?;
    if !reads_values {
        return Ok(());
    }

    let Some(name) = names.first() else {
        return Ok(());
    };
    let replies = source.call_all(&stale::reads(name)).await?;

    // Redis words a missing ACL permission as "no permissions to run the ... command".
    let is_refusal = |text: &&str| {
        text.starts_with("MOVED") || text.contains("unknown command") || text.contains("to run the")
    };
    match replies[0].error().filter(is_refusal) {
        Some(text) => Err(CommandError::new(
            Exit::Refused,
            format!(
                "The source refuses to return its values: {text}. --method scan needs the command DUMP there."
            ),
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::SourceInfo;

    #[test]
    fn info_output_yields_the_version_and_the_databases_and_the_offset() {
        let info = SourceInfo::parse(
            "# Server\r\nredis_version:7.0.12\r\nmaster_repl_offset:42\r\n# Keyspace\r\n\
             db0:keys=1,expires=0,avg_ttl=0\r\ndb12:keys=9,expires=0,avg_ttl=0\r\n",
        );
        assert_eq!((info.version.as_str(), info.offset), ("Redis 7.0.12", 42));
        assert_eq!(info.databases, [0, 12]);
    }
}
