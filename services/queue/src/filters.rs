//! [`TakeFilter`]: the tasks that a consumer wants, and [`FilterIndex`], which finds filters by queue and type.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;

/// The tasks that a consumer wants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TakeFilter {
    /// The queues to take from.
    pub queues: Vec<Bytes>,
    /// The task types to take; empty for all.
    pub kinds: Vec<Bytes>,
}

impl TakeFilter {
    /// True if a task can match both filters.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let share = |own: &[Bytes], others: &[Bytes]| own.iter().any(|name| others.contains(name));
        let is_any_type = self.kinds.is_empty() || other.kinds.is_empty();
        share(&self.queues, &other.queues) && (is_any_type || share(&self.kinds, &other.kinds))
    }

    /// All combinations of the filter's queues and task types. The type is `None` if the filter accepts any type.
    fn sources(&self) -> impl Iterator<Item = (&Bytes, Option<Bytes>)> {
        self.queues.iter().flat_map(|queue| {
            let any_type = self.kinds.is_empty().then_some(None);
            self.kinds.iter().cloned().map(Some).chain(any_type).map(move |kind| (queue, kind))
        })
    }
}

/// Filters by queue, and then by type.
#[derive(Debug, Default)]
pub(super) struct FilterIndex(BTreeMap<Bytes, BTreeMap<Option<Bytes>, BTreeSet<Arc<TakeFilter>>>>);

impl FilterIndex {
    pub(super) fn insert(&mut self, filter: &Arc<TakeFilter>) {
        for (queue, kind) in filter.sources() {
            let by_type = self.0.entry(queue.clone()).or_default();
            by_type.entry(kind).or_default().insert(Arc::clone(filter));
        }
    }

    pub(super) fn remove(&mut self, filter: &Arc<TakeFilter>) {
        for (queue, kind) in filter.sources() {
            let Some(by_type) = self.0.get_mut(queue) else {
                continue;
            };
            if let Some(filters) = by_type.get_mut(&kind)
                && filters.remove(filter)
                && filters.is_empty()
            {
                by_type.remove(&kind);
            }
            if by_type.is_empty() {
                self.0.remove(queue);
            }
        }
    }

    /// The filters that name this queue, possibly with duplicates.
    pub(super) fn of_queue(&self, queue: &Bytes) -> impl Iterator<Item = &Arc<TakeFilter>> {
        self.0.get(queue).into_iter().flat_map(BTreeMap::values).flatten()
    }

    /// The filters that name this queue and this type, or no type if it is `None`.
    pub(super) fn of_type(
        &self,
        queue: &Bytes,
        kind: Option<&Bytes>,
    ) -> impl Iterator<Item = &Arc<TakeFilter>> {
        self.0.get(queue).and_then(|by_type| by_type.get(&kind.cloned())).into_iter().flatten()
    }

    /// The other filters that overlap with `filter`, possibly with duplicates.
    pub(super) fn rivals<'a>(
        &'a self,
        filter: &'a Arc<TakeFilter>,
    ) -> impl Iterator<Item = &'a Arc<TakeFilter>> {
        let same_queue = filter.queues.iter().flat_map(|queue| self.of_queue(queue));
        same_queue.filter(move |other| *other != filter && other.overlaps(filter))
    }
}
