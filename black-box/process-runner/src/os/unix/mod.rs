//! Processes and pipes on Linux and macOS.

pub(crate) mod cleaner;
pub(crate) mod executables;
mod family;
pub(crate) mod group;
pub(crate) mod measure;
pub(crate) mod pipes;
