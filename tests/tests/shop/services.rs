//! [`ShopAndBank`]: a running shop and bank, and requests from their customers.

use std::{fs, path::Path};

use harness::{
    Folder, Process, free_shop_ports,
    http::{Client, Outcome, Response},
    wait_for,
};
use history_checker::accounting::{AccountRecords, Card, Order, OrderStatus, Payment};
use serde_json::{Value, json};

use super::script::CARD_PREFIX;

/// The address of a service.
#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) port: u16,
    /// The prefix of its paths.
    pub(super) prefix: &'static str,
}

/// A shop and a bank.
#[derive(Debug)]
pub(super) struct ShopAndBank {
    pub(super) shop: Service,
    pub(super) bank: Service,
    /// The port of the page of `archipel shop`, if that is running.
    pub(super) page: Option<u16>,
    pub(super) processes: Vec<Process>,
    pub(super) folder: Folder,
}

impl Service {
    /// Retries a request until its outcome is known. Use it only for requests that are safe to retry.
    pub(super) fn request(&self, method: &str, path: &str, token: &str, body: &Value) -> Response {
        let path = format!("{}{path}", self.prefix);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let authorization = format!("Bearer {token}");
        let headers = [("Authorization", authorization.as_str())];
        let headers = if token.is_empty() { &headers[..0] } else { &headers[..] };
        wait_for(&format!("a known outcome of {method} {path}"), || {
            let result = Client::new(self.port).request(method, &path, headers, body.as_bytes());
            result.ok().filter(|response| response.status < 500)
        })
    }

    /// Sends a request once and returns any response.
    pub(super) fn request_once(
        &self,
        method: &str,
        path: &str,
        token: &str,
        body: &Value,
    ) -> Response {
        self.send(Client::new(self.port), method, path, token, body).unwrap()
    }

    /// Sends a request once.
    pub(super) fn send(
        &self,
        mut client: Client,
        method: &str,
        path: &str,
        token: &str,
        body: &Value,
    ) -> Outcome {
        let headers = [("Authorization", format!("Bearer {token}"))];
        let headers = headers.each_ref().map(|(name, value)| (*name, value.as_str()));
        let path = format!("{}{path}", self.prefix);
        client.request(method, &path, &headers, body.to_string().as_bytes())
    }

    /// Like [`Service::request`], but the request must succeed.
    pub(super) fn request_ok(&self, method: &str, path: &str, token: &str, body: &Value) -> Value {
        let response = self.request(method, path, token, body);
        assert!(response.status < 300, "{method} {path}: {response:?}");
        response.json()
    }

    /// Registers a customer and returns a token.
    pub(super) fn join(&self, name: &str) -> String {
        let body = json!({ "name": name, "password": "secret" });
        let joined = self.request("POST", "/customers", "", &body);
        assert!(matches!(joined.status, 201 | 409), "{joined:?}");
        self.log_in(name)
    }

    /// Logs a customer in, and returns the token.
    pub(super) fn log_in(&self, name: &str) -> String {
        let mut client = Client::new(self.port);
        let basic = format!("Basic {}", base64(format!("{name}:secret").as_bytes()));
        let path = format!("{}/token", self.prefix);
        wait_for("a token", || {
            let response = client.request("POST", &path, &[("Authorization", &basic)], b"").ok()?;
            (response.status == 201).then(|| response.json()["token"].as_str().unwrap().to_owned())
        })
    }
}

impl ShopAndBank {
    /// Starts `archipel shop` for a test.
    pub(super) fn start(test: &str, by: &str) -> Self {
        let port = free_shop_ports();
        let service = |prefix| Service { port, prefix };
        let mut services = Self {
            shop: service("/shop"),
            bank: service("/bank"),
            page: Some(port),
            processes: Vec::new(),
            folder: Folder::new(&format!("shop-{test}")),
        };
        services.open(by);
        services
    }

    /// Runs `archipel shop`, and waits until the shop is open.
    fn open(&mut self, by: &str) {
        let port = self.page.expect("it has a page").to_string();
        let mut command = harness::archipel();
        command.args(["shop", "--by", by, "--port", &port, "--dir"]).arg(self.folder.join("data"));
        let password_file = self.folder.join("root-password");
        fs::write(&password_file, "secret").unwrap();
        let process = Process::watch(command.arg("--root-password-file").arg(password_file));
        process.wait_for_line("The shop is open");
        self.processes.push(process);
    }

    /// Stops `archipel shop` and starts it again.
    pub(super) fn restart(&mut self, by: &str) {
        self.processes.pop().expect("it runs").stop();
        self.open(by);
    }

    /// All that the services have printed.
    pub(super) fn output(&self) -> String {
        self.processes.iter().map(Process::output).collect()
    }

    /// Presses a button on the page.
    pub(super) fn press_button(&self, name: &str) {
        let page = Service { port: self.page.unwrap(), prefix: "" };
        page.request_ok("POST", &format!("/deeds/{name}"), "", &Value::Null);
    }

    /// Registers a customer and returns a token.
    pub(super) fn join(&self, name: &str) -> String {
        self.shop.join(name)
    }

    /// Returns another token for the same customer, as on another device.
    pub(super) fn log_in(&self, name: &str) -> String {
        self.shop.log_in(name)
    }

    /// All cards, payments and orders at present.
    pub(super) fn books(&self) -> AccountRecords {
        let pages = |index: &Service, what: &str, key: &str| {
            let mut rows = Vec::new();
            let mut after = String::new();
            loop {
                let page = index.request_ok("GET", &format!("/{what}{after}"), "", &Value::Null);
                let found = page[what].as_array().unwrap().clone();
                let Some(last) = found.last() else {
                    return rows;
                };
                let last = last[key].as_str().map_or_else(|| last[key].to_string(), str::to_owned);
                after = format!("?after={last}");
                rows.extend(found);
            }
        };
        let number = |value: &Value| value.as_u64().unwrap();
        let token = |value: &Value| u128::from_str_radix(value.as_str().unwrap(), 16).unwrap();
        let card = |card: &Value| Card {
            id: token(&card["card"]),
            initial_balance: number(&card["opened"]),
            balance: number(&card["balance"]),
        };
        let payment = |payment: &Value| Payment {
            order: payment["number"].as_str().unwrap().split('-').next().unwrap().parse().unwrap(),
            card: token(&payment["card"]),
            amount: number(&payment["amount"]),
            is_paid: payment["state"] == "paid",
        };
        let order = |order: &Value| Order {
            number: number(&order["number"]),
            animals: order["animals"].as_array().unwrap().iter().map(number).collect(),
            amount: number(&order["amount"]),
            status: end_of(order["state"].as_str().unwrap()),
        };
        // The orders are read first, because the bank records each payment before the shop does.
        let orders = pages(&self.shop, "orders", "number").iter().map(order).collect();
        let payments = pages(&self.bank, "payments", "number").iter().map(payment).collect();
        AccountRecords {
            cards: pages(&self.bank, "cards", "card").iter().map(card).collect(),
            payments,
            orders,
        }
    }

    /// Card numbers must not appear in logs, tables, messages and metrics. This searches everything that the services
    /// have written.
    pub(super) fn expect_no_numbers(&self, numbers: &[String]) {
        for index in [&self.shop, &self.bank] {
            let metrics = Client::new(index.port).get(&format!("{}/metrics", index.prefix));
            let text = metrics.map(|response| response.text).unwrap_or_default();
            expect_none(text.as_bytes(), numbers, "metrics");
        }
        expect_none(self.output().as_bytes(), numbers, "the output");
        let mut searched = 0;
        search(&self.folder, numbers, &mut searched);
        assert!(
            self.page.is_none() || searched > 1 << 20,
            "{searched} bytes is not all they wrote"
        );
    }
}

fn search(folder: &Path, numbers: &[String], searched: &mut usize) {
    for file in fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()) {
        if file.is_dir() {
            search(&file, numbers, searched);
        } else if let Ok(bytes) = fs::read(&file) {
            *searched += bytes.len();
            expect_none(&bytes, numbers, &file.display().to_string());
        }
    }
}

fn expect_none(bytes: &[u8], numbers: &[String], index: &str) {
    // Logs are preallocated, so most of their bytes are zeros.
    const PIECE: usize = 4096;
    for (place_in_file, piece) in bytes.chunks(PIECE).enumerate() {
        if piece == &[0; PIECE][..piece.len()] {
            continue;
        }
        // A number may cross the border between two pieces.
        let begin = place_in_file * PIECE;
        let piece = &bytes[begin..bytes.len().min(begin + PIECE + 15)];
        let mut found =
            piece.windows(16).filter(|window| window.starts_with(CARD_PREFIX.as_bytes()));
        let is_number = |found: &[u8]| numbers.iter().any(|number| number.as_bytes() == found);
        assert!(!found.any(is_number), "a card's number stands in {index}");
    }
}

/// The result of an order, from its JSON state.
pub(super) fn end_of(state: &str) -> OrderStatus {
    match state {
        "paid" => OrderStatus::Paid,
        "declined" | "cancelled" => OrderStatus::Unpaid,
        _ => OrderStatus::Open,
    }
}

fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::new();
    for chunk in bytes.chunks(3) {
        let three = [chunk[0], *chunk.get(1).unwrap_or(&0), *chunk.get(2).unwrap_or(&0)];
        let all = u32::from_be_bytes([0, three[0], three[1], three[2]]);
        for index in 0..4 {
            let digit = DIGITS[(all >> (18 - 6 * index) & 63) as usize];
            text.push(if index <= chunk.len() { char::from(digit) } else { '=' });
        }
    }
    text
}
