//! The faults of a run: crashes, partitions, cut links and full disks, and scripted actions.

use engine::{
    ClientAction, FaultChange, LinkAction, NodeAction, ScheduledAction, ScriptedAction, Settings,
    TraceEvent,
};
use kernel::{NodeId, Rng};

use super::{NEVER_NS, outage, trial::Trial};
use crate::scenario::action_name;

/// The names of the actions that this store supports.
const SUPPORTED: [&str; 11] = [
    "power-cut",
    "restart",
    "cut",
    "slow",
    "lossy",
    "heal",
    "delay",
    "deliver",
    "drop",
    "write",
    "read",
];

/// Why an action is not supported. `None` if it is.
pub(crate) fn rejection(action: ScriptedAction) -> Option<String> {
    let name = action_name(action);
    let names = SUPPORTED.join(" ");
    (!SUPPORTED.contains(&name))
        .then(|| format!("the leaderless store does not support `{name}`; choose from: {names}"))
}

/// The faults of a run.
#[derive(Debug)]
pub(super) struct Faults {
    pub(super) rng: Rng,
    pub(super) drawn: u64,
    pub(super) injected: u64,
    /// When the next fault is drawn, in nanoseconds.
    pub(super) next_ns: u64,
    /// The scripted actions, in reverse order.
    pub(super) actions: Vec<ScheduledAction>,
    /// The links between the two sides of a partition.
    cut: Vec<(NodeId, NodeId)>,
    /// A link that stays cut while partitions come and go, and a node whose disk is full.
    cut_link: Vec<(NodeId, NodeId)>,
    full: Option<NodeId>,
    /// In some runs, one node stops and returns only long after all other faults have ended. This is when it stops, in
    /// nanoseconds.
    absence_ns: Option<u64>,
    /// The node that stays away until long after the other faults.
    pub(super) absent: Option<NodeId>,
}

impl Faults {
    pub(super) fn new(mut rng: Rng, settings: &Settings, is_fault_free: bool) -> Self {
        let mut actions = settings.actions.clone();
        actions.sort_by_key(|action| action.at_ns);
        actions.reverse();
        let next_ns = settings.fault_every_ns;
        let has_absence = rng.ratio(1, 3) && !is_fault_free && next_ns != NEVER_NS;
        let absence_ns = has_absence.then(|| rng.below(settings.chaos_ns));
        Self {
            rng,
            drawn: 0,
            injected: 0,
            next_ns,
            actions,
            cut: Vec::new(),
            cut_link: Vec::new(),
            full: None,
            absence_ns,
            absent: None,
        }
    }

    /// When the next fault or action is due.
    pub(super) fn next_at_ns(&self) -> u64 {
        let action_ns = self.actions.last().map(|action| action.at_ns);
        [action_ns, self.absence_ns].into_iter().flatten().fold(self.next_ns, u64::min)
    }
}

impl Trial {
    /// Performs the actions and injects the fault whose time has come.
    pub(super) fn run_faults(&mut self) {
        let now_ns = self.network.now_ns();
        while let Some(action) = self.faults.actions.pop_if(|action| action.at_ns <= now_ns) {
            self.perform_action(action.action);
        }
        if self.faults.absence_ns.take_if(|at_ns| *at_ns <= now_ns).is_some() {
            let node = *self.faults.rng.pick(&self.nodes).expect("there are nodes");
            self.stop(node);
            self.faults.absent = Some(node);
        }
        if self.faults.next_ns > now_ns {
            return;
        }
        self.faults.next_ns = now_ns + self.faults.rng.between(1, 2 * self.settings.fault_every_ns);
        self.faults.drawn += 1;
        let number = self.faults.drawn;
        let skipped = &self.settings.skipped_faults;
        let is_skipped =
            skipped.numbers.contains(&number) || skipped.after.is_some_and(|last| number > last);
        if self.is_fault_free || is_skipped {
            return;
        }
        self.faults.injected += 1;
        let node = *self.faults.rng.pick(&self.nodes).expect("there are nodes");
        match self.faults.rng.below(11) {
            0 | 1 if self.network.is_running(node) => self.stop(node),
            2 | 3 => {
                let rng = &mut self.faults.rng;
                let (left, right): (Vec<NodeId>, Vec<NodeId>) =
                    self.nodes.iter().partition(|_| rng.ratio(1, 2));
                self.partition(&left, &right);
            }
            4 | 5 => self.heal_links(),
            6 => self.start_hanging_disk(node),
            9 => self.toggle_cut_link(node),
            10 => self.toggle_full_disk(node),
            _ => self.start_all(),
        }
    }

    /// Cuts a link of this node, or restores the link that is cut.
    fn toggle_cut_link(&mut self, node: NodeId) {
        let mut restored = std::mem::take(&mut self.faults.cut_link);
        if restored.is_empty() {
            self.faults.cut_link = outage::draw_link(&mut self.faults.rng, node, &self.nodes);
            self.cut_link(&self.faults.cut_link.clone());
        }
        restored.retain(|link| !self.faults.cut.contains(link));
        self.network.act_on_links(LinkAction::Heal, &restored);
    }

    /// Fills the disk of this node, or makes room on the one that is full.
    fn toggle_full_disk(&mut self, node: NodeId) {
        if let Some(full) = self.faults.full.take() {
            self.network.set_disk_full(full, false);
        } else {
            self.faults.full = Some(node);
            self.fill_disk(node);
        }
    }

    fn perform_action(&mut self, scripted: ScriptedAction) {
        match scripted {
            ScriptedAction::Node(NodeAction::Kill, node) => self.stop(node),
            ScriptedAction::Node(NodeAction::Start, node) => self.start(node),
            ScriptedAction::Links(action, selection) => {
                self.report_action(scripted, scripted.details());
                self.network.act_on_links(action, &selection.links(&self.nodes));
            }
            ScriptedAction::Message(action, message) => {
                if self.network.act_on_message(action, message) {
                    self.report_action(scripted, scripted.details());
                }
            }
            ScriptedAction::Client(action, client, node) => {
                self.send_scripted_request(client, node, action == ClientAction::Read);
            }
            // Such an action was rejected when the scenario was parsed.
            ScriptedAction::Node(..) => {}
        }
    }

    pub(super) fn stop(&mut self, node: NodeId) {
        if self.network.is_running(node) {
            self.report_action(ScriptedAction::Node(NodeAction::Kill, node), String::new());
            self.network.crash(node);
        }
    }

    pub(super) fn start(&mut self, node: NodeId) {
        let is_absent = self.faults.absent == Some(node);
        if self.nodes.contains(&node) && !self.network.is_running(node) && !is_absent {
            self.network.start(node);
        }
    }

    /// Cuts the cluster in two. Both sides continue to accept changes.
    pub(super) fn partition(&mut self, left: &[NodeId], right: &[NodeId]) {
        self.heal_links();
        let pairs = left.iter().flat_map(|a| right.iter().map(move |b| (*a, *b)));
        self.faults.cut = pairs.flat_map(|(a, b)| [(a, b), (b, a)]).collect();
        self.network.act_on_links(LinkAction::Cut, &self.faults.cut);
        let names =
            |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        let text = format!("{} | {}", names(left), names(right));
        self.report_fault("partition", self.nodes.clone(), text);
    }

    /// Ends the partition, and the loss of gossip.
    pub(super) fn heal_links(&mut self) {
        self.network.lose_messages(Vec::new(), |_| false);
        let mut cut = std::mem::take(&mut self.faults.cut);
        cut.retain(|link| !self.faults.cut_link.contains(link));
        self.network.act_on_links(LinkAction::Heal, &cut);
    }

    pub(super) fn start_all(&mut self) {
        self.nodes.clone().into_iter().for_each(|node| self.start(node));
    }

    /// Ends all faults.
    pub(super) fn end_faults(&mut self) {
        self.heal_links();
        self.network.heal();
        self.network.has_absurd_clocks = false;
        self.faults.cut_link.clear();
        if let Some(full) = self.faults.full.take() {
            self.network.set_disk_full(full, false);
        }
        self.start_all();
        self.network.report(|| TraceEvent::Healed);
    }

    pub(super) fn report_fault(&mut self, kind: &'static str, nodes: Vec<NodeId>, text: String) {
        let fault = self.faults.drawn;
        self.network.report(|| TraceEvent::FaultBegins {
            fault,
            kind,
            nodes,
            change: FaultChange::Other,
            details: text.into(),
        });
    }

    /// Reports a scripted action, or a random fault that does the same.
    pub(super) fn report_action(&mut self, action: ScriptedAction, text: String) {
        let fault = self.faults.drawn;
        self.network.report(|| TraceEvent::FaultBegins {
            fault,
            kind: action.name(),
            nodes: action.nodes(),
            change: FaultChange::Action(action),
            details: text.into(),
        });
    }
}
