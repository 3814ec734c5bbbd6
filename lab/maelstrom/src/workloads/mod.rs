//! [`Workload`]: what clients send, and what must hold. The run decides when they send it, and to which node.

mod echo;

use kernel::Rng;
use serde_json::Value;

use crate::{
    SECOND_NS,
    history::Operation,
    options::{Options, named_enum},
    verdict::Verdict,
};

named_enum! {
    /// One of Maelstrom's workloads.
    WorkloadKind {
        /// A node returns what it was sent.
        Echo = "echo",
    }
}

/// The clients of a run, and their checker. A request is a body without `msg_id`.
pub trait Workload {
    /// The request that each node gets after `init`, whenever it has started.
    fn setup(&self) -> Option<Value> {
        None
    }

    /// The planned request with this number, from 0. Shrinking leaves numbers out and keeps `rng` the same for the
    /// others. So a request should depend on these two, and as little as possible on earlier requests.
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value;

    /// Notes how an operation has ended. Returns a request that its client sends at once, if it has one.
    fn follow_up(&mut self, _operation: &Operation) -> Option<Value> {
        None
    }

    /// True if the faults end after the time limit, ten seconds pass, and the clients send final requests.
    fn has_final_phase(&self) -> bool {
        false
    }

    /// The next final request of a client. It is asked for one after the other until it has none, for ten seconds.
    fn final_request(&mut self, _client: usize) -> Option<Value> {
        None
    }

    /// How long a client waits for a reply.
    fn timeout_ns(&self) -> u64 {
        5 * SECOND_NS
    }

    /// Judges a history, in which every operation has ended. `server_messages` is the number of messages that were sent
    /// between nodes, or between nodes and services.
    fn check(&self, history: &[Operation], server_messages: u64) -> Verdict;
}

/// The workload that the options name.
///
/// # Errors
/// A sentence that says which option does not suit the workload.
pub fn create(options: &Options) -> Result<Box<dyn Workload>, String> {
    match options.workload {
        WorkloadKind::Echo => Ok(Box::new(echo::Echo)),
    }
}
