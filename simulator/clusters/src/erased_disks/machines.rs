//! [`Machines`]: starts, kills and erases nodes, sends them writes, and adds those that want to join.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use bootstrap::{AdmissionOwner, founder_id};
use engine::{Observer, OpenNetwork, Settings, TraceEvent};
use kernel::{Bytes, ClusterId, DiskId, Instant, Member, Membership, NodeId, PeerId, Rng, Role};
use raft::{Config, MembershipChange, Request};

use super::process::{Folder, Process};

const CLUSTER: ClusterId = ClusterId(7);

/// The machines, numbered from 1: first those of the founders, then the spares.
pub(super) struct Machines {
    pub(super) network: OpenNetwork<Process>,
    pub(super) rng: Rng,
    pub(super) founders: u64,
    pub(super) waits_for_all: bool,
    /// The value of the last write. Values increase with each write.
    pub(super) last_value: u64,
    count: u64,
    config: Config,
    /// The folders of the machines that are down, unless they are empty.
    stopped: BTreeMap<NodeId, Folder>,
    observer: Option<Box<dyn Observer>>,
}

impl Machines {
    pub(super) fn new(settings: &Settings, observer: Option<Box<dyn Observer>>) -> Self {
        let mut rng = Rng::new(settings.seed);
        let election_timeout_min = Duration::from_nanos(settings.election_ns_min);
        let mut machines = Self {
            network: OpenNetwork::new(settings.seed, settings.network.clone()),
            founders: settings.nodes,
            waits_for_all: rng.ratio(1, 6),
            last_value: 0,
            count: settings.nodes + settings.spares,
            config: Config {
                heartbeat_interval: Duration::from_nanos(settings.heartbeat_ns),
                election_timeout_min,
                election_timeout_max: 2 * election_timeout_min,
                ..Config::default()
            },
            stopped: BTreeMap::new(),
            observer,
            rng,
        };
        let (founders, spares) = machines.all().partition(|machine| machine.0 <= settings.nodes);
        machines.report(&TraceEvent::SimulationBegins {
            seed: settings.seed,
            founders,
            spares,
            clients: 0,
        });
        machines
    }

    pub(super) fn all(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.count).map(NodeId)
    }

    pub(super) fn folders(&self) -> impl Iterator<Item = &Folder> {
        self.network.nodes().map(|(_, process)| &process.folder).chain(self.stopped.values())
    }

    pub(super) fn report(&mut self, event: &TraceEvent) {
        if let Some(observer) = &mut self.observer {
            observer.observe(self.network.now_ns(), event);
        }
    }

    /// Starts a machine that is down. With an empty folder, a founder starts as a founder again, unless `joins` is set.
    pub(super) fn start(&mut self, machine: NodeId, joins: bool) {
        if self.network.node(machine).is_some() {
            return;
        }
        let folder = self.stopped.remove(&machine);
        let folder = folder
            .unwrap_or_else(|| self.new_folder(machine, !joins && machine.0 <= self.founders));
        let role = if folder.owner.is_founder { "founder" } else { "joiner" };
        let text = format!("a {role} with {} entries", folder.entries.len());
        let now = Instant(self.network.now_ns());
        let process = Process::start(folder, self.config.clone(), self.rng.next(), now);
        let node = PeerId { node: machine, incarnation: process.folder.incarnation };
        self.network.join(machine, process);
        self.report(&TraceEvent::Recovered { node, text });
        self.report(&TraceEvent::Started { node });
    }

    /// Kills a machine. Returns false if it was already down.
    pub(super) fn kill(&mut self, machine: NodeId) -> bool {
        let Some(process) = self.network.remove(machine) else { return false };
        self.stopped.insert(machine, process.folder);
        self.report(&TraceEvent::Crashed { node: machine });
        true
    }

    /// Erases a machine's folder. Returns false if it was already empty.
    pub(super) fn erase(&mut self, machine: NodeId) -> bool {
        self.kill(machine);
        let had_folder = self.stopped.remove(&machine).is_some();
        if had_folder {
            self.report(&TraceEvent::ReplicaLost {
                node: machine,
                text: "its disk is erased".into(),
            });
        }
        had_folder
    }

    /// Sends a write to the leader of every cluster, along with the next request of a node that wants to join.
    pub(super) fn send_requests(&mut self) {
        for machine in self.all() {
            let leader =
                self.network.node(machine).filter(|process| process.raft.role() == Role::Leader);
            let Some(membership) = leader.map(|leader| leader.raft.membership()) else { continue };
            let changes = self
                .network
                .nodes()
                .filter_map(|(at, process)| next_change(membership, at, process));
            if let Some(change) = self.rng.pick(&Vec::from_iter(changes)).cloned() {
                self.network.request(machine, Request::ChangeMembership(change));
            }
            self.last_value += 1;
            let data = Bytes::copy_from_slice(&self.last_value.to_le_bytes());
            self.network.request(machine, Request::Command { data, session: None });
        }
    }

    fn new_folder(&mut self, machine: NodeId, is_founder: bool) -> Folder {
        let founder = |number| {
            let member = member(NodeId(number));
            (founder_id(CLUSTER, &member.name), member)
        };
        let (node, members) = match is_founder {
            true => (founder(machine.0).0, (1..=self.founders).map(founder).collect()),
            false => (NodeId(self.rng.next()), BTreeMap::new()),
        };
        let disk = DiskId(self.rng.next().into());
        let waits_for_all = self.waits_for_all;
        let owner = AdmissionOwner { cluster: CLUSTER, node, disk, is_founder, waits_for_all };
        Folder::new(owner, Membership::of_voters(members))
    }
}

fn member(machine: NodeId) -> Member {
    Member {
        name: format!("node{machine}"),
        peer_address: machine.to_string(),
        ..Member::default()
    }
}

/// The next membership change for a joining node. The node becomes a learner and then a voter, each time replacing the
/// member of the same name.
fn next_change(
    membership: &Membership,
    machine: NodeId,
    process: &Process,
) -> Option<MembershipChange> {
    let node = process.folder.owner.node;
    let member = member(machine);
    if process.folder.owner.is_founder || membership.is_voter(node) {
        return None;
    }
    let namesake = |nodes: &BTreeSet<NodeId>| {
        nodes.iter().copied().find(|node| membership.members[node] == member)
    };
    if !membership.contains(node) {
        return Some(match namesake(&membership.learners) {
            Some(node) => MembershipChange::Remove { node },
            None => MembershipChange::AddLearner { node, member },
        });
    }
    let replacing = namesake(&membership.voters);
    Some(MembershipChange::Promote { node, replacing })
}
