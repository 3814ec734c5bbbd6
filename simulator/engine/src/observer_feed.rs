//! [`ObserverFeed`]: passes trace events to the observer. Without an observer, no events are made.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::fmt;

use kernel::{Effect, Input, NodeId, PeerId, Wire};
use replica::{Envelope, SnapshotMessage};

use crate::{
    computer::{MessageOf, RequestOf},
    event::Payload,
    network::Link,
    scripted_action::ScriptedAction,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    trace_event::{FaultChange, FaultDetails, MessageSource, Observer, TraceEvent},
};

/// The observer, and the faults whose end has not been reported to it yet.
pub(crate) struct ObserverFeed {
    observer: Box<dyn Observer>,
    faults_begun: u64,
    active_faults: Vec<ActiveFault>,
}

/// A fault that has not ended.
struct ActiveFault {
    fault: u64,
    kind: &'static str,
    node: Option<NodeId>,
    duration: FaultDuration,
}

/// When a fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultDuration {
    /// At once.
    Momentary,
    /// At this time in nanoseconds, or when [`Simulation::trace_fault_end`] is called for it.
    Until(u64),
    /// When [`Simulation::trace_fault_end`] is called for it.
    UntilReported,
}

impl ObserverFeed {
    pub(crate) fn new(observer: Box<dyn Observer>) -> Self {
        Self { observer, faults_begun: 0, active_faults: Vec::new() }
    }

    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        self.observer.observe(at_ns, event);
    }

    pub(crate) fn begin_event(&mut self, number: u64) {
        self.observer.begin_event(number);
    }

    /// Reports the end of the faults for which `is_over` returns a time, in the order of these times.
    fn end(&mut self, is_over: impl Fn(&ActiveFault) -> Option<u64>) {
        let mut over = Vec::new();
        self.active_faults.retain(|active| {
            let at_ns = is_over(active);
            over.extend(at_ns.map(|at_ns| (at_ns, active.fault)));
            at_ns.is_none()
        });
        over.sort_unstable();
        for (at_ns, fault) in over {
            self.observe(at_ns, &TraceEvent::FaultEnds { fault });
        }
    }
}

impl<C: SimulatedSystem> Simulation<C> {
    /// Passes an event to the observer, if there is one. `make` is called only in that case.
    pub(crate) fn trace(&mut self, make: impl FnOnce(&C) -> TraceEvent) {
        if let Some(feed) = &mut self.observer_feed {
            feed.observe(self.now_ns, &make(&self.system));
        }
    }

    pub(crate) fn trace_arrival(
        &mut self,
        message: u64,
        from: PeerId,
        to: NodeId,
        payload: &Payload<MessageOf<C>>,
    ) {
        let is_received = self.process(to).is_some();
        self.trace(|system| {
            let describe = |envelope: &Envelope<_>| describe_envelope(system, envelope).2;
            let text = match payload {
                Payload::Value(envelope) => describe(envelope),
                Payload::Bytes(bytes) => Envelope::from_bytes(bytes.clone())
                    .map_or_else(|malformed| malformed.to_string(), |envelope| describe(&envelope)),
            };
            TraceEvent::MessageArrived { message, from, to, text, is_received }
        });
    }

    pub(crate) fn trace_input(&mut self, node: PeerId, input: &Input<MessageOf<C>, RequestOf<C>>) {
        // Arriving messages have an event of their own.
        if matches!(input, Input::Message { .. }) {
            return;
        }
        let is_routine =
            matches!(input, Input::Timeout | Input::Durable { .. } | Input::Applied { .. });
        self.trace(|system| TraceEvent::InputHandled {
            node,
            text: system.describe_input(node.node, input),
            is_routine,
        });
    }

    pub(crate) fn trace_effect(&mut self, node: PeerId, effect: &Effect<MessageOf<C>>) {
        if self.observer_feed.is_none() || matches!(effect, Effect::AllowFlush { .. }) {
            return;
        }
        let finished = self.running_process(node.node).gate.durable();
        let to = match effect {
            Effect::Send { to, .. } => Some(*to),
            _ => None,
        };
        self.trace(|system| TraceEvent::EffectEmitted {
            node,
            to,
            text: system.describe_effect(effect, finished),
        });
    }

    /// Reports the beginning of a random fault that observers only display.
    pub(crate) fn trace_fault(
        &mut self,
        kind: &'static str,
        nodes: &[NodeId],
        duration: FaultDuration,
        text: fmt::Arguments<'_>,
    ) {
        self.trace_random_change(FaultChange::Other, kind, nodes, duration, text);
    }

    /// Reports the beginning of a random fault, or of the operator's reaction to one.
    pub(crate) fn trace_random_change(
        &mut self,
        change: FaultChange,
        kind: &'static str,
        nodes: &[NodeId],
        duration: FaultDuration,
        text: fmt::Arguments<'_>,
    ) {
        if self.observer_feed.is_none() {
            return;
        }
        let details =
            FaultDetails { text: text.to_string(), random_fault: Some(self.drawn_faults) };
        self.trace_change(change, kind, nodes, duration, details);
    }

    /// Reports a scripted action. Observers see it as a fault.
    pub(crate) fn trace_action(&mut self, action: ScriptedAction, duration: FaultDuration) {
        let details = action.details().into();
        self.trace_change(
            FaultChange::Action(action),
            action.name(),
            &action.nodes(),
            duration,
            details,
        );
    }

    /// Reports the beginning of a fault or an action, and its end if it is momentary.
    pub(crate) fn trace_change(
        &mut self,
        change: FaultChange,
        kind: &'static str,
        nodes: &[NodeId],
        duration: FaultDuration,
        details: FaultDetails,
    ) {
        let Some(feed) = &mut self.observer_feed else {
            return;
        };
        feed.faults_begun += 1;
        let fault = feed.faults_begun;
        let begins =
            TraceEvent::FaultBegins { fault, kind, nodes: nodes.to_vec(), change, details };
        feed.observe(self.now_ns, &begins);
        if duration == FaultDuration::Momentary {
            feed.observe(self.now_ns, &TraceEvent::FaultEnds { fault });
            return;
        }
        let node = if let [node] = nodes { Some(*node) } else { None };
        feed.active_faults.push(ActiveFault { fault, kind, node, duration });
    }

    /// Reports the end of a fault of this kind at this node, if there is one.
    pub(crate) fn trace_fault_end(&mut self, kind: &'static str, node: NodeId) {
        let now_ns = self.now_ns;
        if let Some(feed) = &mut self.observer_feed {
            feed.end(|active| (active.kind == kind && active.node == Some(node)).then_some(now_ns));
        }
    }

    /// Reports the end of the faults that end before `at_ns`, the time of the next event.
    pub(crate) fn trace_fault_ends_by(&mut self, at_ns: u64) {
        if let Some(feed) = &mut self.observer_feed {
            feed.end(|active| match active.duration {
                FaultDuration::Until(end_ns) if end_ns <= at_ns => Some(end_ns),
                _ => None,
            });
        }
    }

    /// Reports the end of all faults.
    pub(crate) fn trace_all_fault_ends(&mut self) {
        let now_ns = self.now_ns;
        if let Some(feed) = &mut self.observer_feed {
            feed.end(|_| Some(now_ns));
        }
    }
}

/// Describes a message: the part of the node that sent it, the name of its kind, and its text.
pub(crate) fn describe_envelope<C: SimulatedSystem>(
    system: &C,
    envelope: &Envelope<MessageOf<C>>,
) -> (MessageSource, &'static str, String) {
    match envelope {
        Envelope::Node(message) => {
            (MessageSource::Node, system.message_kind(message), system.describe_message(message))
        }
        Envelope::Snapshot(message) => {
            let (kind, text) = describe_snapshot(message);
            (MessageSource::Snapshot, kind, text)
        }
    }
}

fn describe_snapshot(message: &SnapshotMessage) -> (&'static str, String) {
    match message {
        SnapshotMessage::Chunk { stream, sequence, body, .. } => (
            "SnapshotChunk",
            format!("SnapshotChunk {sequence} of stream {stream} ({} bytes)", body.len()),
        ),
        SnapshotMessage::Accepted { stream, next } => {
            ("SnapshotAccepted", format!("SnapshotAccepted up to {next} of stream {stream}"))
        }
        SnapshotMessage::Refused { stream } => {
            ("SnapshotRefused", format!("SnapshotRefused stream {stream}"))
        }
    }
}

/// Links as text, such as `1 ↛ 2 3, 2 ↛ 1`.
pub(crate) struct Links<'a>(pub(crate) &'a [Link]);

impl Links<'_> {
    /// The nodes of these links: only the node that all links have in common if there is exactly one, otherwise all.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        let touches = |node: NodeId| move |link: &Link| link.0 == node || link.1 == node;
        let link_ends = self.0.first().map_or_else(Vec::new, |(from, to)| [*from, *to].into());
        let common = |node: &NodeId| self.0.iter().all(touches(*node));
        let mut centers = link_ends.into_iter().filter(common);
        if let (Some(center), None) = (centers.next(), centers.next()) {
            return [center].into();
        }
        let mut nodes: Vec<NodeId> = self.0.iter().flat_map(|(from, to)| [*from, *to]).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

impl fmt::Display for Links<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut by_sender = BTreeMap::<NodeId, Vec<NodeId>>::new();
        for (from, to) in self.0 {
            by_sender.entry(*from).or_default().push(*to);
        }
        for (index, (from, mut receivers)) in by_sender.into_iter().enumerate() {
            receivers.sort_unstable();
            let comma = if index == 0 { "" } else { ", " };
            write!(formatter, "{comma}{from} ↛")?;
            receivers.iter().try_for_each(|to| write!(formatter, " {to}"))?;
        }
        Ok(())
    }
}
