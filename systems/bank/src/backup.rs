//! What a backup contains. A restore changes no row, because the bank assigns no ids.

use bytes::Bytes;
use kernel::TableId;

use crate::store::{CARDS, PAYMENTS};

/// What a row adds to the summary of a backup: a card or a payment.
#[must_use]
pub const fn count_row((table, ..): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    match *table {
        CARDS => Some(("cards", 1)),
        PAYMENTS => Some(("payments", 1)),
        _ => None,
    }
}
