//! The interface through which code outside a [`Simulation`] acts as the upper layer of the simulated processes: it
//! submits requests, collects their results, and reads the clocks. The services of a node are simulated this way.

use alloc::{string::String, vec::Vec};

use kernel::{
    Bytes, ClusterTime, Index, Instant, Membership, Node, NodeId, PeerId, ReadView, Term, Ticket,
};
use replica::RequestError;

use crate::{
    Finding, SimulatedSystem, Simulation, TraceEvent, event::Event, node_process::PendingRequest,
};

/// How an external request has ended.
#[derive(Debug)]
pub enum ExternalResult {
    /// The request got a response.
    Response(Bytes),
    /// The request was a read, and may use this view.
    View(ReadView),
    /// The request was refused, or its outcome is unknown.
    Failed(RequestError),
}

/// The state of a process.
#[derive(Debug)]
pub struct ProcessStatus<'a> {
    /// The node, with its incarnation.
    pub me: PeerId,
    /// False while the process is paused, or about to end because its tables have failed.
    pub can_run: bool,
    /// The current leader, according to this node.
    pub leader: Option<NodeId>,
    /// The term of the last entry that it has applied.
    pub term: Term,
    /// The membership, according to this node.
    pub membership: &'a Membership,
    /// The last entry that it has applied.
    pub applied: Index,
    /// The cluster time of the last applied entry.
    pub cluster_time: ClusterTime,
    /// Its monotonic clock.
    pub now: Instant,
    /// Its wall clock, in milliseconds since 1970.
    pub wall_ms: u64,
    /// The real time, for checks.
    pub true_time: crate::TrueTime,
}

impl<C: SimulatedSystem> Simulation<C> {
    /// The state of a node's process; `None` if it is down.
    pub fn process_status(&self, node: NodeId) -> Option<ProcessStatus<'_>> {
        let computer = self.computers.get(node)?;
        let process = computer.process()?;
        Some(ProcessStatus {
            me: process.me,
            can_run: computer.backlog.is_none() && !process.has_failed_tables,
            leader: process.leader,
            term: process.applier.applied().term,
            membership: &process.membership,
            applied: process.applier.applied().index,
            cluster_time: process.applier.cluster_time(),
            now: computer.clock.local(self.now_ns),
            wall_ms: computer.clock.wall_ms(self.now_ns),
            true_time: self.true_time(),
        })
    }

    /// The state machine of a node's process; `None` if it is down. Any step may replace it by a new one.
    pub fn state_machine(&self, node: NodeId) -> Option<&C::Machine> {
        Some(self.computers.get(node)?.process()?.applier.machine())
    }

    /// Submits a request. [`Simulation::take_external_results`] returns its result with `id`, unless the process ends
    /// first.
    ///
    /// # Errors
    /// A [`Finding`] if the node violates a guarantee.
    pub fn submit_external(
        &mut self,
        node: NodeId,
        id: u64,
        request: <C::Node as Node>::Request,
    ) -> Result<(), Finding> {
        self.send_request(node, request, PendingRequest::External(id))
    }

    /// Takes the results of the external requests that have ended at a node.
    pub fn take_external_results(&mut self, node: NodeId) -> Vec<(u64, ExternalResult)> {
        self.process_mut(node)
            .map(|process| core::mem::take(&mut process.external_results))
            .unwrap_or_default()
    }

    /// Makes a [`Simulation::step`] end when the clock of a node shows `deadline`.
    pub fn wake_at(&mut self, node: NodeId, deadline: Instant) {
        let at_ns = self.computers[node].clock.simulation_ns(deadline);
        self.events.plan(at_ns.max(self.now_ns), Event::Wake);
    }

    /// Adds a line about a process to the trace and to the hash of the run.
    pub fn trace_external(&mut self, node: PeerId, text: String) {
        self.hash.mix_bytes(text.as_bytes());
        self.trace(|_| TraceEvent::InputHandled { node, text, is_routine: false });
    }

    /// Ends a request if it is an external one.
    pub(crate) fn end_external(
        &mut self,
        node: NodeId,
        ticket: Ticket,
        result: impl FnOnce() -> ExternalResult,
    ) {
        let process = self.running_process(node);
        if let Some(&PendingRequest::External(id)) = process.requests.get(&ticket) {
            process.requests.remove(&ticket);
            process.external_results.push((id, result()));
        }
    }
}
