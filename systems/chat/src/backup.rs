//! What a backup contains.
//!
//! A restore changes no row. The epochs that clients see depend on the id of the cluster, which is new, and the users
//! of the old nodes go offline because these nodes send no reports.

use bytes::Bytes;
use kernel::TableId;

use crate::store::{messages::MESSAGES, nick_owners::NICKS, rooms::ROOMS};

/// What a row adds to the summary of a backup: a room, a message or a nickname.
#[must_use]
pub const fn count_row((table, ..): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    match *table {
        ROOMS => Some(("rooms", 1)),
        MESSAGES => Some(("messages", 1)),
        NICKS => Some(("nicknames", 1)),
        _ => None,
    }
}
