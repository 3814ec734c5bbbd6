//! [`Sweep`]: looks through the store for writes of clients, so that the bookmark can stay short.
//!
//! The bookmark has room for the revisions of the latest transactions only. The log entries between them may be writes
//! of clients, also to keys that the import never meets. So older revisions are summed up as "all up to this one" only
//! after a pass over all keys has found no such write. The pass reads one page after each transaction.

use command::exit::CommandResult;
use store::DATABASES;

use super::{Writer, is_bookmark};
use crate::ledger::{Author, Key};

/// A pass over all keys.
#[derive(Debug)]
pub(super) struct Sweep {
    /// The revision after which it began.
    revision: u64,
    database: u64,
    cursor: Option<String>,
}

impl Writer<'_> {
    /// Reads the next page, if a pass is due. `revision` is that of the last transaction.
    pub(super) async fn continue_sweep(&mut self, revision: u64) -> CommandResult<()> {
        let start = |revision, database| Sweep { revision, database, cursor: Some("0".to_owned()) };
        let due = || self.ledger.own.needs_confirmation().then(|| start(revision, 0));
        let Some(mut sweep) = self.sweep.take().or_else(due) else {
            return Ok(());
        };
        let mut keys = self.next_page(sweep.database, &mut sweep.cursor).await?.unwrap_or_default();
        // The keys of other shards are written by their own imports.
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
