//! The key/value store: etcd's data model as a replicated state machine.
//!
//! It maps keys to values, both of them bytes, and every replica has the same map.
//!
//! ```text
//!   Command    put, delete, transaction, lease, compaction     goes through the log     state_machine/
//!   Query      get, list, range, leases                        reads a ReadView         query.rs, range.rs
//!   Response   the result of a command or a query                                       response.rs
//!   Caller     the user and their permissions                  checked first            auth/
//! ```
//! What the store guarantees:
//!
//! 1. Each command takes effect at one moment, in the order of the log, or not at all. If its expectation is not met,
//!    it changes nothing and returns the current revision of the key. A transaction is one command.
//! 2. The store has one revision. It starts at 1 and grows by one with every command that changes keys: a put, a
//!    deletion of an existing key, a transaction with at least one of these, and the end of a lease with attached keys.
//!    Nothing else changes it.
//! 3. Each key has, as in etcd, the revision that created it, the revision that last changed it, and a version that
//!    counts its puts from 1. A deleted key that is put again starts anew.
//! 4. Every earlier revision can be read, and every change can be watched, until a compaction removes it.
//! 5. A key that is attached to a lease is deleted when the lease ends, either because it is revoked or because nobody
//!    kept it alive. Leases are measured in cluster time, and keep their remaining time when the leader changes,
//!    with a [grace period](kernel::lease) if little is left. If the keys of an expired lease do not fit into the
//!    [memory ceiling](CEILINGS), they are deleted in several revisions, and the lease has ended with the first.
//! 6. In the HTTP interface a key has 1 to [`KEY_BYTES_MAX`] bytes and a value up to [`VALUE_BYTES_MAX`]. A command
//!    that exceeds them is refused as invalid and changes nothing.
//! 7. A list returns the keys with a prefix in byte order, page by page. Each page is a consistent view of one moment.
//! 8. While authentication is on, each command and query needs the permissions that its user's roles have at that
//!    moment. While an alarm is raised, the commands that it forbids are refused.
//! 9. Nothing that a client sends stops a replica. Only a command of a kind that this build does not know does: if it
//!    went on, its data would differ from that of newer replicas.
#![no_std]

extern crate alloc;

pub mod alarm;
pub mod auth;
pub mod backup;
pub mod command;
pub mod events;
pub mod export;
mod failure;
mod growth;
pub mod hash;
mod held_memory;
pub mod import;
mod item;
mod key_history;
mod keys;
pub mod leases;
pub mod model;
pub mod protobuf;
pub mod query;
mod range;
pub mod response;
mod revision_writer;
pub mod state_machine;
mod store;
pub mod transaction;
mod txn_result;

use kernel::FormatVersion;

pub use alarm::{Alarm, AlarmKind};
pub use auth::{Access, AuthFailure, Caller, Permission, User};
pub use command::{Command, Expect};
pub use events::{Event, Events, WatchFilter, is_compacting};
pub use failure::Failure;
pub use hash::StoreHash;
pub use held_memory::CEILINGS;
pub use item::{Item, LeaseId};
pub use key_history::{KeyChanges, key_changes};
pub use keys::KeyRange;
pub use model::Model;
pub use query::Query;
pub use range::{Order, Range, RangeResult, RevisionBounds, SortBy};
pub use response::{Invalid, Response};
pub use state_machine::KvMachine;
pub use transaction::{Comparison, Delete, Operation, Put, Relation, Target, Transaction};
pub use txn_result::{OpResult, OpResultKind, TxnResult};

/// The maximum length of a key, in bytes. The minimum is 1.
pub const KEY_BYTES_MAX: usize = 4096;

/// The maximum length of a value, in bytes.
pub const VALUE_BYTES_MAX: usize = 1 << 20;

/// The maximum length of a lease, in seconds, as in etcd.
pub const LEASE_SECONDS_MAX: u64 = 9_000_000_000;

/// The maximum number of leases in one [`Command::KeepAliveMany`].
pub const KEEP_ALIVE_MANY_MAX: usize = 1000;

/// The first format whose members all know [`Command::KeepAliveMany`].
pub const KEEP_ALIVE_MANY_FORMAT: FormatVersion = FormatVersion(3);

/// The first format whose members all know [`Command::Withdraw`].
pub const WITHDRAW_FORMAT: FormatVersion = FormatVersion(14);

/// The first format whose members all know [`Command::CompactPast`].
pub const COMPACT_PAST_FORMAT: FormatVersion = FormatVersion(15);

/// The maximum number of items on a page of a list.
pub const PAGE_ITEMS_MAX: u32 = 1000;

/// The maximum size of a page of a list, in bytes of keys and values. A page has at least one item, however large it
/// is.
pub const PAGE_BYTES_MAX: usize = 1 << 20;
