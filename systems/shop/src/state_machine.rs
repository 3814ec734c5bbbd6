//! [`ShopMachine`]: applies log entries to the shop's tables.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryKind, FatalError, Growth, ReadView, StateMachine,
    TableId, Tables, Wire, command_name,
};

use crate::{
    basket, checkout,
    command::Command,
    order::{AnimalId, Order, OrderId, OrderState, PaymentResult},
    response::Response,
    store::{self, ANIMALS, AVAILABLE, DEADLINES, METADATA, ORDER_LISTS, OUTBOX, ShopState, key},
};

/// The shop as a state machine. It has no fields: all of its state is in the tables.
#[derive(Clone, Copy, Debug, Default)]
pub struct ShopMachine;

/// Executes a command at a moment of cluster time.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn handle(
    tables: &mut Tables,
    command: &Command,
    now: ClusterTime,
) -> Result<Response, FatalError> {
    match command {
        Command::AddAnimal(animal) => {
            let id = store::next_number(tables, b"animal")?;
            store::save(tables, ANIMALS, &key(id), animal)?;
            tables.put(AVAILABLE, &key(id), b"")?;
            Ok(Response::Added(AnimalId(id)))
        }
        Command::AddCustomer { customer, password_hash, secret } => {
            basket::add_customer(tables, customer, password_hash, secret)
        }
        Command::AddToBasket { customer, animal } => basket::add_animal(tables, customer, *animal),
        Command::RemoveFromBasket { customer, animal } => {
            basket::remove_animal(tables, customer, *animal)
        }
        Command::PlaceOrder(checkout) => checkout::place_order(tables, checkout, now),
        Command::RecordPaymentResult { order_id, result } => {
            checkout::record_result(tables, *order_id, *result)
        }
        Command::SetBank(bank) => {
            store::save(tables, METADATA, b"bank", bank)?;
            Ok(Response::Done)
        }
    }
}

impl StateMachine for ShopMachine {
    const HELD: &'static [TableId] = &[METADATA];

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        checkout::cancel_overdue(tables, entry.cluster_time())?;
        if entry.kind() != EntryKind::Command {
            return Ok(());
        }
        let command = Command::from_bytes(entry.data().clone()).map_err(|malformed| {
            let id = entry.id();
            FatalError::StateMachine(format!(
                "entry {id}: {malformed}; run the same version as the other nodes"
            ))
        })?;
        let response = handle(tables, &command, entry.cluster_time())?;
        if let Some(origin) = entry.origin() {
            outcome.respond(origin, response.to_bytes());
        }
        Ok(())
    }

    fn describe(command: &Bytes) -> String {
        command_name::<Command>(command)
    }

    /// A full disk must not keep an order open once its card has been charged. Ending an order only replaces or deletes
    /// rows.
    fn admission_growth(command: &Bytes) -> Growth {
        match Command::from_bytes(command.clone()) {
            Ok(Command::RecordPaymentResult { .. } | Command::RemoveFromBasket { .. }) => {
                Growth::None
            }
            _ => Growth::Unbounded,
        }
    }

    /// The only query returns the whole [`ShopState`].
    fn query(view: &ReadView, _: Bytes) -> Result<Bytes, FatalError> {
        Ok(ShopState::read(view)?.to_bytes())
    }

    /// The earliest deadline of an order that waits for the bank.
    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        let first = view.scan(DEADLINES, &store::first_key(view, DEADLINES)?, None, 1)?;
        first.first().map(|(row, _)| store::read_number(&row[..8]).map(ClusterTime)).transpose()
    }

    /// Checks that each animal is available or belongs to exactly one order, that each open order has an outbox
    /// message, and that each customer's list contains that customer's orders.
    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        let ShopState { available, orders, .. } = ShopState::read(view)?;
        let mut owners = BTreeMap::new();
        let mut open_orders = Vec::new();
        let mut deadlines = Vec::new();
        for (order_id, order) in &orders {
            if order.state.is_open() || order.state == OrderState::Ended(PaymentResult::Paid) {
                for animal in &order.animals {
                    let previous_owner = owners.insert(*animal, *order_id);
                    assert_eq!(previous_owner, None, "an animal belongs to one order at most");
                }
            }
            open_orders.extend(order.state.is_open().then_some(key(order_id.0).to_vec()));
            deadlines.extend(
                (order.state == OrderState::Held)
                    .then(|| checkout::deadline_key(order.deadline, *order_id).to_vec()),
            );
        }
        for (row, animal) in view.scan(ANIMALS, b"", None, usize::MAX)? {
            let id = AnimalId(store::read_number(&row)?);
            let animal = crate::Animal::from_bytes(animal).expect("an encoded animal");
            let owner = owners.get(&id).copied().unwrap_or(OrderId(0));
            assert_eq!(animal.order, owner, "an animal refers to the order that has it");
            assert_eq!(
                available.contains(&id),
                owner == OrderId(0),
                "an animal without an order is available"
            );
        }
        deadlines.sort_unstable();
        let rows = |table| -> Result<Vec<Bytes>, FatalError> {
            let rows = view.scan(table, b"", None, usize::MAX)?;
            Ok(rows.into_iter().map(|(row, _)| row).collect())
        };
        assert_eq!(rows(OUTBOX)?, open_orders, "each order without a result has an outbox message");
        assert_eq!(rows(DEADLINES)?, deadlines, "each held order has a deadline");
        check_order_lists(view, &orders, &rows(ORDER_LISTS)?)
    }
}

/// Checks that each listed order exists, and that each order since the first listed one is in its customer's list.
fn check_order_lists(
    view: &ReadView,
    orders: &[(OrderId, Order)],
    listed: &[Bytes],
) -> Result<(), FatalError> {
    let last_unlisted = store::last_unlisted(view)?.unwrap_or(OrderId(u64::MAX));
    let list_key = |(id, order): &(OrderId, Order)| store::list_key(&order.customer, *id);
    let existing: BTreeSet<Vec<u8>> = orders.iter().map(list_key).collect();
    let listed: BTreeSet<Vec<u8>> = listed.iter().map(|row| row.to_vec()).collect();
    assert!(listed.is_subset(&existing), "a listed order exists and belongs to that customer");
    let mut newer = orders.iter().filter(|(id, _)| *id > last_unlisted);
    assert!(newer.all(|order| listed.contains(&list_key(order))), "each newer order is listed");
    Ok(())
}
