//! The script language. A script refers to animals, cards and customers by name, and each script gets fresh ones.

use std::{collections::BTreeMap, error::Error, thread};

use harness::wait_for;
use history_checker::accounting::{self, OrderStatus};
use serde_json::{Value, json};

use super::services::ShopAndBank;

/// The first digits of all card numbers in these tests.
pub(super) const CARD_PREFIX: &str = "49927";

#[derive(Debug, goldenscript::Command)]
pub(crate) enum Line {
    /// animal NAME PRICE
    Animal { name: String, price: u64 },
    /// card NAME BALANCE
    Card { name: String, balance: u64 },
    /// put CUSTOMER ANIMAL: a new customer is registered first
    Put { customer: String, animal: String },
    /// remove CUSTOMER ANIMAL
    Remove { customer: String, animal: String },
    /// look CUSTOMER: shows the basket, which the next order expects unchanged
    Look { customer: String },
    /// order CUSTOMER CARD [devices=N] [again=true]: orders the basket from N devices at once, or repeats the last
    /// order
    Order {
        customer: String,
        card: String,
        #[arg(key)]
        devices: Option<usize>,
        #[arg(key, optional)]
        again: bool,
    },
    /// ask SERVICE METHOD PATH BODY: shows the response to an invalid request
    Ask { service: String, method: String, path: String, body: String },
    /// balance CARD
    Balance { card: String },
}

pub(super) struct Script {
    pub(super) services: ShopAndBank,
    /// The number of scripts so far.
    run: usize,
    animals: BTreeMap<String, u64>,
    cards: BTreeMap<String, String>,
    tokens: BTreeMap<String, String>,
    last: BTreeMap<String, u64>,
    /// Each customer's basket as last read.
    baskets: BTreeMap<String, Value>,
    numbers: Vec<String>,
}

impl goldenscript::Runner for Script {
    type Command = Line;

    fn run(&mut self, line: &Line, _: &goldenscript::Context) -> Result<String, Box<dyn Error>> {
        Ok(match line {
            Line::Animal { name, price } => {
                let body = json!({ "species": "cat", "name": name, "price": price });
                let added = self.services.shop.request_ok("POST", "/animals", "", &body);
                self.animals.insert(name.clone(), added["id"].as_u64().ok_or("a number")?);
                format!("{} for {}", added["name"].as_str().ok_or("a name")?, added["price"])
            }
            Line::Card { name, balance } => {
                let number = number(self.numbers.len() as u64 + 1);
                let body = json!({ "cardNumber": number, "balance": balance });
                let card = self.services.bank.request_ok("POST", "/cards", "", &body);
                self.cards.insert(name.clone(), number.clone());
                self.numbers.push(number);
                format!("{} of {}", card["balance"], card["opened"])
            }
            Line::Put { customer, animal } => self.change("PUT", customer, animal),
            Line::Remove { customer, animal } => self.change("DELETE", customer, animal),
            Line::Look { customer } => {
                let token = self.token(customer);
                let basket = self.services.shop.request_ok("GET", "/basket", &token, &Value::Null);
                let basket_text = format_response(200, &basket);
                self.baskets.insert(customer.clone(), basket);
                basket_text
            }
            Line::Order { customer, card, devices, again } => {
                self.order(customer, card, devices.unwrap_or(1), *again)
            }
            Line::Ask { service, method, path, body } => {
                let index =
                    if service == "bank" { &self.services.bank } else { &self.services.shop };
                let response = index.request(method, path, "", &serde_json::from_str(body)?);
                format!(
                    "{} {}",
                    response.status,
                    response.json()["code"].as_str().unwrap_or("done")
                )
            }
            Line::Balance { card } => self.balance(card),
        })
    }

    /// Orders and payments must match after every script.
    fn end_script(&mut self) -> Result<(), Box<dyn Error>> {
        accounting::check_accounts(&self.services.books(), &[], true)
            .map_or(Ok(()), |breach| Err(breach.into()))
    }
}

impl Script {
    pub(super) fn new(services: ShopAndBank) -> Self {
        Self {
            services,
            run: 0,
            animals: BTreeMap::new(),
            cards: BTreeMap::new(),
            tokens: BTreeMap::new(),
            last: BTreeMap::new(),
            baskets: BTreeMap::new(),
            numbers: Vec::new(),
        }
    }

    /// Starts a script with new names.
    pub(super) fn begin(&mut self) {
        self.run += 1;
        self.tokens.clear();
        self.last.clear();
        self.baskets.clear();
    }

    /// The numbers of all cards.
    pub(super) fn numbers(&self) -> &[String] {
        &self.numbers
    }

    fn token(&mut self, customer: &str) -> String {
        let name = format!("{customer} {}", self.run);
        let services = &self.services;
        self.tokens.entry(customer.to_owned()).or_insert_with(|| services.join(&name)).clone()
    }

    fn change(&mut self, method: &str, customer: &str, animal: &str) -> String {
        let token = self.token(customer);
        let path = format!("/basket/{}", self.animals.get(animal).copied().unwrap_or(u64::MAX));
        let response = self.services.shop.request(method, &path, &token, &Value::Null);
        format_response(response.status, &response.json())
    }

    /// Places an order, and waits until the bank has answered.
    fn order(&mut self, customer: &str, card: &str, devices: usize, again: bool) -> String {
        let token = self.token(customer);
        let basket = self.services.shop.request_ok("GET", "/basket", &token, &Value::Null);
        let number = if again { self.last[customer] } else { basket["number"].as_u64().unwrap() };
        self.last.insert(customer.to_owned(), number);
        let mut body = json!({ "cardNumber": self.cards.get(card).map_or(card, String::as_str) });
        if let Some(basket) = self.baskets.get(customer) {
            let animals = basket["animals"].as_array().unwrap();
            body["amount"] = basket["amount"].clone();
            body["animals"] = animals.iter().map(|animal| animal["id"].clone()).collect();
        }
        let services = &self.services;
        let name = format!("{customer} {}", self.run);
        let press = || {
            // Each device has its own token.
            let token = services.log_in(&name);
            let path = format!("/orders/{number}");
            wait_for("an answer of the bank", || {
                let response = services.shop.request("POST", &path, &token, &body);
                (response.status != 202).then(|| format_response(response.status, &response.json()))
            })
        };
        let mut responses: Vec<String> = thread::scope(|scope| {
            let pressed: Vec<_> = (0..devices).map(|_| scope.spawn(press)).collect();
            pressed.into_iter().map(|device| device.join().unwrap()).collect()
        });
        responses.dedup();
        responses.join("\n")
    }

    fn balance(&self, card: &str) -> String {
        let body = json!({ "cardNumber": self.cards[card] });
        let token = self.services.bank.request_ok("POST", "/tokens", "", &body);
        let token = u128::from_str_radix(token["card"].as_str().unwrap(), 16).unwrap();
        let books = self.services.books();
        let known = books.cards.iter().find(|card| card.id == token).unwrap();
        let paid = books
            .payments
            .iter()
            .filter(|payment| payment.card == token && payment.is_paid)
            .count();
        assert!(books.orders.iter().all(|order| order.status != OrderStatus::Open));
        format!("{} of {}, payments: {paid}", known.balance, known.initial_balance)
    }
}

fn format_response(status: u16, output: &Value) -> String {
    let Some(animals) = output["animals"].as_array() else {
        return format!("{status} {}", output["code"].as_str().unwrap_or_default());
    };
    let names: Vec<&str> = animals.iter().filter_map(|animal| animal["name"].as_str()).collect();
    format!(
        "{}: {} for {}",
        output["state"].as_str().unwrap_or_default(),
        names.join(" "),
        output["amount"]
    )
}

/// Returns a card number that no other test uses. Its last digit is the check digit.
pub(super) fn number(index: u64) -> String {
    let digits = format!("{CARD_PREFIX}{index:010}");
    let counted = digits.bytes().rev().enumerate().map(|(index, digit)| {
        let digit = u32::from(digit - b'0');
        if index % 2 == 0 { digit * 2 / 10 + digit * 2 % 10 } else { digit }
    });
    let sum: u32 = counted.sum();
    format!("{digits}{}", (10 - sum % 10) % 10)
}
