//! Tests with a bank that leaves some payments undecided when it responds, or responds with the result of a different
//! payment.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    thread,
};

use harness::{Cluster, http::Client, wait_for, wait_until};
use serde_json::{Value, json};

use super::{script::number, services::Service};

/// More orders than the shop sends to the bank at once.
const UNDECIDED_ORDERS: u64 = 70;
// The amount selects the bank's behaviour: it decides at once, decides later, or returns the result of another payment.
const DECIDED: u64 = 1;
const UNDECIDED: u64 = 2;
const CONFUSED: u64 = 3;

/// Starts a bank, and returns its port.
fn start_bank() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for stream in listener.incoming() {
            thread::spawn(move || serve(BufReader::new(stream.unwrap())));
        }
    });
    port
}

/// Responds to the requests of one connection.
fn serve(mut stream: BufReader<TcpStream>) {
    loop {
        let mut head = String::new();
        let mut length = 0;
        while !head.ends_with("\r\n\r\n") {
            let start = head.len();
            if stream.read_line(&mut head).unwrap_or_default() == 0 {
                return;
            }
            let line = head[start..].to_ascii_lowercase();
            if let Some(value) = line.strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
        }
        let mut body = vec![0; length];
        stream.read_exact(&mut body).unwrap();
        let body: Value = serde_json::from_slice(&body).unwrap();
        let path = head.split(' ').nth(1).unwrap();
        let (status, response) = match path.strip_prefix("/payments/") {
            None => (200, json!({ "card": "1".repeat(32), "lastFour": "0001" })),
            Some(number) if body["amount"] == DECIDED => {
                (200, json!({ "number": number, "state": "paid" }))
            }
            Some(_) if body["amount"] == CONFUSED => {
                (200, json!({ "number": "another", "state": "paid" }))
            }
            Some(number) => (202, json!({ "number": number })),
        };
        let response = response.to_string();
        let head = format!("HTTP/1.1 {status} OK\r\ncontent-length: {}\r\n\r\n", response.len());
        let _ = stream.get_mut().write_all((head + &response).as_bytes());
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn an_order_is_paid_while_the_bank_has_not_decided_about_many_others() {
    let cluster = Cluster::start_steady("shop-outbox", 1, &["--system", "shop"]);
    let shop = Service { port: cluster.client_ports()[0], prefix: "" };
    let bank = json!({ "at": format!("127.0.0.1:{}", start_bank()), "posts": true });
    shop.request_ok("PUT", "/bank", "", &bank);
    let customer = json!({ "name": "ann", "password": "secret" });
    shop.request_ok("POST", "/customers", "", &customer);
    let token = shop.log_in("ann");
    let order = |price: u64| -> String {
        let animal = json!({ "species": "cat", "name": "Minou", "price": price });
        let animal = shop.request_ok("POST", "/animals", "", &animal);
        let path = format!("/basket/{}", animal["id"]);
        let basket = shop.request_ok("PUT", &path, &token, &Value::Null);
        let path = format!("/orders/{}", basket["number"]);
        // The order is sent from another thread, because its response waits for the bank.
        let service = shop.clone();
        let order_path = path.clone();
        let order_token = token.clone();
        thread::spawn(move || {
            let client = Client::new(service.port).with_retries();
            let body = json!({ "cardNumber": number(1) });
            service.send(client, "POST", &order_path, &order_token, &body)
        });
        wait_until("the order is placed", || {
            shop.request_ok("GET", &path, &token, &Value::Null)["state"] != "basket"
        });
        path
    };
    let confused = order(CONFUSED);
    for _ in 0..UNDECIDED_ORDERS {
        order(UNDECIDED);
    }
    let path = order(DECIDED);
    wait_until("the last order to be paid", || {
        let order = shop.request_ok("GET", &path, &token, &Value::Null);
        order["state"] == "paid"
    });
    assert_eq!(shop.request_ok("GET", &confused, &token, &Value::Null)["state"], "held");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_customer_who_waits_at_a_partitioned_node_is_sent_to_another_one() {
    let cluster = Cluster::start_with_network("shop-partition", 3, &["--system", "shop"]);
    let [first, other] =
        [0, 2].map(|node| Service { port: cluster.client_ports()[node], prefix: "" });
    let bank = json!({ "at": format!("127.0.0.1:{}", start_bank()), "posts": true });
    other.request_ok("PUT", "/bank", "", &bank);
    let token = other.join("ann");
    let animal = json!({ "species": "cat", "name": "Minou", "price": UNDECIDED });
    let animal = other.request_ok("POST", "/animals", "", &animal);
    let basket =
        other.request_ok("PUT", &format!("/basket/{}", animal["id"]), &token, &Value::Null);
    let path = format!("/orders/{}", basket["number"]);
    let body = json!({ "cardNumber": number(1) });
    // The partition may miss the four seconds for which a request waits. The order is then repeated.
    let response = wait_for("an order that is sent away while it waits", || {
        cluster.network().heal();
        first.request_ok("GET", &path, &token, &Value::Null);
        thread::scope(|scope| {
            let customer = scope.spawn(|| first.request_once("POST", &path, &token, &body));
            wait_until("the order is placed", || {
                customer.is_finished()
                    || first.request_ok("GET", &path, &token, &Value::Null)["state"] != "basket"
            });
            cluster.network().cut_off(&[0]);
            let response = customer.join().unwrap();
            response.text.contains("The order was placed").then_some(response)
        })
    });
    assert_eq!(response.error(), (504, "unknown".to_owned()));
    assert_eq!(other.request("POST", &path, &token, &body).status, 202);
}
