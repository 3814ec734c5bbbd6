//! [`Spares`]: processes whose nodes have ended, and which start a new node far sooner than a new process would.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::connection::Attached;

/// The maximum number of spare processes that are kept when none is suitable and a new process is started. Each holds
/// three open files.
const UNSUITABLE_MAX: usize = 6;

/// The spare processes of one program, oldest first. A Python process is stored with the hash seed that it was started
/// with.
#[derive(Debug, Default)]
pub(crate) struct Spares(Mutex<Vec<(Option<u64>, Attached)>>);

impl Spares {
    pub(crate) fn put(&self, hash_seed: Option<u64>, process: Attached) {
        self.lock().push((hash_seed, process));
    }

    pub(crate) fn take(&self, hash_seed: Option<u64>) -> Option<Attached> {
        let mut waiting = self.lock();
        if let Some(index) = waiting.iter().rposition(|(seed, _)| *seed == hash_seed) {
            return Some(waiting.remove(index).1);
        }
        if waiting.len() > UNSUITABLE_MAX {
            waiting.remove(0);
        }
        None
    }

    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(Option<u64>, Attached)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
