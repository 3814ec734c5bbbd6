//! A proxy for the shop's requests to the bank, which can lose responses or cut the connection.

use std::{sync::Arc, time::Duration};

use tokio::time::sleep;

use super::{ForwardedRequest, ShopDemo, lossy_mailboxes::LossyMailboxes, page::ServiceResponse};

/// The delay after which a lost response closes the connection. The shop's timeout is shorter.
const LOST_RESPONSE_DELAY: Duration = Duration::from_secs(4);

/// Forwards a request of the shop to the bank. Returns `None` if there is no response.
pub(super) async fn respond(
    demo: Arc<ShopDemo>,
    request: ForwardedRequest,
    mailboxes: Option<LossyMailboxes>,
) -> Option<ServiceResponse> {
    if demo.fault_injector.is_cut() {
        return None;
    }
    let is_payment = request.path.starts_with("/payments/");
    if let Some(mailboxes) = mailboxes
        && is_payment
    {
        mailboxes.send_to_bank(request);
        return Some(ServiceResponse::of(202, "{}"));
    }
    let response = demo.bank.send(&request).await?;
    if is_payment && !demo.response_gets_through().await {
        sleep(LOST_RESPONSE_DELAY).await;
        return None;
    }
    Some(ServiceResponse::from(response))
}
