//! [`KvMachine`]: applies commands to the tables.
//!
//! ```text
//! command ─▶ authorize ─▶ single_key   put and delete, each with an expectation   ─┐
//!                         transact     comparisons, then operations                ├▶ revision_writer ─▶ tables
//!                         lease        grant, renew, revoke, expire                │
//!                         withdraw     takes back a call for a lock               ─┘
//!                         compact      removes old revisions
//!                         auth         users and roles
//!                         alarm        raises and disarms alarms
//! ```
//! The state machine has no fields: all state is in the tables. Its invariants are in `check.rs`.

mod alarm;
mod auth;
mod check;
pub(crate) mod compact;
mod lease;
mod repeated_reads;
mod single_key;
mod transact;
mod withdraw;

use alloc::string::String;

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryKind, FatalError, Growth, ReadView, StateMachine,
    TableId, Tables, Wire, variant_name,
};

use crate::{
    auth::authorize,
    command::Command,
    held_memory::{store_ceiling, within_ceiling},
    query::Query,
    response::{Invalid, Response},
    store::{self, COUNTERS},
};

use lease::TimerScanStart;
pub(crate) use transact::read_txn;

/// The state machine of the key/value store.
#[derive(Clone, Debug, Default)]
pub struct KvMachine {
    scan_start: TimerScanStart,
}

impl KvMachine {
    /// Asserts all invariants for all data, however long that takes.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn check_all(&self, view: &ReadView) -> Result<(), FatalError> {
        check::check_all(view)
    }
}

impl StateMachine for KvMachine {
    const HELD: &'static [TableId] = &[COUNTERS];

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        match entry.kind() {
            EntryKind::Command => {}
            EntryKind::Noop => return lease::begin_term(entry.cluster_time(), tables),
            EntryKind::Tick => {
                within_ceiling(tables, |tables, memory| {
                    lease::expire(entry.cluster_time(), &self.scan_start, tables, memory)
                })?;
                return within_ceiling(tables, |tables, memory| {
                    compact::remove_old_rows(entry.cluster_time(), tables, memory)
                });
            }
            EntryKind::Configuration | EntryKind::Format => return Ok(()),
        }
        let response = match Command::from_bytes(entry.data().clone()) {
            Ok(command) => execute(&command, entry.cluster_time(), tables)?,
            Err(_) => reject_malformed(entry)?,
        };
        if let Response::Granted { seconds: seconds @ 1.., .. } = response {
            self.scan_start.lower(entry.cluster_time(), seconds);
        }
        if let Some(origin) = entry.origin() {
            responses.respond(origin, response.to_bytes());
        }
        Ok(())
    }

    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        let response = match Query::from_bytes(query) {
            Ok(query) => query.respond(view)?,
            Err(_) => Response::Invalid(Invalid::Malformed),
        };
        Ok(response.to_bytes())
    }

    fn growth(command: &Bytes) -> Growth {
        Command::from_bytes(command.clone()).map_or(Growth::Unbounded, |command| command.growth())
    }

    fn describe(command: &Bytes) -> String {
        match Command::from_bytes(command.clone()).as_ref().map(|command| command.parts().1) {
            Ok(Command::Txn(_)) => String::from("Transaction"),
            Ok(command) => variant_name(command),
            Err(_) => String::new(),
        }
    }

    /// The time of the next tick: when the first lease may expire or compacted rows can be removed.
    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        let deadlines = [self.scan_start.advance(view)?, compact::next_deadline(view)?];
        Ok(deadlines.into_iter().flatten().min())
    }

    fn rebuild(&mut self, _: &ReadView) -> Result<(), FatalError> {
        self.scan_start = TimerScanStart::default();
        Ok(())
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        self.scan_start.check(view)?;
        check::check(view)
    }
}

/// Rejects a command that cannot be decoded. If its kind is known, every replica rejects it in the same way. If its
/// kind is unknown, a newer replica may execute the command, so this replica must stop.
fn reject_malformed(entry: &Entry) -> Result<Response, FatalError> {
    match Command::unknown_kind(entry.data()) {
        Some(kind) => Err(FatalError::unknown_command(entry.id(), kind)),
        None => Ok(Response::Invalid(Invalid::Malformed)),
    }
}

fn execute(
    command: &Command,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    if let Err(invalid) = command.check() {
        return Ok(Response::Invalid(invalid));
    }
    let (caller, command) = command.parts();
    if let Some(failure) = authorize::check_command(tables, caller, command)? {
        return Ok(Response::Failed(failure));
    }
    match command {
        Command::Put { key, value, expect } => single_key::put(key, value, expect, tables),
        Command::Delete { key, expect } => single_key::delete(key, expect, tables),
        Command::Txn(transaction) => {
            within_ceiling(tables, |tables, memory| transact::transact(transaction, tables, memory))
        }
        Command::Compact { revision } => compact::compact(*revision, cluster_time, tables),
        Command::CompactPast { revision } => compact::compact_past(*revision, cluster_time, tables),
        Command::Grant { lease, seconds } => lease::grant(*lease, *seconds, cluster_time, tables),
        Command::Revoke { lease } => {
            within_ceiling(tables, |tables, memory| lease::revoke(*lease, tables, memory))
        }
        Command::KeepAlive { lease } => lease::keep_alive(*lease, cluster_time, tables),
        Command::KeepAliveMany { leases } => lease::keep_all(leases, cluster_time, tables),
        Command::TimeLeft { lease, with_keys } => within_ceiling(tables, |tables, memory| {
            lease::time_left(*lease, *with_keys, cluster_time, tables, memory)
        }),
        Command::Withdraw { key, created } => withdraw::withdraw(key, *created, tables),
        Command::Auth(change) => auth::change(change, tables),
        Command::RaiseAlarm(alarm) => alarm::raise(*alarm, tables),
        Command::DisarmAlarm(alarm) => alarm::disarm(*alarm, tables),
        Command::Ceiling(ceiling) => {
            store_ceiling(*ceiling, tables)?;
            Ok(Response::Revision(store::revision(tables)?))
        }
        Command::AsUser { .. } => panic!("nested callers are refused as malformed"),
    }
}
