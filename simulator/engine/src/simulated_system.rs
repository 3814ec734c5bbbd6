//! [`SimulatedSystem`]: the consensus protocol, the system and its clients. The simulator itself knows none of them.

use alloc::{boxed::Box, format, string::String, vec::Vec};
use core::fmt::{self, Debug};

use bytes::Bytes;
use kernel::{
    ClusterTime, Effect, Entry, EntryId, HardState, Index, Input, Instant, Lineage, Membership,
    Node, NodeId, PeerId, PersistNumber, ReadView, Rng, Session, StateMachine,
};
use log::LogIntegrity;
use replica::Freshness;

use crate::{map_disk::MapDisk, settings::Settings, tables_disk::TablesDisk, workload::Workload};

/// A consensus protocol and a system that the simulator can run together.
pub trait SimulatedSystem {
    /// The node: the consensus protocol.
    type Node: Node;
    /// The state machine of the system.
    type Machine: StateMachine;
    /// The workload of its clients.
    type Workload: Workload;

    /// A new state machine.
    fn new_state_machine(&self) -> Self::Machine;

    /// A node that starts with the data on its disk.
    fn boot(&self, boot: Boot) -> Self::Node;

    /// An empty disk for the tables of one computer: a map, or a storage engine over simulated files. Each computer
    /// gets its own seed, from which an engine can draw its settings.
    fn tables_disk(&self, _seed: u64) -> Box<dyn TablesDisk> {
        Box::new(MapDisk::default())
    }

    /// The workload, as `settings` say.
    fn new_workload(&self, settings: &Settings) -> Self::Workload;

    /// The request for `call`, and for a read its query.
    fn request_for(
        &self,
        call: &CallOf<Self>,
        session: Option<Session>,
    ) -> ClientRequest<<Self::Node as Node>::Request>;

    /// How fresh the response to a read must be.
    fn freshness(&self, _call: &CallOf<Self>) -> Freshness {
        Freshness::Linearizable
    }

    /// Decodes the response to `call`.
    ///
    /// # Errors
    /// What is wrong with the response, if `call` cannot get it.
    fn decode_response(
        &self,
        call: &CallOf<Self>,
        response: Bytes,
    ) -> Result<ResponseOf<Self>, String>;

    /// A request that is not part of the history. Only its end and its effect on the tables matter.
    fn unrecorded_request(&self, _rng: &mut Rng) -> Option<<Self::Node as Node>::Request> {
        None
    }

    /// A short request that adds about `bytes` to the tables, if the system has one.
    fn growing_request(&self, _bytes: u64) -> Option<<Self::Node as Node>::Request> {
        None
    }

    /// A request that must come before `call` when a scripted action makes it, such as one that opens a room. It is not
    /// part of the history. `view` returns the tables of the node that is called, if it runs.
    fn request_before(
        &self,
        _call: &CallOf<Self>,
        _view: impl FnOnce() -> Option<ReadView>,
    ) -> Option<<Self::Node as Node>::Request> {
        None
    }

    /// Checks the tables of a node as a client with a watch sees them.
    ///
    /// # Errors
    /// The violated guarantee of watches.
    fn check_watch(&mut self, _node: NodeId, _view: &ReadView) -> Result<(), String> {
        Ok(())
    }

    /// The request that changes the membership.
    fn change_request(&self, change: &OperatorChange) -> <Self::Node as Node>::Request;

    /// The request that transfers leadership, to any node or to `to`.
    fn transfer_request(&self, to: Option<NodeId>) -> <Self::Node as Node>::Request;

    /// The name of a message's kind, for people.
    fn message_kind(&self, _message: &<Self::Node as Node>::Message) -> &'static str {
        "Message"
    }

    /// A message as a line for people.
    fn describe_message(&self, message: &<Self::Node as Node>::Message) -> String {
        format!("{message:?}")
    }

    /// An input of `node`, as a line for people that begins with the node.
    fn describe_input(&self, node: NodeId, input: &InputOf<Self::Node>) -> String {
        format!("{node} takes {input:?}")
    }

    /// An effect, as a line for people. `finished` is the last write that is durable.
    fn describe_effect(
        &self,
        effect: &Effect<<Self::Node as Node>::Message>,
        _finished: PersistNumber,
    ) -> String {
        format!("{effect:?}")
    }
}

/// An input of a node.
pub type InputOf<N> = Input<<N as Node>::Message, <N as Node>::Request>;

/// An operation of a client.
pub type CallOf<C> = <<C as SimulatedSystem>::Workload as Workload>::Call;

/// The response to an operation.
pub type ResponseOf<C> = <<C as SimulatedSystem>::Workload as Workload>::Response;

/// What a client sends to a node.
#[derive(Clone, Debug)]
pub struct ClientRequest<Request> {
    /// The request.
    pub request: Request,
    /// The query that is run on the tables when the read is allowed.
    pub query: Option<Bytes>,
}

/// A change of the membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorChange {
    /// Adds a node as a learner.
    AddLearner(NodeId),
    /// Makes a learner a voter, perhaps in place of another one.
    Promote(NodeId, Option<NodeId>),
    /// Removes a member.
    Remove(NodeId),
    /// Makes exactly these members voters.
    SetVoters(Vec<NodeId>),
}

impl fmt::Display for OperatorChange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddLearner(node) => write!(formatter, "add {node}"),
            Self::Promote(node, None) => write!(formatter, "promote {node}"),
            Self::Promote(node, Some(old)) => write!(formatter, "promote {node} replacing {old}"),
            Self::Remove(node) => write!(formatter, "remove {node}"),
            Self::SetVoters(voters) => {
                formatter.write_str("voters")?;
                voters.iter().try_for_each(|node| write!(formatter, " {node}"))
            }
        }
    }
}

/// The data with which a node starts.
#[derive(Debug)]
pub struct Boot {
    /// The node, with its incarnation.
    pub me: PeerId,
    /// The seed of its random number generator.
    pub seed: u64,
    /// The time of its clock.
    pub now: Instant,
    /// Term, vote and commit.
    pub hard: HardState,
    /// The entry at which the log begins.
    pub base: EntryId,
    /// The cluster time of that entry.
    pub base_cluster_time: ClusterTime,
    /// The configuration as of that entry.
    pub membership: Membership,
    /// All entries after it.
    pub entries: Vec<Entry>,
    /// The last entry that the durable tables contain.
    pub applied: Index,
    /// The lineage in the durable tables.
    pub lineage: Lineage,
    /// The integrity of the log.
    pub integrity: LogIntegrity,
}
