//! Detects early that the messages or the timers of a lab's program are multiplying.
//!
//! A limit on the total must leave room for a long test, so a flood would need half a minute to reach it. Instead,
//! [`FloodGauge`] is a leaky bucket that limits the rate in virtual time. [`steady_growth`] detects a rate that stays
//! below that limit but keeps rising.

use std::ops::Range;

use crate::SECOND_NS;

/// The sustained rate that each node is allowed. It suffices to resend a hundred messages to four peers ten times a
/// second.
const MESSAGES_PER_SECOND: u64 = 5_000;
/// The capacity of the bucket: how many messages the whole cluster may send in excess of the sustained rate.
const BURST_MESSAGES: u64 = 20_000;
const MESSAGE_NS: u64 = SECOND_NS / MESSAGES_PER_SECOND;

/// The number of intervals over which the rate must keep rising. A steady, noisy rate does so by chance once in 3.6
/// million runs.
const INTERVALS: u64 = 10;
/// Growth is ignored below this rate per node, because it does not slow down a check.
const GROWN_MESSAGES_PER_SECOND: u64 = 100;

#[derive(Debug)]
pub(crate) struct FloodGauge {
    /// How long one message takes to leak out of the bucket.
    message_ns: u64,
    empty_at_ns: u64,
}

impl FloodGauge {
    pub(crate) const fn new(node_count: usize) -> Self {
        Self { message_ns: MESSAGE_NS / node_count as u64, empty_at_ns: 0 }
    }

    /// Adds the messages of a turn to the bucket. A turn triggered by a timer counts as two extra messages.
    pub(crate) fn add_turn(&mut self, now_ns: u64, is_by_timer: bool, messages: usize) {
        let count = messages as u64 + 2 * u64::from(is_by_timer);
        self.empty_at_ns = self.empty_at_ns.max(now_ns) + count * self.message_ns;
    }

    pub(crate) const fn overflows(&self, now_ns: u64) -> bool {
        self.empty_at_ns > now_ns + BURST_MESSAGES * self.message_ns
    }
}

/// Detects a message rate that rises throughout `span_ns` and ends high. Returns the first and the last rate, in
/// messages per second. `sent_before` counts the messages sent before a given time.
pub(crate) fn steady_growth(
    span_ns: Range<u64>,
    node_count: usize,
    sent_before: impl Fn(u64) -> u64,
) -> Option<(u64, u64)> {
    let interval_ns = ((span_ns.end - span_ns.start) / INTERVALS).max(1);
    let total = |intervals| sent_before(span_ns.start + intervals * interval_ns);
    let rate = |interval| (total(interval + 1) - total(interval)) * SECOND_NS / interval_ns;
    let last = rate(INTERVALS - 1);
    let has_risen = (1..INTERVALS).all(|interval| rate(interval - 1) < rate(interval));
    (has_risen && last > GROWN_MESSAGES_PER_SECOND * node_count as u64).then(|| (rate(0), last))
}

#[cfg(test)]
mod tests {
    use super::{FloodGauge, steady_growth};
    use crate::{MILLISECOND_NS, SECOND_NS};

    #[test]
    fn growth_is_reported_only_for_a_high_rate_that_keeps_rising() {
        let growth = |rate: fn(u64) -> u64| {
            steady_growth(5 * SECOND_NS..15 * SECOND_NS, 3, |ns| {
                (0..ns / SECOND_NS).map(rate).sum()
            })
        };
        assert_eq!(growth(|second| 30 * second), Some((150, 420)));
        assert_eq!(growth(|second| 20 * second), None);
        assert_eq!(growth(|_| 12_000), None);
        assert_eq!(growth(|second| 900 * second.min(13)), None);
        assert_eq!(growth(|second| 4_000 * (second % 4)), None);
    }

    /// Simulates one timer turn per millisecond, and returns the time at which the gauge first overflows.
    fn overflow_ms(messages: impl Fn(u64) -> usize) -> Option<u64> {
        let mut gauge = FloodGauge::new(1);
        (0..600_000).find(|ms| {
            gauge.add_turn(ms * MILLISECOND_NS, true, messages(*ms));
            gauge.overflows(ms * MILLISECOND_NS)
        })
    }

    #[test]
    fn minutes_of_polling_with_bursts_of_messages_do_not_count_as_a_flood() {
        assert_eq!(overflow_ms(|ms| if ms % 1000 == 0 { 2_500 } else { 0 }), None);
    }

    #[test]
    fn a_long_quiet_period_does_not_raise_the_burst_limit() {
        assert_eq!(overflow_ms(|ms| if ms < 500_000 { 0 } else { 1_000 }), Some(500_020));
    }
}
