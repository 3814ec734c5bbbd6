//! The running lookups of a node, to display them. The node itself does not use this view.

use super::{Dht, tasks::TaskKind};
use crate::lookup::Lookup;

/// The purpose of a lookup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LookupKind {
    /// Finds nodes near an id, to fill the routing table.
    Nodes,
    /// Finds peers of a torrent.
    Peers,
    /// Finds a value.
    Value,
    /// Announces a peer.
    Announce,
    /// Stores a value.
    Store,
}

/// A running lookup.
#[derive(Clone, Copy, Debug)]
pub struct LookupView<'a> {
    /// A number that is unique within this node.
    pub number: u64,
    /// The purpose of the lookup.
    pub kind: LookupKind,
    /// True if the node's process has requested it, and false if it is maintenance.
    pub is_requested: bool,
    /// True if the nearest nodes were found and are now asked to store something.
    pub is_storing: bool,
    /// The lookup itself.
    pub lookup: &'a Lookup,
}

impl Dht {
    /// The running lookups of this node.
    pub fn lookups(&self) -> impl Iterator<Item = LookupView<'_>> {
        self.tasks.iter().map(|(number, task)| {
            let kind = match task.kind {
                TaskKind::Nodes => LookupKind::Nodes,
                TaskKind::Peers { .. } => LookupKind::Peers,
                TaskKind::Item { .. } => LookupKind::Value,
                TaskKind::Announce { .. } => LookupKind::Announce,
                TaskKind::Store { .. } => LookupKind::Store,
            };
            let is_requested = task.ticket.is_some();
            let is_storing = task.is_storing();
            LookupView { number: *number, kind, is_requested, is_storing, lookup: &task.lookup }
        })
    }
}
