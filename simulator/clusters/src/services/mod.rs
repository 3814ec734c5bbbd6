//! The services of the nodes in the simulator (`--services`): blocked clients, subscribers, caches, waiting consumers,
//! chat connections, watches and locks.
//!
//! ```text
//!   clients ─▶ service ─▶ SimulatedRuntime ─▶ Process ─▶ Simulation: Raft, disks, network, faults
//!      └─▶ what they have seen, and what they wait for
//! ```
//! Clients check ordering as soon as they receive something. Eventual delivery is checked after the faults have ended,
//! in rounds: clients are busy for a moment, and then start nothing new. If the cluster is idle and a client still
//! waits for something that is available, a wake-up was lost.

mod busy_loop;
mod chat;
mod client;
mod deadlines;
mod elections;
mod executor;
mod kv;
mod process;
mod queue;
mod runtime;
mod stalled_disks;
mod store;

use std::{
    any::Any,
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use engine::{Counters, Finding, Settings, Simulation, Tally};
use kernel::{DiskLimits, FatalError, NodeId, PeerId, ReadView, Rng};

use crate::{RaftCluster, System, SystemKind};
use client::{Client, Shared};
use process::Process;
use stalled_disks::StallEnd;

const MILLISECOND: u64 = 1_000_000;

/// How long clients pause after the faults have ended. It is longer than any request may take.
const SETTLE_NS: u64 = 4_000 * MILLISECOND;

/// The number of rounds, and how long clients are busy in each at most.
const ROUNDS: u32 = 12;
const BUSY_NS_MAX: u64 = 300 * MILLISECOND;

/// How long a service may leave a client waiting while the cluster is idle.
const IDLE_NS_MAX: u64 = 1_000 * MILLISECOND;

/// The clients of a service, and what they have seen.
trait ServiceClients {
    /// Starts the service and its clients in a new process.
    fn start(self: Arc<Self>, client: &Client);

    /// Lets the service of a node listen to its state machine, which may be a new one.
    fn listen(&self, _node: NodeId, _machine: &dyn Any) {}

    /// Limits that replace each node's actual disk limits.
    fn disk_limits(&self) -> Option<DiskLimits> {
        None
    }

    /// Describes something that a service still owes to a client.
    fn outstanding(&self, cluster: &IdleCluster) -> Result<Option<String>, FatalError>;
}

/// A cluster without requests in flight, whose members have applied the same entries.
struct IdleCluster {
    processes: Vec<PeerId>,
    view: ReadView,
    /// True if no request has failed and no process has ended since the cluster became stable.
    is_undisturbed: bool,
}

/// The services of all nodes.
pub(crate) struct Services {
    settings: Settings,
    clients: Arc<dyn ServiceClients>,
    shared: Arc<Shared>,
    processes: BTreeMap<NodeId, Process>,
    /// The nodes that have clients: all at first, and the members at the end.
    nodes: Vec<NodeId>,
    /// True if the run ends with a stall of all disks.
    ends_with_stall: bool,
    rng: Rng,
}

impl Services {
    /// The services of a system; `None` if it has none.
    pub(crate) fn new(system: SystemKind, settings: &Settings) -> Option<Self> {
        let clients: Arc<dyn ServiceClients> = match system {
            SystemKind::Kv => Arc::new(kv::Clients::new(settings.seed)),
            SystemKind::Queue => Arc::new(queue::Clients::default()),
            SystemKind::Store => Arc::new(store::Clients::default()),
            SystemKind::Chat => Arc::new(chat::Clients::new(settings.seed)),
            SystemKind::Market | SystemKind::Dht | SystemKind::Dynamo => return None,
        };
        let mut rng = Rng::new(settings.seed ^ 0x7365_7276_6963_6573);
        Some(Self {
            settings: settings.clone(),
            clients,
            shared: Arc::new(Shared::new(rng.fork(), settings.clients.think_ns)),
            processes: BTreeMap::new(),
            nodes: (1..=settings.nodes + settings.spares).map(NodeId).collect(),
            ends_with_stall: system == SystemKind::Kv && stalled_disks::suits(settings),
            rng,
        })
    }

    /// Returns the simulation's counters, with service requests counted as operations, and a tally of the clients'
    /// actions.
    pub(crate) fn counters(&self, of_simulation: Counters) -> (Counters, Tally) {
        let state = lock(&self.shared.state);
        let Counters { reads, writes, refused, unknown, .. } = state.operations;
        (
            Counters { reads, writes, refused, unknown, ..of_simulation },
            state.counters.clone().into_iter().collect(),
        )
    }

    /// Runs the simulation to its end, or to the first finding.
    pub(crate) fn run<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Result<(), Finding> {
        self.run_for(simulation, self.settings.chaos_ns)?;
        simulation.heal()?;
        self.shared.is_busy.send_replace(false);
        self.run_for(simulation, SETTLE_NS)?;
        let deadline_ns = simulation.now_ns() + self.settings.progress_ns_max;
        while !simulation.is_stable() {
            if simulation.now_ns() > deadline_ns {
                return Err(Finding::liveness("the cluster does not become stable".into()));
            }
            self.step(simulation)?;
        }
        self.nodes = simulation.members();
        self.processes.retain(|node, _| self.nodes.contains(node));
        self.run_for(simulation, SETTLE_NS)?;
        self.expect_nothing_outstanding(simulation)?;
        lock(&self.shared.state).is_undisturbed = true;
        self.shared.is_stable.send_replace(true);
        for _ in 0..ROUNDS {
            let busy_ns = self.rng.below(BUSY_NS_MAX);
            self.shared.is_busy.send_replace(true);
            self.run_for(simulation, busy_ns)?;
            self.shared.is_busy.send_replace(false);
            self.expect_nothing_outstanding(simulation)?;
        }
        if self.ends_with_stall {
            self.check_leases_in_stall(simulation, StallEnd::Recovery)?;
            self.check_leases_in_stall(simulation, StallEnd::Crash)?;
        }
        Ok(())
    }

    fn run_for<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
        duration_ns: u64,
    ) -> Result<(), Finding> {
        let end_ns = simulation.now_ns() + duration_ns;
        while simulation.now_ns() < end_ns {
            self.step(simulation)?;
        }
        Ok(())
    }

    fn expect_nothing_outstanding<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Result<(), Finding> {
        let deadline_ns = simulation.now_ns() + self.settings.progress_ns_max;
        // What is outstanding, and since when.
        let mut last = (String::from("the services do not stop sending requests"), 0);
        while simulation.now_ns() < deadline_ns {
            self.run_for(simulation, 20 * MILLISECOND)?;
            let Some(cluster) = self.idle_cluster(simulation) else {
                last.1 = simulation.now_ns();
                continue;
            };
            let outstanding = self.clients.outstanding(&cluster);
            match outstanding.map_err(|error| Finding::safety(error.to_string()))? {
                None => return Ok(()),
                Some(what) if what != last.0 => last = (what, simulation.now_ns()),
                Some(_) if simulation.now_ns() > last.1 + IDLE_NS_MAX => break,
                Some(_) => {}
            }
        }
        Err(Finding::liveness(last.0))
    }

    fn idle_cluster<S: System>(
        &self,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Option<IdleCluster> {
        let view = simulation.read_view(*self.nodes.first()?)?;
        let idle_process = |node: &NodeId| {
            let status = simulation.process_status(*node)?;
            (status.applied == view.meta().applied.index && self.processes.get(node)?.is_idle())
                .then_some(status.me)
        };
        let processes = self.nodes.iter().map(idle_process).collect::<Option<_>>()?;
        Some(IdleCluster {
            processes,
            view,
            is_undisturbed: lock(&self.shared.state).is_undisturbed,
        })
    }

    /// Handles the next event of the simulation, and runs the tasks that can continue.
    fn step<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Result<(), Finding> {
        simulation.step()?;
        for &node in &self.nodes {
            let status = simulation.process_status(node);
            if self.processes.get(&node).map(Process::me) != status.as_ref().map(|status| status.me)
            {
                lock(&self.shared.state).is_undisturbed = false;
                self.processes.remove(&node);
                if let Some(status) = status {
                    let process = Process::new(&status, &self.shared, self.rng.fork());
                    Arc::clone(&self.clients).start(&process.client());
                    self.processes.insert(node, process);
                    if let Some(limits) = self.clients.disk_limits() {
                        simulation.set_disk_limits(node, limits)?;
                    }
                }
            }
            if let Some(machine) = simulation.state_machine(node) {
                self.clients.listen(node, machine);
            }
            if let Some(process) = self.processes.get_mut(&node) {
                process.run(simulation)?;
            }
        }
        Ok(())
    }
}

/// Tasks must be `Send`, so what they share has a lock, although a run has one thread.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
