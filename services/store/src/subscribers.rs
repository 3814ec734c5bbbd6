//! Pub/sub: the subscribers of a node. Each has a queue of messages, and is disconnected if the queue grows too large.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, ReadView};
use store::{NODES_REPORT, PubSubMessage, PublishedMessages, SubscriptionKind, glob};
use tokio::sync::mpsc;

use super::{StoreService, message_backlog::MessageBacklog};

/// The largest queue of a subscriber, in bytes.
const QUEUE_BYTES_MAX: usize = 32 << 20;

/// The memory of a message besides its payload and its channel's name.
const MESSAGE_BYTES: usize = 128;

/// How many messages are put into the queues under one lock. An entry can publish millions.
const MESSAGES_PER_LOCK: usize = 256;

/// What a client subscribes to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChannelFilter {
    /// A channel.
    Channel(Bytes),
    /// All channels whose names match a glob pattern.
    Pattern(Bytes),
    /// A sharded channel, which has messages of its own.
    Shard(Bytes),
}

impl ChannelFilter {
    /// Its kind.
    #[must_use]
    pub const fn kind(&self) -> SubscriptionKind {
        match self {
            Self::Channel(_) => SubscriptionKind::Channel,
            Self::Pattern(_) => SubscriptionKind::Pattern,
            Self::Shard(_) => SubscriptionKind::Shard,
        }
    }

    /// The channel's name or the pattern.
    #[must_use]
    pub const fn name(&self) -> &Bytes {
        match self {
            Self::Channel(name) | Self::Pattern(name) | Self::Shard(name) => name,
        }
    }
}

/// A message for a subscriber.
#[derive(Clone, Debug)]
pub struct PushedMessage {
    /// The pattern that matched, if the client has subscribed to a pattern.
    pub pattern: Option<Bytes>,
    /// The published message and its channel.
    pub message: Arc<PubSubMessage>,
}

/// All subscribers of a node.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    state: Mutex<State>,
    has_any: AtomicBool,
    /// The thread that applies entries takes this lock, so nobody holds it for long.
    backlog: Mutex<MessageBacklog>,
    next_number: AtomicU64,
    /// A reduced queue limit for nodes with little memory, in bytes; 0 for none.
    pub(super) queue_bytes_max: AtomicUsize,
    /// True once all members mark messages of sharded channels.
    marks_shards: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    all: BTreeMap<u64, Subscriber>,
    by_filter: BTreeMap<ChannelFilter, BTreeSet<u64>>,
}

#[derive(Debug)]
struct Subscriber {
    /// The number of the first message that the subscriber receives.
    first: u64,
    filters: BTreeSet<ChannelFilter>,
    /// `None` once messages have been lost. The client is then disconnected.
    sender: Option<mpsc::UnboundedSender<PushedMessage>>,
    queued_bytes: Arc<AtomicUsize>,
}

/// How messages are sent.
#[derive(Clone, Copy)]
struct Delivery {
    queue_bytes_max: usize,
    /// False while a member of an earlier version may publish: it does not mark messages of sharded channels.
    marks_shards: bool,
}

/// The receiving end of a subscriber. Dropping it ends the subscription.
#[derive(Debug)]
pub struct Subscription {
    service: Arc<StoreService>,
    number: u64,
    receiver: mpsc::UnboundedReceiver<PushedMessage>,
    queued_bytes: Arc<AtomicUsize>,
}

impl Subscribers {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.has_any.load(Ordering::SeqCst)
    }

    fn backlog(&self) -> MutexGuard<'_, MessageBacklog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the messages of an entry to the backlog if there are subscribers. Returns true if they were added.
    pub(super) fn note_messages(&self, messages: PublishedMessages) -> bool {
        let mut backlog = self.backlog();
        backlog.add(messages);
        let has_subscribers = !self.is_empty();
        if !has_subscribers {
            backlog.clear();
        }
        has_subscribers
    }

    /// True if messages are published faster than they are put into the queues.
    pub(super) fn are_behind(&self) -> bool {
        !self.is_empty() && self.backlog().is_long()
    }

    pub(super) fn add(&self, service: Arc<StoreService>, first: u64) -> Subscription {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = mpsc::unbounded_channel();
        let queued_bytes = Arc::new(AtomicUsize::new(0));
        let subscriber = Subscriber {
            first,
            filters: BTreeSet::new(),
            sender: Some(sender),
            queued_bytes: Arc::clone(&queued_bytes),
        };
        let mut state = self.state();
        state.all.insert(number, subscriber);
        self.has_any.store(true, Ordering::SeqCst);
        Subscription { service, number, receiver, queued_bytes }
    }

    /// How many subscriptions of this node receive a message of a channel, or of a sharded one.
    pub(super) fn count(&self, channel: &[u8], is_sharded: bool) -> usize {
        if self.is_empty() {
            return 0;
        }
        let channel = Bytes::copy_from_slice(channel);
        let state = self.state();
        if is_sharded {
            return state.by_filter.get(&ChannelFilter::Shard(channel)).map_or(0, BTreeSet::len);
        }
        state.receivers_of(&channel).count()
    }

    /// The subscriptions of a kind at this node, each with the number of its subscribers.
    pub(super) fn subscriptions(&self, kind: SubscriptionKind) -> BTreeMap<Bytes, u64> {
        let state = self.state();
        let of_kind = state.by_filter.iter().filter(|(filter, _)| filter.kind() == kind);
        of_kind.map(|(filter, numbers)| (filter.name().clone(), numbers.len() as u64)).collect()
    }

    fn delivery(&self) -> Delivery {
        let queue_bytes_max = match self.queue_bytes_max.load(Ordering::Relaxed) {
            0 => QUEUE_BYTES_MAX,
            bytes_max => bytes_max.min(QUEUE_BYTES_MAX),
        };
        Delivery { queue_bytes_max, marks_shards: self.marks_shards.load(Ordering::Relaxed) }
    }

    /// Sends a message that only this node publishes.
    pub(super) fn send_local(&self, message: PubSubMessage) {
        self.state().send((u64::MAX, message), self.delivery());
    }

    /// Sends the messages that were published up to this view.
    pub(super) fn send_published(&self, view: &ReadView) -> Result<(), FatalError> {
        if self.is_empty() {
            return Ok(());
        }
        self.marks_shards.store(FormatVersion::of_group(view)? >= NODES_REPORT, Ordering::Relaxed);
        let next = PubSubMessage::next(view)?;
        let delivery = self.delivery();
        loop {
            let (entry, lost_end) = self.backlog().take(next);
            if lost_end > 0 {
                self.state().disconnect_before(lost_end);
            }
            let Some(entry) = entry else {
                return Ok(());
            };
            let mut messages = entry.numbers().zip(entry.copies()).peekable();
            while messages.peek().is_some() {
                let some = messages.by_ref().take(MESSAGES_PER_LOCK);
                let mut state = self.state();
                some.for_each(|message| state.send(message, delivery));
            }
        }
    }
}

impl State {
    /// The subscriber of each subscription to this channel, or to a pattern that matches it.
    fn receivers_of(&self, channel: &Bytes) -> impl Iterator<Item = u64> {
        let patterns = ChannelFilter::Pattern(Bytes::new())..ChannelFilter::Shard(Bytes::new());
        let matching = (self.by_filter.range(patterns))
            .filter(|(pattern, _)| glob::matches(pattern.name(), channel))
            .map(|(_, numbers)| numbers);
        let by_name = self.by_filter.get(&ChannelFilter::Channel(channel.clone()));
        by_name.into_iter().chain(matching).flatten().copied()
    }

    /// Sends the message with this number.
    fn send(&mut self, (number, message): (u64, PubSubMessage), delivery: Delivery) {
        let of_shard = self.by_filter.get(&ChannelFilter::Shard(message.channel.clone()));
        let mut receivers: Vec<u64> = self.receivers_of(&message.channel).collect();
        receivers.extend(of_shard.into_iter().flatten());
        receivers.sort_unstable();
        receivers.dedup();
        let message = Arc::new(message);
        for receiver in receivers {
            if let Some(subscriber) =
                self.all.get_mut(&receiver).filter(|subscriber| number >= subscriber.first)
            {
                subscriber.send(&message, delivery);
            }
        }
    }

    /// Disconnects the clients that subscribed before message `number`, so that they notice that earlier messages were
    /// lost.
    fn disconnect_before(&mut self, number: u64) {
        let affected = self.all.values_mut().filter(|subscriber| subscriber.first < number);
        affected.for_each(|subscriber| subscriber.sender = None);
    }

    fn remove_from_index(&mut self, filter: &ChannelFilter, number: u64) {
        if let Some(numbers) = self.by_filter.get_mut(filter) {
            numbers.remove(&number);
            if numbers.is_empty() {
                self.by_filter.remove(filter);
            }
        }
    }
}

impl Subscriber {
    /// Adds a message to the queue. If the queue is too large, the subscriber gets no more messages.
    fn send(&mut self, message: &Arc<PubSubMessage>, delivery: Delivery) {
        let Some(sender) = &self.sender else {
            return;
        };
        for filter in &self.filters {
            let pattern = match filter {
                ChannelFilter::Channel(name) if *name == message.channel && !message.is_sharded => {
                    None
                }
                // A member of an earlier version does not mark messages of sharded channels.
                ChannelFilter::Shard(name)
                    if *name == message.channel
                        && (message.is_sharded || !delivery.marks_shards) =>
                {
                    None
                }
                ChannelFilter::Pattern(pattern)
                    if !message.is_sharded && glob::matches(pattern, &message.channel) =>
                {
                    Some(pattern.clone())
                }
                _ => continue,
            };
            let queued = self.queued_bytes.fetch_add(bytes_of(message), Ordering::Relaxed);
            if queued > delivery.queue_bytes_max {
                self.sender = None;
                return;
            }
            // The client may have just disconnected.
            let _ = sender.send(PushedMessage { pattern, message: Arc::clone(message) });
        }
    }
}

impl Subscription {
    /// Subscribes to a channel or a pattern.
    pub fn add(&self, filter: ChannelFilter) {
        let mut state = self.service.waiters.subscribers.state();
        if state
            .all
            .get_mut(&self.number)
            .is_some_and(|subscriber| subscriber.filters.insert(filter.clone()))
        {
            state.by_filter.entry(filter.clone()).or_default().insert(self.number);
            drop(state);
            self.service.reporter.add(&filter);
        }
    }

    /// Unsubscribes from a channel or a pattern.
    pub fn remove(&self, filter: &ChannelFilter) {
        let mut state = self.service.waiters.subscribers.state();
        if state
            .all
            .get_mut(&self.number)
            .is_some_and(|subscriber| subscriber.filters.remove(filter))
        {
            state.remove_from_index(filter, self.number);
            drop(state);
            self.service.reporter.remove(filter);
        }
    }

    /// Waits for the next message; nothing if messages were lost.
    pub async fn next(&mut self) -> Option<PushedMessage> {
        let message = self.receiver.recv().await?;
        Some(self.dequeued(message))
    }

    /// Returns a message that is already in the queue.
    pub fn try_next(&mut self) -> Option<PushedMessage> {
        let message = self.receiver.try_recv().ok()?;
        Some(self.dequeued(message))
    }

    fn dequeued(&self, message: PushedMessage) -> PushedMessage {
        self.queued_bytes.fetch_sub(bytes_of(&message.message), Ordering::Relaxed);
        message
    }
}

fn bytes_of(message: &PubSubMessage) -> usize {
    MESSAGE_BYTES + message.payload.len() + message.channel.len()
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let subscribers = &self.service.waiters.subscribers;
        let mut state = subscribers.state();
        let filters =
            state.all.remove(&self.number).map(|subscriber| subscriber.filters).unwrap_or_default();
        filters.iter().for_each(|filter| state.remove_from_index(filter, self.number));
        subscribers.has_any.store(!state.all.is_empty(), Ordering::SeqCst);
        if state.all.is_empty() {
            subscribers.backlog().clear();
        }
        drop(state);
        filters.iter().for_each(|filter| self.service.reporter.remove(filter));
    }
}
