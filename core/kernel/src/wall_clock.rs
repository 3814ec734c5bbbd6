//! The wall clock in the log, and wrong wall clocks. A dead battery or a typing error sets a clock to 1970 or centuries
//! ahead, and whatever is stored with such a time would stay wrong after the clock is corrected.
//!
//! All times are in milliseconds since 1970.

use crate::{
    entry::{Entry, EntryKind},
    format::FormatVersion,
    outcome::FatalError,
    tables::Tables,
};

/// The start of 2020. A request gets this time if its node's clock is implausible.
pub const UNKNOWN_MS: u64 = 1_577_836_800_000;

/// The start of 2100.
const END_MS: u64 = 4_102_444_800_000;

/// Clocks that are only badly adjusted, or set to another time zone, differ by less than a day.
const SKEW_MAX_MS: u64 = 86_400_000;

/// From this format on, state machines do not rely on stored times that came from a wrong clock.
pub const DISTRUSTED_SINCE: FormatVersion = FormatVersion(14);

/// From this format on, state machines take the wall-clock time from the leader's own entries. In earlier formats,
/// commands set it.
pub const IN_LOG_SINCE: FormatVersion = FormatVersion(15);

/// The leader's wall-clock time, if `entry` sets the state machine's wall clock. The first entry of a term does, so no
/// request is decided with an earlier leader's time.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn of_leader(entry: &Entry, tables: &mut Tables) -> Result<Option<u64>, FatalError> {
    let wall_ms = entry.head().wall_ms;
    let sets_clock = entry.kind() != EntryKind::Command
        && is_plausible(wall_ms)
        && tables.group_format()? >= IN_LOG_SINCE;
    Ok(sets_clock.then_some(wall_ms))
}

/// True for a time in the years 2020 to 2099.
#[must_use]
pub const fn is_plausible(wall_ms: u64) -> bool {
    UNKNOWN_MS < wall_ms && wall_ms < END_MS
}

/// The time that a request gets when the clock of its node shows `wall_ms`.
#[must_use]
pub const fn of_request(wall_ms: u64) -> u64 {
    if is_plausible(wall_ms) { wall_ms } else { UNKNOWN_MS }
}

/// True if a stored time is so far ahead of a plausible `now_ms` that it came from a wrong clock.
#[must_use]
pub const fn is_far_ahead(stored_ms: u64, now_ms: u64) -> bool {
    is_plausible(now_ms) && stored_ms > now_ms + SKEW_MAX_MS
}
