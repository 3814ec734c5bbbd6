//! A log entry. The leader that makes it encodes it once, and every log and message contains the same bytes.
//!
//! ```text
//! checksum u32   CRC-32C of all that follows
//! version  u8    1
//! kind     u8    0 no-op, 1 command, 2 configuration, 3 tick, 4 format
//! flags    u8    1: has an origin, 2: has a session, 4: its session has a fingerprint
//! index u64 | term u64 | cluster time u64 | wall_ms u64
//! origin         node u64 | incarnation u64 | ticket u64         only if flagged
//! session        client u128 | serial u64                        only if flagged
//! fingerprint    u64                                             only if flagged
//! data           to the end
//! ```
//! The checksum is computed once, and checked whenever an entry is read, sent, received or applied. So an entry that
//! was damaged in memory is found before it is replicated (B63).

use alloc::sync::Arc;

use bytes::Bytes;

use crate::{
    checksum::crc32c,
    codec::{DecodeError, Reader, Wire, Writer},
    format::FormatVersion,
    ids::{ClientId, EntryId, Incarnation, Index, NodeId, PeerId, Term, Ticket},
    time::ClusterTime,
};

const VERSION: u8 = 1;
const HAS_ORIGIN: u8 = 1;
const HAS_SESSION: u8 = 2;
const HAS_FINGERPRINT: u8 = 4;

/// The first format in which sessions have fingerprints.
pub const FINGERPRINT_FORMAT: FormatVersion = FormatVersion(6);

/// The purpose of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// The first entry of a term, which commits the entries of earlier terms (§8).
    Noop,
    /// A command for the state machine.
    Command,
    /// A [`Membership`](crate::Membership), which is in force as soon as the entry is in the log.
    Configuration,
    /// Advances cluster time, so that the state machine can expire what is due. It may carry the leader's
    /// [`DiskLimits`](crate::DiskLimits).
    Tick,
    /// The latest [`FormatVersion`] that the node which requested the entry can read.
    Format,
}

/// The origin of an entry: the replica incarnation and the ticket that requested it, and that get the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    /// The replica and its incarnation.
    pub peer: PeerId,
    /// The request.
    pub ticket: Ticket,
}

/// A client id and the client's own number for the request. The state machine executes a retried command only once. The
/// IETF draft on the Idempotency-Key header calls this pair an idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Session {
    /// The client.
    pub client: ClientId,
    /// The client's number for this request. A retry has the same number.
    pub serial: u64,
    /// A hash of the request as the client sent it: the key's idempotency fingerprint. It distinguishes a retry from a
    /// different request with the same key. Without a fingerprint, every request with the key counts as a retry. It may
    /// be written only once the group writes the format [`FINGERPRINT_FORMAT`].
    pub fingerprint: Option<u64>,
}

impl Session {
    /// A session without a fingerprint, for clients that never use a number for two different requests.
    #[must_use]
    pub const fn new(client: ClientId, serial: u64) -> Self {
        Self { client, serial, fingerprint: None }
    }
}

/// Everything in an entry except its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryHead {
    /// Term and index.
    pub id: EntryId,
    /// The purpose of the entry.
    pub kind: EntryKind,
    /// The cluster time at which the leader made it.
    pub cluster_time: ClusterTime,
    /// Wall-clock time in milliseconds since 1970. A command carries the time of the node that received it, for
    /// display. Any other entry carries [the leader's time](crate::wall_clock::of_leader), or 0.
    pub wall_ms: u64,
    /// The request that gets the response.
    pub origin: Option<Origin>,
    /// The client's session, if a retry must not be executed again.
    pub session: Option<Session>,
}

/// A log entry. It is immutable and shared, so that cloning it is cheap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry(Arc<EntryParts>);

#[derive(Debug, PartialEq, Eq)]
struct EntryParts {
    head: EntryHead,
    data: Bytes,
    frame: Bytes,
}

impl Entry {
    /// Makes and encodes an entry.
    #[must_use]
    pub fn new(head: EntryHead, data: &[u8]) -> Self {
        let mut writer = Writer::with_capacity(96 + data.len());
        writer.put_u32(0);
        writer.put_u8(VERSION);
        encode_head(&head, &mut writer);
        let data_start = writer.len();
        writer.put_raw(data);
        let checksum = crc32c(&writer.as_mut_slice()[4..]);
        writer.as_mut_slice()[..4].copy_from_slice(&checksum.to_le_bytes());
        let frame = writer.into_bytes();
        Self::from_parts(head, frame.slice(data_start..), frame)
    }

    /// Decodes an entry.
    ///
    /// # Errors
    /// [`DecodeError`] if the checksum does not match, or this build does not know the version or the kind.
    pub fn from_frame(frame: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(frame.clone());
        let checksum = reader.take_u32()?;
        if crc32c(&frame[4..]) != checksum {
            return Err(DecodeError("an entry whose checksum matches"));
        }
        if reader.take_u8()? != VERSION {
            return Err(DecodeError("an entry of version 1"));
        }
        let head = decode_head(&mut reader)?;
        let data = reader.take_rest();
        Ok(Self::from_parts(head, data, frame))
    }

    fn from_parts(head: EntryHead, data: Bytes, frame: Bytes) -> Self {
        Self(Arc::new(EntryParts { head, data, frame }))
    }

    /// Term and index.
    #[must_use]
    pub fn id(&self) -> EntryId {
        self.0.head.id
    }

    /// The entry's index in the log.
    #[must_use]
    pub fn index(&self) -> Index {
        self.0.head.id.index
    }

    /// The term in which the entry was made.
    #[must_use]
    pub fn term(&self) -> Term {
        self.0.head.id.term
    }

    /// The purpose of the entry.
    #[must_use]
    pub fn kind(&self) -> EntryKind {
        self.0.head.kind
    }

    /// The cluster time at which the entry was made.
    #[must_use]
    pub fn cluster_time(&self) -> ClusterTime {
        self.0.head.cluster_time
    }

    /// The request that gets the response.
    #[must_use]
    pub fn origin(&self) -> Option<Origin> {
        self.0.head.origin
    }

    /// The client's session, if a retry must not be executed again.
    #[must_use]
    pub fn session(&self) -> Option<Session> {
        self.0.head.session
    }

    /// Everything except the data.
    #[must_use]
    pub fn head(&self) -> &EntryHead {
        &self.0.head
    }

    /// The command, the configuration, the format or the limits of a tick; otherwise empty.
    #[must_use]
    pub fn data(&self) -> &Bytes {
        &self.0.data
    }

    /// The encoded entry, which starts with the checksum.
    #[must_use]
    pub fn frame(&self) -> &Bytes {
        &self.0.frame
    }

    /// The bytes that the entry takes in a log or a message.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.0.frame.len() as u64 + 4
    }

    /// The entry after a bit of its encoding has flipped in memory. The simulator uses this as a fault. The checksum
    /// stays as it was.
    ///
    /// # Panics
    /// If the encoding has no such bit.
    #[must_use]
    pub fn with_flipped_bit(&self, bit: u64) -> Self {
        let mut bytes = self.0.frame.to_vec();
        let position = usize::try_from(bit / 8).expect("a position in a frame fits in usize");
        bytes[position] ^= 1 << (bit % 8);
        let frame = Bytes::from(bytes);
        let data_start = frame.len() - self.0.data.len();
        Self::from_parts(self.0.head, frame.slice(data_start..), frame)
    }

    /// True if the bytes still match the checksum that the leader computed.
    #[must_use]
    pub fn is_intact(&self) -> bool {
        crc32c(&self.0.frame[4..]).to_le_bytes() == self.0.frame[..4]
    }
}

impl Wire for Entry {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.0.frame);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Self::from_frame(reader.take_bytes()?)
    }
}

fn encode_head(head: &EntryHead, writer: &mut Writer) {
    writer.put_u8(match head.kind {
        EntryKind::Noop => 0,
        EntryKind::Command => 1,
        EntryKind::Configuration => 2,
        EntryKind::Tick => 3,
        EntryKind::Format => 4,
    });
    let origin_flag = if head.origin.is_some() { HAS_ORIGIN } else { 0 };
    let session_flag = if head.session.is_some() { HAS_SESSION } else { 0 };
    let fingerprint = head.session.and_then(|session| session.fingerprint);
    let fingerprint_flag = if fingerprint.is_some() { HAS_FINGERPRINT } else { 0 };
    writer.put_u8(origin_flag | session_flag | fingerprint_flag);
    head.id.index.encode(writer);
    head.id.term.encode(writer);
    head.cluster_time.encode(writer);
    writer.put_u64(head.wall_ms);
    if let Some(origin) = head.origin {
        origin.peer.encode(writer);
        origin.ticket.encode(writer);
    }
    if let Some(session) = head.session {
        session.encode(writer);
    }
    if let Some(fingerprint) = fingerprint {
        writer.put_u64(fingerprint);
    }
}

fn decode_head(reader: &mut Reader) -> Result<EntryHead, DecodeError> {
    let kind = match reader.take_u8()? {
        0 => EntryKind::Noop,
        1 => EntryKind::Command,
        2 => EntryKind::Configuration,
        3 => EntryKind::Tick,
        4 => EntryKind::Format,
        _ => return Err(DecodeError("an entry kind from 0 to 4")),
    };
    let flags = reader.take_u8()?;
    if flags & !(HAS_ORIGIN | HAS_SESSION | HAS_FINGERPRINT) != 0 {
        return Err(DecodeError("entry flags from 0 to 7"));
    }

    let index = Index::decode(reader)?;
    let term = Term::decode(reader)?;
    let cluster_time = ClusterTime::decode(reader)?;
    let wall_ms = reader.take_u64()?;

    // The flags say which of the remaining fields are present.
    let origin = if flags & HAS_ORIGIN == 0 {
        None
    } else {
        let node = NodeId::decode(reader)?;
        let incarnation = Incarnation::decode(reader)?;
        Some(Origin { peer: PeerId { node, incarnation }, ticket: Ticket::decode(reader)? })
    };
    let mut session = if flags & HAS_SESSION == 0 { None } else { Some(Session::decode(reader)?) };
    if flags & HAS_FINGERPRINT != 0 {
        let Some(session) = &mut session else {
            return Err(DecodeError("a session before a fingerprint"));
        };
        session.fingerprint = Some(reader.take_u64()?);
    }

    Ok(EntryHead { id: EntryId { term, index }, kind, cluster_time, wall_ms, origin, session })
}

/// This encoding predates fingerprints and does not include one. Any structure that contains a session stores the
/// fingerprint separately.
impl Wire for Session {
    fn encode(&self, writer: &mut Writer) {
        self.client.encode(writer);
        writer.put_u64(self.serial);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self::new(ClientId::decode(reader)?, reader.take_u64()?))
    }
}

#[cfg(test)]
mod tests {
    use super::{Entry, EntryHead, EntryKind, Origin, Session};
    use crate::{
        ids::{ClientId, EntryId, Incarnation, Index, NodeId, PeerId, Term, Ticket},
        time::ClusterTime,
    };
    use alloc::vec::Vec;
    use bytes::Bytes;

    fn full() -> Entry {
        let head = EntryHead {
            id: EntryId::new(Term(2), Index(3)),
            kind: EntryKind::Command,
            cluster_time: ClusterTime(4),
            wall_ms: 5,
            origin: Some(Origin {
                peer: PeerId { node: NodeId(6), incarnation: Incarnation(7) },
                ticket: Ticket(8),
            }),
            session: Some(Session::new(ClientId(9), 10)),
        };
        Entry::new(head, b"data")
    }

    #[test]
    fn a_fingerprint_adds_eight_bytes_to_a_frame_only_if_it_is_present() {
        let plain = full();
        let session = plain.session().map(|session| Session { fingerprint: Some(11), ..session });
        let entry = Entry::new(EntryHead { session, ..*plain.head() }, plain.data());
        assert_eq!(Entry::from_frame(entry.frame().clone()).unwrap().session(), session);
        assert_eq!(entry.frame().len(), plain.frame().len() + 8);
        assert_eq!((plain.frame()[6], entry.frame()[6]), (3, 7), "the flags");
    }

    #[test]
    fn a_frame_is_read_back() {
        let entry = full();
        assert!(entry.is_intact());
        assert_eq!(Entry::from_frame(entry.frame().clone()), Ok(entry));
    }

    #[test]
    fn every_flipped_bit_is_found() {
        let frame = full().frame().to_vec();
        for bit in 0..frame.len() * 8 {
            let mut damaged: Vec<u8> = frame.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(Entry::from_frame(Bytes::from(damaged)).is_err(), "bit {bit}");
        }
    }
}
