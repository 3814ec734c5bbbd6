//! [`ChatService`]: a node's side of the chat. It executes commands and queries, and pushes events to subscribers.
//!
//! ```text
//!   chat::feed ─▶ ChatService ─▶ RoomEvent ─▶ Subscription, one for each connection
//!                                               └ queue full: the connection reads the rooms itself, from its cursors
//!   PresenceTable: who is online at this node ─▶ a report when it changes ─▶ log
//! ```
//! No event has to be delivered: a client can read what it missed from the tables. So queues stay short, and a slow
//! client does not delay the others.

mod batch;
mod cursors;
mod events;
mod joining;
mod login;
mod presence;
mod presence_report;
mod read_report;
mod requests;
mod subscribers;

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use chat::{
    Command, Flag, Query, Response, channel,
    feed::{self, Event},
};
use kernel::{FatalError, ReadView, Session, Wire};
use raft::Request;
use service::{AttemptError, BARRIER_TIMEOUT, LocalNode, RequestFailure, RetryBudget, Thread};
use tokio::sync::{Notify, Semaphore, SemaphorePermit, watch};

pub use batch::EventBatch;
use batch::{BATCH_BYTES_MAX, BatchMemory};
pub use cursors::{MESSAGES_PER_READ, NextCursor};
pub use events::{EncodedMessage, RoomEvent};
pub use joining::{JoinedRoom, ROOMS_MAX, ResumeFrom};
pub use presence::Disconnect;
use presence::PresenceTable;
pub use requests::ChatError;
use subscribers::Subscribers;
pub use subscribers::{Subscription, SubscriptionEvent};

/// How many events are read at a time.
const EVENTS_PER_READ: u64 = 512;

/// The pause after a broadcast, for each connection that received it, and its maximum. The connections send their
/// events meanwhile, and the events that arrive in the pause are sent together.
const PAUSE_PER_RECIPIENT: Duration = Duration::from_micros(10);
const BROADCAST_PAUSE_MAX: Duration = Duration::from_millis(20);

/// How often to check whether the password of a logged-in client has changed.
const PASSWORD_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How many clients may connect, claim a nickname or disconnect concurrently, and the longest a client waits for
/// admission before it proceeds anyway.
const ADMISSIONS_MAX: usize = 32;
const ADMISSION_WAIT_MAX: Duration = Duration::from_secs(5);

/// How long a command is retried: longer than an election takes.
pub const COMMAND_TIMEOUT: Duration = Duration::from_secs(5);

/// A node's side of the chat.
#[derive(Debug)]
pub struct ChatService {
    /// The node.
    pub node: LocalNode,
    subscribers: Mutex<Subscribers>,
    presence: Mutex<PresenceTable>,
    /// Reads that have not been reported yet, as pairs of room and reader.
    reads: Mutex<BTreeSet<(Bytes, Bytes)>>,
    connections: AtomicU64,
    /// Limits how many clients connect and disconnect at the same time.
    admissions: Semaphore,
    /// Notified when the presence of a user has changed at this node.
    presence_changed: Notify,
    /// How many changes of presence the cluster has applied.
    presence_reported: watch::Sender<u64>,
    /// The number of the next event that is sent to the subscribers.
    next_broadcast: watch::Sender<u64>,
}

impl ChatService {
    /// Starts the service of `node`. It runs as long as the node does.
    pub fn start(node: LocalNode) -> Arc<Self> {
        let service = Arc::new(Self {
            node: node.clone(),
            subscribers: Mutex::default(),
            presence: Mutex::default(),
            reads: Mutex::default(),
            connections: AtomicU64::new(0),
            admissions: Semaphore::new(ADMISSIONS_MAX),
            presence_changed: Notify::new(),
            presence_reported: watch::Sender::new(0),
            next_broadcast: watch::Sender::new(0),
        });
        node.supervise(
            "the thread that sends chat events",
            Thread::Own,
            Arc::clone(&service).run(),
        );
        let what = "the task that reports who is online";
        node.supervise(what, Thread::Shared, presence_report::run(Arc::clone(&service)));
        let what = "the task that checks for changed passwords";
        node.supervise(what, Thread::Shared, Arc::clone(&service).recheck_changed_passwords());
        service
    }

    /// Limits the memory for the events that wait for connections, in bytes.
    pub fn limit_queued_events(&self, bytes_max: usize) {
        self.subscribers().memory = BatchMemory::new(bytes_max);
    }

    /// A number for a connection, unique while this process runs.
    pub fn new_connection_number(&self) -> u64 {
        self.connections.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Waits for permission to connect, to claim a nickname or to disconnect. When thousands of clients do so at once,
    /// the others are still served in between.
    pub async fn admit(&self) -> Option<SemaphorePermit<'_>> {
        match self.admissions.try_acquire() {
            Ok(permit) => Some(permit),
            Err(_) => self.node.timeout(ADMISSION_WAIT_MAX, self.admissions.acquire()).await?.ok(),
        }
    }

    /// How many clients are connected to this node.
    pub fn connection_count(&self) -> usize {
        self.subscribers().count()
    }

    /// Executes a command, and retries it during a leader change. With a session it takes effect once, however often it
    /// is sent. A message is deleted even if the session cannot be stored, because a duplicate deletion finds no
    /// message.
    ///
    /// # Errors
    /// If the state machine has not responded.
    pub async fn write(
        &self,
        command: &Command,
        session: Option<Session>,
    ) -> Result<Response, RequestFailure> {
        let is_deletion = matches!(command, Command::EditMessage(edit) if edit.text.is_empty());
        match self.submit(command, session).await {
            Err(error) if error.is_key_refused() && is_deletion => self.submit(command, None).await,
            result => result,
        }
    }

    async fn submit(
        &self,
        command: &Command,
        session: Option<Session>,
    ) -> Result<Response, RequestFailure> {
        let request = Request::Command { data: command.to_bytes(), session };
        let budget = RetryBudget::from(COMMAND_TIMEOUT).idempotent(session.is_some());
        let response = budget.run(self.node.clock(), || self.node.submit(request.clone())).await?;
        Response::from_bytes(response).map_err(|error| {
            FatalError::Corrupt(format!("cannot decode the chat's response: {error}")).into()
        })
    }

    /// Waits until this node has applied other users' actions and, if the client has changed its presence, until other
    /// users can see that change. Each wait lasts at most a second.
    pub async fn synchronize(&self, has_changed_presence: bool) {
        if has_changed_presence {
            self.wait_until_reported().await;
        }
        self.node.wait_until_current().await;
    }

    /// Waits up to a second until all events that this node has applied have been sent to the subscribers.
    pub async fn wait_until_broadcast(&self) {
        let view = self.node.local_view().await;
        let Ok(Ok(target)) = view.map(|view| feed::next_event(&view)) else {
            // The node is stopping, and reports the cause itself.
            return;
        };
        let mut next_broadcast = self.next_broadcast.subscribe();
        // On a timeout, the client receives the events a moment later.
        self.node
            .timeout(BARRIER_TIMEOUT, next_broadcast.wait_for(|next_event| *next_event >= target))
            .await;
    }

    /// Waits up to a second until this node's presence changes are visible to all nodes.
    pub async fn wait_until_reported(&self) {
        let target = self.presence().changes_made();
        let mut reported = self.presence_reported.subscribe();
        // On a timeout, the other nodes see the changes a moment later.
        self.node.timeout(BARRIER_TIMEOUT, reported.wait_for(|changes| *changes >= target)).await;
    }

    /// Sends new events to subscribers as long as the node runs.
    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        let mut next_event = None;
        while applied.changed().await.is_ok() {
            applied.borrow_and_update();
            if self.subscribers().count() == 0 {
                next_event = None;
                continue;
            }
            let Some(view) = self.node.wait_for_local_view().await else {
                break;
            };
            let from = match next_event {
                Some(from) => from,
                // Messages are not broadcast while nobody is subscribed, and some may have been posted after the first
                // subscriber read its rooms. So the subscriber reads its rooms again.
                None => {
                    self.subscribers().request_catch_up();
                    feed::next_event(&view)?
                }
            };
            let (end, recipients) = self.broadcast(&view, from)?;
            next_event = Some(end);
            self.next_broadcast.send_replace(end);
            let pause = PAUSE_PER_RECIPIENT * u32::try_from(recipients).unwrap_or(u32::MAX);
            if pause >= Duration::from_millis(1) {
                self.node.sleep(pause.min(BROADCAST_PAUSE_MAX)).await;
            }
        }
        Ok(())
    }

    /// Asks clients whose password has changed to authenticate again.
    async fn recheck_changed_passwords(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        while applied.changed().await.is_ok() {
            self.node.sleep(PASSWORD_CHECK_INTERVAL).await;
            applied.borrow_and_update();
            let authenticated = self.subscribers().authenticated();
            if authenticated.is_empty() {
                continue;
            }
            let Some(view) = self.node.wait_for_local_view().await else {
                break;
            };
            for (name, password) in authenticated {
                match (Query::NickOwner { name: name.clone() }).respond(&view)? {
                    Response::NickOwner { password_hash: now, .. } if now == password => {}
                    _ => self.subscribers().request_password_check(&name, &password),
                }
            }
        }
        Ok(())
    }

    /// Sends the events from `from` on to subscribers. Returns the number of the next event, and how many connections
    /// received something.
    fn broadcast(&self, view: &ReadView, mut from: u64) -> Result<(u64, usize), FatalError> {
        let end = feed::next_event(view)?;
        let mut recipients = 0;
        while from < end {
            let Some(events) = feed::since(view, from, EVENTS_PER_READ)? else {
                self.subscribers().mark_all_lagged();
                return Ok((end, recipients));
            };
            from += events.len() as u64;
            // Consecutive events of one room are sent together, so that a subscriber wakes once.
            let mut batch: Vec<RoomEvent> = Vec::new();
            let mut batch_bytes = 0;
            for event in events {
                if let Event::Opened { room } = event {
                    if self.subscribers().has_room_list_subscriber() && is_public(view, &room)? {
                        recipients += self.subscribers().announce_room(room);
                    }
                    continue;
                }
                let has_subscribers = self.subscribers().has_subscriber(event.room());
                if has_subscribers && let Some(room_event) = to_room_event(view, event)? {
                    let is_other_room =
                        batch.first().is_some_and(|first| first.room() != room_event.room());
                    if is_other_room || batch_bytes >= BATCH_BYTES_MAX {
                        recipients += self.subscribers().send(std::mem::take(&mut batch));
                        batch_bytes = 0;
                    }
                    batch_bytes += room_event.memory_bytes();
                    batch.push(room_event);
                }
            }
            recipients += self.subscribers().send(batch);
        }
        Ok((end, recipients))
    }

    fn subscribers(&self) -> MutexGuard<'_, Subscribers> {
        self.subscribers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn presence(&self) -> MutexGuard<'_, PresenceTable> {
        self.presence.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Converts an event of the state machine; nothing if its message has been deleted meanwhile.
fn to_room_event(view: &ReadView, event: Event) -> Result<Option<RoomEvent>, FatalError> {
    Ok(match event {
        Event::Message { room, number } => feed::message(view, &room, number)?
            .map(|(epoch, message)| RoomEvent::message(room, epoch, number, message)),
        Event::Presence { room, people: users } => Some(RoomEvent::Presence { room, users }),
        Event::Typing { room, user, is_typing } => {
            Some(RoomEvent::Typing { room, user, is_typing })
        }
        Event::Changed { room } => Some(RoomEvent::SettingsChanged { room }),
        Event::Opened { room } => Some(RoomEvent::Opened { room }),
        Event::Action { room, user, action } => Some(RoomEvent::Action { room, user, action }),
    })
}

/// True if everybody may see and enter the room, and it still exists.
fn is_public(view: &ReadView, room: &Bytes) -> Result<bool, FatalError> {
    let query = Query::Room { room: room.clone(), user: Bytes::new() };
    let is_secret = channel::room_modes(view, room)?.has(Flag::Secret);
    Ok(!is_secret && matches!(query.respond(view)?, Response::Room(_)))
}
