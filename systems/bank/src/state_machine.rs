//! [`BankMachine`]: applies log entries to the bank's tables.

use alloc::{format, string::String};

use bytes::Bytes;
use kernel::{
    AppliedResponses, Entry, EntryKind, FatalError, ReadView, StateMachine, Tables, Wire,
    command_name,
};

use crate::{
    command::{CardToken, Command},
    response::{PaymentResult, Response},
    store::{self, BankState, CARDS, Card, PAYMENTS, Payment, SECRET},
};

/// The bank as a state machine. It has no fields: all of its state is in the tables.
#[derive(Clone, Copy, Debug, Default)]
pub struct BankMachine;

/// Executes a command.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn handle(tables: &mut Tables, command: &Command) -> Result<Response, FatalError> {
    match command {
        Command::SetSecret { secret } => {
            if store::secret(tables)?.is_none() {
                tables.put(SECRET, b"", secret)?;
            }
            Ok(Response::Done)
        }
        Command::OpenCard { card, last_four, balance } => {
            let key = card.0.to_be_bytes();
            if let Some(card) = store::load(tables, CARDS, &key)? {
                return Ok(Response::Card(card));
            }
            let card = Card { last_four: *last_four, initial_balance: *balance, balance: *balance };
            store::save(tables, CARDS, &key, &card)?;
            Ok(Response::Card(card))
        }
        Command::Pay { idempotency_key, card, amount } => {
            pay(tables, idempotency_key, *card, *amount)
        }
        Command::Cancel { idempotency_key } => cancel(tables, idempotency_key),
    }
}

fn pay(
    tables: &mut Tables,
    idempotency_key: &[u8],
    card: CardToken,
    amount: u64,
) -> Result<Response, FatalError> {
    if let Some(stored) = store::load::<Payment>(tables, PAYMENTS, idempotency_key)? {
        // A tombstone has neither card nor amount: it blocks any payment with its key.
        let is_retry = stored.card == card && stored.amount == amount;
        let has_result = is_retry || stored.result == PaymentResult::Cancelled;
        return Ok(if has_result { Response::Payment(stored.result) } else { Response::KeyReused });
    }
    let card_key = card.0.to_be_bytes();
    let stored_card: Option<Card> = store::load(tables, CARDS, &card_key)?;
    let debited_card = stored_card
        .and_then(|card| Some(Card { balance: card.balance.checked_sub(amount)?, ..card }));
    let result = if debited_card.is_some() { PaymentResult::Paid } else { PaymentResult::Declined };
    if let Some(card) = &debited_card {
        store::save(tables, CARDS, &card_key, card)?;
    }
    store::save(tables, PAYMENTS, idempotency_key, &Payment { card, amount, result })?;
    Ok(Response::Payment(result))
}

/// Cancels a payment. If it was executed, its result stands. Otherwise a tombstone blocks a payment request that may
/// still arrive.
fn cancel(tables: &mut Tables, idempotency_key: &[u8]) -> Result<Response, FatalError> {
    if let Some(stored) = store::load::<Payment>(tables, PAYMENTS, idempotency_key)? {
        return Ok(Response::Payment(stored.result));
    }
    let result = PaymentResult::Cancelled;
    store::save(
        tables,
        PAYMENTS,
        idempotency_key,
        &Payment { card: CardToken(0), amount: 0, result },
    )?;
    Ok(Response::Payment(result))
}

impl StateMachine for BankMachine {
    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        if entry.kind() != EntryKind::Command {
            return Ok(());
        }
        let command = Command::from_bytes(entry.data().clone()).map_err(|malformed| {
            let id = entry.id();
            FatalError::StateMachine(format!(
                "entry {id}: {malformed}; run the same version as the other nodes"
            ))
        })?;
        let response = handle(tables, &command)?;
        if let Some(origin) = entry.origin() {
            outcome.respond(origin, response.to_bytes());
        }
        Ok(())
    }

    fn describe(command: &Bytes) -> String {
        command_name::<Command>(command)
    }

    /// The only query returns the bank's whole state.
    fn query(view: &ReadView, _: Bytes) -> Result<Bytes, FatalError> {
        Ok(BankState::read(view)?.to_bytes())
    }

    /// Checks that everything that was debited from a card is recorded as a payment.
    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        let BankState { cards, payments } = BankState::read(view)?;
        for (token, card) in cards {
            let card_payments = payments.iter().filter(|(_, payment)| payment.card == token);
            let paid = card_payments.filter(|(_, payment)| payment.result == PaymentResult::Paid);
            let paid: u64 = paid.map(|(_, payment)| payment.amount).sum();
            assert_eq!(
                card.initial_balance,
                card.balance + paid,
                "initial balance = balance + payments"
            );
        }
        Ok(())
    }
}
