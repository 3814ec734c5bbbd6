//! [`SourceInfo`]: what the source says about itself, and whether it can be copied.

use std::io;

use store::SLOTS;

use super::{replica, resp::Connection, server::Server, stale, target::Target};
use crate::exit::{CommandError, CommandResult, Exit};

/// What the source says about itself.
pub(super) struct SourceInfo {
    pub(super) version: String,
    /// The databases that have keys.
    pub(super) databases: Vec<u64>,
    /// How many bytes of changes it has had.
    pub(super) offset: u64,
    /// True for a node of a Redis Cluster.
    is_cluster: bool,
}

impl SourceInfo {
    pub(super) async fn read(source: &Server) -> CommandResult<Self> {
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
    pub(super) fn parse(text: &str) -> Self {
        let version = "of unknown version".to_owned();
        let mut info = Self { version, databases: Vec::new(), offset: 0, is_cluster: false };
        for (name, value) in text.lines().filter_map(|line| line.trim_end().split_once(':')) {
            match name {
                "redis_version" => value.clone_into(&mut info.version),
                "master_repl_offset" => info.offset = value.parse().unwrap_or(0),
                "cluster_enabled" => info.is_cluster = value == "1",
                _ => info
                    .databases
                    .extend(name.strip_prefix("db").and_then(|number| number.parse::<u64>().ok())),
            }
        }
        info
    }

    /// Refuses a node of a Redis Cluster that has only some of the keys.
    pub(super) async fn require_all_keys(&self, source: &mut Target) -> CommandResult<()> {
        if !self.is_cluster {
            return Ok(());
        }
        let nodes = source.call(vec!["cluster".into(), "nodes".into()]).await?.text();
        let (slots, others) = parse_shards(&nodes);
        if slots == u64::from(SLOTS) {
            return Ok(());
        }
        let others = if others.is_empty() {
            String::new()
        } else {
            format!(" Other shards are at {}.", others.join(", "))
        };
        Err(CommandError::usage(format!(
            "The source is a node of a Redis Cluster, and has only the keys of its own shard.{others} Start an import \
             for each shard, with --one-shard --existing replace."
        )))
    }
}

/// Fails if the source does not list its keys, or with `reads_values` does not return their values.
pub(super) async fn require_reads(
    source: &mut Target,
    database: u64,
    reads_values: bool,
) -> CommandResult<()> {
    let (_, names) = source.scan(database, "0").await?;
    let Some(name) = names.first().filter(|_| reads_values) else {
        return Ok(());
    };
    let replies = source.call_all(&stale::reads(name)).await?;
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

/// Parses the reply to `CLUSTER NODES`. Returns how many slots the shard of the source has, and the addresses of the
/// other shards.
fn parse_shards(nodes: &str) -> (u64, Vec<&str>) {
    let nodes: Vec<Vec<&str>> = nodes.lines().map(|line| line.split(' ').collect()).collect();
    let own_shard = nodes.iter().find_map(|node| match node[..] {
        [id, _, flags, master, ..] if flags.contains("myself") => {
            Some(if master == "-" { id } else { master })
        }
        _ => None,
    });
    let length = |range: &&str| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        (last.parse::<u64>().ok()? + 1).checked_sub(first.parse().ok()?)
    };
    let (mut slots, mut others) = (0, Vec::new());
    for node in &nodes {
        match &node[..] {
            [id, _, _, _, _, _, _, _, ranges @ ..] if Some(*id) == own_shard => {
                slots = ranges.iter().filter_map(length).sum();
            }
            [_, address, _, _, _, _, _, _, _, ..] => others.extend(address.split('@').next()),
            _ => {}
        }
    }
    (slots, others)
}

#[cfg(test)]
mod tests {
    use super::{SourceInfo, parse_shards};

    #[test]
    fn the_source_tells_its_version_databases_and_offset() {
        let info = SourceInfo::parse(
            "# Server\r\nredis_version:7.0.12\r\nmaster_repl_offset:42\r\n# Keyspace\r\n\
             db0:keys=1,expires=0,avg_ttl=0\r\ndb12:keys=9,expires=0,avg_ttl=0\r\n",
        );
        assert_eq!((info.version.as_str(), info.offset), ("7.0.12", 42));
        assert_eq!(info.databases, [0, 12]);
    }

    #[test]
    fn a_replica_in_a_cluster_has_the_slots_of_its_master() {
        let nodes = "a 10.0.0.1:7000@17000 master - 0 0 1 connected 0-99 101\n\
                     b 10.0.0.2:7000@17000 myself,slave a 0 0 1 connected\n\
                     c 10.0.0.3:7000@17000 master - 0 0 2 connected 100 102-16383\n";
        assert_eq!(parse_shards(nodes), (101, vec!["10.0.0.3:7000"]));
    }
}
