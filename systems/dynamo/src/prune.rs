//! Pruning: removes metadata that a live key no longer needs.
//!
//! An object keeps version vector entries, running totals and deletion times even when nothing in its value refers to
//! them, because they keep deleted data deleted. These remnants are tombstones within an object, and are removed like
//! tombstones: after all members have confirmed that they store the same remnants (`node/purge.rs`).
//!
//! Only the oldest remnants are chosen, and their count is a power of two. The choice then stays the same during a
//! review, even while clients keep changing the key.

use alloc::{collections::BTreeSet, vec::Vec};

use kernel::{Wire, Writer, tables::pair_hash};

use crate::{
    key::Key,
    object::Object,
    value::Path,
    version_vector::{Actor, Dot},
};

/// How many of the latest remnants are kept. They cover the replicas that take turns writing the key, and the highest
/// number in the version vector, from which the next update continues.
const KEPT: usize = 4;

/// Fewer remnants than this are not worth a review.
pub const REMNANTS_MAX: usize = 2 * KEPT;

/// A part of an object to which nothing in its value refers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Remnant {
    /// A fully deleted running total, identified by its counter and its first update.
    Total(Path, Dot),
    /// The deletion of a field in a bucket in which the last write wins.
    Deletion(Path, Actor),
    /// An entry of the version vector. All updates of its actor are replaced or deleted.
    Actor(Actor),
}

impl Object {
    /// The hash of the remnants that [`Object::prune`] would remove; `None` if it would remove nothing.
    pub(crate) fn prunable_hash(&self, key: &Key) -> Option<u128> {
        let remnants = self.prunable();
        if remnants.is_empty() {
            return None;
        }
        let mut writer = Writer::default();
        for (counter, remnant) in remnants {
            writer.put_u64(counter);
            remnant.encode(&mut writer);
        }
        // The `prune` prefix keeps this hash distinct from the hash of a whole object.
        Some(pair_hash(&[b"prune", &key.to_bytes()[..]].concat(), writer.as_slice()))
    }

    /// Removes the oldest remnants. This is safe only if no node and no message still holds data that the remnants keep
    /// deleted.
    pub(crate) fn prune(&mut self) {
        let mut in_use = BTreeSet::new();
        self.value.add_actors_to(&mut in_use);
        for (_, remnant) in self.prunable() {
            match remnant {
                Remnant::Total(path, first) => self.totals.remove(&path, first),
                Remnant::Deletion(path, _) => self.deletions.remove(&path),
                Remnant::Actor(actor) => {
                    assert!(
                        !in_use.contains(&actor),
                        "the version vector keeps the actors of the value"
                    );
                    self.included.remove(actor);
                }
            }
        }
    }

    /// The oldest remnants, each with the number of its update. A tombstone has none, because it is removed as a whole.
    fn prunable(&self) -> Vec<(u64, Remnant)> {
        let has_only_vector = self.totals.is_empty() && self.deletions.is_empty();
        if self.is_tombstone() || (has_only_vector && self.included.len() < REMNANTS_MAX) {
            return Vec::new();
        }
        let mut remnants = Vec::new();
        let mut in_use = BTreeSet::new();
        self.value.add_actors_to(&mut in_use);
        for (path, first, counter) in self.totals.deleted() {
            remnants.push((counter, Remnant::Total(path.clone(), first)));
        }
        for (path, dot) in self.deletions.unused(&self.value) {
            remnants.push((dot.counter, Remnant::Deletion(path.clone(), dot.actor)));
        }
        for dot in self.included.last_updates().filter(|dot| !in_use.contains(&dot.actor)) {
            remnants.push((dot.counter, Remnant::Actor(dot.actor)));
        }
        if remnants.len() < REMNANTS_MAX {
            return Vec::new();
        }
        remnants.sort_unstable();
        remnants.truncate(1 << (remnants.len() - KEPT).ilog2());
        remnants
    }
}

impl Remnant {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Total(path, first) => {
                writer.put_u8(1);
                path.encode(writer);
                first.encode(writer);
            }
            Self::Deletion(path, actor) => {
                writer.put_u8(2);
                path.encode(writer);
                actor.encode(writer);
            }
            Self::Actor(actor) => {
                writer.put_u8(3);
                actor.encode(writer);
            }
        }
    }
}
