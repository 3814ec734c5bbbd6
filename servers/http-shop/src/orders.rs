//! Baskets and orders.

use std::time::Duration;

use api::Text;
use api::shop::{NewOrder, Orders};
use bytes::Bytes;
use hyper::StatusCode;
use kernel::ReadView;
use shop::{
    AnimalId, BASKET_MAX, Checkout, Command, EXPECTED_BASKET_SINCE, ExpectedBasket, Order, OrderId,
    OrderState, Refusal, Response,
};
use tokio::time::{Instant, timeout_at};

use super::{api_result, bank, customer, execute, json, stock::page, unexpected_response};
use crate::ShopServer;
use framework::{
    access, api_request::ApiRequest, consistency, consistency::local_view, cut_off::DismissedError,
    error::ApiError, fields, outcome, response,
};

/// How long a request waits for the bank.
pub(super) const WAIT: Duration = Duration::from_secs(4);

/// How long the bank may take by default before the payment is cancelled.
const BANK_TIMEOUT_MS: u64 = 300_000;

/// `GET /basket`.
pub(super) async fn basket(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let name = customer(server, request).await?;
    let view = server.read().await.map_err(outcome::read_error)?;
    let customer = api_result(shop::customer(&view, &name))?;
    let number = customer.map_or(OrderId(0), |customer| customer.basket);
    order_response(server, number, &own_order(&view, &name, number)?).await
}

/// `PUT` and `DELETE /basket/{animal}`.
pub(super) async fn change(
    server: &ShopServer,
    request: &ApiRequest,
    is_added: bool,
) -> Result<response::ApiResponse, ApiError> {
    let customer = customer(server, request).await?;
    let animal = AnimalId(path_number(request)?);
    let command = if is_added {
        Command::AddToBasket { customer, animal }
    } else {
        Command::RemoveFromBasket { customer, animal }
    };
    match execute(server, &command, None).await? {
        Response::Order(number, basket) => order_response(server, number, &basket).await,
        response => Err(unexpected_response(&response)),
    }
}

/// `GET /orders/{number}`.
pub(super) async fn show(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let name = customer(server, request).await?;
    let number = OrderId(path_number(request)?);
    let view = server.read().await.map_err(outcome::read_error)?;
    order_response(server, number, &own_order(&view, &name, number)?).await
}

/// `POST /orders/{number}`. A retried request returns the same order, even from another device.
pub(super) async fn order(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let started_at = Instant::now();
    let name = customer(server, request).await?;
    let order_id = OrderId(path_number(request)?);
    let view = server.read().await.map_err(outcome::read_error)?;
    let body = bank::order_body(request)?;
    let order = own_order(&view, &name, order_id)?;
    let expected = expected_basket(&body)?;
    if !expected.matches(&order) {
        return Err(super::refusal_error(Refusal::BasketChanged(order.amount)));
    }
    if order.state == OrderState::Basket {
        let bank_timeout_ms = body.patience_ms.map_or(BANK_TIMEOUT_MS, u64::from);
        let card = server.system.service.card_token(&view, &body.card_number).await?;
        // Another device may still change the basket, so the order command compares the basket again. Until all members
        // support that, only the comparison above is made.
        let is_compared = server.written_format() >= EXPECTED_BASKET_SINCE;
        let expected = if is_compared { expected } else { ExpectedBasket::default() };
        let checkout = Checkout {
            customer: name.clone(),
            order_id,
            card,
            timeout_ms: bank_timeout_ms,
            expected,
        };
        execute(server, &Command::PlaceOrder(checkout), None).await?;
    }
    server.system.service.deliver_once(order_id).await;
    let order = wait_for_end(server, order_id, started_at + WAIT).await?;
    order_response(server, order_id, &order).await
}

/// The amount and the animals that the customer has seen in the basket.
fn expected_basket(body: &NewOrder) -> Result<ExpectedBasket, ApiError> {
    if body.animals.as_ref().is_some_and(|animals| animals.len() > BASKET_MAX) {
        return Err(fields::bad_field("animals", "a list of the ids of the animals in the basket"));
    }
    let animals = body.animals.as_ref().map(|ids| ids.iter().copied().map(AnimalId).collect());
    Ok(ExpectedBasket { amount: body.amount.map(u64::from), animals })
}

/// Waits until the payment has a result or the time is over, and returns the order.
async fn wait_for_end(
    server: &ShopServer,
    number: OrderId,
    until: Instant,
) -> Result<Order, ApiError> {
    let mut watch = server.system.service.customers.watch(number);
    loop {
        let view = local_view(&server.node).await.map_err(outcome::read_error)?;
        let order = api_result(shop::order(&view, number))?.unwrap_or_default();
        if !order.state.is_open() {
            return Ok(order);
        }
        tokio::select! {
            result = timeout_at(until, watch.changed()) => if result.is_err() {
                server.confirm_timeout().await.map_err(unknown_result)?;
                return Ok(order);
            },
            error = server.wait_for_dismissal() => return Err(unknown_result(error)),
        }
    }
}

/// The status is not 503, which would say that the order was not placed.
fn unknown_result(_: DismissedError) -> ApiError {
    let message = "The order was placed, but this node has lost contact with the cluster or has fallen behind, and \
                   cannot tell its result. Repeat the request at another node.";
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, "unknown", message)
}

/// `GET /orders`: all orders, or those of one customer. Customers can list only their own.
pub(super) async fn list(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let caller = access::authenticate(server, request).await?;
    let is_shopkeeper = access::has_root_access(server, caller.as_ref()).await?;
    let own_name = caller.map(|caller| caller.user);
    let customer = match (request.query.get("customer"), own_name) {
        (wanted, _) if is_shopkeeper => wanted.map(str::to_owned),
        (_, None) => return Err(access::unauthenticated()),
        (Some(wanted), Some(own_name)) if wanted != own_name => {
            return Err(ApiError::forbidden(
                "Customers can list only their own orders. Only root can list all orders.",
            ));
        }
        (_, own_name) => own_name,
    };
    let view = consistency::read_view(server, request).await?;
    let (after, limit) = page(request)?;
    let orders = api_result(match &customer {
        Some(name) => shop::orders_of(&view, name.as_bytes(), OrderId(after), limit),
        None => shop::orders(&view, OrderId(after), limit),
    })?;
    let secret = api_result(shop::secret(&view))?.unwrap_or_default();
    let to_json = |(number, order): &(OrderId, Order)| {
        let mut json = json::order_summary(*number, order);
        // Anyone who knows the payment number can report a result for the payment, so customers do not get it.
        if is_shopkeeper {
            json.payment = Some(Text(server.system.payment_number(&secret, *number)));
        }
        json
    };
    let orders = orders.iter().map(to_json).collect();
    Ok(response::ApiResponse::ok(&Orders { orders }))
}

/// Reads an order of this customer. Orders of others count as missing.
fn own_order(view: &ReadView, customer: &Bytes, number: OrderId) -> Result<Order, ApiError> {
    let order = api_result(shop::order(view, number))?.filter(|order| order.customer == *customer);
    order.ok_or_else(|| super::refusal_error(Refusal::NoSuchOrder))
}

/// The response is 202 while the payment has no result.
async fn order_response(
    server: &ShopServer,
    number: OrderId,
    order: &Order,
) -> Result<response::ApiResponse, ApiError> {
    let status = if order.state.is_open() { StatusCode::ACCEPTED } else { StatusCode::OK };
    Ok(response::ApiResponse::json(status, &json::order(server, number, order).await?))
}

/// The number in the path.
fn path_number(request: &ApiRequest) -> Result<u64, ApiError> {
    request.path_parameter.parse().map_err(|_| {
        let message =
            format!("{:?} is not a valid animal number or order number.", request.path_parameter);
        ApiError::bad_request("bad_path", message)
    })
}
