//! [`Machines`]: starts and kills nodes, replaces their folders, sends them writes, and adds those that want to join.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use bootstrap::{AdmissionOwner, StartId, founder_id};
use engine::{
    Fault, FaultChange, LinkAction, LogIntegrity, Observer, OpenNetwork, Settings, TraceEvent,
};
use kernel::{
    Bytes, ClusterId, DiskId, Incarnation, Instant, Member, Membership, NodeId, PeerId, Rng, Role,
};
use raft::{Config, MembershipChange, Request};

use super::{MILLISECOND, folder::Folder, process::Process};

const CLUSTER: ClusterId = ClusterId(7);

/// The wall clock at the start of a run, in milliseconds since 1970.
const FIRST_WALL_MS: u64 = 1_800_000_000_000;

/// A copy that runs outside the cluster has the number of its original's machine plus this.
const OUTSIDER_OFFSET: u64 = 100;

/// The machines, numbered from 1: first those of the founders, then the spares.
pub(crate) struct Machines {
    pub(crate) network: OpenNetwork<Process>,
    pub(crate) rng: Rng,
    pub(crate) founders: u64,
    pub(crate) waits_for_all: bool,
    /// True if all wall clocks show 1970.
    pub(crate) has_dead_clocks: bool,
    /// The value of the last write. Values increase with each write.
    pub(crate) last_value: u64,
    count: u64,
    config: Config,
    /// The folders of the machines that are down, unless they are empty.
    stopped: BTreeMap<NodeId, Folder>,
    observer: Option<Box<dyn Observer>>,
}

impl Machines {
    pub(crate) fn new(settings: &Settings, observer: Option<Box<dyn Observer>>) -> Self {
        let mut rng = Rng::new(settings.seed);
        let election_timeout_min = Duration::from_nanos(settings.election_ns_min);
        let mut machines = Self {
            network: OpenNetwork::new(settings.seed, settings.network.clone()),
            founders: settings.nodes,
            waits_for_all: rng.ratio(1, 6),
            has_dead_clocks: false,
            last_value: 0,
            count: settings.nodes + settings.spares,
            config: Config {
                heartbeat_interval: Duration::from_nanos(settings.heartbeat_ns),
                election_timeout_min,
                election_timeout_max: 2 * election_timeout_min,
                detects_divergence: true,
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

    pub(crate) fn all(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.count).map(NodeId)
    }

    pub(crate) fn folders(&self) -> impl Iterator<Item = &Folder> {
        self.network.nodes().map(|(_, process)| &process.folder).chain(self.stopped.values())
    }

    pub(crate) fn folder(&self, machine: NodeId) -> Option<&Folder> {
        let running = self.network.node(machine).map(|process| &process.folder);
        running.or_else(|| self.stopped.get(&machine))
    }

    /// True for an address that no member has.
    pub(crate) const fn is_outsider(&self, machine: NodeId) -> bool {
        machine.0 > self.count
    }

    pub(crate) fn report(&mut self, event: &TraceEvent) {
        if let Some(observer) = &mut self.observer {
            observer.observe(self.network.now_ns(), event);
        }
    }

    /// Starts a machine that is down. With an empty folder, a founder starts as a founder again, unless `joins` is set.
    pub(crate) fn start(&mut self, machine: NodeId, joins: bool) {
        if self.network.node(machine).is_some() {
            return;
        }
        let folder = self.stopped.remove(&machine);
        let folder = folder
            .unwrap_or_else(|| self.new_folder(machine, !joins && machine.0 <= self.founders));
        self.start_process(machine, folder);
    }

    /// Starts a copy of the folder of `original` at another address, which is returned. It replaces an earlier copy
    /// there.
    pub(crate) fn start_outsider(&mut self, original: NodeId, copy: Folder) -> NodeId {
        let machine = NodeId(original.0 + OUTSIDER_OFFSET);
        self.kill(machine);
        self.start_process(machine, copy);
        machine
    }

    fn start_process(&mut self, machine: NodeId, folder: Folder) {
        let role = if folder.owner.is_founder { "founder" } else { "joiner" };
        let text = format!("a {role} with {} entries", folder.entries.len());
        let now = Instant(self.network.now_ns());
        let wall_ms = if self.has_dead_clocks { 0 } else { FIRST_WALL_MS + now.0 / MILLISECOND };
        let process =
            Process::start(machine, folder, self.config.clone(), self.rng.next(), now, wall_ms);
        let incarnation = Incarnation(process.folder.incarnation.start_count());
        let node = PeerId { node: machine, incarnation };
        self.network.join(machine, process);
        self.report(&TraceEvent::Recovered { node, integrity: LogIntegrity::Intact, text });
        self.report(&TraceEvent::Started { node });
    }

    pub(crate) fn kill_outsiders(&mut self) {
        for machine in self.all() {
            self.kill(NodeId(machine.0 + OUTSIDER_OFFSET));
        }
    }

    /// Kills a machine that has been started before, and replaces its folder, which is returned.
    pub(crate) fn replace_folder(&mut self, machine: NodeId, folder: Folder) -> Folder {
        self.kill(machine);
        self.stopped.insert(machine, folder).expect("a machine that has run has a folder")
    }

    /// Cuts the links between `side` and the other machines, and heals all others.
    pub(crate) fn split(&mut self, side: &[NodeId], fault: u64) {
        let links = self.all().flat_map(|from| self.all().map(move |to| (from, to)));
        let (cut, healed): (Vec<_>, Vec<_>) =
            links.partition(|(from, to)| side.contains(from) != side.contains(to));
        self.network.act_on_links(LinkAction::Heal, &healed);
        self.network.act_on_links(LinkAction::Cut, &cut);
        let details = "in place of the last one".to_owned().into();
        let kind = Fault::Split.name();
        self.report(&TraceEvent::FaultBegins {
            fault,
            kind,
            nodes: side.to_vec(),
            change: FaultChange::Other,
            details,
        });
    }

    /// Kills a machine. Returns false if it was already down.
    pub(crate) fn kill(&mut self, machine: NodeId) -> bool {
        let Some(process) = self.network.remove(machine) else { return false };
        self.stopped.insert(machine, process.folder);
        self.report(&TraceEvent::Crashed { node: machine });
        true
    }

    /// Erases a machine's folder. Returns false if it was already empty.
    pub(crate) fn erase(&mut self, machine: NodeId) -> bool {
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
    pub(crate) fn send_requests(&mut self) {
        for machine in self.all() {
            let leader =
                self.network.node(machine).filter(|process| process.raft.role() == Role::Leader);
            let Some(membership) = leader.map(|leader| leader.raft.membership()) else { continue };
            let changes = self
                .network
                .nodes()
                .filter(|(at, _)| !self.is_outsider(*at))
                .filter_map(|(at, process)| next_change(membership, at, process));
            let changes = Vec::from_iter(changes);
            if let Some(change) = self.rng.pick(&changes).cloned() {
                self.network.request(machine, Request::ChangeMembership(change));
            }
            self.write(machine);
        }
    }

    /// Sends a write to every process that does not lead, also outside the cluster.
    pub(crate) fn write_through_followers(&mut self) {
        let followers = self
            .network
            .nodes()
            .filter(|(at, process)| self.is_outsider(*at) || process.raft.role() != Role::Leader);
        for machine in Vec::from_iter(followers.map(|(at, _)| at)) {
            self.write(machine);
        }
    }

    fn write(&mut self, machine: NodeId) {
        self.last_value += 1;
        let data = Bytes::copy_from_slice(&self.last_value.to_le_bytes());
        self.network.request(machine, Request::Command { data, session: None });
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
        let owner = AdmissionOwner {
            cluster: CLUSTER,
            node,
            disk,
            start_id: StartId::default(),
            is_founder,
            waits_for_all: self.waits_for_all,
        };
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
