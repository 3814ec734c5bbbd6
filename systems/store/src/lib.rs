//! The replicated store: strings, lists, hashes, sets, sorted sets and streams under keys, with the commands of Redis.
//!
//! ```text
//!   Command         writes, through the log              state_machine.rs
//!   run_read_only   reads, on a read view                state_machine.rs
//!   Reply           replies, encoded for the client      reply.rs
//!
//!   commands/                a table of all commands, and a function for each
//!     └▶ keyspace.rs         the keys of a database, without expired ones
//!          ├▶ namespaces.rs  which rows belong to which database
//!          ├▶ tree/          B-trees that store all collections
//!          │    └▶ dirty_nodes.rs    their changed nodes, until the end of the entry
//!          ├▶ strings.rs     strings, long ones in parts
//!          └▶ timers.rs      when keys and fields of hashes expire
//! ```
//! Its guarantees:
//!
//! 1. An acknowledged write is never lost while a majority of the nodes survives.
//! 2. A batch, a transaction and a script are atomic: no client sees half of them.
//! 3. A time to live (`EX`) is measured in cluster time, so a key expires at the same log entry on all replicas. A date
//!    (`EXAT`) is compared with the wall clock.
//! 4. A transaction does nothing if a key that it watches was touched, whatever has become of the key since.
//! 5. The cost of a command grows with the items it touches, and only logarithmically with the size of a collection.
//! 6. No request stops a replica.
//! 7. Floats have the same bits on every machine. Functions such as the sine are those of `libm` in plain Rust.
//! 8. Only keys and functions count towards `maxmemory`. All other rows have limits of their own: `overhead.rs`.
#![no_std]

extern crate alloc;

pub mod backup;
mod broadcast_log;
pub mod changes;
mod check;
mod chunks;
pub mod command;
pub mod commands;
mod context;
mod dirty_nodes;
pub mod error_texts;
mod evict;
pub mod export;
mod field_expiry;
mod geo;
pub mod glob;
mod growth;
mod hashes;
mod hyperloglog;
mod idle_clock;
mod import;
mod key_misses;
mod keyspace;
mod listener;
mod memory;
mod memory_meter;
mod metadata;
pub mod model;
mod namespaces;
mod node_reports;
mod overhead;
mod payload;
mod permissions;
mod prefetch;
mod pubsub;
mod queries;
mod repair;
pub mod reply;
mod reply_limits;
mod resp_item;
mod savepoint;
mod script;
mod slots;
mod sorted_sets;
mod state_machine;
mod stored_scripts;
mod stream_groups;
mod streams;
mod strings;
mod tables;
#[cfg(test)]
mod testing;
mod timers;
mod tree;
mod value;
mod wall_clock;
mod watch;

/// From this format on, all commands of a batch can be sent in chunks, and not only its long arguments.
pub const CHUNKS_WHOLE_BATCHES: kernel::FormatVersion = kernel::FormatVersion(5);

/// From this format on, the store has the commands and results of Redis 7.4, and some commands of Redis 8.
pub const FOLLOWS_REDIS_7_4: kernel::FormatVersion = kernel::FormatVersion(11);

/// From this format on, commands publish the same keyspace events as in Redis, and touch the same keys for `WATCH`.
const NOTIFIES_AS_REDIS: kernel::FormatVersion = kernel::FormatVersion(20);

pub use changes::Invalidations;
pub use command::{Batch, ChunkedArg, Command, CommandArgs, WatchedKey};
pub use evict::USED_BYTES_MIN;
pub use keyspace::Lookups;
pub use listener::{ChangeListener, EntryChanges, KeyHash};
pub use memory_meter::CEILINGS;
pub use metadata::{DATABASES, Eviction, Setting, Settings};
pub use node_reports::{
    NODES_REPORT, NodeReport, REPORT_TIMEOUT_NS, SubscriptionKind, redis_addresses,
    subscriber_counts, subscriptions_of,
};
pub use overhead::OverheadUsage;
pub use permissions::{Access, CARRIES_PERMISSIONS, Permissions};
pub use pubsub::{PubSubMessage, PublishedMessages};
pub use queries::{
    KeyList, ListedKey, StoreInfo, cached_scripts, find_key, key_items, key_revisions, key_status,
    last_stream_id, list_keys, longest_idle_ms, store_info, stored_functions, undelivered_entries,
};
pub use reply::{ProtocolVersion, Reply};
pub use reply_limits::{ReadConditions, ReadResult, ReplyLimits, run_read_only_within};
pub use resp_item::RespItem;
pub use script::{RedisVersion, trace::ScriptTrace};
pub use slots::{SLOTS, scan_position, slot};
pub use state_machine::{
    PIPELINE_REPLY_BYTES_MAX, StoreMachine, run_read_only, unknown_command_error,
};
pub use timers::{ExpiringKeys, expiring_keys};
pub use watch::watch_keys;

/// The size limit of a value, in bytes.
pub const VALUE_BYTES_MAX: u64 = 64 << 20;
