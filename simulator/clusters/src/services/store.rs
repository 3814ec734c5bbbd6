//! Clients of the store's service. They block on lists and streams, subscribe to channels, and cache values.

use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet},
    future::ready,
    pin::pin,
    sync::{Arc, Mutex},
};

use kernel::{Bytes, FatalError, NodeId};
use store::{
    Batch, CommandArgs, StoreMachine, SubscriptionKind, commands::lookup_command, key_items,
    key_status,
};
use store_service::{
    ArrivedPop, ChannelFilter, Invalidation, PopOutcome, StoreService, Waiters, is_empty_reply,
};

use super::{
    IdleCluster, ServiceClients,
    client::{Client, Connections, REQUEST_TIMEOUT},
    lock,
};

/// The list used during the faults, and the list used after them. A crash may lose a popped item, so only the items of
/// the second list must all be delivered.
const LISTS: [&str; 2] = ["early", "late"];

#[derive(Default)]
pub(super) struct Clients {
    services: Mutex<BTreeMap<NodeId, Arc<StoreService>>>,
    waiters: Mutex<BTreeMap<NodeId, Arc<Waiters>>>,
    /// The items that were pushed to the second list, and the items that were popped from any list.
    pushed: Mutex<BTreeSet<u64>>,
    popped: Mutex<BTreeSet<u64>>,
    /// The list on which each consumer is blocked.
    consumers: Connections<&'static str>,
    /// The entry after which each reader waits for a change of the stream.
    readers: Connections<u64>,
    /// The clients that wait until an entry is idle.
    claimers: Connections<()>,
    published: Mutex<BTreeSet<u64>>,
    /// When each subscriber began, and the messages that it has received.
    subscribers: Connections<(u64, BTreeSet<u64>)>,
    /// The keys in each cache, with the entries that wrote them.
    caches: Connections<BTreeMap<Bytes, u64>>,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    service: Arc<StoreService>,
    all: Arc<Clients>,
}

impl ServiceClients for Clients {
    fn start(self: Arc<Self>, client: &Client) {
        let waiters = Arc::<Waiters>::default();
        lock(&self.waiters).insert(client.node.me().node, Arc::clone(&waiters));
        let service = StoreService::start(client.node.clone(), waiters);
        lock(&self.services).insert(client.node.me().node, Arc::clone(&service));
        let at_node = Arc::new(AtNode { client: client.clone(), service, all: self });
        client.repeat(&Arc::new(client.clone()), super::deadlines::check_expiry);
        client.repeat(&at_node, AtNode::write);
        client.repeat(&at_node, AtNode::pop);
        client.repeat(&at_node, AtNode::read_stream);
        client.repeat(&at_node, AtNode::publish);
        client.repeat(&at_node, AtNode::subscribe);
        client.repeat(&at_node, AtNode::cache);
    }

    fn listen(&self, node: NodeId, machine: &dyn Any) {
        let machine: &StoreMachine = machine.downcast_ref().expect("the system is the store");
        machine.listen(Arc::<Waiters>::clone(&lock(&self.waiters)[&node]));
    }

    fn outstanding(&self, cluster: &IdleCluster) -> Result<Option<String>, FatalError> {
        let view = &cluster.view;
        let length = |list: &'static str| {
            key_items(view, 0, &Bytes::from(list)).map(|found| found.map_or(0, |(_, items)| items))
        };
        for (node, list) in self.consumers.all() {
            if length(list)? > 0 {
                return Ok(Some(format!("a client of {node} is blocked on a list that has items")));
            }
        }
        let missing = lock(&self.pushed).difference(&lock(&self.popped)).count() as u64;
        if cluster.is_undisturbed && missing > length(LISTS[1])? {
            return Ok(Some("an item has left its list, but no client has received it".into()));
        }
        for (node, seen) in self.readers.all() {
            if key_status(view, 0, &Bytes::from("stream"))?.1 > seen {
                return Ok(Some(format!(
                    "a client of {node} is blocked on a stream that has changed"
                )));
            }
        }
        for (node, (since, received)) in self.subscribers.all() {
            if let Some(message) =
                lock(&self.published).range(since..).find(|number| !received.contains(number))
            {
                return Ok(Some(format!("a subscriber of {node} does not get message {message}")));
            }
        }
        for (node, cache) in self.caches.all() {
            for (key, written) in cache {
                if key_status(view, 0, &key)?.1 != written {
                    return Ok(Some(format!(
                        "a client of {node} keeps a stale value in its cache"
                    )));
                }
            }
        }
        // Check claimers only in an undisturbed cluster, because a new leader's wall clock may set idle times back.
        let claimer = self.claimers.all().find(|_| cluster.is_undisturbed);
        Ok(claimer.map(|(node, ())| format!("a client of {node} does not claim an idle entry")))
    }
}

impl AtNode {
    async fn call(&self, command: String) -> Option<Bytes> {
        let reply = self.service.write(batch(&command), None, REQUEST_TIMEOUT).await.ok()?;
        Some(reply).filter(|reply| !reply.starts_with(b"-"))
    }

    fn list(&self) -> &'static str {
        LISTS[usize::from(self.client.is_stable())]
    }

    async fn write(self: Arc<Self>) -> Option<()> {
        let number = self.client.next_number();
        let list = self.list();
        match self.client.below(8) {
            0 if self.client.one_in(2) => self.pop_in_order().await,
            0 => self.push_after_leaving().await,
            1 => self.count_at_other_node().await,
            2 if self.client.is_stable() && self.client.one_in(2) => self.claim().await,
            2 => self.call(format!("xadd stream maxlen 4 * number {number}")).await.map(drop),
            3 | 4 => self.call(format!("set key{} {number}", number % 3)).await.map(drop),
            _ => {
                self.call(format!("rpush {list} {number}")).await?;
                lock(&self.all.pushed).extend((list == LISTS[1]).then_some(number));
                Some(())
            }
        }
    }

    fn enqueue_pop(&self, command: &str) -> ArrivedPop {
        let batch = batch(command);
        let spec = lookup_command(&batch.commands[0].0[0]).expect("the command exists");
        self.service.enqueue_pop(spec, batch, self.client.next_number())
    }

    async fn begin_pop(&self, command: String) -> Option<PopOutcome> {
        self.attempt(self.enqueue_pop(&command)).await
    }

    async fn attempt(&self, pop: ArrivedPop) -> Option<PopOutcome> {
        let is_blocked = false.into();
        let mut pop = pin!(pop.attempt(REQUEST_TIMEOUT.into(), &is_blocked));
        tokio::select! {
            biased;
            outcome = &mut pop => return outcome.ok(),
            // Sometimes pause, so that items can arrive and the leader can fail before the client's task continues.
            () = ready(()) => self.client.read_slowly().await,
        }
        pop.await.ok()
    }

    /// `XREADGROUP` with `CLAIM`, for an entry that another consumer does not acknowledge.
    async fn claim(&self) -> Option<()> {
        let key = format!("stream{}", self.client.next_number());
        self.call(format!("xadd {key} * number 1")).await?;
        self.call(format!("xgroup create {key} all 0")).await?;
        self.call(format!("xreadgroup group all first streams {key} >")).await?;
        let command = format!("xreadgroup group all second block 0 claim 100 streams {key} >");
        let PopOutcome::Blocked(mut blocked) = self.begin_pop(command).await? else { return None };
        let _listed = self.all.claimers.add(&self.client, ());
        blocked.served().await.ok()?;
        self.client.record("claimed_entries", format_args!("claims an entry of {key}"));
        Some(())
    }

    /// `BLPOP` with a timeout, or `BLMPOP`, whose first attempt is always a log entry.
    async fn pop(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let list = self.list();
        let command = if client.one_in(2) {
            format!("blpop {list} 0")
        } else {
            format!("blmpop 0 1 {list} left")
        };
        let reply = match self.begin_pop(command).await? {
            PopOutcome::Reply(reply) => reply,
            PopOutcome::Blocked(mut blocked) => {
                let _listed = self.all.consumers.add(client, list);
                client.record("blocked_pops", format_args!("blocks on {list}"));
                match client.wait_for(blocked.served()).await {
                    Some(reply) => reply.ok()?,
                    None => blocked.withdraw().await.ok()??,
                }
            }
        };
        let item = numbers(&reply).pop()?;
        client.record("popped_items", format_args!("pops {item}"));
        client.require(
            lock(&self.all.popped).insert(item),
            format_args!("item {item} is popped twice"),
        );
        Some(())
    }

    /// Two pops arrive, and a push and the second pop overtake the first one on the way to the log.
    async fn pop_in_order(&self) -> Option<()> {
        let list = format!("list{}", self.client.next_number());
        let [first, second] = [(); 2].map(|()| self.enqueue_pop(&format!("blpop {list} 0")));
        self.call(format!("rpush {list} 1")).await?;
        let second = self.attempt(second).await?;
        let is_blocked = matches!(second, PopOutcome::Blocked(_));
        self.client.require(is_blocked, "a pop takes the item that an earlier pop was waiting for");
        let first = self.attempt(first).await?;
        let is_served = matches!(first, PopOutcome::Reply(_));
        self.client.require(is_served, "the item for the first pop is gone");
        self.client.record("ordered_pops", format_args!("pops the item of {list} in order"));
        Some(())
    }

    async fn push_after_leaving(&self) -> Option<()> {
        let list = format!("list{}", self.client.next_number());
        drop(self.begin_pop(format!("blpop {list} 0")).await?);
        self.call(format!("rpush {list} 1")).await?;
        let reply = self.call(format!("lpop {list}")).await?;
        self.client.require(!is_empty_reply(&reply), "an item is taken for a client that has left");
        Some(())
    }

    /// `XREAD BLOCK`
    async fn read_stream(self: Arc<Self>) -> Option<()> {
        let seen = self.service.key_revisions(0, &["stream".into()]).await.ok()?;
        let _listed = self.all.readers.add(&self.client, seen[0].1);
        let guard = self.service.block_read(0, seen);
        self.client.wait_for(guard.woken()).await?;
        self.client.record("woken_reads", "is woken by the stream");
        Some(())
    }

    /// Publishes messages, each of which names the one before it.
    async fn publish(self: Arc<Self>) -> Option<()> {
        let mut previous = 0;
        loop {
            let number = self.client.next_number();
            self.call(format!("publish news {previous},{number}")).await?;
            lock(&self.all.published).insert(number);
            previous = number;
            self.client.think().await;
        }
    }

    async fn subscribe(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let mut subscription = self.service.subscribe().await.ok()?;
        subscription.add(ChannelFilter::Channel("news".into()));
        let listed = self.all.subscribers.add(client, (client.next_number(), BTreeSet::new()));
        while !client.one_in(16) {
            let payload = numbers(&subscription.next().await?.message.payload);
            let previous = payload[0];
            let number = payload[1];
            client.record("received_messages", format_args!("receives {number}"));
            listed.update(|(since, received)| {
                let is_next = previous < *since || received.contains(&previous);
                client.require(
                    is_next,
                    format_args!("a subscriber gets message {number} before {previous}"),
                );
                client.require(
                    received.insert(number),
                    format_args!("a subscriber gets message {number} twice"),
                );
            });
        }
        Some(())
    }

    /// `SUBSCRIBE` here, and then `PUBSUB NUMSUB` at any node.
    async fn count_at_other_node(&self) -> Option<()> {
        let client = &self.client;
        let start = self.client.node.now();
        let other = client.pick(lock(&self.all.services).values()).cloned()?;
        if !self.service.has_reported_subscriptions() {
            return None;
        }
        let channel = Bytes::from(format!("channel{}", client.next_number()));
        let subscription = self.service.subscribe().await.ok()?;
        subscription.add(ChannelFilter::Channel(channel.clone()));
        self.service.wait_until_reported().await;
        let channels = [channel];
        let counts = other.subscriber_counts(SubscriptionKind::Channel, &channels);
        let counts = client.node.timeout(REQUEST_TIMEOUT, counts).await?.ok()?;
        if client.is_stable() && client.have_barriers_held(start) {
            client.record(
                "checked_barriers",
                format_args!("counts {counts:?} subscribers at {}", other.node.me()),
            );
            client.require(
                counts == [1],
                "a subscription is confirmed, but another node does not count it",
            );
        }
        Some(())
    }

    /// `CLIENT TRACKING`
    async fn cache(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let (tracker, mut invalidations) =
            self.service.track(None, 0, REQUEST_TIMEOUT).await.ok()?;
        let cache = self.all.caches.add(client, BTreeMap::new());
        while !client.one_in(32) {
            let Some(invalidation) = client.wait_for(invalidations.next()).await else {
                let key = Bytes::from(format!("key{}", client.below(3)));
                tracker.track_keys([&key]);
                let view = self.service.read_view(REQUEST_TIMEOUT).await.ok()?;
                let written = key_status(&view, 0, &key).ok()?.1;
                cache.update(|cache| cache.insert(key, written));
                client.read_slowly().await;
                continue;
            };
            client.record("invalidations", format_args!("invalidates {invalidation:?}"));
            match invalidation? {
                Invalidation::All => cache.update(BTreeMap::clear),
                Invalidation::Keys(keys) => {
                    cache.update(|cache| cache.retain(|key, _| !keys.contains(key)));
                }
            }
        }
        Some(())
    }
}

pub(super) fn batch(command: &str) -> Batch {
    let args = command.split(' ').map(|arg| Bytes::from(arg.to_owned())).collect();
    Batch { commands: vec![CommandArgs(args)], ..Batch::default() }
}

/// The numbers in a reply or a message.
fn numbers(text: &[u8]) -> Vec<u64> {
    String::from_utf8_lossy(text)
        .split(['\r', '\n', ','])
        .filter_map(|word| word.parse().ok())
        .collect()
}
