//! [`Context`]: what a client has seen of a key, and passes back with its next change.
//!
//! ```text
//! without totals   version vector
//! with totals      u32::MAX | version vector | count u32 | for each: id u64, counter u64, sum i128
//! ```

use alloc::collections::BTreeMap;

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{value::Reading, version_vector::VersionVector};

/// A marker that replaces the length of the version vector if running totals follow the vector.
const HAS_TOTALS: u32 = u32::MAX;

/// The causal context of a change: it replaces or removes these updates, and no others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Context {
    /// The updates that the client has seen.
    pub updates: VersionVector,
    /// The running totals of counters as the client has seen them, by their ids. A replica keeps only the latest sum of
    /// each, so it cannot compute an earlier one from the updates.
    pub(crate) totals: BTreeMap<u64, Reading>,
}

impl Context {
    /// True if every update number is low enough that a real clock could have produced it.
    #[must_use]
    pub fn is_plausible(&self, now_ms: u64) -> bool {
        self.updates.is_plausible(now_ms)
    }
}

impl From<VersionVector> for Context {
    fn from(updates: VersionVector) -> Self {
        Self { updates, totals: BTreeMap::new() }
    }
}

impl Wire for Context {
    fn encode(&self, writer: &mut Writer) {
        if self.totals.is_empty() {
            self.updates.encode(writer);
            return;
        }
        writer.put_u32(HAS_TOTALS);
        self.updates.encode(writer);
        writer.put_count(self.totals.len());
        for (id, reading) in &self.totals {
            writer.put_u64(*id);
            reading.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let count = reader.take_u32()?;
        if count != HAS_TOTALS {
            return VersionVector::decode_entries(reader, count).map(Self::from);
        }
        let updates = VersionVector::decode(reader)?;
        let totals = (0..reader.take_u32()?)
            .map(|_| Ok((reader.take_u64()?, Reading::decode(reader)?)))
            .collect::<Result<_, DecodeError>>()?;
        Ok(Self { updates, totals })
    }
}
