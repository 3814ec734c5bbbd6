//! [`Schedule`]: the virtual clock of a scene, and the messages and the timer that will give its node a turn.

use std::collections::BTreeMap;

use crate::{MILLISECOND_NS, message::Message};

/// A message on its way to the node.
pub(super) struct Delivery {
    pub(super) message: Message,
    /// For a `flush_ok`: the number of records that are durable once it arrives.
    pub(super) flushed: Option<usize>,
    /// The sentence that is added to the story when the message arrives.
    pub(super) sentence: Option<String>,
    /// The transcript position of the message that caused this message.
    pub(super) cause: Option<usize>,
}

impl Delivery {
    pub(super) const fn of(message: Message) -> Self {
        Self { message, flushed: None, sentence: None, cause: None }
    }
}

/// The event at which [`Schedule::advance`] has stopped the clock.
pub(super) enum Due {
    Delivery(Delivery),
    Timer,
    Deadline,
}

#[derive(Default)]
pub(super) struct Schedule {
    now_ns: u64,
    /// The messages in flight, ordered by arrival time and then by sequence number.
    deliveries: BTreeMap<(u64, u64), Delivery>,
    delivery_count: u64,
    /// When the node's next timer fires.
    wake_ns: Option<u64>,
    /// When the node set the timer that fires at `wake_ns`.
    wake_set_ns: u64,
}

impl Schedule {
    pub(super) const fn now_ns(&self) -> u64 {
        self.now_ns
    }

    pub(super) const fn wake_ns(&self) -> Option<u64> {
        self.wake_ns
    }

    /// The delay with which the node set its next timer.
    pub(super) fn timer_delay_ns(&self) -> Option<u64> {
        Some(self.wake_ns?.saturating_sub(self.wake_set_ns))
    }

    pub(super) fn in_flight_count(&self) -> usize {
        self.deliveries.len()
    }

    pub(super) fn add_delivery(&mut self, delay_ns: u64, delivery: Delivery) {
        self.delivery_count += 1;
        self.deliveries.insert((self.now_ns + delay_ns, self.delivery_count), delivery);
    }

    pub(super) fn set_timer(&mut self, wake_ns: Option<u64>) {
        // A program recomputes its timer in each turn and may round it differently, which must not count as a new
        // timer.
        let round_to_ms = |ns: u64| ns.saturating_add(MILLISECOND_NS / 2) / MILLISECOND_NS;
        if wake_ns.map(round_to_ms) != self.wake_ns.map(round_to_ms) {
            self.wake_set_ns = self.now_ns;
        }
        self.wake_ns = wake_ns;
    }

    /// Moves the clock to the next delivery, the timer or the deadline, whichever comes first. Ties go in that order.
    pub(super) fn advance(&mut self, deadline_ns: u64) -> Due {
        let (until_ns, due) = match self.wake_ns {
            Some(wake_ns) if wake_ns <= deadline_ns => (wake_ns, Due::Timer),
            _ => (deadline_ns, Due::Deadline),
        };
        if let Some(first) = self.deliveries.first_entry() {
            let (arrival_ns, _) = *first.key();
            if arrival_ns <= until_ns {
                self.now_ns = self.now_ns.max(arrival_ns);
                return Due::Delivery(first.remove());
            }
        }
        self.now_ns = self.now_ns.max(until_ns);
        due
    }

    /// Drops the timer and the messages in flight of a node that has stopped, and lets its downtime pass.
    pub(super) fn restart_after(&mut self, downtime_ns: u64) {
        self.deliveries.clear();
        self.wake_ns = None;
        self.now_ns += downtime_ns;
    }
}
