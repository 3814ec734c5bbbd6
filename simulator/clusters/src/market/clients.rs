//! [`ShopClients`]: the workload of the shop and the bank. Clients are customers, perhaps on several devices, and also
//! deliver the outbox messages.

use bank::CardToken;
use engine::{
    CallCategory, CallResult, ClientSettings, FinalPhase, HistoryVerdict, Invoker, Settings, Tally,
    Violation, Workload,
};
use history_checker::{HistoryError, accounting::OrderStatus};
use kernel::{Bytes, ClusterTime, NodeId, Rng};
use shop::{
    Animal, AnimalId, Card, Checkout, Command, ExpectedBasket, OrderId, OrderState, OutboxMessage,
    PaymentResult,
};

use super::{
    history::{MarketHistory, Response, books_of, order_end},
    print,
};

/// The number of customers. If there are more clients, a customer has several devices.
const CUSTOMERS: usize = 3;

/// The initial balance of each card.
const CARDS: [u64; 3] = [500, 20_000, 1_000_000];

/// How many messages and results are remembered. Any of them may be delivered again, however old.
const MESSAGES_REMEMBERED_MAX: usize = 40;

/// An operation of a client.
#[derive(Clone, Debug)]
pub enum Call {
    /// A command for the shop.
    Shop(Command),
    /// A command for the bank, about an order.
    Bank(OrderId, bank::Command),
    /// Reads the complete state of the shop and the bank.
    ReadBooks,
}

/// A call that must succeed before a run can end.
#[derive(Clone, Debug)]
pub enum MarketFinalCall {
    /// Make this call.
    Make(Call),
    /// Deliver outbox messages until all are answered.
    SettleOutbox,
}

/// The workload of the shop and the bank.
#[derive(Debug)]
pub struct ShopClients {
    payment_timeouts_ms: Vec<u64>,
    /// For each customer who has an account, the id of the latest basket.
    baskets: [Option<OrderId>; CUSTOMERS],
    opened_cards: usize,
    last_animal: u64,
    outbox_messages: Vec<OutboxMessage>,
    payment_results: Vec<(OrderId, PaymentResult)>,
    history: MarketHistory,
}

impl ShopClients {
    pub(super) fn new(_: &Settings, payment_timeouts_ms: Vec<u64>) -> Self {
        Self {
            payment_timeouts_ms,
            baskets: [None; CUSTOMERS],
            opened_cards: 0,
            last_animal: 0,
            outbox_messages: Vec::new(),
            payment_results: Vec::new(),
            history: MarketHistory::default(),
        }
    }

    fn draw_new_animal(rng: &mut Rng) -> Call {
        let name = Bytes::from_static(b"Minou");
        let price = rng.between(1, 400);
        Call::Shop(Command::AddAnimal(Animal {
            species: name.clone(),
            name,
            price,
            ..Animal::default()
        }))
    }

    /// Draws the next call of a customer.
    fn draw_customer_call(&self, customer: usize, rng: &mut Rng) -> Call {
        let name = Bytes::from(format!("customer {customer}"));
        let Some(latest) = self.baskets[customer] else {
            let password_hash = Bytes::from_static(b"hash");
            let secret = Bytes::from_static(b"secret");
            return Call::Shop(Command::AddCustomer { customer: name, password_hash, secret });
        };
        let animal = AnimalId(rng.between(1, self.last_animal.max(1)));
        match rng.below(8) {
            0..=3 => Call::Shop(Command::AddToBasket { customer: name, animal }),
            4 => Call::Shop(Command::RemoveFromBasket { customer: name, animal }),
            _ => {
                // Sometimes the order button of an earlier basket is pressed again.
                let baskets_back = if rng.ratio(1, 4) { rng.below(4) } else { 0 };
                let order_id = OrderId(latest.0.saturating_sub(baskets_back));
                let card = Card { token: rng.below(CARDS.len() as u64 + 1).into(), last_four: 0 };
                let payment_timeout_ms =
                    *rng.pick(&self.payment_timeouts_ms).expect("some timeouts");
                Call::Shop(Command::PlaceOrder(Checkout {
                    customer: name,
                    order_id,
                    card,
                    timeout_ms: payment_timeout_ms,
                    expected: ExpectedBasket::default(),
                }))
            }
        }
    }

    fn send_to_bank(message: &OutboxMessage) -> Call {
        Call::Bank(message.order, market::to_bank_command(message))
    }

    const fn send_to_shop((order_id, result): (OrderId, PaymentResult)) -> Call {
        Call::Shop(Command::RecordPaymentResult { order_id, result })
    }

    /// Updates what the clients know after a response.
    fn apply_response(&mut self, client: usize, call: &Call, response: &Response) {
        match response {
            Response::Books(books) => {
                self.outbox_messages.extend(books.shop.outbox());
                // Responses may arrive in another order than the reads.
                let books_read = books_of(books);
                if progress(&books_read) >= progress(&self.history.books) {
                    self.history.books = books_read;
                }
            }
            Response::Shop(shop::Response::Added(animal)) => {
                self.last_animal = self.last_animal.max(animal.0);
            }
            Response::Shop(shop::Response::Order(number, order)) => {
                self.outbox_messages.extend(order.outbox_message(*number));
                if order.state == OrderState::Basket {
                    self.baskets[client % CUSTOMERS] = Some(*number);
                }
                if order_end(order.state) != OrderStatus::Open {
                    self.history.reported_ends.push((number.0, order_end(order.state)));
                }
            }
            Response::Shop(shop::Response::Refused(shop::Refusal::NameTaken)) => {
                // Another device has created the account. Any id works until the basket has been read.
                self.baskets[client % CUSTOMERS] = Some(OrderId(1));
            }
            Response::Shop(shop::Response::Refused(shop::Refusal::ResultConflict)) => {
                self.history.contradiction =
                    Some(format!("the bank has sent two different results: {call:?}"));
            }
            Response::Bank(bank::Response::Card(_)) => self.opened_cards += 1,
            Response::Bank(bank::Response::Payment(result)) => {
                let Call::Bank(number, _) = call else {
                    return;
                };
                self.payment_results.push((*number, market::to_shop_result(*result)));
            }
            Response::Bank(bank::Response::KeyReused) => {
                self.history.contradiction =
                    Some(format!("two payments have the same number: {call:?}"));
            }
            _ => {}
        }
        let too_many = self.outbox_messages.len().saturating_sub(MESSAGES_REMEMBERED_MAX);
        self.outbox_messages.drain(..too_many);
        let too_many = self.payment_results.len().saturating_sub(MESSAGES_REMEMBERED_MAX);
        self.payment_results.drain(..too_many);
    }
}

/// A measure of how far the orders have progressed. It never decreases.
fn progress(books: &history_checker::accounting::AccountRecords) -> usize {
    let result = books.orders.iter().filter(|order| order.status != OrderStatus::Open).count();
    books.payments.len() + books.orders.len() + result
}

impl Workload for ShopClients {
    type Call = Call;
    type Response = Response;
    type FinalCall = MarketFinalCall;
    type History = MarketHistory;

    fn draw_call(&mut self, client: usize, settings: &ClientSettings, rng: &mut Rng) -> Call {
        if self.opened_cards < CARDS.len() {
            let balance = CARDS[self.opened_cards];
            let card = CardToken(self.opened_cards as u128);
            return Call::Bank(OrderId(0), bank::Command::OpenCard { card, last_four: 0, balance });
        }
        if rng.ratio(settings.reads_percent, 300) {
            return Call::ReadBooks;
        }
        match rng.below(10) {
            0 => Self::draw_new_animal(rng),
            1..=2 => rng.pick(&self.outbox_messages).map_or(Call::ReadBooks, Self::send_to_bank),
            3..=4 => {
                rng.pick(&self.payment_results).copied().map_or(Call::ReadBooks, Self::send_to_shop)
            }
            _ => self.draw_customer_call(client % CUSTOMERS, rng),
        }
    }

    fn final_calls(&self, members: &[NodeId], phase: FinalPhase) -> Vec<(NodeId, MarketFinalCall)> {
        match phase {
            FinalPhase::Service => {
                let add = || MarketFinalCall::Make(Self::draw_new_animal(&mut Rng::new(7)));
                members
                    .iter()
                    .flat_map(|node| {
                        [(*node, MarketFinalCall::Make(Call::ReadBooks)), (*node, add())]
                    })
                    .collect()
            }
            FinalPhase::Drain => members
                .first()
                .map(|node| (*node, MarketFinalCall::SettleOutbox))
                .into_iter()
                .collect(),
        }
    }

    fn call_for_final(&mut self, _: usize, final_call: &MarketFinalCall, _: &mut Rng) -> Call {
        match final_call {
            MarketFinalCall::Make(call) => call.clone(),
            MarketFinalCall::SettleOutbox => Call::ReadBooks,
        }
    }

    fn follow_up(&self, final_call: &MarketFinalCall, response: &Response) -> Vec<MarketFinalCall> {
        match (final_call, response) {
            (MarketFinalCall::SettleOutbox, Response::Books(books)) => {
                let payments = books
                    .shop
                    .outbox()
                    .map(|message| MarketFinalCall::Make(Self::send_to_bank(&message)));
                let payments: Vec<MarketFinalCall> = payments.collect();
                let settle_again = (!payments.is_empty()).then_some(MarketFinalCall::SettleOutbox);
                settle_again.into_iter().chain(payments).collect()
            }
            (
                MarketFinalCall::Make(Call::Bank(number, _)),
                Response::Bank(bank::Response::Payment(result)),
            ) => {
                vec![MarketFinalCall::Make(Self::send_to_shop((
                    *number,
                    market::to_shop_result(*result),
                )))]
            }
            _ => Vec::new(),
        }
    }

    fn is_read(call: &Call) -> bool {
        matches!(call, Call::ReadBooks)
    }

    fn category_of(call: &Call, response: &Response) -> CallCategory {
        match response {
            Response::Shop(shop::Response::Refused(_)) => CallCategory::Mismatch,
            _ if Self::is_read(call) => CallCategory::Read,
            _ => CallCategory::Written,
        }
    }

    fn record_invocation(&mut self, invoker: Invoker, call: &Call) -> Result<(), HistoryError> {
        self.history.events.push(format!(
            "{} sends {}",
            invoker.process.0,
            self.describe_call(call)
        ));
        Ok(())
    }

    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &Call,
        result: CallResult<Response>,
    ) -> Result<(), HistoryError> {
        let text = match &result {
            CallResult::Answered(response) => response.to_string(),
            other => format!("{other:?}"),
        };
        self.history.events.push(format!("{} gets {text}", invoker.process.0));
        if let CallResult::Answered(response) = &result {
            self.apply_response(invoker.client, call, response);
        }
        Ok(())
    }

    fn history(&self) -> &MarketHistory {
        &self.history
    }

    fn event_count(&self) -> u64 {
        self.history.events()
    }

    fn check_history(&self, _: &[ClusterTime], is_drained: bool) -> HistoryVerdict {
        let MarketHistory { reported_ends, books, contradiction, .. } = &self.history;
        let violation = contradiction.clone().or_else(|| {
            history_checker::accounting::check_accounts(books, reported_ends, is_drained)
        });
        violation.map_or(HistoryVerdict::Valid, |description| HistoryVerdict::Violated {
            violation: Violation::Other(description),
            at_ns: None,
        })
    }

    fn tally(&self) -> Tally {
        let orders = &self.history.books.orders;
        let count =
            |end: OrderStatus| orders.iter().filter(|order| order.status == end).count() as u64;
        vec![
            ("orders paid", count(OrderStatus::Paid)),
            ("orders declined or cancelled", count(OrderStatus::Unpaid)),
        ]
    }

    fn describe_call(&self, call: &Call) -> String {
        match call {
            Call::Shop(command) => print::shop_command(command),
            Call::Bank(_, command) => print::bank_command(command),
            Call::ReadBooks => "read all orders and payments".to_owned(),
        }
    }
}
