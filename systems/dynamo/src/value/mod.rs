//! [`Value`]: what a key contains, as a CRDT. Two replicas that have the same updates have equal values, whatever the
//! order in which the updates came.
//!
//! All kinds work alike. Each piece of a value has the [`Dot`] of the update that wrote it. A replica that has a piece
//! and one that does not can tell why: if the second one includes the dot, it has removed the piece; otherwise it has
//! not received it yet. So a deletion leaves nothing behind except the version vector. There are two exceptions: a
//! counter with many additions (`counter.rs`), and buckets in which the last write wins (`last_write.rs`).
//!
//! ```text
//!   Register   dot ─▶ bytes       a write replaces what its client has seen; concurrent writes are siblings
//!   Counter    dot ─▶ number      the sum of all additions
//!   Set        element ─▶ dots    an insertion wins over a removal that has not seen it
//!   Map        field ─▶ Value     each field as if it were a key, such as the items of a shopping cart
//! ```
//! See Almeida, Shoker and Baquero, "Delta State Replicated Data Types" (2016), section 7.

mod change;
mod counter;
mod last_write;
#[cfg(test)]
mod model_tests;
mod path;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::version_vector::{Actor, Dot, VersionVector};

pub use change::{Change, ChangeError, Rules};
pub(crate) use {
    change::{FORMAT_10, Update},
    counter::{Reading, Totals},
    last_write::Deletions,
    path::Path,
};

/// The kind of a value. A key has one kind for ever, because it is part of the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Bytes that are written as a whole.
    Register,
    /// A number to which clients add.
    Counter,
    /// Elements that clients insert and remove.
    Set,
    /// Fields, each with a kind and a value.
    Map,
}

/// The name of a field in a map. Fields of different kinds are different fields, even if their names are equal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Field {
    /// The name.
    pub name: Bytes,
    /// The kind of its value.
    pub kind: Kind,
}

/// The value of a key or a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// The written values that no other write has replaced: one, or several siblings.
    Register(BTreeMap<Dot, Bytes>),
    /// The additions. Their sum is the value.
    Counter(BTreeMap<Dot, i64>),
    /// The elements, with the insertions that put them there.
    Set(BTreeMap<Bytes, BTreeSet<Dot>>),
    /// The fields that are not empty.
    Map(BTreeMap<Field, Self>),
}

impl Value {
    /// The value of a key that nobody has written.
    #[must_use]
    pub const fn empty(kind: Kind) -> Self {
        match kind {
            Kind::Register => Self::Register(BTreeMap::new()),
            Kind::Counter => Self::Counter(BTreeMap::new()),
            Kind::Set => Self::Set(BTreeMap::new()),
            Kind::Map => Self::Map(BTreeMap::new()),
        }
    }

    /// The kind of the value.
    #[must_use]
    pub const fn kind(&self) -> Kind {
        match self {
            Self::Register(_) => Kind::Register,
            Self::Counter(_) => Kind::Counter,
            Self::Set(_) => Kind::Set,
            Self::Map(_) => Kind::Map,
        }
    }

    /// True if nothing is there: never written, or deleted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Register(siblings) => siblings.is_empty(),
            Self::Counter(additions) => additions.is_empty(),
            Self::Set(elements) => elements.is_empty(),
            Self::Map(fields) => fields.is_empty(),
        }
    }

    /// The sum of a counter, 0 for other kinds.
    #[must_use]
    pub fn sum(&self) -> i64 {
        match self {
            Self::Counter(additions) => counter::sum(additions),
            _ => 0,
        }
    }

    /// Adds the actors that have written any piece of the value.
    pub(crate) fn add_actors_to(&self, actors: &mut BTreeSet<Actor>) {
        match self {
            Self::Register(siblings) => actors.extend(siblings.keys().map(|dot| dot.actor)),
            Self::Counter(additions) => actors.extend(additions.keys().map(|dot| dot.actor)),
            Self::Set(elements) => actors.extend(elements.values().flatten().map(|dot| dot.actor)),
            Self::Map(fields) => fields.values().for_each(|value| value.add_actors_to(actors)),
        }
    }

    /// Joins the values of two replicas. `included` and `other_included` are the updates that each of them has.
    ///
    /// # Panics
    /// If the kinds differ. A key has one kind.
    #[must_use]
    pub fn join(
        &self,
        included: &VersionVector,
        other: &Self,
        other_included: &VersionVector,
    ) -> Self {
        match (self, other) {
            (Self::Register(left), Self::Register(right)) => {
                Self::Register(join_dots(left, included, right, other_included))
            }
            (Self::Counter(left), Self::Counter(right)) => {
                Self::Counter(join_dots(left, included, right, other_included))
            }
            (Self::Set(left), Self::Set(right)) => {
                let elements = left.keys().chain(right.keys()).cloned().collect::<BTreeSet<_>>();
                let joined = elements.into_iter().filter_map(|element| {
                    let dots = |elements: &BTreeMap<_, BTreeSet<Dot>>| {
                        let dots = elements.get(&element).into_iter().flatten();
                        dots.map(|dot| (*dot, ())).collect::<BTreeMap<_, _>>()
                    };
                    let dots = join_dots(&dots(left), included, &dots(right), other_included);
                    (!dots.is_empty()).then(|| (element, dots.into_keys().collect()))
                });
                Self::Set(joined.collect())
            }
            (Self::Map(left), Self::Map(right)) => {
                let fields = left.keys().chain(right.keys()).cloned().collect::<BTreeSet<_>>();
                let joined = fields.into_iter().filter_map(|field| {
                    let absent = Self::empty(field.kind);
                    let left = left.get(&field);
                    let right = right.get(&field);
                    let left = left.unwrap_or(&absent);
                    let value = left.join(included, right.unwrap_or(&absent), other_included);
                    (!value.is_empty()).then_some((field, value))
                });
                Self::Map(joined.collect())
            }
            _ => panic!("a key has one kind"),
        }
    }
}

/// Keeps a piece if both replicas have it, or if the one without it has not received it yet.
fn join_dots<T: Clone>(
    left: &BTreeMap<Dot, T>,
    left_included: &VersionVector,
    right: &BTreeMap<Dot, T>,
    right_included: &VersionVector,
) -> BTreeMap<Dot, T> {
    let stays = |dot: &Dot, others: &BTreeMap<Dot, T>, included: &VersionVector| {
        others.contains_key(dot) || !included.contains(*dot)
    };
    let of_left = left.iter().filter(|(dot, _)| stays(dot, right, right_included));
    let of_right = right.iter().filter(|(dot, _)| stays(dot, left, left_included));
    of_left.chain(of_right).map(|(dot, piece)| (*dot, piece.clone())).collect()
}

impl Wire for Kind {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Register => 1,
            Self::Counter => 2,
            Self::Set => 3,
            Self::Map => 4,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Self::from_number(reader.take_u8()?)
    }
}

impl Kind {
    /// The kind that is encoded as this number.
    pub(crate) const fn from_number(number: u8) -> Result<Self, DecodeError> {
        match number {
            1 => Ok(Self::Register),
            2 => Ok(Self::Counter),
            3 => Ok(Self::Set),
            4 => Ok(Self::Map),
            _ => Err(DecodeError("a kind of value from 1 to 4")),
        }
    }
}

impl Wire for Field {
    fn encode(&self, writer: &mut Writer) {
        self.kind.encode(writer);
        writer.put_bytes(&self.name);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = Kind::decode(reader)?;
        Ok(Self { name: reader.take_bytes()?, kind })
    }
}

/// How deep maps may contain maps. Decoding is recursive, so the depth must have a limit.
pub(crate) const DEPTH_MAX: u32 = 4;

impl Wire for Value {
    fn encode(&self, writer: &mut Writer) {
        self.kind().encode(writer);
        match self {
            Self::Register(siblings) => {
                writer.put_count(siblings.len());
                for (dot, bytes) in siblings {
                    dot.encode(writer);
                    writer.put_bytes(bytes);
                }
            }
            Self::Counter(additions) => {
                writer.put_count(additions.len());
                for (dot, number) in additions {
                    dot.encode(writer);
                    writer.put_u64(number.cast_unsigned());
                }
            }
            Self::Set(elements) => {
                writer.put_count(elements.len());
                for (element, dots) in elements {
                    writer.put_bytes(element);
                    writer.put_count(dots.len());
                    dots.iter().for_each(|dot| dot.encode(writer));
                }
            }
            Self::Map(fields) => {
                writer.put_count(fields.len());
                for (field, value) in fields {
                    field.encode(writer);
                    value.encode(writer);
                }
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = Kind::decode(reader)?;
        Self::decode_content(reader, kind, 0)
    }
}

impl Value {
    /// Decodes what follows the kind of a value that is within `depth` maps.
    pub(crate) fn decode_content(
        reader: &mut Reader,
        kind: Kind,
        depth: u32,
    ) -> Result<Self, DecodeError> {
        if depth > DEPTH_MAX {
            return Err(DecodeError("maps that are not nested too deeply"));
        }
        let mut value = Self::empty(kind);
        for _ in 0..reader.take_u32()? {
            match &mut value {
                Self::Register(siblings) => {
                    siblings.insert(Dot::decode(reader)?, reader.take_bytes()?);
                }
                Self::Counter(additions) => {
                    additions.insert(Dot::decode(reader)?, reader.take_u64()?.cast_signed());
                }
                Self::Set(elements) => {
                    let element = reader.take_bytes()?;
                    elements.insert(element, reader.take_list()?.into_iter().collect());
                }
                Self::Map(fields) => {
                    let field = Field::decode(reader)?;
                    let kind = Kind::decode(reader)?;
                    if kind != field.kind {
                        return Err(DecodeError("a field whose value has its kind"));
                    }
                    fields.insert(field, Self::decode_content(reader, kind, depth + 1)?);
                }
            }
        }
        Ok(value)
    }
}
