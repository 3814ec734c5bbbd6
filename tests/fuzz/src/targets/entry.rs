//! Entries, records and memberships, as they arrive from the log and from other nodes, protected by a checksum.

use kernel::{Bytes, Entry, Membership, Record, checksum::crc32c};

use crate::check_codec;

pub(super) fn run(data: &[u8]) {
    // An attacker can compute checksums, so the input gets a valid checksum.
    let frame = [&crc32c(data).to_le_bytes(), data].concat();
    if let Ok(entry) = Entry::from_frame(Bytes::from(frame)) {
        assert!(entry.is_intact(), "a decoded entry matches its checksum");
        assert_eq!(Entry::new(*entry.head(), entry.data()), entry, "an entry has one encoding");
    }
    let _: Option<Record> = check_codec(data);
    let _: Option<Membership> = check_codec(data);
}
