//! The commands of the shop, as they are written to the log.
//!
//! ```text
//! kind u8 | body
//!  1 add animal             animal, see order.rs
//!  2 add customer           name | password hash | secret
//!  3 add to basket          customer | animal u64
//!  4 remove from basket     customer | animal u64
//!  5 place order            customer | order u64 | card | timeout u64, in milliseconds
//!  6 record payment result  order u64 | result u8
//!  7 set bank               addresses | uses dispatcher u8
//!  8 place order            as 5, then the expected basket: has amount u8, amount u64 |
//!                          has animals u8, count u32, animals u64
//! ```
//! Kind 8 is written only if the group's format is at least [`EXPECTED_BASKET_SINCE`](crate::EXPECTED_BASKET_SINCE).

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::order::{Animal, AnimalId, Card, Order, OrderId, PaymentResult};

/// A command of the shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Adds an animal to the stock.
    AddAnimal(Animal),
    /// Adds a customer.
    AddCustomer {
        /// The customer's name.
        customer: Bytes,
        /// The hash of the customer's password.
        password_hash: Bytes,
        /// The secret key that signs login tokens and idempotency keys. Once set, it is never replaced.
        secret: Bytes,
    },
    /// Adds an animal to a customer's basket.
    AddToBasket {
        /// The customer.
        customer: Bytes,
        /// The animal.
        animal: AnimalId,
    },
    /// Removes an animal from a customer's basket.
    RemoveFromBasket {
        /// The customer.
        customer: Bytes,
        /// The animal.
        animal: AnimalId,
    },
    /// Orders a basket.
    PlaceOrder(Checkout),
    /// Records the bank's response to an outbox message.
    RecordPaymentResult {
        /// The order.
        order_id: OrderId,
        /// The result of the payment.
        result: PaymentResult,
    },
    /// Sets the bank's address.
    SetBank(BankEndpoint),
}

/// A request to check out a basket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkout {
    /// The customer who owns the basket.
    pub customer: Bytes,
    /// The id of the basket. It becomes the id of the order and the idempotency key of the payment, so retrying the
    /// request has no further effect.
    pub order_id: OrderId,
    /// The card that pays.
    pub card: Card,
    /// How long the bank may take before the payment is cancelled, in milliseconds.
    pub timeout_ms: u64,
    /// The basket that the customer expects to buy.
    pub expected: ExpectedBasket,
}

/// The basket as the customer last saw it. If another device has changed the basket since, the order is refused and
/// nothing is charged. Both fields are optional.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpectedBasket {
    /// The expected price, in cents.
    pub amount: Option<u64>,
    /// The expected animals, in any order.
    pub animals: Option<Vec<AnimalId>>,
}

impl ExpectedBasket {
    /// True if a basket, or the order that it has become, is the expected one.
    #[must_use]
    pub fn matches(&self, order: &Order) -> bool {
        let sorted = |animals: &[AnimalId]| {
            let mut animals = animals.to_vec();
            animals.sort_unstable();
            animals
        };
        self.amount.is_none_or(|amount| amount == order.amount)
            && self
                .animals
                .as_ref()
                .is_none_or(|expected| sorted(expected) == sorted(&order.animals))
    }

    const fn is_nothing(&self) -> bool {
        self.amount.is_none() && self.animals.is_none()
    }

    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(self.amount.is_some()));
        self.amount.iter().for_each(|amount| writer.put_u64(*amount));
        writer.put_u8(u8::from(self.animals.is_some()));
        self.animals.iter().for_each(|animals| writer.put_list(animals));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let amount = if reader.take_u8()? == 0 { None } else { Some(reader.take_u64()?) };
        let animals = if reader.take_u8()? == 0 { None } else { Some(reader.take_list()?) };
        Ok(Self { amount, animals })
    }
}

/// The bank's address, and how messages get there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BankEndpoint {
    /// The addresses of the bank's nodes, separated by commas.
    pub addresses: Bytes,
    /// True if the dispatcher sends outbox messages until the bank has responded. Otherwise the customer's own request
    /// calls the bank once.
    pub uses_dispatcher: bool,
}

impl Wire for BankEndpoint {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.addresses);
        writer.put_u8(u8::from(self.uses_dispatcher));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { addresses: reader.take_bytes()?, uses_dispatcher: reader.take_u8()? != 0 })
    }
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::AddAnimal(animal) => {
                writer.put_u8(1);
                animal.encode(writer);
            }
            Self::AddCustomer { customer, password_hash, secret } => {
                writer.put_u8(2);
                writer.put_bytes(customer);
                writer.put_bytes(password_hash);
                writer.put_bytes(secret);
            }
            Self::AddToBasket { customer, animal }
            | Self::RemoveFromBasket { customer, animal } => {
                writer.put_u8(if matches!(self, Self::AddToBasket { .. }) { 3 } else { 4 });
                writer.put_bytes(customer);
                animal.encode(writer);
            }
            Self::PlaceOrder(checkout) => {
                let expects_nothing = checkout.expected.is_nothing();
                writer.put_u8(if expects_nothing { 5 } else { 8 });
                writer.put_bytes(&checkout.customer);
                writer.put_u64(checkout.order_id.0);
                checkout.card.encode(writer);
                writer.put_u64(checkout.timeout_ms);
                if !expects_nothing {
                    checkout.expected.encode(writer);
                }
            }
            Self::RecordPaymentResult { order_id, result } => {
                writer.put_u8(6);
                writer.put_u64(order_id.0);
                result.encode(writer);
            }
            Self::SetBank(bank) => {
                writer.put_u8(7);
                bank.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_u8()?;
        Ok(match kind {
            1 => Self::AddAnimal(Animal::decode(reader)?),
            2 => Self::AddCustomer {
                customer: reader.take_bytes()?,
                password_hash: reader.take_bytes()?,
                secret: reader.take_bytes()?,
            },
            3 => Self::AddToBasket {
                customer: reader.take_bytes()?,
                animal: AnimalId::decode(reader)?,
            },
            4 => Self::RemoveFromBasket {
                customer: reader.take_bytes()?,
                animal: AnimalId::decode(reader)?,
            },
            5 | 8 => Self::PlaceOrder(Checkout {
                customer: reader.take_bytes()?,
                order_id: OrderId(reader.take_u64()?),
                card: Card::decode(reader)?,
                timeout_ms: reader.take_u64()?,
                expected: if kind == 8 {
                    ExpectedBasket::decode(reader)?
                } else {
                    ExpectedBasket::default()
                },
            }),
            6 => Self::RecordPaymentResult {
                order_id: OrderId(reader.take_u64()?),
                result: PaymentResult::decode(reader)?,
            },
            7 => Self::SetBank(BankEndpoint::decode(reader)?),
            _ => return Err(DecodeError("a command of the shop, kind 1 to 8")),
        })
    }
}
