//! [`UnaryClient`]: a minimal gRPC client for short requests. tonic needs more CPU time for a call than the servers do,
//! so it would limit the measurement.
//!
//! It decodes no headers. A call has succeeded if its response has a message, because errors have only trailers.

use std::{collections::HashMap, io};

use bytes::{Buf as _, BufMut as _, BytesMut};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    sync::{mpsc, oneshot},
};

// The frames and flags of HTTP/2 (RFC 9113, section 6).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEAD_BYTES: usize = 9;
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const INITIAL_WINDOW: usize = 65_535;

/// The server may send this much before the window is opened again.
const RECEIVE_WINDOW: u32 = 16 << 20;

/// The longest request, with the prefix of gRPC.
const REQUEST_BYTES_MAX: usize = 1024;

/// The headers of the first call again, as indexes of HPACK's static and dynamic table (RFC 7541, section 6.1).
const REPEATED_HEADERS: [u8; 6] = [0x83, 0x86, 0xc1, 0xc0, 0xbf, 0xbe];

/// A request, and the channel that reports whether it has succeeded.
type Call = (Vec<u8>, oneshot::Sender<bool>);

/// Calls one method. Clones share the connection.
#[derive(Clone)]
pub(super) struct UnaryClient(mpsc::UnboundedSender<Call>);

struct Connection {
    output: Vec<u8>,
    headers: Vec<u8>,
    next_stream: u32,
    /// The open calls, each with whether a message has arrived.
    calls: HashMap<u32, (oneshot::Sender<bool>, bool)>,
    send_window: usize,
    /// The bytes received since the window was last opened.
    received_bytes: u32,
}

impl UnaryClient {
    /// Connects to `http://host:port`.
    pub(super) async fn connect(address: &str, path: &str) -> io::Result<Self> {
        let authority = address.trim_start_matches("http://");
        let socket = TcpStream::connect(authority).await?;
        socket.set_nodelay(true)?;
        let (sender, calls) = mpsc::unbounded_channel();
        tokio::spawn(Connection::new(authority, path).run(socket, calls));
        Ok(Self(sender))
    }

    /// True if the server has responded with a message.
    pub(super) async fn call(&self, request: &impl prost::Message) -> bool {
        let mut data = Vec::with_capacity(REQUEST_BYTES_MAX);
        data.put_u8(0);
        data.put_uint(request.encoded_len() as u64, 4);
        request.encode(&mut (&mut data).limit(REQUEST_BYTES_MAX - 5)).expect("a request is short");
        let (sender, outcome) = oneshot::channel();
        // The receiver is awaited even if the connection has ended, so that a failing client yields to the others.
        let _ = self.0.send((data, sender));
        outcome.await.unwrap_or(false)
    }
}

impl Connection {
    fn new(authority: &str, path: &str) -> Self {
        // `POST` and `http`, then four literals that enter the dynamic table (RFC 7541, section 6.2.1).
        let mut headers = REPEATED_HEADERS[..2].to_vec();
        let fields = [
            (":path", path),
            (":authority", authority),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ];
        for (name, value) in fields {
            headers.push(0x40);
            for text in [name, value] {
                assert!(text.len() < 127, "the length of a header fits into one byte");
                headers.put_uint(text.len() as u64, 1);
                headers.put_slice(text.as_bytes());
            }
        }
        let mut output = PREFACE.to_vec();
        put_frame(&mut output, SETTINGS, 0, 0, &[]);
        put_frame(&mut output, WINDOW_UPDATE, 0, 0, &RECEIVE_WINDOW.to_be_bytes());
        Self {
            output,
            headers,
            next_stream: 1,
            calls: HashMap::new(),
            send_window: INITIAL_WINDOW,
            received_bytes: 0,
        }
    }

    async fn run(
        mut self,
        mut socket: TcpStream,
        mut calls: mpsc::UnboundedReceiver<Call>,
    ) -> io::Result<()> {
        let mut input = BytesMut::new();
        let mut new_calls = Vec::new();
        loop {
            socket.write_all(&self.output).await?;
            self.output.clear();
            input.reserve(16 << 10);
            let room = self.send_window / REQUEST_BYTES_MAX;
            let count = tokio::select! {
                count = calls.recv_many(&mut new_calls, room), if room > 0 => count,
                count = socket.read_buf(&mut input) => count?,
            };
            if count == 0 {
                return Ok(());
            }
            new_calls.drain(..).for_each(|call| self.start(call));
            while let Some(length) = self.receive_frame(&input) {
                input.advance(length);
            }
        }
    }

    fn start(&mut self, (data, outcome): Call) {
        put_frame(&mut self.output, HEADERS, END_HEADERS, self.next_stream, &self.headers);
        put_frame(&mut self.output, DATA, END_STREAM, self.next_stream, &data);
        REPEATED_HEADERS[..].clone_into(&mut self.headers);
        self.calls.insert(self.next_stream, (outcome, false));
        self.next_stream += 2;
        self.send_window -= data.len();
    }

    /// Handles the first frame and returns its length, if all of it has arrived.
    fn receive_frame(&mut self, input: &[u8]) -> Option<usize> {
        let (mut head, rest) = input.split_at_checked(HEAD_BYTES)?;
        let length = u32::try_from(head.get_uint(3)).ok()?;
        let mut payload = rest.get(..length as usize)?;
        match (head.get_u8(), head.get_u8(), head.get_u32()) {
            (DATA, _, stream) => {
                self.calls.entry(stream).and_modify(|(_, has_message)| *has_message |= length > 0);
                self.received_bytes += length;
                if self.received_bytes > RECEIVE_WINDOW / 2 {
                    let increment = std::mem::take(&mut self.received_bytes);
                    put_frame(&mut self.output, WINDOW_UPDATE, 0, 0, &increment.to_be_bytes());
                }
            }
            (HEADERS, flags, stream) if flags & END_STREAM != 0 => {
                if let Some((outcome, has_message)) = self.calls.remove(&stream) {
                    let _ = outcome.send(has_message);
                }
            }
            (RST_STREAM, _, stream) => drop(self.calls.remove(&stream)),
            (SETTINGS, 0, _) => put_frame(&mut self.output, SETTINGS, ACK, 0, &[]),
            (PING, 0, _) => put_frame(&mut self.output, PING, ACK, 0, payload),
            (WINDOW_UPDATE, _, 0) => self.send_window += payload.get_u32() as usize,
            _ => {}
        }
        Some(HEAD_BYTES + length as usize)
    }
}

fn put_frame(output: &mut Vec<u8>, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    output.put_uint(payload.len() as u64, 3);
    output.put_slice(&[kind, flags]);
    output.put_u32(stream);
    output.put_slice(payload);
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::{Connection, DATA, END_HEADERS, END_STREAM, HEADERS, put_frame};

    #[test]
    fn only_a_response_with_a_message_is_a_success() {
        let mut connection = Connection::new("localhost:2379", "/etcdserverpb.KV/Range");
        let outcomes = [(); 3].map(|()| {
            let (sender, outcome) = oneshot::channel();
            connection.start((vec![0; 5], sender));
            outcome
        });
        let head = (HEADERS, END_HEADERS);
        let trailers = (HEADERS, END_HEADERS | END_STREAM);
        for ((kind, flags), stream) in
            [(head, 1), ((DATA, 0), 1), (trailers, 3), (head, 5), (trailers, 1)]
        {
            let mut frame = Vec::new();
            put_frame(&mut frame, kind, flags, stream, &[0; 5]);
            assert_eq!(connection.receive_frame(&frame[..frame.len() - 1]), None);
            assert_eq!(connection.receive_frame(&frame), Some(frame.len()));
        }
        assert_eq!(
            outcomes.map(|mut outcome| outcome.try_recv().ok()),
            [Some(true), Some(false), None]
        );
    }
}
