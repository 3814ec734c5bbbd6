//! Checks the accounts of a shop and its bank: no money may be made or lost, and no animal sold twice.
//!
//! ```text
//!   shop: orders ───────────────┐
//!   bank: cards, payments ──────┼─▶ a violation, in a sentence
//!   what customers were told ───┘
//! ```

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};

/// What the shop and the bank have stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountRecords {
    /// The bank's cards.
    pub cards: Vec<Card>,
    /// The bank's payments, in any state.
    pub payments: Vec<Payment>,
    /// The shop's orders.
    pub orders: Vec<Order>,
}

/// A payment card.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    /// Its id.
    pub id: u128,
    /// Its first balance.
    pub initial_balance: u64,
    /// Its current balance.
    pub balance: u64,
}

/// A payment that the shop requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The number of the order.
    pub order: u64,
    /// The id of the card.
    pub card: u128,
    /// The amount.
    pub amount: u64,
    /// True if the card was charged.
    pub is_paid: bool,
}

/// An order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Its number.
    pub number: u64,
    /// The ordered animals.
    pub animals: Vec<u64>,
    /// The price.
    pub amount: u64,
    /// Its status.
    pub status: OrderStatus,
}

/// The status of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderStatus {
    /// The order's payment is still pending.
    Open,
    /// It is paid.
    Paid,
    /// It is not paid and never will be.
    Unpaid,
}

/// Describes the first violation, if there is one. `reported` is what customers were told, each with an order's number.
/// If the run is `settled`, no order may be open any more.
#[must_use]
pub fn check_accounts(
    books: &AccountRecords,
    reported: &[(u64, OrderStatus)],
    settled: bool,
) -> Option<String> {
    let violations = [
        find_unbalanced_card(books),
        find_animal_sold_twice(books),
        find_wrong_charge(books, settled),
        find_charge_without_order(books),
        find_changed_response(books, reported),
    ];
    violations.into_iter().flatten().next()
}

/// No money is made or lost, and no card has paid more than it had.
fn find_unbalanced_card(books: &AccountRecords) -> Option<String> {
    books.cards.iter().find_map(|card| {
        let payments =
            books.payments.iter().filter(|payment| payment.is_paid && payment.card == card.id);
        let paid: u128 = payments.map(|payment| u128::from(payment.amount)).sum();
        let Card { initial_balance, balance, .. } = card;
        (u128::from(*balance) + paid != u128::from(*initial_balance)).then(|| {
            format!("money was made or lost: a card had {initial_balance}, paid {paid} and has {balance}")
        })
    })
}

/// No animal is in two orders that are open or paid.
fn find_animal_sold_twice(books: &AccountRecords) -> Option<String> {
    let mut owners = BTreeMap::new();
    for order in books.orders.iter().filter(|order| order.status != OrderStatus::Unpaid) {
        for animal in &order.animals {
            if let Some(other) = owners.insert(animal, order.number) {
                let number = order.number;
                return Some(format!(
                    "an animal was sold twice: {animal} is in orders {other} and {number}"
                ));
            }
        }
    }
    None
}

/// An order is paid if and only if its card was charged once, with its amount. No order stays open for ever.
fn find_wrong_charge(books: &AccountRecords, settled: bool) -> Option<String> {
    books.orders.iter().find_map(|order| {
        let Order { number, amount, status, .. } = order;
        let payments =
            books.payments.iter().filter(|payment| payment.is_paid && payment.order == *number);
        let debits: Vec<u64> = payments.map(|payment| payment.amount).collect();
        let is_consistent = match status {
            OrderStatus::Open if settled => return Some(format!("never finished: order {number}")),
            OrderStatus::Open => debits.len() <= 1,
            OrderStatus::Paid => debits == [*amount],
            OrderStatus::Unpaid => debits.is_empty(),
        };
        (!is_consistent).then(|| {
            format!(
                "wrong charge: order {number} of {amount} is {status:?}, with debits of {debits:?}"
            )
        })
    })
}

/// No card is charged without an order.
fn find_charge_without_order(books: &AccountRecords) -> Option<String> {
    let is_known = |number| books.orders.iter().any(|order| order.number == number);
    let payment =
        books.payments.iter().find(|payment| payment.is_paid && !is_known(payment.order))?;
    Some(format!("charged without an order: {} under number {}", payment.amount, payment.order))
}

/// The status of an order that was reported to a customer does not change.
fn find_changed_response(
    books: &AccountRecords,
    reported: &[(u64, OrderStatus)],
) -> Option<String> {
    reported.iter().find_map(|(number, end)| {
        let order = books.orders.iter().find(|order| order.number == *number)?;
        let has_changed = order.status != OrderStatus::Open && order.status != *end;
        has_changed.then(|| {
            format!(
                "status changed: order {number} was reported as {end:?} and is {:?}",
                order.status
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::{AccountRecords, Card, Order, OrderStatus, Payment, check_accounts};
    use alloc::{vec, vec::Vec};

    fn consistent_books() -> AccountRecords {
        let payment = |order, amount, is_paid| Payment { order, card: 1, amount, is_paid };
        let order = |number, animals: &[u64], amount, status| Order {
            number,
            animals: animals.to_vec(),
            amount,
            status,
        };
        AccountRecords {
            cards: vec![Card { id: 1, initial_balance: 100, balance: 40 }],
            payments: vec![payment(1, 60, true), payment(2, 60, false)],
            orders: vec![
                order(1, &[7, 8], 60, OrderStatus::Paid),
                order(2, &[9], 60, OrderStatus::Unpaid),
            ],
        }
    }

    #[test]
    fn consistent_books_have_no_violation() {
        assert_eq!(
            check_accounts(
                &consistent_books(),
                &[(1, OrderStatus::Paid), (2, OrderStatus::Unpaid)],
                true
            ),
            None
        );
    }

    #[test]
    fn each_rule_finds_its_violation() {
        let found = |change: fn(&mut AccountRecords), reported: Vec<(u64, OrderStatus)>| {
            let mut books = consistent_books();
            change(&mut books);
            check_accounts(&books, &reported, true).unwrap_or_default()
        };
        let violations = [
            found(|books| books.cards[0].balance = 41, vec![]),
            found(
                |books| {
                    books.orders[1] = Order {
                        status: OrderStatus::Paid,
                        animals: vec![7],
                        ..books.orders[1].clone()
                    }
                },
                vec![],
            ),
            found(|books| books.orders[0].status = OrderStatus::Unpaid, vec![]),
            found(|books| books.orders[0].amount = 61, vec![]),
            found(|books| books.orders[1].status = OrderStatus::Open, vec![]),
            found(|books| drop(books.orders.remove(0)), vec![]),
            found(|_| {}, vec![(1, OrderStatus::Unpaid)]),
        ];
        let beginning = [
            "money was made",
            "an animal was sold twice",
            "wrong charge",
            "wrong charge",
            "never finished",
            "charged without",
            "status changed",
        ];
        for (violation, beginning) in violations.iter().zip(beginning) {
            assert!(violation.starts_with(beginning), "{beginning}: {violation}");
        }
    }
}
