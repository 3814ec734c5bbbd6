//! The payments workload: clients pay from one account, and retry each payment until they learn its result. Every
//! payment must be charged exactly once.

use std::collections::BTreeMap;

use history_checker::accounting::{
    AccountRecords, Card, Order, OrderStatus, Payment as Charge, check_accounts,
};
use kernel::Rng;
use serde_json::{Value, json};

use super::{Circumstances, FollowUp, Workload, violation};
use crate::{BrokenRule, Operation, Outcome, trial::Step};

/// Amounts cycle from 1 to this number, so that a wrong balance can be traced to a few payments.
const AMOUNT_MAX: u64 = 97;
/// The initial balance given to the checker. It is huge so that it never runs out, because the checker's balances
/// cannot be negative.
const START: u64 = 1 << 60;

#[derive(Default)]
struct Payment {
    /// The operation indexes of the payment's completed attempts.
    attempts: Vec<usize>,
    /// Whether the first definite response said paid or declined. `None` until such a response arrives.
    is_paid: Option<bool>,
    /// True if any attempt may have reached the server.
    may_be_paid: bool,
}

#[derive(Clone, Copy)]
struct BalanceRead {
    /// The index of the operation.
    index: usize,
    balance: i64,
}

/// The absolute difference between the initial balance and the final balance at one node.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct BalanceChange {
    amount: u64,
    /// The indexes of the two reads.
    reads: [usize; 2],
}

pub(super) struct Payments {
    node_count: usize,
    /// The prefix of every payment id.
    prefix: String,
    payments: Vec<Payment>,
    /// The balance before the first payment.
    first: Option<BalanceRead>,
    /// The latest balance that each node has returned.
    last: BTreeMap<usize, BalanceRead>,
    is_in_last_review: bool,
}

const fn amount(number: usize) -> u64 {
    number as u64 % AMOUNT_MAX + 1
}

impl Payments {
    pub(super) fn new(node_count: usize, tag: &str) -> Self {
        Self {
            node_count,
            prefix: format!("p{tag}"),
            payments: Vec::new(),
            first: None,
            last: BTreeMap::new(),
            is_in_last_review: false,
        }
    }

    fn pay(&self, number: usize) -> Value {
        json!({ "type": "pay", "payment": format!("{}{number}", self.prefix), "amount": amount(number) })
    }

    fn unresolved(&self) -> impl Iterator<Item = usize> {
        let numbered = self.payments.iter().enumerate();
        numbered
            .filter(|(_, payment)| payment.may_be_paid && payment.is_paid.is_none())
            .map(|(number, _)| number)
    }

    fn paid(&self) -> u64 {
        let paid =
            self.payments.iter().enumerate().filter(|(_, payment)| payment.is_paid == Some(true));
        paid.map(|(number, _)| amount(number)).sum()
    }

    fn changes(&self) -> impl Iterator<Item = BalanceChange> {
        self.last.values().filter_map(|last| {
            let first = self.first?;
            let amount = first.balance.abs_diff(last.balance);
            Some(BalanceChange { amount, reads: [first.index, last.index] })
        })
    }

    fn records(&self, change: u64) -> AccountRecords {
        let mut records = AccountRecords::default();
        records.cards.push(Card { id: 0, initial_balance: START, balance: START - change });
        for (number, payment) in self.payments.iter().enumerate() {
            let amount = amount(number);
            let number = number as u64;
            let is_paid = payment.is_paid == Some(true);
            let status = if is_paid { OrderStatus::Paid } else { OrderStatus::Unpaid };
            records.payments.push(Charge { order: number, card: 0, amount, is_paid });
            records.orders.push(Order { number, animals: Vec::new(), amount, status });
        }
        records
    }

    /// Checks that all attempts of a payment got the same result.
    fn check_results(&self, operations: &[Operation]) -> Step {
        for Payment { attempts, is_paid, .. } in &self.payments {
            let answered = || {
                attempts.iter().copied().filter(|attempt| operations[*attempt].result().is_some())
            };
            if let Some(other) = answered()
                .find(|attempt| Some(operations[*attempt].is_acknowledged_write()) != *is_paid)
            {
                let evidence = answered().take(1).chain([other]).collect();
                return violation(
                    BrokenRule::ChangedResult,
                    "One payment was both paid and declined.",
                    evidence,
                );
            }
        }
        Ok(())
    }
}

impl Workload for Payments {
    fn first_request(&self) -> Option<Value> {
        Some(json!({ "type": "read" }))
    }

    fn requests(&mut self, _: usize, rng: &mut Rng) -> Vec<Value> {
        if let Some(number) = self.unresolved().next()
            && rng.ratio(1, 2)
        {
            return vec![self.pay(number)];
        }
        if rng.ratio(1, 2) {
            return Vec::new();
        }
        // Sometimes send the payment twice at once, like a customer who double-clicks.
        vec![self.probe(None); if rng.ratio(1, 10) { 2 } else { 1 }]
    }

    fn probe(&mut self, _: Option<&str>) -> Value {
        self.payments.push(Payment::default());
        self.pay(self.payments.len() - 1)
    }

    fn may_lose(&self, _: &Value) -> bool {
        true
    }

    fn observe(&mut self, index: usize, operation: &Operation, rng: &mut Rng) -> Option<FollowUp> {
        if let Some(balance) = operation.result().and_then(|result| result["balance"].as_i64()) {
            let read = BalanceRead { index, balance };
            if self.first.is_none() {
                self.first = Some(read);
            } else {
                self.last.insert(operation.node, read);
            }
        }

        let number: usize = operation.text("payment").strip_prefix(&self.prefix)?.parse().ok()?;
        let payment = &mut self.payments[number];
        payment.attempts.push(index);
        payment.may_be_paid |= operation.outcome != Outcome::NotDone;
        if payment.is_paid.is_none() && operation.result().is_some() {
            payment.is_paid = Some(operation.is_acknowledged_write());
        }

        // Retry after an unknown outcome, and occasionally after a known one, to test idempotency.
        let repeats = payment.attempts.len() == 1
            && (operation.outcome == Outcome::Unknown || rng.ratio(1, 10));
        if !repeats {
            return None;
        }
        Some(FollowUp { request: self.pay(number), is_elsewhere: rng.ratio(1, 2) })
    }

    fn begin_review(&mut self, _: usize, is_last: bool) {
        self.is_in_last_review = is_last;
    }

    fn review(&mut self) -> Vec<(usize, Value)> {
        if !self.is_in_last_review {
            return Vec::new();
        }
        let mut requests: Vec<Value> = self.unresolved().map(|number| self.pay(number)).collect();
        // A balance may lag behind the payments, so keep reading until every balance has caught up.
        if requests.is_empty()
            && self.changes().min().is_none_or(|change| change.amount < self.paid())
        {
            requests.push(json!({ "type": "read" }));
        }
        let to_all_nodes =
            |request: Value| (0..self.node_count).map(move |node| (node, request.clone()));
        requests.into_iter().flat_map(to_all_nodes).collect()
    }

    fn progress(&self) -> u64 {
        let unresolved_count = self.unresolved().count() as u64;
        self.changes().map(|change| change.amount).fold(unresolved_count, u64::wrapping_add)
    }

    fn check(
        &self,
        operations: &[Operation],
        Circumstances { is_overdue, .. }: Circumstances,
    ) -> Step {
        self.check_results(operations)?;

        // Charging too much is always wrong. Charging too little may be lag, until the review has timed out.
        let paid = self.paid();
        let suspect = match self.changes().max() {
            Some(largest) if largest.amount > paid => Some(largest),
            _ if is_overdue => self.changes().min(),
            _ => None,
        };
        let Some(BalanceChange { amount: change, reads: balances }) = suspect else {
            return Ok(());
        };
        if check_accounts(&self.records(change), &[], true).is_none() {
            return Ok(());
        }

        let balances = balances.into_iter();
        let totals = format!(
            "the balance changed by {change}, but the acknowledged payments add up to {paid}"
        );
        if change < paid {
            return violation(
                BrokenRule::LostPayment,
                format!("Payments were lost: {totals}."),
                balances.collect(),
            );
        }

        let arrived = |payment: &Payment| -> Vec<usize> {
            payment
                .attempts
                .iter()
                .copied()
                .filter(|attempt| operations[*attempt].outcome != Outcome::NotDone)
                .collect()
        };
        let repeated =
            self.payments.iter().enumerate().filter(|(_, payment)| arrived(payment).len() > 1);
        let summary = format!(
            "Too much was charged: {totals}. {} payments were retried with their original ids. One of these \
             payments is shown below.",
            repeated.clone().count()
        );

        // Prefer a payment whose amount equals the excess, because it is the likely duplicate.
        let example = repeated.min_by_key(|(number, _)| amount(*number) != change - paid);
        let attempts = example.map(|(_, payment)| arrived(payment)).unwrap_or_default();
        violation(
            BrokenRule::ChargedTwice,
            summary,
            balances.chain(attempts.into_iter().take(3)).collect(),
        )
    }
}
