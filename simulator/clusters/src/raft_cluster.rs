//! [`RaftCluster`]: Raft with a system on it, for the simulator.

use std::time::Duration;

use engine::{
    Boot, CallOf, ClientRequest, InputOf, MapDisk, OperatorChange, ResponseOf, Settings,
    SimulatedSystem, TablesDisk,
};
use kernel::{
    Bytes, DiskId, Effect, FormatVersion, Member, NodeId, PersistNumber, ReadView, Rng, Session,
};
use log::LogIntegrity;
use mutants::Mutant;
use raft::{Config, MembershipChange, Message, Request, print};
use replica::Freshness;

use crate::{kv::Kv, queue::WorkQueue, raft_node::RaftNode, redb_disk::RedbDisk, system::System};

/// A Raft cluster with the key/value store.
pub type KvCluster = RaftCluster<Kv>;

/// A Raft cluster with the work queue.
pub type QueueCluster = RaftCluster<WorkQueue>;

/// A cluster of Raft replicas that run the system `S`.
#[derive(Clone, Debug)]
pub struct RaftCluster<S> {
    config: Config,
    /// The size of redb's cache, if the tables are stored in redb. `None`: they are stored in a map.
    redb_cache_bytes: Option<usize>,
    /// Nodes announce the latest format that they can read, one after the other. So the cluster begins to write that
    /// format some time after its start, as in an upgrade.
    announces_format: bool,
    /// A known bug in Raft.
    mutant: Option<&'static Mutant>,
    system: S,
}

/// One in so many unrecorded requests announces the format that a node can read.
const ANNOUNCE_ONE_IN: u64 = 8;

/// The smallest window of bytes in flight to a member. It holds several entries: with one at a time, a member that
/// lacks ten thousand of them would not catch up in time.
const WINDOW_BYTES_MIN: u64 = 4_000;

/// The same limit for round trips of 200 ms.
const DISTANT_WINDOW_BYTES_MIN: u64 = 200_000;

/// One in so many clusters stores its tables in redb.
const REDB_ONE_IN: u64 = 8;

impl<S: System + Default> RaftCluster<S> {
    /// A cluster with the default configuration.
    #[must_use]
    pub fn with_defaults() -> Self {
        Self {
            config: Config::default(),
            redb_cache_bytes: None,
            announces_format: false,
            mutant: None,
            system: S::default(),
        }
    }
}

impl<S: System> RaftCluster<S> {
    /// A cluster for a run that people watch. It has the default configuration, but each message carries only one
    /// entry.
    #[must_use]
    pub fn fault_free(seed: u64) -> Self {
        let config = Config { batch_bytes_max: 1, ..Config::default() };
        Self {
            config,
            redb_cache_bytes: None,
            announces_format: false,
            mutant: None,
            system: S::fault_free(seed),
        }
    }

    /// Draws sizes from `seed`. They are so small that within seconds logs are compacted, entries are read back from
    /// the disk, and snapshots are sent.
    #[must_use]
    pub fn draw(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x7261_6674);
        let batch_bytes_max = *rng.pick(&[200, 2_000, 20_000]).expect("some sizes");
        let config = Config {
            request_timeout: Duration::from_millis(
                *rng.pick(&[150, 500, 2_000]).expect("some times"),
            ),
            disk_stall_timeout: Duration::from_millis(rng.between(500, 2_000)),
            batch_bytes_max,
            window_bytes: WINDOW_BYTES_MIN.max(batch_bytes_max * rng.between(1, 8)),
            cache_bytes: *rng.pick(&[0, 2_000, 100_000]).expect("some sizes"),
            retain_bytes: *rng.pick(&[0, 5_000, 100_000]).expect("some sizes"),
            promotion_lag_max: 20,
            ..Config::default()
        };
        let mut rng = Rng::new(seed ^ 0x6261_7365);
        let uses_redb = rng.ratio(1, REDB_ONE_IN);
        let system = S::draw(seed);
        let cluster =
            Self { config, redb_cache_bytes: None, announces_format: true, mutant: None, system };
        if uses_redb { cluster.with_redb_tables(seed) } else { cluster }
    }

    /// Adapts the cluster to a network in which one node is `distance` away. Requests get enough time for several round
    /// trips, and the window is large enough for a member that is far behind to catch up in time.
    #[must_use]
    pub fn with_distance(mut self, distance: Duration) -> Self {
        let config = &mut self.config;
        if !distance.is_zero() {
            config.window_bytes = config.window_bytes.max(DISTANT_WINDOW_BYTES_MIN);
            config.request_timeout = config.request_timeout.max(20 * distance);
        }
        self
    }

    /// Sets the heartbeat interval and the shortest election timeout.
    #[must_use]
    pub fn with_timers(mut self, [heartbeat, election_min]: [Duration; 2]) -> Self {
        let config = &mut self.config;
        config.heartbeat_interval = heartbeat;
        config.election_timeout_min = election_min;
        config.election_timeout_max = 2 * election_min;
        self
    }

    /// Adds a known bug to Raft or to the system, if there is a mutant.
    #[must_use]
    pub fn with_mutant(self, mutant: Option<&'static Mutant>) -> Self {
        match mutant {
            Some(mutant) if mutant.is_in_raft() => Self { mutant: Some(mutant), ..self },
            Some(mutant) => Self { system: self.system.with_mutant(mutant), ..self },
            None => self,
        }
    }

    /// Stores the tables in a map, so that measurements leave out the storage engine.
    #[must_use]
    pub fn with_map_tables(self) -> Self {
        Self { redb_cache_bytes: None, ..self }
    }

    /// Stores the tables in redb. The size of its cache is drawn from `seed`.
    #[must_use]
    pub fn with_redb_tables(self, seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x0063_6163_6865);
        // Without a cache, each page is written and read at once.
        let cache_bytes = *rng.pick(&[0, 64 << 10, 1 << 20]).expect("some sizes");
        Self { redb_cache_bytes: Some(cache_bytes), ..self }
    }
}

impl<S: System> SimulatedSystem for RaftCluster<S> {
    type Node = RaftNode;
    type Machine = S::Machine;
    type Workload = S::Workload;

    fn new_state_machine(&self) -> S::Machine {
        self.system.new_state_machine()
    }

    fn tables_disk(&self, seed: u64) -> Box<dyn TablesDisk> {
        match self.redb_cache_bytes {
            Some(cache_bytes) => Box::new(RedbDisk::new(cache_bytes, seed)),
            None => Box::new(MapDisk::default()),
        }
    }

    fn boot(&self, boot: Boot) -> RaftNode {
        let uncertain_until = match boot.integrity {
            LogIntegrity::Uncertain { until, .. } => Some(until),
            LogIntegrity::Intact | LogIntegrity::Torn { .. } => None,
        };
        let raft_boot = raft::Boot {
            me: boot.me,
            seed: boot.seed,
            hard_state: boot.hard,
            base: boot.base,
            base_cluster_time: boot.base_cluster_time,
            membership: boot.membership,
            entries: boot.entries,
            applied: boot.applied,
            lineage: boot.lineage,
            uncertain_until,
        };
        RaftNode::new(self.config.clone(), raft_boot, boot.now, self.mutant)
    }

    fn new_workload(&self, settings: &Settings) -> S::Workload {
        self.system.workload(settings)
    }

    fn request_for(&self, call: &CallOf<Self>, session: Option<Session>) -> ClientRequest<Request> {
        self.system.request_for(call, session)
    }

    fn freshness(&self, call: &CallOf<Self>) -> Freshness {
        self.system.freshness(call)
    }

    fn decode_response(
        &self,
        call: &CallOf<Self>,
        response: Bytes,
    ) -> Result<ResponseOf<Self>, String> {
        self.system.decode_response(call, response)
    }

    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        if self.announces_format && rng.ratio(1, ANNOUNCE_ONE_IN) {
            return Some(Request::AnnounceFormat(FormatVersion::LATEST));
        }
        self.system.unrecorded_request(rng)
    }

    fn growing_request(&self, bytes: u64) -> Option<Request> {
        self.system.growing_request(bytes)
    }

    fn request_before(
        &self,
        call: &CallOf<Self>,
        view: impl FnOnce() -> Option<ReadView>,
    ) -> Option<Request> {
        self.system.request_before(call, view)
    }

    fn check_watch(&mut self, _node: NodeId, view: &ReadView) -> Result<(), String> {
        self.system.check_watch(view)
    }

    fn change_request(&self, change: &OperatorChange) -> Request {
        Request::ChangeMembership(match change {
            OperatorChange::AddLearner(node) => {
                MembershipChange::AddLearner { node: *node, member: member(*node) }
            }
            OperatorChange::Promote(node, replacing) => {
                MembershipChange::Promote { node: *node, replacing: *replacing }
            }
            OperatorChange::Remove(node) => MembershipChange::Remove { node: *node },
            OperatorChange::SetVoters(voters) => {
                MembershipChange::SetVoters(voters.iter().copied().collect())
            }
        })
    }

    fn transfer_request(&self, to: Option<NodeId>) -> Request {
        Request::Transfer { to }
    }

    fn message_kind(&self, message: &Message) -> &'static str {
        print::message_kind(message)
    }

    fn describe_message(&self, message: &Message) -> String {
        S::PRINTER.message(message)
    }

    fn describe_input(&self, node: NodeId, input: &InputOf<RaftNode>) -> String {
        S::PRINTER.input(node, input)
    }

    fn describe_effect(&self, effect: &Effect<Message>, finished: PersistNumber) -> String {
        S::PRINTER.effect(effect, finished)
    }
}

fn member(node: NodeId) -> Member {
    Member { name: format!("node{node}"), disk: DiskId(node.0.into()), ..Member::default() }
}
