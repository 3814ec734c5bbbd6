//! [`EventQueue`]: planned events by their time. Events at the same time come in the order in which they were planned.

use alloc::{collections::BinaryHeap, vec::Vec};
use core::cmp::Reverse;

use crate::{perform_action::DELAY_NS, scripted_action::MessageAction};

#[derive(Debug)]
pub(crate) struct EventQueue<Event> {
    /// The time in nanoseconds, the order of planning, and the slot of the event.
    heap: BinaryHeap<Reverse<(u64, u64, usize)>>,
    events: Vec<Option<Event>>,
    free: Vec<usize>,
    /// The sequence number of scheduled events, starting at 1. Events that precede all other events with the same time
    /// use 0.
    planned_count: u64,
}

impl<Event> EventQueue<Event> {
    pub(crate) const fn new() -> Self {
        Self { heap: BinaryHeap::new(), events: Vec::new(), free: Vec::new(), planned_count: 1 }
    }

    pub(crate) fn plan(&mut self, at_ns: u64, event: Event) {
        let order = self.planned_count;
        self.planned_count += 1;
        self.put(at_ns, order, event);
    }

    /// Schedules an event ahead of all other events with the same time.
    pub(crate) fn plan_first(&mut self, at_ns: u64, event: Event) {
        self.put(at_ns, 0, event);
    }

    fn put(&mut self, at_ns: u64, order: u64, event: Event) {
        let slot = self.free.pop().unwrap_or(self.events.len());
        if slot == self.events.len() {
            self.events.push(Some(event));
        } else {
            self.events[slot] = Some(event);
        }
        self.heap.push(Reverse((at_ns, order, slot)));
    }

    /// Removes and returns the first event for which `is_wanted` is true, with its time. This scans the whole queue.
    pub(crate) fn take(&mut self, is_wanted: impl Fn(u64, &Event) -> bool) -> Option<(u64, Event)> {
        let is_match = |at_ns: u64, slot: usize| {
            self.events[slot].as_ref().is_some_and(|event| is_wanted(at_ns, event))
        };
        let planned = self.heap.iter().map(|Reverse(planned)| *planned);
        let (at_ns, _, slot) = planned.filter(|(at_ns, _, slot)| is_match(*at_ns, *slot)).min()?;
        self.heap.retain(|Reverse((_, _, other))| *other != slot);
        self.free.push(slot);
        let event = self.events[slot].take().expect("a planned event has a slot");
        Some((at_ns, event))
    }

    /// Performs a scripted action on the first event for which `is_wanted` is true, a message in flight. False if there
    /// is none.
    pub(crate) fn act_on_message(
        &mut self,
        action: MessageAction,
        now_ns: u64,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> bool {
        let Some((at_ns, event)) = self.take(|_, event| is_wanted(event)) else {
            return false;
        };
        match action {
            MessageAction::Delay => self.plan(at_ns + DELAY_NS, event),
            MessageAction::DeliverNow => self.plan_first(now_ns, event),
            MessageAction::Drop => {}
        }
        true
    }

    /// The number of planned events.
    pub(crate) fn len(&self) -> usize {
        self.heap.len()
    }

    /// The time of the next event.
    pub(crate) fn next_ns(&self) -> Option<u64> {
        self.heap.peek().map(|Reverse((at_ns, ..))| *at_ns)
    }

    /// Removes and returns the next event, with its time.
    pub(crate) fn next(&mut self) -> Option<(u64, Event)> {
        let Reverse((at_ns, _, slot)) = self.heap.pop()?;
        self.free.push(slot);
        let event = self.events[slot].take().expect("a planned event has a slot");
        Some((at_ns, event))
    }
}

#[cfg(test)]
mod tests {
    use super::EventQueue;

    #[test]
    fn events_can_be_removed_or_planned_ahead_of_others_at_the_same_time() {
        let mut queue = EventQueue::new();
        for (at_ns, event) in [(5, 'a'), (3, 'b'), (5, 'c'), (4, 'b')] {
            queue.plan(at_ns, event);
        }
        assert_eq!(queue.take(|_, event| *event == 'b'), Some((3, 'b')));
        assert_eq!(queue.take(|at_ns, _| at_ns > 5), None);
        queue.plan_first(5, 'd');
        let order: alloc::vec::Vec<_> = core::iter::from_fn(|| queue.next()).collect();
        assert_eq!(order, [(4, 'b'), (5, 'd'), (5, 'a'), (5, 'c')]);
    }
}
