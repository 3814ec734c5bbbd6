//! The tables on disk: one file for each generation, such as `tables/3.redb`, and the threads that flush and verify it.
//! The crate `storage` contains the database code itself.

mod block_checksums;
mod file_owner;
mod flush_plan;
mod flush_thread;
mod generation_file;
mod overlay_file;
mod paced_file;
mod rebase;
mod reclaim;
mod verify_thread;
mod write_buffer;
mod yielding;

pub(crate) use file_owner::{FileOwner, NodeOwner};
pub(crate) use flush_thread::{FlushOutcome, FlushThread, FlushWork};
pub(crate) use generation_file::{
    BulkLoad, FileDatabase, copy_path, create, damaged_path, open, open_read_only, rewrite,
};
pub(crate) use verify_thread::VerifyThread;

#[cfg(test)]
mod tests;
