//! A batch: the records that one flush makes durable. Batches are numbered without gaps through all segments.
//!
//! ```text
//! chain u128            hash of the chain before this batch and of everything that follows here
//! version u16 | zero u16 | sectors u32 | body bytes u32
//! number u64 | durable upto u64 (the last batch that was durable when this one was made)
//! term u64 | has vote u8 | vote u64 | commit u64        the hard state after this batch
//! last term u64 | last index u64                        the end of the log after this batch
//! body: count u32, then each record with its length
//!   1  group u64 | a kernel record
//!   2  start: incarnation u64 | state (the state before this batch)
//!
//! state: group u64 | hard state | base (term, index) | cluster time | membership | generation
//!        | last (term, index) | uncertain until (0, or 1 and term, index)
//! ```
//! All of this is stored as the payload of sectors, which have their own checksums ([`sector`]). The head fits into the
//! first sector and is verified without the body. So no length is used before it is verified, and the head of a batch
//! with a damaged body still contains the term, the vote and the last entry.

use alloc::vec::Vec;

use kernel::{
    Bytes, ClusterTime, DecodeError, EntryId, Generation, GroupId, HardState, Incarnation,
    Membership, NodeId, Reader, Record, Term, Wire, Writer,
};
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    sector::{self, SECTOR_BYTES},
    segment::Link,
};

/// The size of the head, which is at the start of the first sector.
pub(crate) const HEAD_BYTES: usize = 16 + 2 + 2 + 4 + 4 + 8 + 8 + 8 + 1 + 8 + 8 + 8 + 8;

const VERSION: u16 = 1;
const CHAIN_BYTES: usize = 16;
const NUMBER_AT: usize = 28;
const DURABLE_AT: usize = 36;

/// The state of a log, except its entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogState {
    pub(crate) group: GroupId,
    pub(crate) hard_state: HardState,
    pub(crate) base: EntryId,
    pub(crate) base_cluster_time: ClusterTime,
    pub(crate) membership: Membership,
    pub(crate) generation: Generation,
    pub(crate) last: EntryId,
    /// The last entry that the replica may have acknowledged, if it may lack acknowledged entries.
    pub(crate) uncertain_until: Option<EntryId>,
}

/// A record of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BatchRecord {
    Group(GroupId, Record),
    Start { incarnation: Incarnation, state: LogState },
}

/// The head of a batch, without the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchHead {
    pub(crate) sectors: u32,
    pub(crate) body_bytes: u32,
    pub(crate) number: u64,
    pub(crate) durable_upto: u64,
    pub(crate) hard_state: HardState,
    pub(crate) last: EntryId,
}

/// Why an intact head cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HeadError {
    Newer(u16),
    Malformed(DecodeError),
}

impl From<DecodeError> for HeadError {
    fn from(malformed: DecodeError) -> Self {
        Self::Malformed(malformed)
    }
}

impl BatchHead {
    /// Decodes the head from the payload of a batch's first sector.
    pub(crate) fn decode(payload: &[u8]) -> Result<Self, HeadError> {
        let mut reader = Reader::new(Bytes::copy_from_slice(&payload[CHAIN_BYTES..HEAD_BYTES]));
        let version = reader.take_u16()?;
        if version != VERSION {
            return Err(HeadError::Newer(version));
        }
        reader.take_u16()?;
        let sectors = reader.take_u32()?;
        let body_bytes = reader.take_u32()?;
        let number = reader.take_u64()?;
        let durable_upto = reader.take_u64()?;
        let term = Term::decode(&mut reader)?;
        let has_vote = reader.take_u8()?;
        let vote = NodeId::decode(&mut reader)?;
        let commit = Wire::decode(&mut reader)?;
        let last = EntryId::decode(&mut reader)?;
        if sector::count(HEAD_BYTES + body_bytes as usize) != sectors as usize {
            return Err(DecodeError("as many sectors as head and body take").into());
        }
        let hard_state = HardState { term, vote: (has_vote != 0).then_some(vote), commit };
        Ok(Self { sectors, body_bytes, number, durable_upto, hard_state, last })
    }

    fn encode(&self, writer: &mut Writer) {
        writer.put_u16(VERSION);
        writer.put_u16(0);
        writer.put_u32(self.sectors);
        writer.put_u32(self.body_bytes);
        writer.put_u64(self.number);
        writer.put_u64(self.durable_upto);
        self.hard_state.term.encode(writer);
        writer.put_u8(u8::from(self.hard_state.vote.is_some()));
        self.hard_state.vote.unwrap_or_default().encode(writer);
        self.hard_state.commit.encode(writer);
        self.last.encode(writer);
    }

    /// The size of the batch on disk in bytes.
    pub(crate) const fn bytes_len(&self) -> u64 {
        self.sectors as u64 * SECTOR_BYTES as u64
    }
}

/// The number of sectors of a batch with a body of this size.
pub(crate) const fn sectors_of(body_bytes: usize) -> usize {
    sector::count(HEAD_BYTES + body_bytes)
}

/// The batch number and the last durable batch in the payload of a first sector. They are valid only if the sector is
/// intact for that number.
pub(crate) fn unverified_numbers(payload: &[u8]) -> (u64, u64) {
    let number = |at: usize| {
        let bytes = payload[at..at + 8].try_into().expect("a slice of 8 bytes fits an array of 8");
        u64::from_le_bytes(bytes)
    };
    (number(NUMBER_AT), number(DURABLE_AT))
}

/// Encodes a batch as sectors. Also returns the link to the next batch.
pub(crate) fn encode(head: &BatchHead, body: Body, chain: u128, salt: u64) -> (Vec<u8>, Link) {
    assert_eq!(head.body_bytes as usize, body.len(), "the head contains the body's length");
    let mut writer = Writer::with_capacity(HEAD_BYTES);
    writer.put_u128(chain);
    head.encode(&mut writer);
    assert_eq!(writer.len(), HEAD_BYTES, "every head has the same size");
    let Body(mut payload) = body;
    payload[..HEAD_BYTES].copy_from_slice(writer.as_mut_slice());
    let after = xxh3_128(&payload);
    payload[..CHAIN_BYTES].copy_from_slice(&after.to_le_bytes());
    let sectors = sector::write_sectors(&payload, salt, head.number);
    assert_eq!(sectors.len() as u64, head.bytes_len(), "the head contains the batch's length");
    (sectors, Link { batch: head.number + 1, chain: after })
}

/// The body of a batch with intact sectors, and the link to the next batch. `None` if the batch does not follow
/// `chain`.
pub(crate) fn read_chained_body(
    head: &BatchHead,
    sectors: &[u8],
    chain: u128,
) -> Option<(Bytes, Link)> {
    let mut payload = sector::read_payload(sectors);
    payload.truncate(HEAD_BYTES + head.body_bytes as usize);
    let after: [u8; CHAIN_BYTES] =
        payload[..CHAIN_BYTES].try_into().expect("a head begins with the chain value");
    let after = u128::from_le_bytes(after);
    payload[..CHAIN_BYTES].copy_from_slice(&chain.to_le_bytes());
    if xxh3_128(&payload) != after {
        return None;
    }
    let body = Bytes::from(payload).slice(HEAD_BYTES..);
    Some((body, Link { batch: head.number + 1, chain: after }))
}

/// The body of a batch with intact sectors, without checking the chain.
pub(crate) fn read_body(head: &BatchHead, sectors: &[u8]) -> Bytes {
    let payload = Bytes::from(sector::read_payload(sectors));
    payload.slice(HEAD_BYTES..HEAD_BYTES + head.body_bytes as usize)
}

/// The encoded body of a batch, after room for its head.
#[derive(Debug)]
pub(crate) struct Body(Vec<u8>);

impl Body {
    /// The length in bytes, without the head.
    pub(crate) const fn len(&self) -> usize {
        self.0.len() - HEAD_BYTES
    }
}

/// Encodes the body of a batch.
pub(crate) fn encode_body(start: Option<&BatchRecord>, records: &[(GroupId, Record)]) -> Body {
    /// About the size of a record without its entries, in bytes.
    const RECORD_BYTES: usize = 64;
    let size = |(_, record): &(GroupId, Record)| match record {
        Record::Entries(entries) => entries.iter().map(|entry| 4 + entry.frame().len()).sum(),
        _ => 0,
    };
    let entry_bytes: usize = records.iter().map(size).sum();
    let mut writer = Writer::with_capacity(HEAD_BYTES + RECORD_BYTES * records.len() + entry_bytes);
    writer.put_raw(&[0; HEAD_BYTES]);
    writer.put_count(records.len() + usize::from(start.is_some()));
    if let Some(start) = start {
        put_record(&mut writer, start);
    }
    for (group, record) in records {
        put_group(&mut writer, *group, record);
    }
    Body(writer.into_vec())
}

/// Decodes the records of a body.
pub(crate) fn decode_body(body: Bytes) -> Result<Vec<BatchRecord>, DecodeError> {
    let mut reader = Reader::new(body);
    let records = reader.take_list()?;
    reader.finish()?;
    Ok(records)
}

impl Wire for BatchRecord {
    fn encode(&self, writer: &mut Writer) {
        put_record(writer, self);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_u8()?;
        let mut reader = Reader::new(reader.take_bytes()?);
        let record = match kind {
            1 => Self::Group(GroupId::decode(&mut reader)?, Record::decode(&mut reader)?),
            2 => Self::Start {
                incarnation: Incarnation::decode(&mut reader)?,
                state: LogState::decode(&mut reader)?,
            },
            _ => return Err(DecodeError("a log record of kind 1 or 2")),
        };
        reader.finish()?;
        Ok(record)
    }
}

impl Wire for LogState {
    fn encode(&self, writer: &mut Writer) {
        self.group.encode(writer);
        self.hard_state.encode(writer);
        self.base.encode(writer);
        self.base_cluster_time.encode(writer);
        self.membership.encode(writer);
        self.generation.encode(writer);
        self.last.encode(writer);
        writer.put_option(self.uncertain_until.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            group: GroupId::decode(reader)?,
            hard_state: HardState::decode(reader)?,
            base: EntryId::decode(reader)?,
            base_cluster_time: ClusterTime::decode(reader)?,
            membership: Membership::decode(reader)?,
            generation: Generation::decode(reader)?,
            last: EntryId::decode(reader)?,
            uncertain_until: reader.take_option()?,
        })
    }
}

fn put_record(writer: &mut Writer, record: &BatchRecord) {
    match record {
        BatchRecord::Group(group, record) => put_group(writer, *group, record),
        BatchRecord::Start { incarnation, state } => {
            let start = begin_record(writer, 2);
            incarnation.encode(writer);
            state.encode(writer);
            end_record(writer, start);
        }
    }
}

fn put_group(writer: &mut Writer, group: GroupId, record: &Record) {
    let start = begin_record(writer, 1);
    group.encode(writer);
    record.encode(writer);
    end_record(writer, start);
}

fn begin_record(writer: &mut Writer, kind: u8) -> usize {
    writer.put_u8(kind);
    writer.put_u32(0);
    writer.len()
}

fn end_record(writer: &mut Writer, start: usize) {
    let length = u32::try_from(writer.len() - start).expect("a record is far below 4 GiB");
    writer.as_mut_slice()[start - 4..start].copy_from_slice(&length.to_le_bytes());
}
