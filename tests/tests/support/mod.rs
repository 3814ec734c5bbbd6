//! What several folders share. Processes, ports and waiting are in `tests/harness`.

pub(crate) mod load;
pub(crate) mod recorder;
pub(crate) mod report;
pub(crate) mod scripts;
pub(crate) mod shrink;
pub(crate) mod steady;
