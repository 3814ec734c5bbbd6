//! [`Shard`]: the masters of a Redis Cluster with their hash slots.

use std::ops::RangeInclusive;

use command::exit::{CommandError, CommandResult, Exit};
use store::SLOTS;

use crate::{
    server::Server,
    target::{Target, args},
};

/// A master node of a Redis Cluster that serves at least one hash slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    pub(crate) address: String,
    /// The shard's slot ranges, in ascending order.
    pub(crate) slots: Vec<RangeInclusive<u16>>,
    /// True if slots are migrating to or from this shard. A node reports only its own migrations.
    is_migrating: bool,
}

impl Shard {
    pub(crate) fn has_key(&self, name: &[u8]) -> bool {
        let slot = store::slot(name);
        self.slots.iter().any(|slots| slots.contains(&slot))
    }

    /// Asks the shard's node `server` for its slots, and fails if they have changed or are migrating.
    pub(crate) async fn require_same_slots(&self, server: &Server) -> CommandResult<()> {
        let is_same = |shard: &Self| shard.slots == self.slots && !shard.is_migrating;
        if read(server).await?.iter().any(is_same) { Ok(()) } else { Err(resharding()) }
    }
}

/// The error for resharding during an import. One shard deletes a migrating key and another writes it, and the import
/// cannot tell in which order to apply the two changes.
pub(crate) fn resharding() -> CommandError {
    CommandError::new(
        Exit::Refused,
        "The Redis Cluster has moved slots or is moving them, so keys could be missed. When the resharding has \
         ended, start the import again from the beginning.",
    )
}

/// All shards of the cluster to which a node belongs.
pub(crate) async fn read(node: &Server) -> CommandResult<Vec<Shard>> {
    let reply = Target::new(vec![node.clone()]).call(args(&["cluster", "nodes"])).await?;
    let shards: Vec<Shard> =
        reply.text().lines().filter_map(|line| parse(line, &node.address)).collect();
    let slots: usize =
        shards.iter().flat_map(|shard| &shard.slots).map(ExactSizeIterator::len).sum();

    let problem = match reply.error() {
        Some(text) => format!("refuses CLUSTER NODES: {text}"),
        None if slots == usize::from(SLOTS) => return Ok(shards),
        None => format!("its shards have only {slots} of the {SLOTS} slots"),
    };
    Err(CommandError::usage(format!(
        "The source is a node of a Redis Cluster, and {problem}. To copy the shards one by one, start an import for \
         each, with --one-shard --existing replace."
    )))
}

/// Parses a line of `CLUSTER NODES`; `None` for a node without slots.
fn parse(line: &str, own_address: &str) -> Option<Shard> {
    let words: Vec<&str> = line.split(' ').collect();
    let [_, endpoint, flags, _, _, _, _, _, ranges @ ..] = &words[..] else {
        return None;
    };
    let (ip, port) = endpoint.split(['@', ',']).next()?.rsplit_once(':')?;
    // Prefer the host name to the IP address, because TLS certificates are usually issued for names.
    let address = match endpoint.split(',').nth(1).filter(|name| !name.is_empty()) {
        _ if flags.contains("myself") => own_address.to_owned(),
        Some(name) => format!("{name}:{port}"),
        None if ip.contains(':') => format!("[{ip}]:{port}"),
        None => format!("{ip}:{port}"),
    };

    let range = |text: &&str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse().ok()?..=last.parse().ok()?)
    };
    let slots: Vec<_> = ranges.iter().filter_map(range).collect();

    // A migrating slot is listed as `[slot->-node]` or `[slot-<-node]`.
    let is_migrating = ranges.iter().any(|range| range.starts_with('['));
    (!slots.is_empty()).then_some(Shard { address, slots, is_migrating })
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_shard_is_reached_at_the_given_address_or_else_its_host_name_or_else_its_ip() {
        for (node, address) in [
            ("10.0.0.1:7000@17000 myself,master", "given:1"),
            ("10.0.0.1:7000@17000,db1,shard-id=a master", "db1:7000"),
            ("10.0.0.1:7000@17000,,shard-id=a master", "10.0.0.1:7000"),
            ("::1:7000@17000 master", "[::1]:7000"),
        ] {
            let shard =
                parse(&format!("a {node} - 0 0 1 connected 0-99 101 [5->-b]"), "given:1").unwrap();
            assert_eq!((&*shard.address, shard.slots), (address, vec![0..=99, 101..=101]));
            assert!(shard.is_migrating);
        }
        assert_eq!(parse("b 10.0.0.2:7000@17000 myself,slave a 0 0 1 connected", "given:1"), None);
    }
}
