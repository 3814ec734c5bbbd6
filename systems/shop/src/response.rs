//! The responses to commands.
//!
//! ```text
//! kind u8 | body:   1 done   2 animal added  animal u64   3 order  order u64 | order
//!                   4 refused  reason u8 | animal or amount u64
//! ```

use core::fmt;

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::order::{AnimalId, Order, OrderId};

/// The response to a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The command was executed.
    Done,
    /// The id of the new animal.
    Added(AnimalId),
    /// The basket or the order after the command.
    Order(OrderId, Order),
    /// The command changed nothing.
    Refused(Refusal),
}

/// The reason why a command changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The animal is reserved, sold, or does not exist.
    AnimalUnavailable(AnimalId),
    /// The customer has no order with this id.
    NoSuchOrder,
    /// The basket is empty.
    EmptyBasket,
    /// The basket is full.
    FullBasket,
    /// Another customer has this name.
    NameTaken,
    /// The order has already ended with another result.
    ResultConflict,
    /// The basket differs from what the customer expects. Holds the basket's actual price, in cents.
    BasketChanged(u64),
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AnimalUnavailable(animal) => {
                write!(formatter, "animal {} is not available", animal.0)
            }
            Self::NoSuchOrder => formatter.write_str("this customer has no such order"),
            Self::EmptyBasket => formatter.write_str("the basket is empty"),
            Self::FullBasket => formatter.write_str("the basket is full"),
            Self::NameTaken => formatter.write_str("a customer with this name exists"),
            Self::ResultConflict => {
                formatter.write_str("the order has already ended with another result")
            }
            Self::BasketChanged(amount) => {
                write!(formatter, "the basket is not the expected one: it costs {amount} cents")
            }
        }
    }
}

impl Wire for Response {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Done => writer.put_u8(1),
            Self::Added(animal) => {
                writer.put_u8(2);
                animal.encode(writer);
            }
            Self::Order(number, order) => {
                writer.put_u8(3);
                writer.put_u64(number.0);
                order.encode(writer);
            }
            Self::Refused(refusal) => {
                writer.put_u8(4);
                refusal.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Done,
            2 => Self::Added(AnimalId::decode(reader)?),
            3 => Self::Order(OrderId(reader.take_u64()?), Order::decode(reader)?),
            4 => Self::Refused(Refusal::decode(reader)?),
            _ => return Err(DecodeError("a response of the shop, kind 1 to 4")),
        })
    }
}

impl Wire for Refusal {
    fn encode(&self, writer: &mut Writer) {
        let (number, animal) = match self {
            Self::AnimalUnavailable(animal) => (1, *animal),
            Self::NoSuchOrder => (2, AnimalId(0)),
            Self::EmptyBasket => (3, AnimalId(0)),
            Self::FullBasket => (4, AnimalId(0)),
            Self::NameTaken => (5, AnimalId(0)),
            Self::ResultConflict => (6, AnimalId(0)),
            Self::BasketChanged(amount) => (7, AnimalId(*amount)),
        };
        writer.put_u8(number);
        animal.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match (reader.take_u8()?, AnimalId::decode(reader)?) {
            (1, animal) => Self::AnimalUnavailable(animal),
            (2, _) => Self::NoSuchOrder,
            (3, _) => Self::EmptyBasket,
            (4, _) => Self::FullBasket,
            (5, _) => Self::NameTaken,
            (6, _) => Self::ResultConflict,
            (7, AnimalId(amount)) => Self::BasketChanged(amount),
            _ => return Err(DecodeError("a refusal from 1 to 7")),
        })
    }
}
