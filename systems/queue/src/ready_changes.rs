//! [`ReadyChanges`]: tells where the ready tasks may have changed, so that a node checks only the waiting consumers
//! whom an entry concerns.

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, ReadView, tables::WriteCursor};

use crate::store::{
    queues::{self, QUEUES},
    ready::{self, TYPED},
};

/// Where the result of [`Query::Ready`](crate::Query::Ready) may have changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadyChange {
    /// In this queue, for a query without types.
    Queue(Bytes),
    /// In this queue, for a query with this type.
    Type(Bytes, Bytes),
    /// In this queue, for every query: a pause has ended.
    Resumed(Bytes),
}

/// A cursor over the changes to the ready tasks.
#[derive(Debug)]
pub struct ReadyChanges {
    queues: WriteCursor,
    types: WriteCursor,
    /// The queues whose pauses were noted.
    paused: BTreeSet<Bytes>,
}

impl Default for ReadyChanges {
    fn default() -> Self {
        let queues = WriteCursor::new(QUEUES);
        let types = WriteCursor::new(TYPED);
        Self { queues, types, paused: BTreeSet::new() }
    }
}

impl ReadyChanges {
    /// Moves to a later view, and returns the changes since the last one; `None` if anything may have changed.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn advance(&mut self, view: &ReadView) -> Result<Option<Vec<ReadyChange>>, FatalError> {
        let (Some(names), Some(rows)) = (self.queues.advance(view), self.types.advance(view))
        else {
            self.paused.clear();
            return Ok(None);
        };
        let mut changes = Vec::new();
        for name in names {
            if self.paused.contains(&name) && !has_pause(view, &name)? {
                self.paused.remove(&name);
                changes.push(ReadyChange::Resumed(name));
            } else {
                changes.push(ReadyChange::Queue(name));
            }
        }
        for row in rows {
            let (queue, kind) = ready::decode_queue_and_type(&row)?;
            changes.push(ReadyChange::Type(queue, kind));
        }
        Ok(Some(changes))
    }

    /// Records which of these queues are paused in the current view. A query with types needs this, because the end of
    /// a pause does not change any per-type row.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn note_pauses(&mut self, view: &ReadView, names: &[Bytes]) -> Result<(), FatalError> {
        for name in names {
            if has_pause(view, name)? {
                self.paused.insert(name.clone());
            }
        }
        Ok(())
    }
}

fn has_pause(view: &ReadView, name: &[u8]) -> Result<bool, FatalError> {
    Ok(queues::load(view, name)?.paused_until.is_some())
}
