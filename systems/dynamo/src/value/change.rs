//! [`Change`]: what a client does to a value.

use alloc::{collections::BTreeSet, vec::Vec};
use core::fmt;

use bytes::Bytes;
use kernel::{DecodeError, FormatVersion, Reader, Wire, Writer};

use super::{DEPTH_MAX, Deletions, Field, Kind, Path, Totals, Value, counter};
use crate::{
    context::Context,
    version_vector::{Dot, VersionVector},
};

/// From this format on, objects have running totals and the times of deletions, and long messages are sent in parts.
pub(crate) const FORMAT_10: FormatVersion = FormatVersion(10);

/// The rules by which a change is applied. The log stores them with the change, so that it has the same result after a
/// restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// True if the last write wins: then all others are discarded.
    pub is_last_write_wins: bool,
    /// True if all members support format 10. Until then, a change adds nothing to its object that some members cannot
    /// read.
    pub is_format_10: bool,
}

/// The state of a change that is being applied.
pub(crate) struct Update<'a> {
    pub(crate) dot: Dot,
    /// What the client has seen.
    pub(crate) seen: Context,
    pub(crate) rules: Rules,
    pub(crate) totals: &'a mut Totals,
    pub(crate) deletions: &'a mut Deletions,
    /// The field that is being changed.
    pub(crate) path: Path,
}

/// A change to a value. It replaces or removes only updates that its client has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Writes a register.
    Write(Bytes),
    /// Adds a number to a counter.
    Add(i64),
    /// Inserts elements into a set.
    Insert(Vec<Bytes>),
    /// Removes elements from a set.
    Remove(Vec<Bytes>),
    /// Changes fields of a map.
    Fields(Vec<(Field, Self)>),
    /// Deletes the value: of a key, or of a field.
    Delete,
}

/// The maximum total size of the field paths in a change, in bytes. An object can store the whole path with each field,
/// so without this limit a long map name with many nested fields would take gigabytes before the object's size is
/// known.
const PATHS_BYTES_MAX: usize = 4 << 20;

/// Why a change is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeError {
    /// The change is for another kind of value.
    WrongKind {
        /// The kind of the value.
        kind: Kind,
    },
    /// Maps would be nested too deeply.
    TooDeep,
    /// The paths of the changed fields are too long together.
    PathsTooLong,
}

impl fmt::Display for ChangeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WrongKind { kind } => write!(formatter, "this change cannot be applied to a {kind}"),
            Self::TooDeep => write!(formatter, "maps may be nested at most {DEPTH_MAX} levels deep"),
            Self::PathsTooLong => formatter.write_str(
                "the names of the changed fields exceed 4 MiB; the name of a map counts once for each field in it",
            ),
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Register => "register",
            Self::Counter => "counter",
            Self::Set => "set",
            Self::Map => "map",
        })
    }
}

impl Change {
    /// Checks that this change is valid for a value of this kind.
    ///
    /// # Errors
    /// The reason why the change is invalid.
    pub fn check(&self, kind: Kind) -> Result<(), ChangeError> {
        self.check_at(kind, 0)?;
        if self.paths_bytes(0) > PATHS_BYTES_MAX { Err(ChangeError::PathsTooLong) } else { Ok(()) }
    }

    fn paths_bytes(&self, prefix_bytes: usize) -> usize {
        let Self::Fields(fields) = self else { return prefix_bytes };
        let paths = fields
            .iter()
            .map(|(field, change)| change.paths_bytes(prefix_bytes + field.name.len()));
        paths.fold(0, usize::saturating_add)
    }

    fn check_at(&self, kind: Kind, depth: u32) -> Result<(), ChangeError> {
        match (self, kind) {
            (Self::Write(_), Kind::Register)
            | (Self::Add(_), Kind::Counter)
            | (Self::Insert(_) | Self::Remove(_), Kind::Set)
            | (Self::Delete, _) => Ok(()),
            (Self::Fields(_), Kind::Map) if depth == DEPTH_MAX => Err(ChangeError::TooDeep),
            (Self::Fields(fields), Kind::Map) => {
                fields.iter().try_for_each(|(field, change)| change.check_at(field.kind, depth + 1))
            }
            _ => Err(ChangeError::WrongKind { kind }),
        }
    }

    /// True if the change replaces and removes nothing. Its result is then the same with any context.
    #[must_use]
    pub fn only_adds(&self) -> bool {
        match self {
            Self::Add(_) | Self::Insert(_) => true,
            Self::Fields(fields) => fields.iter().all(|(_, change)| change.only_adds()),
            Self::Write(_) | Self::Remove(_) | Self::Delete => false,
        }
    }

    /// Applies the change, which [`Change::check`] has accepted.
    pub(crate) fn apply(&self, value: &mut Value, update: &mut Update<'_>) {
        let seen = &update.seen.updates;
        let dot = update.dot;
        let rules = update.rules;
        match (self, value) {
            (Self::Write(bytes), Value::Register(siblings)) => {
                siblings.retain(|dot, _| !seen.contains(*dot));
                siblings.insert(dot, bytes.clone());
            }
            (Self::Add(number), Value::Counter(additions)) if rules.is_format_10 => {
                update.totals.add(&update.path, additions, dot, *number);
            }
            (Self::Add(number), Value::Counter(additions)) => {
                counter::add_merging(additions, dot, *number);
            }
            (Self::Insert(inserted), Value::Set(elements)) => {
                // The new insertion replaces the insertions stored on this replica. Concurrent insertions on other
                // replicas remain.
                let inserted =
                    inserted.iter().map(|element| (element.clone(), BTreeSet::from([dot])));
                elements.extend(inserted);
            }
            (Self::Remove(removed), Value::Set(elements)) => {
                for element in removed {
                    if let Some(dots) = elements.get_mut(element) {
                        dots.retain(|dot| !seen.contains(*dot));
                    }
                }
                elements.retain(|_, dots| !dots.is_empty());
            }
            (Self::Fields(changes), Value::Map(fields)) => {
                for (field, change) in changes {
                    let value =
                        fields.entry(field.clone()).or_insert_with(|| Value::empty(field.kind));
                    update.path.0.push(field.clone());
                    change.apply(value, update);
                    update.path.0.pop();
                }
                fields.retain(|_, value| !value.is_empty());
            }
            (Self::Delete, value) => {
                delete(value, seen);
                update.totals.delete(&update.path, &update.seen);
                let has_registers = matches!(value.kind(), Kind::Register | Kind::Map);
                if rules.is_last_write_wins && rules.is_format_10 && has_registers {
                    update.deletions.add(&update.path, dot);
                }
            }
            _ => panic!("the change was checked"),
        }
    }
}

/// Removes all pieces that the client has seen.
fn delete(value: &mut Value, seen: &VersionVector) {
    match value {
        Value::Register(siblings) => siblings.retain(|dot, _| !seen.contains(*dot)),
        Value::Counter(additions) => additions.retain(|dot, _| !seen.contains(*dot)),
        Value::Set(elements) => elements.retain(|_, dots| {
            dots.retain(|dot| !seen.contains(*dot));
            !dots.is_empty()
        }),
        Value::Map(fields) => fields.retain(|_, value| {
            delete(value, seen);
            !value.is_empty()
        }),
    }
}

impl Wire for Change {
    fn encode(&self, writer: &mut Writer) {
        let put_elements = |elements: &[Bytes], writer: &mut Writer| {
            writer.put_count(elements.len());
            elements.iter().for_each(|element| writer.put_bytes(element));
        };
        match self {
            Self::Write(bytes) => {
                writer.put_u8(1);
                writer.put_bytes(bytes);
            }
            Self::Add(number) => {
                writer.put_u8(2);
                writer.put_u64(number.cast_unsigned());
            }
            Self::Insert(elements) => {
                writer.put_u8(3);
                put_elements(elements, writer);
            }
            Self::Remove(elements) => {
                writer.put_u8(4);
                put_elements(elements, writer);
            }
            Self::Fields(fields) => {
                writer.put_u8(5);
                writer.put_count(fields.len());
                for (field, change) in fields {
                    field.encode(writer);
                    change.encode(writer);
                }
            }
            Self::Delete => writer.put_u8(6),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        decode_change(reader, 0)
    }
}

fn decode_change(reader: &mut Reader, depth: u32) -> Result<Change, DecodeError> {
    if depth > DEPTH_MAX {
        return Err(DecodeError("maps that are not nested too deeply"));
    }
    let take_elements = |reader: &mut Reader| -> Result<Vec<Bytes>, DecodeError> {
        (0..reader.take_u32()?).map(|_| reader.take_bytes()).collect()
    };
    Ok(match reader.take_u8()? {
        1 => Change::Write(reader.take_bytes()?),
        2 => Change::Add(reader.take_u64()?.cast_signed()),
        3 => Change::Insert(take_elements(reader)?),
        4 => Change::Remove(take_elements(reader)?),
        5 => {
            let mut fields = Vec::new();
            for _ in 0..reader.take_u32()? {
                fields.push((Field::decode(reader)?, decode_change(reader, depth + 1)?));
            }
            Change::Fields(fields)
        }
        6 => Change::Delete,
        _ => return Err(DecodeError("a kind of change from 1 to 6")),
    })
}
