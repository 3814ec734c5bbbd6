//! [`WaitingCustomers`]: the requests that wait for the result of a payment, by order.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use shop::OrderId;
use tokio::sync::watch;

/// The requests that wait at a node. Several may wait for one order.
#[derive(Debug, Default)]
pub(super) struct WaitingCustomers(Mutex<BTreeMap<OrderId, watch::Sender<()>>>);

/// One waiting request. Dropping it ends the wait.
pub(super) struct OrderWatch<'a> {
    customers: &'a WaitingCustomers,
    order: OrderId,
    changes: Option<watch::Receiver<()>>,
}

impl WaitingCustomers {
    /// Begins to wait. A request that reads the order after this call misses no change.
    pub(super) fn watch(&self, order: OrderId) -> OrderWatch<'_> {
        let changes = Some(self.by_order().entry(order).or_default().subscribe());
        OrderWatch { customers: self, order, changes }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_order().is_empty()
    }

    /// Wakes the requests that wait for these orders, or all requests if it is unknown which orders have changed.
    pub(super) fn wake(&self, changed: Option<&[OrderId]>) {
        let by_order = self.by_order();
        let wake = |sender: &watch::Sender<()>| sender.send_replace(());
        match changed {
            Some(orders) => orders.iter().filter_map(|order| by_order.get(order)).for_each(wake),
            None => by_order.values().for_each(wake),
        }
    }

    fn by_order(&self) -> MutexGuard<'_, BTreeMap<OrderId, watch::Sender<()>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OrderWatch<'_> {
    /// Waits until the order may have changed.
    pub(super) async fn changed(&mut self) {
        if let Some(changes) = &mut self.changes {
            // The sender stays as long as it has a receiver.
            let _ = changes.changed().await;
        }
    }
}

impl Drop for OrderWatch<'_> {
    fn drop(&mut self) {
        let mut by_order = self.customers.by_order();
        self.changes = None;
        if by_order.get(&self.order).is_some_and(watch::Sender::is_closed) {
            by_order.remove(&self.order);
        }
    }
}
