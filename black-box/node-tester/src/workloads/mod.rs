//! [`Workload`]: what clients send, and what must hold. The run decides when they send it, and to which node.
//!
//! Each workload has a module with its requests and its checker. `replies` says what a well-formed reply is, and
//! `general` adds the rules and figures that all workloads share. The workloads of the course are in the folders of
//! its labs, in `course/labs/`.

mod counter;
mod echo;
mod final_reads;
pub mod general;
mod kafka;
mod keys;
pub mod lin_kv;
pub mod replies;
mod set;
pub mod shared_rules;
#[cfg(test)]
mod tests;
mod txn;
mod unique_ids;

use kernel::Rng;
use serde_json::Value;

use self::replies::ReplyFields;
use crate::{
    SECOND_NS, history::Operation, message::Message, options::Options, rulebook::CreateModel,
    verdict::Verdict,
};

/// One of Maelstrom's workloads, or a workload defined by another crate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkloadKind {
    /// A node returns what it was sent.
    Echo,
    /// Nodes generate ids that never repeat.
    UniqueIds,
    /// Every node gets every value, with the help of a suggested topology.
    Broadcast,
    /// A set that only grows.
    GSet,
    /// A counter that only grows.
    GCounter,
    /// A counter that grows and shrinks.
    PnCounter,
    /// A linearizable key/value store.
    LinKv,
    /// Logs to which clients append, and which they poll.
    Kafka,
    /// Transactions that read and write registers.
    TxnRwRegister,
    /// Transactions that read lists and append to them.
    TxnListAppend,
    /// The workload of a lab.
    Custom(&'static CustomWorkload),
}

impl WorkloadKind {
    /// The workloads that Maelstrom defines.
    pub const OF_MAELSTROM: &[Self] = &[
        Self::Echo,
        Self::UniqueIds,
        Self::Broadcast,
        Self::GSet,
        Self::GCounter,
        Self::PnCounter,
        Self::LinKv,
        Self::Kafka,
        Self::TxnRwRegister,
        Self::TxnListAppend,
    ];

    /// The name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Echo => "echo",
            Self::UniqueIds => "unique-ids",
            Self::Broadcast => "broadcast",
            Self::GSet => "g-set",
            Self::GCounter => "g-counter",
            Self::PnCounter => "pn-counter",
            Self::LinKv => "lin-kv",
            Self::Kafka => "kafka",
            Self::TxnRwRegister => "txn-rw-register",
            Self::TxnListAppend => "txn-list-append",
            Self::Custom(custom) => custom.name,
        }
    }

    /// The constructor of the model that checks the cluster's invariants, if the workload has invariants.
    #[must_use]
    pub const fn invariants(self) -> Option<CreateModel> {
        if let Self::Custom(custom) = self { custom.invariants } else { None }
    }
}

/// A workload that another crate defines. Its name identifies it.
#[derive(Debug)]
pub struct CustomWorkload {
    /// The name on the command line.
    pub name: &'static str,
    /// Creates the workload, or says which option is not supported.
    pub create: fn(&Options) -> Created,
    /// Creates the invariants of the cluster: one model that is shown the turns of all nodes.
    pub invariants: Option<CreateModel>,
    /// What a well-formed reply is.
    pub reply_fields: ReplyFields,
    /// True if errors 20 (missing key) and 22 (failed comparison) are valid answers, as in `lin-kv`.
    pub has_refusals: bool,
}

type Created = Result<Box<dyn Workload>, String>;

impl PartialEq for CustomWorkload {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for CustomWorkload {}

/// The clients of a run, and their checker. A request is a body without `msg_id`.
pub trait Workload {
    /// The request that each node gets after `init`, every time it starts.
    fn setup(&self) -> Option<Value> {
        None
    }

    /// Generates the planned request with this number, counted from 0. Shrinking skips some numbers, and passes the
    /// same `rng` for the others. A request should therefore depend on `number` and `rng`, and as little as possible on
    /// earlier requests.
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value;

    /// Called when an operation ends. May return a request that the same client sends immediately.
    fn follow_up(&mut self, _operation: &Operation) -> Option<Value> {
        None
    }

    /// Called for every message that a node sends, before the network can lose it.
    fn observe(&mut self, _node: usize, _now_ns: u64, _message: &Message) {}

    /// False if the network never duplicates this message between nodes, whatever the faults are.
    fn may_copy(&self, _message: &Message) -> bool {
        true
    }

    /// True if the run ends with a fault-free period in which the nodes converge, followed by final requests.
    fn has_final_phase(&self) -> bool {
        false
    }

    /// How long the nodes may converge before the final requests.
    fn settling_ns(&self) -> u64 {
        10 * SECOND_NS
    }

    /// The next final request of a client. Called repeatedly until it returns `None`, for at most ten seconds.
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
pub fn create(options: &Options) -> Created {
    let counts = [
        ("--node-count", Some(options.node_count), usize::MAX),
        ("--concurrency", Some(options.concurrency), usize::MAX),
        ("--key-count", options.key_count, 1_000_000),
        ("--max-txn-length", Some(options.max_txn_length), 1000),
        ("--max-writes-per-key", options.max_writes_per_key, 1_000_000_000),
    ];
    for (name, count, count_max) in counts {
        match count {
            Some(0) => return Err(format!("{name} must be at least 1.")),
            Some(count) if count > count_max => {
                return Err(format!("{name} is {count}, but must be at most {count_max}."));
            }
            _ => {}
        }
    }

    let workload: Box<dyn Workload> = match options.workload {
        WorkloadKind::Echo => Box::new(echo::Echo::new(options)),
        WorkloadKind::UniqueIds => Box::new(unique_ids::UniqueIds(options.language)),
        WorkloadKind::Broadcast | WorkloadKind::GSet => Box::new(set::Set::new(options)),
        WorkloadKind::GCounter | WorkloadKind::PnCounter => {
            Box::new(counter::Counter::new(options))
        }
        WorkloadKind::LinKv => Box::new(lin_kv::LinKv::new(options)),
        WorkloadKind::Custom(custom) => (custom.create)(options)?,
        WorkloadKind::Kafka => Box::new(kafka::Kafka::new(options)),
        WorkloadKind::TxnRwRegister | WorkloadKind::TxnListAppend => {
            Box::new(txn::Txn::new(options))
        }
    };
    Ok(Box::new(general::WithGeneralRules { workload, options: options.clone() }))
}
