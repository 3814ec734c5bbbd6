//! Executes a node's effects without I/O: writes the log, holds messages back until they may be sent, applies entries,
//! and transfers snapshots.
#![no_std]

extern crate alloc;

pub mod applier;
pub mod durability_gate;
pub mod envelope;
pub mod formats;
pub mod freshness;
pub mod log_writer;
#[cfg(test)]
mod map_storage;
mod request_error;
pub mod sessions;
pub mod snapshot;
mod space_gauge;
pub mod startup_check;

pub use applier::{Applier, ApplierOutput, SHORT_WORK_MAX, ShortLimits, ShortProgress};
pub use durability_gate::DurabilityGate;
pub use envelope::Envelope;
pub use freshness::{Freshness, LastReadIndex, ReadPath};
pub use log_writer::LogWriter;
pub use request_error::RequestError;
pub use snapshot::{
    ReceiverEffect, SenderEffect, SnapshotMessage, SnapshotReceiver, SnapshotSender,
};
pub use space_gauge::{AppliedSizes, DiskUse, SpaceGauge};
pub use startup_check::{TablesLogMismatch, check_tables_match_log};
