//! A removal without a context first reads a quorum.
//!
//! Such a removal deletes what its coordinator stores, and the coordinator may have missed acknowledged writes. So the
//! coordinator first fetches the key from W nodes, and from a majority of the replicas if that many respond.

use kernel::{Effects, Instant};

use super::{
    Dynamo,
    coordinate::PendingChange,
    operation::{Purpose, Requester},
};
use crate::{
    message::{Message, OperationId},
    object::Object,
    request::Response,
    value::Change,
};

impl PendingChange {
    /// True if the change removes something, and its client has not said which updates it has seen.
    pub(super) fn is_blind_removal(&self) -> bool {
        self.seen.is_none() && removes(&self.change)
    }
}

fn removes(change: &Change) -> bool {
    match change {
        Change::Delete | Change::Remove(_) => true,
        Change::Fields(fields) => fields.iter().any(|(_, change)| removes(change)),
        Change::Write(_) | Change::Add(_) | Change::Insert(_) => false,
    }
}

impl Dynamo {
    /// Begins the read before a removal.
    pub(super) fn read_for_removal(
        &mut self,
        now: Instant,
        change: PendingChange,
        effects: &mut Effects<Message>,
    ) {
        let waiting = self.next_operation();
        let key = change.key.clone();
        let quorum = change.quorum;
        self.changes.insert(waiting, change);
        let id = self.start_operation(now, Requester::Removal(waiting), Purpose::Read, key, quorum);
        self.ask_next_nodes(now, id, effects);
    }

    /// Applies the removal once this node has merged the versions from the quorum. Without a quorum, nothing is
    /// removed.
    pub(super) fn continue_removal(
        &mut self,
        now: Instant,
        id: OperationId,
        read: Response,
        object: Option<Object>,
        effects: &mut Effects<Message>,
    ) {
        let Some(change) = self.changes.remove(&id) else { return };
        if !matches!(read, Response::Done { .. }) {
            self.respond(now, change.requester, read, None, effects);
            return;
        }
        self.join_objects(
            object.map(|object| (change.key.clone(), object)).into_iter().collect(),
            effects,
        );
        self.make_change(now, change, effects);
    }
}
