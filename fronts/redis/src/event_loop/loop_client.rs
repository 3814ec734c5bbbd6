//! [`LoopClient`]: a client in an event loop.

use std::{
    io::{self, Read, Write},
    net::TcpStream,
    os::fd::{AsRawFd, RawFd},
    sync::atomic::Ordering,
};

use bytes::Bytes;
use kernel::{
    Budget,
    tables::{COPIED_BYTES_PER_UNIT, copy_cost},
};
use store::commands::lookup_command;
use tokio::{sync::oneshot, time::Instant};

use super::{READ_BYTES, batch::Outcome};
use crate::{client::Client, decoder::Decoder, limits::SMALL_BYTES_MAX, pipeline::Pipeline};

/// What a call of the system costs of the budget.
const SYSTEM_CALL_COST: u64 = 16;

/// Decoding requests costs 1 for each so many bytes: about 2 for each argument, if they are short.
const REQUEST_BYTES_PER_UNIT: usize = 8;

/// A client while it is transferred between its task and an event loop.
pub(crate) struct TransferredClient {
    pub(crate) client: Client,
    pub(crate) decoder: Decoder,
    pub(crate) stream: TcpStream,
}

/// A request that the event loop cannot handle, or a protocol error.
pub(crate) type NextRequest = Result<Vec<Bytes>, String>;

/// The way back to the client's task.
pub(super) type ReturnSender = oneshot::Sender<ReturnedClient>;

/// A client on its way back to its task.
pub(super) struct ReturnedClient {
    connection: TransferredClient,
    next: Option<NextRequest>,
    /// The rest of its replies. It can be long, so only the task copies it.
    unsent: Bytes,
}

impl ReturnedClient {
    /// Receives the client in its task. Returns it and its next request.
    pub(super) fn receive(mut self) -> (TransferredClient, Option<NextRequest>) {
        self.connection.client.reply.bytes.extend_from_slice(&self.unsent);
        (self.connection, self.next)
    }
}

/// The result of reading from a client.
pub(super) enum ReadOutcome {
    /// No complete request has arrived.
    Incomplete,
    /// Requests that only read are waiting.
    Read,
    /// Requests of which some write are waiting.
    Write,
    /// A request is not for the event loop, and the client must return to its task.
    NotForLoop(Option<NextRequest>),
    /// The client has disconnected.
    Disconnected,
}

/// The result of writing replies to a client.
pub(super) enum WriteOutcome {
    /// All replies were sent.
    Sent,
    /// The requests have no effect yet, or the client reads slowly. The client's task continues.
    Unsent,
    /// The outcome of the requests is unknown.
    Unknown,
}

/// A client in an event loop.
pub(super) struct LoopClient {
    pub(super) connection: TransferredClient,
    return_sender: ReturnSender,
    /// Replies that the client's task has to send.
    unsent: Bytes,
    /// True while the client waits for replies.
    pub(super) is_waiting: bool,
    /// When it began to wait.
    waiting_since: Instant,
    /// True if bytes have arrived that are not read yet.
    pub(super) has_unread_input: bool,
    /// True if the client has to return to its task.
    pub(super) is_recalled: bool,
    /// True if the client has closed its side of the connection. The rest of its bytes is still read.
    pub(super) is_read_closed: bool,
}

impl LoopClient {
    pub(super) fn new(connection: TransferredClient, return_sender: ReturnSender) -> Self {
        let waiting_since = Instant::now();
        Self {
            connection,
            return_sender,
            unsent: Bytes::new(),
            is_waiting: false,
            waiting_since,
            has_unread_input: false,
            is_recalled: false,
            is_read_closed: false,
        }
    }

    pub(super) fn descriptor(&self) -> RawFd {
        self.connection.stream.as_raw_fd()
    }

    /// Returns the client to its task.
    pub(super) fn return_to_task(self, next: Option<NextRequest>) {
        // The task is missing only if the runtime has stopped.
        let _ = self.return_sender.send(ReturnedClient {
            connection: self.connection,
            next,
            unsent: self.unsent,
        });
    }

    pub(super) fn read(&mut self, scratch: &mut [u8], budget: &Budget) -> ReadOutcome {
        self.has_unread_input = self.is_waiting;
        if self.is_waiting {
            return ReadOutcome::Incomplete;
        }
        let TransferredClient { decoder, stream, .. } = &mut self.connection;
        budget.count(SYSTEM_CALL_COST);
        match stream.read(scratch) {
            Ok(0) => return ReadOutcome::Disconnected,
            Ok(count) => decoder.received.extend_from_slice(&scratch[..count]),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return ReadOutcome::Incomplete;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {
                return self.read(scratch, budget);
            }
            Err(_) => return ReadOutcome::Disconnected,
        }
        if decoder.received.len() >= READ_BYTES {
            return ReadOutcome::NotForLoop(None);
        }
        budget.count((decoder.received.len() / REQUEST_BYTES_PER_UNIT) as u64);
        let outcome = self.decode_requests();
        self.record_requests();
        // After the last bytes only the end of the stream is left, so read on.
        match outcome {
            ReadOutcome::Incomplete if self.is_read_closed => self.read(scratch, budget),
            outcome => outcome,
        }
    }

    /// Counts the requests of the pipeline, which is empty before each read.
    fn record_requests(&self) {
        let Client { server, control, pipeline, .. } = &self.connection.client;
        if let Some(last) = pipeline.commands.last() {
            server.count_requests(pipeline.calls.iter().map(|call| &call.0[..]));
            control.record_command(usize::from(*last));
        }
    }

    fn decode_requests(&mut self) -> ReadOutcome {
        let TransferredClient { client, decoder, .. } = &mut self.connection;
        loop {
            let args = match decoder.next(false) {
                Ok(Some(args)) => args,
                Ok(None) => break,
                Err(error) => return ReadOutcome::NotForLoop(Some(Err(error))),
            };
            let spec = lookup_command(&args[0]).filter(|spec| {
                client.can_pipeline(spec, &args)
                    && client.pipeline.has_room_for(spec, &args)
                    && !client.server.supervision.is_active()
            });
            let Some(spec) = spec else {
                return ReadOutcome::NotForLoop(Some(Ok(args)));
            };
            if client.usage.is_over_rate() {
                return ReadOutcome::NotForLoop(Some(Ok(args)));
            }
            client.pipeline.add(spec, args);
        }
        if client.pipeline.calls.is_empty() {
            return ReadOutcome::Incomplete;
        }
        if client.pipeline.is_long_running {
            return ReadOutcome::NotForLoop(None);
        }
        (self.is_waiting, self.waiting_since) = (true, Instant::now());
        if client.pipeline.has_writes { ReadOutcome::Write } else { ReadOutcome::Read }
    }

    /// True if part of a request has arrived and the client does not wait for replies.
    pub(super) fn has_partial_request(&self) -> bool {
        !self.is_waiting && !self.connection.decoder.received.is_empty()
    }

    pub(super) fn write_reply(&mut self, outcome: Outcome, budget: &Budget) -> WriteOutcome {
        self.is_waiting = false;
        let TransferredClient { client, stream, .. } = &mut self.connection;
        let (replies, calls) = match outcome {
            Outcome::Done(replies, calls) => (replies, calls),
            Outcome::NotDone(calls) => {
                client.pipeline.calls = calls;
                client.requested_at = Some(self.waiting_since);
                return WriteOutcome::Unsent;
            }
            Outcome::Unknown => return WriteOutcome::Unknown,
        };
        let took = self.waiting_since.elapsed();
        client.record_commands((&calls, &client.pipeline.commands), took, &replies);
        client.pipeline = Pipeline::default();
        let allowed =
            replies.len().min(budget.bytes_left(COPIED_BYTES_PER_UNIT).max(SMALL_BYTES_MAX));
        let sent = stream.write(&replies[..allowed]).unwrap_or(0);
        budget.count(SYSTEM_CALL_COST + calls.len() as u64 + copy_cost(sent));
        client.server.stats.output_bytes.fetch_add(sent as u64, Ordering::Relaxed);
        if sent == replies.len() {
            if sent > SMALL_BYTES_MAX {
                client.usage.replies.resize(0);
            }
            return WriteOutcome::Sent;
        }
        // The client's task sends the rest, or notices the error.
        self.unsent = replies.slice(sent..);
        WriteOutcome::Unsent
    }
}
