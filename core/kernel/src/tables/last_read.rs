//! [`LastRead`]: caches the last value that was read from the layers below the active writes.
//!
//! Most commands read a key and then write or delete it, and the digest needs the old value. Without this, the
//! storage would be searched twice.

use alloc::{borrow::ToOwned, vec::Vec};
use core::cell::RefCell;

use bytes::Bytes;

use super::merge::Layers;
use crate::outcome::FatalError;

/// A full key and its value. The key is empty if there is none.
#[derive(Debug, Default)]
pub(super) struct LastRead(RefCell<(Vec<u8>, Option<Bytes>)>);

impl LastRead {
    /// The value of a full key below the active writes.
    pub(super) fn get(&self, layers: Layers<'_>, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let (last_key, value) = &mut *self.0.borrow_mut();
        if last_key != key {
            *value = layers.get_below_active(key)?;
            key.clone_into(last_key);
        }
        Ok(value.clone())
    }

    /// Must be called whenever values change in the layers below the active writes.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }
}
