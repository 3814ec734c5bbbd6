//! The shop's messages to the bank, and the bank's results.

use api::bank::{NewPayment, PaymentState, TokenRequest, TokenizedCard};
use api::node::Empty;
use api::shop::{BankAddress, NewOrder, Verdict};
use api::{Input, Integer, to_json};
use bytes::Bytes;
use client::{Cluster, Reply, Request};
use serde_json::Value;
use shop::{BankEndpoint, Card, Command, OrderId, OutboxMessage, PaymentResult};

use super::{api_result, execute, service::BANK_TIMEOUT};
use crate::ShopServer;
use framework::{
    access::{is_proof, prove},
    api_request::ApiRequest,
    error::ApiError,
    fields, outcome,
    response::ApiResponse,
};

/// The kind of the proof (message authentication code) in a payment number. A proof of one kind is not valid for
/// another.
const PAYMENT_PROOF: &str = "payment";

/// `PUT /bank`.
pub(super) async fn set(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let body: BankAddress = request.parse()?;
    if Cluster::at(&body.at.0).is_err() {
        return Err(fields::bad_field(
            "at",
            "one or more addresses, host:port, with commas between them",
        ));
    }
    let endpoint =
        BankEndpoint { addresses: body.at.0.clone().into(), uses_dispatcher: body.posts };
    execute(server, &Command::SetBank(endpoint), None).await?;
    Ok(ApiResponse::ok(&body))
}

/// `DELETE /bank`. An order and the bank's address are always read from the same view, so no order that is placed after
/// this request reaches the bank. Backups of the shop and of the bank that are taken afterwards therefore agree.
pub(super) async fn remove(server: &ShopServer) -> Result<ApiResponse, ApiError> {
    let no_bank = BankEndpoint { addresses: Bytes::new(), uses_dispatcher: false };
    execute(server, &Command::SetBank(no_bank), None).await?;
    Ok(ApiResponse::ok(&Empty {}))
}

/// `POST /verdicts`: a callback with which the bank reports a payment's result after its initial response. The
/// payment's number authenticates the sender: it contains a code that only this shop can compute (see
/// `payment_number`). The sender must therefore have received the payment message, or have permission to read the
/// bank's payments.
pub(super) async fn payment_result(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let body: Verdict = request.parse()?;
    let result = parse_result(&body.state)
        .ok_or_else(|| fields::bad_field("state", "\"paid\", \"declined\" or \"cancelled\""))?;
    let view = server.read().await.map_err(outcome::read_error)?;
    let secret = api_result(shop::secret(&view))?.unwrap_or_default();
    let order_id = verify_payment_number(&secret, &body.number.0)
        .ok_or_else(|| fields::bad_field("number", "a payment number from this shop"))?;
    execute(server, &Command::RecordPaymentResult { order_id, result }, None).await?;
    Ok(ApiResponse::ok(&body))
}

/// Parses the body of an order. It contains a card number, so the error quotes nothing of it.
pub(super) fn order_body(request: &ApiRequest) -> Result<NewOrder, ApiError> {
    let mut object =
    request.object().map_err(|_| {
        let message = "The body must be a JSON object with the field \"cardNumber\", and optionally \"amount\", \
                       \"animals\" and \"patienceMs\".";
        ApiError::bad_request("bad_field", message)
    })?;
    // Accept a missing card number: only the bank validates it, and a retried order needs none.
    if object.get("cardNumber").is_none_or(Value::is_null) {
        object.insert("cardNumber".to_owned(), "".into());
    }
    Input::from_object(object).map_err(fields::invalid)
}

/// Asks the bank for the token of a card. The shop does not store the card number.
pub(super) async fn card_token(bank: &Cluster, number: &Value) -> Result<Card, ApiError> {
    let body =
        to_json(&TokenRequest { card_number: number.as_str().unwrap_or_default().to_owned() });
    let reply = request_any_node(bank, &Request::post("/tokens", &body))
        .await
        .ok_or_else(bank_unavailable)?;
    let TokenizedCard { card, last_four } = api::read(&reply.body);
    match (reply.status, u128::from_str_radix(&card, 16), last_four.parse()) {
        (200, Ok(token), Ok(last_four)) => Ok(Card { token, last_four }),
        (400, ..) => {
            let message = "Nothing was ordered: the bank says that this is not a card number. Check its digits.";
            Err(ApiError::bad_request("bad_card", message))
        }
        _ => Err(bank_unavailable()),
    }
}

pub(super) fn bank_unavailable() -> ApiError {
    let message = "The bank does not respond. Nothing was ordered or charged, and your basket is unchanged. Try again \
                   in a moment.";
    ApiError::unavailable("bank_away", message)
}

/// Sends a message to the bank, and returns the result of the payment if the bank knows it.
pub(super) async fn send(
    bank: &Cluster,
    secret: &[u8],
    message: &OutboxMessage,
) -> Option<PaymentResult> {
    let number = payment_number(secret, message.order);
    let path = format!("/payments/{number}");
    let body = message.payment.map_or_else(String::new, |(amount, card)| {
        to_json(&NewPayment { card: format!("{:032x}", card.token), amount: Integer(amount) })
    });
    let method = if message.payment.is_some() { "PUT" } else { "DELETE" };
    let reply = request_any_node(bank, &Request { method, path: &path, body: &body }).await?;
    if reply.status >= 300 {
        // The bank would respond the same to every retry, so an operator must look at it.
        tracing::error!(
            "The bank refuses order {}, with status {}.",
            message.order.0,
            reply.status
        );
    }
    let payment: PaymentState = api::read(&reply.body);
    if !payment.number.is_empty() && payment.number != number {
        tracing::error!(
            "The bank's response to the payment of order {} is about another payment, so it is ignored.",
            message.order.0
        );
        return None;
    }
    // Status 202 means that the bank will report the result later.
    if reply.status == 200 { parse_result(&payment.state) } else { None }
}

/// Sends a request to each of the bank's nodes until one responds.
async fn request_any_node(bank: &Cluster, request: &Request<'_>) -> Option<Reply> {
    for address in bank.addresses() {
        let reply = bank.send_idempotent_to(address, request, BANK_TIMEOUT).await;
        if let Some(reply) = reply.ok().filter(|reply| reply.status < 500) {
            return Some(reply);
        }
    }
    None
}

fn parse_result(state: &str) -> Option<PaymentResult> {
    match state {
        "paid" => Some(PaymentResult::Paid),
        "declined" => Some(PaymentResult::Declined),
        "cancelled" => Some(PaymentResult::Cancelled),
        _ => None,
    }
}

/// A payment's number, its idempotency key at the bank: the order id and a proof that only this shop can make.
pub(super) fn payment_number(secret: &[u8], order: OrderId) -> String {
    let order = format!("{:010}", order.0);
    format!("{order}-{}", prove(secret, PAYMENT_PROOF, order.as_bytes()))
}

fn verify_payment_number(secret: &Bytes, payment: &str) -> Option<OrderId> {
    let (order, proof) = payment.split_once('-')?;
    is_proof(proof, secret, PAYMENT_PROOF, order.as_bytes())
        .then(|| order.parse().ok().map(OrderId))?
}

#[cfg(test)]
mod tests {
    use super::{Bytes, OrderId, payment_number, verify_payment_number};

    #[test]
    fn only_the_shop_that_made_a_payment_number_accepts_it() {
        let secret = Bytes::from("a secret");
        let number = payment_number(&secret, OrderId(17));
        assert!(number.starts_with("0000000017-"), "{number}");
        assert_eq!(verify_payment_number(&secret, &number), Some(OrderId(17)));
        assert_eq!(verify_payment_number(&Bytes::from("another"), &number), None);
        assert_eq!(verify_payment_number(&secret, &number.replace("17-", "18-")), None);
        assert_eq!(verify_payment_number(&secret, "17"), None);
    }
}
