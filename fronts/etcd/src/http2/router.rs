//! [`Router`]: takes the direct calls out of a client's frames, and passes all other frames on to hyper.
//!
//! A call is direct only if its request is short and has arrived completely. Streams must begin in ascending order, so
//! all frames behind a request wait until that is decided. The caller ends the wait after a moment.

use std::{collections::VecDeque, sync::Arc};

use bytes::{Bytes, BytesMut};

use super::{
    authority::host_and_port,
    frame::{
        ACK, CONTINUATION, ConnectionError, DATA, END_HEADERS, END_STREAM, Frame, HEADERS,
        PAYLOAD_BYTES_MAX, RST_STREAM, SETTINGS, WINDOW_UPDATE, put_headers,
    },
    hpack::{self, Field},
    sender::Sender,
};

/// The length of the connection preface, which hyper checks.
const PREFACE_BYTES: usize = 24;

/// The most bytes of a header block, and the most frames that it may be split into.
const BLOCK_MAX: (usize, usize) = (64 << 10, 64);

/// How many frames are searched for the rest of a request. Some clients send the headers of all their calls first.
const LOOKAHEAD_MAX: usize = 512;

/// The body of a direct call is shorter than this, in bytes.
const BODY_BYTES_MAX: usize = 16 << 10;

/// Nothing more is routed while this many bytes wait for hyper.
const TO_HYPER_BYTES_MAX: usize = 64 << 10;

/// Executes direct calls.
pub(super) trait DirectCalls {
    /// True if the headers name a direct method.
    fn is_direct(&self, fields: &[Arc<Field>]) -> bool;

    /// Starts a call. False if it is one for hyper after all.
    fn start(&mut self, stream: u32, fields: &[Arc<Field>], body: Bytes) -> bool;

    /// The client has reset the stream of a call that was started.
    fn cancel(&mut self, stream: u32);
}

/// What a client has sent.
#[derive(Debug)]
enum Item {
    Headers { stream: u32, ends_stream: bool, fields: Vec<Arc<Field>> },
    Frame(Frame),
}

/// What has arrived of a request's body.
enum Body {
    /// All of it, and the position of its last frame.
    Whole(Bytes, usize),
    Incomplete,
    /// It is long, or does not end in the ordinary way.
    ForHyper,
}

#[derive(Debug, Default)]
pub(super) struct Router {
    /// Bytes from the client that are not parsed yet.
    pub(super) received: BytesMut,
    pub(super) to_hyper: BytesMut,
    has_preface: bool,
    /// True once a whole frame has arrived.
    pub(super) has_frame: bool,
    decoder: hpack::Decoder,
    /// The frames of a header block that has not ended.
    open_block: Vec<Frame>,
    /// What is parsed and not routed yet.
    items: VecDeque<Item>,
    /// The highest stream that the client has begun, and the highest one that hyper has seen.
    last_stream: u32,
    last_of_hyper: u32,
    /// The last stream that has waited for its body for too long.
    pub(super) late_stream: u32,
}

impl Router {
    /// Backpressure: false while hyper has to read first.
    pub(super) fn has_room(&self) -> bool {
        self.to_hyper.len() < TO_HYPER_BYTES_MAX
    }

    /// Routes what was received, as long as there is room. Returns the stream whose body everything waits for.
    pub(super) fn route(
        &mut self,
        sender: &mut Sender,
        calls: &mut impl DirectCalls,
    ) -> Result<Option<u32>, ConnectionError> {
        if !self.has_preface {
            if self.received.len() < PREFACE_BYTES {
                return Ok(None);
            }
            self.to_hyper.extend_from_slice(&self.received.split_to(PREFACE_BYTES));
            self.has_preface = true;
        }
        while self.has_room() {
            self.parse()?;
            match self.items.pop_front() {
                Some(Item::Headers { stream, ends_stream, fields }) => {
                    let is_new = stream > self.last_stream && stream % 2 == 1 && !ends_stream;
                    let is_direct = is_new && sender.can_open() && calls.is_direct(&fields);
                    match if is_direct { self.find_body(stream) } else { Body::ForHyper } {
                        Body::Whole(body, last) if calls.start(stream, &fields, body.clone()) => {
                            self.open_stream(stream, last, sender);
                        }
                        Body::Incomplete if stream != self.late_stream => {
                            self.items.push_front(Item::Headers { stream, ends_stream, fields });
                            return Ok(Some(stream));
                        }
                        _ => self.forward_headers(stream, &fields, ends_stream),
                    }
                    self.last_stream = self.last_stream.max(stream);
                }
                Some(Item::Frame(frame)) => self.route_frame(&frame, sender, calls)?,
                None => break,
            }
        }
        Ok(None)
    }

    fn parse(&mut self) -> Result<(), ConnectionError> {
        while self.items.len() < LOOKAHEAD_MAX {
            if Frame::payload_length(&self.received).is_some_and(|it| it > PAYLOAD_BYTES_MAX) {
                return Err(ConnectionError::FrameSize);
            }
            let Some(frame) = Frame::take(&mut self.received) else {
                break;
            };
            self.has_frame = true;
            match (self.open_block.first(), frame.kind) {
                (None, HEADERS) => self.add_to_block(frame)?,
                (Some(first), CONTINUATION) if first.stream == frame.stream => {
                    self.add_to_block(frame)?;
                }
                (Some(_), _) | (None, CONTINUATION) => return Err(ConnectionError::Protocol),
                (None, _) => self.items.push_back(Item::Frame(frame)),
            }
        }
        Ok(())
    }

    /// Decodes a header block once its last frame is added.
    fn add_to_block(&mut self, frame: Frame) -> Result<(), ConnectionError> {
        let is_last = frame.has(END_HEADERS);
        self.open_block.push(frame);
        let bytes: usize = self.open_block.iter().map(|frame| frame.payload.len()).sum();
        if bytes > BLOCK_MAX.0 || self.open_block.len() > BLOCK_MAX.1 {
            return Err(ConnectionError::Compression);
        }
        if is_last {
            let first = &self.open_block[0];
            let rest = self.open_block[1..].iter().map(|frame| frame.payload.clone());
            let fields = self.decoder.decode(&rest.fold(first.content()?, join));
            let fields = fields.ok_or(ConnectionError::Compression)?;
            let (stream, ends_stream) = (first.stream, first.has(END_STREAM));
            self.items.push_back(Item::Headers { stream, ends_stream, fields });
            self.open_block.clear();
        }
        Ok(())
    }

    /// Opens the stream of a direct call, and removes the frames of its body up to the position `last`.
    fn open_stream(&mut self, stream: u32, last: usize, sender: &mut Sender) {
        sender.open(stream);
        for position in (0..=last).rev() {
            if let Item::Frame(frame) = &self.items[position]
                && (frame.kind, frame.stream) == (DATA, stream)
            {
                sender.grant_client(frame.payload.len());
                self.items.remove(position);
            }
        }
    }

    fn find_body(&self, stream: u32) -> Body {
        let mut body = Bytes::new();
        for (position, item) in self.items.iter().enumerate() {
            match item {
                Item::Headers { stream: other, .. } if *other != stream => {}
                Item::Frame(frame) if frame.stream != stream || frame.kind == WINDOW_UPDATE => {}
                Item::Frame(frame) if frame.kind == DATA => {
                    let fits = |data: &Bytes| body.len() + data.len() < BODY_BYTES_MAX;
                    let Some(data) = frame.content().ok().filter(fits) else {
                        return Body::ForHyper;
                    };
                    body = join(body, data);
                    if frame.has(END_STREAM) {
                        return Body::Whole(body, position);
                    }
                }
                Item::Frame(_) | Item::Headers { .. } => return Body::ForHyper,
            }
        }
        // The headers themselves were one of the items.
        if self.items.len() + 1 < LOOKAHEAD_MAX { Body::Incomplete } else { Body::ForHyper }
    }

    /// Hyper misses the blocks of direct calls, so its table would differ from the client's. It gets each field whole.
    fn forward_headers(&mut self, stream: u32, fields: &[Arc<Field>], ends_stream: bool) {
        let mut block = Vec::with_capacity(256);
        for field in fields {
            let corrected = (field.name == ":authority").then(|| host_and_port(&field.value));
            hpack::put_field(&mut block, &field.name, corrected.flatten().unwrap_or(&field.value));
        }
        put_headers(&mut self.to_hyper, stream, &block, ends_stream);
        self.last_of_hyper = self.last_of_hyper.max(stream);
    }

    fn route_frame(
        &mut self,
        frame: &Frame,
        sender: &mut Sender,
        calls: &mut impl DirectCalls,
    ) -> Result<(), ConnectionError> {
        let stream = frame.stream;
        // For hyper, such a stream has not begun, and a frame of it is an error. It ignores those of lower ones.
        let was_direct = stream > self.last_of_hyper && stream <= self.last_stream;
        match frame.kind {
            WINDOW_UPDATE if stream == 0 || sender.is_open(stream) => {
                return sender.widen(stream, frame.increment()?);
            }
            RST_STREAM if sender.is_open(stream) => {
                sender.reset(stream);
                calls.cancel(stream);
                return Ok(());
            }
            WINDOW_UPDATE | RST_STREAM if was_direct => return Ok(()),
            SETTINGS if !frame.has(ACK) => sender.note_settings(&frame.payload)?,
            _ => {}
        }
        frame.put_into(&mut self.to_hyper);
        Ok(())
    }
}

/// Concatenates two parts. Mostly one of them is empty, and nothing is copied.
fn join(first: Bytes, second: Bytes) -> Bytes {
    match (first.is_empty(), second.is_empty()) {
        (true, _) => second,
        (false, true) => first,
        (false, false) => {
            let mut both = BytesMut::from(first);
            both.extend_from_slice(&second);
            both.freeze()
        }
    }
}
