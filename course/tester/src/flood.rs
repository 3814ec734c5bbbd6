//! [`FloodGauge`]: finds out early that the messages or the timers of a lab's program multiply.
//!
//! A limit on their total must leave room for a long test, so a flood would take half a minute to reach it. This is a
//! leaky bucket, which limits their rate in virtual time.

use crate::SECOND_NS;

/// What a node may send for as long as it likes. That is enough to repeat a hundred messages to four peers ten times
/// a second.
const MESSAGES_PER_SECOND: u64 = 5_000;
/// What all nodes together may send beyond that.
const BURST_MESSAGES: u64 = 20_000;
const MESSAGE_NS: u64 = SECOND_NS / MESSAGES_PER_SECOND;

#[derive(Debug)]
pub(crate) struct FloodGauge {
    /// The time in which one message leaks out.
    message_ns: u64,
    empty_at_ns: u64,
}

impl FloodGauge {
    pub(crate) const fn new(node_count: usize) -> Self {
        Self { message_ns: MESSAGE_NS / node_count as u64, empty_at_ns: 0 }
    }

    /// Counts a turn with so many messages. Its timer counts as two more.
    pub(crate) fn add_turn(&mut self, now_ns: u64, is_by_timer: bool, messages: usize) {
        let count = messages as u64 + 2 * u64::from(is_by_timer);
        self.empty_at_ns = self.empty_at_ns.max(now_ns) + count * self.message_ns;
    }

    pub(crate) const fn overflows(&self, now_ns: u64) -> bool {
        self.empty_at_ns > now_ns + BURST_MESSAGES * self.message_ns
    }
}

#[cfg(test)]
mod tests {
    use super::FloodGauge;
    use crate::MILLISECOND_NS;

    /// The first millisecond in which a node that has a timer turn in each has sent too much.
    fn overflow_ms(messages: impl Fn(u64) -> usize) -> Option<u64> {
        let mut gauge = FloodGauge::new(1);
        (0..600_000).find(|ms| {
            gauge.add_turn(ms * MILLISECOND_NS, true, messages(*ms));
            gauge.overflows(ms * MILLISECOND_NS)
        })
    }

    #[test]
    fn a_node_may_poll_and_send_bursts_for_minutes() {
        assert_eq!(overflow_ms(|ms| if ms % 1000 == 0 { 2_500 } else { 0 }), None);
    }

    #[test]
    fn a_quiet_time_earns_no_larger_flood() {
        assert_eq!(overflow_ms(|ms| if ms < 500_000 { 0 } else { 1_000 }), Some(500_020));
    }
}
