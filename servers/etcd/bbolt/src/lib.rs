//! The file format of bbolt, the storage engine of etcd: a streaming writer, and a reader that trusts nothing.
//!
//! A snapshot of etcd is such a file, followed by its SHA-256. With this crate, `etcdctl snapshot save` gets from
//! archipel a file that etcd can restore, and archipel can read a snapshot of etcd.
//!
//! ```text
//!   page     0       1        2         3 ...
//!         ┌──────┬──────┬──────────┬────────┬────────┬─────┬────────┬──────┐
//!         │ meta │ meta │ freelist │  leaf  │  leaf  │ ... │ branch │ root │
//!         └──┬───┴──┬───┴──────────┴────────┴────────┴─────┴────────┴──▲───┘
//!            └──────┴───────── the page of the root bucket ────────────┘
//! ```
//! A file is a tree of pages. The root bucket contains buckets, and each bucket contains pairs in key order. Both are
//! B+ trees with the same kinds of pages (`format.rs` has their layout). Only the metas have a checksum. Damage to
//! other pages that the reader cannot detect is found by the SHA-256 at the end of a snapshot.
//!
//! # Writing takes two passes
//!
//! The metas come first. They name the root and the number of pages, and a stream cannot be corrected afterwards.
//! Branches cannot be written before their children either: bbolt finds a page by its first key in the parent, so a
//! parent repeats keys that are only known later. So the pairs are written twice, from the same read view and by the
//! same code: the first pass writes into [`Nowhere`] and returns the [`Layout`], and the second one writes into the
//! sink. This buffers only a page or two for each level of the tree and needs no temporary file. The size is known
//! before the first byte, and etcd's protocol has the remaining size in each message.
//!
//! ```
//! # use archipel_bbolt::{Layout, Reader, Sink, WriteError, Writer};
//! fn walk<S: Sink>(mut writer: Writer<S>) -> Result<Layout, WriteError<S::Error>> {
//!     writer.bucket(b"key")?;
//!     writer.pair(b"a", b"1")?;
//!     writer.pair(b"b", b"2")?;
//!     writer.bucket(b"lease")?;
//!     writer.finish()
//! }
//!
//! let layout = walk(Writer::measuring()).unwrap();
//! let mut file = Vec::new();
//! let sink = |bytes: &[u8]| -> Result<(), ()> { Ok(file.extend_from_slice(bytes)) };
//! walk(Writer::new(layout, sink).unwrap()).unwrap();
//! assert_eq!(file.len() as u64, layout.file_bytes());
//!
//! let reader = Reader::open(&file[..]).unwrap();
//! let bucket = reader.bucket(b"key").unwrap().unwrap();
//! let mut pairs = reader.pairs(&bucket).unwrap();
//! assert_eq!(pairs.next_pair().unwrap().unwrap().value, b"1");
//! ```
#![no_std]

extern crate alloc;

mod format;
mod meta;
mod read;
mod write;

pub use format::{KEY_BYTES_MAX, PAGE_BYTES, PageId, VALUE_BYTES_MAX};
pub use read::{
    Bucket, Buckets, ElementFlaw, MetaFlaw, PageFlaw, Pair, Pairs, ReadError, Reader, Source,
};
pub use write::{Layout, Nowhere, Sink, WriteError, Writer};
