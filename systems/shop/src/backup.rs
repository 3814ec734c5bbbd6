//! Backups: what one contains, and what a restore changes.

use bytes::Bytes;
use kernel::{FatalError, TableId, Tables, Wire, tables::successor};

use crate::{
    order::{Order, OrderId, OrderState},
    store::{self, ANIMALS, CUSTOMERS, Customer, METADATA, ORDERS, key},
};

/// What a row adds to the summary of a backup: an animal, a customer or an order.
#[must_use]
pub fn count_row((table, _, value): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    match *table {
        ANIMALS => Some(("animals", 1)),
        CUSTOMERS => Some(("customers", 1)),
        ORDERS if Order::from_bytes(value.clone()).ok()?.state != OrderState::Basket => {
            Some(("orders", 1))
        }
        _ => None,
    }
}

/// Skips `bump` animal ids and order ids, which the old cluster may have used after the backup.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn skip_numbers(tables: &mut Tables, bump: u64) -> Result<(), FatalError> {
    for name in [b"animal", b"number"] {
        let last = store::next_number(tables, name)? - 1;
        tables.put(METADATA, name, &key(last + bump))?;
    }
    Ok(())
}

/// Assigns a new id to the basket of the first customer at or after the name `from`, and returns where to continue. The
/// basket may have been ordered after the backup, in which case its old id already identifies that payment.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn renumber_basket(tables: &mut Tables, from: &[u8]) -> Result<Option<Bytes>, FatalError> {
    let Some((name, _)) = tables.scan(CUSTOMERS, from, None, 1)?.pop() else {
        return Ok(None);
    };
    if let Some(customer) = store::customer(tables, &name)?
        && let Some(content) = store::order(tables, customer.basket)?
    {
        let basket = OrderId(store::next_number(tables, b"number")?);
        tables.delete(ORDERS, &key(customer.basket.0))?;
        store::save(tables, ORDERS, &key(basket.0), &content)?;
        store::save(tables, CUSTOMERS, &name, &Customer { basket, ..customer })?;
    }
    Ok(Some(successor(&name)))
}
