//! [`Router`]: takes the direct calls out of a client's frames, and passes all other frames on to hyper.
//!
//! A call is direct only if its request is short and has arrived completely. Streams must begin in ascending order, so
//! all frames after a request wait until the request is routed. The caller ends the wait after a short timeout.
//!
//! A call that arrives together with its reset is dropped: its client has given up, as happens when a node was paused.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use bytes::{Bytes, BytesMut};

use super::{
    fields,
    frame::{
        ACK, CONTINUATION, ConnectionError, DATA, END_HEADERS, END_STREAM, Frame, HEADERS,
        PAYLOAD_BYTES_MAX, RST_STREAM, SETTINGS, WINDOW_UPDATE, put_headers,
    },
    hpack::{self, Field, FieldList},
    sender::Sender,
};

/// The length of the connection preface, which hyper checks.
const PREFACE_BYTES: usize = 24;

/// The maximum size of a header block in bytes, and the maximum number of frames that it may be split into. Even a
/// refused block has to be decoded, because it may change HPACK's table.
const BLOCK_MAX: (usize, usize) = (4 << 20, 1024);

/// How many frames are searched for the rest of a request. Some clients send the headers of all their calls first.
const LOOKAHEAD_MAX: usize = 512;

/// The body of a direct call is shorter than this, in bytes.
const BODY_BYTES_MAX: usize = 16 << 10;

/// Nothing more is routed while this many bytes wait for hyper.
const TO_HYPER_BYTES_MAX: usize = 64 << 10;

/// The limit of [`Router::unanswered_frames`]. Hyper may respond to any frame with a reset, and would buffer all those
/// resets for a client that does not read.
const UNANSWERED_FRAMES_MAX: usize = 64 << 10;

/// Executes direct calls.
pub(super) trait DirectCalls {
    /// True if the headers name a direct method.
    fn is_direct(&self, fields: &[Arc<Field>]) -> bool;

    /// Starts a direct call. Returns false if the call must go to hyper after all.
    fn start(&mut self, stream: u32, fields: &[Arc<Field>], body: Bytes) -> bool;

    /// Cancels the call of a stream, if it has one.
    fn cancel(&mut self, stream: u32);
}

/// What a client has sent.
#[derive(Debug)]
enum Item {
    Headers { stream: u32, ends_stream: bool, list: FieldList },
    Frame(Frame),
}

/// What has arrived of a request's body.
enum Body {
    /// The whole body, and the position of its last frame.
    Whole(Bytes, usize),
    Incomplete,
    /// The body is too long for a direct call, or does not end in the ordinary way.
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
    /// The streams that have a reset in `items`, and whether the reset has caused their call to be dropped.
    resets: BTreeMap<u32, bool>,
    /// The number of frames passed to hyper whose responses it may not have been able to write yet.
    pub(super) unanswered_frames: usize,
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

    /// Routes the received frames while there is room. If routing is blocked on a request's body, returns that
    /// request's stream.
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
        self.parse()?;
        while self.has_room() {
            match self.items.pop_front() {
                Some(Item::Headers { stream, ends_stream, list }) => {
                    if !self.route_headers(stream, ends_stream, &list, sender, calls)? {
                        self.items.push_front(Item::Headers { stream, ends_stream, list });
                        return Ok(Some(stream));
                    }
                }
                Some(Item::Frame(frame)) => self.route_frame(frame, sender, calls)?,
                None => break,
            }
        }
        if self.unanswered_frames > UNANSWERED_FRAMES_MAX {
            return Err(ConnectionError::EnhanceYourCalm);
        }
        Ok(None)
    }

    fn parse(&mut self) -> Result<(), ConnectionError> {
        loop {
            if Frame::payload_length(&self.received)
                .is_some_and(|length| length > PAYLOAD_BYTES_MAX)
            {
                return Err(ConnectionError::FrameSize);
            }
            let Some(frame) = Frame::take(&mut self.received) else {
                return Ok(());
            };
            if !std::mem::replace(&mut self.has_frame, true) && frame.kind != SETTINGS {
                return Err(ConnectionError::Protocol);
            }
            match (self.open_block.first(), frame.kind) {
                (None, HEADERS) => self.add_to_block(frame)?,
                (Some(first), CONTINUATION) if first.stream == frame.stream => {
                    self.add_to_block(frame)?;
                }
                (Some(_), _) | (None, CONTINUATION) => return Err(ConnectionError::Protocol),
                (None, RST_STREAM) if frame.payload.len() != 4 => {
                    return Err(ConnectionError::FrameSize);
                }
                (None, kind) => {
                    if kind == RST_STREAM {
                        self.resets.entry(frame.stream).or_insert(false);
                    }
                    self.items.push_back(Item::Frame(frame));
                }
            }
        }
    }

    /// Decodes a header block once its last frame is added.
    fn add_to_block(&mut self, frame: Frame) -> Result<(), ConnectionError> {
        let is_last = frame.has(END_HEADERS);
        self.open_block.push(frame);
        let bytes: usize = self.open_block.iter().map(|frame| frame.payload.len()).sum();
        if bytes > BLOCK_MAX.0 || self.open_block.len() > BLOCK_MAX.1 {
            return Err(ConnectionError::EnhanceYourCalm);
        }
        if is_last {
            let first = &self.open_block[0];
            let rest = self.open_block[1..].iter().map(|frame| frame.payload.clone());
            let list = self.decoder.decode(&rest.fold(first.content()?, join));
            let list = list.ok_or(ConnectionError::Compression)?;
            let stream = first.stream;
            let ends_stream = first.has(END_STREAM);
            self.items.push_back(Item::Headers { stream, ends_stream, list });
            self.open_block.clear();
        }
        Ok(())
    }

    /// Starts a direct call, or passes headers on to hyper. False if they have to wait for their body.
    fn route_headers(
        &mut self,
        stream: u32,
        ends_stream: bool,
        list: &FieldList,
        sender: &mut Sender,
        calls: &mut impl DirectCalls,
    ) -> Result<bool, ConnectionError> {
        let is_new = stream > self.last_stream && stream % 2 == 1;
        if let Some(is_dropped) =
            self.resets.get_mut(&stream).filter(|is_dropped| is_new || **is_dropped)
        {
            *is_dropped = true;
            self.last_stream = self.last_stream.max(stream);
            return Ok(true);
        }
        if self.is_closed_unseen(stream) {
            return Err(ConnectionError::Protocol);
        }
        let is_valid = fields::are_valid(&list.fields);
        let is_direct = is_new
            && is_valid
            && !ends_stream
            && !list.is_too_large
            && sender.can_open_direct()
            && calls.is_direct(&list.fields);
        match if is_direct { self.find_body(stream) } else { Body::ForHyper } {
            Body::Whole(body, last) if calls.start(stream, &list.fields, body.clone()) => {
                self.open_stream(stream, last, sender);
            }
            Body::Incomplete if stream != self.late_stream => return Ok(false),
            _ => {
                if is_new && is_valid {
                    sender.open(stream, false);
                }
                let block = if is_valid { fields::encode(list) } else { fields::malformed() };
                put_headers(&mut self.to_hyper, stream, &block, ends_stream);
                self.unanswered_frames += 1;
                self.last_of_hyper = self.last_of_hyper.max(stream);
            }
        }
        self.last_stream = self.last_stream.max(stream);
        Ok(true)
    }

    /// True if the client has used or skipped a stream that hyper still considers idle, so that hyper would treat a
    /// frame on it as an error. Hyper ignores frames on streams below the last one that it has seen.
    const fn is_closed_unseen(&self, stream: u32) -> bool {
        stream > self.last_of_hyper && stream <= self.last_stream && stream % 2 == 1
    }

    /// Opens the stream of a direct call, and removes the frames of its body up to the position `last`.
    fn open_stream(&mut self, stream: u32, last: usize, sender: &mut Sender) {
        sender.open(stream, true);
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
        for (position, item) in self.items.iter().enumerate().take(LOOKAHEAD_MAX) {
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
        if self.items.len() < LOOKAHEAD_MAX { Body::Incomplete } else { Body::ForHyper }
    }

    fn route_frame(
        &mut self,
        mut frame: Frame,
        sender: &mut Sender,
        calls: &mut impl DirectCalls,
    ) -> Result<(), ConnectionError> {
        let stream = frame.stream;
        let is_for_hyper = match frame.kind {
            WINDOW_UPDATE if stream == 0 => return sender.widen_connection(frame.increment()?),
            WINDOW_UPDATE => {
                if !sender.widen_stream(stream, frame.increment()?) {
                    calls.cancel(stream);
                }
                !self.is_closed_unseen(stream)
            }
            RST_STREAM => {
                self.resets.remove(&stream);
                sender.remove(stream);
                calls.cancel(stream);
                !self.is_closed_unseen(stream)
            }
            DATA if self.resets.get(&stream) == Some(&true) => {
                sender.grant_client(frame.payload.len());
                false
            }
            // Hyper counts frames that are empty or too late, and ends the connection after many of them.
            DATA if !frame.has(END_STREAM)
                && (1..=self.last_stream).contains(&stream)
                && (frame.payload.is_empty() || !sender.is_open(stream)) =>
            {
                sender.grant_client(frame.payload.len());
                false
            }
            SETTINGS if !frame.has(ACK) => {
                frame.payload = sender.note_settings(&frame.payload)?;
                true
            }
            _ => true,
        };
        if is_for_hyper {
            frame.put_into(&mut self.to_hyper);
            self.unanswered_frames += 1;
        }
        Ok(())
    }
}

/// Concatenates two parts. Usually one of them is empty, and nothing is copied.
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
