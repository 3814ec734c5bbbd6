//! Checkouts while the leaders of shop and bank are killed in turn. At the end the orders are compared with the
//! payments.

use std::{
    collections::BTreeSet,
    slice,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use harness::{holds_for, wait_for, wait_until};
use history_checker::accounting::{OrderStatus, check_accounts};
use serde_json::{Value, json};

use super::{
    script::number,
    services::{Service, ShopAndBank, end_of},
};
use crate::support::{
    load::SetOnDrop,
    report::{is_long, report},
};

const CUSTOMERS: u64 = 8;

/// A customer who orders until the shop closes, at least once, and returns the result of each order.
fn shop(
    node: &Service,
    index: u64,
    done: &AtomicU64,
    is_closed: &AtomicBool,
) -> Vec<(u64, OrderStatus)> {
    let token = node.join(&format!("customer {index}"));
    let card = json!({ "cardNumber": number(index % 3 + 1) });
    let mut results = Vec::new();
    while !is_closed.load(Ordering::Relaxed) || results.is_empty() {
        let free = node.request_ok("GET", "/animals?limit=20", "", &Value::Null);
        let free = free["animals"].as_array().unwrap();
        // All customers want the same animals, so most of them are sold by the time of the order.
        for animal in free.iter().skip(usize::try_from(index % 4).unwrap()).take(2) {
            node.request("PUT", &format!("/basket/{}", animal["id"]), &token, &Value::Null);
        }
        let basket = node.request_ok("GET", "/basket", &token, &Value::Null);
        let path = format!("/orders/{}", basket["number"]);
        let response = wait_for("an answer of the bank", || {
            Some(node.request("POST", &path, &token, &card))
                .filter(|response| response.status != 202)
        });
        let body = response.json();
        if response.status == 200 {
            done.fetch_add(1, Ordering::Relaxed);
            results
                .push((body["number"].as_u64().unwrap(), end_of(body["state"].as_str().unwrap())));
            continue;
        }
        assert_eq!(response.status, 409, "{response:?}");
        if let Some(sold) = body["animal"].as_u64() {
            node.request("DELETE", &format!("/basket/{sold}"), &token, &Value::Null);
        }
    }
    results
}

/// Adds animals to the shop until all customers have left, and returns their ids.
fn stock(node: &Service, is_empty: &AtomicBool) -> Vec<u64> {
    let mut animals = Vec::new();
    while !is_empty.load(Ordering::Relaxed) {
        let free = node.request_ok("GET", "/animals?limit=30", "", &Value::Null);
        for index in free["animals"].as_array().unwrap().len()..30 {
            let body =
                json!({ "species": "cat", "name": format!("cat {index}"), "price": 100 + index });
            let animal = node.request_ok("POST", "/animals", "", &body);
            animals.push(animal["id"].as_u64().unwrap());
        }
        // Sleep: it sets the pace of the load.
        thread::sleep(Duration::from_millis(20));
    }
    animals
}

/// Waits until `count` more checkouts are done.
pub(super) fn wait_for_checkouts(done: &AtomicU64, count: u64) {
    let start = done.load(Ordering::Relaxed);
    for goal in start + 1..=start + count {
        wait_until("there is another checkout", || done.load(Ordering::Relaxed) >= goal);
    }
}

/// Runs customers at these nodes of the shop while `disturb`, which gets the count of checkouts, changes the services.
/// Checks the books, and returns a description of their size.
pub(super) fn during_checkouts(
    services: &ShopAndBank,
    nodes: &[Service],
    disturb: impl FnOnce(&AtomicU64),
) -> String {
    // The first card has too little money for any animal.
    let cards = [(1, 50), (2, 10_000_000), (3, 10_000_000)];
    for (index, balance) in cards {
        let body = json!({ "cardNumber": number(index), "balance": balance });
        services.bank.request_ok("POST", "/cards", "", &body);
    }
    let done = &AtomicU64::new(0);
    let is_closed = &AtomicBool::new(false);
    let is_empty = &AtomicBool::new(false);
    let (results, mut stocked) = thread::scope(|scope| {
        let closing = SetOnDrop(is_closed);
        let end_of_stocking = SetOnDrop(is_empty);
        let customers: Vec<_> = (0..CUSTOMERS)
            .zip(nodes.iter().cycle())
            .map(|(index, node)| scope.spawn(move || shop(node, index, done, is_closed)))
            .collect();
        let supplier = scope.spawn(move || stock(&services.shop, is_empty));
        disturb(done);
        drop(closing);
        let results: Vec<_> =
            customers.into_iter().flat_map(|customer| customer.join().unwrap()).collect();
        drop(end_of_stocking);
        (results, supplier.join().unwrap())
    });
    let books = services.books();
    assert_eq!(check_accounts(&books, &results, true), None);

    // The accounts also agree if shop and bank have lost the same records, so each acknowledged one is looked up.
    // `archipel shop` opens a card of its own, with another balance.
    let balances = books.cards.iter().map(|card| card.initial_balance);
    let own_cards = balances.filter(|opened| cards.iter().any(|(_, balance)| balance == opened));
    assert_eq!(own_cards.count(), cards.len(), "no card is lost");
    for (number, _) in &results {
        assert!(books.orders.iter().any(|order| order.number == *number), "order {number} is lost");
        let payments = books.payments.iter().filter(|payment| payment.order == *number);
        assert_eq!(payments.count(), 1, "order {number} has one payment");
    }
    let free = services.shop.request_ok("GET", "/animals?limit=1000", "", &Value::Null);
    let free = free["animals"].as_array().unwrap();
    let sales = books.orders.iter().filter(|order| order.status == OrderStatus::Paid);
    let sold: BTreeSet<u64> = sales.flat_map(|order| order.animals.iter().copied()).collect();
    assert!(stocked.is_sorted_by(|earlier, later| earlier < later), "no id is given twice");
    stocked.retain(|id| !sold.contains(id) && !free.iter().any(|animal| animal["id"] == *id));
    assert!(stocked.is_empty(), "these animals are neither sold nor for sale: {stocked:?}");

    let paid = results.iter().filter(|(_, end)| *end == OrderStatus::Paid).count();
    assert!(paid > 0 && paid < results.len(), "some are paid and some declined");
    format!("{} checkouts, {paid} paid", results.len())
}

/// Kills a leader `kills` times, evenly spaced over the `expected` checkouts.
fn check_out(test: &str, expected: u64, kills: u64) {
    let services = ShopAndBank::start(test, "raft");
    let started_at = Instant::now();
    let between_kills = expected.div_ceil(kills + 1);
    let checkouts = during_checkouts(&services, slice::from_ref(&services.shop), |done| {
        for button in
            ["kill-shop-leader", "kill-bank-leader"].iter().cycle().take(kills.try_into().unwrap())
        {
            wait_for_checkouts(done, between_kills);
            services.press_button(button);
        }
        wait_for_checkouts(done, between_kills);
    });
    report(&format!(
        "shop and bank: {checkouts} in {:.0} s, while {kills} leaders were killed: the books agree",
        started_at.elapsed().as_secs_f32(),
    ));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn nobody_is_charged_twice_while_nodes_are_killed() {
    check_out("kills", 30, 2);
}

#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_a_thousand_checkouts_while_nodes_are_killed() {
    check_out("thousand", 1000, 6);
}

/// The bank becomes unreachable after a customer has ordered and before the response. Nothing is lost meanwhile, other
/// orders are refused, and afterwards the order is paid as usual.
#[test]
fn an_order_during_a_bank_outage_is_paid_once() {
    let services = ShopAndBank::start("away", "raft");
    let away_s = if is_long() { 60 } else { 1 };
    services.bank.request_ok(
        "POST",
        "/cards",
        "",
        &json!({ "cardNumber": number(1), "balance": 99_999 }),
    );
    let card = json!({ "cardNumber": number(1) });
    let [ann, bob] = ["ann", "bob"].map(|name| {
        let token = services.join(name);
        let free = services.shop.request_ok("GET", "/animals?limit=2", "", &Value::Null);
        let animal = &free["animals"][usize::from(name == "bob")]["id"];
        let basket =
            services.shop.request_ok("PUT", &format!("/basket/{animal}"), &token, &Value::Null);
        (token, format!("/orders/{}", basket["number"]))
    });
    services.press_button("cut-line");
    let reserved_order = services.shop.request_ok("POST", &ann.1, &ann.0, &card);
    assert_eq!(reserved_order["state"], "held", "{reserved_order}");
    holds_for(Duration::from_secs(away_s), "the order is held while the bank is away", || {
        services.shop.request_ok("GET", &ann.1, &ann.0, &Value::Null)["state"] == "held"
    });
    let refused = services.shop.request_once("POST", &bob.1, &bob.0, &card);
    assert_eq!((refused.status, &refused.json()["code"]), (503, &json!("bank_away")));
    assert_eq!(services.shop.request_ok("GET", &ann.1, &ann.0, &Value::Null)["state"], "held");
    services.press_button("cut");
    for (token, order) in [&ann, &bob] {
        wait_until("a paid order", || {
            let response = services.shop.request("POST", order, token, &card);
            response.json()["state"] == "paid"
        });
    }
    assert_eq!(check_accounts(&services.books(), &[], true), None);
}
