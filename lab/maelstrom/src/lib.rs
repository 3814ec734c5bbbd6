//! Tests anybody's program under faults, and judges it. The program speaks the protocol of Jepsen's Maelstrom: one JSON
//! message to a line. `docs/lab.md` is the manual.
//!
//! This crate has no clock, process, file or socket. It says which node runs next, and is told what that node wrote.

pub mod disk;
pub mod history;
pub mod message;
pub mod options;
pub mod scenes;
pub mod services;
pub mod turn;
pub mod verdict;
pub mod workloads;

/// Nanoseconds in a millisecond.
pub const MILLISECOND_NS: u64 = 1_000_000;
/// Nanoseconds in a second.
pub const SECOND_NS: u64 = 1_000_000_000;
