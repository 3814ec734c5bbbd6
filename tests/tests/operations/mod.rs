//! What an operator relies on, whichever system the nodes run.
//!
//! `ARCHIPEL_KILLS=100` sets the number of kills, and `ARCHIPEL_SEED` their seed; `ARCHIPEL_LONG=1` makes the other
//! tests longer.

pub(crate) mod access;
mod backup;
pub(crate) mod cluster;
mod cluster_report;
mod dashboard;
pub(crate) mod disks;
mod doctor;
mod incidents;
pub(crate) mod limits;
mod listings;
mod lost_folders;
mod probes;
mod replay;
mod traces;
pub(crate) mod upgrade;
mod without_proc;
