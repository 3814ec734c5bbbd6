//! Reports this node's address for Redis clients and its subscriptions to the other nodes, soon after a change.
//! Subscriptions are reported again regularly, as a sign that the node is alive.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion};
use service::{BARRIER_TIMEOUT, RETRY_PAUSE, RequestError};
use store::{Command, NODES_REPORT, NodeReport, REPORT_TIMEOUT_NS, RespItem, SubscriptionKind};
use tokio::sync::{Notify, watch};

use super::{StoreService, subscribers::ChannelFilter};

/// The keepalive interval of a node with subscribers: a third of the timeout after which other nodes ignore its
/// subscriptions.
const KEEPALIVE_INTERVAL: Duration = Duration::from_nanos(REPORT_TIMEOUT_NS / 3);

/// How long to wait before checking again whether the group still has members of earlier versions.
const FORMAT_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The time limit of a report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// The most subscriptions in a report, and the most bytes of their names.
const REPORT_MAX: (usize, usize) = (4096, 256 << 10);

type SubscriptionKey = (SubscriptionKind, Bytes);

/// What this node reports.
#[derive(Debug, Default)]
pub(super) struct NodeReporter {
    state: Mutex<ReporterState>,
    changed: Notify,
    /// The last change that the other nodes can see.
    reported: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct ReporterState {
    /// The address for Redis clients; empty if there is none.
    address: String,
    is_address_reported: bool,
    /// The number of subscribers of each channel and pattern.
    counts: BTreeMap<SubscriptionKey, u32>,
    unreported: BTreeSet<SubscriptionKey>,
    /// The number of the last change.
    last_change: u64,
    /// True once all members of the group support reports.
    is_supported: bool,
}

impl ReporterState {
    fn change(&mut self, filter: &ChannelFilter, change: impl FnOnce(u32) -> u32) {
        let key = (filter.kind(), filter.name().clone());
        let count = change(self.counts.get(&key).copied().unwrap_or_default());
        if count == 0 {
            self.counts.remove(&key);
        } else {
            self.counts.insert(key.clone(), count);
        }
        self.unreported.insert(key);
        self.last_change += 1;
    }

    /// True if there is something to report.
    fn has_news(&self) -> bool {
        !self.unreported.is_empty() || !self.is_address_reported && !self.address.is_empty()
    }

    /// Removes changes from the list of what must be reported. Also returns the last change that other nodes can see
    /// after that.
    fn take_changes(&mut self) -> (Vec<(SubscriptionKind, Bytes, u32)>, u64) {
        let mut changes = Vec::new();
        let mut bytes = 0;
        while changes.len() < REPORT_MAX.0 && bytes < REPORT_MAX.1 {
            let Some((kind, name)) = self.unreported.pop_first() else {
                return (changes, self.last_change);
            };
            let count = self.counts.get(&(kind, name.clone())).copied().unwrap_or_default();
            bytes += name.len();
            changes.push((kind, name, count));
        }
        (changes, 0)
    }

    /// Records that a report was applied. Returns false if older subscriptions are still unreported because the group
    /// had no earlier reports from this process. Subscriptions made after the report do not count, because with many
    /// subscribers there are always some.
    fn finish_report(&mut self, had_earlier_reports: bool) -> bool {
        if !had_earlier_reports {
            self.unreported.extend(self.counts.keys().cloned());
        }
        had_earlier_reports || self.unreported.is_empty()
    }
}

impl NodeReporter {
    fn state(&self) -> MutexGuard<'_, ReporterState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn set_address(&self, address: String) {
        let mut state = self.state();
        state.address = address;
        state.is_address_reported = false;
        drop(state);
        self.changed.notify_one();
    }

    /// Notes that a client has subscribed.
    pub(super) fn add(&self, filter: &ChannelFilter) {
        self.state().change(filter, |count| count.saturating_add(1));
        self.changed.notify_one();
    }

    /// Notes that a client has unsubscribed.
    pub(super) fn remove(&self, filter: &ChannelFilter) {
        self.state().change(filter, |count| count.saturating_sub(1));
        self.changed.notify_one();
    }

    /// True once at least one change at this node is visible to the other nodes.
    pub(super) fn has_reported(&self) -> bool {
        *self.reported.borrow() > 0
    }

    /// Waits until the other nodes can see all changes that were made before this call.
    pub(super) async fn wait_until_reported(&self, service: &StoreService) {
        let last_change = self.state().last_change;
        // The group may have begun to support reports since the reporter last looked.
        if !self.has_reported() && !is_supported(service).await {
            return;
        }
        let mut reported = self.reported.subscribe();
        let is_reported = reported.wait_for(|reported| *reported >= last_change);
        // On a timeout, the subscriber is only guaranteed that this node serves its subscription.
        service.node.timeout(BARRIER_TIMEOUT, is_reported).await;
    }

    /// Reports as long as the node runs.
    pub(super) async fn run(service: Arc<StoreService>) -> Result<(), FatalError> {
        let reporter = &service.reporter;
        while !service.node.is_stopped() {
            let (has_news, has_subscribers) = {
                let state = reporter.state();
                (state.has_news(), !state.counts.is_empty())
            };
            if !has_news {
                tokio::select! {
                    biased;
                    () = reporter.changed.notified() => continue,
                    () = service.node.sleep(KEEPALIVE_INTERVAL), if has_subscribers => {}
                }
            }
            if !reporter.state().is_supported {
                if !is_supported(&service).await {
                    service.node.sleep(FORMAT_CHECK_INTERVAL).await;
                    continue;
                }
                reporter.state().is_supported = true;
            }
            if reporter.report(&service).await.is_err() {
                service.node.sleep(RETRY_PAUSE).await;
            }
        }
        Ok(())
    }

    async fn report(&self, service: &StoreService) -> Result<(), RequestError> {
        let (changes, last_change, address) = {
            let mut state = self.state();
            let (changes, last_change) = state.take_changes();
            (changes, last_change, state.address.clone())
        };
        let me = service.node.me();
        let report = NodeReport { node: me.node, incarnation: me.incarnation, address, changes };
        let command = Command::Report(report);
        let response = service.execute(&command, REPORT_TIMEOUT).await;
        let Command::Report(report) = command else { unreachable!("it was made above") };
        let mut state = self.state();
        match response {
            Ok(response) => {
                state.is_address_reported = state.address == report.address;
                let had_earlier_reports =
                    RespItem::next(&mut &response[..]) != RespItem::Integer(0);
                if state.finish_report(had_earlier_reports) && last_change > 0 {
                    self.reported.send_replace(last_change);
                }
                Ok(())
            }
            Err(error) => {
                let names = report.changes.into_iter().map(|(kind, name, _)| (kind, name));
                state.unreported.extend(names);
                Err(error)
            }
        }
    }
}

async fn is_supported(service: &StoreService) -> bool {
    let Ok(view) = service.local_view().await else {
        return false;
    };
    FormatVersion::of_group(&view).is_ok_and(|written| written >= NODES_REPORT)
}

#[cfg(test)]
mod tests {
    use super::{ChannelFilter, ReporterState};

    #[test]
    fn a_subscription_is_confirmed_although_later_ones_are_not_reported_yet() {
        let mut state = ReporterState::default();
        state.change(&ChannelFilter::Channel("first".into()), |_| 1);
        assert_eq!(state.take_changes().1, 1);
        state.change(&ChannelFilter::Channel("second".into()), |_| 1);
        assert!(state.finish_report(true));

        assert_eq!(state.take_changes().0.len(), 1);
        assert!(!state.finish_report(false), "the group has lost the first one");
        assert_eq!(state.take_changes().0.len(), 2);
    }
}
