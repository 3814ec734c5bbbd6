//! The commands of the golden scripts, which refer to cards and animals by name.

use std::{error::Error, fmt::Write};

use bank::CardToken;
use bytes::Bytes;
use kernel::{EntryKind, Wire};
use market::{Market, MarketState, to_bank_command, to_shop_result};
use shop::{
    Animal, AnimalId, Card, Checkout, Command, ExpectedBasket, OrderId, OrderState, OutboxMessage,
    PaymentResult,
};

use crate::test_market::TestMarket;

#[derive(Debug, goldenscript::Command)]
pub(crate) enum ScriptCommand {
    /// animal NAME PRICE: adds an animal
    Animal { name: String, price: u64 },
    /// card NAME BALANCE: opens a card
    Card { name: String, balance: u64 },
    /// join CUSTOMER
    Join { customer: String },
    /// put CUSTOMER ANIMAL: adds it to the basket
    Put { customer: String, animal: String },
    /// remove CUSTOMER ANIMAL: removes it from the basket
    Remove { customer: String, animal: String },
    /// order CUSTOMER ORDER CARD [timeout=MS] [amount=CENTS] [animals=NAME,...]: amount and animals are what the
    /// customer expects
    Order {
        customer: String,
        number: u64,
        card: String,
        #[arg(key)]
        timeout: Option<u64>,
        #[arg(key)]
        amount: Option<u64>,
        #[arg(key)]
        animals: Option<String>,
    },
    /// deliver ORDER [message=N]: the bank receives the latest outbox message of this order, or its N-th one
    Deliver {
        number: u64,
        #[arg(key)]
        message: Option<usize>,
    },
    /// respond ORDER: the shop receives the bank's last response about this order
    Respond { number: u64 },
    /// wait MS
    Wait { milliseconds: u64 },
    /// state: prints all orders, cards and payments
    State,
}

pub(crate) struct Script<const IS_ATOMIC: bool> {
    market: TestMarket<IS_ATOMIC>,
    animals: Vec<String>,
    cards: Vec<String>,
    /// All outbox messages so far, including answered ones: each can be delivered again.
    messages: Vec<OutboxMessage>,
    results: Vec<(OrderId, PaymentResult)>,
}

impl<const IS_ATOMIC: bool> goldenscript::Runner for Script<IS_ATOMIC> {
    type Command = ScriptCommand;

    fn run(
        &mut self,
        command: &ScriptCommand,
        _: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        let output = self.run_command(command)?;
        for message in shop::outbox(&self.market.0.tables, OrderId(0), 100)? {
            if !self.messages.contains(&message) {
                self.messages.push(message);
            }
        }
        Ok(output)
    }
}

impl<const IS_ATOMIC: bool> Script<IS_ATOMIC> {
    pub(crate) fn new(machine: Market<IS_ATOMIC>) -> Self {
        let market = TestMarket::new(machine);
        Self {
            market,
            animals: Vec::new(),
            cards: Vec::new(),
            messages: Vec::new(),
            results: Vec::new(),
        }
    }

    fn run_command(&mut self, command: &ScriptCommand) -> Result<String, Box<dyn Error>> {
        Ok(match command {
            ScriptCommand::Animal { name, price } => {
                self.animals.push(name.clone());
                let name = text(name);
                let price = *price;
                self.run_shop_command(&Command::AddAnimal(Animal {
                    species: text("cat"),
                    name,
                    price,
                    ..Animal::default()
                }))
            }
            ScriptCommand::Card { name, balance } => {
                let card = self.card(name);
                let open = bank::Command::OpenCard { card, last_four: 0, balance: *balance };
                self.run_bank_command(&open)?;
                "a new card".to_owned()
            }
            ScriptCommand::Join { customer } => self.run_shop_command(&Command::AddCustomer {
                customer: text(customer),
                password_hash: text("hash"),
                secret: text("secret"),
            }),
            ScriptCommand::Put { customer, animal } => {
                let animal = self.animal(animal);
                self.run_shop_command(&Command::AddToBasket { customer: text(customer), animal })
            }
            ScriptCommand::Remove { customer, animal } => {
                let animal = self.animal(animal);
                self.run_shop_command(&Command::RemoveFromBasket {
                    customer: text(customer),
                    animal,
                })
            }
            ScriptCommand::Order { customer, number, card, timeout, amount, animals } => {
                let animals = animals.as_ref().map(|names| names.split(','));
                let animals = animals.map(|names| names.map(|name| self.animal(name)).collect());
                let card = Card { token: self.card(card).0, last_four: 0 };
                let customer = text(customer);
                let timeout_ms = timeout.unwrap_or(1000);
                self.run_shop_command(&Command::PlaceOrder(Checkout {
                    customer,
                    order_id: OrderId(*number),
                    card,
                    timeout_ms,
                    expected: ExpectedBasket { amount: *amount, animals },
                }))
            }
            ScriptCommand::Deliver { number, message } => {
                self.deliver(OrderId(*number), *message)?
            }
            ScriptCommand::Respond { number } => {
                let last = self.results.iter().rfind(|(of, _)| of.0 == *number);
                let (order_id, result) =
                    *last.ok_or("the bank has not responded about this order")?;
                self.run_shop_command(&Command::RecordPaymentResult { order_id, result })
            }
            ScriptCommand::Wait { milliseconds } => {
                self.market.wait_ms(*milliseconds);
                String::new()
            }
            ScriptCommand::State => self.describe_state()?,
        })
    }

    fn run_shop_command(&mut self, command: &Command) -> String {
        let response =
            self.market.apply(EntryKind::Command, &command.to_bytes()).expect("a response");
        match shop::Response::from_bytes(response).expect("a response of the shop") {
            shop::Response::Done => "done".to_owned(),
            shop::Response::Added(animal) => format!("animal {}", animal.0),
            shop::Response::Order(number, order) => self.describe_order(number, &order),
            shop::Response::Refused(refusal) => format!("refused: {refusal}"),
        }
    }

    fn run_bank_command(
        &mut self,
        command: &bank::Command,
    ) -> Result<bank::Response, Box<dyn Error>> {
        let response =
            self.market.apply(EntryKind::Command, &command.to_bytes()).expect("a response");
        Ok(bank::Response::from_bytes(response)?)
    }

    fn deliver(
        &mut self,
        number: OrderId,
        message_number: Option<usize>,
    ) -> Result<String, Box<dyn Error>> {
        let own: Vec<OutboxMessage> =
            self.messages.iter().filter(|message| message.order == number).copied().collect();
        let position = message_number.unwrap_or(own.len()).checked_sub(1);
        let message =
            position.and_then(|position| own.get(position)).ok_or("there is no such message")?;
        let what = if message.payment.is_some() { "pay" } else { "cancel" };
        match self.run_bank_command(&to_bank_command(message))? {
            bank::Response::Payment(result) => {
                self.results.push((number, to_shop_result(result)));
                Ok(format!("{what}: {}", result.name()))
            }
            other => Ok(format!("{what}: {other:?}")),
        }
    }

    fn describe_order(&self, number: OrderId, order: &shop::Order) -> String {
        let names = order.animals.iter().map(|id| {
            let position = usize::try_from(id.0 - 1).expect("an animal id is small");
            self.animals[position].as_str()
        });
        let names: Vec<&str> = names.collect();
        let what = match order.state {
            OrderState::Basket => format!("basket {}", number.0),
            state => format!("order {} is {}", number.0, state.name()),
        };
        let names = if names.is_empty() { "nothing".to_owned() } else { names.join(" ") };
        format!("{what}: {names} for {}", order.amount)
    }

    fn describe_state(&self) -> Result<String, Box<dyn Error>> {
        let view = self.market.0.tables.read_view();
        let state = MarketState {
            shop: shop::ShopState::read(&view)?,
            bank: bank::BankState::read(&view)?,
        };
        let mut text = String::new();
        for (number, order) in &state.shop.orders {
            writeln!(text, "{}", self.describe_order(*number, order))?;
        }
        for (token, card) in &state.bank.cards {
            let position = usize::try_from(token.0 - 1)?;
            writeln!(
                text,
                "card {}: {} of {}",
                self.cards[position], card.balance, card.initial_balance
            )?;
        }
        for (number, payment) in &state.bank.payments {
            let number = String::from_utf8_lossy(number);
            let number = number.trim_start_matches('0');
            writeln!(text, "payment {number}: {}, {}", payment.result.name(), payment.amount)?;
        }
        Ok(text)
    }

    fn card(&mut self, name: &str) -> CardToken {
        let existing = self.cards.iter().position(|other| other == name);
        let position = existing.unwrap_or_else(|| {
            self.cards.push(name.to_owned());
            self.cards.len() - 1
        });
        CardToken(position as u128 + 1)
    }

    /// An unknown name gets an id that no animal has.
    fn animal(&self, name: &str) -> AnimalId {
        let position = self.animals.iter().position(|other| other == name);
        AnimalId(position.map_or(99, |position| position as u64 + 1))
    }
}

fn text(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}
