//! Sends a snapshot of the tables to another replica.

use alloc::{collections::VecDeque, vec::Vec};
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    FatalError, Index, Instant, NodeId, PeerId, ReadView, SnapshotMeta, TableId,
    tables::{PagedScan, full_key, successor},
};

use super::{CHUNK_BYTES_MAX, Chunk, SnapshotMessage, WINDOW};

/// How long to wait for an acknowledgement before a chunk is sent again.
const RESEND_AFTER: Duration = Duration::from_secs(1);

/// How many times a chunk is sent before the transfer fails, which takes half a minute. The receiver is silent while it
/// makes the last chunk durable.
const SENDS_MAX: u32 = 30;

/// How many pairs are read at a time. Those that do not fit into a chunk wait for the next one.
const PAIRS_READ_MAX: usize = 64;

/// An action that the sender requests from the host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SenderEffect {
    /// Send a message, which may be lost.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: SnapshotMessage,
    },
    /// The transfer has ended. This is the last effect. Pass it to the node as
    /// [`Input::SnapshotSent`](kernel::Input::SnapshotSent).
    Done {
        /// The receiver.
        to: NodeId,
        /// The last entry in the snapshot, if the receiver has all of it on its disk.
        delivered: Option<Index>,
    },
}

/// Sends one view of the tables to one replica, with a window of chunks in flight.
///
/// [`SnapshotSender::poll`] and [`SnapshotSender::handle`] read the tables and may wait for the disk. A host therefore
/// does not run them on the consensus thread.
#[derive(Debug)]
pub struct SnapshotSender {
    to: NodeId,
    stream: u64,
    source: Option<PairSource>,
    /// The first chunk that the receiver has not acknowledged.
    first_unacknowledged: u64,
    /// The first unacknowledged chunk, and all chunks sent after it.
    in_flight: VecDeque<SentChunk>,
    /// True once the last chunk was sent.
    has_sent_last: bool,
    last_index: Index,
    chunk_bytes_max: usize,
}

/// A chunk in flight.
#[derive(Debug)]
struct SentChunk {
    message: SnapshotMessage,
    /// How often the chunk was sent.
    send_count: u32,
    /// When the chunk is sent again.
    resend_at: Instant,
}

/// Reads the pairs that were not sent yet.
#[derive(Debug)]
struct PairSource {
    view: ReadView,
    /// Where to continue reading; `None` at the end of the last table.
    next: Option<(TableId, Bytes)>,
    unsent_pairs: VecDeque<(Bytes, Bytes)>,
}

impl SnapshotSender {
    /// A sender of `view`. The number `stream` must be new in this incarnation of the replica. Nothing is sent before
    /// the first call of [`SnapshotSender::poll`].
    #[must_use]
    pub fn new(to: NodeId, stream: u64, view: ReadView) -> Self {
        let last_index = view.meta().applied.index;
        Self {
            to,
            stream,
            source: Some(PairSource::new(view)),
            first_unacknowledged: 0,
            in_flight: VecDeque::new(),
            has_sent_last: false,
            last_index,
            chunk_bytes_max: CHUNK_BYTES_MAX,
        }
    }

    /// Sets the size limit of chunks, instead of [`CHUNK_BYTES_MAX`].
    pub const fn set_chunk_bytes_max(&mut self, bytes: usize) {
        self.chunk_bytes_max = bytes;
    }

    /// The receiver.
    #[must_use]
    pub const fn to(&self) -> NodeId {
        self.to
    }

    /// The number of its stream.
    #[must_use]
    pub const fn stream(&self) -> u64 {
        self.stream
    }

    /// When [`SnapshotSender::poll`] must be called next; `None` once the transfer has ended.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.source.as_ref()?;
        Some(self.in_flight.front().map_or_else(Instant::default, |sent| sent.resend_at))
    }

    /// Sends the first chunk, or sends the first unacknowledged chunk again if its time has come. Gives up after too
    /// many attempts.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn poll(
        &mut self,
        now: Instant,
        effects: &mut Vec<SenderEffect>,
    ) -> Result<(), FatalError> {
        if self.source.is_none() {
            return Ok(());
        }
        if self.in_flight.is_empty() {
            return self.send_more(now, effects);
        }
        self.resend_if_due(now, effects);
        Ok(())
    }

    /// Handles a message of the receiver. Messages of other streams and replicas are ignored.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn handle(
        &mut self,
        now: Instant,
        from: PeerId,
        message: &SnapshotMessage,
        effects: &mut Vec<SenderEffect>,
    ) -> Result<(), FatalError> {
        if self.source.is_none() || self.in_flight.is_empty() || from.node != self.to {
            return Ok(());
        }
        match message {
            SnapshotMessage::Accepted { stream, next } if *stream == self.stream => {
                self.on_accepted(now, *next, effects)
            }
            SnapshotMessage::Refused { stream } if *stream == self.stream => {
                self.end(None, effects);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn on_accepted(
        &mut self,
        now: Instant,
        next: u64,
        effects: &mut Vec<SenderEffect>,
    ) -> Result<(), FatalError> {
        // A duplicate of an earlier acknowledgement, or an invalid one.
        if next <= self.first_unacknowledged
            || next > self.first_unacknowledged + self.in_flight.len() as u64
        {
            return Ok(());
        }
        while self.first_unacknowledged < next {
            self.in_flight.pop_front();
            self.first_unacknowledged += 1;
        }
        if self.has_sent_last && self.in_flight.is_empty() {
            self.end(Some(self.last_index), effects);
            return Ok(());
        }
        self.send_more(now, effects)?;
        // Other chunks that were lost along with the now acknowledged chunk are overdue too.
        self.resend_if_due(now, effects);
        Ok(())
    }

    /// Fills the window. The first chunk is sent alone, because the receiver cannot use the others without it.
    fn send_more(
        &mut self,
        now: Instant,
        effects: &mut Vec<SenderEffect>,
    ) -> Result<(), FatalError> {
        let window = if self.first_unacknowledged == 0 { 1 } else { WINDOW };
        while !self.has_sent_last && (self.in_flight.len() as u64) < window {
            let message = self.next_chunk()?;
            effects.push(SenderEffect::Send { to: self.to, message: message.clone() });
            let resend_at = now.after(RESEND_AFTER);
            self.in_flight.push_back(SentChunk { message, send_count: 1, resend_at });
        }
        Ok(())
    }

    fn resend_if_due(&mut self, now: Instant, effects: &mut Vec<SenderEffect>) {
        let Some(sent) = self.in_flight.front_mut().filter(|sent| sent.resend_at <= now) else {
            return;
        };
        if sent.send_count == SENDS_MAX {
            return self.end(None, effects);
        }
        sent.send_count += 1;
        sent.resend_at = now.after(RESEND_AFTER);
        effects.push(SenderEffect::Send { to: self.to, message: sent.message.clone() });
    }

    fn next_chunk(&mut self) -> Result<SnapshotMessage, FatalError> {
        assert!(!self.has_sent_last, "no chunk follows the last one");
        let source =
            self.source.as_mut().expect("chunks are only created while the stream is open");
        let mut chunk = source.take_chunk(self.chunk_bytes_max)?;
        self.has_sent_last = chunk.last;
        let sequence = self.first_unacknowledged + self.in_flight.len() as u64;
        if sequence == 0 {
            chunk.meta = Some(source.meta());
        }
        Ok(SnapshotMessage::chunk(self.stream, sequence, &chunk))
    }

    fn end(&mut self, delivered: Option<Index>, effects: &mut Vec<SenderEffect>) {
        assert!(self.source.take().is_some(), "a stream ends only once");
        assert!(
            delivered.is_none() || self.has_sent_last && self.in_flight.is_empty(),
            "a snapshot is delivered only when all its chunks are acknowledged"
        );
        self.in_flight.clear();
        effects.push(SenderEffect::Done { to: self.to, delivered });
    }
}

impl PairSource {
    fn new(view: ReadView) -> Self {
        Self { view, next: Some((TableId(0), Bytes::new())), unsent_pairs: VecDeque::new() }
    }

    fn meta(&self) -> SnapshotMeta {
        let meta = self.view.meta();
        SnapshotMeta {
            last: meta.applied,
            cluster_time: meta.cluster_time,
            membership: (*meta.membership).clone(),
            digest: self.view.digest(),
        }
    }

    fn take_chunk(&mut self, bytes_max: usize) -> Result<Chunk, FatalError> {
        let mut chunk = Chunk::default();
        let mut bytes = 0;
        loop {
            if self.unsent_pairs.is_empty() {
                self.read_more()?;
            }
            let Some((key, value)) = self.unsent_pairs.front() else {
                chunk.last = true;
                return Ok(chunk);
            };
            bytes += key.len() + value.len() + 8;
            if bytes > bytes_max && !chunk.pairs.is_empty() {
                return Ok(chunk);
            }
            chunk.pairs.extend(self.unsent_pairs.pop_front());
        }
    }

    /// Reads the next pairs, from later tables if needed.
    fn read_more(&mut self) -> Result<(), FatalError> {
        while let Some((table, from)) = self.next.take() {
            let mut scan = PagedScan::new(table, &from, None, PAIRS_READ_MAX);
            let pairs = self.view.next_page(&mut scan)?.unwrap_or_default();
            let read = pairs.len();
            assert!(read <= PAIRS_READ_MAX, "a scan returns at most the requested number of rows");
            self.next = match pairs.last() {
                Some((key, _)) if !scan.is_at_end_of_range() => Some((table, successor(key))),
                // Table 255 does not exist, because no key could mark its end.
                _ if table.0 == u8::MAX - 1 => None,
                _ => Some((TableId(table.0 + 1), Bytes::new())),
            };
            if read > 0 {
                self.unsent_pairs
                    .extend(pairs.into_iter().map(|(key, value)| (full_key(table, &key), value)));
                return Ok(());
            }
        }
        Ok(())
    }
}
