//! The tables of the store.
//!
//! ```text
//! table               row key                  value
//! 16 items            key                      metadata of an existing key
//! 17 counters         name                     u64
//! 18 changes          revision, sub-revision   a put or a deletion, with the key and the value
//! 19 history          key, revision            sub-revision of a change from which a search can start
//! 20 leases           lease                    length and deadline
//! 21 lease keys       lease, key               the key is attached to the lease; its withdrawals, if any
//! 22 lease timers     time, lease              nothing: the lease may expire then
//! 24 users            user's name              hash of the password, roles
//! 25 roles            role's name              permissions
//! 26 alarms           kind, member             nothing
//! ```
//! A value is stored only with the change that put it, until a compaction removes that change. So it is written once,
//! appended to the table of changes. The other tables refer to it.

pub(crate) mod alarms;
pub(crate) mod changes;
mod counters;
pub(crate) mod guards;
pub(crate) mod history;
pub(crate) mod items;
pub(crate) mod leases;
pub(crate) mod users;

use kernel::{DecodeError, FatalError};

pub(crate) use changes::{CHANGES, Change};
pub(crate) use counters::{
    COMPACT_REVISION, COMPACTED_AT, COUNTERS, GRACE_START, GUARDS, REMOVED_UP_TO, REVISION,
    TERM_START, TRIMMED_UP_TO,
};
pub(crate) use counters::{advance_auth_revision, auth_revision, set_token_key, token_key};
pub(crate) use counters::{compact_revision, counter, revision, set_counter};
pub(crate) use history::HISTORY;
pub(crate) use items::{ITEMS, ItemMeta};
pub(crate) use kernel::tables::{ReadTables, each_row};
pub(crate) use leases::{LEASE_KEYS, LEASE_TIMERS, LEASES, Lease};

/// The error for a row that cannot be decoded.
pub(crate) fn corrupt(malformed: DecodeError) -> FatalError {
    FatalError::Corrupt(alloc::format!("a row of the store cannot be read: {malformed}"))
}
