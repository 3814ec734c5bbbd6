//! The shop and the bank in one replicated log, in two variants:
//!
//! ```text
//!   OutboxMarket   others deliver the outbox messages      a saga, as between two databases; the simulator tests it
//!   AtomicMarket   the entry that wrote them does it       order and payment are one atomic step
//! ```
//! A saga is needed only because shop and bank do not share a database. If they share a log, one entry does both.
#![no_std]

extern crate alloc;

use alloc::{format, string::String};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, DecodeError, Entry, FatalError, Growth, ReadView, Reader,
    StateMachine, TableId, Tables, Wire, Writer,
};
use shop::{OrderId, OutboxMessage};

/// Shop and bank as a saga: others deliver the outbox messages.
pub type OutboxMarket = Market<false>;

/// Shop and bank without a saga: the entry that places an order also pays it.
pub type AtomicMarket = Market<true>;

/// The shop and the bank as one state machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct Market<const IS_ATOMIC: bool>;

/// The state of both, for checkers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MarketState {
    /// The state of the shop.
    pub shop: shop::ShopState,
    /// The state of the bank.
    pub bank: bank::BankState,
}

/// Converts an outbox message of the shop into a command of the bank.
#[must_use]
pub fn to_bank_command(message: &OutboxMessage) -> bank::Command {
    let key = Bytes::from(idempotency_key(message.order));
    match message.payment {
        Some((amount, card)) => {
            bank::Command::Pay { idempotency_key: key, card: bank::CardToken(card.token), amount }
        }
        None => bank::Command::Cancel { idempotency_key: key },
    }
}

/// The idempotency key of an order's payment. Its digits are padded with zeros, so that keys sort like numbers.
#[must_use]
pub fn idempotency_key(order: OrderId) -> String {
    format!("{:010}", order.0)
}

/// Converts the bank's result into the shop's.
#[must_use]
pub const fn to_shop_result(result: bank::PaymentResult) -> shop::PaymentResult {
    match result {
        bank::PaymentResult::Paid => shop::PaymentResult::Paid,
        bank::PaymentResult::Declined => shop::PaymentResult::Declined,
        bank::PaymentResult::Cancelled => shop::PaymentResult::Cancelled,
    }
}

/// Delivers all outbox messages to the bank, and its responses to the shop.
fn deliver_messages(tables: &mut Tables, now: ClusterTime) -> Result<(), FatalError> {
    for message in shop::outbox(tables, OrderId(0), shop::OUTBOX_BATCH_MAX)? {
        let result = match bank::handle(tables, &to_bank_command(&message))? {
            bank::Response::Payment(result) => to_shop_result(result),
            // The idempotency key belongs to another payment, so this order was not paid.
            _ => shop::PaymentResult::Declined,
        };
        let record = shop::Command::RecordPaymentResult { order_id: message.order, result };
        shop::handle(tables, &record, now)?;
    }
    Ok(())
}

impl<const IS_ATOMIC: bool> StateMachine for Market<IS_ATOMIC> {
    const HELD: &'static [TableId] = shop::ShopMachine::HELD;

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        if bank::is_command(entry.data()) {
            bank::BankMachine.apply(entry, tables, outcome)?;
        } else {
            shop::ShopMachine.apply(entry, tables, outcome)?;
        }
        if IS_ATOMIC { deliver_messages(tables, entry.cluster_time()) } else { Ok(()) }
    }

    fn describe(command: &Bytes) -> String {
        if bank::is_command(command) {
            bank::BankMachine::describe(command)
        } else {
            shop::ShopMachine::describe(command)
        }
    }

    fn admission_growth(command: &Bytes) -> Growth {
        if bank::is_command(command) {
            bank::BankMachine::admission_growth(command)
        } else {
            shop::ShopMachine::admission_growth(command)
        }
    }

    /// The only query returns the state of both.
    fn query(view: &ReadView, _: Bytes) -> Result<Bytes, FatalError> {
        let state =
            MarketState { shop: shop::ShopState::read(view)?, bank: bank::BankState::read(view)? };
        Ok(state.to_bytes())
    }

    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        shop::ShopMachine.deadline(view)
    }

    /// Checks every eighth entry only: the state grows during a run, and each check reads all of it.
    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        if !view.meta().applied.index.0.is_multiple_of(8) {
            return Ok(());
        }
        shop::ShopMachine.check(view)?;
        bank::BankMachine.check(view)
    }
}

impl Wire for MarketState {
    fn encode(&self, writer: &mut Writer) {
        self.shop.encode(writer);
        self.bank.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { shop: shop::ShopState::decode(reader)?, bank: bank::BankState::decode(reader)? })
    }
}
