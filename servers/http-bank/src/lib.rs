//! The bank over HTTP.
//!
//! ```text
//! POST   /cards     {cardNumber, balance}    201 {card, lastFour, opened, balance}
//! POST   /tokens    {cardNumber}             200 {card, lastFour}: the token that a shop may store
//! PUT    /payments/{number}  {card, amount}  200 {number, state: paid or declined}    422 for another payment
//! DELETE /payments/{number}                  200 {number, state: cancelled, or paid if it was paid before}
//! GET    /payments, /cards   ?after=&limit=  200 a page of payments or cards
//! ```
//! The client chooses a payment's number, and sends the same one when it retries: it is the idempotency key. Card
//! numbers are checked and replaced by tokens here, so the bank's log and tables contain only tokens.

mod card;
mod listings;
mod table;

use api::Integer;
use api::bank::{NewPayment, PaymentState};
use bank::{CardToken, Command, IDEMPOTENCY_KEY_BYTES_MAX, Response};
use bytes::Bytes;
use hyper::StatusCode;
use kernel::{FatalError, Wire};
use raft::Request;

pub use table::ROUTES;

use framework::{
    BoxFuture, NodeServer, SystemService,
    access::{UserStore, user_store_of},
    api_request::ApiRequest,
    error::ApiError,
    fields, outcome, response,
};
use table::Action;

// The API's limits must match the system's limits.
const _: () = assert!(api::bank::CENTS_MAX == bank::CENTS_MAX);
const _: () = assert!(api::bank::IDEMPOTENCY_KEY_BYTES_MAX == IDEMPOTENCY_KEY_BYTES_MAX);

/// The bank's part in the server. It has no users.
#[derive(Debug)]
pub struct Bank;

impl SystemService for Bank {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async { Ok(user_store_of(None)) })
    }
}

async fn respond(
    server: &NodeServer,
    request: &ApiRequest,
    action: Action,
) -> Result<response::ApiResponse, ApiError> {
    match action {
        Action::OpenCard => card::open(server, request).await,
        Action::CreateToken => card::token(server, request).await,
        Action::Pay => pay(server, request).await,
        Action::Cancel => payment_response(
            request,
            &execute(server, &Command::Cancel { idempotency_key: payment_number(request)? })
                .await?,
        ),
        Action::ListCards => listings::cards(server, request).await,
        Action::ListPayments => listings::payments(server, request).await,
    }
}

async fn pay(server: &NodeServer, request: &ApiRequest) -> Result<response::ApiResponse, ApiError> {
    let NewPayment { card, amount: Integer(amount) } = request.parse()?;
    let card = if card.len() == 32 { u128::from_str_radix(&card, 16).ok() } else { None };
    let card = card.ok_or_else(|| fields::bad_field("card", "a token from POST /tokens"))?;
    let command =
        Command::Pay { idempotency_key: payment_number(request)?, card: CardToken(card), amount };
    payment_response(request, &execute(server, &command).await?)
}

/// The payment's number in the path.
fn payment_number(request: &ApiRequest) -> Result<Bytes, ApiError> {
    if !(1..=IDEMPOTENCY_KEY_BYTES_MAX).contains(&request.path_parameter.len()) {
        let message =
            format!("A payment's number must be 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes long.");
        return Err(ApiError::bad_request("bad_path", message));
    }
    Ok(Bytes::copy_from_slice(request.path_parameter.as_bytes()))
}

fn payment_response(
    request: &ApiRequest,
    response: &Response,
) -> Result<response::ApiResponse, ApiError> {
    match response {
        Response::Payment(verdict) => {
            let body = PaymentState {
                number: request.path_parameter.clone(),
                state: verdict.name().into(),
            };
            Ok(response::ApiResponse::ok(&body))
        }
        Response::KeyReused => Err(ApiError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "differs",
            "Not done: this number belongs to a payment with another amount or from another card. Give each payment \
             its own number.",
        )),
        other => Err(unexpected_response(other)),
    }
}

/// Executes a command through the log.
async fn execute(server: &NodeServer, command: &Command) -> Result<Response, ApiError> {
    let request = Request::Command { data: command.to_bytes(), session: None };
    let response = server.request(&request).await.map_err(outcome::write_error)?;
    Response::from_bytes(response).map_err(|error| {
        outcome::storage_error(&FatalError::Corrupt(format!(
            "cannot decode the bank's response: {error}"
        )))
    })
}

fn unexpected_response(response: &Response) -> ApiError {
    let what = format!("unexpected response: {response:?}");
    outcome::storage_error(&FatalError::StateMachine(what))
}
