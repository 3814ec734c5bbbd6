//! [`FormatVersion`]: which encodings a build can read, and which ones a group may write.
//!
//! Encodings are only ever added, so a build can read everything that earlier builds have written. During an upgrade,
//! the upgraded nodes must not write what the others cannot read yet. So each node puts the latest format that it can
//! read into the log ([`EntryKind::Format`](crate::EntryKind::Format)), and the group writes the latest format that all
//! members can read.
//!
//! To add a kind of message, entry, command or row:
//!
//! 1. Raise [`FormatVersion::LATEST`] and say there what the format adds.
//! 2. Write the new kind only once the group has reached that format. A server asks for the group's format
//!    (`written_format`) before it sends something new.
//! 3. Raise the format in `tests/next-version.patch`, which makes the version after this one for upgrade tests.
//! 4. Create the data folder that `tests/promises/README.md` describes, so that all later versions must open it.

use core::fmt;

use bytes::Bytes;

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    outcome::FatalError,
    tables::{ReadTables, TableId},
};

/// The table of the latest format that each node can read, by node id. The empty key holds the format that the group
/// writes.
pub const FORMATS: TableId = TableId(4);

/// The version of all encodings on disks and between nodes. A build that can read a format can read all earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FormatVersion(pub u16);

impl FormatVersion {
    /// The first format, which every build can read.
    pub const FIRST: Self = Self(1);

    /// The latest format that this build can read. These formats have added:
    ///
    /// 2. No new bytes, but nodes may issue tokens, leases and sessions that belong to a user.
    /// 3. Leases can be renewed many at a time. The work queue knows the time of day, and releases the deduplication
    ///    keys of dead letters.
    /// 4. Chat rooms can be given up. The store deletes unneeded data before it evicts keys.
    /// 5. The store accepts transactions of any length in chunks.
    /// 6. The work of an entry is limited. A retry is compared with the first request. Some results of the store and
    ///    the key/value store are corrected.
    /// 7. The store has the other data commands of Redis 7. Chat messages can be edited and deleted. The shop lists the
    ///    orders of each customer. The work queue ends a delay on time even if the delay began before the queue had
    ///    the time of day.
    /// 8. The store empties and swaps large databases in constant time.
    /// 9. The epoch of a new chat room depends on the time of day.
    /// 10. The leaderless store has pings, checkpoints, objects in parts, and exact and timed deletions.
    /// 11. The store has the commands of Redis 7.4 and some of Redis 8, among them hash fields that expire.
    /// 12. The store keeps new keys in sorted runs on disk.
    /// 13. No new bytes, but the store changes a member of a collection with less counted work, and a score in place.
    /// 14. Calls that share the key of a lock withdraw from it one by one. An entry is refused if its results take far
    ///     more memory than its input. Times from a wrong clock are distrusted. A flush may have a journal.
    /// 15. The first entry of a term sets the time of day, and leases keep their remaining time. Only keys and
    ///     functions count towards `maxmemory`, and published messages are not stored. A closed chat room is deleted
    ///     when its modes lapse. A journal has deletions as bitmaps. A compaction can include the current revision.
    /// 16. A tick may have the limits of the leader's disk, which refuse large results and new sessions. A chat room
    ///     that a later operator has closed keeps the messages from before. A long delay takes its timer with it.
    /// 17. A lapse hides chat messages instead of deleting them, reads count as use of a room, and `root` can clear
    ///     it. Deletions, known clients and the keys that nodes make may exceed the limit of sessions. The limit of
    ///     the store's chunks has its own error. A node can read the clock of a stalled leader. Nodes exchange hellos.
    ///     A script that is stopped invalidates no caches and aborts no `WATCH`.
    /// 18. The chat deletes the read positions of deleted rooms.
    /// 19. Every way to close or silence a chat room without an owner lapses. Guests keep what they could read.
    /// 20. The store publishes events and aborts a `WATCH` when Redis does. Scripts can call `INFO` and `PUBSUB`.
    /// 21. The store refuses a write or a script that does not fit into the memory of its smallest member.
    /// 22. So does the key/value store, which also ends a large lease in steps. The store counts more of its lists.
    /// 23. The tables record the first entry of each term, so that members notice if their histories have forked.
    pub const LATEST: Self = Self(23);

    /// The format that the group writes, according to its tables.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub fn of_group(view: &impl ReadTables) -> Result<Self, FatalError> {
        Self::from_row(view.get(FORMATS, &[])?)
    }

    /// Decodes a row of [`FORMATS`]. A node without a row reads the first format.
    ///
    /// # Errors
    /// A [`FatalError`] if the row is malformed.
    pub fn from_row(row: Option<Bytes>) -> Result<Self, FatalError> {
        let malformed = |_| FatalError::Corrupt("a format row is malformed".into());
        row.map_or(Ok(Self::FIRST), Self::from_bytes).map_err(malformed)
    }
}

impl fmt::Display for FormatVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, formatter)
    }
}

impl Wire for FormatVersion {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u16(self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u16()? {
            0 => Err(DecodeError("a format version of at least 1")),
            number => Ok(Self(number)),
        }
    }
}
