//! Guards `FUNCTION` commands, so that they do not overwrite libraries written by clients or by the imports of other
//! shards.

use bytes::Bytes;
use command::exit::CommandResult;

use super::{Loss, Writer};
use crate::{change::Change, libraries};

impl Writer<'_> {
    /// True if a `FUNCTION` command affects a library that someone other than this import has changed.
    pub(super) async fn meets_foreign_library(&mut self, change: &Change) -> CommandResult<bool> {
        let stored = self.read_libraries().await?;
        let name = change.library();
        let mut foreign = stored.symmetric_difference(&self.libraries);
        Ok(foreign.any(|code| is_affected(name.as_ref(), code)))
    }

    /// Records the libraries that a transaction has changed. A refused change does not count as a loss if the store is
    /// already in the intended state. That happens because every shard replicates the same libraries.
    pub(super) async fn record_libraries(
        &mut self,
        changes: &[Change],
        losses: &mut [Option<Loss>],
    ) -> CommandResult<()> {
        if !changes.iter().any(|change| change.is(&["function"])) {
            return Ok(());
        }
        let stored = self.read_libraries().await?;
        for (change, loss) in changes.iter().zip(losses) {
            if !change.is(&["function"]) {
                continue;
            }

            let name = change.library();
            let affected = || stored.iter().filter(|code| is_affected(name.as_ref(), code));
            let has_result = if change.has_arg(1, "load") {
                change.command.last().is_some_and(|code| stored.contains(code))
            } else {
                !change.has_arg(1, "restore") && affected().next().is_none()
            };
            if has_result || loss.is_none() {
                *loss = None;
                self.libraries.retain(|code| !is_affected(name.as_ref(), code));
                self.libraries.extend(affected().cloned());
            }
        }
        Ok(())
    }
}

/// True if `code` is the library called `name`. A `name` of `None` matches every library.
fn is_affected(name: Option<&Bytes>, code: &Bytes) -> bool {
    name.is_none_or(|name| *name == libraries::name(code))
}
