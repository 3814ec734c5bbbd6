//! [`Watchers`]: clients that watch the store and move from node to node. Each view is checked against these
//! guarantees:
//!
//! 1. Ordered: events come in the order of their revisions.
//! 2. Unique: no event comes twice.
//! 3. Atomic: all events of a revision come together.
//! 4. Reliable: no revision is missing, unless the store says that it was compacted.
//! 5. Resumable: a watcher that continues on another node misses nothing and gets the same events.
//! 6. Filtered: a watch on some keys gets all of their events and no others.
//! 7. The previous value is what the last event of the key left.
//! 8. An event is a creation if and only if the key did not exist.
//! 9. Progress is reported only after all events up to that revision.

use std::collections::{BTreeMap, BTreeSet};

use kernel::{Bytes, FatalError, ReadView};
use kv::{
    Event, Events, Item, KeyRange, WatchFilter,
    events::{compact_revision, events_since, is_removed, revision},
};

/// About how many changes each watcher reads at once.
const PAGE_CHANGES: [usize; 3] = [3, 200, 200];

/// The last watcher reads only one in this many views, so that revisions are compacted in the meantime.
const RARE_VIEW_INTERVAL: u64 = 32;

/// An event, with the key's previous item.
type SeenEvent = (Event, Option<Item>);

/// What all watchers have seen, and their positions.
#[derive(Clone, Debug)]
pub(super) struct Watchers {
    /// The events of each revision, as the first watcher has seen them.
    revisions: BTreeMap<u64, Vec<SeenEvent>>,
    /// The value of each key after the events so far.
    values: BTreeMap<Bytes, Option<Item>>,
    /// The next revision for each watcher.
    next_revisions: [u64; PAGE_CHANGES.len()],
    /// The latest revision of a compaction.
    compact_revision: u64,
    view_count: u64,
}

impl Default for Watchers {
    fn default() -> Self {
        let next_revisions = [2; PAGE_CHANGES.len()];
        Self {
            revisions: BTreeMap::new(),
            values: BTreeMap::new(),
            next_revisions,
            compact_revision: 0,
            view_count: 0,
        }
    }
}

impl Watchers {
    /// The latest revision that was seen, and the latest compaction.
    pub(super) fn latest_revisions(&self) -> (u64, u64) {
        (self.revisions.last_key_value().map_or(0, |(last, _)| *last), self.compact_revision)
    }

    /// Lets each watcher continue on one node.
    ///
    /// # Errors
    /// The violated guarantee.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        self.view_count += 1;
        let watcher_count = if self.view_count.is_multiple_of(RARE_VIEW_INTERVAL) {
            PAGE_CHANGES.len()
        } else {
            PAGE_CHANGES.len() - 1
        };
        for (watcher, changes_max) in PAGE_CHANGES.into_iter().enumerate().take(watcher_count) {
            match self.read_events(watcher, changes_max, view) {
                Ok(result) => result?,
                // An unreadable table is not a violation: a real node would stop and send nothing.
                Err(_) => return Ok(()),
            }
        }
        // All watchers have passed the revisions before this one.
        let oldest_needed = self.next_revisions.into_iter().min().unwrap_or(0);
        self.revisions = self.revisions.split_off(&oldest_needed.saturating_sub(1));
        Ok(())
    }

    fn read_events(
        &mut self,
        watcher: usize,
        changes_max: usize,
        view: &ReadView,
    ) -> Result<Result<(), String>, FatalError> {
        let current_revision = revision(view)?;
        while self.next_revisions[watcher] <= current_revision {
            let next = self.next_revisions[watcher];
            if is_removed(view, next)? {
                self.next_revisions[watcher] =
                    compact_revision(view)?.unwrap_or(next).max(next + 1);
                continue;
            }
            let page = events_since(view, next, changes_max)?;
            if let Err(violation) = check_page(next, current_revision, &page) {
                let revisions: Vec<u64> =
                    page.events.iter().map(|event| event.item.mod_revision).collect();
                return Ok(Err(format!(
                    "{violation}, from {next} to {}: {revisions:?}",
                    page.next_revision
                )));
            }
            if let Err(violation) = self.compare_revisions(page.events, view)? {
                return Ok(Err(violation));
            }
            // If a read has failed, the watcher gets the same page from another node.
            self.next_revisions[watcher] = page.next_revision;
        }
        Ok(Ok(()))
    }

    /// Stores the events of each new revision, and compares the events of known revisions with the stored events.
    fn compare_revisions(
        &mut self,
        new_events: Vec<Event>,
        view: &ReadView,
    ) -> Result<Result<(), String>, FatalError> {
        let mut revisions: BTreeMap<u64, Vec<SeenEvent>> = BTreeMap::new();
        for event in new_events {
            let previous = event.previous(view)?;
            revisions.entry(event.item.mod_revision).or_default().push((event, previous));
        }
        let compacted_at = compact_revision(view)?.unwrap_or(0);
        self.compact_revision = self.compact_revision.max(compacted_at);
        for (revision, events) in revisions {
            let is_first = self.revisions.last_key_value().is_none_or(|(last, _)| *last < revision);
            let result = match self.revisions.get(&revision) {
                // The first watcher's node may have compacted more than this node, so previous values are compared only
                // for uncompacted revisions.
                Some(first_events) => {
                    check_same(first_events, &events, revision > self.compact_revision)
                }
                None if is_first => self.record_revision(revision, events, revision > compacted_at),
                // The first watcher skipped this revision, because its node had compacted it.
                None => Ok(()),
            };
            if result.is_err() {
                return Ok(result);
            }
        }
        Ok(Ok(()))
    }

    fn record_revision(
        &mut self,
        revision: u64,
        events: Vec<SeenEvent>,
        has_previous: bool,
    ) -> Result<(), String> {
        let is_next = self.revisions.last_key_value().is_none_or(|(last, _)| last + 1 == revision);
        if !is_next {
            // After a gap the previous values are unknown.
            self.values.clear();
        }
        for (event, previous) in &events {
            let key = &event.item.key;
            if let Some(value) = self.values.get(key) {
                if event.is_creation() != (value.is_none() && !event.is_deletion) {
                    return Err(format!(
                        "{event:?} is wrong about being a creation after {value:?}"
                    ));
                }
                if has_previous && previous != value {
                    return Err(format!(
                        "the item before {event:?} was {value:?}, not {previous:?}"
                    ));
                }
            }
            let item = (!event.is_deletion).then(|| event.item.clone());
            self.values.insert(key.clone(), item);
        }
        self.revisions.insert(revision, events);
        Ok(())
    }
}

/// Checks guarantees 1 to 4, 6 and 9 for one page.
fn check_page(next: u64, current_revision: u64, page: &Events) -> Result<(), &'static str> {
    let revisions: Vec<u64> = page.events.iter().map(|event| event.item.mod_revision).collect();
    if !revisions.is_sorted() {
        return Err("events are out of order");
    }
    let keys: BTreeSet<(u64, &Bytes)> =
        page.events.iter().map(|event| (event.item.mod_revision, &event.item.key)).collect();
    if keys.len() != page.events.len() {
        return Err("an event is repeated");
    }
    let distinct_revisions: BTreeSet<u64> = revisions.into_iter().collect();
    if page.next_revision > current_revision + 1
        || !distinct_revisions.into_iter().eq(next..page.next_revision)
    {
        return Err("a revision is missing, split or reported too early");
    }
    let filter =
        WatchFilter { keys: KeyRange::with_prefix("side".into()), puts: true, deletions: true };
    let is_filtered_correctly =
        |event: &Event| filter.includes(event) == event.item.key.starts_with(b"side");
    if page.events.iter().all(is_filtered_correctly) {
        Ok(())
    } else {
        Err("a filter passes the wrong events")
    }
}

/// Checks guarantee 5. The previous values may have been compacted in the meantime.
fn check_same(first: &[SeenEvent], later: &[SeenEvent], has_previous: bool) -> Result<(), String> {
    let is_same = first.len() == later.len()
        && first.iter().zip(later).all(|((event, previous), (event_now, previous_now))| {
            event == event_now
                && (!has_previous || previous_now.is_none() || previous == previous_now)
        });
    if is_same { Ok(()) } else { Err(format!("{later:?} was read earlier as {first:?}")) }
}
