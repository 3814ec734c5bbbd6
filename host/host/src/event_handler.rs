//! [`EventHandler`]: serves clients on the consensus thread (reactor pattern). Their requests reach the node without
//! waking another thread, and so do the responses.
//!
//! ```text
//!   poll ─▶ serve: read requests, submit them ─▶ the node's inputs and effects ─▶ short entries are applied
//!    ▲                                                                                    │
//!    └────────────── serve: write responses ◀─────────────────────────────────────────────┘
//! ```

use std::{
    fmt::Debug,
    io,
    os::fd::RawFd,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    task::Wake,
    time::Duration,
};

use kernel::{Budget, FatalError, Instant, Node};
use mio::{Events, Interest, Poll, Registry, Token, event::Event, unix::SourceFd};

use crate::{running::broken_invariant, shared::Shared, turn::Turn};

/// The tokens from this one on belong to the handler's sockets.
const FIRST_TOKEN: usize = 1 << (usize::BITS - 1);

/// Serves clients on the consensus thread, in turns with the node.
pub trait EventHandler: Debug + Send {
    /// Receives the registry for the clients' sockets, before the first call of [`EventHandler::serve`].
    fn begin(&mut self, sockets: HandlerSockets);

    /// Serves the clients whose sockets are ready or whose requests have ended. The node sends no heartbeats
    /// meanwhile, so all work spends `budget`, and what does not fit must wait or go to another thread. Returns when it
    /// must be called again.
    fn serve(&mut self, ready: &[ReadySocket], budget: &Budget) -> NextServe;
}

/// A client's socket that has become readable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadySocket {
    /// The number with which it was registered.
    pub number: usize,
    /// True if the client has closed its side of the connection.
    pub is_read_closed: bool,
}

/// When a handler must be called next, besides when a socket is ready or a request has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextServe {
    /// Once the sockets have been polled again.
    AfterPoll,
    /// After this time.
    Within(Duration),
    /// Not for another reason.
    WhenReady,
    /// Never: it has no more clients.
    Never,
}

/// Registers the sockets of a handler's clients.
#[derive(Debug)]
pub struct HandlerSockets(Registry);

impl HandlerSockets {
    /// The sockets that `poll` reports.
    ///
    /// # Errors
    /// An error of the system.
    pub fn of(poll: &Poll) -> io::Result<Self> {
        poll.registry().try_clone().map(Self)
    }

    /// Reports when the socket becomes readable, also if it already is.
    ///
    /// # Errors
    /// An error of the system.
    pub fn register(&self, socket: RawFd, number: usize) -> io::Result<()> {
        let token = Token(FIRST_TOKEN + number);
        self.0.register(&mut SourceFd(&socket), token, Interest::READABLE)
    }

    /// Ends the reports for a socket.
    pub fn deregister(&self, socket: RawFd) {
        // A socket that is not registered has no reports to end.
        let _ = self.0.deregister(&mut SourceFd(&socket));
    }
}

/// The handler's socket that an event is about, if it is one of them.
#[must_use]
pub fn ready_socket(event: &Event) -> Option<ReadySocket> {
    let number = event.token().0.checked_sub(FIRST_TOKEN)?;
    Some(ReadySocket { number, is_read_closed: event.is_read_closed() })
}

/// Notifies the consensus thread that a request of its event handler has ended.
#[derive(Debug)]
pub(crate) struct HandlerWaker<N: Node>(pub(crate) Arc<Shared<N>>);

impl<N: Node<Message: Send, Request: Send, Status: Send + Sync>> Wake for HandlerWaker<N> {
    fn wake(self: Arc<Self>) {
        self.0.inbox.notify_handler();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.0.inbox.notify_handler();
    }
}

/// An event handler, and when it must be called next.
#[derive(Debug)]
pub(crate) struct ScheduledHandler {
    handler: Box<dyn EventHandler>,
    /// `None` if it need not be called unless something happens.
    next_at: Option<Instant>,
    ready: Vec<ReadySocket>,
}

impl ScheduledHandler {
    pub(crate) fn begin(mut handler: Box<dyn EventHandler>, poll: &Poll) -> io::Result<Self> {
        handler.begin(HandlerSockets::of(poll)?);
        Ok(Self { handler, next_at: Some(Instant(0)), ready: Vec::new() })
    }

    /// When the handler must be called next.
    pub(crate) const fn deadline(&self) -> Option<Instant> {
        self.next_at
    }

    /// Calls the handler if one of its sockets is ready, a request has ended or its time has come.
    /// Returns false once it has no more clients.
    pub(crate) fn serve(
        &mut self,
        turn: &Turn,
        events: &Events,
        is_notified: bool,
    ) -> Result<bool, FatalError> {
        self.ready.clear();
        self.ready.extend(events.iter().filter_map(ready_socket));
        let is_due = self.next_at.is_some_and(|at| at <= turn.start);
        if self.ready.is_empty() && !is_notified && !is_due {
            return Ok(true);
        }
        self.call(turn)
    }

    /// Calls the handler because requests have ended.
    pub(crate) fn serve_ended(&mut self, turn: &Turn) -> Result<bool, FatalError> {
        self.ready.clear();
        self.call(turn)
    }

    fn call(&mut self, turn: &Turn) -> Result<bool, FatalError> {
        let serve = AssertUnwindSafe(|| self.handler.serve(&self.ready, &turn.budget));
        let next = catch_unwind(serve).map_err(|payload| broken_invariant(&*payload))?;
        self.next_at = match next {
            NextServe::AfterPoll => Some(turn.start),
            NextServe::Within(time) => Some(turn.start.after(time)),
            NextServe::WhenReady => None,
            NextServe::Never => return Ok(false),
        };
        Ok(true)
    }
}
