//! [`EventLoop`]: serves many clients which only read and write keys on one thread, as Redis itself does. The first
//! loop runs on the thread of the node: a write there wakes one other thread, which has the log, and a read wakes none.
//!
//! ```text
//!  client's task (client.rs) ── only requests for keys for a while ──▶ event loop
//!        ▲                                                              │ reads from all clients, sends the node one
//!        └── any other request, a long one, or a slow client ───────────┘ batch, writes all replies
//! ```
//! A task for each client would cost as much as the requests themselves. Here a request costs a read, some decoding and
//! a write. The steps of a request are the same as in a task (`pipeline.rs`); the loop only decides when they run.
//!
//! All of this spends the [`Budget`] of the thread's turn. When that has no room for another client, the others wait
//! for the next turn, in the order of their arrival. A client whose own reads or replies exhaust it returns to its
//! task.

mod batch;
mod loop_client;

use std::{
    collections::{HashMap, VecDeque},
    fmt, io, mem,
    num::NonZero,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering},
    task::Waker,
    thread,
    time::{Duration, Instant},
};

use front::{NodeHandle, server::wait_for_stop, supervise_thread};
use host::{Reactor, ReactorThread, ReadySocket};
use kernel::{Budget, ReadView};
use store_service::StoreService;
use tokio::{
    runtime,
    sync::{oneshot, watch},
};

use batch::{Outcome, Reads, Writes, execute_reads, finish_writes, start_reads, start_writes};
use loop_client::{LoopClient, ReadOutcome, ReturnSender, ReturnedClient, WriteOutcome};
pub(super) use loop_client::{NextRequest, TransferredClient};

/// How many bytes are read from a client at a time. A client that sends more returns to its task.
const READ_BYTES: usize = 64 << 10;

/// A client returns to its task if a request is incomplete for this long, because only the task has a timeout. It also
/// does if too many clients have incomplete requests; each of them may use `READ_BYTES` of memory.
const PARTIAL_REQUEST_AGE_MAX: Duration = Duration::from_millis(100);
const PARTIAL_REQUESTS_MAX: usize = 64;

/// The most event loops on any machine.
const EVENT_LOOPS_MAX: usize = 8;

/// The handle of an event loop.
#[derive(Clone)]
pub(super) struct EventLoop {
    arrivals: Arc<Mutex<Arrivals>>,
    waker: Waker,
}

/// The clients that are being transferred to the loop.
#[derive(Default)]
struct Arrivals {
    arrived: Vec<(TransferredClient, ReturnSender)>,
    /// The numbers of clients that have to return to their tasks.
    recalled: Vec<u64>,
    /// True if the loop is stopping and accepts no more clients.
    is_stopping: bool,
}

impl fmt::Debug for EventLoop {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("EventLoop").finish_non_exhaustive()
    }
}

impl EventLoop {
    /// Starts event loops for half of the processors; the rest of the node needs the others. They run until `stop`
    /// becomes true. The first one shares the thread of the node.
    ///
    /// # Errors
    /// If the system cannot create a thread or a poll instance.
    pub(super) fn start_all(
        node: &NodeHandle,
        service: &Arc<StoreService>,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<Vec<Self>> {
        let processors = thread::available_parallelism().map_or(1, NonZero::get);
        let start = |number| {
            let arrivals = Arc::default();
            let task = |reactor| LoopState::new(service, &arrivals, reactor).run();
            let waker = if number == 0 {
                node.spawn(task)
            } else {
                let (thread, waker) = ReactorThread::new(task)?;
                supervise_thread(node, "the event loop for Redis clients", "clients", || {
                    thread.run()
                })?;
                waker
            };
            let event_loop = Self { arrivals, waker };
            tokio::spawn(event_loop.clone().stop_after(stop.clone()));
            Ok(event_loop)
        };
        (0..(processors / 2).clamp(1, EVENT_LOOPS_MAX)).map(start).collect()
    }

    async fn stop_after(self, mut stop: watch::Receiver<bool>) {
        wait_for_stop(&mut stop).await;
        self.arrivals().is_stopping = true;
        self.waker.wake();
    }

    /// Serves a client until it needs its task again. Returns the client and its next request, or nothing if it has
    /// disconnected.
    pub(super) async fn serve(
        &self,
        connection: TransferredClient,
    ) -> Option<(TransferredClient, Option<NextRequest>)> {
        let (return_sender, returned) = oneshot::channel();
        {
            let mut arrivals = self.arrivals();
            let control = &connection.client.control;
            // Another client may have redirected its invalidations to this one a moment ago.
            let must_leave =
                control.is_killed() || control.receives_invalidations.load(Ordering::SeqCst);
            if arrivals.is_stopping || must_leave {
                return Some((connection, None));
            }
            arrivals.arrived.push((connection, return_sender));
        }
        self.waker.wake_by_ref();
        returned.await.ok().map(ReturnedClient::receive)
    }

    /// Returns a client to its task, if the loop serves it.
    pub(super) fn recall(&self, number: u64) {
        self.arrivals().recalled.push(number);
        self.waker.wake_by_ref();
    }

    fn arrivals(&self) -> MutexGuard<'_, Arrivals> {
        self.arrivals.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The clients of a loop and their requests.
struct LoopState {
    service: Arc<StoreService>,
    event_loop: EventLoop,
    reactor: Reactor,
    clients: HashMap<usize, LoopClient>,
    /// The number of the next client.
    next_number: usize,
    scratch: Vec<u8>,
    /// The clients that wait for no reply and whose sockets are to be read.
    unread: VecDeque<usize>,
    /// The outcomes of writes that are not sent yet.
    written: VecDeque<(usize, Outcome)>,
    /// Has threads for what takes long.
    runtime: runtime::Handle,
    reads: Reads,
    /// The clients whose reads can be executed, and their read view.
    readable: Option<(VecDeque<usize>, Option<ReadView>)>,
    writes: Writes,
    /// The clients with an incomplete request, and since when.
    partial_requests: HashMap<usize, Instant>,
    /// True if all clients must leave.
    is_stopping: bool,
}

impl Drop for LoopState {
    /// Returns the clients to their tasks if the node has ended before the server. Requests without a response have an
    /// unknown outcome, and their clients are disconnected.
    fn drop(&mut self) {
        let arrived = {
            let mut arrivals = self.event_loop.arrivals();
            arrivals.is_stopping = true;
            mem::take(&mut arrivals.arrived)
        };
        for (connection, return_sender) in arrived {
            LoopClient::new(connection, return_sender).return_to_task(None);
        }
        self.release_idle();
    }
}

impl LoopState {
    fn new(service: &Arc<StoreService>, arrivals: &Arc<Mutex<Arrivals>>, reactor: Reactor) -> Self {
        Self {
            service: Arc::clone(service),
            event_loop: EventLoop { arrivals: Arc::clone(arrivals), waker: reactor.waker.clone() },
            reactor,
            clients: HashMap::new(),
            next_number: 0,
            scratch: vec![0; READ_BYTES],
            unread: VecDeque::new(),
            written: VecDeque::new(),
            runtime: runtime::Handle::current(),
            reads: Reads::default(),
            readable: None,
            writes: Writes::default(),
            partial_requests: HashMap::new(),
            is_stopping: false,
        }
    }

    /// Serves clients until all of them must leave.
    async fn run(mut self) {
        let (mut ready, mut timeout) = (Vec::new(), None);
        while !(self.is_stopping && self.release_idle()) {
            ready.clear();
            let budget = self.reactor.next_turn(timeout, &mut ready).await;
            timeout = self.serve(&ready, &budget);
        }
    }

    /// Serves the clients whose sockets are ready or whose requests have ended. Returns how long the loop may sleep.
    fn serve(&mut self, ready: &[ReadySocket], budget: &Budget) -> Option<Duration> {
        let mut is_quiet = ready.is_empty() && self.unread.is_empty();
        for socket in ready {
            if let Some(client) = self.clients.get_mut(&socket.number) {
                client.is_read_closed |= socket.is_read_closed;
                if !mem::replace(&mut client.has_unread_input, true) && !client.is_waiting {
                    self.unread.push_back(socket.number);
                }
            }
        }
        self.accept_clients();
        // Replies come first. They run out unless requests are read, so every client gets its turn.
        self.finish_writes(&mut is_quiet, budget);
        self.finish_reads(&mut is_quiet, budget);
        while let Some(number) = self.unread.pop_front_if(|_| budget.has_room()) {
            self.read_client(number, budget);
            // Otherwise clients with pipelines all join one batch, and this thread idles while it is flushed.
            if self.readable.is_none() && self.writes.has_half_of(&self.clients) {
                break;
            }
        }
        self.release_partial_requests();
        // Under a load that fills every turn, no poll is ever quiet.
        let must_poll = self.start_batches(is_quiet || !budget.has_room());
        if must_poll || !self.unread.is_empty() || !self.written.is_empty() {
            return Some(Duration::ZERO);
        }
        (!self.partial_requests.is_empty()).then_some(PARTIAL_REQUEST_AGE_MAX)
    }

    /// Accepts the clients that were transferred.
    fn accept_clients(&mut self) {
        let (arrived, recalled) = {
            let mut arrivals = self.event_loop.arrivals();
            self.is_stopping = arrivals.is_stopping;
            (mem::take(&mut arrivals.arrived), mem::take(&mut arrivals.recalled))
        };
        for (connection, return_sender) in arrived {
            let (number, client) = (self.next_number, LoopClient::new(connection, return_sender));
            self.next_number += 1;
            match self.reactor.register(client.descriptor(), number) {
                Ok(()) => {
                    self.clients.insert(number, client);
                    self.track_partial_request(number);
                }
                Err(_) => client.return_to_task(None),
            }
        }
        if !recalled.is_empty() {
            self.release_recalled(&recalled);
        }
    }

    /// Returns clients to their tasks, those that wait for a reply after they have received it.
    fn release_recalled(&mut self, recalled: &[u64]) {
        let mut idle = Vec::new();
        for (number, client) in &mut self.clients {
            client.is_recalled |= recalled.contains(&client.connection.client.number);
            if client.is_recalled && !client.is_waiting {
                idle.push(*number);
            }
        }
        idle.into_iter().for_each(|number| self.release(number, None));
    }

    /// Returns the clients that wait for no reply to their tasks. True if no client is left.
    fn release_idle(&mut self) -> bool {
        let is_idle =
            |(number, client): (&usize, &LoopClient)| (!client.is_waiting).then_some(*number);
        let idle: Vec<usize> = self.clients.iter().filter_map(is_idle).collect();
        idle.into_iter().for_each(|number| self.release(number, None));
        self.clients.is_empty()
    }

    /// Notes whether a client's request is incomplete.
    fn track_partial_request(&mut self, number: usize) {
        let has_partial_request =
            self.clients.get(&number).is_some_and(LoopClient::has_partial_request);
        if !has_partial_request {
            if !self.partial_requests.is_empty() {
                self.partial_requests.remove(&number);
            }
        } else if self.partial_requests.len() < PARTIAL_REQUESTS_MAX
            || self.partial_requests.contains_key(&number)
        {
            self.partial_requests.entry(number).or_insert_with(Instant::now);
        } else {
            self.release(number, None);
        }
    }

    /// Returns clients to their tasks whose requests stay incomplete.
    fn release_partial_requests(&mut self) {
        if self.partial_requests.is_empty() {
            return;
        }
        let is_late = |(number, since): (&usize, &Instant)| {
            (since.elapsed() >= PARTIAL_REQUEST_AGE_MAX).then_some(*number)
        };
        let late: Vec<usize> = self.partial_requests.iter().filter_map(is_late).collect();
        for number in late {
            self.partial_requests.remove(&number);
            if self.clients.get(&number).is_some_and(LoopClient::has_partial_request) {
                self.release(number, None);
            }
        }
    }

    /// Reads from a client and adds it to the next batch.
    fn read_client(&mut self, number: usize, budget: &Budget) {
        let Some(client) = self.clients.get_mut(&number) else {
            return;
        };
        match client.read(&mut self.scratch, budget) {
            ReadOutcome::Incomplete => self.track_partial_request(number),
            ReadOutcome::Read => self.reads.waiting.push(number),
            ReadOutcome::Write => self.writes.waiting.push(number),
            ReadOutcome::NotForLoop(next) => self.release(number, next),
            // Closing a socket also removes its registration.
            ReadOutcome::Disconnected => drop(self.clients.remove(&number)),
        }
    }

    /// Writes the replies of the writes that have ended.
    fn finish_writes(&mut self, is_quiet: &mut bool, budget: &Budget) {
        while let Some(outcomes) = finish_writes(&mut self.writes, &self.event_loop.waker) {
            self.written.extend(outcomes);
        }
        *is_quiet &= self.written.is_empty();
        while let Some((number, outcome)) = self.written.pop_front_if(|_| budget.has_room()) {
            self.respond(number, outcome, budget);
        }
    }

    /// Executes reads whose view is there, one client after the other, because their replies may be long. Those that
    /// the budget has no room for follow in the next turn.
    fn finish_reads(&mut self, is_quiet: &mut bool, budget: &Budget) {
        if self.readable.is_none() {
            let finished = self.reads.try_finish(&self.event_loop.waker);
            self.readable = finished.map(|(numbers, view)| (numbers.into(), view.ok()));
        }
        let Some((mut numbers, view)) = self.readable.take() else {
            return;
        };
        *is_quiet = false;
        while let Some(number) = numbers.pop_front_if(|_| budget.has_room()) {
            if let Some(client) = self.clients.get_mut(&number) {
                let outcome = execute_reads(&mut client.connection.client, view.as_ref(), budget);
                self.respond(number, outcome, budget);
            }
        }
        if !numbers.is_empty() {
            self.readable = Some((numbers, view));
        } else if let Some(view) = view.filter(ReadView::is_slow_to_drop) {
            self.runtime.spawn_blocking(move || drop(view));
        }
    }

    /// Starts the next batches. A client that has just got a reply often sends its next request at once, and a flush
    /// costs the same for any number of clients. So writes start when a poll brings no more requests, or when all
    /// clients are waiting, or half of them with many requests. Returns true if a poll has to find that out. Reads
    /// start at once.
    fn start_batches(&mut self, is_quiet: bool) -> bool {
        if self.readable.is_some() {
            return true;
        }
        let (waker, clients) = (&self.event_loop.waker, self.clients.len());
        let is_complete = is_quiet || self.reads.count() + self.writes.count() == clients;
        if is_complete && self.writes.can_start() || self.writes.has_half_of(&self.clients) {
            start_writes(&mut self.writes, &self.service, &mut self.clients, waker);
        }
        start_reads(&mut self.reads, &self.service, waker);
        self.writes.can_start()
    }

    fn respond(&mut self, number: usize, outcome: Outcome, budget: &Budget) {
        let Some(client) = self.clients.get_mut(&number) else {
            return;
        };
        match client.write_reply(outcome, budget) {
            WriteOutcome::Sent if self.is_stopping || client.is_recalled => {
                self.release(number, None);
            }
            WriteOutcome::Sent if client.has_unread_input || client.is_read_closed => {
                client.has_unread_input = true;
                self.unread.push_back(number);
            }
            WriteOutcome::Sent => self.track_partial_request(number),
            WriteOutcome::Unsent => self.release(number, None),
            WriteOutcome::Unknown => drop(self.clients.remove(&number)),
        }
    }

    /// Returns a client to its task.
    fn release(&mut self, number: usize, next: Option<NextRequest>) {
        if let Some(client) = self.clients.remove(&number) {
            self.reactor.deregister(client.descriptor());
            client.return_to_task(next);
        }
    }
}
