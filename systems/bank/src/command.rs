//! The commands of the bank, as they are written to the log.
//!
//! ```text
//! kind u8 | body
//!  129 set secret  secret
//!  130 open card   card u128 | last four digits u16 | balance u64
//!  131 pay         idempotency key | card u128 | amount u64
//!  132 cancel      idempotency key
//! ```
//! The kinds are above 128, so that a log can contain the commands of the bank and of the shop.

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

/// The token of a card. It stands for the card number, which the bank never stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CardToken(pub u128);

/// A command of the bank.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Sets the secret key from which card tokens are computed. Once set, the key never changes.
    SetSecret {
        /// The secret key.
        secret: Bytes,
    },
    /// Opens a card account. If the card exists, nothing changes.
    OpenCard {
        /// The card.
        card: CardToken,
        /// The last four digits of the card number, shown to people.
        last_four: u16,
        /// The initial balance, in cents.
        balance: u64,
    },
    /// Debits a card, unless there is already a result for this idempotency key.
    Pay {
        /// The idempotency key, chosen by the shop. A retry has the same key.
        idempotency_key: Bytes,
        /// The card.
        card: CardToken,
        /// The amount, in cents.
        amount: u64,
    },
    /// Cancels a payment that was not executed yet. If its request arrives later, it finds a tombstone.
    Cancel {
        /// The idempotency key of the payment.
        idempotency_key: Bytes,
    },
}

/// True if these bytes are a command of the bank, and not of the shop.
#[must_use]
pub const fn is_command(data: &[u8]) -> bool {
    matches!(data.first(), Some(129..))
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::SetSecret { secret } => {
                writer.put_u8(129);
                writer.put_bytes(secret);
            }
            Self::OpenCard { card, last_four, balance } => {
                writer.put_u8(130);
                writer.put_u128(card.0);
                writer.put_u16(*last_four);
                writer.put_u64(*balance);
            }
            Self::Pay { idempotency_key, card, amount } => {
                writer.put_u8(131);
                writer.put_bytes(idempotency_key);
                writer.put_u128(card.0);
                writer.put_u64(*amount);
            }
            Self::Cancel { idempotency_key: number } => {
                writer.put_u8(132);
                writer.put_bytes(number);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            129 => Self::SetSecret { secret: reader.take_bytes()? },
            130 => Self::OpenCard {
                card: CardToken(reader.take_u128()?),
                last_four: reader.take_u16()?,
                balance: reader.take_u64()?,
            },
            131 => Self::Pay {
                idempotency_key: reader.take_bytes()?,
                card: CardToken(reader.take_u128()?),
                amount: reader.take_u64()?,
            },
            132 => Self::Cancel { idempotency_key: reader.take_bytes()? },
            _ => return Err(DecodeError("a command of the bank, kind 129 to 132")),
        })
    }
}
