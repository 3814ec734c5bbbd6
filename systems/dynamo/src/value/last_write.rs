//! The rule of buckets in which the last write wins. A deletion counts as a write there.
//!
//! In other buckets, a deletion removes what it has seen and leaves nothing behind. Here a deletion must also win over
//! an earlier write that it has not seen, so the object stores the time of the deletion.

use alloc::collections::BTreeMap;

use kernel::{DecodeError, Reader, Wire, Writer};

use super::{Path, Value};
use crate::version_vector::{Actor, Dot};

/// Orders updates by their time. The actor breaks ties within a millisecond.
const fn time(dot: Dot) -> (u64, Actor) {
    (dot.counter, dot.actor)
}

fn later(one: Dot, other: Option<Dot>) -> Dot {
    other.filter(|other| time(*other) > time(one)).unwrap_or(one)
}

/// The last deletion of the key, and of each field that is or may contain a register.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Deletions(BTreeMap<Path, Dot>);

impl Deletions {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records a deletion, unless there is a later one.
    pub(super) fn add(&mut self, path: &Path, dot: Dot) {
        self.0.insert(path.clone(), later(dot, self.0.get(path).copied()));
    }

    /// Adds the deletions of another replica.
    pub(crate) fn join(&mut self, other: &Self) {
        other.0.iter().for_each(|(path, dot)| self.add(path, *dot));
    }

    /// Keeps only the last write of each register, or none if a deletion is later. Returns how many were discarded.
    pub(crate) fn keep_last_write(&self, value: &mut Value) -> u64 {
        self.keep_last_write_at(value, &mut Path::default(), None)
    }

    /// `outer` is the last deletion of a map that encloses the value.
    fn keep_last_write_at(&self, value: &mut Value, path: &mut Path, outer: Option<Dot>) -> u64 {
        let deletion = self.0.get(path).map(|own| later(*own, outer)).or(outer);
        match value {
            Value::Register(siblings) => {
                let count = siblings.len();
                let last = siblings.keys().copied().chain(deletion).max_by_key(|dot| time(*dot));
                siblings.retain(|dot, _| Some(*dot) == last);
                (count - siblings.len()) as u64
            }
            Value::Map(fields) => {
                let mut discarded = 0;
                fields.retain(|field, value| {
                    path.0.push(field.clone());
                    discarded += self.keep_last_write_at(value, path, deletion);
                    path.0.pop();
                    !value.is_empty()
                });
                discarded
            }
            Value::Counter(_) | Value::Set(_) => 0,
        }
    }

    /// The deletions that hide no write in `value`.
    pub(crate) fn unused<'a>(&'a self, value: &'a Value) -> impl Iterator<Item = (&'a Path, Dot)> {
        let all = self.0.iter().map(|(path, dot)| (path, *dot));
        all.filter(|(path, dot)| {
            !value.field(path).is_some_and(|field| has_write_before(field, *dot))
        })
    }

    /// Removes a deletion that no node needs.
    pub(crate) fn remove(&mut self, path: &Path) {
        self.0.remove(path);
    }
}

fn has_write_before(value: &Value, deletion: Dot) -> bool {
    match value {
        Value::Register(siblings) => siblings.keys().any(|dot| time(*dot) < time(deletion)),
        Value::Map(fields) => fields.values().any(|value| has_write_before(value, deletion)),
        Value::Counter(_) | Value::Set(_) => false,
    }
}

impl Wire for Deletions {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.0.len());
        for (path, dot) in &self.0 {
            path.encode(writer);
            dot.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let all =
            (0..reader.take_u32()?).map(|_| Ok((Path::decode(reader)?, Dot::decode(reader)?)));
        all.collect::<Result<_, DecodeError>>().map(Self)
    }
}
