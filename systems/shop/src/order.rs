//! Animals, orders and outbox messages, and their encoding.
//!
//! ```text
//! animal   species | name | price u64 | picture | order u64, 0 if it is available
//! order    customer | count u32, animals u64 | amount u64 | card u128 | last four digits u16 | deadline u64 | state u8
//! ```

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Reader, Wire, Writer};

/// The id of an animal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct AnimalId(pub u64);

/// The id of a basket and of the order that it becomes. It is also the idempotency key of the payment, to which the
/// HTTP server adds a signature.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OrderId(pub u64);

/// An animal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Animal {
    /// For example cat or dog.
    pub species: Bytes,
    /// Its name.
    pub name: Bytes,
    /// Its price, in cents.
    pub price: u64,
    /// The key of its picture in the key/value store; empty if it has none.
    pub picture: Bytes,
    /// The order that has reserved or bought it; 0 while it is available.
    pub order: OrderId,
}

/// A basket, or the order that it has become.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Order {
    /// The customer's name.
    pub customer: Bytes,
    /// The animals in it.
    pub animals: Vec<AnimalId>,
    /// The sum of their prices, in cents.
    pub amount: u64,
    /// The card to charge; zero until the basket is ordered.
    pub card: Card,
    /// The cluster time after which an unanswered payment is cancelled.
    pub deadline: ClusterTime,
    /// Its state.
    pub state: OrderState,
}

/// The card details that the shop stores.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Card {
    /// The bank's token for the card.
    pub token: u128,
    /// The last four digits of the card number, shown to people.
    pub last_four: u16,
}

/// The state of an order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OrderState {
    /// A basket that was not ordered yet. It reserves nothing.
    #[default]
    Basket,
    /// The animals are reserved, and the bank is asked to debit the card.
    Held,
    /// The bank has not responded in time, and is asked to cancel. The card may already have been charged.
    Cancelling,
    /// The bank has responded.
    Ended(PaymentResult),
}

/// The result of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentResult {
    /// The card was charged, and the animals are sold.
    Paid,
    /// The card's balance is too low.
    Declined,
    /// The payment was cancelled before the card was charged.
    Cancelled,
}

/// A message to the bank. The outbox keeps it until the bank has responded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutboxMessage {
    /// The order, whose id is the payment's idempotency key.
    pub order: OrderId,
    /// The amount in cents and the card; nothing if the message cancels the payment.
    pub payment: Option<(u64, Card)>,
}

impl OrderState {
    /// True while the bank's response is missing.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::Held | Self::Cancelling)
    }

    /// The name of the state in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Basket => "basket",
            Self::Held => "held",
            Self::Cancelling => "cancelling",
            Self::Ended(PaymentResult::Paid) => "paid",
            Self::Ended(PaymentResult::Declined) => "declined",
            Self::Ended(PaymentResult::Cancelled) => "cancelled",
        }
    }
}

impl Order {
    /// The message to the bank that this order needs; nothing if it needs none.
    #[must_use]
    pub fn outbox_message(&self, order: OrderId) -> Option<OutboxMessage> {
        match self.state {
            OrderState::Held => {
                Some(OutboxMessage { order, payment: Some((self.amount, self.card)) })
            }
            OrderState::Cancelling => Some(OutboxMessage { order, payment: None }),
            OrderState::Basket | OrderState::Ended(_) => None,
        }
    }
}

impl Wire for AnimalId {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_u64()?))
    }
}

impl Wire for OrderId {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_u64()?))
    }
}

impl Wire for Animal {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.species);
        writer.put_bytes(&self.name);
        writer.put_u64(self.price);
        writer.put_bytes(&self.picture);
        writer.put_u64(self.order.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            species: reader.take_bytes()?,
            name: reader.take_bytes()?,
            price: reader.take_u64()?,
            picture: reader.take_bytes()?,
            order: OrderId(reader.take_u64()?),
        })
    }
}

impl Wire for Order {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.customer);
        writer.put_list(&self.animals);
        writer.put_u64(self.amount);
        self.card.encode(writer);
        self.deadline.encode(writer);
        self.state.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            customer: reader.take_bytes()?,
            animals: reader.take_list()?,
            amount: reader.take_u64()?,
            card: Card::decode(reader)?,
            deadline: ClusterTime::decode(reader)?,
            state: OrderState::decode(reader)?,
        })
    }
}

impl Wire for Card {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u128(self.token);
        writer.put_u16(self.last_four);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { token: reader.take_u128()?, last_four: reader.take_u16()? })
    }
}

impl Wire for OrderState {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Basket => writer.put_u8(0),
            Self::Held => writer.put_u8(1),
            Self::Cancelling => writer.put_u8(2),
            Self::Ended(verdict) => verdict.encode(writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            0 => Ok(Self::Basket),
            1 => Ok(Self::Held),
            2 => Ok(Self::Cancelling),
            number => PaymentResult::from_number(number).map(Self::Ended),
        }
    }
}

impl PaymentResult {
    const fn from_number(number: u8) -> Result<Self, DecodeError> {
        match number {
            3 => Ok(Self::Paid),
            4 => Ok(Self::Declined),
            5 => Ok(Self::Cancelled),
            _ => Err(DecodeError("a payment result from 3 to 5")),
        }
    }
}

impl Wire for PaymentResult {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Paid => 3,
            Self::Declined => 4,
            Self::Cancelled => 5,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Self::from_number(reader.take_u8()?)
    }
}
