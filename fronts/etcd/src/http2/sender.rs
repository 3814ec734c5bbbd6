//! [`Sender`]: merges hyper's frames and the responses of direct calls, within the client's flow control.
//!
//! The window of the connection is kept here alone. Hyper has one of its own, towards this sender, which gives back
//! whatever has gone on to the client. Each side keeps the windows of its own streams.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};

use super::{
    frame::{
        ACK, CONTINUATION, ConnectionError, Credit, DATA, END_HEADERS, Frame, GOAWAY, HEADERS,
        INITIAL_WINDOW, PAYLOAD_BYTES_MAX, PING, SETTINGS, WINDOW_MAX, WINDOW_UPDATE, put_frame,
        put_headers,
    },
    hpack::TABLE_BYTES,
};

/// The most direct calls of a connection. Further ones go to hyper, which has the limit that the client was told.
const CALLS_MAX: usize = 256;

/// Frames are encoded until this many bytes wait for the socket.
const TO_CLIENT_BYTES_MAX: usize = 64 << 10;

/// The most frames of hyper that wait for the window. A client that respects the limit on streams causes fewer, so its
/// `WINDOW_UPDATE` is never stuck behind requests that hyper cannot read because it cannot write.
const QUEUE_MAX: usize = 16 << 10;

/// A response makes progress if the client accepts this many bytes of it.
const PROGRESS_BYTES: usize = 64 << 10;

const SETTINGS_HEADER_TABLE_SIZE: u16 = 1;
const SETTINGS_INITIAL_WINDOW_SIZE: u16 = 4;

/// The response of a direct call.
#[derive(Debug)]
pub(super) struct DirectResponse {
    /// The header block before the data, if there is one.
    pub(super) head: Option<&'static [u8]>,
    pub(super) data: Bytes,
    /// The header block that ends the stream.
    pub(super) trailers: Bytes,
}

/// The stream of a direct call.
#[derive(Debug)]
struct DirectStream {
    window: i64,
    /// What is not sent yet; `None` while the call runs.
    response: Option<DirectResponse>,
    is_queued: bool,
    /// How often [`Sender::count_stall`] was called since the response made progress.
    stalls: u32,
}

/// What waits to be sent.
#[derive(Debug)]
enum Queued {
    /// A frame of hyper.
    Frame(Frame),
    /// All frames of one of hyper's header blocks, between which no other frame may be sent.
    Block(Bytes),
    /// The next frames of a direct response.
    Direct(u32),
}

#[derive(Debug)]
pub(super) struct Sender {
    pub(super) from_hyper: BytesMut,
    pub(super) to_client: BytesMut,
    queue: VecDeque<Queued>,
    open_block: BytesMut,
    window: i64,
    streams: BTreeMap<u32, DirectStream>,
    last_direct: u32,
    /// The window with which a stream begins.
    stream_window: i64,
    /// The stream window in each of the client's `SETTINGS` that is not acknowledged yet. It counts only from then on.
    unacknowledged: VecDeque<Option<i64>>,
    /// True once hyper has sent its `SETTINGS`, which must be the first frame.
    has_begun: bool,
    /// True once hyper has sent `GOAWAY`.
    pub(super) is_closing: bool,
    /// True if the client wants a smaller HPACK table. The next header block must confirm that, so it must be hyper's.
    has_small_table: bool,
    client_credit: Credit,
    hyper_credit: Credit,
}

impl Default for Sender {
    fn default() -> Self {
        Self {
            from_hyper: BytesMut::new(),
            to_client: BytesMut::new(),
            queue: VecDeque::new(),
            open_block: BytesMut::new(),
            window: INITIAL_WINDOW,
            streams: BTreeMap::new(),
            last_direct: 0,
            stream_window: INITIAL_WINDOW,
            unacknowledged: VecDeque::new(),
            has_begun: false,
            is_closing: false,
            has_small_table: false,
            client_credit: Credit::default(),
            hyper_credit: Credit::default(),
        }
    }
}

impl Sender {
    /// Backpressure: false while the client has to read first.
    pub(super) fn has_room(&self) -> bool {
        self.queue.len() < QUEUE_MAX && self.to_client.len() < TO_CLIENT_BYTES_MAX
    }

    /// True if all calls have ended and everything is sent.
    pub(super) fn is_idle(&self) -> bool {
        self.streams.is_empty() && self.queue.is_empty() && self.to_client.is_empty()
    }

    /// True if another direct call may begin.
    pub(super) fn can_open(&self) -> bool {
        let is_allowed = self.has_begun && !self.is_closing && !self.has_small_table;
        is_allowed && self.streams.len() < CALLS_MAX && self.has_room()
    }

    pub(super) fn open(&mut self, stream: u32) {
        let window = self.stream_window;
        self.streams
            .insert(stream, DirectStream { window, response: None, is_queued: false, stalls: 0 });
        self.last_direct = stream;
    }

    pub(super) fn is_open(&self, stream: u32) -> bool {
        self.streams.contains_key(&stream)
    }

    pub(super) fn reset(&mut self, stream: u32) {
        self.streams.remove(&stream);
    }

    /// Queues the response of a call, unless the client has reset it.
    pub(super) fn respond(&mut self, stream: u32, response: DirectResponse) {
        if let Some(direct) = self.streams.get_mut(&stream) {
            direct.response = Some(response);
            direct.enqueue(stream, &mut self.queue);
        }
    }

    /// Lets the client send as many bytes again as a direct call has used.
    pub(super) fn grant_client(&mut self, bytes: usize) {
        self.client_credit.add(bytes);
        self.client_credit.grant(&mut self.to_client);
    }

    /// Widens the window of a direct stream, or with 0 that of the connection.
    pub(super) fn widen(&mut self, stream: u32, increment: i64) -> Result<(), ConnectionError> {
        let window = match self.streams.get_mut(&stream) {
            Some(direct) => {
                direct.enqueue(stream, &mut self.queue);
                &mut direct.window
            }
            None => &mut self.window,
        };
        *window += increment;
        if *window > WINDOW_MAX { Err(ConnectionError::FlowControl) } else { Ok(()) }
    }

    /// Notes the payload of a `SETTINGS` frame. Hyper checks and acknowledges it.
    pub(super) fn note_settings(&mut self, payload: &[u8]) -> Result<(), ConnectionError> {
        let (settings, []) = payload.as_chunks::<6>() else {
            return Err(ConnectionError::FrameSize);
        };
        let mut stream_window = None;
        for [high, low, value @ ..] in settings {
            let value = u32::from_be_bytes(*value);
            match u16::from_be_bytes([*high, *low]) {
                SETTINGS_HEADER_TABLE_SIZE => {
                    self.has_small_table |= (value as usize) < TABLE_BYTES;
                }
                SETTINGS_INITIAL_WINDOW_SIZE => stream_window = Some(i64::from(value)),
                _ => {}
            }
        }
        self.unacknowledged.push_back(stream_window);
        Ok(())
    }

    /// Tells the client why the connection is closed. Any stream may have been processed.
    pub(super) fn close(&mut self, error: ConnectionError) {
        let payload = [u32::MAX >> 1, error as u32].map(u32::to_be_bytes);
        put_frame(&mut self.to_client, (GOAWAY, 0), 0, payload.as_flattened());
    }

    /// Counts a period of time for all responses that wait. Returns the most periods without progress.
    pub(super) fn count_stall(&mut self) -> u32 {
        let waiting = self.streams.values_mut().filter(|direct| direct.response.is_some());
        let count = |direct: &mut DirectStream| {
            direct.stalls += 1;
            direct.stalls
        };
        waiting.map(count).max().unwrap_or(0)
    }

    /// Encodes as much as the windows and the room allow. Hyper gets its credit back in `to_hyper`.
    pub(super) fn send(&mut self, to_hyper: &mut BytesMut) {
        while let Some(frame) = Frame::take(&mut self.from_hyper) {
            self.accept(frame);
        }
        while self.to_client.len() < TO_CLIENT_BYTES_MAX
            && let Some(queued) = self.queue.pop_front()
        {
            let rest = match queued {
                Queued::Frame(frame) => self.send_frame(frame),
                Queued::Direct(stream) => self.send_direct(stream),
                Queued::Block(frames) => {
                    self.to_client.extend_from_slice(&frames);
                    None
                }
            };
            if let Some(rest) = rest {
                self.queue.push_front(rest);
                break;
            }
        }
        self.hyper_credit.grant(to_hyper);
    }

    /// Queues a frame of hyper. Those that must not wait for the window are sent at once.
    fn accept(&mut self, mut frame: Frame) {
        match frame.kind {
            HEADERS | CONTINUATION => {
                frame.put_into(&mut self.open_block);
                if frame.has(END_HEADERS) {
                    self.queue.push_back(Queued::Block(self.open_block.split().freeze()));
                }
            }
            GOAWAY => {
                // The client repeats the calls after the last stream, and hyper does not know of the direct ones.
                let mut payload = frame.payload.to_vec();
                let last = payload.first_chunk_mut().expect("hyper's GOAWAY has a stream");
                *last = u32::from_be_bytes(*last).max(self.last_direct).to_be_bytes();
                frame.payload = payload.into();
                frame.put_into(&mut self.to_client);
                self.is_closing = true;
            }
            PING | WINDOW_UPDATE => frame.put_into(&mut self.to_client),
            SETTINGS if !frame.has(ACK) => {
                frame.put_into(&mut self.to_client);
                self.has_begun = true;
            }
            _ => self.queue.push_back(Queued::Frame(frame)),
        }
    }

    /// Returns the part that has to wait for the window of the connection.
    fn send_frame(&mut self, mut frame: Frame) -> Option<Queued> {
        if frame.kind == DATA {
            let length = frame.payload.len().min(usable(self.window));
            self.window -= length as i64;
            self.hyper_credit.add(length);
            if length < frame.payload.len() {
                if length > 0 {
                    let part = frame.payload.split_to(length);
                    put_frame(&mut self.to_client, (DATA, 0), frame.stream, &part);
                }
                return Some(Queued::Frame(frame));
            }
        } else if frame.kind == SETTINGS
            && let Some(Some(window)) = self.unacknowledged.pop_front()
        {
            for (stream, direct) in &mut self.streams {
                direct.window += window - self.stream_window;
                direct.enqueue(*stream, &mut self.queue);
            }
            self.stream_window = window;
        }
        frame.put_into(&mut self.to_client);
        None
    }

    /// Sends one frame of data, so that long responses take turns. Returns the stream if it has to wait for the window
    /// of the connection.
    fn send_direct(&mut self, stream: u32) -> Option<Queued> {
        let direct = self.streams.get_mut(&stream)?;
        let response = direct.response.as_mut().expect("only responses are queued");
        if let Some(head) = response.head.take() {
            put_headers(&mut self.to_client, stream, head, false);
        }
        let before = response.data.len();
        let wanted = before.min(PAYLOAD_BYTES_MAX).min(usable(direct.window));
        let length = wanted.min(usable(self.window));
        if length > 0 {
            put_frame(&mut self.to_client, (DATA, 0), stream, &response.data.split_to(length));
            self.window -= length as i64;
            direct.window -= length as i64;
        } else if wanted > 0 {
            return Some(Queued::Direct(stream));
        }
        if response.data.is_empty() {
            put_headers(&mut self.to_client, stream, &response.trailers, true);
            self.streams.remove(&stream);
            return None;
        }
        if before / PROGRESS_BYTES != response.data.len() / PROGRESS_BYTES {
            direct.stalls = 0;
        }
        direct.is_queued = false;
        if direct.window > 0 {
            direct.enqueue(stream, &mut self.queue);
        }
        None
    }
}

impl DirectStream {
    /// Gives the response a turn, if there is one and it has none.
    fn enqueue(&mut self, stream: u32, queue: &mut VecDeque<Queued>) {
        if self.response.is_some() && !self.is_queued {
            self.is_queued = true;
            queue.push_back(Queued::Direct(stream));
        }
    }
}

/// The bytes that a window allows. It is negative after the client has made it smaller than what was already sent.
fn usable(window: i64) -> usize {
    usize::try_from(window).unwrap_or(0)
}
