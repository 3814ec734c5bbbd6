//! Counts the receivers of a message, which is the reply to `PUBLISH`.
//!
//! Counting needs two scans, which take longer than a `SET`, so the messages of an entry share the results. Each
//! message is still charged the work and memory of both scans: replicas of earlier versions scan for every message, and
//! all replicas must refuse the same entries.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError};

use super::{Sessions, SubscriptionKind, decode_nodes, node_rows, subscription_key, subscriptions};
use crate::{
    glob,
    tables::{NODE_REPORTS, StoreTables},
};

type Rows = Vec<(Bytes, Bytes)>;

/// A cache of the report rows that apply to every channel. It lives for one entry at most.
#[derive(Debug)]
pub(crate) struct Audience {
    nodes: Scan,
    sessions: Sessions,
    patterns: Option<Scan>,
}

/// Rows of the reports, and the work of reading them.
#[derive(Debug)]
struct Scan {
    rows: Rows,
    work: u64,
}

impl Scan {
    fn run(
        tables: &mut StoreTables<'_>,
        scan: fn(&mut StoreTables<'_>) -> Result<Rows, FatalError>,
    ) -> Result<Self, FatalError> {
        let before = tables.entry_work();
        Ok(Self { rows: scan(tables)?, work: tables.entry_work() - before })
    }

    fn charge_again(&self, tables: &StoreTables<'_>) -> Result<(), FatalError> {
        tables.add_work(self.work)?;
        self.rows.iter().for_each(|(key, row)| tables.memory.count_read(NODE_REPORTS, key, row));
        Ok(())
    }
}

/// How many clients of all nodes receive a message of a channel. `now` is the time of the entry.
pub(crate) fn count_receivers(
    tables: &mut StoreTables<'_>,
    now: ClusterTime,
    channel: &[u8],
    is_sharded: bool,
) -> Result<u64, FatalError> {
    // Flush even if the scans are cached: a real scan begins with this flush, whose work differs from one message to
    // the next.
    tables.flush_dirty_nodes()?;
    let mut audience = if let Some(audience) = tables.audience.take() {
        audience.nodes.charge_again(tables)?;
        audience
    } else {
        let nodes = Scan::run(tables, node_rows)?;
        let sessions = Sessions::of(&decode_nodes(nodes.rows.clone())?, now);
        Audience { nodes, sessions, patterns: None }
    };
    let count = audience.count(tables, channel, is_sharded);
    tables.audience = Some(audience);
    count
}

impl Audience {
    fn count(
        &mut self,
        tables: &mut StoreTables<'_>,
        channel: &[u8],
        is_sharded: bool,
    ) -> Result<u64, FatalError> {
        if self.sessions.0.is_empty() {
            return Ok(0);
        }
        let kind = if is_sharded { SubscriptionKind::Shard } else { SubscriptionKind::Channel };
        let row = tables.get(NODE_REPORTS, &subscription_key(kind, channel))?;
        let mut count = row.map_or(Ok(0), |row| self.sessions.count(row))?;
        if is_sharded {
            return Ok(count);
        }
        let patterns = match self.patterns.take() {
            Some(patterns) => patterns.charge_again(tables).map(|()| patterns)?,
            None => Scan::run(tables, |tables| subscriptions(tables, SubscriptionKind::Pattern))?,
        };
        for (key, row) in &self.patterns.insert(patterns).rows {
            tables.add_matching(&key[1..], channel.len())?;
            if glob::matches(&key[1..], channel) {
                count += self.sessions.count(row.clone())?;
            }
        }
        Ok(count)
    }
}
