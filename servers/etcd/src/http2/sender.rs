//! [`Sender`]: merges hyper's frames and the responses of direct calls, within the client's flow control.
//!
//! Each stream has a queue, and the streams take turns. Only data waits for a window: the frames of the connection,
//! and the headers of other streams, overtake it. That needs two things:
//!
//! - All of the client's windows are kept here, so that new settings also apply to what hyper has already written.
//!   Hyper's own window of the connection is towards this sender, which gives back whatever has left its queues.
//! - No header block uses HPACK's dynamic table, so that blocks may be reordered or dropped. Hyper is told that the
//!   client has none.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Buf, Bytes, BytesMut};

use super::{
    frame::{
        ACK, CONTINUATION, ConnectionError, Credit, DATA, END_HEADERS, END_STREAM, Frame, GOAWAY,
        HEADERS, INITIAL_WINDOW, PAYLOAD_BYTES_MAX, RST_STREAM, SETTINGS, WINDOW_MAX, put_frame,
        put_headers,
    },
    hpack::NO_TABLE,
};

/// The maximum number of direct calls per connection. Further calls go to hyper, which enforces the limit that was
/// advertised to the client.
const CALLS_MAX: usize = 256;

/// Frames are encoded until this many bytes wait for the socket.
const TO_CLIENT_BYTES_MAX: usize = 64 << 10;

/// A response makes progress if the client accepts this many bytes of it.
const PROGRESS_BYTES: usize = 64 << 10;

const SETTINGS_HEADER_TABLE_SIZE: u16 = 1;
const SETTINGS_INITIAL_WINDOW_SIZE: u16 = 4;

/// A part of a response.
#[derive(Debug)]
pub(super) enum Part {
    Headers {
        block: Bytes,
        ends_stream: bool,
    },
    Data {
        data: Bytes,
        ends_stream: bool,
    },
    /// The payload of `RST_STREAM`.
    Reset(Bytes),
}

/// A stream whose response has not ended.
#[derive(Debug)]
struct Stream {
    is_direct: bool,
    window: i64,
    /// What is not sent yet.
    parts: VecDeque<Part>,
    /// True while the stream is in [`Sender::ready`] or [`Sender::blocked`].
    is_queued: bool,
    /// How often [`Sender::count_stall`] was called since the response made progress.
    stalls: u32,
}

/// What a `SETTINGS` frame of the client changes here.
#[derive(Debug, Default)]
struct Settings {
    stream_window: Option<i64>,
    has_table_size: bool,
}

#[derive(Debug)]
pub(super) struct Sender {
    pub(super) from_hyper: BytesMut,
    pub(super) to_client: BytesMut,
    streams: BTreeMap<u32, Stream>,
    /// The streams that wait for their turn, and those that wait for the window of the connection.
    ready: VecDeque<u32>,
    blocked: VecDeque<u32>,
    /// A header block of hyper that has not ended, and whether it ends its stream.
    open_block: (BytesMut, bool),
    window: i64,
    direct_calls: usize,
    last_direct: u32,
    /// The window with which a stream begins.
    stream_window: i64,
    /// The client's settings that hyper has not acknowledged yet. They take effect only once they are acknowledged.
    unacknowledged: VecDeque<Settings>,
    /// True once hyper has sent its `SETTINGS`, which must be the first frame.
    has_begun: bool,
    /// True once hyper has sent `GOAWAY`.
    pub(super) is_closing: bool,
    /// True if the client has set the size of HPACK's table. The next header block must confirm that (RFC 7541, section
    /// 4.2).
    is_table_size_due: bool,
    client_credit: Credit,
    hyper_credit: Credit,
}

impl Default for Sender {
    fn default() -> Self {
        Self {
            from_hyper: BytesMut::new(),
            to_client: BytesMut::new(),
            streams: BTreeMap::new(),
            ready: VecDeque::new(),
            blocked: VecDeque::new(),
            open_block: (BytesMut::new(), false),
            window: INITIAL_WINDOW,
            direct_calls: 0,
            last_direct: 0,
            stream_window: INITIAL_WINDOW,
            unacknowledged: VecDeque::new(),
            has_begun: false,
            is_closing: false,
            is_table_size_due: false,
            client_credit: Credit::default(),
            hyper_credit: Credit::default(),
        }
    }
}

impl Sender {
    /// Backpressure: false while the client has to read first.
    pub(super) fn has_room(&self) -> bool {
        self.to_client.len() < TO_CLIENT_BYTES_MAX
    }

    /// True if all direct calls have ended and everything is sent.
    pub(super) fn is_idle(&self) -> bool {
        self.direct_calls == 0
            && self.to_client.is_empty()
            && self.streams.values().all(|stream| stream.parts.is_empty())
    }

    /// True if another direct call may begin.
    pub(super) fn can_open_direct(&self) -> bool {
        self.has_begun && !self.is_closing && self.direct_calls < CALLS_MAX && self.has_room()
    }

    pub(super) fn open(&mut self, id: u32, is_direct: bool) {
        let window = self.stream_window;
        self.streams.insert(
            id,
            Stream { is_direct, window, parts: VecDeque::new(), is_queued: false, stalls: 0 },
        );
        if is_direct {
            self.direct_calls += 1;
            self.last_direct = id;
        }
    }

    /// True until the response of a stream has ended.
    pub(super) fn is_open(&self, id: u32) -> bool {
        self.streams.contains_key(&id)
    }

    /// Drops a stream with all that is not sent yet.
    pub(super) fn remove(&mut self, id: u32) {
        let Some(stream) = self.streams.remove(&id) else {
            return;
        };
        if stream.is_queued {
            self.ready.retain(|other| *other != id);
            self.blocked.retain(|other| *other != id);
        }
        if stream.is_direct {
            self.direct_calls -= 1;
        } else {
            stream.parts.iter().for_each(|part| self.hyper_credit.add(part.data_bytes()));
        }
    }

    /// Queues a part of a response. False if the stream has ended or was reset.
    pub(super) fn push(&mut self, id: u32, part: Part) -> bool {
        let Some(stream) = self.streams.get_mut(&id) else {
            return false;
        };
        stream.parts.push_back(part);
        stream.enqueue(id, &mut self.ready);
        true
    }

    /// Returns flow-control credit to the client for bytes that bypassed hyper.
    pub(super) fn grant_client(&mut self, bytes: usize) {
        self.client_credit.add(bytes);
        self.client_credit.grant(&mut self.to_client);
    }

    pub(super) fn widen_connection(&mut self, increment: i64) -> Result<(), ConnectionError> {
        self.window += increment;
        if self.window > WINDOW_MAX { Err(ConnectionError::FlowControl) } else { Ok(()) }
    }

    /// Increases a stream's window. Returns false if the window overflowed, in which case the stream is reset. Hyper
    /// makes this check for its own streams.
    pub(super) fn widen_stream(&mut self, id: u32, increment: i64) -> bool {
        let Some(stream) = self.streams.get_mut(&id) else {
            return true;
        };
        stream.window += increment;
        if stream.window <= WINDOW_MAX || !stream.is_direct {
            stream.enqueue(id, &mut self.ready);
            return true;
        }
        self.remove(id);
        let code = ConnectionError::FlowControl as u32;
        put_frame(&mut self.to_client, RST_STREAM, 0, id, &code.to_be_bytes());
        false
    }

    /// Records the payload of a `SETTINGS` frame, and returns the payload to pass to hyper, which checks and
    /// acknowledges it.
    pub(super) fn note_settings(&mut self, payload: &[u8]) -> Result<Bytes, ConnectionError> {
        let (pairs, []) = payload.as_chunks::<6>() else {
            return Err(ConnectionError::FrameSize);
        };
        let mut settings = Settings::default();
        let mut for_hyper = [&SETTINGS_HEADER_TABLE_SIZE.to_be_bytes()[..], &[0; 4]].concat();
        for pair @ [high, low, value @ ..] in pairs {
            match u16::from_be_bytes([*high, *low]) {
                SETTINGS_HEADER_TABLE_SIZE => {
                    settings.has_table_size = true;
                    continue;
                }
                SETTINGS_INITIAL_WINDOW_SIZE => {
                    settings.stream_window = Some(i64::from(u32::from_be_bytes(*value)));
                }
                _ => {}
            }
            for_hyper.extend_from_slice(pair);
        }
        self.unacknowledged.push_back(settings);
        Ok(for_hyper.into())
    }

    /// Tells the client why the connection is closed. Any stream may have been processed.
    pub(super) fn close(&mut self, error: ConnectionError) {
        let payload = [u32::MAX >> 1, error as u32].map(u32::to_be_bytes);
        put_frame(&mut self.to_client, GOAWAY, 0, 0, payload.as_flattened());
    }

    /// Counts one more stalled period for each waiting direct response. Returns the highest number of periods without
    /// progress.
    pub(super) fn count_stall(&mut self) -> u32 {
        let waiting =
            self.streams.values_mut().filter(|stream| stream.is_direct && !stream.parts.is_empty());
        let count = |stream: &mut Stream| {
            stream.stalls += 1;
            stream.stalls
        };
        waiting.map(count).max().unwrap_or(0)
    }

    /// Encodes as much as the windows and the room allow. Hyper gets its credit back in `to_hyper`.
    pub(super) fn send(&mut self, to_hyper: &mut BytesMut) {
        while let Some(frame) = Frame::take(&mut self.from_hyper) {
            self.accept(frame);
        }
        while self.has_room() {
            let unblocked = if self.window > 0 { self.blocked.pop_front() } else { None };
            let Some(id) = unblocked.or_else(|| self.ready.pop_front()) else {
                break;
            };
            self.take_turn(id);
        }
        self.hyper_credit.grant(to_hyper);
    }

    /// Queues a frame of hyper for its stream. All other frames are sent at once.
    fn accept(&mut self, mut frame: Frame) {
        match frame.kind {
            HEADERS | CONTINUATION => return self.add_to_block(&frame),
            DATA => {
                let length = frame.payload.len();
                let ends_stream = frame.has(END_STREAM);
                if !self.push(frame.stream, Part::Data { data: frame.payload, ends_stream }) {
                    self.hyper_credit.add(length);
                }
                return;
            }
            RST_STREAM if self.push(frame.stream, Part::Reset(frame.payload.clone())) => return,
            GOAWAY => {
                // The client retries calls above the last stream id of a `GOAWAY`, so that id must cover the direct
                // calls, which hyper has not seen.
                let mut payload = frame.payload.to_vec();
                let last = payload.first_chunk_mut().expect("hyper's GOAWAY has a stream");
                *last = u32::from_be_bytes(*last).max(self.last_direct).to_be_bytes();
                frame.payload = payload.into();
                self.is_closing = true;
            }
            SETTINGS if frame.has(ACK) => self.apply_settings(),
            SETTINGS => self.has_begun = true,
            _ => {}
        }
        frame.put_into(&mut self.to_client);
    }

    fn add_to_block(&mut self, frame: &Frame) {
        let (block, ends_stream) = &mut self.open_block;
        block.extend_from_slice(&frame.payload);
        *ends_stream |= frame.has(END_STREAM);
        if frame.has(END_HEADERS) {
            // Drop this table size update: it confirms the size that hyper was told, not the size that the client has
            // set.
            if block.starts_with(&[NO_TABLE]) {
                block.advance(1);
            }
            let block = block.split().freeze();
            let ends_stream = std::mem::take(ends_stream);
            self.push(frame.stream, Part::Headers { block, ends_stream });
        }
    }

    fn apply_settings(&mut self) {
        let settings = self.unacknowledged.pop_front().unwrap_or_default();
        self.is_table_size_due |= settings.has_table_size;
        if let Some(window) = settings.stream_window {
            for (id, stream) in &mut self.streams {
                stream.window += window - self.stream_window;
                stream.enqueue(*id, &mut self.ready);
            }
            self.stream_window = window;
        }
    }

    /// Sends the next parts of a stream, with at most one frame of data, so that long responses take turns.
    fn take_turn(&mut self, id: u32) {
        let stream = self.streams.get_mut(&id).expect("only open streams are queued");
        let mut has_ended = false;
        let mut has_sent_data = false;
        while let Some(part) = stream.parts.front_mut() {
            match part {
                Part::Headers { block, ends_stream } => {
                    if std::mem::take(&mut self.is_table_size_due) {
                        *block = [&[NO_TABLE], &block[..]].concat().into();
                    }
                    put_headers(&mut self.to_client, id, block, *ends_stream);
                    has_ended |= *ends_stream;
                }
                Part::Reset(code) => {
                    put_frame(&mut self.to_client, RST_STREAM, 0, id, code);
                    has_ended = true;
                    break;
                }
                // Some clients accept only a hundred empty frames.
                Part::Data { data, ends_stream: false } if data.is_empty() => {}
                Part::Data { data, ends_stream } => {
                    let before = data.len();
                    let window = usable(stream.window.min(self.window));
                    if has_sent_data || window == 0 && before > 0 {
                        break;
                    }
                    let payload = data.split_to(before.min(PAYLOAD_BYTES_MAX).min(window));
                    has_ended |= *ends_stream && data.is_empty();
                    let flags = if has_ended { END_STREAM } else { 0 };
                    put_frame(&mut self.to_client, DATA, flags, id, &payload);
                    has_sent_data = true;
                    self.window -= payload.len() as i64;
                    stream.window -= payload.len() as i64;
                    if !stream.is_direct {
                        self.hyper_credit.add(payload.len());
                    }
                    if before / PROGRESS_BYTES != data.len() / PROGRESS_BYTES {
                        stream.stalls = 0;
                    }
                    if !data.is_empty() {
                        break;
                    }
                }
            }
            stream.parts.pop_front();
        }
        stream.is_queued = false;
        if has_ended {
            return self.remove(id);
        }
        // A stream whose own window is exhausted is requeued when that window reopens.
        match stream.parts.front().map(Part::data_bytes) {
            Some(1..) if stream.window <= 0 => {}
            Some(1..) if self.window <= 0 => stream.enqueue(id, &mut self.blocked),
            _ => stream.enqueue(id, &mut self.ready),
        }
    }
}

impl Stream {
    /// Gives the stream a turn, if it has something to send and is not queued yet.
    fn enqueue(&mut self, id: u32, queue: &mut VecDeque<u32>) {
        if !self.parts.is_empty() && !self.is_queued {
            self.is_queued = true;
            queue.push_back(id);
        }
    }
}

impl Part {
    /// The bytes that this part consumes from the flow-control windows.
    const fn data_bytes(&self) -> usize {
        match self {
            Self::Data { data, .. } => data.len(),
            Self::Headers { .. } | Self::Reset(_) => 0,
        }
    }
}

/// The bytes that a window allows. A window is negative if the client has shrunk it below what was already sent.
fn usable(window: i64) -> usize {
    usize::try_from(window).unwrap_or(0)
}
