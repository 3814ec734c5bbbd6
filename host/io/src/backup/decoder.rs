//! [`BackupDecoder`]: checks and decodes a backup while its bytes arrive.

use std::fmt;

use bytes::{Buf, Bytes, BytesMut};
use kernel::{ClusterTime, DecodeError, EntryId, FormatVersion, Reader, TableId, Wire};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{BackupHeader, END, HEADER, MAGIC, ROWS, Row};

const LENGTHS_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 8;

/// A verified frame of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// The first frame.
    Header(BackupHeader),
    /// Rows that follow all earlier ones in the order of the tables.
    Rows(Vec<Row>),
    /// The last frame.
    End,
}

/// Why a backup cannot be used. Its text continues a sentence that begins with the name of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupError {
    /// The frame at this offset is not what was written.
    Damaged(u64),
    /// The bytes end at this offset, before the backup does.
    Truncated(u64),
    /// More bytes follow the end of the backup, which is at this offset.
    TrailingBytes(u64),
    /// The rows have a format that this build cannot read.
    NewerFormat(FormatVersion),
}

/// Decodes a backup.
#[derive(Debug, Default)]
pub struct BackupDecoder {
    received: BytesMut,
    /// The offset of `received` in the file.
    offset: u64,
    checksum: u64,
    last_row: Option<(TableId, Bytes)>,
    has_header: bool,
    has_ended: bool,
}

impl BackupDecoder {
    /// Adds the next bytes of the file.
    pub fn push(&mut self, bytes: &[u8]) {
        self.received.extend_from_slice(bytes);
    }

    /// The next frame; `None` if it needs more bytes.
    ///
    /// # Errors
    /// [`BackupError`] says what is wrong with the file.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, BackupError> {
        if self.has_ended && !self.received.is_empty() {
            return Err(BackupError::TrailingBytes(self.offset));
        }
        let damaged = BackupError::Damaged(self.offset);
        let prefix = if self.has_header { &[] } else { MAGIC };
        let start = prefix.len() + LENGTHS_BYTES;
        let Some(mut lengths) = self.received.get(prefix.len()..start) else {
            return Ok(None);
        };
        // Check the length first, or a corrupt length would exhaust memory before the checksum is verified.
        let length = lengths.get_u32_le();
        if lengths.get_u32_le() != !length || !self.received.starts_with(prefix) {
            return Err(damaged);
        }
        let end = start + length as usize;
        if self.received.len() < end + CHECKSUM_BYTES {
            return Ok(None);
        }
        let content = self.received.split_to(end).freeze().slice(start..);
        self.offset += (end + CHECKSUM_BYTES) as u64;
        self.checksum = xxh3_64_with_seed(&content, self.checksum);
        if self.received.get_u64_le() != self.checksum {
            return Err(damaged);
        }
        match self.decode(&mut Reader::new(content)).map_err(|_| damaged)? {
            Frame::Header(header) if header.format > FormatVersion::LATEST => {
                Err(BackupError::NewerFormat(header.format))
            }
            frame => Ok(Some(frame)),
        }
    }

    /// Checks that the whole backup was decoded.
    ///
    /// # Errors
    /// [`BackupError::Truncated`].
    pub fn finish(&self) -> Result<(), BackupError> {
        let bytes = self.offset + self.received.len() as u64;
        if self.has_ended { Ok(()) } else { Err(BackupError::Truncated(bytes)) }
    }

    fn decode(&mut self, reader: &mut Reader) -> Result<Frame, DecodeError> {
        match (reader.take_u8()?, std::mem::replace(&mut self.has_header, true)) {
            (HEADER, false) => Ok(Frame::Header(BackupHeader {
                format: FormatVersion::decode(reader)?,
                system: reader.take_string()?,
                created_ms: reader.take_u64()?,
                applied: EntryId::decode(reader)?,
                cluster_time: ClusterTime::decode(reader)?,
            })),
            (ROWS, true) => self.decode_rows(reader).map(Frame::Rows),
            (END, true) => {
                self.has_ended = true;
                Ok(Frame::End)
            }
            _ => Err(DecodeError("a header, then rows, then the end")),
        }
    }

    fn decode_rows(&mut self, reader: &mut Reader) -> Result<Vec<Row>, DecodeError> {
        let mut rows = Vec::new();
        while reader.remaining() > 0 {
            let table = TableId(reader.take_u8()?);
            let key = reader.take_bytes()?;
            let previous = self.last_row.replace((table, key.clone()));
            if previous >= self.last_row || table.0 == u8::MAX {
                return Err(DecodeError("ascending rows of tables below 255"));
            }
            rows.push((table, key, reader.take_bytes()?));
        }
        Ok(rows)
    }
}

impl fmt::Display for BackupError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(offset) => {
                write!(
                    formatter,
                    "is damaged in the part that begins at byte {offset}. Use another copy."
                )
            }
            Self::Truncated(bytes) => {
                write!(formatter, "is truncated: it ends after {bytes} bytes. Use another copy.")
            }
            Self::TrailingBytes(offset) => write!(
                formatter,
                "is damaged: the backup ends after {offset} bytes, but more follow. Use another copy."
            ),
            Self::NewerFormat(format) => write!(
                formatter,
                "has the format {format}, and this build reads formats up to {}. Use the version that made it, or a \
                 later one.",
                FormatVersion::LATEST
            ),
        }
    }
}
