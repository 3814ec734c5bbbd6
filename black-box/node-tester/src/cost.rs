//! [`Cost`]: what the nodes of a cluster have sent and flushed, and how long their clients have waited.

use crate::{disk, history::Outcome, report::Report, trace::Party};

/// Totals over all nodes of one or more runs. The size of a message is the length of its body as compact JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// The duration of the runs.
    pub duration_ns: u64,
    /// The number of client requests.
    pub requests: u64,
    /// The number of requests that got a reply, including error replies.
    pub replies: u64,
    /// The total time that clients have waited for replies.
    pub latency_ns: u64,
    /// The number of messages to nodes, clients and services. Lost messages count, but network duplicates do not.
    pub messages: u64,
    /// The total size of the messages counted in `messages`.
    pub bytes: u64,
    /// The number of flushes that nodes have requested.
    pub flushes: u64,
    /// The size of the messages that change a disk.
    pub disk_bytes: u64,
}

impl Cost {
    /// Adds the cost of a run, ignoring the replies to `init`.
    pub fn add_run(&mut self, report: &Report) {
        self.duration_ns += report.duration_ns;
        self.requests += report.history.len() as u64;
        for operation in
            report.history.iter().filter(|operation| operation.outcome != Outcome::Timeout)
        {
            self.replies += 1;
            self.latency_ns += operation.end.ns.saturating_sub(operation.start.ns);
        }

        let messages = report.trace.messages.iter();
        for sent in messages.filter(|sent| matches!(sent.from, Party::Node(_)) && !sent.is_copy) {
            match (sent.to, &*sent.kind) {
                (Party::SETUP_CLIENT, _) | (Party::Service(disk::NAME), "load") => {}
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
