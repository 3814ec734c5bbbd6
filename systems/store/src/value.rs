//! [`StoredValue`]: the row of a key.
//!
//! ```text
//! type u8 | clock u8 | revision u64 | [ expiry u64 ] | value
//!
//! type     1 string   2 list   3 hash   4 set   5 sorted set   6 stream
//! clock    0 no expiry   1 cluster time in nanoseconds   2 wall clock in milliseconds since 1970
//! ```

use alloc::vec::Vec;

use kernel::{ClusterTime, DecodeError, Reader, Wire, Writer};

use crate::{
    hashes::{Hash, TimeByClock},
    metadata::StoreMetadata,
    streams::Stream,
    strings::StringValue,
    tree::Tree,
};

/// A value with its expiry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredValue {
    /// The log entry that wrote it last.
    pub(crate) revision: u64,
    pub(crate) expires: Option<Expiry>,
    pub(crate) value: Value,
}

/// When a key expires. A time to live is measured in cluster time, which stops while there is no leader, so that locks
/// do not expire then. A date is compared with the wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    Cluster(ClusterTime),
    Wall { ms: u64 },
}

impl Expiry {
    /// The number of its clock, and the time in the unit of that clock.
    pub(crate) const fn clock_and_time(self) -> (u8, u64) {
        match self {
            Self::Cluster(cluster_time) => (1, cluster_time.0),
            Self::Wall { ms } => (2, ms),
        }
    }

    /// The date in milliseconds since 1970.
    pub(crate) const fn wall_ms(self, metadata: &StoreMetadata) -> u64 {
        match self {
            Self::Cluster(time) => {
                ((time.0 as u128 + metadata.wall_ahead_ns as u128) / 1_000_000) as u64
            }
            Self::Wall { ms } => ms,
        }
    }
}

/// A value of any type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    String(StringValue),
    List(Tree),
    /// Fields and their values.
    Hash(Hash),
    /// Members, without values.
    Set(Tree),
    SortedSet(SortedSet),
    Stream(Stream),
}

/// A sorted set: the same members in two trees.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SortedSet {
    /// Scores by member.
    pub(crate) members: Tree,
    /// Members ordered by score: the tree key is the score, then the member.
    pub(crate) order: Tree,
}

impl Value {
    const fn tag(&self) -> u8 {
        match self {
            Self::String(_) => 1,
            Self::List(_) => 2,
            Self::Hash(_) => 3,
            Self::Set(_) => 4,
            Self::SortedSet(_) => 5,
            Self::Stream(_) => 6,
        }
    }

    /// The reply to `TYPE`.
    pub(crate) const fn type_name(&self) -> &'static str {
        match self {
            Self::String(_) => "string",
            Self::List(_) => "list",
            Self::Hash(_) => "hash",
            Self::Set(_) => "set",
            Self::SortedSet(_) => "zset",
            Self::Stream(_) => "stream",
        }
    }

    /// The objects to which its nodes belong; 0 for none.
    pub(crate) const fn objects(&self) -> [u64; 2] {
        match self {
            Self::String(StringValue::Whole(_)) => [0, 0],
            Self::String(StringValue::InParts { object, .. }) => [*object, 0],
            Self::List(tree) | Self::Set(tree) => [tree.object, 0],
            Self::Hash(hash) => [hash.fields.object, hash.expiries.object],
            Self::SortedSet(set) => [set.members.object, set.order.object],
            Self::Stream(stream) => [stream.entries.object, stream.groups.rows.object],
        }
    }

    /// The field expiry timers that are set for this value's key.
    pub(crate) const fn field_timers(&self) -> TimeByClock {
        if let Self::Hash(hash) = self { hash.timers } else { [0; 2] }
    }

    /// True for all types except strings.
    pub(crate) const fn is_collection(&self) -> bool {
        !matches!(self, Self::String(_))
    }

    /// How many items a blocking command could pop from it.
    pub(crate) const fn item_count(&self) -> u64 {
        match self {
            Self::List(tree) => tree.len(),
            Self::SortedSet(set) => set.members.len(),
            _ => 0,
        }
    }

    /// The length of a string in bytes, or the number of items of a collection.
    pub(crate) const fn length(&self) -> u64 {
        match self {
            Self::String(string) => string.len(),
            Self::List(tree) | Self::Set(tree) => tree.len(),
            Self::Hash(hash) => hash.len(),
            Self::SortedSet(set) => set.members.len(),
            Self::Stream(stream) => stream.entries.len(),
        }
    }

    /// True for an empty collection, whose key counts as nonexistent. A stream may exist while empty.
    pub(crate) const fn is_empty(&self) -> bool {
        match self {
            Self::String(_) | Self::Stream(_) => false,
            Self::List(tree) | Self::Set(tree) => tree.len() == 0,
            Self::Hash(hash) => hash.len() == 0,
            Self::SortedSet(set) => set.members.len() == 0,
        }
    }
}

impl StoredValue {
    /// Encodes the row into a buffer that is preallocated, so that it never has to grow.
    pub(crate) fn to_row(&self) -> Vec<u8> {
        /// Room for the row header and the numeric fields of two trees.
        const FIXED_BYTES: usize = 96;
        let bytes = match &self.value {
            Value::String(StringValue::Whole(bytes)) => bytes.len(),
            Value::String(StringValue::InParts { .. }) => 0,
            Value::List(tree) | Value::Set(tree) => tree.root_bytes(),
            Value::Hash(hash) => hash.fields.root_bytes() + hash.expiries.root_bytes(),
            Value::SortedSet(set) => set.members.root_bytes() + set.order.root_bytes(),
            Value::Stream(stream) => stream.entries.root_bytes() + stream.groups.rows.root_bytes(),
        };
        let mut writer = Writer::with_capacity(FIXED_BYTES + bytes);
        self.encode(&mut writer);
        writer.into_vec()
    }

    /// The bytes and the expiry in a row, if it has a [`StringValue::Whole`].
    pub(crate) fn whole_string(row: &[u8]) -> Option<(&[u8], Option<Expiry>)> {
        let (&[kind, clock, ..], rest) = row.split_first_chunk::<10>()?;
        let (expires, rest) = match (kind, clock) {
            (1, 0) => (None, rest),
            (1, 1 | 2) => {
                let (time, rest) = rest.split_first_chunk()?;
                let time = u64::from_le_bytes(*time);
                let expiry = if clock == 1 {
                    Expiry::Cluster(ClusterTime(time))
                } else {
                    Expiry::Wall { ms: time }
                };
                (Some(expiry), rest)
            }
            _ => return None,
        };
        Some((rest.strip_prefix(&[0])?, expires))
    }
}

impl Wire for StoredValue {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.value.tag());
        match self.expires {
            None => writer.put_u8(0),
            Some(Expiry::Cluster(_)) => writer.put_u8(1),
            Some(Expiry::Wall { .. }) => writer.put_u8(2),
        }
        writer.put_u64(self.revision);
        match self.expires {
            None => {}
            Some(Expiry::Cluster(cluster_time)) => writer.put_u64(cluster_time.0),
            Some(Expiry::Wall { ms }) => writer.put_u64(ms),
        }
        match &self.value {
            Value::String(string) => string.encode(writer),
            Value::List(tree) | Value::Set(tree) => tree.encode(writer),
            Value::Hash(hash) => hash.encode(writer),
            Value::SortedSet(set) => {
                set.members.encode(writer);
                set.order.encode(writer);
            }
            Value::Stream(stream) => stream.encode(writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_u8()?;
        let expires = reader.take_u8()?;
        let revision = reader.take_u64()?;
        let expires = match expires {
            0 => None,
            1 => Some(Expiry::Cluster(ClusterTime(reader.take_u64()?))),
            2 => Some(Expiry::Wall { ms: reader.take_u64()? }),
            _ => return Err(DecodeError("a known clock of an expiry")),
        };
        let value = match kind {
            1 => Value::String(StringValue::decode(reader)?),
            2 => Value::List(Tree::decode(reader)?),
            3 => Value::Hash(Hash::decode(reader)?),
            4 => Value::Set(Tree::decode(reader)?),
            5 => Value::SortedSet(SortedSet {
                members: Tree::decode(reader)?,
                order: Tree::decode(reader)?,
            }),
            6 => Value::Stream(Stream::decode(reader)?),
            _ => return Err(DecodeError("a known type of value")),
        };
        Ok(Self { revision, expires, value })
    }
}

#[cfg(test)]
mod tests {
    use super::{ClusterTime, Expiry, StoredValue, StringValue, Tree, Value, Wire};

    #[test]
    fn only_a_whole_string_is_read_in_place() {
        for expires in [None, Some(Expiry::Cluster(ClusterTime(7))), Some(Expiry::Wall { ms: 9 })] {
            let row = |value| StoredValue { revision: 3, expires, value }.to_bytes();
            for text in ["", "text"] {
                let row = row(Value::String(StringValue::Whole(text.into())));
                assert_eq!(StoredValue::whole_string(&row), Some((text.as_bytes(), expires)));
            }
            let in_parts = Value::String(StringValue::InParts { object: 1, length: 1 << 20 });
            for other in [in_parts, Value::List(Tree::default())] {
                assert_eq!(StoredValue::whole_string(&row(other)), None);
            }
        }
    }
}
