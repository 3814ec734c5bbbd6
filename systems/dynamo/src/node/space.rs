//! A node whose disk is nearly full counts as full, except for deletions of whole keys. Deletions must reach the node,
//! or its disk would stay full.

use alloc::vec::Vec;

use kernel::{DiskSpace, Effects, Instant, NodeId};

use super::{Dynamo, coordinate::PendingChange};
use crate::{
    key::Key,
    message::{Message, OperationId},
    object::Object,
    value::Change,
};

impl Dynamo {
    pub(super) fn set_space(&mut self, level: DiskSpace, effects: &mut Effects<Message>) {
        self.space = level;
        self.log.set_short_of_space(level >= DiskSpace::Tight, effects);
    }

    /// True if this node stores no new values.
    pub(super) fn refuses_growth(&self) -> bool {
        self.is_disk_full || self.space >= DiskSpace::Low
    }

    /// True if this node has space to make a change.
    pub(super) fn has_space_for(&self, change: &PendingChange) -> bool {
        if change.change == Change::Delete { !self.is_disk_full } else { !self.refuses_growth() }
    }

    /// True if a node may accept a tombstone. A node without disk space even for a tombstone declines it.
    pub(super) fn can_delete(&self, now: Instant, node: NodeId) -> bool {
        if node == self.me.node {
            !self.is_disk_full
        } else {
            !self.members.is_suspected(now, node)
        }
    }

    /// True if some of these objects are values, and there is only space for tombstones.
    pub(super) fn lacks_space_for(&self, objects: &[(Key, Object)]) -> bool {
        !self.is_disk_full
            && self.space >= DiskSpace::Low
            && objects.iter().any(|(_, object)| !object.is_tombstone())
    }

    /// Stores the tombstones among the objects, and declines the rest.
    pub(super) fn store_tombstones(
        &mut self,
        from: NodeId,
        id: OperationId,
        mut objects: Vec<(Key, Object)>,
        effects: &mut Effects<Message>,
    ) {
        objects.retain(|(_, object)| object.is_tombstone());
        self.join_objects(objects, effects);
        self.decline(from, id, effects);
    }
}
