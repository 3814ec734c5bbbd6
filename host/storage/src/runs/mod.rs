//! Sorted runs: a log-structured merge tree (O'Neil and others, 1996) for a table whose keys are ordered by a hash.
//!
//! The writes of a flush are scattered over such a table, so a large B-tree would rewrite a page for each of them.
//! Instead they become a new run: a B-tree of its own in the same file, written from left to right with full pages.
//!
//! ```text
//!   flush ─▶ run 19  run 18        level 0    a read takes the value of the newest run that has the key;
//!            run 17                level 1    a Bloom filter for each run skips the others
//!            pairs                            the main tree, which also has all other tables
//! ```
//! - A deletion removes its key from every run. There are no tombstones, so a scan never passes deleted keys.
//! - After each flush, all merges continue in proportion to its size. Each step is a transaction that moves the
//!   smallest keys out of the inputs. So a merge needs little extra space, and nothing to recover after a crash.
//!
//! `writer.rs` stores a flush, `manifest.rs` decides what is merged, and `merge.rs` does it.
//! `merged.rs` reads several runs as one.

mod manifest;
mod merge;
mod merged;
#[cfg(test)]
mod space_tests;
#[cfg(test)]
pub(crate) mod tests;
mod writer;

pub(crate) use manifest::{Manifest, Run, RunFilter};
pub(crate) use merged::for_each_version;
pub(crate) use writer::{FlushWriter, Space};
