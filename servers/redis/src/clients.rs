//! The connected clients: what `CLIENT LIST` shows of them, and how one client reaches another.

use std::{
    fmt::Write as _,
    future::poll_fn,
    pin::Pin,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
    task::{Poll, Waker},
    time::Instant,
};

use store::commands::COMMAND_TABLE;
use store_service::Invalidation;
use tokio::sync::{Notify, mpsc};

use super::{
    command_info::{short_name, subcommands_of},
    connection::DEFAULT_USER,
};

/// A message from one client's task to another's.
#[derive(Clone, Debug)]
pub(super) enum Mail {
    /// An invalidation for another client, which has redirected its invalidations to this client.
    Invalidation(Invalidation),
    /// The client to which this client redirects its invalidations has disconnected.
    RedirectionBroken,
    /// A line for `MONITOR`.
    Monitored(std::sync::Arc<str>),
}

/// How `CLIENT UNBLOCK` ends a blocking command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unblock {
    /// As after a timeout.
    Timeout,
    /// With an error.
    Error,
}

/// How other clients reach a client's task.
#[derive(Debug)]
pub(super) struct ClientControl {
    /// Wakes the task.
    pub(super) wake: Notify,
    /// Wakes the task while it is on an event loop.
    loop_waker: Mutex<Waker>,
    pub(super) mail: mpsc::UnboundedSender<Mail>,
    /// How many mails are waiting. A client that reads slowly is disconnected.
    pub(super) mail_count: AtomicUsize,
    is_killed: AtomicBool,
    /// True while a blocking command waits.
    pub(super) is_blocked: AtomicBool,
    /// True once the client has sent a pop that may block.
    pub(super) is_consumer: AtomicBool,
    /// The state has its own lock, because an event loop must not block while all clients are being listed.
    state: Mutex<ClientState>,
    unblock: Mutex<Option<Unblock>>,
    /// The index of the last command in the table.
    last_command: AtomicUsize,
    /// When the last command arrived, in milliseconds since `started`.
    last_active_ms: AtomicU64,
    started: Instant,
}

/// The maximum number of mails queued for a client.
const MAILS_MAX: usize = 100_000;

impl ClientControl {
    pub(super) fn new(mail: mpsc::UnboundedSender<Mail>) -> Self {
        Self {
            wake: Notify::new(),
            loop_waker: Mutex::new(Waker::noop().clone()),
            mail,
            mail_count: AtomicUsize::new(0),
            is_killed: AtomicBool::new(false),
            is_blocked: AtomicBool::new(false),
            is_consumer: AtomicBool::new(false),
            state: Mutex::new(ClientState { version: 2, ..ClientState::default() }),
            unblock: Mutex::default(),
            last_command: AtomicUsize::new(usize::MAX),
            last_active_ms: AtomicU64::new(0),
            started: Instant::now(),
        }
    }

    /// Disconnects the client as soon as its task notices.
    pub(super) fn kill(&self) {
        self.is_killed.store(true, Ordering::SeqCst);
        self.wake.notify_one();
        self.loop_waker().wake_by_ref();
    }

    pub(super) fn state(&self) -> ClientState {
        *self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn set_state(&self, state: ClientState) {
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) = state;
    }

    pub(super) fn is_killed(&self) -> bool {
        self.is_killed.load(Ordering::SeqCst)
    }

    /// Ends the client's blocking command. False if it is not blocked.
    pub(super) fn unblock(&self, how: Unblock) -> bool {
        let is_blocked = self.is_blocked.load(Ordering::SeqCst);
        if is_blocked {
            *self.unblock.lock().unwrap_or_else(PoisonError::into_inner) = Some(how);
            self.wake.notify_one();
        }
        is_blocked
    }

    pub(super) fn take_unblock(&self) -> Option<Unblock> {
        self.unblock.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    pub(super) fn send(&self, mail: Mail) {
        if self.mail_count.fetch_add(1, Ordering::Relaxed) >= MAILS_MAX {
            self.kill();
        } else {
            // The client may have just disconnected.
            let _ = self.mail.send(mail);
            self.loop_waker().wake_by_ref();
        }
    }

    /// Stores the waker of the client's task. The task calls this after it has moved to an event loop.
    pub(super) async fn register_task(&self) {
        *self.loop_waker() = poll_fn(|task| Poll::Ready(task.waker().clone())).await;
    }

    /// Waits for `read` on an event loop. Returns `None` if the task is not on a loop, has mail, is killed, or reaches
    /// `deadline`. Awaiting each of these conditions separately would cost as much as a request.
    pub(super) fn unless_interrupted<T>(
        &self,
        mut read: impl Future<Output = T> + Unpin,
        deadline: Option<tokio::time::Instant>,
    ) -> impl Future<Output = Option<T>> {
        let mut timeout = deadline.map(|at| event_loop::sleep_until(at.into_std()));
        poll_fn(move |task| {
            let is_interrupted = !event_loop::is_current()
                || self.is_killed()
                || self.mail_count.load(Ordering::Relaxed) > 0
                || timeout.as_mut().is_some_and(|timeout| Pin::new(timeout).poll(task).is_ready());
            if is_interrupted {
                Poll::Ready(None)
            } else {
                Pin::new(&mut read).poll(task).map(Some)
            }
        })
    }

    fn loop_waker(&self) -> MutexGuard<'_, Waker> {
        self.loop_waker.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a command has arrived.
    pub(super) fn record_command(&self, index: usize) {
        self.last_command.store(index, Ordering::Relaxed);
        let ms = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last_active_ms.store(ms, Ordering::Relaxed);
    }
}

/// The state of a connection that others can see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ClientState {
    pub(super) database: u8,
    /// 2 or 3.
    pub(super) version: u8,
    /// The number of channels, patterns and sharded channels.
    pub(super) subscriptions: [usize; 3],
    /// The number of commands in the transaction, if one has begun.
    pub(super) queued: Option<usize>,
    /// The number of watched keys.
    pub(super) watched: usize,
    pub(super) is_monitor: bool,
    /// True after `CLIENT NO-EVICT on`.
    pub(super) is_protected: bool,
    pub(super) is_tracking: bool,
    pub(super) is_broadcast: bool,
    /// The client to which invalidations are redirected.
    pub(super) redirect: Option<u64>,
}

/// A client's own side of `CLIENT LIST`: its flags, and the state that it has last published to other clients.
#[derive(Debug, Default)]
pub(super) struct Listing {
    published: ClientState,
    /// True if requests in the pipeline may have changed the state since it was published.
    pub(super) is_stale: bool,
    /// True after `MONITOR`.
    pub(super) is_monitor: bool,
    /// True after `CLIENT NO-EVICT on`.
    pub(super) is_protected: bool,
}

impl Listing {
    /// Shows `state` to other clients. Takes the lock only if the state has changed.
    pub(super) fn publish(&mut self, state: ClientState, control: &ClientControl) {
        if state != self.published {
            self.published = state;
            control.set_state(state);
        }
    }
}

/// A client's entry in `CLIENT LIST`.
#[derive(Clone, Debug)]
pub(super) struct ClientEntry {
    pub(super) control: std::sync::Arc<ClientControl>,
    pub(super) address: String,
    pub(super) local: String,
    pub(super) name: String,
    pub(super) library: (String, String),
    pub(super) user: String,
    pub(super) since: Instant,
    /// The subcommand of the last command, if it has one.
    pub(super) subcommand: String,
}

impl ClientEntry {
    pub(super) fn new(
        control: std::sync::Arc<ClientControl>,
        address: String,
        local: String,
    ) -> Self {
        Self {
            control,
            address,
            local,
            name: String::new(),
            library: Default::default(),
            user: String::new(),
            since: Instant::now(),
            subcommand: String::new(),
        }
    }

    pub(super) fn user(&self) -> &str {
        if self.user.is_empty() { DEFAULT_USER } else { &self.user }
    }

    /// `normal` or `pubsub`.
    pub(super) fn kind(&self) -> &'static str {
        if self.control.state().subscriptions == [0; 3] { "normal" } else { "pubsub" }
    }

    fn flags(&self, state: ClientState) -> String {
        let ClientState { subscriptions, queued, is_monitor, is_tracking, is_broadcast, .. } =
            state;
        let flags = [
            (is_monitor, 'O'),
            (subscriptions != [0; 3], 'P'),
            (queued.is_some(), 'x'),
            (self.control.is_blocked.load(Ordering::Relaxed), 'b'),
            (is_tracking, 't'),
            (is_broadcast, 'B'),
            (state.is_protected, 'e'),
        ];
        let flags: String = flags.iter().filter(|(is_set, _)| *is_set).map(|flag| flag.1).collect();
        if flags.is_empty() { "N".to_owned() } else { flags }
    }

    fn last_command(&self) -> String {
        let index = self.control.last_command.load(Ordering::Relaxed);
        match COMMAND_TABLE.get(index) {
            None => "NULL".to_owned(),
            // The stored subcommand may be left over from an earlier command.
            Some(spec)
                if subcommands_of(spec.name)
                    .any(|details| short_name(details) == self.subcommand) =>
            {
                format!("{}|{}", spec.name, self.subcommand)
            }
            Some(spec) => spec.name.to_owned(),
        }
    }

    /// The client's line in `CLIENT LIST`.
    pub(super) fn line(&self, number: u64) -> String {
        let Self { address, local, name, library, control, .. } = self;
        let state = control.state();
        let [channels, patterns, shards] = state.subscriptions;
        let active_s = control.last_active_ms.load(Ordering::Relaxed) / 1000;
        let age = self.since.elapsed().as_secs();
        let queued = state.queued.map_or(-1, |queued| i64::try_from(queued).unwrap_or(i64::MAX));
        let redirect = match state.redirect {
            Some(number) => i64::try_from(number).unwrap_or(i64::MAX),
            None if state.is_tracking => 0,
            None => -1,
        };
        let mut line = format!(
            "id={number} addr={address} laddr={local} fd=8 name={name} age={age} idle={} flags={} db={} sub={channels} \
             psub={patterns} ssub={shards} multi={queued} watch={} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 \
             rbs=1024 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user={} redir={redirect} resp={}",
            age.saturating_sub(active_s),
            self.flags(state),
            state.database,
            state.watched,
            self.last_command(),
            self.user(),
            state.version,
        );
        let _ = write!(line, " lib-name={} lib-ver={}", library.0, library.1);
        line.push('\n');
        line
    }
}
