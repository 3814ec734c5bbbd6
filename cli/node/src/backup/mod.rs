//! Reads and checks backups: before a restore, and after `archipel backup` has written one.

pub mod input;
pub mod meter;
pub mod summary;

/// The file name that stands for standard input or standard output.
pub const STANDARD_STREAM: &str = "-";
