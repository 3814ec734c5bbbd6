//! [`Cost`]: what the nodes of a cluster have sent and flushed, and how long their clients have waited.

use crate::{disk, history::Outcome, report::Report, trace::Party};

/// Totals over some runs and all their nodes. A size is that of a message's body, as JSON without spaces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// The duration of the runs.
    pub duration_ns: u64,
    /// The requests of clients.
    pub requests: u64,
    /// Those that got a reply, which may be an error.
    pub replies: u64,
    /// The time that clients have waited for these replies.
    pub latency_ns: u64,
    /// The messages to nodes, clients and services. Lost ones count, and the copies that the network makes do not.
    pub messages: u64,
    /// The size of these messages.
    pub bytes: u64,
    /// The flushes that nodes have asked for.
    pub flushes: u64,
    /// The size of the messages that change a disk.
    pub disk_bytes: u64,
}

impl Cost {
    /// Adds a run, without the replies to `init`.
    pub fn add_run(&mut self, report: &Report) {
        self.duration_ns += report.duration_ns;
        self.requests += report.history.len() as u64;
        for operation in report.history.iter().filter(|it| it.outcome != Outcome::Timeout) {
            self.replies += 1;
            self.latency_ns += operation.end.ns.saturating_sub(operation.start.ns);
        }
        let messages = report.trace.messages.iter();
        for sent in messages.filter(|it| matches!(it.from, Party::Node(_)) && !it.is_copy) {
            match (sent.to, &*sent.kind) {
                (Party::Client(0), _) | (Party::Service(disk::NAME), "load") => {}
                (Party::Service(disk::NAME), "flush") => self.flushes += 1,
                (Party::Service(disk::NAME), _) => self.disk_bytes += sent.bytes as u64,
                _ => {
                    self.messages += 1;
                    self.bytes += sent.bytes as u64;
                }
            }
        }
    }
}
