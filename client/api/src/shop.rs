//! Requests and responses of the shop.

use serde_json::Value;

use crate::{Integer, Text, node::Consistency};

/// The longest name.
pub const TEXT_BYTES_MAX: usize = 200;
/// The longest password.
pub const PASSWORD_BYTES_MAX: usize = 72;
/// The highest price of an animal, in cents.
pub const PRICE_MAX: u64 = 1 << 46;
/// The highest price of a basket, in cents.
pub const AMOUNT_MAX: u64 = 100 * PRICE_MAX;
/// The longest time that a customer may allow the bank.
pub const BANK_TIMEOUT_MS_MAX: u64 = 86_400_000;
/// The maximum number of items on a page.
pub const PAGE_MAX: u64 = 1000;

type ShortText = Text<TEXT_BYTES_MAX>;

requests! {
    /// The body of `POST /animals`.
    struct NewAnimal {
        species: ShortText,
        name: ShortText,
        /// In cents.
        price: Integer<1, PRICE_MAX>,
        /// The key of its picture in the shared store.
        picture?: ShortText,
    }

    /// The query of `GET /animals`.
    struct AnimalsQuery {
        /// The last number of the previous page.
        after?: u64,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        consistency?: Consistency,
    }

    /// The body of `POST /customers`.
    struct NewCustomer {
        /// It may not contain a colon.
        name: ShortText,
        /// For POST /token.
        password: Text<PASSWORD_BYTES_MAX>,
    }

    /// The body of `POST /orders/{number}`.
    struct NewOrder {
        /// Only the bank sees it.
        #[schemars(with = "String", length(min = 12, max = 30))]
        card_number: Value,
        /// The basket's price that the customer has seen, in cents. If it has changed, nothing is ordered.
        amount?: Integer<0, AMOUNT_MAX>,
        /// The ids of the animals that the customer has seen in the basket. If they have changed, nothing is ordered.
        animals?: Vec<u64>,
        /// How long the bank may take before the payment is cancelled; five minutes if omitted.
        patience_ms?: Integer<0, BANK_TIMEOUT_MS_MAX>,
    }

    /// The query of `GET /orders`.
    struct OrdersQuery {
        /// The last number of the previous page.
        after?: u64,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        /// Only the orders of this customer.
        customer?: String,
        consistency?: Consistency,
    }

    /// The body of `PUT /bank`, and its response.
    struct BankAddress {
        /// The addresses of its nodes, with commas between them.
        at: ShortText,
        /// If true, the shop retries each payment until the bank responds. If false, the payment is sent only once,
        /// during the customer's request.
        posts: bool,
    }

    /// The body of `POST /verdicts`, and its response.
    struct Verdict {
        /// The payment's number, as the shop sent it.
        number: ShortText,
        #[schemars(extend("enum" = ["paid", "declined", "cancelled"]))]
        state: String,
    }
}

components! {
    /// An animal.
    #[schemars(rename = "Animal")]
    struct ListedAnimal {
        id: u64,
        species: ShortText,
        name: ShortText,
        /// In cents.
        price: u64,
        picture?: ShortText,
    }

    /// A basket or an order, with its animals.
    #[schemars(rename = "Order")]
    struct FullOrder {
        /// The number of the basket, the order and the payment.
        number: u64,
        /// While the order is held or cancelling, the bank has not responded.
        #[schemars(extend("enum" = ["basket", "held", "cancelling", "paid", "declined", "cancelled"]))]
        state: String,
        /// In cents.
        amount: u64,
        animals: Vec<ListedAnimal>,
        /// The last digits of the card number.
        #[schemars(pattern("^[0-9]{4}$"))]
        last_four?: String,
    }

    /// An order in a list, with the ids of its animals.
    struct BookedOrder {
        /// The number of the basket, the order and the payment.
        number: u64,
        /// While the order is held or cancelling, the bank has not responded.
        #[schemars(extend("enum" = ["basket", "held", "cancelling", "paid", "declined", "cancelled"]))]
        state: String,
        /// In cents.
        amount: u64,
        animals: Vec<u64>,
        /// The last digits of the card number.
        #[schemars(pattern("^[0-9]{4}$"))]
        last_four?: String,
        /// The payment's number at the bank, for callers who may see all orders.
        payment?: ShortText,
    }
}

responses! {
    /// The response to `GET /animals`.
    struct Animals { animals: Vec<ListedAnimal> }

    /// The response to `GET /orders`.
    struct Orders { orders: Vec<BookedOrder> }
}
