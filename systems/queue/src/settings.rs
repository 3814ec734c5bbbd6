//! [`Settings`] and [`Counts`] of a queue.
//!
//! ```text
//! settings: length u64 | lease ms u64 | retry | retention ms u64
//! counts:   15 numbers of u64, in the order of the fields
//! ```

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::retry::Retry;

/// The settings of a queue. A task can override some of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The maximum number of tasks that are ready, delayed or reserved; 0 for no limit. Further puts are refused.
    pub length_max: u64,
    /// The length of a lease, in milliseconds.
    pub lease_ms: u64,
    /// How failed attempts are retried.
    pub retry: Retry,
    /// How long a completed or expired task is kept, in milliseconds.
    pub retention_ms: u64,
}

impl Default for Settings {
    /// No maximum length, leases of a minute, [`Retry::default`], and a retention of an hour.
    fn default() -> Self {
        Self { length_max: 0, lease_ms: 60_000, retry: Retry::default(), retention_ms: 3_600_000 }
    }
}

/// The statistics of a queue: its task counts by state, and totals since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Tasks that are ready.
    pub ready: u64,
    /// Ready tasks with a priority below [`URGENT_BELOW`](crate::URGENT_BELOW).
    pub urgent: u64,
    /// Tasks that are delayed.
    pub delayed: u64,
    /// Tasks that are reserved.
    pub reserved: u64,
    /// Dead letters.
    pub buried: u64,
    /// Completed tasks that are still kept.
    pub completed: u64,
    /// Expired tasks that are still kept.
    pub expired: u64,
    /// Total of puts.
    pub puts: u64,
    /// Total of deliveries.
    pub deliveries: u64,
    /// Total of completed tasks.
    pub completions: u64,
    /// Total of failed attempts, for whatever reason.
    pub failures: u64,
    /// Total of expired leases.
    pub timeouts: u64,
    /// Total of expired tasks.
    pub expirations: u64,
    /// Total of tasks that a client has deleted.
    pub deletions: u64,
    /// Total of pauses.
    pub pauses: u64,
}

impl Counts {
    /// The length of the queue: tasks that are ready, delayed or reserved.
    #[must_use]
    pub const fn length(&self) -> u64 {
        self.ready + self.delayed + self.reserved
    }

    /// All tasks that exist, in any state.
    #[must_use]
    pub const fn total(&self) -> u64 {
        self.length() + self.buried + self.completed + self.expired
    }

    /// Adds the counts of another queue.
    pub(crate) fn add(&mut self, other: &Self) {
        for (own, added) in self.fields_mut().into_iter().zip(other.fields()) {
            *own += added;
        }
    }

    /// Only the lifetime totals, without the counts of existing tasks.
    pub(crate) fn without_current(mut self) -> Self {
        for current in self.fields_mut().into_iter().take(7) {
            *current = 0;
        }
        self
    }

    fn fields(&self) -> [u64; 15] {
        let mut copy = *self;
        copy.fields_mut().map(|field| *field)
    }

    fn fields_mut(&mut self) -> [&mut u64; 15] {
        [
            &mut self.ready,
            &mut self.urgent,
            &mut self.delayed,
            &mut self.reserved,
            &mut self.buried,
            &mut self.completed,
            &mut self.expired,
            &mut self.puts,
            &mut self.deliveries,
            &mut self.completions,
            &mut self.failures,
            &mut self.timeouts,
            &mut self.expirations,
            &mut self.deletions,
            &mut self.pauses,
        ]
    }
}

impl Wire for Settings {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.length_max);
        writer.put_u64(self.lease_ms);
        self.retry.encode(writer);
        writer.put_u64(self.retention_ms);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            length_max: reader.take_u64()?,
            lease_ms: reader.take_u64()?,
            retry: Retry::decode(reader)?,
            retention_ms: reader.take_u64()?,
        })
    }
}

impl Wire for Counts {
    fn encode(&self, writer: &mut Writer) {
        self.fields().into_iter().for_each(|field| writer.put_u64(field));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut counts = Self::default();
        for field in counts.fields_mut() {
            *field = reader.take_u64()?;
        }
        Ok(counts)
    }
}
