//! [`StateMachine`]: applies committed entries, with the same result on every replica.

use alloc::{string::String, vec::Vec};
use core::fmt::{self, Debug, Write};

use bytes::Bytes;

use crate::{
    codec::Wire,
    entry::{Entry, Origin},
    outcome::FatalError,
    space::Growth,
    tables::{ReadView, TableId, Tables},
    time::ClusterTime,
};

/// The state of a system, which depends on the log alone.
///
/// Everything that affects what [`apply`](StateMachine::apply) writes or responds is in the tables. Fields contain only
/// what can be rebuilt from them.
pub trait StateMachine: Send + 'static {
    /// Small tables that almost every entry reads. Their durable part is also kept in memory.
    const HELD: &'static [TableId] = &[];

    /// A large table whose keys are ordered by a hash, and which is seldom scanned. Its writes may be stored in sorted
    /// runs, which makes flushes faster and short scans slower.
    const HASHED: Option<TableId> = None;

    /// Applies a committed entry: a command, a no-op at the start of a term, or a tick. A refused command gets a normal
    /// response. The entry with which the group reaches [`IN_LOG_SINCE`](crate::wall_clock::IN_LOG_SINCE) is also
    /// passed in, because it carries the wall-clock time.
    ///
    /// # Errors
    /// A [`FatalError`] stops the replica. The writes of this entry are dropped.
    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError>;

    /// Called once the last applied entry can no longer be rolled back. Only now may the machine publish the entry's
    /// results externally, because [`rebuild`](StateMachine::rebuild) would not undo that.
    fn confirm_entry(&mut self) {}

    /// Answers a read-only query from a view of the tables, on any thread.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError>;

    /// Describes a command in an error report: its name, without keys, values and passwords. May be empty.
    fn describe(_command: &Bytes) -> String {
        String::new()
    }

    /// How much a command can add to the tables. This decides whether the [`DiskLimits`](crate::DiskLimits) apply. All
    /// replicas must agree on it, so changing it requires a new format version.
    fn growth(_command: &Bytes) -> Growth {
        Growth::Unbounded
    }

    /// The growth that decides whether a nearly full disk accepts a command. It may be lower for a command that
    /// finishes work in progress. A single node decides this before the command reaches the log, so changing it
    /// requires no new format version.
    fn admission_growth(command: &Bytes) -> Growth {
        Self::growth(command)
    }

    /// The cluster time at which the next tick is needed.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    fn deadline(&self, _view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        Ok(None)
    }

    /// Rebuilds all fields from the tables: after a start, a snapshot or a rollback, and in the simulator at any time.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    fn rebuild(&mut self, _view: &ReadView) -> Result<(), FatalError> {
        Ok(())
    }

    /// Asserts the invariants of the tables. This is slow, and meant for tests and the simulator.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    fn check(&self, _view: &ReadView) -> Result<(), FatalError> {
        Ok(())
    }
}

/// Applies an entry with a work limit, in the units of [`Tables::work`]. Returns false if the entry exceeds it or
/// exhausts the budget of the tables. The entry is then rolled back, and the fields of the machine are rebuilt.
///
/// # Errors
/// As [`StateMachine::apply`].
pub fn apply_with_limit<S: StateMachine>(
    machine: &mut S,
    entry: &Entry,
    work_max: u64,
    collectors: (&mut Tables, &mut AppliedResponses),
) -> Result<bool, FatalError> {
    let (tables, outcome) = collectors;
    apply_if(machine, entry, work_max, tables, outcome, |_| true)
}

/// Like [`apply_with_limit`], but also rolls back a fully applied entry unless `accepts` returns true for the resulting
/// tables.
///
/// # Errors
/// As [`StateMachine::apply`].
pub fn apply_if<S: StateMachine>(
    machine: &mut S,
    entry: &Entry,
    work_max: u64,
    tables: &mut Tables,
    outcome: &mut AppliedResponses,
    accepts: impl FnOnce(&Tables) -> bool,
) -> Result<bool, FatalError> {
    let savepoint = tables.begin_entry(work_max);
    let applied = machine.apply(entry, tables, outcome);
    // The counted work decides, not the result, because the machine may have ignored the error.
    if !tables.remove_work_limit() {
        applied?;
        if accepts(tables) {
            machine.confirm_entry();
            return Ok(true);
        }
    }
    tables.rollback_to(savepoint)?;
    outcome.take();
    machine.rebuild(&tables.read_view())?;
    Ok(false)
}

/// The name of an enum value's variant, without its fields.
#[must_use]
pub fn variant_name(value: &impl Debug) -> String {
    struct Name(String);
    impl Write for Name {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            let end = text.find(|character: char| !character.is_alphanumeric());
            self.0.push_str(&text[..end.unwrap_or(text.len())]);
            // Stops after the name.
            if end.is_some() { Err(fmt::Error) } else { Ok(()) }
        }
    }
    let mut name = Name(String::new());
    let _ = write!(name, "{value:?}");
    name.0
}

/// The name of an encoded command, for [`StateMachine::describe`]; empty if it cannot be decoded.
#[must_use]
pub fn command_name<C: Wire + Debug>(command: &Bytes) -> String {
    C::from_bytes(command.clone()).map_or_else(|_| String::new(), |command| variant_name(&command))
}

/// Collects the responses of an entry, to its own request and to others that it completes.
#[derive(Debug, Default)]
pub struct AppliedResponses {
    responses: Vec<(Origin, Bytes)>,
}

impl AppliedResponses {
    /// Responds to the request of `origin`. Each request gets one response.
    pub fn respond(&mut self, origin: Origin, response: Bytes) {
        self.responses.push((origin, response));
    }

    /// Takes the responses collected so far.
    pub fn take(&mut self) -> Vec<(Origin, Bytes)> {
        core::mem::take(&mut self.responses)
    }
}
