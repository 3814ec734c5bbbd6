//! The checks of a transaction that do not need the tables.

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;

use super::{Operation, Transaction};
use crate::{failure::Failure, keys::KeyRange};

/// The maximum number of comparisons, and of operations in a branch, including those of inner transactions.
pub const OPERATIONS_MAX: usize = 128;

impl Transaction {
    /// Checks that no key is empty, that there are not too many operations, and that no key is put twice, or both put
    /// and deleted. A server does this before it proposes the transaction, and the state machine does it again.
    ///
    /// # Errors
    /// The rule that is broken.
    pub fn check(&self) -> Result<(), Failure> {
        self.check_sizes(OPERATIONS_MAX)?;
        changed_keys(&self.success)?;
        changed_keys(&self.failure)?;
        Ok(())
    }

    fn check_sizes(&self, operations_max: usize) -> Result<(), Failure> {
        let operations = self.comparisons.len().max(self.success.len()).max(self.failure.len());
        if operations > operations_max {
            return Err(Failure::TooManyOperations);
        }
        if self.comparisons.iter().any(|comparison| comparison.keys.first().is_empty()) {
            return Err(Failure::KeyEmpty);
        }
        for operation in self.success.iter().chain(&self.failure) {
            match operation {
                Operation::Range(range) => check_key(range.keys.first())?,
                Operation::Put(put) => check_key(&put.key)?,
                Operation::Delete(delete) => check_key(delete.keys.first())?,
                Operation::Transaction(inner) => inner.check_sizes(operations_max - operations)?,
            }
        }
        Ok(())
    }
}

const fn check_key(key: &Bytes) -> Result<(), Failure> {
    if key.is_empty() { Err(Failure::KeyEmpty) } else { Ok(()) }
}

/// The keys that a list of operations may change.
#[derive(Default)]
struct ChangedKeys {
    puts: BTreeSet<Bytes>,
    deletes: Vec<KeyRange>,
}

/// Collects the keys that these operations may change. Fails if one of them would be changed twice; two deletions of a
/// key are allowed.
fn changed_keys(operations: &[Operation]) -> Result<ChangedKeys, Failure> {
    let mut changed_keys = ChangedKeys::default();
    for operation in operations {
        if let Operation::Delete(delete) = operation {
            changed_keys.deletes.push(delete.keys.clone());
        }
    }
    for operation in operations {
        if let Operation::Transaction(inner) = operation {
            changed_keys.add_branches(inner)?;
        }
    }
    for operation in operations {
        if let Operation::Put(put) = operation {
            changed_keys.add_put(put.key.clone(), None)?;
        }
    }
    Ok(changed_keys)
}

impl ChangedKeys {
    /// Adds both branches. Only one of them will be executed, so both may put the same key.
    fn add_branches(&mut self, inner: &Transaction) -> Result<(), Failure> {
        let success = changed_keys(&inner.success)?;
        let failure = changed_keys(&inner.failure)?;
        let deletes = [success.deletes, failure.deletes].concat();
        // Etcd allows a key to be put by one inner transaction and deleted by the next.
        let is_put = |keys: &KeyRange| self.puts.iter().any(|key| keys.contains(key));
        if deletes.iter().any(is_put) {
            return Err(Failure::DuplicateKey);
        }
        for key in &success.puts {
            self.add_put(key.clone(), None)?;
        }
        for key in failure.puts {
            self.add_put(key, Some(&success.puts))?;
        }
        self.deletes.extend(deletes);
        Ok(())
    }

    fn add_put(
        &mut self,
        key: Bytes,
        other_branch: Option<&BTreeSet<Bytes>>,
    ) -> Result<(), Failure> {
        let is_deleted = self.deletes.iter().any(|keys| keys.contains(&key));
        let is_in_other_branch = other_branch.is_some_and(|puts| puts.contains(&key));
        if is_deleted || !self.puts.insert(key) && !is_in_other_branch {
            return Err(Failure::DuplicateKey);
        }
        Ok(())
    }
}
