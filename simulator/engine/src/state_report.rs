//! Describes clients and nodes as human-readable text, for the report of a run that makes no progress.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use kernel::{Membership, NodeId};

use crate::{computer::Computer, simulated_system::SimulatedSystem, simulation::Simulation};

impl<C: SimulatedSystem> Simulation<C> {
    /// A line for each call in flight and for each node. Every line begins with a line break.
    pub(crate) fn describe_state(&self) -> String {
        let nodes = self.computers.iter().map(describe_node);
        self.clients.describe_calls().chain(nodes).map(|line| format!("\n  {line}")).collect()
    }
}

fn describe_node<C: SimulatedSystem>(computer: &Computer<C>) -> String {
    let node = computer.node();
    let Some(process) = computer.process() else {
        return format!("node {node}: down");
    };
    let leader = match process.leader {
        Some(leader) if leader == node => String::new(),
        Some(leader) => format!(" of node {leader}"),
        None => " without a leader".into(),
    };
    format!(
        "node {node}: {}{leader} in term {}, applied {}, waiting requests {}; {}",
        process.role.name(),
        process.term,
        process.applier.applied(),
        process.requests.len(),
        describe_membership(&process.membership)
    )
}

fn describe_membership(membership: &Membership) -> String {
    let describe = |(name, nodes): (&str, &BTreeSet<NodeId>)| {
        let numbers: String = nodes.iter().map(|node| format!(" {node}")).collect();
        (!nodes.is_empty()).then(|| format!("{name}{numbers}"))
    };
    let sets = [
        ("voters", &membership.voters),
        ("outgoing voters", &membership.outgoing),
        ("learners", &membership.learners),
    ];
    let sets: Vec<String> = sets.into_iter().filter_map(describe).collect();
    if sets.is_empty() { "no members".into() } else { sets.join(", ") }
}
