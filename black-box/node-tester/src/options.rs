//! [`Options`]: everything that decides a run, beside its seed and its programs.

use std::{collections::BTreeSet, fmt, str::FromStr};

use crate::{
    SECOND_NS, action::Action, language::Language, rulebook::Rulebook, services,
    workloads::WorkloadKind,
};

/// The most requests of a race. Those of race `c` have the numbers from `c` times this on.
pub const REQUESTS_PER_RACE: u64 = 6;

/// Declares an enum whose variants have names on the command line. The first name of each is the one that is shown.
macro_rules! named_enum {
    ($(#[$doc:meta])* $name:ident {
        $($(#[$variant_doc:meta])* $variant:ident = $text:literal $(| $alias:literal)*,)*
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// The name on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }
        }

        impl std::str::FromStr for $name {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                match text {
                    $($text $(| $alias)* => Ok(Self::$variant),)*
                    _ => Err(format!("choose one of {}", [$($text),*].join(", "))),
                }
            }
        }
    };
}
pub(crate) use named_enum;

/// The options of `maelstrom test`, and ours. The defaults are Maelstrom's.
#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    /// What clients send, and what must hold.
    pub workload: WorkloadKind,
    /// The number of nodes, at least 1.
    pub node_count: usize,
    /// The number of clients, at least 1. Client `i` talks to node `i % node_count`.
    pub concurrency: usize,
    /// Requests for each second, of all clients together. It may be 0 in a run with races.
    pub rate: f64,
    /// True if some requests reach a node together, so that the threads and tasks that handle them overlap.
    pub has_bursts: bool,
    /// How long requests begin.
    pub time_limit_ns: u64,
    /// The mean latency of messages between nodes, and to and from services.
    pub latency_ns: u64,
    /// How the latency varies.
    pub latency_distribution: LatencyDistribution,
    /// The kinds of faults.
    pub nemeses: BTreeSet<Nemesis>,
    /// The mean time between the start and the end of a fault, and until the next.
    pub nemesis_interval_ns: u64,
    /// From this seed on, a run has only a random subset of the nemeses, and these also make their rarer faults.
    pub first_swarm_seed: Option<u64>,
    /// The most races. With any, the scheduler chooses the moments of all faults but pauses and wrong clocks.
    pub races: u64,
    /// The services that nodes may call, beside the disk.
    pub services: BTreeSet<&'static str>,
    /// The neighbours that `broadcast` suggests.
    pub topology: Topology,
    /// The least share of requests that must succeed.
    pub availability: Option<f64>,
    /// What transactions must guarantee.
    pub consistency_models: Vec<ConsistencyModel>,
    /// The number of keys that are in use at a time, if it is not left to the workload.
    pub key_count: Option<usize>,
    /// The most steps of a transaction.
    pub max_txn_length: usize,
    /// The number of writes after which a key is replaced by a new one, if it is not left to the workload.
    pub max_writes_per_key: Option<usize>,
    /// True if the programs run by the wall clock.
    pub is_real_time: bool,
    /// Which of the planned requests are sent.
    pub requests: Selection,
    /// Which of the planned faults happen. Races are numbered as the first faults.
    pub faults: Selection,
    /// The faults that a reader has added.
    pub actions: Vec<Action>,
    /// The language of explanations.
    pub language: Language,
    /// The rules of a lab, by which every message is judged.
    pub rulebook: Option<&'static Rulebook>,
}

impl Options {
    /// The defaults for a workload on this many nodes.
    #[must_use]
    pub fn new(workload: WorkloadKind, node_count: usize) -> Self {
        Self {
            workload,
            node_count,
            concurrency: node_count,
            rate: 5.0,
            has_bursts: false,
            time_limit_ns: 60 * SECOND_NS,
            latency_ns: 0,
            latency_distribution: LatencyDistribution::Constant,
            nemeses: BTreeSet::new(),
            nemesis_interval_ns: 10 * SECOND_NS,
            first_swarm_seed: None,
            races: 0,
            services: services::NAMES.into(),
            topology: Topology::Grid,
            availability: None,
            consistency_models: vec![ConsistencyModel::StrictSerializable],
            key_count: None,
            max_txn_length: 4,
            max_writes_per_key: None,
            is_real_time: false,
            requests: Selection::All,
            faults: Selection::All,
            actions: Vec::new(),
            language: Language::English,
            rulebook: None,
        }
    }
}

named_enum! {
    /// How the latency of messages varies.
    LatencyDistribution {
        /// It does not.
        Constant = "constant",
        /// Between 0 and twice the mean.
        Uniform = "uniform",
        /// Mostly short, and sometimes very long.
        Exponential = "exponential",
    }
}

named_enum! {
    /// A kind of fault.
    Nemesis {
        /// Links are cut in both directions.
        Partition = "partition",
        /// Links are cut in one direction.
        OneWay = "one-way",
        /// Some messages between nodes are lost.
        Loss = "loss",
        /// Some arrive twice.
        Duplicate = "duplicate",
        /// Some are delayed, so that later ones overtake them.
        Reorder = "reorder",
        /// A node stops for a while, and then continues.
        Pause = "pause",
        /// The wall clock of a node is wrong.
        Clock = "clock",
        /// Nodes lose power, and with it unflushed records. Then they restart.
        PowerCut = "power-cut" | "kill" | "crash",
    }
}

named_enum! {
    /// Which nodes are neighbours.
    Topology {
        /// Rows and columns.
        Grid = "grid",
        /// One after the other.
        Line = "line",
        /// All of them.
        Total = "total",
        /// A tree in which a node has two children.
        Tree2 = "tree2" | "tree",
        /// Three children.
        Tree3 = "tree3",
        /// Four children.
        Tree4 = "tree4",
    }
}

named_enum! {
    /// An isolation level of transactions, with Elle's name.
    ConsistencyModel {
        /// No cycle of writes.
        ReadUncommitted = "read-uncommitted",
        /// Also no read of an aborted or intermediate write.
        ReadCommitted = "read-committed",
        /// Read committed, and no lost update.
        CursorStability = "cursor-stability",
        /// Read committed, and a transaction that has seen a write of another one sees all its writes from then on.
        MonotonicAtomicView = "monotonic-atomic-view",
        /// Read committed, and a transaction sees all writes of another one or none.
        ReadAtomic = "read-atomic",
        /// Each transaction reads one snapshot, and concurrent ones write different keys.
        SnapshotIsolation = "snapshot-isolation",
        /// The snapshot also contains the earlier transactions of the same client.
        StrongSessionSnapshotIsolation = "strong-session-snapshot-isolation",
        /// The snapshot also contains all transactions that have ended.
        StrongSnapshotIsolation = "strong-snapshot-isolation",
        /// Transactions take effect one after the other. Repeatable read differs only for reads by a condition, which
        /// these workloads do not have.
        Serializable = "serializable" | "repeatable-read",
        /// That order also agrees with the order of each client.
        StrongSessionSerializable = "strong-session-serializable",
        /// That order also agrees with real time.
        StrictSerializable = "strict-serializable" | "strong-serializable",
    }
}

/// Some of the numbered requests or faults of a run. Its text is `all`, `none`, or a list such as `3,7-9`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// All of them.
    All,
    /// Those in these ranges, which include both ends.
    Only(Vec<(u64, u64)>),
}

impl Selection {
    /// Exactly these numbers, which must be in ascending order.
    #[must_use]
    pub fn of(numbers: &[u64]) -> Self {
        let runs = numbers.chunk_by(|before, after| before + 1 == *after);
        Self::Only(runs.map(|run| (run[0], run[run.len() - 1])).collect())
    }

    /// True if this number is selected.
    #[must_use]
    pub fn contains(&self, number: u64) -> bool {
        match self {
            Self::All => true,
            Self::Only(ranges) => {
                ranges.iter().any(|(first, last)| (*first..=*last).contains(&number))
            }
        }
    }
}

impl FromStr for Selection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse_range = |range: &str| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let range = (first.trim().parse().ok()?, last.trim().parse().ok()?);
            (range.0 <= range.1).then_some(range)
        };
        match text {
            "all" => Ok(Self::All),
            "none" => Ok(Self::Only(Vec::new())),
            _ => {
                let ranges: Option<_> = text.split(',').map(parse_range).collect();
                ranges
                    .map(Self::Only)
                    .ok_or_else(|| "write `all`, `none`, or a list such as 3,7-9".to_owned())
            }
        }
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range_text = |(first, last): &(u64, u64)| {
            if first == last { first.to_string() } else { format!("{first}-{last}") }
        };
        match self {
            Self::All => formatter.write_str("all"),
            Self::Only(ranges) if ranges.is_empty() => formatter.write_str("none"),
            Self::Only(ranges) => {
                formatter.write_str(&ranges.iter().map(range_text).collect::<Vec<_>>().join(","))
            }
        }
    }
}
