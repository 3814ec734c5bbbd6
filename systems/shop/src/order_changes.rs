//! [`OrderChanges`]: tells which orders have changed, so that a node wakes only the customers whom an entry concerns.

use alloc::vec::Vec;

use kernel::{FatalError, ReadView, tables::WriteCursor};

use crate::{
    order::{OrderId, OrderState},
    store::{self, ORDERS},
};

/// A cursor over the changes to the orders.
#[derive(Debug)]
pub struct OrderChanges(WriteCursor);

impl Default for OrderChanges {
    fn default() -> Self {
        Self(WriteCursor::new(ORDERS))
    }
}

impl OrderChanges {
    /// Advances to a later view and returns the orders that have changed since the previous view, excluding baskets;
    /// `None` if any order may have changed.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn advance(&mut self, view: &ReadView) -> Result<Option<Vec<OrderId>>, FatalError> {
        let Some(rows) = self.0.advance(view) else {
            return Ok(None);
        };
        let mut changed = Vec::new();
        for row in rows {
            let id = OrderId(store::read_number(&row)?);
            if store::order(view, id)?.is_some_and(|order| order.state != OrderState::Basket) {
                changed.push(id);
            }
        }
        Ok(Some(changed))
    }
}
