//! [`Consumers`]: the clients that have asked this node for tasks lately.
//!
//! An HTTP worker may open a connection for each request, so workers are told apart by what they have in common from
//! one request to the next: protocol, address, user and filter.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use queue_service::{TakeFilter, TimedDelivery};

/// How long a consumer stays listed after its last request, or after the end of the last lease that it got.
const LISTED_FOR: Duration = Duration::from_secs(60);

/// The most consumers that a node lists. Further ones are served, but not listed.
const CONSUMERS_MAX: usize = 1000;

/// The workers that share a protocol, an address, a user and a filter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Consumer {
    /// `http` or `beanstalkd`.
    pub protocol: &'static str,
    /// The client's IP address.
    pub address: Option<IpAddr>,
    /// The user, if the cluster has users.
    pub user: Option<String>,
    /// The tasks that it wants.
    pub filter: Arc<TakeFilter>,
}

/// A consumer's activity at this node since it was added to the list.
#[derive(Clone, Copy, Debug)]
pub struct Activity {
    /// The number of the consumer's task requests that are in progress.
    pub waiting: u64,
    /// The number of tasks delivered to the consumer.
    pub delivered: u64,
    /// When its last request began or ended.
    pub seen_at: Instant,
    /// How long the consumer stays listed after `seen_at`.
    listed_for: Duration,
}

impl Activity {
    fn is_listed(&self, now: Instant) -> bool {
        self.waiting > 0 || now.saturating_duration_since(self.seen_at) < self.listed_for
    }
}

/// The consumers of a node.
#[derive(Debug, Default)]
pub struct Consumers(Mutex<BTreeMap<Consumer, Activity>>);

impl Consumers {
    /// Lists a consumer as waiting until the result is dropped.
    pub fn begin_request(&self, consumer: Consumer) -> ConsumerRequest<'_> {
        let mut all = self.lock();
        let now = Instant::now();
        if !all.contains_key(&consumer) {
            all.retain(|_, activity| activity.is_listed(now));
            if all.len() >= CONSUMERS_MAX {
                return ConsumerRequest { consumers: self, consumer: None };
            }
        }
        let new = Activity { waiting: 0, delivered: 0, seen_at: now, listed_for: LISTED_FOR };
        all.entry(consumer.clone()).or_insert(new).waiting += 1;
        ConsumerRequest { consumers: self, consumer: Some(consumer) }
    }

    /// The consumers that are listed at `now`.
    pub fn list(&self, now: Instant) -> Vec<(Consumer, Activity)> {
        let mut all = self.lock();
        all.retain(|_, activity| activity.is_listed(now));
        all.iter().map(|(consumer, activity)| (consumer.clone(), *activity)).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Consumer, Activity>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A consumer's request for tasks. Dropping it ends the request.
#[derive(Debug)]
pub struct ConsumerRequest<'a> {
    consumers: &'a Consumers,
    /// `None` if the list was full.
    consumer: Option<Consumer>,
}

impl ConsumerRequest<'_> {
    /// Counts a task that the consumer gets, with a lease of this many milliseconds.
    pub fn count_delivery(&self, lease_ms: u64) {
        self.update(|activity| {
            activity.delivered += 1;
            activity.listed_for = LISTED_FOR.saturating_add(Duration::from_millis(lease_ms));
        });
    }

    /// Counts the tasks that the consumer gets.
    pub fn count_deliveries(&self, deliveries: &[TimedDelivery]) {
        for delivery in deliveries {
            self.count_delivery(delivery.lease_ms());
        }
    }

    fn update(&self, change: impl FnOnce(&mut Activity)) {
        let mut all = self.consumers.lock();
        if let Some(activity) = self.consumer.as_ref().and_then(|consumer| all.get_mut(consumer)) {
            change(activity);
        }
    }
}

impl Drop for ConsumerRequest<'_> {
    fn drop(&mut self) {
        self.update(|activity| {
            activity.waiting -= 1;
            activity.seen_at = Instant::now();
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::Arc,
        time::{Duration, Instant},
    };

    use super::{CONSUMERS_MAX, Consumer, Consumers, TakeFilter};

    const HOUR: Duration = Duration::from_secs(3600);

    fn consumer(queue: usize) -> Consumer {
        let filter = TakeFilter { queues: vec![queue.to_string().into()], kinds: Vec::new() };
        Consumer { protocol: "http", address: None, user: None, filter: Arc::new(filter) }
    }

    #[test]
    fn a_consumer_is_listed_while_it_waits_and_while_its_lease_may_last() {
        let consumers = Consumers::default();
        let first = consumers.begin_request(consumer(1));
        let second = consumers.begin_request(consumer(1));
        assert_eq!(consumers.list(Instant::now() + HOUR)[0].1.waiting, 2);
        first.count_delivery(2 * 3_600_000);
        drop((first, second));
        let (_, activity) = consumers.list(Instant::now() + HOUR)[0];
        assert_eq!((activity.waiting, activity.delivered), (0, 1));
        assert!(consumers.list(Instant::now() + 3 * HOUR).is_empty());
    }

    #[test]
    fn the_list_of_consumers_is_bounded() {
        let consumers = Consumers::default();
        let begin = |queue| consumers.begin_request(consumer(queue));
        let _requests: Vec<_> = (0..=CONSUMERS_MAX).map(begin).collect();
        assert_eq!(consumers.list(Instant::now()).len(), CONSUMERS_MAX);
    }
}
