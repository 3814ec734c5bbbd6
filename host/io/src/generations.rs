//! [`Generations`]: the open generations of the tables.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, OnceLock},
};

use kernel::Generation;

use crate::{
    database::{FileDatabase, FileOwner},
    mailbox::lock,
};

/// Open generations by number.
#[derive(Default)]
pub(crate) struct Generations {
    databases: Mutex<BTreeMap<Generation, Arc<FileDatabase>>>,
    /// The node that uses them.
    owner: OnceLock<Arc<dyn FileOwner>>,
}

impl Generations {
    /// Sets the node that uses these files. Must be called before the first one is added.
    pub(crate) fn set_owner(&self, owner: Arc<dyn FileOwner>) {
        assert!(self.owner.set(owner).is_ok(), "files belong to one node");
    }

    pub(crate) fn insert(&self, generation: Generation, database: Arc<FileDatabase>) {
        database.file().set_owner(self.owner.get().cloned());
        lock(&self.databases).insert(generation, database);
    }

    /// The generation into which a snapshot was received.
    pub(crate) fn get(&self, generation: Generation) -> Arc<FileDatabase> {
        let databases = lock(&self.databases);
        let database = databases.get(&generation);
        Arc::clone(database.expect("only complete snapshots are installed"))
    }

    /// The generation that the tables use now. A completely received snapshot may already wait as the next one.
    pub(crate) fn current(&self) -> Option<Arc<FileDatabase>> {
        lock(&self.databases).first_key_value().map(|(_, database)| Arc::clone(database))
    }

    /// Replaces a database by its rewritten copy.
    pub(crate) fn replace(&self, old: &Arc<FileDatabase>, new: &Arc<FileDatabase>) {
        let mut databases = lock(&self.databases);
        if let Some(database) = databases.values_mut().find(|database| Arc::ptr_eq(database, old)) {
            *database = Arc::clone(new);
            new.file().set_owner(self.owner.get().cloned());
            old.file().set_owner(None);
        }
    }

    /// True if the database is still in use.
    pub(crate) fn contains(&self, database: &Arc<FileDatabase>) -> bool {
        lock(&self.databases).values().any(|other| Arc::ptr_eq(other, database))
    }

    /// Closes all databases.
    pub(crate) fn clear(&self) {
        lock(&self.databases).clear();
    }

    /// Retires all generations before `current`, which the log has durably recorded. Each file is deleted when its last
    /// reader is dropped.
    pub(crate) fn retire_before(&self, current: Generation) {
        let mut databases = lock(&self.databases);
        let newer = databases.split_off(&current);
        for database in std::mem::replace(&mut *databases, newer).into_values() {
            database.file().set_owner(None);
            database.file().retire();
        }
    }
}

impl fmt::Debug for Generations {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        lock(&self.databases).fmt(formatter)
    }
}
