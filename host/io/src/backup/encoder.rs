//! [`BackupEncoder`]: turns rows into the frames of a backup.

use bytes::Bytes;
use kernel::{Wire, Writer};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{BackupHeader, END, HEADER, MAGIC, ROWS, Row};

/// Encodes a backup. The file consists of all returned bytes, in order.
#[derive(Debug)]
pub struct BackupEncoder {
    checksum: u64,
}

impl BackupEncoder {
    /// Begins a backup, and returns its first bytes.
    #[must_use]
    pub fn begin(header: &BackupHeader) -> (Self, Bytes) {
        let mut content = Writer::default();
        content.put_u8(HEADER);
        header.format.encode(&mut content);
        content.put_bytes(header.system.as_bytes());
        content.put_u64(header.created_ms);
        header.applied.encode(&mut content);
        header.cluster_time.encode(&mut content);
        let mut encoder = Self { checksum: 0 };
        let frame = encoder.frame(content.as_slice());
        (encoder, [MAGIC, &frame].concat().into())
    }

    /// Encodes the next rows. There may be none.
    pub fn rows(&mut self, rows: &[Row]) -> Bytes {
        let mut content = Writer::default();
        content.put_u8(ROWS);
        for (table, key, value) in rows {
            content.put_u8(table.0);
            content.put_bytes(key);
            content.put_bytes(value);
        }
        self.frame(content.as_slice())
    }

    /// Returns the last bytes of the backup.
    #[must_use]
    pub fn end(mut self) -> Bytes {
        self.frame(&[END])
    }

    fn frame(&mut self, content: &[u8]) -> Bytes {
        let length = u32::try_from(content.len()).expect("a frame is far below 4 GiB");
        self.checksum = xxh3_64_with_seed(content, self.checksum);
        let inverted = (!length).to_le_bytes();
        let length = length.to_le_bytes();
        [&length, &inverted, content, &self.checksum.to_le_bytes()].concat().into()
    }
}
