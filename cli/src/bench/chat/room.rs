//! [`Room`]: the messages of the benchmark, and how many clients have not received them yet.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use hdrhistogram::Histogram;
use load::empty_histogram;
use tokio::{sync::Notify, time::Instant};

/// The prefix of a message, followed by the message's number.
const PREFIX: &str = "line@";
/// Pads a message to a typical length.
const SUFFIX: &str = "-and-some-more-words-as-people-say-them-in-a-room-all-day";

/// The room that all receivers are in.
#[derive(Debug)]
pub(super) struct Room {
    pub(super) name: String,
    people: u32,
    messages: RefCell<Vec<SentMessage>>,
    measured: RefCell<Measurements>,
    /// How many receivers have lost their connection.
    pub(super) disconnected: Cell<u32>,
}

/// A message that was sent.
#[derive(Debug)]
struct SentMessage {
    sent_at: Instant,
    /// How many clients have not received it yet.
    receivers_left: u32,
    /// Notifies the sender when all have received it.
    delivered: Rc<Notify>,
}

/// The results of one step.
#[derive(Clone, Debug)]
pub(super) struct Measurements {
    /// How many messages were sent.
    pub(super) sent: u64,
    /// The time from the sender to each receiver, in microseconds.
    pub(super) latencies: Histogram<u32>,
}

impl Measurements {
    fn new() -> Self {
        Self { sent: 0, latencies: empty_histogram() }
    }
}

impl Room {
    pub(super) fn new(name: &str, people: u32) -> Self {
        Self {
            name: name.to_owned(),
            people,
            messages: RefCell::default(),
            measured: RefCell::new(Measurements::new()),
            disconnected: Cell::new(0),
        }
    }

    /// Returns the results since the last call, and resets them.
    pub(super) fn take_measurements(&self) -> Measurements {
        self.measured.replace(Measurements::new())
    }

    /// Records that a message is about to be sent, and returns its text.
    pub(super) fn record_sent(&self, delivered: &Rc<Notify>) -> String {
        let mut messages = self.messages.borrow_mut();
        let number = messages.len();
        let receivers_left = self.people - self.disconnected.get();
        messages.push(SentMessage {
            sent_at: Instant::now(),
            receivers_left,
            delivered: Rc::clone(delivered),
        });
        self.measured.borrow_mut().sent += 1;
        format!("{PREFIX}{number}{SUFFIX}")
    }

    /// Records a received line, if it contains a message of the benchmark.
    pub(super) fn record_received(&self, line: &str) {
        let Some(number) = message_number(line) else {
            return;
        };
        if let Some(message) = self.messages.borrow_mut().get_mut(number) {
            let latency_us =
                u64::try_from(message.sent_at.elapsed().as_micros()).unwrap_or(u64::MAX);
            self.measured.borrow_mut().latencies.saturating_record(latency_us);
            message.receivers_left = message.receivers_left.saturating_sub(1);
            if message.receivers_left == 0 {
                message.delivered.notify_one();
            }
        }
    }
}

/// Finds the number of a message in a line of either protocol.
fn message_number(line: &str) -> Option<usize> {
    let (_, rest) = line.split_once(PREFIX)?;
    rest.split('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use tokio::sync::Notify;

    use super::{Room, message_number};

    #[test]
    fn the_number_of_a_message_is_found_in_each_protocol() {
        assert_eq!(message_number(":a!a@archipel PRIVMSG #bench-1 :line@17-and-more"), Some(17));
        assert_eq!(message_number("line@0-and-more"), Some(0));
        assert_eq!(message_number(":a!a@archipel JOIN #bench-1"), None);
    }

    #[tokio::test]
    async fn the_sender_is_notified_when_all_have_received_a_message() {
        let room = Room::new("r", 2);
        let delivered = Rc::new(Notify::new());
        let sent = room.record_sent(&delivered);
        room.record_received(&sent);
        room.record_received(&sent);
        delivered.notified().await;
        let measured = room.take_measurements();
        assert_eq!(
            (measured.sent, measured.latencies.len(), room.take_measurements().latencies.len()),
            (1, 2, 0)
        );
    }
}
