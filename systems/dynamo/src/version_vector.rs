//! [`VersionVector`]: which updates of a key a version includes.
//!
//! Every update has a [`Dot`]: an actor, and the actor's number for the update. A version vector stores the latest
//! number of each actor. It includes that update and all earlier updates of the same actor, because an actor always
//! sends the result of all its updates together.
//!
//! The numbers come from a hybrid logical clock (Kulkarni and others 2014): the time of day in milliseconds, but always
//! greater than the number of every update on the replica. So of two concurrent updates, the higher number marks the
//! later update, as far as clocks can tell. Only last-write-wins buckets depend on this.
//!
//! An actor is a row, not a node. If a node loses a row and receives the key again, it must not continue the old
//! numbers: other nodes may store updates from the lost row, and would mistake the new updates for the old. So a row
//! that a node creates, or continues after a restart, is a new actor. `prune.rs` removes the actors that are no longer
//! needed.

use alloc::collections::BTreeMap;

use kernel::{DecodeError, NodeId, Reader, Wire, Writer};

/// A row on one node, from its first update there until the node restarts or removes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Actor {
    /// The node that has the row.
    pub node: NodeId,
    /// The incarnation of the node and a number within it. Never used for two rows.
    pub row: RowNumber,
}

/// The number of a row on its node: the incarnation in the high bits, then a count within it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RowNumber(pub u64);

impl RowNumber {
    /// True if both numbers were assigned in the same incarnation. Each block of 2^32 numbers counts as a separate
    /// incarnation.
    #[must_use]
    pub const fn is_of_same_incarnation(self, other: Self) -> bool {
        self.0 >> 32 == other.0 >> 32
    }
}

/// One update of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dot {
    /// The row in which the update was made.
    pub actor: Actor,
    /// The number of the update. It rises with each update of the row.
    pub counter: u64,
}

/// A clock reading above this limit is wrong, and must not exhaust the update numbers.
const CLOCK_MS_MAX: u64 = 1 << 48;

/// More updates than one key can get in a millisecond.
const UPDATES_PER_MS_MAX: u64 = 1000;

/// The updates that a version includes: for each actor, all updates up to a number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VersionVector(BTreeMap<Actor, u64>);

impl VersionVector {
    /// True if every number is low enough that a real clock could have produced it. A client could otherwise exhaust
    /// the numbers with a forged context. The limit rises faster than a key can be written, so that a write with a
    /// number just below the limit does not make all later contexts of its key invalid.
    #[must_use]
    pub fn is_plausible(&self, now_ms: u64) -> bool {
        let limit = 2 * CLOCK_MS_MAX + UPDATES_PER_MS_MAX * now_ms.min(CLOCK_MS_MAX);
        self.0.values().all(|counter| *counter <= limit)
    }

    /// True if it includes no update.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of actors.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// True if it includes this update.
    #[must_use]
    pub fn contains(&self, dot: Dot) -> bool {
        self.0.get(&dot.actor).is_some_and(|last| *last >= dot.counter)
    }

    /// True if it includes all updates of `other`.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        other.0.iter().all(|(actor, counter)| self.0.get(actor).is_some_and(|last| last >= counter))
    }

    /// Adds the next update of an actor, and returns it. `now_ms` is the time of day in milliseconds since 1970.
    pub fn add_next(&mut self, actor: Actor, now_ms: u64) -> Dot {
        let last = self.0.values().max().copied().unwrap_or_default();
        let counter = (last + 1).max(now_ms.min(CLOCK_MS_MAX));
        let before = self.0.insert(actor, counter);
        assert!(before < Some(counter), "an actor never uses a number twice");
        Dot { actor, counter }
    }

    /// Adds all updates of `other`.
    pub fn join(&mut self, other: &Self) {
        for (actor, counter) in &other.0 {
            let last = self.0.entry(*actor).or_default();
            *last = (*last).max(*counter);
        }
        assert!(self.includes(other), "a join includes all updates of the other version");
    }

    /// The last update of each actor.
    pub(crate) fn last_updates(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().map(|(actor, counter)| Dot { actor: *actor, counter: *counter })
    }

    /// True if it includes an update of this actor.
    pub(crate) fn has_actor(&self, actor: Actor) -> bool {
        self.0.contains_key(&actor)
    }

    /// Removes the updates of an actor.
    pub(crate) fn remove(&mut self, actor: Actor) {
        self.0.remove(&actor);
    }

    /// Keeps only the updates of some actors.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(Actor) -> bool) {
        self.0.retain(|actor, _| is_kept(*actor));
    }

    /// Decodes what follows the number of actors.
    pub(crate) fn decode_entries(reader: &mut Reader, count: u32) -> Result<Self, DecodeError> {
        let last = (0..count).map(|_| Dot::decode(reader).map(|dot| (dot.actor, dot.counter)));
        last.collect::<Result<_, _>>().map(Self)
    }
}

impl Wire for Actor {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        writer.put_u64(self.row.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { node: NodeId::decode(reader)?, row: RowNumber(reader.take_u64()?) })
    }
}

impl Wire for Dot {
    fn encode(&self, writer: &mut Writer) {
        self.actor.encode(writer);
        writer.put_u64(self.counter);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { actor: Actor::decode(reader)?, counter: reader.take_u64()? })
    }
}

impl Wire for VersionVector {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.0.len());
        self.last_updates().for_each(|dot| dot.encode(writer));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let count = reader.take_u32()?;
        Self::decode_entries(reader, count)
    }
}

#[cfg(test)]
mod tests {
    use kernel::NodeId;

    use super::{Actor, Dot, RowNumber, VersionVector};

    #[test]
    fn the_highest_number_that_is_accepted_does_not_block_later_writes() {
        let actor = Actor { node: NodeId(1), row: RowNumber(1) };
        let now_ms = 1_800_000_000_000;
        let vector = |counter| VersionVector([(actor, counter)].into());
        let highest = (0..64).rev().fold(0, |found, bit| {
            found | u64::from(vector(found | 1 << bit).is_plausible(now_ms)) << bit
        });
        let mut written = vector(highest);
        written.add_next(actor, now_ms);
        assert!(written.is_plausible(now_ms + 1));
    }

    #[test]
    fn neither_of_two_concurrent_vectors_includes_the_other() {
        let [a, b] = [1, 2].map(|node| Actor { node: NodeId(node), row: RowNumber(1) });
        let mut base = VersionVector::default();
        assert_eq!(base.add_next(a, 0), Dot { actor: a, counter: 1 });
        let mut left = base.clone();
        let mut right = base.clone();
        let of_a = left.add_next(a, 0);
        let of_b = right.add_next(b, 0);
        assert!(left.includes(&base) && right.includes(&base));
        assert!(!left.includes(&right) && !right.includes(&left));
        left.join(&right);
        assert!(left.includes(&right) && left.contains(of_a) && left.contains(of_b));
        assert!(!base.contains(of_a));
    }

    #[test]
    fn a_later_update_has_a_higher_number_even_if_its_clock_is_late() {
        let [a, b] = [1, 2].map(|node| Actor { node: NodeId(node), row: RowNumber(1) });
        let mut updates = VersionVector::default();
        assert_eq!(updates.add_next(a, 1_000).counter, 1_000);
        assert_eq!(updates.add_next(b, 400).counter, 1_001);
        assert_eq!(updates.add_next(b, 2_000).counter, 2_000);
        let wrong = updates.add_next(a, u64::MAX);
        assert!(updates.add_next(b, 0).counter > wrong.counter);
    }
}
