//! [`StoreMetadata`]: counters and settings of the whole store, in one row that each entry reads.

use alloc::vec::Vec;

use kernel::{ClusterTime, DecodeError, FatalError, Reader, Wire, Writer, tables::ReadTables};

use crate::{namespaces::Namespaces, tables::METADATA};

/// The number of databases.
pub const DATABASES: u8 = 16;

/// Counters and settings of the whole store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoreMetadata {
    /// The last object id that was used. An object is what tree nodes, parts of a string or chunks belong to.
    pub(crate) last_object: u64,
    /// The number of objects whose nodes can be deleted.
    pub(crate) garbage_objects: u64,
    /// The size of all rows except the [overhead](crate::overhead), in bytes.
    pub(crate) used_bytes: u64,
    /// By how many nanoseconds the wall clock is ahead of cluster time; 0 while it is unknown.
    pub(crate) wall_ahead_ns: u64,
    /// For each [`BroadcastLog`](crate::broadcast_log::BroadcastLog), the half-open range of the sequence numbers of
    /// its retained entries.
    pub(crate) broadcast_logs: [(u64, u64); 2],
    /// The number of the first change that is recorded without a gap, and until when changes are recorded.
    pub(crate) tracking: (u64, ClusterTime),
    /// For each kind of timer, a lower bound on its next due time; 0 if there are no such timers.
    pub(crate) next_timers: [u64; 5],
    /// The number of keys in each database.
    pub(crate) keys: [u64; DATABASES as usize],
    /// The settings.
    pub(crate) settings: Settings,
    /// Up to which database and scan position sorted sets were checked: [`repair`](crate::repair). Since format 6.
    pub(crate) repair_progress: (u8, u64),
    /// How many keys have expired and how many were evicted, since format 7.
    pub(crate) removed_keys: (u64, u64),
    /// Which rows belong to which database, since format 8.
    pub(crate) namespaces: Namespaces,
    /// How many fields of hashes have expired, since format 11.
    pub(crate) expired_fields: u64,
}

/// The settings of the whole store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// `maxmemory`, in bytes: beyond it keys are evicted or writes refused. 0 is no limit.
    pub memory_bytes_max: u64,
    /// `maxmemory-policy`: which keys are evicted at the memory limit.
    pub eviction: Eviction,
    /// `notify-keyspace-events`: which events are published, as bits.
    pub events: u16,
}

/// A new value of one setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// [`Settings::memory_bytes_max`].
    MemoryBytesMax(u64),
    /// [`Settings::eviction`].
    Eviction(Eviction),
    /// [`Settings::events`].
    Events(u16),
    /// Not a real setting: evicts keys if the memory is over its limit. It exists since format 7, in which the reply to
    /// lowering the limit requests it.
    EvictExcess,
}

impl Settings {
    pub(crate) const fn set(&mut self, setting: Setting) {
        match setting {
            Setting::MemoryBytesMax(bytes) => self.memory_bytes_max = bytes,
            Setting::Eviction(eviction) => self.eviction = eviction,
            Setting::Events(events) => self.events = events,
            Setting::EvictExcess => {}
        }
    }
}

/// Which keys are evicted when the memory is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Eviction {
    /// No key: commands that need memory are refused.
    #[default]
    None,
    /// The least recently written key in a random sample.
    AnyOldest,
    /// The same among keys that expire.
    ExpiringOldest,
    /// A random key.
    AnyRandom,
    /// The same among keys that expire.
    ExpiringRandom,
    /// The key that expires soonest.
    ExpiringSoonest,
}

impl Eviction {
    /// The policies by their names in Redis. `lru` and `lfu` are the same here.
    pub const NAMES: [(&'static str, Self); 8] = [
        ("noeviction", Self::None),
        ("allkeys-lru", Self::AnyOldest),
        ("volatile-lru", Self::ExpiringOldest),
        ("allkeys-random", Self::AnyRandom),
        ("volatile-random", Self::ExpiringRandom),
        ("volatile-ttl", Self::ExpiringSoonest),
        ("allkeys-lfu", Self::AnyOldest),
        ("volatile-lfu", Self::ExpiringOldest),
    ];

    /// Its name in Redis.
    #[must_use]
    pub fn name(self) -> &'static str {
        let found = Self::NAMES.iter().find(|(_, eviction)| *eviction == self);
        found.expect("each policy has a name").0
    }

    const fn tag(self) -> u8 {
        match self {
            Self::None => 0,
            Self::AnyOldest => 1,
            Self::ExpiringOldest => 2,
            Self::AnyRandom => 3,
            Self::ExpiringRandom => 4,
            Self::ExpiringSoonest => 5,
        }
    }

    fn from_tag(tag: u8) -> Result<Self, DecodeError> {
        let found = Self::NAMES.iter().find(|(_, eviction)| eviction.tag() == tag);
        found.map(|(_, eviction)| *eviction).ok_or(DecodeError("an eviction policy"))
    }
}

impl StoreMetadata {
    /// True if there are rows that no key needs any more.
    pub(crate) fn has_garbage(&self) -> bool {
        self.garbage_objects > 0 || !self.namespaces.dropped().is_empty()
    }

    pub(crate) fn of(view: &impl ReadTables) -> Result<Self, FatalError> {
        let Some(row) = view.get(METADATA, &[])? else {
            return Ok(Self::default());
        };
        Self::from_bytes(row).map_err(|error| {
            FatalError::Corrupt(alloc::format!("the store's metadata cannot be decoded: {error}"))
        })
    }
}

impl Wire for StoreMetadata {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.last_object);
        writer.put_u64(self.garbage_objects);
        writer.put_u64(self.used_bytes);
        writer.put_u64(self.wall_ahead_ns);
        for (first, end) in self.broadcast_logs {
            writer.put_u64(first);
            writer.put_u64(end);
        }
        writer.put_u64(self.tracking.0);
        self.tracking.1.encode(writer);
        self.next_timers[..3].iter().for_each(|time| writer.put_u64(*time));
        self.settings.encode(writer);
        let used = self.keys.iter().rposition(|count| *count > 0).map_or(0, |last| last + 1);
        writer.put_count(used);
        self.keys[..used].iter().for_each(|count| writer.put_u64(*count));
        // Trailing fields from later formats are omitted while they have their initial values.
        let of_fields = [self.next_timers[3], self.next_timers[4], self.expired_fields];
        let has_namespaces = of_fields != [0; 3] || self.namespaces != Namespaces::default();
        let has_removed_keys = has_namespaces || self.removed_keys != (0, 0);
        if has_removed_keys || self.repair_progress != (0, 0) {
            writer.put_u8(self.repair_progress.0);
            writer.put_u64(self.repair_progress.1);
        }
        if has_removed_keys {
            writer.put_u64(self.removed_keys.0);
            writer.put_u64(self.removed_keys.1);
        }
        if has_namespaces {
            self.namespaces.encode(writer);
        }
        if of_fields != [0; 3] {
            of_fields.iter().for_each(|number| writer.put_u64(*number));
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut metadata = Self {
            last_object: reader.take_u64()?,
            garbage_objects: reader.take_u64()?,
            used_bytes: reader.take_u64()?,
            wall_ahead_ns: reader.take_u64()?,
            broadcast_logs: [
                (reader.take_u64()?, reader.take_u64()?),
                (reader.take_u64()?, reader.take_u64()?),
            ],
            tracking: (reader.take_u64()?, ClusterTime::decode(reader)?),
            next_timers: [reader.take_u64()?, reader.take_u64()?, reader.take_u64()?, 0, 0],
            settings: Settings::decode(reader)?,
            keys: Default::default(),
            repair_progress: (0, 0),
            removed_keys: (0, 0),
            namespaces: Namespaces::default(),
            expired_fields: 0,
        };
        let used = reader.take_u32()? as usize;
        let counts: Vec<u64> = (0..used).map(|_| reader.take_u64()).collect::<Result<_, _>>()?;
        metadata
            .keys
            .get_mut(..used)
            .ok_or(DecodeError("at most 16 databases"))?
            .copy_from_slice(&counts);
        if reader.remaining() > 0 {
            metadata.repair_progress = (reader.take_u8()?, reader.take_u64()?);
        }
        if reader.remaining() > 0 {
            metadata.removed_keys = (reader.take_u64()?, reader.take_u64()?);
        }
        if reader.remaining() > 0 {
            metadata.namespaces = Namespaces::decode(reader)?;
        }
        if reader.remaining() > 0 {
            metadata.next_timers[3] = reader.take_u64()?;
            metadata.next_timers[4] = reader.take_u64()?;
            metadata.expired_fields = reader.take_u64()?;
        }
        Ok(metadata)
    }
}

impl Wire for Settings {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.memory_bytes_max);
        writer.put_u8(self.eviction.tag());
        writer.put_u16(self.events);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let memory_bytes_max = reader.take_u64()?;
        let eviction = Eviction::from_tag(reader.take_u8()?)?;
        Ok(Self { memory_bytes_max, eviction, events: reader.take_u16()? })
    }
}

impl Wire for Setting {
    fn encode(&self, writer: &mut Writer) {
        let (kind, value) = match self {
            Self::MemoryBytesMax(bytes) => (1, *bytes),
            Self::Eviction(eviction) => (2, u64::from(eviction.tag())),
            Self::Events(events) => (3, u64::from(*events)),
            Self::EvictExcess => (4, 0),
        };
        writer.put_u8(kind);
        writer.put_u64(value);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        const WRONG: DecodeError = DecodeError("a setting");
        let kind = reader.take_u8()?;
        let value = reader.take_u64()?;
        match kind {
            1 => Ok(Self::MemoryBytesMax(value)),
            2 => Ok(Self::Eviction(Eviction::from_tag(u8::try_from(value).map_err(|_| WRONG)?)?)),
            3 => Ok(Self::Events(u16::try_from(value).map_err(|_| WRONG)?)),
            4 => Ok(Self::EvictExcess),
            _ => Err(WRONG),
        }
    }
}
