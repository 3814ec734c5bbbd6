//! [`Decoder`]: parses requests from bytes that arrive in pieces of any size.

use bytes::{Buf, BytesMut};

use super::{
    LINE_BYTES_MAX, ParseError,
    request::{self, Job, Line, Request},
};

/// The end of a line and of a body.
const CRLF: &[u8] = b"\r\n";

/// Parses the requests of one connection. It keeps no more bytes than were put into its buffer.
#[derive(Debug)]
pub struct Decoder {
    /// The bytes that have been received but not parsed. The owner appends new ones here.
    pub received: BytesMut,
    job_bytes_max: u32,
    state: State,
}

#[derive(Debug)]
enum State {
    /// Waits for a line.
    Line,
    /// Waits for a job body of this many bytes.
    Body(Job, usize),
    /// Discards this many remaining bytes of a refused body, then returns this error.
    Skipping(u64, ParseError),
    /// Discards the rest of a line that is too long.
    LongLine,
}

impl Decoder {
    /// A decoder for a new connection. The body of a job can have up to `job_bytes_max` bytes.
    #[must_use]
    pub fn new(job_bytes_max: u32) -> Self {
        Self { received: BytesMut::new(), job_bytes_max, state: State::Line }
    }

    /// How many bytes of a body are still missing.
    #[must_use]
    pub fn missing_bytes(&self) -> usize {
        match &self.state {
            State::Body(_, bytes) => (bytes + CRLF.len()).saturating_sub(self.received.len()),
            State::Line | State::Skipping(..) | State::LongLine => 0,
        }
    }

    /// True if a part of a request is buffered.
    #[must_use]
    pub fn has_partial_request(&self) -> bool {
        !self.received.is_empty() || matches!(self.state, State::Body(..))
    }

    /// Discards the body that is being received. Once the body ends, the decoder returns [`ParseError::OutOfMemory`].
    pub fn discard_body(&mut self) {
        if let State::Body(_, bytes) = &self.state {
            let remaining = bytes + CRLF.len() - self.received.len();
            self.state = State::Skipping(remaining as u64, ParseError::OutOfMemory);
            self.received = BytesMut::new();
        }
    }

    /// The received part of the next line; empty while a body or the rest of a long line is received.
    #[must_use]
    pub fn partial_line(&self) -> &[u8] {
        if matches!(self.state, State::Line) { &self.received } else { &[] }
    }

    /// The next request; `None` if it is not complete yet.
    pub fn next_request(&mut self) -> Option<Result<Request, ParseError>> {
        loop {
            match core::mem::replace(&mut self.state, State::Line) {
                State::Line => {
                    let line = self.next_line()?;
                    match line {
                        Ok(Line::Request(request)) => return Some(Ok(request)),
                        Ok(Line::Job(job, bytes)) => self.state = self.body_state(job, bytes),
                        Err(error) => return Some(Err(error)),
                    }
                }
                State::Body(job, bytes) => return self.finish_body(job, bytes),
                State::Skipping(remaining, error) => return self.skip(remaining, error),
                State::LongLine => return self.skip_long_line(),
            }
        }
    }

    /// The next line; `None` if it is not complete yet, or if it is too long and its end has not been received.
    fn next_line(&mut self) -> Option<Result<Line, ParseError>> {
        let window = &self.received[..self.received.len().min(LINE_BYTES_MAX)];
        let Some(end) = find_line_end(window) else {
            if window.len() == LINE_BYTES_MAX {
                return self.skip_long_line().map(|error| error.map(Line::Request));
            }
            return None;
        };
        let line = request::parse_line(&window[..end]);
        self.received.advance(end + CRLF.len());
        Some(line)
    }

    fn body_state(&self, job: Job, bytes: u32) -> State {
        if bytes > self.job_bytes_max {
            return State::Skipping(u64::from(bytes) + CRLF.len() as u64, ParseError::JobTooBig);
        }
        State::Body(job, usize::try_from(bytes).expect("a u32 fits into a usize"))
    }

    fn finish_body(&mut self, job: Job, bytes: usize) -> Option<Result<Request, ParseError>> {
        if self.received.len() < bytes + CRLF.len() {
            self.state = State::Body(job, bytes);
            return None;
        }
        let body = self.received.split_to(bytes).freeze();
        let end = self.received.split_to(CRLF.len());
        if end != CRLF {
            return Some(Err(ParseError::ExpectedCrlf));
        }
        Some(Ok(Request::Put(Job { body, ..job })))
    }

    fn skip(&mut self, remaining: u64, error: ParseError) -> Option<Result<Request, ParseError>> {
        let available = usize::try_from(remaining).unwrap_or(usize::MAX).min(self.received.len());
        self.received.advance(available);
        let remaining = remaining - available as u64;
        if remaining > 0 {
            self.state = State::Skipping(remaining, error);
            return None;
        }
        Some(Err(error))
    }

    /// Discards a line that is too long, up to its end.
    fn skip_long_line(&mut self) -> Option<Result<Request, ParseError>> {
        if let Some(end) = find_line_end(&self.received) {
            self.received.advance(end + CRLF.len());
            return Some(Err(ParseError::BadFormat));
        }
        // The last byte may be the CR of the line's CR LF.
        let may_end = self.received.last() == Some(&CRLF[0]);
        self.received.advance(self.received.len() - usize::from(may_end));
        self.state = State::LongLine;
        None
    }
}

fn find_line_end(bytes: &[u8]) -> Option<usize> {
    bytes.windows(CRLF.len()).position(|pair| pair == CRLF)
}
