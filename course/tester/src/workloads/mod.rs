//! [`Workload`]: what clients send, and what must hold. The run decides when they send it, and to which node.
//!
//! Each workload has a module with its requests and its checker. `replies` says what a well-formed reply is, and
//! `general` adds the rules and figures that all workloads share.

mod agree;
mod chat;
mod counter;
mod echo;
mod final_reads;
mod general;
mod kafka;
mod keys;
mod lin_kv;
pub(crate) mod pay_once;
mod raft;
mod replies;
mod set;
pub(crate) mod shared_rules;
mod shop;
mod store;
#[cfg(test)]
mod tests;
mod txn;
mod unique_ids;
pub(crate) mod work_queue;

use kernel::Rng;
pub(crate) use replies::integer;
use serde_json::Value;

use crate::{
    SECOND_NS,
    history::Operation,
    message::Message,
    options::{Options, named_enum},
    verdict::Verdict,
};

named_enum! {
    /// One of Maelstrom's workloads.
    WorkloadKind {
        /// A node returns what it was sent.
        Echo = "echo",
        /// Nodes generate ids that never repeat.
        UniqueIds = "unique-ids",
        /// Every node gets every value, with the help of a suggested topology.
        Broadcast = "broadcast",
        /// A set that only grows.
        GSet = "g-set",
        /// A counter that only grows.
        GCounter = "g-counter",
        /// A counter that grows and shrinks.
        PnCounter = "pn-counter",
        /// A linearizable key/value store.
        LinKv = "lin-kv",
        /// The same store, whose nodes speak the messages of the Raft labs.
        Raft = "raft",
        /// One decision for each topic, by a protocol of the learner's invention.
        Agree = "agree",
        /// Logs to which clients append, and which they poll.
        Kafka = "kafka",
        /// Transactions that read and write registers.
        TxnRwRegister = "txn-rw-register",
        /// Transactions that read lists and append to them.
        TxnListAppend = "txn-list-append",
        /// The course's account that charges each payment once.
        PayOnce = "pay-once",
        /// The course's queue that leases tasks to workers.
        WorkQueue = "work-queue",
        /// The course's store whose keys are divided among the nodes.
        Shards = "shards",
        /// The course's store with a primary and backups.
        PrimaryBackup = "primary-backup",
        /// The course's store that reads and writes by majorities.
        Quorums = "quorums",
        /// The course's set that merges after a partition.
        Basket = "basket",
        /// The course's chat in which answers follow their questions.
        CausalOrder = "causal-order",
        /// The course's chat room with numbered messages, a history, and presence.
        Room = "room",
        /// The course's shop and bank, which are two programs.
        Shop = "shop",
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

    /// Notes a message at the moment when the node with this index sends it, to anybody. It may get lost afterwards.
    fn observe(&mut self, _node: usize, _now_ns: u64, _message: &Message) {}

    /// True if the faults end after the time limit, the nodes may converge, and the clients send final requests.
    fn has_final_phase(&self) -> bool {
        false
    }

    /// How long the nodes may converge before the final requests.
    fn settling_ns(&self) -> u64 {
        10 * SECOND_NS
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
        WorkloadKind::UniqueIds => Box::new(unique_ids::UniqueIds),
        WorkloadKind::Broadcast | WorkloadKind::GSet => Box::new(set::Set::new(options)),
        WorkloadKind::GCounter | WorkloadKind::PnCounter => {
            Box::new(counter::Counter::new(options))
        }
        WorkloadKind::LinKv => Box::new(lin_kv::LinKv::new(options)),
        WorkloadKind::PayOnce => Box::new(pay_once::PayOnce::new(options)),
        WorkloadKind::WorkQueue => Box::new(work_queue::WorkQueue::new(options)),
        WorkloadKind::Shards => Box::new(store::Shards::new(options)),
        WorkloadKind::PrimaryBackup => Box::new(store::PrimaryBackup::new(options)),
        WorkloadKind::Quorums => Box::new(store::Quorums::new(options)),
        WorkloadKind::Basket => Box::new(store::Basket::new(options)),
        WorkloadKind::CausalOrder => Box::new(chat::CausalOrder::new(options)),
        WorkloadKind::Room => Box::new(chat::Room::new(options)),
        WorkloadKind::Shop => Box::new(shop::Shop::new(options)?),
        WorkloadKind::Raft => Box::new(raft::Raft::new(options)),
        WorkloadKind::Agree => Box::new(agree::Agree::new(options)),
        WorkloadKind::Kafka => Box::new(kafka::Kafka::new(options)),
        WorkloadKind::TxnRwRegister | WorkloadKind::TxnListAppend => {
            Box::new(txn::Txn::new(options))
        }
    };
    Ok(Box::new(general::WithGeneralRules { workload, options: options.clone() }))
}
