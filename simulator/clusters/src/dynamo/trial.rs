//! [`Trial`]: runs the leaderless store for one seed.
//!
//! ```text
//!   requests, faults and changes of the ring ─▶ faults end ─▶ keys have moved, replicas are equal ─▶ checks
//! ```

use std::collections::BTreeMap;

use dynamo::{
    Boot, Change, Dynamo, DynamoMachine, Key, Kind, MemberStatus, Message, Object, Partition,
    Query, QueryResult, Request, Ring,
};
use engine::{
    Counters, Finding, HandledInput, LeaderlessBoot, LeaderlessNetwork, NetworkStep, Observer,
    Settings, TraceEvent,
};
use kernel::{Membership, Node, NodeId, ReadView, Rng, StateMachine, Wire};

use super::{
    NEVER_NS, SECOND, USUAL_REPLICAS,
    backups::Backups,
    clients::{self, Clients},
    faults::Faults,
    growth::{self, HealthyCluster},
    listing::Listings,
    operator::{self, Operator},
    outage::Outage,
    sequences::{self, Sequences},
    shopper::{CART, Shopper},
};
use crate::{
    Scenario,
    caption::{CaptionListener, ClientCaption},
};

/// How long the cluster may take after the last fault until all keys have moved, replicas are equal and tombstones are
/// removed.
const CONVERGENCE_NS: u64 = 300 * SECOND;

/// How long some nodes stay away after the other faults have ended. That is long enough for a tombstone to be removed
/// if its removal wrongly does not wait for them.
const ABSENCE_NS: u64 = 80 * SECOND;

/// One in this many runs grows a key by merging after the faults.
const GROWTH_ONE_IN: u64 = 13;

/// A cluster with its clients and faults.
#[derive(Debug)]
pub struct Trial {
    pub(super) network: LeaderlessNetwork<Dynamo, DynamoMachine>,
    /// The nodes that are running or should be running.
    pub(super) nodes: Vec<NodeId>,
    pub(super) settings: Settings,
    /// N: how many nodes store each key.
    pub(super) replicas: u8,
    pub(super) is_fault_free: bool,
    /// True if nodes join and leave without any fault. Then no request may fail.
    pub(super) is_steady: bool,
    pub(super) clients: Clients,
    pub(super) faults: Faults,
    pub(super) sequences: Sequences,
    pub(super) operator: Operator,
    pub(super) backups: Backups,
    pub(super) listings: Listings,
    pub(super) shopper: Shopper,
    /// When the clients, the operator or the faults act next, in nanoseconds.
    acts_ns: u64,
}

impl Trial {
    /// Creates the initial state of a scenario.
    #[must_use]
    pub fn new(scenario: &Scenario, observer: Option<Box<dyn Observer>>) -> Self {
        let settings = scenario.settings();
        let is_fault_free = scenario.is_fault_free;
        let mut rng = Rng::new(settings.seed ^ 0x6479_6e61_6d6f);
        let nodes: Vec<NodeId> = (1..=settings.nodes).map(NodeId).collect();
        let membership = Membership::of_voters(nodes.iter().map(operator::member).collect());
        let replicas = super::replicas(&settings, is_fault_free);
        let boot = BOOTS[usize::from(replicas) - 1];
        let mut network = LeaderlessNetwork::new(settings.seed, settings.network.clone(), boot);
        network.has_absurd_clocks = settings.has_absurd_clocks;
        network.observe(observer, describe);
        network.report(|| TraceEvent::SimulationBegins {
            seed: settings.seed,
            founders: nodes.clone(),
            spares: Vec::new(),
            clients: usize::try_from(settings.clients.count).expect("few clients"),
        });
        nodes.iter().for_each(|node| network.add(*node, &membership));
        let clients = Clients::new(rng.fork(), &settings.clients, replicas, is_fault_free);
        let faults = Faults::new(rng.fork(), &settings, is_fault_free);
        let operator = Operator::new(rng.fork(), settings.nodes, settings.chaos_ns, is_fault_free);
        let shopper = Shopper::new(rng.fork(), !is_fault_free && !settings.clients.are_idle);
        let is_steady = !is_fault_free && settings.fault_every_ns == NEVER_NS;
        let sequences = Sequences::new(is_fault_free);
        let backups = Backups::new(&settings, !is_fault_free && !is_steady);
        Self {
            network,
            nodes,
            settings,
            replicas,
            is_fault_free,
            is_steady,
            clients,
            faults,
            sequences,
            operator,
            backups,
            listings: Listings::new(),
            shopper,
            acts_ns: 0,
        }
    }

    /// Runs until the next event, before the faults have ended.
    ///
    /// # Errors
    /// The first finding.
    pub fn step(&mut self) -> Result<(), Finding> {
        if self.acts_ns <= self.network.now_ns() {
            self.run_faults();
            self.run_sequences();
            self.run_operator();
            self.send_requests();
            self.run_shopper();
            let next_ns = self.clients.next_ns().unwrap_or(u64::MAX).min(self.faults.next_at_ns());
            let next_ns = next_ns.min(self.sequences.next_at_ns()).min(self.shopper.next_ns);
            self.acts_ns = next_ns.min(self.operator.next_at_ns()).min(self.settings.chaos_ns);
            return Ok(());
        }
        if let NetworkStep::Ended((ticket, response)) = self.network.step(self.acts_ns) {
            self.acts_ns = self.network.now_ns();
            self.take_response(ticket, response)?;
        }
        if !self.is_fault_free && !self.is_steady && self.isolate_ring_step() {
            self.acts_ns = self.network.now_ns();
        }
        Ok(())
    }

    /// Runs the trial to its end.
    ///
    /// # Errors
    /// The first finding.
    pub fn run(&mut self) -> Result<(), Finding> {
        while self.now_ns() < self.end_ns() {
            self.step()?;
        }
        self.end_faults();
        let has_faults = !std::mem::replace(&mut self.is_fault_free, true) && !self.is_steady;
        if self.faults.absent.is_some() || !self.operator.returned().is_empty() {
            self.delete_keys()?;
            self.run_without_clients(ABSENCE_NS)?;
        } else if self.backups.has_copies() {
            self.delete_keys()?;
        }
        self.faults.absent = None;
        self.start_all();
        self.wait_for_convergence()?;
        if self.is_steady && self.clients.failed > 0 {
            let failed = self.clients.failed;
            let text = format!("{failed} requests have failed while nodes joined and left");
            return Err(Finding::liveness(text));
        }
        self.check_keys()?;
        if self.restore_disks()? {
            self.wait_for_convergence()?;
            self.check_keys()?;
        }
        let stored = self.stored_objects();
        self.check_listing(&stored)?;
        self.check_growth()?;
        if has_faults {
            let outage = Outage::draw(&mut self.faults.rng, &self.nodes);
            self.check_outage(&outage)?;
        }
        Ok(())
    }

    /// In some runs, lets a key grow beyond the size of an entry. That takes as long as several other runs.
    fn check_growth(&mut self) -> Result<(), Finding> {
        let has_stand_ins = self.nodes.len() > usize::from(self.replicas);
        if self.settings.seed % GROWTH_ONE_IN != GROWTH_ONE_IN / 2 || !has_stand_ins {
            return Ok(());
        }
        let repair =
            if self.faults.rng.ratio(1, 2) { Change::Delete } else { growth::small_write() };
        HealthyCluster { network: &mut self.network, nodes: &self.nodes, replicas: self.replicas }
            .check_growth(growth::BEYOND_AN_ENTRY_BYTES, repair)
            .map(drop)
    }

    pub(super) fn run_without_clients(&mut self, time_ns: u64) -> Result<(), Finding> {
        let end_ns = self.network.now_ns() + time_ns;
        while self.network.now_ns() < end_ns {
            self.run_operator();
            self.run_until(end_ns.min(self.operator.next_at_ns()))?;
        }
        Ok(())
    }

    fn wait_for_convergence(&mut self) -> Result<(), Finding> {
        let end_ns = self.network.now_ns() + CONVERGENCE_NS;
        loop {
            let removed = self.start_removed_nodes();
            self.keep_uninformed(removed)?;
            self.run_without_clients(2 * SECOND)?;
            match self.check_convergence() {
                Ok(()) => return Ok(()),
                Err(what) if self.network.now_ns() >= end_ns => {
                    let seconds = CONVERGENCE_NS / SECOND;
                    let text = format!("{what} {seconds} s after the last fault");
                    return Err(Finding::liveness(text));
                }
                Err(_) => {}
            }
        }
    }

    /// Checks that the ring has the wanted nodes, that replicas are equal, and that no tombstone remains. Returns what
    /// is wrong.
    fn check_convergence(&mut self) -> Result<(), String> {
        let wanted = self.wanted_nodes();
        let unknown = self.operator.unknown();
        if !unknown.is_empty() {
            return Err(format!("some nodes do not know {unknown:?}"));
        }
        if let Some(node) = self.nodes.iter().find(|node| !wanted.contains(node)) {
            return Err(format!("node {node} has not left"));
        }
        for node in self.operator.returned() {
            let status = self.network.node(*node).map(Node::status);
            // Excuse a node whose known members have all left too, because nobody can tell it that it was removed.
            let is_present = |member: &MemberStatus| self.nodes.contains(&member.node);
            if status.is_none_or(|status| status.is_ready && status.members.iter().any(is_present))
            {
                return Err(format!("node {node} was removed, but still serves clients"));
            }
        }
        let ring = self.ring();
        let moving =
            self.statuses().find(|status| status.movement.is_some() || status.ring != ring);
        if let Some(status) = moving {
            let node = status.me.node;
            let waits_for = status.waits_for;
            return Err(format!("keys still move on node {node}, which waits for {waits_for:?}"));
        }
        self.check_replicas()?;
        for node in self.nodes.clone() {
            match self.query(node, &Query::Purgeable(Partition::all().collect())) {
                QueryResult::Keys(keys) if keys.is_empty() => {}
                QueryResult::Keys(keys) => {
                    let count = keys.len();
                    return Err(format!(
                        "{count} tombstones or prunable keys remain on node {node}"
                    ));
                }
                other => panic!("the tables respond with {other:?}"),
            }
        }
        Ok(())
    }

    /// Runs to `end_ns`, or until a request ends.
    pub(super) fn run_until(&mut self, end_ns: u64) -> Result<(), Finding> {
        match self.network.run_until(end_ns) {
            Some((ticket, response)) => self.take_response(ticket, response),
            None => Ok(()),
        }
    }

    /// The virtual time in nanoseconds.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.network.now_ns()
    }

    /// When all faults end, in nanoseconds.
    #[must_use]
    pub const fn end_ns(&self) -> u64 {
        self.settings.chaos_ns
    }

    /// A hash of all events. Equal runs have equal hashes.
    #[must_use]
    pub const fn hash(&self) -> u64 {
        self.network.hash()
    }

    /// The links with a fault, each in one direction.
    pub fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        self.network.link_faults()
    }

    /// The keys that clients read and change.
    #[must_use]
    pub fn keys(&self) -> &[Key] {
        &self.clients.keys
    }

    /// The node, if it is running.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<&Dynamo> {
        self.network.node(node)
    }

    /// The tables of the node, if it is running.
    pub fn read_view(&mut self, node: NodeId) -> Option<ReadView> {
        self.network.read_view(node)
    }

    /// Records the inputs of all nodes, and calls `on_caption` for each client request and response before it is
    /// reported.
    pub fn record_details(&mut self, on_caption: Box<dyn Fn(ClientCaption)>) {
        self.network.record_inputs();
        self.clients.on_caption = Some(CaptionListener(on_caption));
    }

    /// Returns the inputs that nodes have handled since the last call.
    pub fn take_handled_inputs(&mut self) -> Vec<HandledInput<Message, Request>> {
        self.network.take_handled_inputs()
    }

    /// The event counters so far.
    #[must_use]
    pub const fn counters(&self) -> Counters {
        let mut counters = Counters { faults: self.faults.injected, ..self.network.counters() };
        counters.add(&self.clients.operations);
        counters
    }

    pub(super) fn report_finding(&mut self, finding: &Finding) {
        let violated_at_ns = self.network.now_ns();
        let finding = finding.clone();
        self.network.report(|| TraceEvent::FindingReported { finding, violated_at_ns });
    }

    /// Checks that the replicas of each partition are equal, and that no other node stores the partition.
    fn check_replicas(&mut self) -> Result<(), String> {
        let ring = self.ring();
        let hashes: BTreeMap<NodeId, BTreeMap<u8, u128>> =
            self.nodes.clone().into_iter().map(|node| (node, self.hashes(node))).collect();
        for partition in Partition::all() {
            let replicas = ring.replicas(partition, usize::from(self.replicas));
            let expected = hashes[&replicas[0]].get(&partition.0);
            for (node, own) in &hashes {
                let is_replica = replicas.contains(node);
                let expected_here = if is_replica { expected } else { None };
                if own.get(&partition.0) != expected_here {
                    let what = if is_replica { "differs from another replica" } else { "remains" };
                    return Err(format!("partition {} on node {node} {what}", partition.0));
                }
            }
        }
        Ok(())
    }

    /// Checks that nothing that was acknowledged is lost, and that nothing that was deleted has returned.
    fn check_keys(&mut self) -> Result<(), Finding> {
        let ring = self.ring();
        let mut missing = 0;
        for key in self.clients.keys.clone().into_iter().chain([sequences::timed_key(), CART]) {
            let replica = ring.replicas(key.partition(), 1)[0];
            let object = self.object(replica, &key);
            let object = object.as_ref();
            let history = &self.clients.history;
            let lost = &self.operator.lost;
            match key.kind {
                Kind::Counter => history.check_sum(&key, object, lost)?,
                _ if clients::keeps_last_write(&key) => {
                    missing += history.check_last_write(
                        &key,
                        object,
                        lost,
                        self.settings.has_absurd_clocks,
                    )?;
                }
                _ => history.check_end(&key, object, lost)?,
            }
        }
        for key in self.shopper.sessions.clone() {
            let object = self.object(ring.replicas(key.partition(), 1)[0], &key);
            self.clients.history.check_session(&key, object, &self.operator.lost)?;
        }
        // Check the count only in runs without crashes. A crash may lose the count of discarded writes, even of writes
        // that other nodes have discarded too.
        let counted = self.discarded();
        let crashes = self.network.counters().crashes;
        if crashes == 0 && counted < missing {
            let text =
                format!("{missing} writes were discarded, but {counted} were counted as discarded");
            return Err(Finding::safety(text));
        }
        Ok(())
    }

    /// The objects of the clients' keys on their first replicas.
    fn stored_objects(&mut self) -> BTreeMap<Key, Object> {
        let ring = self.ring();
        let keys = self.clients.keys.clone();
        let stored = |key: Key| {
            let object = self.object(ring.replicas(key.partition(), 1)[0], &key)?;
            Some((key, object))
        };
        keys.into_iter().filter_map(stored).collect()
    }

    pub(super) fn ring(&self) -> Ring {
        Ring::new(self.nodes.iter().copied())
    }

    fn hashes(&mut self, node: NodeId) -> BTreeMap<u8, u128> {
        match self.query(node, &Query::Partitions) {
            QueryResult::Hashes(hashes) => hashes.into_iter().collect(),
            other => panic!("the tables respond with {other:?}"),
        }
    }

    fn object(&mut self, node: NodeId, key: &Key) -> Option<Object> {
        match self.query(node, &Query::Objects(vec![key.clone()])) {
            QueryResult::Objects(objects) => objects.into_iter().next().map(|(_, object)| object),
            other => panic!("the tables respond with {other:?}"),
        }
    }

    pub(super) fn query(&mut self, node: NodeId, query: &Query) -> QueryResult {
        let view = self.network.tables(node).expect("all nodes run in the end");
        let result = DynamoMachine::query(&view, query.to_bytes()).expect("a map can be read");
        QueryResult::from_bytes(result).expect("a result")
    }
}

/// The functions that start a node, for each N from 1 on.
const BOOTS: [fn(LeaderlessBoot) -> Dynamo; 7] = [
    boot_with::<1>,
    boot_with::<2>,
    boot,
    boot_with::<4>,
    boot_with::<5>,
    boot_with::<6>,
    boot_with::<7>,
];

/// Starts a node with the usual N.
pub(super) fn boot(boot: LeaderlessBoot) -> Dynamo {
    boot_with::<USUAL_REPLICAS>(boot)
}

fn boot_with<const REPLICAS: u8>(boot: LeaderlessBoot) -> Dynamo {
    let LeaderlessBoot { me, seed, now, membership, base, entries, applied } = boot;
    let replicas = usize::from(REPLICAS);
    let mut node =
        Dynamo::new(Boot { me, seed, now, membership, base, entries, applied, replicas });
    // Half of the processes start as if they had run for days, with counters that are about to exceed 32 bits.
    if seed % 2 == 1 {
        node.skip_numbers(u64::from(u32::MAX) - (seed >> 1) % 100);
    }
    node
}

/// The kind of a message, and its content in a few words.
fn describe(message: &Message) -> (&'static str, String) {
    let kind = message.name();
    let text = match message {
        Message::Fetch(_, key) => clients::name(key),
        Message::Store(_, objects) => {
            objects.iter().map(|(key, _)| clients::name(key)).collect::<Vec<_>>().join(" ")
        }
        Message::Forward(_, request, ..) => request.key().map(clients::name).unwrap_or_default(),
        Message::Partitions(hashes) => format!("{} partitions", hashes.len()),
        Message::Leaves(partition, hashes) => {
            format!("{} leaves of partition {}", hashes.len(), partition.0)
        }
        Message::Keys(partition, _, keys) => {
            format!("{} keys of partition {}", keys.len(), partition.0)
        }
        Message::Scan(_, scan) => format!("partition {}", scan.from.partition().0),
        Message::Scanned(_, page) => format!("{} keys", page.objects.len()),
        Message::Want(keys) => keys.iter().map(clients::name).collect::<Vec<_>>().join(" "),
        Message::Offer(_, keys) | Message::Review(_, _, keys) | Message::Purge(keys) => {
            keys.iter().map(|(key, _)| clients::name(key)).collect::<Vec<_>>().join(" ")
        }
        Message::Lacking(_, keys) | Message::Reviewed(_, keys) | Message::Keep(_, keys) => {
            keys.iter().map(clients::name).collect::<Vec<_>>().join(" ")
        }
        Message::Gossip(state, _) => format!("layout {}", state.layout.version),
        Message::Part(_, part) => format!("from byte {}", part.offset),
        Message::NextPart(_, offset) => format!("from byte {offset}"),
        Message::Ping(_)
        | Message::Pong(..)
        | Message::Declined(_)
        | Message::OldCopy
        | Message::Fetched(..)
        | Message::Stored(_)
        | Message::Reply(..) => String::new(),
    };
    (kind, format!("{kind} {text}").trim_end().to_owned())
}
