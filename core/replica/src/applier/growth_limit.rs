//! [`GrowthLimit`]: refuses a command whose result is far larger than its entry and does not fit on the leader's disk.
//!
//! ```text
//! table 5   nothing   large growth max u64 | session bytes max u64 | large growth u64
//! ```
//! The limits come from the last tick that carried limits. "Large growth" is the total that commands with large results
//! have added to the tables. Other commands are refused before they reach the log, because their size is known by then.

use kernel::{
    DecodeError, DiskLimits, Entry, EntryKind, FatalError, Growth, ReadView, Reader, StateMachine,
    TableId, Tables, Wire, Writer,
};

const LIMITS: TableId = TableId(5);

/// A result is large if it exceeds twice the size of its entry by more than this many bytes.
const SMALL_RESULT_BYTES: u64 = 64 << 10;

/// The limits in the log, and how much of them is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GrowthLimit {
    pub(super) limits: DiskLimits,
    pub(super) large_growth_bytes: u64,
}

/// How the result of an entry compares with the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ResultFit {
    /// The limit does not apply.
    Exempt,
    /// It is large, and fits.
    Fits,
    TooLarge,
}

impl GrowthLimit {
    pub(super) const NONE: Self = Self { limits: DiskLimits::NONE, large_growth_bytes: 0 };

    pub(super) fn read(view: &ReadView) -> Result<Self, FatalError> {
        let malformed = |_| FatalError::Corrupt("the row of the disk limits is malformed".into());
        view.get(LIMITS, &[])?.map_or(Ok(Self::NONE), Self::from_bytes).map_err(malformed)
    }

    /// Stores the limits in `entry`, if it is a tick that carries limits.
    pub(super) fn update(&mut self, entry: &Entry, tables: &mut Tables) -> Result<(), FatalError> {
        if entry.kind() != EntryKind::Tick || entry.data().is_empty() {
            return Ok(());
        }
        self.limits = DiskLimits::from_bytes(entry.data().clone()).map_err(|_| {
            FatalError::StateMachine(alloc::format!("tick {} has malformed limits", entry.id()))
        })?;
        tables.put(LIMITS, &[], &self.to_bytes())
    }

    /// Compares the result of an entry with the limit. Rows that replace others count too, because a flush writes them
    /// before it frees the old ones.
    pub(super) fn compare<S: StateMachine>(self, entry: &Entry, result_bytes: u64) -> ResultFit {
        let is_limited = result_bytes > SMALL_RESULT_BYTES + 2 * entry.size()
            && entry.kind() == EntryKind::Command
            && self != Self::NONE
            && matches!(S::growth(entry.data()), Growth::Small | Growth::Unbounded);
        let room_bytes = self.limits.large_growth_bytes_max.saturating_sub(self.large_growth_bytes);
        match (is_limited, result_bytes <= room_bytes) {
            (false, _) => ResultFit::Exempt,
            (true, true) => ResultFit::Fits,
            (true, false) => ResultFit::TooLarge,
        }
    }

    /// Counts what a large result has added to the tables.
    pub(super) fn add(&mut self, growth_bytes: i64, tables: &mut Tables) -> Result<(), FatalError> {
        let added_bytes = u64::try_from(growth_bytes).unwrap_or(0);
        self.large_growth_bytes = self.large_growth_bytes.saturating_add(added_bytes);
        tables.put(LIMITS, &[], &self.to_bytes())
    }
}

impl Wire for GrowthLimit {
    fn encode(&self, writer: &mut Writer) {
        self.limits.encode(writer);
        writer.put_u64(self.large_growth_bytes);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { limits: DiskLimits::decode(reader)?, large_growth_bytes: reader.take_u64()? })
    }
}
