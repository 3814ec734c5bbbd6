//! The responses to commands.
//!
//! ```text
//! kind u8 | body:   1 done   2 card  card   3 payment  result u8   4 key reused
//! ```

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::store::Card;

/// The response to a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The command was executed.
    Done,
    /// The account of the card, which may have existed before.
    Card(Card),
    /// The result of the payment with this idempotency key. A retry gets the same result.
    Payment(PaymentResult),
    /// The idempotency key was already used for a payment from another card or of another amount. Nothing was changed.
    KeyReused,
}

/// The result of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentResult {
    /// The card was charged.
    Paid,
    /// The balance is too low, or there is no such card.
    Declined,
    /// Nothing was charged, and nothing will be.
    Cancelled,
}

impl PaymentResult {
    /// The name of the result in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Paid => "paid",
            Self::Declined => "declined",
            Self::Cancelled => "cancelled",
        }
    }
}

impl Wire for PaymentResult {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Paid => 1,
            Self::Declined => 2,
            Self::Cancelled => 3,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Paid),
            2 => Ok(Self::Declined),
            3 => Ok(Self::Cancelled),
            _ => Err(DecodeError("a payment result from 1 to 3")),
        }
    }
}

impl Wire for Response {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Done => writer.put_u8(1),
            Self::Card(card) => {
                writer.put_u8(2);
                card.encode(writer);
            }
            Self::Payment(verdict) => {
                writer.put_u8(3);
                verdict.encode(writer);
            }
            Self::KeyReused => writer.put_u8(4),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Done,
            2 => Self::Card(Card::decode(reader)?),
            3 => Self::Payment(PaymentResult::decode(reader)?),
            4 => Self::KeyReused,
            _ => return Err(DecodeError("a response of the bank, kind 1 to 4")),
        })
    }
}
