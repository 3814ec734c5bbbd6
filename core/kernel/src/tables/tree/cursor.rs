//! [`Cursor`]: walks through the writes of a tree, and marks a node as vacant if a scan finds no row in its key range.
//!
//! Each node covers an interval of keys, which ends where the next node begins. A node is vacant if its interval
//! contains no row: all its writes are deletions, and they hide every row of the lower layers in that interval. Those
//! layers keep their rows for as long as the tree exists, so the node stays vacant until a write changes it. Scans skip
//! it in one step.
//!
//! A deletion is thus visited by one scan, rather than by every scan until the next flush.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::{Child, Node, SLOT_IS_USED, Slots, Tree, WIDTH, Write, child, child_slot};

/// Whether a node is known to be vacant. Scans of any thread set it. It changes their cost, and never their result.
#[derive(Debug, Default)]
pub(super) struct Vacancy(AtomicBool);

/// A node is cloned only to be written to, so the clone does not inherit the vacant mark.
impl Clone for Vacancy {
    fn clone(&self) -> Self {
        Self::default()
    }
}

/// What comes next in a tree.
#[derive(Clone, Copy)]
pub(in crate::tables) enum Place<'a> {
    Write(&'a Write),
    /// The end of a node's interval; `None` at the end of the table.
    End(Option<&'a [u8]>),
    /// A vacant node, whose interval ends at this key.
    Vacant(&'a [u8]),
}

/// A position in a tree.
pub(in crate::tables) struct Cursor<'a> {
    root: Option<&'a Node>,
    /// From the root to the current node.
    path: Vec<Step<'a>>,
    /// The number of nodes at the start of `path` that contain a row, or were not walked from their beginning.
    occupied: usize,
}

struct Step<'a> {
    node: &'a Node,
    next_slot: usize,
    end: Option<&'a [u8]>,
}

impl<'a> Cursor<'a> {
    /// A cursor at the first write that is not before `key`.
    pub(in crate::tables) fn new(tree: Option<&'a Tree>, key: &[u8]) -> Self {
        let root = tree.and_then(|tree| tree.root.as_deref());
        let mut cursor = Self { root, path: Vec::new(), occupied: 0 };
        cursor.seek(key);
        cursor
    }

    /// Moves to the first write that is not before `key`, or to the vacant node that covers it.
    pub(in crate::tables) fn seek(&mut self, key: &[u8]) {
        self.path.clear();
        let mut next = self.root.map(|node| Step { node, next_slot: 0, end: None });
        while let Some(mut step) = next.take() {
            let slot = step.node.find(key);
            match &step.node.slots {
                Slots::Writes(_) => step.next_slot = slot.unwrap_or_else(|slot| slot),
                Slots::Nodes(nodes) => {
                    step.next_slot = child_slot(slot);
                    next = step.enter(nodes).ok();
                }
            }
            self.path.push(step);
        }
        self.occupied = self.path.len();
    }

    pub(in crate::tables) fn peek(&mut self) -> Place<'a> {
        while let Some(step) = self.path.last_mut() {
            match &step.node.slots {
                _ if step.next_slot == step.node.count => return Place::End(step.end),
                Slots::Writes(writes) => {
                    return Place::Write(writes[step.next_slot].as_ref().expect(SLOT_IS_USED));
                }
                Slots::Nodes(nodes) => match step.enter(nodes) {
                    Ok(below) => self.path.push(below),
                    Err(end) => return Place::Vacant(end),
                },
            }
        }
        Place::End(None)
    }

    /// Moves past the item that [`Cursor::peek`] returned. All rows before it must have been noted.
    pub(in crate::tables) fn advance(&mut self) {
        let Some(step) = self.path.last_mut() else { return };
        if step.next_slot < step.node.count {
            step.next_slot += 1;
            return;
        }
        let node = step.node;
        self.path.pop();
        if self.path.len() >= self.occupied {
            node.vacancy.0.store(true, Relaxed);
        }
        self.occupied = self.occupied.min(self.path.len());
    }

    /// Notes that there is a row at this position, in the tree or below it.
    pub(in crate::tables) fn note_row(&mut self) {
        self.occupied = self.path.len();
    }
}

impl<'a> Step<'a> {
    /// Enters the next child. If the child is vacant, returns the end of its interval as the error.
    fn enter(&mut self, nodes: &'a [Option<Child>; WIDTH]) -> Result<Self, &'a [u8]> {
        let node = &*child(nodes, self.next_slot).node;
        let following = nodes.get(self.next_slot + 1).and_then(Option::as_ref);
        let end = following.map(|following| &following.least[..]).or(self.end);
        if let Some(end) = end
            && node.vacancy.0.load(Relaxed)
        {
            return Err(end);
        }
        self.next_slot += 1;
        Ok(Self { node, next_slot: 0, end })
    }
}
