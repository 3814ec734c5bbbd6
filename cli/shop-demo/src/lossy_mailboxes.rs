//! [`LossyMailboxes`]: shop and bank as actors, each with a mailbox. Messages between them are lost, duplicated,
//! delayed and reordered.
//!
//! ```text
//!   shop ─ payment ─▶ ~~~ ─▶ the bank's mailbox ─▶ bank ─ result ─▶ ~~~ ─▶ the shop's mailbox ─▶ shop
//! ```

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::sleep,
};

use super::{ForwardedRequest, Mode, ShopDemo};

/// How many messages out of ten are lost, and how many are duplicated.
const LOST_OF_TEN: u64 = 2;
const DUPLICATED_OF_TEN: u64 = 2;
/// The longest delay of a message, in milliseconds.
const DELAY_MS_MAX: u64 = 400;

/// Sends messages to the bank's mailbox.
#[derive(Clone, Debug)]
pub(super) struct LossyMailboxes {
    bank: UnboundedSender<ForwardedRequest>,
}

impl LossyMailboxes {
    /// Starts both actors, if the shop and the bank communicate by mailboxes.
    pub(super) fn open(demo: &Arc<ShopDemo>) -> Option<Self> {
        if demo.mode != Mode::Actors {
            return None;
        }
        let (bank, bank_messages) = unbounded_channel();
        let (shop, shop_messages) = unbounded_channel();
        tokio::spawn(run_bank(Arc::clone(demo), bank_messages, shop));
        tokio::spawn(run_shop(Arc::clone(demo), shop_messages));
        Some(Self { bank })
    }

    /// Sends a message of the shop to the bank.
    pub(super) fn send_to_bank(&self, message: ForwardedRequest) {
        send(message, &self.bank);
    }
}

/// Runs the bank's actor: it handles one message at a time, and responds with another message.
async fn run_bank(
    demo: Arc<ShopDemo>,
    mut mailbox: UnboundedReceiver<ForwardedRequest>,
    shop: UnboundedSender<ForwardedRequest>,
) {
    while let Some(message) = mailbox.recv().await {
        let response = demo.bank.send(&message).await.filter(|response| response.status == 200);
        let result = response.and_then(|response| String::from_utf8(response.body).ok());
        if let Some(result) = result
            && !demo.fault_injector.is_cut()
            && demo.response_gets_through().await
        {
            send(ForwardedRequest::new("POST", "/verdicts", result), &shop);
        }
    }
}

async fn run_shop(demo: Arc<ShopDemo>, mut mailbox: UnboundedReceiver<ForwardedRequest>) {
    while let Some(message) = mailbox.recv().await {
        // If this fails, the shop sends its message to the bank again.
        let _ = demo.shop.send(&message).await;
    }
}

/// Sends a message with a random delay. It may be lost or duplicated.
fn send(message: ForwardedRequest, mailbox: &UnboundedSender<ForwardedRequest>) {
    let copies = match host_io::random_u64() % 10 {
        number if number < LOST_OF_TEN => 0,
        number if number < LOST_OF_TEN + DUPLICATED_OF_TEN => 2,
        _ => 1,
    };
    for _ in 0..copies {
        let message = message.clone();
        let mailbox = mailbox.clone();
        let delay = Duration::from_millis(host_io::random_u64() % DELAY_MS_MAX);
        tokio::spawn(async move {
            sleep(delay).await;
            let _ = mailbox.send(message);
        });
    }
}
