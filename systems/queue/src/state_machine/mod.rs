//! [`QueueMachine`]: applies commands to the tables.
//!
//! ```text
//! entry ─▶ time          fires the timers that are due, a bounded number   ─┐
//!      ─▶ put_take       put, take                                          │
//!         lease          complete, fail, extend, release, bury, delete      ├▶ task_indexes ─▶ tables
//!         kick_purge     kick, purge                                        │
//!         connections    releases the tasks of closed connections           │
//!         queues         settings, pauses                                  ─┘
//! ```
//! The state machine has no fields: all state is in the tables. Its invariants are in `check.rs`.

mod check;
mod connections;
mod kick_purge;
mod lease;
mod put_take;
mod queues;
mod time;

use alloc::string::String;

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryKind, FatalError, Growth, ReadView, StateMachine,
    TableId, Tables, Wire, command_name,
};

use crate::{
    command::{self, Command},
    failure::Invalid,
    query::Query,
    response::Response,
    store::{counters::COUNTERS, queues::SETTINGS, timers},
};

pub(crate) use put_take::ready_queues;

/// The limit on the work that an entry does for due timers before it executes its command.
const TIMERS_BEFORE_COMMAND: usize = 64;

/// The limit on the work that a tick does for due timers.
const TIMERS_PER_TICK: usize = 256;

/// The state machine of the work queue.
#[derive(Clone, Copy, Debug, Default)]
pub struct QueueMachine;

impl StateMachine for QueueMachine {
    const HELD: &'static [TableId] = &[COUNTERS, SETTINGS];

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        let cluster_time = entry.cluster_time();
        time::follow_leader_clock(entry, tables)?;
        match entry.kind() {
            EntryKind::Command => {}
            EntryKind::Noop => return time::begin_term(cluster_time, tables),
            EntryKind::Tick => return time::run_due_timers(tables, cluster_time, TIMERS_PER_TICK),
            EntryKind::Configuration | EntryKind::Format => return Ok(()),
        }
        let response = match Command::from_bytes(entry.data().clone()) {
            Ok(command) => execute(&command, entry, tables)?,
            Err(_) => reject_malformed(entry)?,
        };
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

    fn admission_growth(command: &Bytes) -> Growth {
        Command::from_bytes(command.clone())
            .map_or(Growth::Unbounded, |command| command.admission_growth())
    }

    fn describe(command: &Bytes) -> String {
        command_name::<Command>(command)
    }

    /// When the first timer may fire.
    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        timers::next_deadline(view)
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        check::check(view)
    }
}

impl QueueMachine {
    /// Asserts all invariants for all data, however long that takes.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn check_all(&self, view: &ReadView) -> Result<(), FatalError> {
        check::check_all(view)
    }
}

/// Rejects a command that cannot be decoded. If its kind is known, every replica rejects it in the same way. If its
/// kind is unknown, a newer replica may execute the command, so this replica must stop.
fn reject_malformed(entry: &Entry) -> Result<Response, FatalError> {
    match command::unknown_kind(entry.data()) {
        Some(kind) => Err(FatalError::unknown_command(entry.id(), kind)),
        None => Ok(Response::Invalid(Invalid::Malformed)),
    }
}

fn execute(command: &Command, entry: &Entry, tables: &mut Tables) -> Result<Response, FatalError> {
    let cluster_time = entry.cluster_time();
    if let Err(invalid) = command.check() {
        return Ok(Response::Invalid(invalid));
    }
    time::run_due_timers(tables, cluster_time, TIMERS_BEFORE_COMMAND)?;
    match command {
        Command::Put(put) => put_take::put(put, put_take::KeyReuse::OnceForgotten, entry, tables),
        Command::PutIgnoringFailed(put) => {
            put_take::put(put, put_take::KeyReuse::OnceFailed, entry, tables)
        }
        Command::SetClock { wall_ms } => time::set_clock(*wall_ms, cluster_time, tables),
        Command::Take(take) => put_take::take(take, cluster_time, tables),
        Command::TakeTask { task, lease_ms, holder } => {
            put_take::take_one(*task, *lease_ms, *holder, cluster_time, tables)
        }
        Command::Complete { task, claim, result } => {
            lease::complete(*task, *claim, result, cluster_time, tables)
        }
        Command::Fail { task, claim, error } => {
            lease::fail(*task, *claim, error, cluster_time, tables)
        }
        Command::Extend { task, claim, lease_ms } => {
            lease::extend(*task, *claim, *lease_ms, cluster_time, tables)
        }
        Command::Release { task, claim, priority, delay_ms } => {
            lease::release(*task, *claim, *priority, *delay_ms, cluster_time, tables)
        }
        Command::Bury { task, claim, priority, error } => {
            lease::bury(*task, *claim, *priority, error, cluster_time, tables)
        }
        Command::Delete { task, claim } => lease::delete(*task, *claim, cluster_time, tables),
        Command::Kick { queue, source, count } => {
            kick_purge::kick(queue, *source, *count, cluster_time, tables)
        }
        Command::KickTask { task } => kick_purge::kick_one(*task, cluster_time, tables),
        Command::Purge { queue, count } => kick_purge::purge(queue, *count, cluster_time, tables),
        Command::ReleaseConnection { holder } => {
            connections::release_connection(*holder, cluster_time, tables)
        }
        Command::ReleaseEarlierIncarnations { node, incarnation } => {
            connections::release_earlier_incarnations(*node, *incarnation, cluster_time, tables)
        }
        Command::Configure { queue, settings } => {
            queues::configure(queue, settings.as_ref(), cluster_time, tables)
        }
        Command::Pause { queue, for_ms } => queues::pause(queue, *for_ms, cluster_time, tables),
        Command::Resume { queue } => queues::resume(queue, cluster_time, tables),
    }
}
