//! Reads that a node serves from its own tables, because they are fresh enough.

use kernel::{Index, NodeId, Ticket};
use replica::{Freshness, ReadPath};

use crate::{
    finding::Finding,
    node_process::{ApplierWork, PendingRequest},
    simulated_system::SimulatedSystem,
    simulation::Simulation,
};

impl<C: SimulatedSystem> Simulation<C> {
    /// The entry that a node must have applied before it serves a local read with this freshness. `None` if the node
    /// has to ask its leader, or is paused.
    pub(crate) fn local_read_index(&self, node: NodeId, freshness: Freshness) -> Option<Index> {
        let computer = self.computers.get(node).filter(|computer| computer.backlog.is_none())?;
        match computer.process()?.last_read_index.read_path(freshness, self.local_now(node)) {
            ReadPath::WaitForIndex(index) => Some(index),
            ReadPath::AskLeader => None,
        }
    }

    pub(crate) fn read_local_tables(
        &mut self,
        node: NodeId,
        index: Index,
        pending: PendingRequest,
    ) -> Result<(), Finding> {
        let process = self.running_process(node);
        process.tickets_issued += 1;
        let ticket = Ticket(process.tickets_issued);
        let me = process.me;
        process.requests.insert(ticket, pending);
        self.plan_read_timeout(me, ticket);
        self.queue_work(node, ApplierWork::Read(ticket, index))
    }
}
