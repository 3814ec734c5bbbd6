//! [`Sweep`]: scans the store for client writes, so that the bookmark can stay short.
//!
//! The bookmark has room only for the revisions of the latest transactions. Log entries between those revisions may be
//! client writes, even to keys that the import never touches. So older revisions are merged into a single range only
//! after a scan of all keys has found no client write. The scan advances by one page after each transaction.

use command::exit::CommandResult;
use store::DATABASES;

use super::{Writer, is_bookmark};
use crate::ledger::{Author, Key};

/// A pass over all keys.
#[derive(Debug)]
pub(super) struct Sweep {
    /// The store's revision when the sweep began.
    revision: u64,
    database: u64,
    cursor: Option<String>,
}

impl Writer<'_> {
    /// Scans the next page, if a sweep is running or due. `revision` is the revision of the last transaction.
    pub(super) async fn continue_sweep(&mut self, revision: u64) -> CommandResult<()> {
        let start = |revision, database| Sweep { revision, database, cursor: Some("0".to_owned()) };
        let due = || self.ledger.own.needs_confirmation().then(|| start(revision, 0));
        let Some(mut sweep) = self.sweep.take().or_else(due) else {
            return Ok(());
        };

        let mut keys = self.next_page(sweep.database, &mut sweep.cursor).await?.unwrap_or_default();
        // Ignore the keys of other shards. Their own imports write them, which would look like client writes.
        let is_relevant = |key: &Key| !self.is_one_shard || self.ledger.contains(key);
        keys.retain(|key| !is_bookmark(key) && is_relevant(key));

        let states = self.read_states(&keys).await?;
        let mut found = keys.iter().zip(states);
        if let Some((key, _)) =
            found.find(|(key, state)| self.ledger.author(key, *state) == Author::Client)
        {
            self.ledger.record_client(key);
        } else if sweep.cursor.is_some() {
            self.sweep = Some(sweep);
        } else if sweep.database + 1 < u64::from(DATABASES) {
            self.sweep = Some(start(sweep.revision, sweep.database + 1));
        } else {
            self.ledger.own.confirm(sweep.revision);
        }
        Ok(())
    }
}
