//! [`ConsistencyLevel`]: the consistency of reads and writes that clients can choose.
//!
//! ```text
//!   reads see...
//!     strong          all acknowledged writes                          asks the leader
//!     session         all that this client has written or read         waits until the node has applied it
//!     bounded=500ms   all writes acknowledged at least 500 ms ago      asks the leader from time to time
//!     eventual        what the node has applied                        never waits
//!   writes are acknowledged...
//!     majority        when they are on the disks of a majority
//!     all             when they are on all disks
//!     leader          when they were sent to the leader; they may be lost (HTTP only)
//! ```

use std::{fmt, time::Duration};

use host_io::Freshness;
use kernel::Index;

/// The consistency of reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadConsistency {
    /// Linearizable: sees all acknowledged writes.
    #[default]
    Strong,
    /// Sees everything that the same client has written or read before.
    Session,
    /// Sees all writes that were acknowledged at least this long ago.
    Bounded(Duration),
    /// Sees what the node has applied.
    Eventual,
}

/// How widely a write must be replicated before it is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WriteConcern {
    /// It is on the disks of a majority.
    #[default]
    Majority,
    /// It is on all disks.
    All,
    /// It was sent to the leader and may be lost.
    Leader,
}

/// The default consistency of a client's requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConsistencyLevel {
    /// For reads.
    pub read: ReadConsistency,
    /// For writes.
    pub write: WriteConcern,
}

impl ReadConsistency {
    /// The valid names, for error messages.
    pub const NAMES: &str = "strong, session, bounded=500ms or eventual";

    /// Parses a name. `read_your_writes`, `linearizable` and `stale` are aliases: the first comes from textbooks, the
    /// others from the key/value store.
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        match name {
            "strong" | "linearizable" => Some(Self::Strong),
            "session" | "read_your_writes" => Some(Self::Session),
            "eventual" | "stale" => Some(Self::Eventual),
            _ => parse_short_duration(name.strip_prefix("bounded=")?).map(Self::Bounded),
        }
    }

    /// The freshness that a node must provide if `last_seen` is the last entry that the client has seen.
    #[must_use]
    pub const fn freshness(self, last_seen: Index) -> Freshness {
        match self {
            Self::Strong => Freshness::Linearizable,
            Self::Session => Freshness::AtLeast(last_seen),
            Self::Bounded(age) => Freshness::MaxStaleness(age),
            Self::Eventual => Freshness::AtLeast(Index(0)),
        }
    }
}

impl WriteConcern {
    /// Parses a name.
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        match name {
            "majority" => Some(Self::Majority),
            "all" => Some(Self::All),
            "leader" => Some(Self::Leader),
            _ => None,
        }
    }
}

impl fmt::Display for ReadConsistency {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Strong => formatter.write_str("strong"),
            Self::Session => formatter.write_str("session"),
            // A millisecond count this large could not be parsed back, so the age must have been given in seconds.
            Self::Bounded(age) if age.as_millis() > u128::from(u32::MAX) => {
                write!(formatter, "bounded={}s", age.as_secs())
            }
            Self::Bounded(age) => write!(formatter, "bounded={}ms", age.as_millis()),
            Self::Eventual => formatter.write_str("eventual"),
        }
    }
}

impl fmt::Display for WriteConcern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Majority => "majority",
            Self::All => "all",
            Self::Leader => "leader",
        })
    }
}

/// Parses the age in the name of a level. The OpenAPI document limits it to `[0-9]+m?s`.
fn parse_short_duration(text: &str) -> Option<Duration> {
    let number = |text: &str| text.parse::<u32>().ok().map(u64::from);
    match text.strip_suffix("ms") {
        Some(text) => number(text).map(Duration::from_millis),
        None => number(text.strip_suffix('s')?).map(Duration::from_secs),
    }
}

#[cfg(test)]
mod tests {
    use super::ReadConsistency;

    #[test]
    fn a_level_is_parsed_from_its_name() {
        for name in ["strong", "session", "bounded=500ms", "bounded=50777777s", "eventual"] {
            assert_eq!(ReadConsistency::of(name).unwrap().to_string(), name);
        }
        assert_eq!(ReadConsistency::of("bounded=2s"), ReadConsistency::of("bounded=2000ms"));
        for invalid in ["", "bounded", "bounded=5", "bounded=-1s", "bounded=1.5s", "Strong"] {
            assert_eq!(ReadConsistency::of(invalid), None, "{invalid}");
        }
    }
}
