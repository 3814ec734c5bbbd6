//! Whole systems in the simulator: a consensus protocol with a system on it, runs of many seeds, and the bugs that they
//! find.
//!
//! ```text
//!   Scenario      a seed and its overrides                      scenario
//!   RaftCluster   Raft with a system on it                      raft_cluster, system, kv, queue, store, chat, market
//!     │ run         its nodes, perhaps with a known bug in Raft      raft_node
//!     │             the services in which their clients wait         services
//!   Outcome       the bug, if one was found, and the counters   outcome, panics
//!   Search        many seeds on several threads                 search
//!   shrink        finds a smaller scenario that still fails     shrink
//!   Bug           a found bug as a file                         bug
//!   trace, page   a run as text, and as a page of HTML          trace, page
//!   Caption       what a client does, in a few words            caption
//!   speed         measures the simulator                        speed
//!   bare_cluster  Raft alone, with data folders erased or copied  erased_disks, copied_folders
//!   dht           the hash table, which has no Raft and no log  dht
//!   dynamo        the leaderless store, each node with its own log  dynamo
//! ```
//! The simulator knows neither Raft nor the systems. This crate connects them, for the program, the tests and the zoo
//! of known mistakes.

#[cfg(not(target_family = "wasm"))]
mod bare_cluster;
mod bug;
mod caption;
mod chat;
#[cfg(not(target_family = "wasm"))]
mod copied_folders;
pub mod dht;
pub mod dynamo;
#[cfg(not(target_family = "wasm"))]
mod erased_disks;
mod former_counters;
mod kv;
mod market;
mod outcome;
pub mod page;
mod panics;
mod queue;
mod raft_cluster;
mod raft_node;
mod redb_disk;
mod scenario;
mod search;
#[cfg(not(target_family = "wasm"))]
mod services;
mod shrink;
pub mod speed;
mod stopwatch;
mod store;
mod system;
pub mod trace;

pub use bug::Bug;
pub use caption::{Caption, CaptionData, ClientCaption, WrittenValue};
pub use chat::Chat;
pub use former_counters::former_counter_name;
pub use kv::{KV_PRINTER, Kv};
pub use market::{Market, MarketHistory};
pub use mutants::{MUTANTS, Mutant};
pub use outcome::{BugKind, ClientHistory, FoundBug, RunOutcome, mask_numbers};
pub use panics::{catch_panic, describe_panic};
pub use queue::WorkQueue;
pub use raft_cluster::{KvCluster, QueueCluster, RaftCluster};
pub use raft_node::RaftNode;
pub use redb_disk::RedbDisk;
pub use scenario::{
    OVERRIDES, OptionSpec, Override, Scenario, ScenarioError, SystemKind, ValueKind, fault_name,
    format_action, parse_actions, scenario_options,
};
pub use search::{FinishedRun, RUN_TIMEOUT, Search, SearchTotals};
pub use shrink::{RunSize, ShrinkResult, shrink};
pub use store::Store;
pub use system::System;
