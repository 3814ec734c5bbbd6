//! Processes and pipes on Windows.

pub(crate) mod cleaner;
pub(crate) mod executables;
pub(crate) mod group;
pub(crate) mod measure;
pub(crate) mod pipes;
