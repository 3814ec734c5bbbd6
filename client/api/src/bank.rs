//! Requests and responses of the bank.

use crate::{Integer, node::Consistency};

/// The highest amount.
pub const CENTS_MAX: u64 = 1 << 53;
/// The maximum length of a payment number.
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 64;
/// The maximum number of items on a page.
pub const PAGE_MAX: u64 = 1000;

requests! {
    /// The body of `POST /cards`.
    struct NewCard {
        /// Spaces and dashes are ignored.
        #[schemars(length(min = 12, max = 30))]
        card_number: String,
        /// In cents.
        balance: Integer<0, CENTS_MAX>,
    }

    /// The body of `POST /tokens`.
    struct TokenRequest {
        /// Spaces and dashes are ignored.
        #[schemars(length(min = 12, max = 30))]
        card_number: String,
    }

    /// The body of `PUT /payments/{number}`.
    struct NewPayment {
        /// The token that replaces the card number.
        #[schemars(pattern("^[0-9a-f]{32}$"))]
        card: String,
        /// In cents.
        amount: Integer<1, CENTS_MAX>,
    }

    /// The query of `GET /payments`.
    struct PaymentsQuery {
        /// The last number of the previous page.
        after?: String,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        consistency?: Consistency,
    }

    /// The query of `GET /cards`.
    struct CardsQuery {
        /// The last card of the previous page.
        after?: String,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        consistency?: Consistency,
    }
}

components! {
    /// A card and its balance.
    struct Card {
        /// The token that replaces the card number.
        #[schemars(pattern("^[0-9a-f]{32}$"))]
        card: String,
        /// The last digits of the card number, for display.
        #[schemars(pattern("^[0-9]{4}$"))]
        last_four: String,
        /// The balance at the beginning, in cents.
        #[schemars(range(max = CENTS_MAX))]
        opened: u64,
        /// The present balance, in cents.
        #[schemars(range(max = CENTS_MAX))]
        balance: u64,
    }

    /// A payment in a list.
    struct Payment {
        #[schemars(length(min = 1, max = IDEMPOTENCY_KEY_BYTES_MAX))]
        number: String,
        /// The token that replaces the card number.
        #[schemars(pattern("^[0-9a-f]{32}$"))]
        card: String,
        #[schemars(range(max = CENTS_MAX))]
        amount: u64,
        /// The result is final and never changes.
        #[schemars(extend("enum" = ["paid", "declined", "cancelled"]))]
        state: String,
    }
}

responses! {
    /// The response to `POST /tokens`.
    struct TokenizedCard {
        /// The token that replaces the card number.
        #[schemars(pattern("^[0-9a-f]{32}$"))]
        card: String,
        /// The last digits of the card number, for display.
        #[schemars(pattern("^[0-9]{4}$"))]
        last_four: String,
    }

    /// The result of a payment.
    struct PaymentState {
        #[schemars(length(min = 1, max = IDEMPOTENCY_KEY_BYTES_MAX))]
        number: String,
        /// The result is final and never changes.
        #[schemars(extend("enum" = ["paid", "declined", "cancelled"]))]
        state: String,
    }

    /// The response to `GET /payments`.
    struct Payments { payments: Vec<Payment> }

    /// The response to `GET /cards`.
    struct Cards { cards: Vec<Card> }
}
