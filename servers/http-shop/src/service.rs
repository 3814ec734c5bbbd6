//! [`OutboxDispatcher`]: sends payments to the bank, and wakes the customers who wait for their results.
//!
//! The messages are rows of an outbox table, so they survive crashes. The leader's dispatcher reads the table when an
//! order has changed, and twice a second, and sends each message until the bank responds. A former leader may send a
//! message too; the bank gives both the same result.
//!
//! If the customer's own request calls the bank instead, the dispatcher sends only the messages of overdue orders. So
//! an order ends even if its customer never returns.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use client::Cluster;
use kernel::{FatalError, ReadView, Wire};
use raft::Request;
use serde_json::Value;
use shop::{Card, Command, OUTBOX_BATCH_MAX, OrderChanges, OrderId, OutboxMessage};
use tokio::time::{Instant, sleep, timeout};

use super::{api_result, bank, waiting_customers::WaitingCustomers};
use framework::{NodeHandle, consistency::local_view, error::ApiError, supervise};

/// How long the bank may take to respond to a message.
pub(super) const BANK_TIMEOUT: Duration = Duration::from_secs(3);

/// The pause before a message without a response is sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// A node's side of the shop.
#[derive(Debug)]
pub struct OutboxDispatcher {
    pub(crate) node: NodeHandle,
    pub(super) customers: WaitingCustomers,
    /// The orders for which a message is in flight.
    in_flight: Mutex<BTreeSet<OrderId>>,
    /// The bank's address, and a connection to it.
    bank: Mutex<Option<(Bytes, Cluster)>>,
}

impl OutboxDispatcher {
    /// Starts the dispatcher of `node`. It runs as long as the node does.
    pub fn start(node: NodeHandle) -> Arc<Self> {
        let service = Arc::new(Self {
            node,
            customers: WaitingCustomers::default(),
            in_flight: Mutex::default(),
            bank: Mutex::default(),
        });
        supervise(
            &service.node,
            "the task that sends payments to the bank",
            Arc::clone(&service).run(),
        );
        service
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        let mut changes = OrderChanges::default();
        let mut next = OrderId(0);
        let mut send_at = Instant::now();
        loop {
            if let Ok(Err(_)) = timeout(RETRY_PAUSE, applied.changed()).await {
                return Ok(());
            }
            let is_leader = self.node.status().leader == Some(self.node.me().node);
            if !is_leader && self.customers.is_empty() {
                changes = OrderChanges::default();
                continue;
            }
            let Ok(view) = local_view(&self.node).await else {
                continue;
            };
            let changed = changes.advance(&view)?;
            self.customers.wake(changed.as_deref());
            let has_changes = changed.is_none_or(|orders| !orders.is_empty());
            if is_leader && (has_changes || Instant::now() >= send_at) {
                send_at = Instant::now() + RETRY_PAUSE;
                self.send_all(&view, &mut next)?;
            }
        }
    }

    /// Sends the outbox messages that are not in flight, starting with the message of the order `next`. So no message
    /// starves, even if the bank gives no result for many others.
    fn send_all(self: &Arc<Self>, view: &ReadView, next: &mut OrderId) -> Result<(), FatalError> {
        let Some(bank) = shop::bank(view)? else {
            return Ok(());
        };
        let mut messages = shop::outbox(view, *next, OUTBOX_BATCH_MAX)?;
        let first = shop::outbox(view, OrderId(0), OUTBOX_BATCH_MAX - messages.len())?;
        messages.extend(first.into_iter().take_while(|message| message.order < *next));
        for message in messages {
            if self.in_flight().len() >= OUTBOX_BATCH_MAX {
                break;
            }
            *next = OrderId(message.order.0 + 1);
            let is_overdue = message.payment.is_none();
            if (bank.uses_dispatcher || is_overdue) && self.in_flight().insert(message.order) {
                let service = Arc::clone(self);
                let view = view.clone();
                tokio::spawn(async move {
                    if !service.deliver(&view, &message).await {
                        sleep(RETRY_PAUSE).await;
                    }
                    service.in_flight().remove(&message.order);
                });
            }
        }
        Ok(())
    }

    /// Without the outbox, the customer's request sends the payment once. If the bank does not respond, the customer
    /// can try again, until the order is overdue.
    pub(super) async fn deliver_once(&self, number: OrderId) {
        let Ok(view) = local_view(&self.node).await else {
            return;
        };
        let is_posted =
            shop::bank(&view).is_ok_and(|bank| bank.is_none_or(|bank| bank.uses_dispatcher));
        // The order is read again, because it may be paid by now: if the shop and the bank share a log, one entry
        // orders and pays.
        let order = shop::order(&view, number).ok().flatten();
        if !is_posted && let Some(message) = order.and_then(|order| order.outbox_message(number)) {
            self.deliver(&view, &message).await;
        }
    }

    /// Sends a message to the bank and writes the result to the log. Returns false if the bank gave no result.
    async fn deliver(&self, view: &ReadView, message: &OutboxMessage) -> bool {
        let (Some(bank), Ok(Some(secret))) = (self.bank(view), shop::secret(view)) else {
            return false;
        };
        let Some(result) = bank::send(&bank, &secret, message).await else {
            return false;
        };
        let data = Command::RecordPaymentResult { order_id: message.order, result }.to_bytes();
        self.node.request(Request::Command { data, session: None }).await.is_ok()
    }

    /// Asks the bank for the token of the card in an order's body.
    pub(super) async fn card_token(
        &self,
        view: &ReadView,
        number: &Value,
    ) -> Result<Card, ApiError> {
        bank::card_token(&self.bank(view).ok_or_else(bank::bank_unavailable)?, number).await
    }

    /// The connection to the bank, if its address is known.
    fn bank(&self, view: &ReadView) -> Option<Cluster> {
        let address = api_result(shop::bank(view)).ok()??.addresses;
        let mut connection = self.bank.lock().unwrap_or_else(PoisonError::into_inner);
        if connection.as_ref().is_none_or(|(old_address, _)| *old_address != address) {
            *connection =
                Some((address.clone(), Cluster::at(str::from_utf8(&address).ok()?).ok()?));
        }
        connection.as_ref().map(|(_, cluster)| cluster.clone())
    }

    fn in_flight(&self) -> MutexGuard<'_, BTreeSet<OrderId>> {
        self.in_flight.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
