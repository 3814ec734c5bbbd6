//! The saga of an order: it reserves the animals, asks the bank for the money, and releases the animals if the payment
//! fails.

use kernel::{ClusterTime, FatalError, Tables, Wire};

use crate::{
    OUTBOX_BATCH_MAX, basket,
    command::Checkout,
    order::{AnimalId, Order, OrderId, OrderState, PaymentResult},
    response::{Refusal, Response},
    store::{self, ANIMALS, AVAILABLE, DEADLINES, ORDERS, OUTBOX, key},
};

/// Reserves all animals of the basket, and puts the payment request to the bank into the outbox, in the same log entry.
pub(crate) fn place_order(
    tables: &mut Tables,
    checkout: &Checkout,
    now: ClusterTime,
) -> Result<Response, FatalError> {
    let Checkout { customer, order_id, card, timeout_ms, expected } = checkout;
    let own_order = store::order(tables, *order_id)?.filter(|order| order.customer == *customer);
    let Some(mut order) = own_order else {
        return Ok(Response::Refused(Refusal::NoSuchOrder));
    };
    if !expected.matches(&order) {
        return Ok(Response::Refused(Refusal::BasketChanged(order.amount)));
    }
    if order.state != OrderState::Basket {
        // The order id is the idempotency key: a double click, or a second device, gets the order that exists.
        return Ok(Response::Order(*order_id, order));
    }
    if order.animals.is_empty() {
        return Ok(Response::Refused(Refusal::EmptyBasket));
    }
    for animal_id in &order.animals {
        if store::animal(tables, *animal_id)?.is_none_or(|animal| animal.order != OrderId(0)) {
            return Ok(Response::Refused(Refusal::AnimalUnavailable(*animal_id)));
        }
    }
    for animal_id in &order.animals {
        assign_animal(tables, *animal_id, *order_id)?;
    }
    order.card = *card;
    order.deadline = now.after(core::time::Duration::from_millis(*timeout_ms));
    order.state = OrderState::Held;
    store::save(tables, ORDERS, &key(order_id.0), &order)?;
    store::insert_row(tables, OUTBOX, &key(order_id.0))?;
    store::insert_row(tables, DEADLINES, &deadline_key(order.deadline, *order_id))?;
    let account = store::customer(tables, customer)?.expect("a basket belongs to a customer");
    basket::open_basket(tables, customer, account)?;
    store::list_order(tables, customer, *order_id)?;
    Ok(Response::Order(*order_id, order))
}

/// Ends an order with the bank's response. A duplicate response changes nothing, because the order has already ended.
pub(crate) fn record_result(
    tables: &mut Tables,
    order_id: OrderId,
    result: PaymentResult,
) -> Result<Response, FatalError> {
    let Some(mut order) = store::order(tables, order_id)? else {
        return Ok(Response::Refused(Refusal::NoSuchOrder));
    };
    if !order.state.is_open() {
        let is_duplicate = order.state == OrderState::Ended(result);
        let conflict = Response::Refused(Refusal::ResultConflict);
        return Ok(if is_duplicate { Response::Order(order_id, order) } else { conflict });
    }
    order.state = OrderState::Ended(result);
    store::save(tables, ORDERS, &key(order_id.0), &order)?;
    store::delete_row(tables, OUTBOX, &key(order_id.0))?;
    store::delete_row(tables, DEADLINES, &deadline_key(order.deadline, order_id))?;
    if result != PaymentResult::Paid {
        release_animals(tables, &order)?;
    }
    Ok(Response::Order(order_id, order))
}

/// Asks the bank to cancel the payments that are overdue. Until it has responded, their animals stay reserved: the card
/// may already have been charged.
pub(crate) fn cancel_overdue(tables: &mut Tables, now: ClusterTime) -> Result<(), FatalError> {
    let end = key(now.0.saturating_add(1));
    for (row, _) in tables.scan(
        DEADLINES,
        &store::first_key(tables, DEADLINES)?,
        Some(&end),
        OUTBOX_BATCH_MAX,
    )? {
        let order_id = store::read_number(&row)?;
        let order =
            store::order(tables, OrderId(order_id))?.expect("a deadline belongs to an order");
        store::save(
            tables,
            ORDERS,
            &key(order_id),
            &Order { state: OrderState::Cancelling, ..order },
        )?;
        store::delete_row(tables, DEADLINES, &row)?;
    }
    Ok(())
}

/// Releases the animals of an order that was not paid, and puts them back into the customer's basket. That basket has
/// another id, so a new attempt to pay has a new idempotency key.
fn release_animals(tables: &mut Tables, order: &Order) -> Result<(), FatalError> {
    for animal_id in &order.animals {
        assign_animal(tables, *animal_id, OrderId(0))?;
        basket::add_animal(tables, &order.customer, *animal_id)?;
    }
    Ok(())
}

/// Assigns an animal to an order, or to nobody.
fn assign_animal(
    tables: &mut Tables,
    animal_id: AnimalId,
    owner: OrderId,
) -> Result<(), FatalError> {
    let mut animal = store::animal(tables, animal_id)?.expect("an animal of an order exists");
    animal.order = owner;
    tables.put(ANIMALS, &key(animal_id.0), &animal.to_bytes())?;
    if owner == OrderId(0) {
        tables.put(AVAILABLE, &key(animal_id.0), b"")
    } else {
        tables.delete(AVAILABLE, &key(animal_id.0)).map(drop)
    }
}

pub(crate) fn deadline_key(deadline: ClusterTime, order_id: OrderId) -> [u8; 16] {
    let mut row = [0; 16];
    row[..8].copy_from_slice(&key(deadline.0));
    row[8..].copy_from_slice(&key(order_id.0));
    row
}
