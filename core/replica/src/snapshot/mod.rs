//! Transfer of snapshots from one replica to another, in chunks.
//!
//! ```text
//!   sender                                receiver
//!   Chunk 0  meta, first pairs     ─▶     Begin, Store
//!                                  ◀─     Accepted 1
//!   Chunk 1  next pairs            ─▶     Store
//!   Chunk 2  next pairs            ─▶     Store
//!   ...                            ◀─     Accepted 2, Accepted 3, ...
//!   Chunk n  last pairs            ─▶     Store, the digest agrees: Finish
//!                                  ◀─     Accepted n + 1
//! ```
//! The first chunk is sent alone, then a window of chunks is in flight. So the transfer is as fast as the link, however
//! long a round trip takes, and neither side needs more memory than the window. The link may lose, duplicate, reorder
//! and damage messages. A lost chunk is sent again. A chunk that arrives too early waits for the missing ones, and a
//! duplicate is acknowledged again. A damaged chunk ends the stream. After a failure, the transfer starts again with a
//! new stream. Nothing of the snapshot is visible before [`ReceiverEffect::Finish`].

mod message;
mod receiver;
mod sender;
#[cfg(test)]
mod tests;

pub use message::{Chunk, SnapshotMessage};
pub use receiver::{ReceiverEffect, SnapshotReceiver};
pub use sender::{SenderEffect, SnapshotSender};

/// The size limit of a chunk in bytes. A single larger pair is sent alone.
pub const CHUNK_BYTES_MAX: usize = 256 << 10;

/// The maximum number of chunks in flight.
const WINDOW: u64 = 16;
