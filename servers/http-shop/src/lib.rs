//! The shop over HTTP, and how it sends payments to the bank.
//!
//! ```text
//! POST   /animals   {species, name, price}     201 the animal
//! GET    /animals   ?after=&limit=             200 {animals}: those that are for sale
//! POST   /customers {name, password}           201 the customer's basket; then POST /token logs in
//! GET    /basket                               200 {number, state, animals, amount, ...}
//! PUT    /basket/{animal}, DELETE              200 the basket
//! POST   /orders/{number}  {cardNumber, amount?, animals?}
//!                                              200 the order with its result     202 the bank has not responded yet
//!                                              409 if the basket is not what the customer expects
//! GET    /orders/{number}                      200 the order
//! GET    /orders    ?customer=&after=&limit=   200 {orders}: all orders, or those of a customer
//! PUT    /bank      {at, posts}                200 the bank's address, and how messages reach it
//! POST   /verdicts  {number, state}            200 the result of a payment, from the bank
//! ```
//! A basket's number becomes the order's number, and makes `POST /orders` idempotent: a retried request returns the
//! same order.

mod bank;
mod json;
mod orders;
mod service;
mod stock;
mod table;
mod waiting_customers;

use std::sync::Arc;

use bytes::Bytes;
use hyper::StatusCode;
use kernel::{FatalError, ReadView, Session, Wire};
use raft::Request;
use shop::{Command, OrderId, Refusal, Response};

pub use service::OutboxDispatcher;
pub use table::ROUTES;

use framework::{
    BoxFuture, SystemService,
    access::{self, AuthStatus, AuthenticatedUser, UserStore},
    api_request::ApiRequest,
    consistency::local_view,
    error::ApiError,
    outcome, response,
};
use table::Action;

// The API's limits must match the system's limits.
const _: () = {
    assert!(api::shop::TEXT_BYTES_MAX == shop::TEXT_BYTES_MAX);
    assert!(api::shop::PRICE_MAX == shop::PRICE_MAX);
    assert!(api::shop::AMOUNT_MAX == shop::PRICE_MAX * shop::BASKET_MAX as u64);
};

/// The administrator's name. Until this customer exists, everybody may do everything.
const ROOT: &str = "root";

/// The shop's part in the server.
#[derive(Debug)]
pub struct Shop {
    /// Sends payments to the bank.
    pub service: Arc<OutboxDispatcher>,
    /// Returns the payment number of an order, for a bank that shares the shop's log. `None` if the shop sends its
    /// payments to a separate bank, with a number that the shop signs.
    pub number_in_shared_log: Option<fn(OrderId) -> String>,
}

impl Shop {
    /// The number that the payment of an order has at the bank.
    fn payment_number(&self, secret: &[u8], order: OrderId) -> String {
        self.number_in_shared_log
            .map_or_else(|| bank::payment_number(secret, order), |number| number(order))
    }
}

/// The server of a node of the shop.
pub type ShopServer = framework::SystemServer<Shop>;

impl SystemService for Shop {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async move {
            let view = local_view(&self.service.node).await.map_err(outcome::read_error)?;
            Ok(Box::new(Customers(view)) as Box<dyn UserStore>)
        })
    }

    fn create_root(&self, password_hash: Bytes) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move {
            let customer = Bytes::from(ROOT);
            let secret = access::random_key();
            let data = Command::AddCustomer { customer, password_hash, secret }.to_bytes();
            // Ignore the state machine's response: it refuses the command only if another node has already created the
            // customer.
            let response =
                self.service.node.request(Request::Command { data, session: None }).await;
            response.map(drop).map_err(outcome::write_error)
        })
    }
}

/// The customers in a read view.
struct Customers(ReadView);

impl Customers {
    fn find(&self, name: &str) -> Result<Option<shop::Customer>, ApiError> {
        api_result(shop::customer(&self.0, name.as_bytes()))
    }
}

impl UserStore for Customers {
    fn auth_status(&self) -> Result<AuthStatus, ApiError> {
        let secret = api_result(shop::secret(&self.0))?;
        let with_key = |key: Bytes| AuthStatus {
            is_enabled: true,
            revision: 1,
            key_of_version_0_1: key.clone(),
            key,
        };
        Ok(secret.map(with_key).unwrap_or_default())
    }

    fn password_hash(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        Ok(self.find(user)?.map(|customer| customer.password_hash))
    }

    fn record(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        self.password_hash(user)
    }

    fn has_root_access(&self, caller: Option<&AuthenticatedUser>) -> Result<bool, ApiError> {
        Ok(caller.is_some_and(|caller| caller.user == ROOT) || self.find(ROOT)?.is_none())
    }
}

async fn respond(
    server: &ShopServer,
    request: &ApiRequest,
    action: Action,
) -> Result<response::ApiResponse, ApiError> {
    match action {
        Action::AddAnimal => stock::add(server, request).await,
        Action::ListAnimals => stock::list_animals(server, request).await,
        Action::AddCustomer => stock::join(server, request).await,
        Action::Basket => orders::basket(server, request).await,
        Action::AddToBasket => orders::change(server, request, true).await,
        Action::RemoveFromBasket => orders::change(server, request, false).await,
        Action::Order => orders::order(server, request).await,
        Action::ShowOrder => orders::show(server, request).await,
        Action::ListOrders => orders::list(server, request).await,
        Action::SetBank => bank::set(server, request).await,
        Action::RemoveBank => bank::remove(server).await,
        Action::ReportPayment => bank::payment_result(server, request).await,
    }
}

/// The name of the customer who sends the request.
async fn customer(server: &ShopServer, request: &ApiRequest) -> Result<Bytes, ApiError> {
    let caller =
        access::authenticate(server, request).await?.ok_or_else(access::unauthenticated)?;
    Ok(Bytes::from(caller.user))
}

/// Executes a command through the log.
async fn execute(
    server: &ShopServer,
    command: &Command,
    session: Option<Session>,
) -> Result<Response, ApiError> {
    let request = Request::Command { data: command.to_bytes(), session };
    let response = server.request(&request).await.map_err(outcome::write_error)?;
    let response = Response::from_bytes(response).map_err(|error| {
        outcome::storage_error(&FatalError::Corrupt(format!(
            "cannot decode the shop's response: {error}"
        )))
    })?;
    match response {
        Response::Refused(refusal) => Err(refusal_error(refusal)),
        response => Ok(response),
    }
}

fn refusal_error(refusal: Refusal) -> ApiError {
    let new = |status, code, advice: &str| {
        ApiError::new(status, code, format!("Not done: {refusal}. {advice}"))
    };
    let conflict = StatusCode::CONFLICT;
    match refusal {
        Refusal::AnimalUnavailable(animal) => {
            new(conflict, "gone", "Remove it from the basket. Nothing was ordered or charged.")
                .with(|body| body.animal = Some(animal.0))
        }
        Refusal::NoSuchOrder => {
            new(StatusCode::NOT_FOUND, "not_found", "GET /basket returns the order number to use.")
        }
        Refusal::EmptyBasket => new(conflict, "empty", "Put an animal into the basket first."),
        Refusal::FullBasket => new(conflict, "full", "Order the animals in the basket first."),
        Refusal::NameTaken => {
            new(conflict, "taken", "Log in if it is your name, or choose another one.")
        }
        Refusal::BasketChanged(amount) => {
            new(conflict, "changed", "Check the basket, and order it if that is what you want.")
                .with(|body| body.amount = Some(amount))
        }
        Refusal::ResultConflict => {
            new(conflict, "said_otherwise", "The result that was reported first remains valid.")
        }
    }
}

/// Turns a fatal error of the tables into a response.
fn api_result<T>(result: Result<T, FatalError>) -> Result<T, ApiError> {
    result.map_err(|fault| outcome::storage_error(&fault))
}

/// The error for a response that does not belong to the command. Either the session's serial was used before, for
/// another command, or this is a bug.
fn unexpected_response(response: &Response) -> ApiError {
    match response {
        Response::Added(_) | Response::Order(..) => outcome::key_reused_error(),
        _ => outcome::storage_error(&FatalError::StateMachine(format!(
            "unexpected response: {response:?}"
        ))),
    }
}
