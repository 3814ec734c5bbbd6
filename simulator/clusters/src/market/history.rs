//! [`MarketHistory`]: the operations of the customers, and the orders and payments at the end.

use std::fmt;

use history_checker::accounting::{self, OrderStatus};
use market::MarketState;
use shop::{OrderState, PaymentResult};

use super::print;

/// The response to an operation.
#[derive(Clone, Debug)]
pub enum Response {
    /// The shop's response.
    Shop(shop::Response),
    /// The bank's response.
    Bank(bank::Response),
    /// The complete state of the shop and the bank.
    Books(MarketState),
}

impl fmt::Display for Response {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Shop(response) => formatter.write_str(&print::shop_response(response)),
            Self::Bank(response) => formatter.write_str(&print::bank_response(response)),
            Self::Books(MarketState { shop, bank }) => {
                let orders = shop.orders.len();
                let payments = bank.payments.len();
                write!(formatter, "{orders} orders, {payments} payments")
            }
        }
    }
}

/// The operations of the customers, and what was read last.
#[derive(Clone, Debug, Default)]
pub struct MarketHistory {
    /// The history as text: a line for each event.
    pub(super) events: Vec<String>,
    /// The final order states that responses reported.
    pub(super) reported_ends: Vec<(u64, OrderStatus)>,
    /// The orders, payments and cards that were read last.
    pub(super) books: accounting::AccountRecords,
    /// A response that must never happen.
    pub(super) contradiction: Option<String>,
}

impl MarketHistory {
    /// The number of events.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.events.len() as u64
    }
}

impl fmt::Display for MarketHistory {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.events.iter().try_for_each(|line| writeln!(formatter, "{line}"))?;
        writeln!(formatter, "{:#?}", self.books)
    }
}

/// How an order has ended, for the check.
pub(super) const fn order_end(state: OrderState) -> OrderStatus {
    match state {
        OrderState::Basket | OrderState::Held | OrderState::Cancelling => OrderStatus::Open,
        OrderState::Ended(PaymentResult::Paid) => OrderStatus::Paid,
        OrderState::Ended(_) => OrderStatus::Unpaid,
    }
}

/// Converts the state of the shop and the bank into records for the checker.
pub(super) fn books_of(MarketState { shop, bank }: &MarketState) -> accounting::AccountRecords {
    let order = |(number, order): &(shop::OrderId, shop::Order)| accounting::Order {
        number: number.0,
        animals: order.animals.iter().map(|animal| animal.0).collect(),
        amount: order.amount,
        status: order_end(order.state),
    };
    let payment = |(number, payment): &(kernel::Bytes, bank::Payment)| accounting::Payment {
        order: String::from_utf8_lossy(number).parse().unwrap_or(0),
        card: payment.card.0,
        amount: payment.amount,
        is_paid: payment.result == bank::PaymentResult::Paid,
    };
    let card = |(token, card): &(bank::CardToken, bank::Card)| accounting::Card {
        id: token.0,
        initial_balance: card.initial_balance,
        balance: card.balance,
    };
    accounting::AccountRecords {
        cards: bank.cards.iter().map(card).collect(),
        payments: bank.payments.iter().map(payment).collect(),
        orders: shop.orders.iter().map(order).collect(),
    }
}
