//! Chooses the command for a compaction.
//!
//! An ordinary compaction keeps the tombstones of its own revision. After one request has deleted many keys, these can
//! be as large as the data was. Compacting a later revision would remove them, but a full disk accepts no write that
//! would create one. In that case the command removes the tombstones too.

use framework::NodeHandle;
use kernel::{FormatVersion, ReadView};
use kv::{COMPACT_PAST_FORMAT, Command, events};

/// With at least this many bytes of free disk space, tombstones are kept, as in etcd.
const AMPLE_ROOM_BYTES: u64 = 128 << 20;

/// Up to this many bytes of tombstones are kept, however full the disk is.
const TOMBSTONE_BYTES_MAX: usize = 256 << 10;

/// The command that compacts up to `revision`, and also removes its tombstones if the disk needs their space.
#[must_use]
pub fn command(node: &NodeHandle, view: &ReadView, revision: u64) -> Command {
    // Ignoring read errors is safe: if the tables cannot be read, the node stops anyway.
    let needs_their_space = node.metrics().disk_room_bytes < AMPLE_ROOM_BYTES
        && FormatVersion::of_group(view).is_ok_and(|format| format >= COMPACT_PAST_FORMAT)
        && events::tombstones_exceed(view, revision, TOMBSTONE_BYTES_MAX).unwrap_or(false);
    if needs_their_space {
        Command::CompactPast { revision }
    } else {
        Command::Compact { revision }
    }
}
