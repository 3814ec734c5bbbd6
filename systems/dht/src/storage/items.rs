//! The values that other nodes store here.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use kernel::Instant;

use crate::{id::Id, item::Item, krpc::KrpcError};

/// The maximum number of stored values, about 4 MiB in total. Beyond it, the value farthest from this node's id is
/// evicted.
pub const ITEMS_MAX: usize = 4096;
/// How long a value is stored after it was last put (BEP 44).
const ITEM_LIFETIME: Duration = Duration::from_secs(2 * 3600);

/// The stored values, by id.
#[derive(Debug, Default)]
pub struct Items {
    items: BTreeMap<Id, (Instant, Item)>,
}

impl Items {
    /// Stores a valid item. It can replace an older one.
    ///
    /// # Errors
    /// As BEP 44 says: [`KrpcError::CasMismatch`] if `compare` is not the sequence number of the stored value, and
    /// [`KrpcError::SequenceTooLow`] if the stored value is newer, or has the same number and different content.
    pub fn put(
        &mut self,
        now: Instant,
        own: Id,
        item: Item,
        compare: Option<i64>,
    ) -> Result<(), KrpcError> {
        let target = item.target();
        if let Some((_, old)) = self.items.get(&target) {
            check_replacement(old, &item, compare)?;
        } else if self.items.len() >= ITEMS_MAX {
            self.evict_farthest(own);
        }
        self.items.insert(target, (now.after(ITEM_LIFETIME), item));
        Ok(())
    }

    /// The value under an id.
    #[must_use]
    pub fn get(&self, target: Id) -> Option<&Item> {
        self.items.get(&target).map(|(_, item)| item)
    }

    /// Deletes values that were not put for two hours.
    pub fn expire(&mut self, now: Instant) {
        self.items.retain(|_, (end, _)| *end > now);
    }

    /// All values with their ids.
    pub fn iter(&self) -> impl Iterator<Item = (Id, &Item)> {
        self.items.iter().map(|(target, (_, item))| (*target, item))
    }

    /// The number of values.
    #[must_use]
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// True if there are no values.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    fn evict_farthest(&mut self, own: Id) {
        let ids: Vec<Id> = self.items.keys().copied().collect();
        if let Some(farthest) = ids.into_iter().max_by_key(|target| target.distance(own)) {
            self.items.remove(&farthest);
        }
    }
}

/// Checks whether an item may replace another one with the same id.
///
/// # Errors
/// As [`Items::put`].
pub fn check_replacement(old: &Item, new: &Item, compare: Option<i64>) -> Result<(), KrpcError> {
    let (Some(old_signature), Some(new_signature)) = (&old.signature, &new.signature) else {
        return Ok(());
    };
    if compare.is_some_and(|expected| expected != old_signature.sequence) {
        return Err(KrpcError::CasMismatch);
    }
    let is_same = old_signature.sequence == new_signature.sequence && old.value == new.value;
    if is_same || new_signature.sequence > old_signature.sequence {
        Ok(())
    } else {
        Err(KrpcError::SequenceTooLow)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use bytes::Bytes;

    use super::{ITEMS_MAX, Id, Instant, Item, Items, KrpcError};
    use crate::bencode;

    const HOUR: u64 = 3_600_000_000_000;

    fn number(number: i64) -> Bytes {
        let mut bytes = Vec::new();
        bencode::integer(&mut bytes, number);
        Bytes::from(bytes)
    }

    fn signed(sequence: i64, value: i64) -> Item {
        Item::signed(&[1; 32], Bytes::new(), sequence, number(value))
    }

    #[test]
    fn only_a_newer_value_replaces_a_stored_one() {
        let mut items = Items::default();
        let own = Id([0; 20]);
        let mut put =
            |sequence, value, compare| items.put(Instant(0), own, signed(sequence, value), compare);
        assert_eq!(put(5, 1, None), Ok(()));
        assert_eq!(put(5, 1, None), Ok(()));
        assert_eq!(put(5, 2, None), Err(KrpcError::SequenceTooLow));
        assert_eq!(put(4, 1, None), Err(KrpcError::SequenceTooLow));
        assert_eq!(put(6, 1, Some(4)), Err(KrpcError::CasMismatch));
        assert_eq!(put(6, 1, Some(5)), Ok(()));
        assert_eq!(items.len(), 1);
    }

    #[test]
    fn a_value_that_is_not_put_again_expires_after_two_hours() {
        let mut items = Items::default();
        let own = Id([0; 20]);
        items.put(Instant(0), own, signed(1, 1), None).unwrap();
        items.put(Instant(HOUR), own, signed(1, 1), None).unwrap();
        items.expire(Instant(3 * HOUR - 1));
        assert_eq!(items.len(), 1);
        items.expire(Instant(3 * HOUR));
        assert!(items.is_empty());
    }

    #[test]
    fn a_full_storage_keeps_the_nearest_values() {
        let mut items = Items::default();
        let own = Id([0; 20]);
        let count = i64::try_from(ITEMS_MAX).unwrap() + 500;
        let all: Vec<Item> = (0..count).map(|value| Item::immutable(number(value))).collect();
        for item in &all {
            items.put(Instant(0), own, item.clone(), None).unwrap();
        }
        assert_eq!(items.len(), ITEMS_MAX);
        let nearest = all.iter().min_by_key(|item| item.target().distance(own)).unwrap();
        assert!(items.get(nearest.target()).is_some());
    }
}
