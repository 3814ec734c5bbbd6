//! Reads and checks backups: before a restore, and after `archipel backup` has written one.

pub mod input;
pub mod meter;
pub mod summary;

/// The name of standard input and standard output in place of a file.
pub const STANDARD_STREAM: &str = "-";
