//! The shop: a saga with an outbox and idempotency keys. Each animal is sold once, and each order is paid exactly once
//! or not at all.
//!
//! ```text
//!   commands    add an animal, fill a basket, order     through the log     command.rs, response.rs
//!   handle      what a command does                     to the tables       state_machine.rs, basket.rs, checkout.rs
//!   queries     animals, orders, the outbox             from a read view    store.rs
//!
//!             order                         the bank responds
//!   basket ─────────▶ held ───────────────────────────────▶ paid, declined
//!                      │ timeout                              ▲
//!                      └─────▶ cancelling ────────────────────┴─▶ cancelled
//! ```
//! **Idempotency key:** the id of a basket is also the id of its order and of the payment. So a double click, a second
//! device and a repeated message all mean the same payment, and the bank executes it once.
//!
//! **Outbox:** while an order is held or cancelling, it has an [`OutboxMessage`] to the bank. The message is a row that
//! the order's own log entry writes, so no order is ever without its message. A dispatcher sends it until the bank has
//! responded; sending it twice is harmless because of the key.
//!
//! Guarantees:
//!
//! 1. An animal belongs to at most one order. An order gets all animals of its basket or none.
//! 2. Only a response of the bank ends an order. No timeout releases an animal, because the card may already have been
//!    charged.
//! 3. The result of an order never changes.
//! 4. If a customer says what they expect to buy, they never pay for a different basket.
//! 5. The shop never stores a card number, only the bank's token for it and the last four digits.
#![no_std]

extern crate alloc;

pub mod backup;
mod basket;
mod checkout;
mod command;
mod order;
mod order_changes;
mod response;
mod state_machine;
mod store;

pub use command::{BankEndpoint, Checkout, Command, ExpectedBasket};
pub use order::{Animal, AnimalId, Card, Order, OrderId, OrderState, OutboxMessage, PaymentResult};
pub use order_changes::OrderChanges;
pub use response::{Refusal, Response};
pub use state_machine::{ShopMachine, handle};
pub use store::{
    Customer, ShopState, animal, available_animals, bank, customer, order, orders, orders_of,
    outbox, secret,
};

/// The maximum number of animals in a basket.
pub const BASKET_MAX: usize = 100;

/// The longest text, in bytes: a name, a species, the key of a picture, the bank's address.
pub const TEXT_BYTES_MAX: usize = 200;

/// The highest price, in cents. The price of a full basket is still a number that JSON parsers read exactly.
pub const PRICE_MAX: u64 = 1 << 46;

/// The first format version in which an order is compared with the basket that its customer expects.
pub const EXPECTED_BASKET_SINCE: kernel::FormatVersion = kernel::FormatVersion(6);

/// The first format version in which the shop has a list of orders for each customer.
pub const ORDER_LISTS_SINCE: kernel::FormatVersion = kernel::FormatVersion(7);

/// The maximum number of outbox messages that are sent at once.
pub const OUTBOX_BATCH_MAX: usize = 64;
