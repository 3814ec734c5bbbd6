//! A segment: a file of fixed size, which is created full of zeros before it is needed.
//!
//! ```text
//! 0                header: one sector, the rest zero
//! 4096             batches, each a whole number of sectors, one after the other
//! size - 512       seal: written once the log continues in the next segment
//!
//! header   magic u64 | version u16 | cluster u128 | node u64 | disk u128 | incarnation u64
//!          | segment u64 | bytes u64 | salt u64 | first batch u64 | chain u128 before that batch
//! seal     version u16 | first batch of the next segment u64 | chain u128 before that batch
//! ```
//! The first batch of a segment repeats the state of the log (see [`batch`](crate::batch)), so that older segments can
//! be removed without writing anything again.

use alloc::vec::Vec;

use kernel::{
    Bytes, ClusterId, DecodeError, DiskId, Incarnation, NodeId, Reader, Wire as _, Writer,
};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    disk::SegmentNumber,
    sector::{self, SECTOR_BYTES, Sector, SectorPosition},
};

/// The position of the first batch.
pub(crate) const HEADER_BYTES: u64 = 4096;

/// The size of the seal.
pub(crate) const SEAL_BYTES: u64 = SECTOR_BYTES as u64;

const MAGIC: u64 = u64::from_le_bytes(*b"archilog");
const VERSION: u16 = 1;

/// Headers have a fixed salt, because they are read before the salt of the segment is known.
const HEADER_POSITION: SectorPosition = SectorPosition { salt: MAGIC, batch: 0, position: 0 };

/// The batch number of the seal, which no real batch has.
const SEAL_BATCH: u64 = u64::MAX;

/// The owner of a log. Files of another cluster, replica or disk are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster.
    pub cluster: ClusterId,
    /// The replica.
    pub node: NodeId,
    /// The data folder.
    pub disk: DiskId,
}

impl Identity {
    /// A number that differs for each segment of each log.
    pub(crate) fn salt(&self, segment: SegmentNumber) -> u64 {
        let mut writer = Writer::with_capacity(48);
        self.encode(&mut writer);
        writer.put_u64(segment.0);
        xxh3_64(&writer.into_vec())
    }

    fn encode(&self, writer: &mut Writer) {
        self.cluster.encode(writer);
        self.node.encode(writer);
        self.disk.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster: ClusterId::decode(reader)?,
            node: NodeId::decode(reader)?,
            disk: DiskId::decode(reader)?,
        })
    }
}

/// The connection between a batch and the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    /// The number of the next batch.
    pub(crate) batch: u64,
    /// The hash of all batches before it.
    pub(crate) chain: u128,
}

/// The header of a segment, in its first sector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) identity: Identity,
    pub(crate) incarnation: Incarnation,
    pub(crate) segment: SegmentNumber,
    pub(crate) bytes_len: u64,
    pub(crate) link: Link,
}

/// The result of reading a header or a seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HeaderRead<T> {
    Value(T),
    Zero,
    Garbage,
    /// An intact header or seal of a version that this build does not know.
    Newer(u16),
}

impl Header {
    /// Encodes the header.
    pub(crate) fn sector(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(128);
        writer.put_u64(MAGIC);
        writer.put_u16(VERSION);
        self.identity.encode(&mut writer);
        self.incarnation.encode(&mut writer);
        writer.put_u64(self.segment.0);
        writer.put_u64(self.bytes_len);
        writer.put_u64(self.identity.salt(self.segment));
        writer.put_u64(self.link.batch);
        writer.put_u128(self.link.chain);
        sector::write_sectors(&writer.into_vec(), HEADER_POSITION.salt, HEADER_POSITION.batch)
    }

    /// Reads the header of a segment.
    pub(crate) fn read(segment: &[u8]) -> HeaderRead<Self> {
        read_sector(&segment[..SECTOR_BYTES], &HEADER_POSITION, |reader| {
            if reader.take_u64()? != MAGIC {
                return Err(DecodeError("the magic number of a log segment"));
            }
            decode_version(reader, |reader| {
                let header = Self {
                    identity: Identity::decode(reader)?,
                    incarnation: Incarnation::decode(reader)?,
                    segment: SegmentNumber(reader.take_u64()?),
                    bytes_len: reader.take_u64()?,
                    link: {
                        let _salt = reader.take_u64()?;
                        Link { batch: reader.take_u64()?, chain: reader.take_u128()? }
                    },
                };
                Ok(header)
            })
        })
    }
}

/// Encodes the seal of a segment, after which the log continues in the next one.
pub(crate) fn seal_sector(link: &Link, salt: u64) -> Vec<u8> {
    let mut writer = Writer::with_capacity(32);
    writer.put_u16(VERSION);
    writer.put_u64(link.batch);
    writer.put_u128(link.chain);
    sector::write_sectors(&writer.into_vec(), salt, SEAL_BATCH)
}

/// Reads the seal of a segment.
pub(crate) fn read_seal(segment: &[u8], salt: u64) -> HeaderRead<Link> {
    let expected = SectorPosition { salt, batch: SEAL_BATCH, position: 0 };
    read_sector(&segment[segment.len() - SECTOR_BYTES..], &expected, |reader| {
        decode_version(reader, |reader| {
            Ok(Link { batch: reader.take_u64()?, chain: reader.take_u128()? })
        })
    })
}

fn decode_version<T>(
    reader: &mut Reader,
    decode: impl Fn(&mut Reader) -> Result<T, DecodeError>,
) -> Result<HeaderRead<T>, DecodeError> {
    match reader.take_u16()? {
        VERSION => decode(reader).map(HeaderRead::Value),
        version => Ok(HeaderRead::Newer(version)),
    }
}

fn read_sector<T>(
    bytes: &[u8],
    expected: &SectorPosition,
    decode: impl Fn(&mut Reader) -> Result<HeaderRead<T>, DecodeError>,
) -> HeaderRead<T> {
    match sector::classify(bytes, expected) {
        Sector::Zero => HeaderRead::Zero,
        Sector::Garbage => HeaderRead::Garbage,
        Sector::New => {
            let payload = Bytes::from(sector::read_payload(bytes));
            decode(&mut Reader::new(payload)).unwrap_or(HeaderRead::Garbage)
        }
    }
}
