//! Disks that lose, corrupt or mix up data. Each kind of damage has its own message and exit code, and a cluster
//! restores what one disk has lost.

mod copies;
pub(crate) mod data_folder;
mod forks;
mod pages;
mod repair;
pub(crate) mod rollback;
mod startup_checks;
mod torn_write;
