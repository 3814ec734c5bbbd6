//! [`Inbox`]: the queue for events and requests that other threads send to the consensus thread.

use std::{net::SocketAddr, sync::Mutex};

use kernel::{
    Bytes, ClusterTime, FatalError, FetchId, FetchOutcome, Generation, Index, Lineage,
    LogDiskStatus, Node, NodeId, PersistNumber, QueryId, SnapshotMeta, Ticket,
};
use replica::SnapshotMessage;
use tokio::sync::oneshot;

use crate::{last_inputs::RecordingCopy, mailbox::lock, reactor::ReactorTask};

/// An event that another thread reports to the consensus thread.
#[derive(Debug)]
pub(crate) enum Event {
    /// All writes to the log up to this number are durable.
    Durable(PersistNumber),
    /// Entries were applied or tables flushed.
    Applied { index: Index, durable: Index, next_deadline: Option<ClusterTime> },
    /// The status of the log's disk has changed. Includes a human-readable description.
    Storage(LogDiskStatus, String),
    /// Entries were read back from the log, or that failed.
    Fetched { id: FetchId, outcome: FetchOutcome },
    /// The tables have answered a query of the node.
    Queried { id: QueryId, result: Bytes },
    /// A snapshot was received completely.
    SnapshotReady { meta: SnapshotMeta, generation: Generation, lineage: Lineage },
    /// A snapshot transfer has completed or was abandoned.
    SnapshotSent { to: NodeId, delivered: Option<Index> },
    /// The tables now contain the snapshot.
    SnapshotInstalled { index: Index },
    /// Send a message of a snapshot to a node.
    SendSnapshot { to: NodeId, message: SnapshotMessage },
    /// Run this task on the consensus thread.
    Spawn(ReactorTask),
    /// A DNS lookup has finished.
    Resolved { node: NodeId, addresses: Vec<SocketAddr> },
    /// The node must stop because of an error.
    Fail(FatalError),
    /// The node must stop on request.
    Stop,
}

/// Everything that has arrived, in order.
#[derive(Debug)]
pub(crate) struct Arrivals<N: Node> {
    pub(crate) events: Vec<Event>,
    pub(crate) requests: Vec<(Ticket, N::Request)>,
    /// The pending requests for a copy of the recording.
    pub(crate) recording_requests: Vec<oneshot::Sender<RecordingCopy<N>>>,
    /// The applier's latest non-urgent progress report, which can wait until the thread wakes up for another reason.
    quiet_progress: Option<Event>,
}

impl<N: Node> Default for Arrivals<N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<N: Node> Arrivals<N> {
    const fn new() -> Self {
        Self {
            events: Vec::new(),
            requests: Vec::new(),
            recording_requests: Vec::new(),
            quiet_progress: None,
        }
    }

    /// True if the consensus thread has nothing to do.
    pub(crate) const fn is_empty(&self) -> bool {
        self.events.is_empty() && self.requests.is_empty() && self.recording_requests.is_empty()
    }

    /// Appends an event. A progress report replaces an immediately preceding report of the same kind, and a report of
    /// the applier also clears `quiet_progress`.
    fn add(&mut self, event: Event) {
        if matches!(event, Event::Applied { .. }) {
            self.quiet_progress = None;
        }
        match (self.events.last_mut(), &event) {
            (Some(previous @ Event::Durable(_)), Event::Durable(_))
            | (Some(previous @ Event::Applied { .. }), Event::Applied { .. }) => *previous = event,
            _ => self.events.push(event),
        }
    }
}

/// The queue of the consensus thread. That thread sleeps while it polls its sockets, so it is woken through them.
#[derive(Debug)]
pub(crate) struct Inbox<N: Node> {
    state: Mutex<State<N>>,
    waker: mio::Waker,
}

#[derive(Debug)]
struct State<N: Node> {
    arrivals: Arrivals<N>,
    /// True if the thread's task was woken.
    is_task_woken: bool,
    /// The most severe error reported so far, even after the consensus thread has ended.
    error: Option<FatalError>,
    is_sleeping: bool,
    is_closed: bool,
}

impl<N: Node> Inbox<N> {
    pub(crate) const fn new(waker: mio::Waker) -> Self {
        let state = State {
            arrivals: Arrivals::new(),
            is_task_woken: false,
            error: None,
            is_sleeping: false,
            is_closed: false,
        };
        Self { state: Mutex::new(state), waker }
    }

    /// Sends an event and wakes the consensus thread. Does nothing once the inbox is closed.
    pub(crate) fn push(&self, event: Event) {
        if let Event::Fail(error) = &event {
            let mut state = lock(&self.state);
            state.error = most_severe(state.error.take(), Some(error.clone()));
        }
        self.update(true, |arrivals| arrivals.add(event));
    }

    /// Reports progress of the applier without waking the thread. It sees this at its next wake-up, at the latest with
    /// the next heartbeat.
    pub(crate) fn push_quietly(&self, progress: Event) {
        self.update(false, |arrivals| arrivals.quiet_progress = Some(progress));
    }

    /// Wakes the consensus thread if it sleeps, and gives its task a turn.
    pub(crate) fn wake_task(&self) {
        let mut state = lock(&self.state);
        state.is_task_woken = true;
        let wake = std::mem::take(&mut state.is_sleeping);
        drop(state);
        if wake {
            self.wake_thread();
        }
    }

    /// Records that the consensus thread is awake, so that its own actions trigger no wake-ups. Returns true if its
    /// task was woken since the last call.
    pub(crate) fn awake(&self) -> bool {
        let mut state = lock(&self.state);
        state.is_sleeping = false;
        std::mem::take(&mut state.is_task_woken)
    }

    fn wake_thread(&self) {
        self.waker.wake().expect("the consensus thread's queue of events takes a wake-up");
    }

    /// Adds a request without waking the thread; see [`Inbox::wake`]. Returns false if the node has stopped and will
    /// not see it.
    pub(crate) fn push_request(&self, ticket: Ticket, request: N::Request) -> bool {
        self.update(false, |arrivals| arrivals.requests.push((ticket, request)))
    }

    /// Puts back requests that the consensus thread has taken but defers to its next turn. They stay ahead of newer
    /// requests.
    pub(crate) fn put_back(&self, mut requests: Vec<(Ticket, N::Request)>) {
        let waiting = &mut lock(&self.state).arrivals.requests;
        requests.append(waiting);
        *waiting = requests;
    }

    /// Asks for a copy of the recording. If the node stops first, the sender is dropped.
    pub(crate) fn request_recording(&self, copy_to: oneshot::Sender<RecordingCopy<N>>) {
        self.update(true, |arrivals| arrivals.recording_requests.push(copy_to));
    }

    /// Wakes the consensus thread if it sleeps and something has arrived.
    pub(crate) fn wake(&self) {
        self.update(true, |_| ());
    }

    fn update(&self, is_urgent: bool, add: impl FnOnce(&mut Arrivals<N>)) -> bool {
        let mut state = lock(&self.state);
        if state.is_closed {
            return false;
        }
        add(&mut state.arrivals);
        let must_wake = is_urgent && !state.arrivals.is_empty();
        let wake = must_wake && std::mem::take(&mut state.is_sleeping);
        drop(state);
        if wake {
            self.wake_thread();
        }
        true
    }

    /// Swaps everything that has arrived with `into`, which must be empty.
    pub(crate) fn take(&self, into: &mut Arrivals<N>) {
        assert!(into.is_empty(), "what arrived before has been handled");
        let mut state = lock(&self.state);
        state.is_sleeping = false;
        std::mem::swap(&mut state.arrivals, into);
        into.events.extend(into.quiet_progress.take());
    }

    /// Records that the consensus thread is about to sleep. Returns false if something has arrived, in which case the
    /// thread must not sleep.
    pub(crate) fn try_sleep(&self) -> bool {
        let mut state = lock(&self.state);
        state.is_sleeping = state.arrivals.is_empty() && !state.is_task_woken;
        state.is_sleeping
    }

    /// The most severe error reported so far.
    pub(crate) fn error(&self) -> Option<FatalError> {
        lock(&self.state).error.clone()
    }

    /// Closes the inbox and returns what had arrived.
    pub(crate) fn close(&self) -> Arrivals<N> {
        let mut state = lock(&self.state);
        state.is_closed = true;
        std::mem::take(&mut state.arrivals)
    }
}

/// The error that best explains why a node stopped: the first error, except that data corruption takes precedence over
/// the errors that it causes.
pub(crate) fn most_severe(
    first: Option<FatalError>,
    second: Option<FatalError>,
) -> Option<FatalError> {
    match (&first, &second) {
        (Some(FatalError::Corrupt(_)), _) | (Some(_), None) => first,
        (Some(_), Some(FatalError::Corrupt(_))) | (None, _) => second,
        (Some(_), Some(_)) => first,
    }
}
