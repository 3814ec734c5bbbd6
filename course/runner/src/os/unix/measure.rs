//! Measures nodes: in `/proc` if there is one, and otherwise with `ps`.

use super::{proc_fs, ps};
use crate::{process::Process, usage::Usage};

/// What each of these nodes uses.
pub(crate) fn measure(nodes: &[&Process]) -> Vec<Usage> {
    if proc_fs::exists() {
        proc_fs::measure(&nodes.iter().map(|node| (node.id(), &*node.folder)).collect::<Vec<_>>())
    } else {
        ps::measure(&nodes.iter().map(|node| node.id()).collect::<Vec<_>>())
    }
}

/// Whether a thread of these processes runs or waits for a processor, if the system says so.
pub(crate) fn is_runnable(processes: &[u32]) -> Option<bool> {
    proc_fs::exists().then(|| proc_fs::is_runnable(processes))
}
