//! [`StringValue`]: Redis' string. A long one is stored in parts, so that a byte of it can be read or changed without
//! the others.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, Reader, Wire, Writer};

use crate::{reply::Reply, tables::StoreTables};

/// Longer strings are stored in parts of this size.
const PART_BYTES: u64 = 64 << 10;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StringValue {
    /// All bytes.
    Whole(Bytes),
    /// Parts of the same length, except the last one.
    InParts { object: u64, length: u64 },
}

impl StringValue {
    /// Stores some bytes.
    pub(crate) fn new(tables: &mut StoreTables<'_>, bytes: &[u8]) -> Result<Self, FatalError> {
        let length = bytes.len() as u64;
        if length <= PART_BYTES {
            return Ok(Self::Whole(Bytes::copy_from_slice(bytes)));
        }
        let object = tables.new_object();
        for (number, part) in (0..).zip(bytes.chunks(usize_of(PART_BYTES))) {
            tables.put_part(object, number, part)?;
        }
        Ok(Self::InParts { object, length })
    }

    pub(crate) const fn len(&self) -> u64 {
        match self {
            Self::Whole(bytes) => bytes.len() as u64,
            Self::InParts { length, .. } => *length,
        }
    }

    /// All bytes.
    pub(crate) fn all(&self, tables: &StoreTables<'_>) -> Result<Bytes, FatalError> {
        self.read(tables, 0..self.len())
    }

    /// Writes all bytes as a bulk string. A read copies them part by part, so that they are not in memory twice.
    pub(crate) fn reply(
        &self,
        tables: &StoreTables<'_>,
        reply: &mut Reply,
    ) -> Result<(), FatalError> {
        match self {
            Self::Whole(bytes) => reply.bulk(bytes),
            // An entry must reach its limits at the same point as on replicas of earlier versions.
            Self::InParts { .. } if !tables.is_read_only() => {
                let bytes = self.all(tables)?;
                reply.bulk(&bytes);
                tables.memory.release_copy(bytes.len());
            }
            Self::InParts { object, length } => {
                if reply.begin_bulk(usize_of(*length)) {
                    for number in 0..length.div_ceil(PART_BYTES) {
                        reply.append(&tables.part(*object, part_number(number))?);
                    }
                    reply.append(b"\r\n");
                }
            }
        }
        Ok(())
    }

    /// A range of the bytes, which must exist.
    pub(crate) fn read(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
    ) -> Result<Bytes, FatalError> {
        let object = match self {
            Self::Whole(bytes) => {
                return Ok(bytes.slice(usize_of(range.start)..usize_of(range.end)));
            }
            Self::InParts { object, .. } => *object,
        };
        let length = usize_of(range.end - range.start);
        tables.hold_copy(length)?;
        let mut bytes = Vec::with_capacity(length);
        for number in range.start / PART_BYTES..range.end.div_ceil(PART_BYTES) {
            let part = tables.part(object, part_number(number))?;
            let part_start = number * PART_BYTES;
            let end = range.end.min(part_start + part.len() as u64) - part_start;
            bytes.extend_from_slice(
                &part[usize_of(range.start.max(part_start) - part_start)..usize_of(end)],
            );
        }
        Ok(Bytes::from(bytes))
    }

    /// Writes bytes at an offset. Any gap after the old end is filled with zeros.
    pub(crate) fn write(
        self,
        tables: &mut StoreTables<'_>,
        offset: u64,
        bytes: &[u8],
    ) -> Result<Self, FatalError> {
        let end = offset + bytes.len() as u64;
        let length = self.len();
        let (object, parts) = match self {
            Self::Whole(ref whole) if end.max(length) <= PART_BYTES => {
                let mut bytes_after = whole.to_vec();
                bytes_after.resize(usize_of(end.max(length)), 0);
                bytes_after[usize_of(offset)..usize_of(end)].copy_from_slice(bytes);
                return Ok(Self::Whole(Bytes::from(bytes_after)));
            }
            Self::Whole(whole) => {
                let object = tables.new_object();
                if !whole.is_empty() {
                    tables.put_part(object, 0, &whole)?;
                }
                (object, u64::from(!whole.is_empty()))
            }
            Self::InParts { object, length } => (object, length.div_ceil(PART_BYTES)),
        };
        // The parts between the old end and the new bytes are created too.
        for number in (offset.min(length)) / PART_BYTES..end.div_ceil(PART_BYTES) {
            let part_start = number * PART_BYTES;
            let mut part = if number < parts {
                tables.part(object, part_number(number))?.to_vec()
            } else {
                Vec::new()
            };
            let part_end = end.max(length).min(part_start + PART_BYTES) - part_start;
            part.resize(usize_of(part_end), 0);
            let from = offset.clamp(part_start, part_start + part_end);
            let to = end.clamp(part_start, part_start + part_end);
            if from < to {
                let new = &bytes[usize_of(from - offset)..usize_of(to - offset)];
                part[usize_of(from - part_start)..usize_of(to - part_start)].copy_from_slice(new);
            }
            tables.put_part(object, part_number(number), &part)?;
        }
        Ok(Self::InParts { object, length: end.max(length) })
    }
}

impl Wire for StringValue {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Whole(bytes) => {
                writer.put_u8(0);
                writer.put_raw(bytes);
            }
            Self::InParts { object, length } => {
                writer.put_u8(1);
                writer.put_u64(*object);
                writer.put_u64(*length);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            0 => Ok(Self::Whole(reader.take_rest())),
            1 => Ok(Self::InParts { object: reader.take_u64()?, length: reader.take_u64()? }),
            _ => Err(DecodeError("a string, whole or in parts")),
        }
    }
}

fn usize_of(count: u64) -> usize {
    usize::try_from(count).expect("a string fits in memory")
}

fn part_number(part: u64) -> u32 {
    u32::try_from(part).expect("a string has fewer than 2^32 parts")
}
