//! [`MessageBacklog`]: published messages on their way from the state machine to the queues of a node's subscribers.
//!
//! Messages have consecutive numbers. A gap means that a snapshot has replaced the entries that published them.

use std::{collections::VecDeque, mem};

use store::PublishedMessages;

/// The backlog limit in bytes, not counting the largest entry, because a single entry can publish any amount.
const BYTES_MAX: usize = 64 << 20;

/// The memory of an entry besides its messages.
const ENTRY_BYTES: usize = 64;

/// Publishers at this node wait while the backlog has more bytes than this.
const PAUSE_BYTES: usize = 256 << 10;

/// The messages of applied entries that are not in the subscribers' queues yet.
#[derive(Debug, Default)]
pub(super) struct MessageBacklog {
    entries: VecDeque<PublishedMessages>,
    bytes: usize,
    /// The size of the largest entry since the backlog was last empty.
    largest_bytes: usize,
    /// The number after the last message that was added.
    end: u64,
    /// One past the number of the last lost message; 0 if no message was lost since the last [`MessageBacklog::take`].
    lost_end: u64,
}

impl MessageBacklog {
    /// Adds the messages of an entry.
    pub(super) fn add(&mut self, messages: PublishedMessages) {
        let numbers = messages.numbers();
        self.advance(numbers.start);
        if self.bytes > BYTES_MAX + self.largest_bytes {
            self.clear();
            self.lost_end = numbers.start;
        }
        if self.entries.is_empty() {
            self.largest_bytes = 0;
        }
        self.largest_bytes = self.largest_bytes.max(bytes_of(&messages));
        self.bytes += bytes_of(&messages);
        self.end = numbers.end;
        self.entries.push_back(messages);
    }

    /// Removes and returns the first entry if all its messages are numbered below `next`, the next message number in
    /// the tables. Also returns the number after the last lost message, or 0 if none was lost.
    pub(super) fn take(&mut self, next: u64) -> (Option<PublishedMessages>, u64) {
        self.advance(next);
        let first = self.entries.pop_front_if(|first| first.numbers().end <= next);
        self.bytes -= first.as_ref().map_or(0, bytes_of);
        (first, mem::take(&mut self.lost_end))
    }

    /// Drops all messages.
    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
    }

    /// Backpressure: true if messages are published faster than they are taken.
    pub(super) const fn is_long(&self) -> bool {
        self.bytes > PAUSE_BYTES
    }

    /// Notes that all messages before `next` are published. Those that were not added are lost.
    const fn advance(&mut self, next: u64) {
        if next > self.end {
            self.end = next;
            self.lost_end = next;
        }
    }
}

const fn bytes_of(messages: &PublishedMessages) -> usize {
    ENTRY_BYTES + messages.bytes()
}

#[cfg(test)]
mod tests {
    use store::PublishedMessages;

    use super::{BYTES_MAX, MessageBacklog};

    fn entry(number: u64, bytes: usize) -> PublishedMessages {
        let mut messages = PublishedMessages::starting_at(number);
        messages.push(b"news", false, &vec![0; bytes]);
        messages
    }

    #[test]
    fn a_backlog_entry_is_taken_once_and_only_after_it_was_applied_to_the_tables() {
        let mut backlog = MessageBacklog::default();
        backlog.add(entry(0, 1));
        assert_eq!(backlog.take(0), (None, 0));
        assert_eq!(backlog.take(1), (Some(entry(0, 1)), 0));
        assert_eq!(backlog.take(1), (None, 0));
    }

    #[test]
    fn messages_that_a_snapshot_skips_are_reported_as_lost() {
        let mut backlog = MessageBacklog::default();
        assert_eq!(backlog.take(5), (None, 5));
        backlog.add(entry(9, 1));
        assert_eq!(backlog.take(10), (Some(entry(9, 1)), 9));
    }

    #[test]
    fn the_backlog_limit_does_not_count_the_largest_entry() {
        let mut backlog = MessageBacklog::default();
        backlog.add(entry(0, BYTES_MAX + 1));
        backlog.add(entry(1, BYTES_MAX));
        assert_eq!(backlog.take(0).1, 0);
        backlog.add(entry(2, 1));
        assert_eq!(backlog.take(3), (Some(entry(2, 1)), 2));
    }
}
