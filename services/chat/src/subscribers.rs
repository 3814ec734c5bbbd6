//! [`Subscribers`]: the connections of a node, and the rooms whose events they receive.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use chat::{
    PresenceStatus, ReadCursor,
    names::{casefold, direct_room_users},
};
use tokio::sync::{Notify, mpsc};

use super::ChatService;
use crate::{
    batch::{BatchMemory, EventBatch},
    events::RoomEvent,
};

/// How many batches of events a connection may have in its queue.
const EVENT_QUEUE_MAX: usize = 256;

/// The receiving end of a connection's events. Dropping it ends the subscription.
#[derive(Debug)]
pub struct Subscription {
    pub(crate) service: Arc<ChatService>,
    number: u64,
    /// The connection's nickname.
    pub(crate) user: Bytes,
    /// False until the cluster has recorded that the nickname belongs to this client.
    pub is_nick_claimed: bool,
    /// The password hash with which the client authenticated; empty if the nickname has no password.
    pub password_hash: Bytes,
    /// Online or away.
    pub status: PresenceStatus,
    /// The rooms that the client has joined, each with the position up to which it has read.
    pub cursors: BTreeMap<Bytes, ReadCursor>,
    events: mpsc::Receiver<Arc<EventBatch>>,
    lagged: Arc<Lagged>,
}

/// What a subscription yields.
#[derive(Debug)]
pub enum SubscriptionEvent {
    /// Events of one room.
    Events(Arc<EventBatch>),
    /// Events were dropped or skipped. The connection has to read the rooms from its cursors.
    Lagged,
    /// The nickname's password or owner may have changed since the client claimed it.
    PasswordChanged,
}

impl SubscriptionEvent {
    fn of_batch(events: Arc<EventBatch>) -> Self {
        if events.is_empty() { Self::Lagged } else { Self::Events(events) }
    }
}

/// What a connection missed because its queue was full.
#[derive(Debug, Default)]
struct Lagged {
    notice: Notify,
    /// True from the first dropped event until the connection catches up. Later events are dropped too, or a message
    /// could reach a user whose ban was among the dropped ones.
    is_dropping: AtomicBool,
    /// True if the nickname's password may have changed.
    must_check_password: AtomicBool,
    /// The first missed message of each direct conversation. The connection may not know a conversation that another
    /// user has begun, and would not read it.
    direct_rooms: Mutex<BTreeMap<Bytes, ReadCursor>>,
}

impl Lagged {
    fn record(&self, events: &[RoomEvent]) {
        for event in events {
            if let RoomEvent::Message { room, epoch, number, .. } = event
                && direct_room_users(room).is_some()
            {
                let cursor = ReadCursor::after(*epoch, number - 1);
                self.direct_rooms().entry(room.clone()).or_insert(cursor);
            }
        }
        self.begin_dropping();
    }

    fn begin_dropping(&self) {
        self.is_dropping.store(true, Ordering::Release);
        self.notice.notify_one();
    }

    fn request_check(&self) {
        self.must_check_password.store(true, Ordering::Release);
        self.notice.notify_one();
    }

    /// What the connection must do after a notice.
    fn take_notice(&self) -> SubscriptionEvent {
        if self.must_check_password.swap(false, Ordering::AcqRel) {
            // Events may have been dropped as well, so notify again to have that checked next.
            self.notice.notify_one();
            return SubscriptionEvent::PasswordChanged;
        }
        self.is_dropping.store(false, Ordering::Release);
        SubscriptionEvent::Lagged
    }

    fn direct_rooms(&self) -> MutexGuard<'_, BTreeMap<Bytes, ReadCursor>> {
        self.direct_rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug)]
struct Subscriber {
    /// The nickname, in lower case.
    name: Bytes,
    /// The password hash with which the client authenticated; empty if it has not authenticated.
    password: Bytes,
    rooms: HashSet<Bytes>,
    events: mpsc::Sender<Arc<EventBatch>>,
    lagged: Arc<Lagged>,
}

impl Subscriber {
    fn send(&self, events: &Arc<EventBatch>) {
        let is_dropping = self.lagged.is_dropping.load(Ordering::Acquire);
        let is_behind =
            events.exceeds_memory && self.events.capacity() < self.events.max_capacity();
        if is_dropping || is_behind || self.events.try_send(Arc::clone(events)).is_err() {
            self.lagged.record(events);
        }
    }
}

/// All subscribers of a node.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    all: HashMap<u64, Subscriber>,
    by_room: HashMap<Bytes, HashSet<u64>>,
    /// Events of direct conversations go to all connections of both users.
    by_name: HashMap<Bytes, HashSet<u64>>,
    /// Connections that follow the list of rooms.
    room_list: HashSet<u64>,
    pub(super) memory: BatchMemory,
}

impl Subscribers {
    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    /// True if a connection of this node receives the room's events.
    pub(super) fn has_subscriber(&self, room: &Bytes) -> bool {
        match direct_room_users(room) {
            Some((one, other)) => {
                self.by_name.contains_key(one) || self.by_name.contains_key(other)
            }
            None => self.by_room.contains_key(room),
        }
    }

    /// Sends events of one room. Returns how many connections receive them.
    pub(super) fn send(&self, events: Vec<RoomEvent>) -> usize {
        let Some(room) = events.first().map(RoomEvent::room).cloned() else {
            return 0;
        };
        let events = self.memory.batch_of(events);
        if let Some((one, other)) = direct_room_users(&room) {
            let subscribers_of = |name: &[u8]| self.by_name.get(name).into_iter().flatten();
            let numbers: HashSet<&u64> = subscribers_of(one).chain(subscribers_of(other)).collect();
            numbers.iter().for_each(|number| self.all[number].send(&events));
            return numbers.len();
        }
        let numbers = self.by_room.get(&room).into_iter().flatten();
        numbers.map(|number| self.all[number].send(&events)).count()
    }

    /// True if a connection of this node follows the list of rooms.
    pub(super) fn has_room_list_subscriber(&self) -> bool {
        !self.room_list.is_empty()
    }

    /// Tells the connections that follow the list of rooms about a new room. Returns how many there are.
    pub(super) fn announce_room(&self, room: Bytes) -> usize {
        let events = self.memory.batch_of(vec![RoomEvent::Opened { room }]);
        self.room_list.iter().map(|number| self.all[number].send(&events)).count()
    }

    /// The authenticated nicknames, each with the password hash that was used.
    pub(super) fn authenticated(&self) -> BTreeSet<(Bytes, Bytes)> {
        let authenticated = self.all.values().filter(|subscriber| !subscriber.password.is_empty());
        authenticated
            .map(|subscriber| (subscriber.name.clone(), subscriber.password.clone()))
            .collect()
    }

    /// Asks the connections that authenticated with this password to check whether it is still valid.
    pub(super) fn request_password_check(&self, name: &Bytes, password: &Bytes) {
        for number in self.by_name.get(name).into_iter().flatten() {
            let subscriber = &self.all[number];
            if subscriber.password == *password {
                subscriber.lagged.request_check();
            }
        }
    }

    /// Asks the connections without a password to check whether they still have their nickname.
    pub(super) fn request_owner_check(&self) {
        let guests = self.all.values().filter(|subscriber| subscriber.password.is_empty());
        guests.for_each(|subscriber| subscriber.lagged.request_check());
    }

    /// Sends all connections an empty batch, which makes them read their rooms again before they handle later events.
    pub(super) fn request_catch_up(&self) {
        self.all.values().for_each(|subscriber| subscriber.send(&Arc::default()));
    }

    /// Records that all connections have missed events.
    pub(super) fn mark_all_lagged(&self) {
        self.all.values().for_each(|subscriber| subscriber.lagged.begin_dropping());
    }
}

/// Removes a subscriber from the set for `name`, and removes the set if it becomes empty.
fn remove(subscribers_by_name: &mut HashMap<Bytes, HashSet<u64>>, name: &Bytes, number: u64) {
    if let Some(numbers) = subscribers_by_name.get_mut(name) {
        numbers.remove(&number);
        if numbers.is_empty() {
            subscribers_by_name.remove(name);
        }
    }
}

impl ChatService {
    /// Creates a subscription for a connection, initially without any rooms.
    pub fn subscribe(self: &Arc<Self>, user: &Bytes) -> Subscription {
        let number = self.new_connection_number();
        let (sender, events) = mpsc::channel(self.node.capacity(EVENT_QUEUE_MAX));
        let name = casefold(user);
        let lagged = Arc::<Lagged>::default();
        let mut subscribers = self.subscribers();
        subscribers.by_name.entry(name.clone()).or_default().insert(number);
        let subscriber = Subscriber {
            name,
            password: Bytes::new(),
            rooms: HashSet::new(),
            events: sender,
            lagged: Arc::clone(&lagged),
        };
        subscribers.all.insert(number, subscriber);
        drop(subscribers);
        Subscription {
            service: Arc::clone(self),
            number,
            user: user.clone(),
            is_nick_claimed: false,
            password_hash: Bytes::new(),
            status: PresenceStatus::Online,
            cursors: BTreeMap::new(),
            events,
            lagged,
        }
    }
}

impl Subscription {
    /// Waits for the next event. Cancel safe.
    pub async fn next(&mut self) -> SubscriptionEvent {
        tokio::select! {
            biased;
            events = self.events.recv() => match events {
                Some(events) => SubscriptionEvent::of_batch(events),
                None => std::future::pending().await,
            },
            () = self.lagged.notice.notified() => self.lagged.take_notice(),
        }
    }

    /// Returns events that are already in the queue.
    pub fn try_next(&mut self) -> Option<SubscriptionEvent> {
        self.events.try_recv().ok().map(SubscriptionEvent::of_batch)
    }

    /// The first dropped message of a direct conversation, if any.
    pub(crate) fn first_missed_in(&self, room: &Bytes) -> Option<ReadCursor> {
        self.lagged.direct_rooms().get(room).copied()
    }

    /// Takes the direct conversations with dropped messages, each with the position of its first dropped message.
    pub(crate) fn take_missed(&self) -> BTreeMap<Bytes, ReadCursor> {
        let mut rooms = self.lagged.direct_rooms();
        if self.events.is_empty() || rooms.is_empty() {
            return std::mem::take(&mut rooms);
        }
        // Earlier messages may still be in the queue and must be handled first, so return nothing now and notify again.
        self.lagged.notice.notify_one();
        BTreeMap::new()
    }

    /// Subscribes to a room. A client that reads the room after this call misses nothing.
    pub fn add_room(&self, room: &Bytes) {
        let mut subscribers = self.service.subscribers();
        if direct_room_users(room).is_none()
            && let Some(subscriber) = subscribers.all.get_mut(&self.number)
        {
            subscriber.rooms.insert(room.clone());
            subscribers.by_room.entry(room.clone()).or_default().insert(self.number);
        }
    }

    /// Subscribes to new rooms in the list of rooms.
    pub fn follow_room_list(&self) {
        self.service.subscribers().room_list.insert(self.number);
    }

    /// Unsubscribes from a room.
    pub(crate) fn remove_room(&self, room: &Bytes) {
        let mut subscribers = self.service.subscribers();
        if let Some(subscriber) = subscribers.all.get_mut(&self.number) {
            subscriber.rooms.remove(room);
        }
        remove(&mut subscribers.by_room, room, self.number);
    }

    /// Changes the connection's nickname. `password` is the password hash with which the client authenticated; empty if
    /// there is none.
    pub fn set_user(&mut self, user: &Bytes, password: &Bytes) {
        self.user = user.clone();
        self.password_hash = password.clone();
        let mut subscribers = self.service.subscribers();
        let name = casefold(user);
        if let Some(subscriber) = subscribers.all.get_mut(&self.number) {
            subscriber.password.clone_from(password);
            let before = std::mem::replace(&mut subscriber.name, name.clone());
            remove(&mut subscribers.by_name, &before, self.number);
            subscribers.by_name.entry(name).or_default().insert(self.number);
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut subscribers = self.service.subscribers();
        subscribers.room_list.remove(&self.number);
        if let Some(subscriber) = subscribers.all.remove(&self.number) {
            remove(&mut subscribers.by_name, &subscriber.name, self.number);
            subscriber
                .rooms
                .iter()
                .for_each(|room| remove(&mut subscribers.by_room, room, self.number));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Arc, BatchMemory, Bytes, EventBatch, HashSet, ReadCursor, RoomEvent, Subscriber,
        SubscriptionEvent, mpsc,
    };
    use chat::{ChatMessage, MessageKind, names::direct_room};
    use kernel::ClusterTime;

    fn message_event(room: &Bytes, number: u64) -> Arc<EventBatch> {
        let empty = Bytes::new;
        let line = ChatMessage {
            kind: MessageKind::Message,
            user: empty(),
            text: empty(),
            subject: empty(),
            reply_to: 0,
            fields: Vec::new(),
            time_ms: 0,
            cluster_time: ClusterTime(0),
            edited_ms: 0,
        };
        BatchMemory::default().batch_of(vec![RoomEvent::message(room.clone(), 7, number, line)])
    }

    fn subscriber_with_slots(count: usize) -> (Subscriber, mpsc::Receiver<Arc<EventBatch>>) {
        let (events, received) = mpsc::channel(count);
        let name = Bytes::from("anna");
        (
            Subscriber {
                name,
                password: Bytes::new(),
                rooms: HashSet::new(),
                events,
                lagged: Arc::default(),
            },
            received,
        )
    }

    #[test]
    fn a_full_queue_records_the_first_missed_message_of_each_direct_room() {
        let (subscriber, mut received) = subscriber_with_slots(1);
        let channel = Bytes::from("den");
        let direct = direct_room(b"anna", b"bo");
        for (room, number) in [(&direct, 1), (&channel, 4), (&direct, 2), (&direct, 3)] {
            subscriber.send(&message_event(room, number));
        }
        received.try_recv().unwrap();
        subscriber.send(&message_event(&direct, 4));
        let recorded: Vec<_> = subscriber.lagged.direct_rooms().clone().into_iter().collect();
        assert_eq!(recorded, [(direct, ReadCursor::after(7, 1))]);
    }

    #[test]
    fn when_the_memory_is_used_up_only_connections_that_keep_up_get_events() {
        let event = || RoomEvent::SettingsChanged { room: Bytes::from("den") };
        let memory = BatchMemory::new(3 * event().memory_bytes());
        let (stalled, stalled_queue) = subscriber_with_slots(100);
        let (reader, mut reader_queue) = subscriber_with_slots(100);
        for _ in 0..10 {
            let batch = memory.batch_of(vec![event()]);
            stalled.send(&batch);
            reader.send(&batch);
            reader_queue.try_recv().unwrap();
        }
        assert_eq!(stalled_queue.len(), 3);
        assert!(stalled.lagged.is_dropping.load(super::Ordering::Acquire));

        drop(stalled_queue);
        assert!(!memory.batch_of(vec![event(), event(), event()]).exceeds_memory);
    }

    #[test]
    fn no_message_overtakes_a_ban_that_was_dropped() {
        let (subscriber, mut received) = subscriber_with_slots(1);
        let room = Bytes::from("den");
        subscriber.send(&message_event(&room, 1));
        let ban = RoomEvent::SettingsChanged { room: room.clone() };
        subscriber.send(&BatchMemory::default().batch_of(vec![ban]));
        received.try_recv().unwrap();
        subscriber.send(&message_event(&room, 2));
        assert!(received.is_empty(), "the connection must first check that it may stay");

        assert!(matches!(subscriber.lagged.take_notice(), SubscriptionEvent::Lagged));
        subscriber.send(&message_event(&room, 3));
        assert_eq!(received.len(), 1, "events are queued again once it catches up");
    }
}
