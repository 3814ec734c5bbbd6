//! The shop and its bank: an order is paid once, although the shop's leader is killed during the checkout, and is still
//! there after a power cut.

use std::time::Duration;

use harness::http::{exchange, text_of};
use serde_json::{Value, json};

use super::{
    cluster::{Cluster, ensure, wait_for, wait_until},
    exercises::Exercise,
};

/// The published port of the page, which forwards requests to the shop and the bank.
const PAGE: u16 = 3600;
/// Longer than an order waits for the bank.
const TIMEOUT: Duration = Duration::from_secs(15);

pub(super) const CHECKOUT: Exercise = Exercise {
    name: "a shop and its bank",
    shows: "the shop's leader was killed during a checkout, and the order was paid once",
    play: check_out,
};

fn check_out(cluster: &Cluster<'_>) -> Result<(), String> {
    let animals = wait_for("the shop has animals", || {
        let listed = ask("GET", "/shop/animals", "", &Value::Null);
        Ok(listed.and_then(|body| body["animals"][5].is_object().then_some(body)))
    })?;
    let customer = json!({ "name": "ann", "password": "secret" });
    let login = wait_for("ann has a token", || {
        // If the customer exists already, this changes nothing.
        let _ = ask("POST", "/shop/customers", "", &customer);
        // The base64 text of `ann:secret`.
        Ok(ask("POST", "/shop/token", "Basic YW5uOnNlY3JldA==", &Value::Null))
    })?;
    let token = format!("Bearer {}", login["token"].as_str().unwrap_or_default());
    let path = format!("/shop/basket/{}", animals["animals"][0]["id"]);
    let basket = wait_for("the basket is full", || Ok(ask("PUT", &path, &token, &Value::Null)))?;
    ask("POST", "/deeds/kill-shop", "", &Value::Null).ok_or("the fault is not accepted")?;
    let order = format!("/shop/orders/{}", basket["number"]);
    let card = json!({ "cardNumber": "4242 4242 4242 4242" });
    let is_paid = |order: Option<Value>| order.is_some_and(|order| order["state"] == "paid");
    let pay = || Ok(is_paid(ask("POST", &order, &token, &card)));
    wait_until("the order is paid", pay)?;
    cluster.docker("kill", 1)?;
    cluster.docker("start", 1)?;
    cluster.wait_until_all_are_ready()?;
    wait_until("the order is still paid", || {
        Ok(is_paid(ask("GET", &order, &token, &Value::Null)))
    })?;
    let payments =
        wait_for("the bank responds", || Ok(ask("GET", "/bank/payments", "", &Value::Null)))?;
    let payments = payments["payments"].as_array().map_or(0, Vec::len);
    ensure(payments == 1, || format!("the bank has {payments} payments"))
}

/// Sends a request through the page. Returns the body of a successful response.
fn ask(method: &str, path: &str, authorization: &str, body: &Value) -> Option<Value> {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let authorization = match authorization {
        "" => String::new(),
        text => format!("authorization: {text}\r\n"),
    };
    let request =
        text_of(method, path, &format!("host: localhost:{PAGE}\r\n{authorization}"), &body);
    let response = exchange(("127.0.0.1", PAGE), request.as_bytes(), TIMEOUT)?;
    (response.status / 100 == 2 && !response.body.is_null()).then_some(response.body)
}
