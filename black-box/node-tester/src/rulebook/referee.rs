//! [`Referee`]: shows the turns of a cluster's nodes to the models of a rulebook, and keeps the first violation.

use std::{any::Any, collections::BTreeMap};

use super::{
    CreateModel, Model, Moment, PowerCut, RuleViolation, Rulebook, Setting, replies::Replies,
};
use crate::{
    MILLISECOND_NS,
    disk::{self, Disk},
    explain::format_body,
    message::Message,
};

/// The client that sends `init`.
pub(crate) const FIRST_CLIENT: &str = "c0";

/// Whose turn it is, and when.
#[derive(Clone, Copy)]
pub(crate) struct Turn<'a> {
    /// The index of the node.
    pub(crate) node: usize,
    pub(crate) now_ns: u64,
    pub(crate) disk: &'a Disk,
}

struct JudgedNode {
    at: Moment,
    /// The lab's model, followed by [`Replies`]. The lab's model comes first because it explains a wrong reply better.
    models: Vec<Box<dyn Model>>,
    wake_ns: Option<u64>,
    /// The event number of the message that the node is handling.
    input: Option<usize>,
    /// When each record on the node's disk was appended.
    appended_ns: Vec<u64>,
}

/// The judge of a scene or a run.
pub(crate) struct Referee {
    rulebook: Option<&'static Rulebook>,
    invariants: Option<Box<dyn Model>>,
    /// The parts of a [`Moment`] that are the same for all nodes.
    common: Moment,
    nodes: BTreeMap<usize, JudgedNode>,
    /// The first violation, with the situation of the node that has broken the rule.
    found: Option<(Moment, RuleViolation)>,
}

impl Referee {
    pub(crate) fn new(
        rulebook: Option<&'static Rulebook>,
        invariants: Option<CreateModel>,
        common: Moment,
    ) -> Self {
        let invariants = invariants.and_then(|create| create(&common));
        Self { rulebook, invariants, common, nodes: BTreeMap::new(), found: None }
    }

    /// True if there are rules to check and no rule has been broken yet.
    pub(crate) const fn is_judging(&self) -> bool {
        (self.rulebook.is_some() || self.invariants.is_some()) && self.found.is_none()
    }

    pub(crate) const fn found(&self) -> Option<&(Moment, RuleViolation)> {
        self.found.as_ref()
    }

    pub(crate) fn advice(&self) -> Vec<&'static str> {
        let models = self.nodes.values().flat_map(|node| &node.models).chain(&self.invariants);
        models.flat_map(|model| model.advice()).collect()
    }

    /// Finds the model of type `M` among the node's models and the invariants.
    pub(crate) fn model<M: Model>(&self, node: usize) -> Option<&M> {
        let own = self.nodes.get(&node).into_iter().flat_map(|node| &node.models);
        own.chain(&self.invariants).find_map(|model| (model.as_ref() as &dyn Any).downcast_ref())
    }

    pub(crate) const fn begin_final_phase(&mut self) {
        self.common.setting = Setting::FinalPhase;
    }

    /// Drops the models of a node, so that its next start counts as a first start rather than a restart.
    pub(crate) fn forget(&mut self, node: usize) {
        self.nodes.remove(&node);
    }

    /// A node starts, for the first time or after a power cut.
    pub(crate) fn start(&mut self, turn: Turn<'_>) {
        if let Some(node) = self.nodes.get_mut(&turn.node) {
            // `appended_ns` still includes the records that the power cut has erased.
            let erased_since_ns = node.appended_ns.get(turn.disk.record_count()).copied();
            node.at.power_cuts.push(PowerCut {
                restarted_ns: turn.now_ns,
                erased_since_ns,
                deleted: turn.disk.deleted(),
            });
            node.wake_ns = None;
            return self.consult(turn, None, |model, at, _| {
                model.restart(at);
                Ok(())
            });
        }

        let name = self.common.names[turn.node].clone();
        let at = Moment { name, now_ns: turn.now_ns, ..self.common.clone() };
        let mut models = Vec::from_iter(self.rulebook.and_then(|rulebook| (rulebook.model)(&at)));
        let mixes_programs = self.rulebook.is_some_and(|rulebook| rulebook.mixes_programs);
        models.push(Box::new(Replies::new(mixes_programs)));
        self.nodes.insert(
            turn.node,
            JudgedNode { at, models, wake_ns: None, input: None, appended_ns: Vec::new() },
        );
    }

    /// Begins a turn. `input` is the received message, if any, and its event number.
    pub(crate) fn begin_turn(&mut self, turn: Turn<'_>, input: Option<(usize, &Message)>) {
        let Some(node) = self.nodes.get_mut(&turn.node) else { return };
        // An interpreter may round the time of a timer to milliseconds, so a timer counts as due a millisecond early.
        node.at.is_timer_due = input.is_none()
            || node.at.is_real_time
            || node.wake_ns.is_some_and(|wake_ns| wake_ns <= turn.now_ns + MILLISECOND_NS);

        let input = input.filter(|(_, message)| is_judged(&message.src));
        node.input = input.map(|(event, _)| event);
        self.common.event = input.map_or(self.common.event, |(event, _)| event);
        self.consult(turn, input.map(|(_, message)| message), |model, at, message| {
            model.begin_turn(at);
            if let Some(message) = message {
                model.receive(at, message);
            }
            Ok(())
        });
    }

    /// Judges a sent message. If it breaks a rule, the violation cites this message and the input of the turn.
    pub(crate) fn send(&mut self, turn: Turn<'_>, event: usize, message: &Message) {
        if !is_judged(&message.dest) {
            return;
        }
        self.common.event = event;
        let input = self.nodes.get(&turn.node).and_then(|node| node.input);
        self.consult(turn, Some(message), |model, at, shown| {
            let result = model.send(at, shown.unwrap_or(message));
            result.map_err(|mut violation| {
                if let Some(whole) =
                    violation.comparison.as_mut().filter(|found| found.field.is_none())
                {
                    whole.actual = format_body(&message.body);
                }
                if violation.blames_current_message {
                    violation.citing([event]).citing(input)
                } else {
                    violation
                }
            })
        });
    }

    pub(crate) fn end_turn(&mut self, turn: Turn<'_>, wake_ns: Option<u64>) {
        self.consult(turn, None, |model, at, _| model.check_overdue(at));
        if let Some(node) = self.nodes.get_mut(&turn.node) {
            node.wake_ns = wake_ns;
            node.at.is_timer_due = node.at.is_real_time;
        }
    }

    /// Updates the node's [`Moment`], and calls `ask` for its models and the invariants until one reports a violation.
    fn consult(
        &mut self,
        turn: Turn<'_>,
        message: Option<&Message>,
        mut ask: impl FnMut(&mut dyn Model, &Moment, Option<&Message>) -> Result<(), RuleViolation>,
    ) {
        // Stop after a violation, because the models then no longer match the state of the nodes.
        if !self.is_judging() {
            return;
        }
        let Some(JudgedNode { at, models, appended_ns, .. }) = self.nodes.get_mut(&turn.node)
        else {
            return;
        };

        at.now_ns = turn.now_ns;
        at.event = self.common.event;
        at.setting = self.common.setting;
        at.appended = turn.disk.record_count();
        at.durable = at.appended - turn.disk.unflushed();
        appended_ns.resize(at.appended, at.now_ns);
        at.deleted = turn.disk.deleted();

        // The node's models see the restated message, while the invariants see the original.
        let restated = message.and_then(|message| self.invariants.as_ref()?.restate(at, message));
        let own = models.iter_mut().map(|model| (model, restated.as_ref().or(message)));
        let mut all = own.chain(self.invariants.iter_mut().map(|model| (model, message)));
        let result = all.try_for_each(|(model, message)| ask(model.as_mut(), at, message));
        self.found = result.err().map(|violation| (at.clone(), violation));
    }
}

fn is_judged(party: &str) -> bool {
    party != disk::NAME && party != FIRST_CLIENT
}
