//! [`Object`]: what a replica stores for a key.
//!
//! ```text
//! changed_ms u64 | version vector | value
//! changed_ms u64 | version vector | 40 | running totals | deletions | value     since format 10, if there are any
//! ```

use alloc::collections::BTreeSet;

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    context::Context,
    value::{Change, Deletions, Kind, Path, Rules, Totals, Update, Value},
    version_vector::{Actor, VersionVector},
};

/// A change that makes an object larger than this many bytes is refused. Each side of a network partition can add this
/// much to the same key, so a merged object can be far larger. Such an object is logged and sent in parts.
pub const OBJECT_BYTES_MAX: u32 = 512 << 10;

/// An object larger than this many bytes is overgrown. Fallback nodes then keep their copies after a handoff, so each
/// of them can add [`OBJECT_BYTES_MAX`] only once more.
pub const OVERGROWN_BYTES: usize = 8 << 20;

/// The context of a register names all actors of its version vector, unless there are more than this.
const CONTEXT_ACTORS_MAX: usize = 64;

/// A marker that replaces the kind of the value if running totals and deletions precede the value.
const HAS_TOTALS_OR_DELETIONS: u8 = 40;

/// The value of a key, and all updates that this replica has received for it.
///
/// A deleted key is an object with an empty value: its updates tell other replicas that their value was deleted, not
/// missed. That is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    /// The updates that the value includes.
    pub included: VersionVector,
    /// The value. Each running total appears in it as a single addition.
    pub value: Value,
    /// The time of day of the last update, in milliseconds since 1970. For display only.
    pub changed_ms: u64,
    pub(crate) totals: Totals,
    pub(crate) deletions: Deletions,
}

impl Object {
    /// The object of a key without any update.
    #[must_use]
    pub fn new(kind: Kind) -> Self {
        Self {
            included: VersionVector::default(),
            value: Value::empty(kind),
            changed_ms: 0,
            totals: Totals::default(),
            deletions: Deletions::default(),
        }
    }

    /// The context of a client that has seen this object.
    ///
    /// A change to a counter, a set or a map waits until its node has received all updates in the context, so their
    /// context lists only the actors that appear in the value. A register write does not wait, so its context also
    /// lists the other actors, which lets the write replace their outdated values too.
    #[must_use]
    pub fn context(&self) -> Context {
        let mut updates = self.included.clone();
        if self.value.kind() != Kind::Register || updates.len() > CONTEXT_ACTORS_MAX {
            let mut shown = BTreeSet::new();
            self.value.add_actors_to(&mut shown);
            updates.retain(|actor| shown.contains(&actor));
        }
        Context { updates, totals: self.totals.readings() }
    }

    /// Changes the value. `seen` is the client's context. Without a context, a write replaces nothing, and a removal
    /// removes everything that this replica stores.
    ///
    /// The client may have seen updates that this replica has not received yet. A write of a register replaces these
    /// too, so they are included from now on. For other kinds, the node first gets them from other replicas.
    pub fn change(
        &mut self,
        change: &Change,
        seen: Option<&Context>,
        actor: Actor,
        now_ms: u64,
        rules: Rules,
    ) {
        let seen = match (seen, change) {
            (Some(seen), _) => seen.clone(),
            (None, Change::Write(_)) => Context::default(),
            (None, _) => self.included.clone().into(),
        };
        if self.value.kind() == Kind::Register {
            self.included.join(&seen.updates);
        }
        let dot = self.included.add_next(actor, now_ms);
        if self.value.kind() == Kind::Register {
            assert!(!seen.updates.contains(dot), "a write is later than all that it replaces");
        }
        self.totals.remove_from(&mut self.value);
        let totals = &mut self.totals;
        let deletions = &mut self.deletions;
        change.apply(
            &mut self.value,
            &mut Update { dot, seen, rules, totals, deletions, path: Path::default() },
        );
        self.totals.insert_into(&mut self.value);
        self.changed_ms = self.changed_ms.max(now_ms);
    }

    /// Merges another replica's object into this object.
    pub fn join(&mut self, other: &Self) {
        self.totals.remove_from(&mut self.value);
        let mut theirs = other.value.clone();
        other.totals.remove_from(&mut theirs);
        self.value = self.value.join(&self.included, &theirs, &other.included);
        self.totals.join(&other.totals);
        self.totals.insert_into(&mut self.value);
        self.deletions.join(&other.deletions);
        self.included.join(&other.included);
        self.changed_ms = self.changed_ms.max(other.changed_ms);
    }

    /// Keeps only the last write of each register, or none if a deletion is later. Returns how many were discarded.
    pub fn keep_last_write(&mut self) -> u64 {
        self.deletions.keep_last_write(&mut self.value)
    }

    /// True if the key is deleted.
    #[must_use]
    pub fn is_tombstone(&self) -> bool {
        self.value.is_empty()
    }
}

impl Wire for Object {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.changed_ms);
        self.included.encode(writer);
        if !self.totals.is_empty() || !self.deletions.is_empty() {
            writer.put_u8(HAS_TOTALS_OR_DELETIONS);
            self.totals.encode(writer);
            self.deletions.encode(writer);
        }
        self.value.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let changed_ms = reader.take_u64()?;
        let included = VersionVector::decode(reader)?;
        let (totals, deletions, kind) = match reader.take_u8()? {
            HAS_TOTALS_OR_DELETIONS => {
                (Totals::decode(reader)?, Deletions::decode(reader)?, Kind::decode(reader)?)
            }
            kind => (Totals::default(), Deletions::default(), Kind::from_number(kind)?),
        };
        let value = Value::decode_content(reader, kind, 0)?;
        Ok(Self { included, value, changed_ms, totals, deletions })
    }
}
