//! Hides and deletes the fields of a hash that have expired.
//!
//! A hash has one timer per clock, set to its earliest field expiry. The timer deletes a limited number of fields, and
//! stays due while more expired fields remain. A hash whose fields have all expired is deleted as a whole, in constant
//! time.

use kernel::FatalError;

use crate::{
    keyspace::Keyspace,
    pubsub::PubSubMessage,
    value::{StoredValue, Value},
};

/// How many expired fields an entry deletes when it first uses a hash.
const FIELDS_PER_LOOKUP: u64 = 16;

impl Keyspace<'_> {
    /// Hides the expired fields if the value is a hash. True if there are any.
    pub(crate) fn hide_expired_fields(&self, value: &mut Value) -> Result<bool, FatalError> {
        let Value::Hash(hash) = value else {
            return Ok(false);
        };
        if self.has_expired(hash.first_expiries().find(|expiry| self.now.is_past(*expiry)))? {
            hash.hide_expired(&self.tables, self.now)?;
        }
        Ok(hash.has_hidden_fields())
    }

    /// Finishes the lookup of a hash with hidden fields. A log entry deletes some of these fields, so that `WATCH`,
    /// caches and subscribers notice the change before anything depends on it. The entry does so only once, because a
    /// command that looks a key up twice may still use the first result.
    #[cold]
    pub(crate) fn find_expiring(
        &mut self,
        key: &[u8],
        mut stored: StoredValue,
    ) -> Result<Option<StoredValue>, FatalError> {
        let exists = !stored.value.is_empty();
        if !self.tables.is_read_only() && (!exists || stored.revision < self.revision) {
            self.delete_hidden_fields(key, &mut stored, FIELDS_PER_LOOKUP)?;
        }
        self.lookups.hits += u64::from(exists);
        self.lookups.misses += u64::from(!exists);
        Ok(exists.then_some(stored))
    }

    /// Deletes about `limit` fields of a hash whose timer has fired. Returns the work, in fields. If that is below the
    /// limit, no expired field is left.
    pub(crate) fn expire_fields(&mut self, key: &[u8], limit: u64) -> Result<u64, FatalError> {
        let before = self.tables.metadata.expired_fields;
        let Some(mut stored) = self.find(key)? else {
            return Ok(1);
        };
        self.delete_hidden_fields(key, &mut stored, limit)?;
        Ok(self.tables.metadata.expired_fields - before)
    }

    fn delete_hidden_fields(
        &mut self,
        key: &[u8],
        stored: &mut StoredValue,
        limit: u64,
    ) -> Result<(), FatalError> {
        let previous = stored.previous();
        let Value::Hash(hash) = &mut stored.value else {
            unreachable!("only a hash has fields that expire");
        };
        if !hash.has_hidden_fields() {
            return Ok(());
        }
        if hash.len() == 0 {
            self.tables.metadata.expired_fields += hash.fields.len();
        } else {
            for field in hash.hidden_fields(&self.tables, limit)? {
                hash.remove(&mut self.tables, &field)?;
            }
        }
        self.notify(PubSubMessage::HASH, "hexpired", key)?;
        self.update(key, previous, Value::Hash(hash.clone()))?;
        hash.timers = hash.first;
        stored.revision = self.revision;
        Ok(())
    }
}
