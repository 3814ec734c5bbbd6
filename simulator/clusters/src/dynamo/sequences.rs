//! Sequences of faults and probes. Some mistakes only show if several things happen within milliseconds, which random
//! faults almost never do.
//!
//! ```text
//!   hanging disk    changes ─▶ the disk hangs, others store more changes ─▶ crash and restart ─▶ reads and changes
//!   ring step       a node takes a step ─▶ some others do not receive it ─▶ strict changes, read at all nodes
//!   last write      every two seconds, a write at a random node to a key that nobody deletes
//!   removed node    it returns with its old disk, and does not receive the gossip that says that it was removed
//! ```

use dynamo::{Key, Kind, Message, Quorum, Stage};
use engine::Finding;
use kernel::{Bytes, NodeId};

use super::{MILLISECOND, SECOND, operator::LAST_WRITE_WINS, trial::Trial};

/// The time between the steps of a sequence: enough for a request to end.
const STEP_NS: u64 = 100 * MILLISECOND;

/// How long a step of a ring change is withheld from some nodes.
const ISOLATION_NS: u64 = SECOND;

/// The time between two writes of [`timed_key`]. It is long enough that the later write must win.
const LAST_WRITE_EVERY_NS: u64 = 2 * SECOND;

/// How long a removed node runs before it receives gossip.
const UNINFORMED_NS: u64 = 4 * SECOND;

/// The quorum that acknowledges a change soonest, also if the disk of its coordinator hangs.
const ONE_NODE: Quorum = Quorum { nodes: 1, is_strict: false };

/// A step of a sequence.
#[derive(Debug)]
enum Step {
    HangDisk(NodeId, Vec<Key>),
    Restart(NodeId, Vec<Key>),
    ChangeStrictly(NodeId),
    EndIsolation,
    WriteTimedKey,
}

/// The sequences of a run.
#[derive(Debug)]
pub(super) struct Sequences {
    /// The next steps, each with its time in nanoseconds.
    planned: Vec<(u64, Step)>,
    /// The highest version of the layout on any node so far.
    layout_version: u64,
}

impl Sequences {
    pub(super) fn new(is_fault_free: bool) -> Self {
        let planned = if is_fault_free { Vec::new() } else { vec![(SECOND, Step::WriteTimedKey)] };
        Self { planned, layout_version: 1 }
    }

    /// When the next step is due, in nanoseconds.
    pub(super) fn next_at_ns(&self) -> u64 {
        self.planned.iter().map(|(at_ns, _)| *at_ns).min().unwrap_or(u64::MAX)
    }
}

/// A last-write-wins key that is never deleted. Clients delete the other such keys, after which any write may remain.
pub(super) fn timed_key() -> Key {
    Key { kind: Kind::Register, name: Bytes::from(format!("{LAST_WRITE_WINS}/timed")) }
}

impl Trial {
    /// Takes the steps whose time has come.
    pub(super) fn run_sequences(&mut self) {
        let now_ns = self.network.now_ns();
        let due = self.sequences.planned.extract_if(.., |(at_ns, _)| *at_ns <= now_ns);
        for (_, step) in due.collect::<Vec<_>>() {
            self.take_step(step);
        }
    }

    fn plan(&mut self, after_ns: u64, step: Step) {
        self.sequences.planned.push((self.network.now_ns() + after_ns, step));
    }

    fn take_step(&mut self, step: Step) {
        match step {
            Step::HangDisk(node, keys) => {
                self.report_fault("hanging disk", vec![node], String::new());
                self.network.hang_disk(node, 2 * STEP_NS);
                self.probe_changes(node, &keys, ONE_NODE);
                let other = *self.faults.rng.pick(&self.nodes).expect("there are nodes");
                self.probe_changes(other, &keys, self.clients.strict_quorum(false));
                self.plan(STEP_NS, Step::Restart(node, keys));
            }
            // The node has lost changes that other nodes store, and makes new changes before a repair restores the lost
            // ones.
            Step::Restart(node, keys) => {
                self.stop(node);
                self.start(node);
                keys.iter().take(2).for_each(|key| self.probe_reads(key));
                self.probe_changes(node, &keys, ONE_NODE);
            }
            Step::ChangeStrictly(node) => {
                let keys = self.pick_keys();
                self.probe_changes(node, &keys, self.clients.strict_quorum(false));
            }
            Step::EndIsolation => self.heal_links(),
            Step::WriteTimedKey => {
                let node = *self.faults.rng.pick(&self.nodes).expect("there are nodes");
                self.probe_changes(node, &[timed_key()], ONE_NODE);
                self.plan(LAST_WRITE_EVERY_NS, Step::WriteTimedKey);
            }
        }
    }

    /// Begins the sequence in which the disk of a node hangs until the node crashes, unless one is in progress.
    pub(super) fn start_hanging_disk(&mut self, node: NodeId) {
        let is_of_disk =
            |(_, step): &(u64, Step)| matches!(step, Step::HangDisk(..) | Step::Restart(..));
        if !self.sequences.planned.iter().any(is_of_disk) {
            let keys = self.pick_keys();
            self.probe_changes(node, &keys, ONE_NODE);
            self.plan(STEP_NS, Step::HangDisk(node, keys));
        }
    }

    /// Looks for a node that has just advanced a ring change by one step, and sometimes hides that step from some other
    /// nodes, with a partition or by dropping their gossip. True if it injected such a fault.
    pub(super) fn isolate_ring_step(&mut self) -> bool {
        let version = self.sequences.layout_version;
        let mut layouts =
            self.nodes.iter().filter_map(|node| Some((*node, self.node(*node)?.layout())));
        let Some((node, layout)) = layouts.find(|(_, layout)| layout.version > version) else {
            return false;
        };
        // Always hide the `Switching` step, because reads use different replicas from then on. Hide other steps only
        // sometimes.
        let is_switching = matches!(layout.stage, Stage::Switching { .. });
        self.sequences.layout_version = layout.version;
        let rng = &mut self.faults.rng;
        if !is_switching && !rng.ratio(1, 8) {
            return false;
        }
        let (informed, others): (Vec<NodeId>, Vec<NodeId>) =
            self.nodes.iter().partition(|other| **other == node || rng.ratio(1, 2));
        if rng.ratio(1, 2) {
            self.partition(&informed, &others);
        } else {
            self.lose_gossip(others);
        }
        self.faults.injected += 1;
        self.faults.next_ns = self.faults.next_ns.max(self.network.now_ns() + ISOLATION_NS);
        self.plan(STEP_NS, Step::ChangeStrictly(node));
        self.plan(ISOLATION_NS, Step::EndIsolation);
        true
    }

    /// Lets removed nodes that have just restarted send their data before they learn of their removal.
    pub(super) fn keep_uninformed(&mut self, removed: Vec<NodeId>) -> Result<(), Finding> {
        if removed.is_empty() || self.faults.rng.ratio(1, 3) {
            return Ok(());
        }
        self.lose_gossip(removed);
        self.run_without_clients(UNINFORMED_NS)?;
        self.heal_links();
        Ok(())
    }

    fn lose_gossip(&mut self, receivers: Vec<NodeId>) {
        self.report_fault("lost gossip", receivers.clone(), String::new());
        self.network.lose_messages(receivers, |message| matches!(message, Message::Gossip(..)));
    }
}
