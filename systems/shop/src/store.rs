//! The shop's tables, and functions that read them.
//!
//! ```text
//! table 64 metadata    `animal`, `number`       the last id that was given, u64
//!                      `secret`, `bank`         the secret key for signatures; the bank's address
//!                      69, 70                   the first key of that table
//!                      `listed`                 orders up to this one may be missing in table 71, u64
//! table 65 animals     animal                   the animal
//! table 66 available   animal                   nothing: the animal can be bought
//! table 67 customers   name                     basket u64 | password hash
//! table 68 orders      order                    the basket, later the order
//! table 69 outbox      order                    nothing: the bank has not responded about this order
//! table 70 deadlines   deadline, order          nothing: the payment is cancelled at that time
//! table 71 order lists length of the name u64, name, order    nothing: the customer has this order
//! ```
//! Numbers in keys are big-endian, so that the rows are sorted by number.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, FormatVersion, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, successor},
};

use crate::{
    ORDER_LISTS_SINCE,
    command::BankEndpoint,
    order::{Animal, AnimalId, Order, OrderId, OrderState, OutboxMessage},
};

pub(crate) const METADATA: TableId = TableId(64);
pub(crate) const ANIMALS: TableId = TableId(65);
pub(crate) const AVAILABLE: TableId = TableId(66);
pub(crate) const CUSTOMERS: TableId = TableId(67);
pub(crate) const ORDERS: TableId = TableId(68);
pub(crate) const OUTBOX: TableId = TableId(69);
pub(crate) const DEADLINES: TableId = TableId(70);
pub(crate) const ORDER_LISTS: TableId = TableId(71);

/// The row of [`METADATA`] with the last order that may be missing in [`ORDER_LISTS`].
const LISTED: &[u8] = b"listed";

/// How many rows are read at a time in the search for orders.
const ROWS_AT_ONCE: usize = 256;

/// A customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Customer {
    /// The basket that the customer has not ordered yet.
    pub basket: OrderId,
    /// The hash of the password.
    pub password_hash: Bytes,
}

/// Everything that a checker needs to know of a shop.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShopState {
    /// The animals that can be bought.
    pub available: Vec<AnimalId>,
    /// The orders, without baskets.
    pub orders: Vec<(OrderId, Order)>,
    /// The orders that have a message to the bank in the outbox.
    pub unanswered: Vec<OrderId>,
}

impl ShopState {
    /// Reads the state at one moment.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read, as for all functions below.
    pub fn read(view: &impl ReadTables) -> Result<Self, FatalError> {
        let available = available_animals(view, AnimalId(0), usize::MAX)?
            .into_iter()
            .map(|(id, _)| id)
            .collect();
        let unanswered = outbox(view, OrderId(0), usize::MAX)?
            .into_iter()
            .map(|message| message.order)
            .collect();
        Ok(Self { available, orders: orders(view, OrderId(0), usize::MAX)?, unanswered })
    }

    /// The messages to the bank that were not answered yet.
    pub fn outbox(&self) -> impl Iterator<Item = OutboxMessage> {
        let is_unanswered = |order_id| self.unanswered.contains(order_id);
        let orders = self.orders.iter().filter(move |(order_id, _)| is_unanswered(order_id));
        orders.filter_map(|(order_id, order)| order.outbox_message(*order_id))
    }
}

/// Reads an animal.
///
/// # Errors
/// As [`ShopState::read`].
pub fn animal(view: &impl ReadTables, id: AnimalId) -> Result<Option<Animal>, FatalError> {
    load(view, ANIMALS, &key(id.0))
}

/// Lists the animals that can be bought, starting after the id `after`.
///
/// # Errors
/// As [`ShopState::read`].
pub fn available_animals(
    view: &impl ReadTables,
    after: AnimalId,
    limit: usize,
) -> Result<Vec<(AnimalId, Animal)>, FatalError> {
    let mut animals = Vec::new();
    for id in read_ids(view, AVAILABLE, after.0, limit)? {
        let animal = animal(view, AnimalId(id))?.expect("an available animal exists");
        animals.push((AnimalId(id), animal));
    }
    Ok(animals)
}

/// Reads a customer.
///
/// # Errors
/// As [`ShopState::read`].
pub fn customer(view: &impl ReadTables, name: &[u8]) -> Result<Option<Customer>, FatalError> {
    load(view, CUSTOMERS, name)
}

/// Reads a basket or an order.
///
/// # Errors
/// As [`ShopState::read`].
pub fn order(view: &impl ReadTables, order_id: OrderId) -> Result<Option<Order>, FatalError> {
    load(view, ORDERS, &key(order_id.0))
}

/// Lists the first `limit` orders after `after`. Baskets are left out.
///
/// # Errors
/// As [`ShopState::read`].
pub fn orders(
    view: &impl ReadTables,
    after: OrderId,
    limit: usize,
) -> Result<Vec<(OrderId, Order)>, FatalError> {
    find_orders(view, after, OrderId(u64::MAX), limit, |_| true)
}

/// Lists the first `limit` orders of a customer after `after`, without the basket.
///
/// # Errors
/// As [`ShopState::read`].
pub fn orders_of(
    view: &impl ReadTables,
    customer: &[u8],
    after: OrderId,
    limit: usize,
) -> Result<Vec<(OrderId, Order)>, FatalError> {
    // Orders that predate the lists are found by scanning all orders up to the last unlisted order.
    let unlisted = last_unlisted(view)?.unwrap_or(OrderId(u64::MAX));
    let mut found = BTreeMap::from_iter(find_orders(view, after, unlisted, limit, |order| {
        order.customer == customer
    })?);
    let first = successor(&list_key(customer, after));
    let end = list_key(customer, OrderId(u64::MAX));
    for (row, _) in view.scan(ORDER_LISTS, &first, Some(&end), limit)? {
        let id = OrderId(read_number(&row)?);
        found.insert(id, order(view, id)?.expect("a listed order exists"));
    }
    Ok(found.into_iter().take(limit).collect())
}

/// Finds the first `limit` orders after `after` and up to `last` that `is_wanted` accepts. Baskets are left out.
fn find_orders(
    view: &impl ReadTables,
    after: OrderId,
    last: OrderId,
    limit: usize,
    is_wanted: impl Fn(&Order) -> bool,
) -> Result<Vec<(OrderId, Order)>, FatalError> {
    let mut found = Vec::new();
    let mut from = successor(&key(after.0));
    let end = successor(&key(last.0));
    while found.len() < limit && from < end {
        let rows = view.scan(ORDERS, &from, Some(&end), ROWS_AT_ONCE)?;
        let Some((last_key, _)) = rows.last() else {
            break;
        };
        from = successor(last_key);
        for (key, row) in rows {
            let order = Order::from_bytes(row).map_err(corrupt)?;
            if order.state != OrderState::Basket && is_wanted(&order) {
                found.push((OrderId(read_number(&key)?), order));
            }
        }
    }
    found.truncate(limit);
    Ok(found)
}

/// Adds an order to its customer's list, provided that all members support these lists.
pub(crate) fn list_order(
    tables: &mut Tables,
    customer: &[u8],
    order_id: OrderId,
) -> Result<(), FatalError> {
    if FormatVersion::of_group(tables)? < ORDER_LISTS_SINCE {
        return Ok(());
    }
    if last_unlisted(tables)?.is_none() {
        let last = tables.get(METADATA, b"number")?.expect("an order has a number");
        tables.put(METADATA, LISTED, &last)?;
    }
    tables.put(ORDER_LISTS, &list_key(customer, order_id), b"")
}

/// The last order that may be missing in its customer's list; `None` while there are no lists.
pub(crate) fn last_unlisted(view: &impl ReadTables) -> Result<Option<OrderId>, FatalError> {
    view.get(METADATA, LISTED)?.map(|row| read_number(&row).map(OrderId)).transpose()
}

/// The row key of an order in its customer's list.
pub(crate) fn list_key(customer: &[u8], order_id: OrderId) -> Vec<u8> {
    [&key(customer.len() as u64)[..], customer, &key(order_id.0)].concat()
}

/// Lists the first messages in the outbox, beginning with that of the order `from`.
///
/// # Errors
/// As [`ShopState::read`].
pub fn outbox(
    view: &impl ReadTables,
    from: OrderId,
    limit: usize,
) -> Result<Vec<OutboxMessage>, FatalError> {
    let mut messages = Vec::new();
    let first = first_key(view, OUTBOX)?;
    for (row, _) in view.scan(OUTBOX, (&*first).max(&key(from.0)), None, limit)? {
        let id = OrderId(read_number(&row)?);
        messages.extend(order(view, id)?.and_then(|order| order.outbox_message(id)));
    }
    Ok(messages)
}

/// Reads the secret key that signs login tokens and idempotency keys; nothing while there are no customers.
///
/// # Errors
/// As [`ShopState::read`].
pub fn secret(view: &impl ReadTables) -> Result<Option<Bytes>, FatalError> {
    view.get(METADATA, b"secret")
}

/// Reads the bank's address, if it is set.
///
/// # Errors
/// As [`ShopState::read`].
pub fn bank(view: &impl ReadTables) -> Result<Option<BankEndpoint>, FatalError> {
    load(view, METADATA, b"bank")
}

/// Takes the next number of a counter, which begins with 1.
pub(crate) fn next_number(tables: &mut Tables, name: &[u8]) -> Result<u64, FatalError> {
    let last = tables.get(METADATA, name)?.map_or(Ok(0), |row| read_number(&row))?;
    tables.put(METADATA, name, &key(last + 1))?;
    Ok(last + 1)
}

/// Reads the first key of a table that is used as a queue, such as the outbox. A scan from the beginning would have to
/// skip all rows that were deleted since the last flush.
pub(crate) fn first_key(view: &impl ReadTables, table: TableId) -> Result<Bytes, FatalError> {
    Ok(view.get(METADATA, &[table.0])?.unwrap_or_default())
}

/// Inserts a row into a table that is used as a queue.
pub(crate) fn insert_row(
    tables: &mut Tables,
    table: TableId,
    row: &[u8],
) -> Result<(), FatalError> {
    if *row < *first_key(tables, table)? {
        tables.put(METADATA, &[table.0], row)?;
    }
    tables.put(table, row, b"")
}

/// Deletes a row from a table that is used as a queue.
pub(crate) fn delete_row(
    tables: &mut Tables,
    table: TableId,
    row: &[u8],
) -> Result<(), FatalError> {
    if !tables.delete(table, row)? {
        return Ok(());
    }
    let first = tables.scan(table, &first_key(tables, table)?, None, 1)?;
    let first = first.first().map_or_else(|| successor(row), |(first, _)| first.clone());
    tables.put(METADATA, &[table.0], &first)
}

/// Reads the row of `key`, if there is one.
pub(crate) fn load<T: Wire>(
    view: &impl ReadTables,
    table: TableId,
    key: &[u8],
) -> Result<Option<T>, FatalError> {
    view.get(table, key)?.map(|row| T::from_bytes(row).map_err(corrupt)).transpose()
}

pub(crate) fn save(
    tables: &mut Tables,
    table: TableId,
    key: &[u8],
    row: &impl Wire,
) -> Result<(), FatalError> {
    tables.put(table, key, &row.to_bytes())
}

pub(crate) const fn key(number: u64) -> [u8; 8] {
    number.to_be_bytes()
}

/// Decodes the number at the end of a key.
pub(crate) fn read_number(key: &[u8]) -> Result<u64, FatalError> {
    let bytes = key.last_chunk().ok_or_else(|| corrupt(DecodeError("a number of eight bytes")))?;
    Ok(u64::from_be_bytes(*bytes))
}

/// Lists the first ids of a table after `after`.
fn read_ids(
    view: &impl ReadTables,
    table: TableId,
    after: u64,
    limit: usize,
) -> Result<Vec<u64>, FatalError> {
    let rows = view.scan(table, &successor(&key(after)), None, limit)?;
    rows.iter().map(|(key, _)| read_number(key)).collect()
}

fn corrupt(malformed: DecodeError) -> FatalError {
    FatalError::Corrupt(alloc::format!("a row of the shop is malformed: {malformed}"))
}

impl Wire for Customer {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.basket.0);
        writer.put_bytes(&self.password_hash);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { basket: OrderId(reader.take_u64()?), password_hash: reader.take_bytes()? })
    }
}

impl Wire for ShopState {
    fn encode(&self, writer: &mut Writer) {
        writer.put_list(&self.available);
        writer.put_count(self.orders.len());
        for (number, order) in &self.orders {
            writer.put_u64(number.0);
            order.encode(writer);
        }
        writer.put_list(&self.unanswered);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut state = Self { available: reader.take_list()?, ..Self::default() };
        for _ in 0..reader.take_u32()? {
            state.orders.push((OrderId(reader.take_u64()?), Order::decode(reader)?));
        }
        state.unanswered = reader.take_list()?;
        Ok(state)
    }
}
