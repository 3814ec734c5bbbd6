//! Disks that are full, hang or corrupt data.

pub(crate) mod damage;
mod file_systems;
pub(crate) mod full;
pub(crate) mod hanging;
#[cfg(target_os = "linux")]
mod recovery;
pub(crate) mod reserve;
