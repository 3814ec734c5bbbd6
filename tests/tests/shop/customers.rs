//! What customers and the shopkeeper can see, and orders whose customer does not return.

use std::collections::BTreeSet;

use harness::{wait_for, wait_until};
use history_checker::accounting::check_accounts;
use serde_json::{Value, json};

use super::{
    script::number,
    services::{Service, ShopAndBank},
};

/// The shop's own first node, relative to the port of the page.
const SHOP_PORT_OFFSET: u16 = 11;

/// Puts one of the animals into the basket of a customer, and returns the path of the order.
fn fill_basket(services: &ShopAndBank, token: &str) -> String {
    let free = services.shop.request_ok("GET", "/animals?limit=1", "", &Value::Null);
    let path = format!("/basket/{}", free["animals"][0]["id"]);
    let basket = services.shop.request_ok("PUT", &path, token, &Value::Null);
    format!("/orders/{}", basket["number"])
}

/// Opens a card with enough money for all animals, and returns the body of an order.
fn open_card(services: &ShopAndBank) -> Value {
    let card = json!({ "cardNumber": number(1), "balance": 10_000_000 });
    services.bank.request_ok("POST", "/cards", "", &card);
    json!({ "cardNumber": number(1) })
}

/// Places an order, and retries it until the bank has answered.
fn pay(services: &ShopAndBank, path: &str, token: &str, order: &Value) -> Value {
    wait_for("an answer of the bank", || {
        Some(services.shop.request_ok("POST", path, token, order))
            .filter(|order| order["state"] != "held")
    })
}

#[test]
fn an_order_is_paid_even_if_its_customer_never_retries() {
    let services = ShopAndBank::start("left", "calls");
    let mut order = open_card(&services);
    order["patienceMs"] = json!(5000);
    let token = services.join("ann");
    let path = fill_basket(&services, &token);
    services.press_button("lose-answer");
    let held = services.shop.request_once("POST", &path, &token, &order);
    assert_eq!((held.status, &held.json()["state"]), (202, &json!("held")));
    wait_until("the order to end", || {
        let orders = services.shop.request_ok("GET", "/orders", "", &Value::Null);
        orders["orders"][0]["state"] == "paid"
    });
    assert_eq!(check_accounts(&services.books(), &[], true), None);
}

#[test]
fn customers_see_their_own_orders_and_root_sees_all() {
    let mut services = ShopAndBank::start("own", "calls");
    let order = open_card(&services);
    let mut own_orders = Vec::new();
    for (name, count) in [("ann", 1), ("annabel", 2), ("ann", 1)] {
        let token = services.join(name);
        for _ in 0..count {
            // Between any two orders lies the basket of a customer who never orders.
            services.join(&format!("guest {}", own_orders.len()));
            let path = fill_basket(&services, &token);
            let paid = pay(&services, &path, &token, &order);
            own_orders.push((name, paid["number"].as_u64().unwrap()));
        }
    }
    // A basket gets its number long before it is ordered.
    own_orders.sort_unstable_by_key(|(_, number)| *number);
    let expected = |customer: Option<&str>| -> Vec<u64> {
        let own =
            own_orders.iter().filter(|(name, _)| customer.is_none_or(|wanted| wanted == *name));
        own.map(|(_, number)| *number).collect()
    };
    let list = |services: &ShopAndBank, query: &str, token: &str| -> Vec<u64> {
        let mut found = Vec::new();
        let mut after = 0;
        // Each page has one order until there are no more.
        loop {
            let path = format!("/orders?limit=1&after={after}{query}");
            let page = services.shop.request_ok("GET", &path, token, &Value::Null);
            let Some(order) = page["orders"].as_array().unwrap().first() else {
                return found;
            };
            after = order["number"].as_u64().unwrap();
            found.push(after);
        }
    };
    let tokens = ["ann", "annabel"].map(|name| services.log_in(name));
    assert_eq!(list(&services, "", ""), expected(None));
    assert_eq!(list(&services, "&customer=ann", &tokens[0]), expected(Some("ann")));

    let taken = json!({ "name": "root", "password": "secret" });
    let refused = services.shop.request("POST", "/customers", "", &taken);
    assert_eq!((refused.status, &refused.json()["code"]), (409, &json!("reserved")));
    let shop = Service { port: services.shop.port + SHOP_PORT_OFFSET, prefix: "" };
    shop.request_ok("POST", "/customers", "", &taken);
    for (name, token) in ["ann", "annabel"].into_iter().zip(&tokens) {
        assert_eq!(list(&services, "", token), expected(Some(name)));
    }
    let others = shop.request("GET", "/orders?customer=annabel", &tokens[0], &Value::Null);
    assert_eq!(others.status, 403);
    let own = shop.request_ok("GET", "/orders", &tokens[0], &Value::Null);
    assert!(own["orders"][0]["payment"].is_null(), "with it, ann could say that she has paid");
    let root = services.log_in("root");
    assert_eq!(list(&services, "", &root), expected(None));
    let all = shop.request_ok("GET", "/orders", &root, &Value::Null);
    let payments = services.bank.request_ok("GET", "/payments", "", &Value::Null);
    let numbers = |list: &Value, name: &str| -> BTreeSet<String> {
        list.as_array()
            .unwrap()
            .iter()
            .map(|item| item[name].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(numbers(&all["orders"], "payment"), numbers(&payments["payments"], "number"));

    services.restart("calls");
    wait_until("the shop warns", || {
        services.output().contains("This shop has a customer named root")
    });
    let path = fill_basket(&services, &tokens[0]);
    assert_eq!(pay(&services, &path, &tokens[0], &order)["state"], "paid");
}
