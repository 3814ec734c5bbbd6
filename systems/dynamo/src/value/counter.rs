//! The additions of a counter, and the running totals that keep it small.
//!
//! The first additions are stored separately, and a deletion removes the additions that it has seen, like the elements
//! of a set. After that, each actor adds to its own running total. A deletion cannot remove part of a total, so it
//! records the reading of the total that it has seen. The counter's value is then the difference:
//!
//! ```text
//!   one replica adds 1      added 21, deleted  0  ─┐
//!   another one deletes     added 20, deleted 20  ─┴─▶  added 21, deleted 20: the value is 1
//! ```
//! Replicas join a total by taking the later of both readings, so two deletions do not subtract twice.

use alloc::{collections::BTreeMap, vec::Vec};

use kernel::{DecodeError, Reader, Wire, Writer, tables::pair_hash};

use super::{Path, Value};
use crate::{context::Context, version_vector::Dot};

/// How many additions are stored separately. Most items in a cart never get more, so deleting them leaves nothing
/// behind.
const SEPARATE_ADDITIONS_MAX: usize = 16;

/// The value of the counter.
pub(super) fn sum(additions: &BTreeMap<Dot, i64>) -> i64 {
    additions.values().fold(0, |sum, number| sum.saturating_add(*number))
}

/// Adds a number in the update `dot` as formats before 10 do: they merge the additions of an actor into one. A deletion
/// that has seen only some of the merged additions removes none of them.
pub(super) fn add_merging(additions: &mut BTreeMap<Dot, i64>, dot: Dot, number: i64) {
    let own = additions.keys().filter(|other| other.actor == dot.actor).copied();
    let own: Vec<Dot> = own.collect();
    let mut total = number;
    if own.len() >= SEPARATE_ADDITIONS_MAX {
        for dot in own {
            total = total.saturating_add(additions.remove(&dot).unwrap_or_default());
        }
    }
    let here = additions.entry(dot).or_default();
    *here = here.saturating_add(total);
}

/// A running total after one of its updates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reading {
    /// The number of the update.
    counter: u64,
    /// The sum of all additions up to that update.
    sum: i128,
}

/// The additions of one actor to one counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Total {
    added: Reading,
    deleted: Reading,
}

impl Total {
    /// The dot of the total's last update. `first` is the dot of its first update.
    const fn last(&self, first: Dot) -> Dot {
        Dot { actor: first.actor, counter: self.added.counter }
    }

    /// The sum of the additions that are not deleted, if there are any.
    fn rest(&self) -> Option<i64> {
        let rest = self.added.sum.saturating_sub(self.deleted.sum);
        let rest = i64::try_from(rest).unwrap_or(if rest < 0 { i64::MIN } else { i64::MAX });
        (self.added.counter > self.deleted.counter).then_some(rest)
    }
}

/// The running totals of all counters in an object: by the path of the counter, then by the first update.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals(BTreeMap<Path, BTreeMap<Dot, Total>>);

impl Totals {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn iter(&self) -> impl Iterator<Item = (&Path, Dot, &Total)> {
        let paths = self.0.iter();
        paths.flat_map(|(path, totals)| {
            totals.iter().map(move |(first, total)| (path, *first, total))
        })
    }

    /// Adds a number to the counter at `path`, whose separate additions are `additions`.
    pub(super) fn add(
        &mut self,
        path: &Path,
        additions: &mut BTreeMap<Dot, i64>,
        dot: Dot,
        number: i64,
    ) {
        let mut firsts = self.0.get(path).into_iter().flat_map(BTreeMap::keys);
        let own = firsts.rfind(|first| first.actor == dot.actor).copied();
        let has_room = own.is_none() && additions.len() < SEPARATE_ADDITIONS_MAX;
        // A change may name a field twice, but an update must appear only once in a counter.
        if has_room || additions.contains_key(&dot) {
            let here = additions.entry(dot).or_default();
            *here = here.saturating_add(number);
            return;
        }
        let total = self.0.entry(path.clone()).or_default().entry(own.unwrap_or(dot)).or_default();
        let sum = total.added.sum.saturating_add(number.into());
        total.added = Reading { counter: dot.counter, sum };
    }

    /// Deletes what a client has seen of the counters at `path` and below it.
    pub(super) fn delete(&mut self, path: &Path, seen: &Context) {
        let below =
            self.0.range_mut(path.clone()..).take_while(|(other, _)| other.starts_with(path));
        for (path, totals) in below {
            for (first, total) in totals {
                let reading = if seen.updates.contains(total.last(*first)) {
                    Some(total.added)
                } else {
                    let earlier = seen.totals.get(&id(path, *first)).copied();
                    earlier.filter(|dot| dot.counter < total.added.counter)
                };
                assert!(reading <= Some(total.added), "a deletion reads no further than its total");
                total.deleted = total.deleted.max(reading.unwrap_or_default());
            }
        }
    }

    /// Adds the totals of another replica.
    pub(crate) fn join(&mut self, other: &Self) {
        for (path, totals) in &other.0 {
            let own = self.0.entry(path.clone()).or_default();
            for (first, total) in totals {
                let own = own.entry(*first).or_default();
                own.added = own.added.max(total.added);
                own.deleted = own.deleted.max(total.deleted);
            }
        }
    }

    /// Inserts the undeleted remainder of each total into its counter as one addition, so that readers need only the
    /// value.
    pub(crate) fn insert_into(&self, value: &mut Value) {
        for (path, first, total) in self.iter() {
            if let Some(rest) = total.rest()
                && let Some(Value::Counter(additions)) = value.field_or_empty(path)
            {
                additions.insert(total.last(first), rest);
            }
        }
    }

    /// Undoes [`Totals::insert_into`]. Counters may be empty afterwards.
    pub(crate) fn remove_from(&self, value: &mut Value) {
        for (path, first, total) in self.iter().filter(|(.., total)| total.rest().is_some()) {
            if let Some(Value::Counter(additions)) = value.field_or_empty(path) {
                additions.remove(&total.last(first));
            }
        }
    }

    /// The totals that are part of the value, for a context.
    pub(crate) fn readings(&self) -> BTreeMap<u64, Reading> {
        let shown = self.iter().filter(|(.., total)| total.rest().is_some());
        shown.map(|(path, first, total)| (id(path, first), total.added)).collect()
    }

    /// The fully deleted totals, each with its first update and the number of its last update.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = (&Path, Dot, u64)> {
        let deleted = self.iter().filter(|(.., total)| total.rest().is_none());
        deleted.map(|(path, first, total)| (path, first, total.added.counter))
    }

    /// Removes a total that no node needs.
    pub(crate) fn remove(&mut self, path: &Path, first: Dot) {
        let Some(totals) = self.0.get_mut(path) else { return };
        totals.remove(&first);
        if totals.is_empty() {
            self.0.remove(path);
        }
    }
}

/// The id of a total in a context: a hash, because the names of fields can be long.
fn id(path: &Path, first: Dot) -> u64 {
    let hash = pair_hash(&path.to_bytes(), &first.to_bytes());
    u64::try_from(hash >> 64).expect("half of 128 bits")
}

impl Wire for Reading {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.counter);
        writer.put_u128(self.sum.cast_unsigned());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { counter: reader.take_u64()?, sum: reader.take_u128()?.cast_signed() })
    }
}

impl Wire for Totals {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.iter().count());
        for (path, first, total) in self.iter() {
            path.encode(writer);
            first.encode(writer);
            total.added.encode(writer);
            total.deleted.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut totals = Self::default();
        for _ in 0..reader.take_u32()? {
            let path = Path::decode(reader)?;
            let first = Dot::decode(reader)?;
            let total =
                Total { added: Reading::decode(reader)?, deleted: Reading::decode(reader)? };
            totals.0.entry(path).or_default().insert(first, total);
        }
        Ok(totals)
    }
}
