//! [`ChatMachine`]: applies log entries to the chat's tables.
//!
//! ```text
//! entry ─▶ nicks    claim and register a nickname          ─┐
//!       ─▶ rooms    open a room, post, change its settings  ├▶ store ─▶ tables
//!       ─▶ edits    edit and delete messages                │
//!       ─▶ roles    appoint operators, ban users            │
//!       ─▶ lapse    end the modes of an abandoned room      │
//!       ─▶ hiding   limit its history to its readers        │
//!       ─▶ modes    enter a room, change its modes          │       │
//!       ─▶ report   presence reports of the nodes           │       └▶ feed
//!       ─▶ time     due timers, at a tick                  ─┘
//! ```
//! `restrictions` and `wide_bans` belong to `lapse`: they decide when a room that is in use lapses, and which bans end.
//!
//! The machine has no fields: all of its state is in the tables.

mod edits;
mod hiding;
pub(crate) mod lapse;
pub(crate) mod modes;
mod nicks;
mod old_lapse;
mod report;
pub(crate) mod restrictions;
mod roles;
mod rooms;
mod time;
mod wide_bans;

use alloc::{boxed::Box, string::String};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryKind, FatalError, FormatVersion, Growth, ReadView,
    StateMachine, TableId, Tables, Wire, command_name, tables::ReadTables,
};

use crate::{
    EDITS_SINCE,
    command::{self, Command},
    failure::{Failure, Invalid},
    feed,
    names::casefold,
    query::Query,
    response::Response,
    room::{Role, RoomDetails},
    store::{
        self,
        counters::{self, COUNTERS, TERM_START},
        presence, timers,
    },
};

/// The most timer steps in one tick.
const TIMER_STEPS_PER_TICK: usize = 256;

/// The chat as a state machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct ChatMachine;

/// Why a command was not executed: it was refused before anything was changed, or the replica must stop.
#[derive(Debug)]
pub(crate) enum ApplyError {
    Refused(Failure),
    Fatal(FatalError),
}

impl ApplyError {
    /// Turns a refusal into a response.
    pub(crate) fn into_response(self) -> Result<Response, FatalError> {
        match self {
            Self::Refused(failure) => Ok(Response::Failed(failure)),
            Self::Fatal(fault) => Err(fault),
        }
    }
}

impl From<Failure> for ApplyError {
    fn from(failure: Failure) -> Self {
        Self::Refused(failure)
    }
}

impl From<FatalError> for ApplyError {
    fn from(error: FatalError) -> Self {
        Self::Fatal(error)
    }
}

impl StateMachine for ChatMachine {
    const HELD: &'static [TableId] = &[COUNTERS];

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        match entry.kind() {
            EntryKind::Command => {}
            EntryKind::Noop => return counters::set(tables, TERM_START, entry.cluster_time().0),
            EntryKind::Tick => return time::run_due_timers(entry, tables, TIMER_STEPS_PER_TICK),
            EntryKind::Configuration | EntryKind::Format => return Ok(()),
        }
        let response = match Command::from_bytes(entry.data().clone()) {
            Ok(command) => execute(&command, entry, tables).or_else(ApplyError::into_response)?,
            Err(_) => respond_to_malformed(entry)?,
        };
        if let Some(origin) = entry.origin() {
            outcome.respond(origin, response.to_bytes());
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
        command_name::<Command>(command)
    }

    /// The time at which the first timer may be due.
    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        timers::earliest_deadline(view)
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        feed::check(view)?;
        presence::check(view)?;
        store::audiences::check(view)?;
        store::restrictions::check(view)?;
        store::lapsed_bans::check(view)?;
        store::rooms::check(view)
    }
}

/// Handles a command that cannot be decoded. If its kind is known, it was encoded wrongly, and every replica refuses
/// it. If not, a newer version may know it, so this replica must stop.
fn respond_to_malformed(entry: &Entry) -> Result<Response, FatalError> {
    match command::unknown_kind(entry.data()) {
        Some(kind) => Err(FatalError::unknown_command(entry.id(), kind)),
        None => Ok(Response::Invalid(Invalid::Malformed)),
    }
}

fn execute(command: &Command, entry: &Entry, tables: &mut Tables) -> Result<Response, ApplyError> {
    if let Err(invalid) = command.check() {
        return Ok(Response::Invalid(invalid));
    }
    let response = dispatch(command, entry, tables)?;
    if let Some((room, user)) = command.room_and_user() {
        lapse::record_use(room, user, tables)?;
    }
    Ok(response)
}

fn dispatch(command: &Command, entry: &Entry, tables: &mut Tables) -> Result<Response, ApplyError> {
    match command {
        Command::ClaimNick(claim) => nicks::claim(claim, entry, tables),
        Command::Register { name, client, old_password_hash, password_hash, secret } => {
            nicks::register(name, *client, old_password_hash, password_hash, secret, tables)
        }
        Command::OpenRoom { room, user } => rooms::open_room(room, user, entry, tables),
        // Earlier versions refuse line breaks, so all replicas must refuse them until the group writes `EDITS_SINCE`.
        Command::PostMessage(post)
            if post.text.contains(&b'\n') && FormatVersion::of_group(tables)? < EDITS_SINCE =>
        {
            Ok(Response::Invalid(Invalid::Text))
        }
        Command::PostMessage(post) => rooms::post_message(post, entry, tables),
        Command::EditMessage(edit) => edits::edit_message(edit, entry, tables),
        Command::ChangeRoom { room, user, change } => {
            lapse::track_closing(room, user, tables, |tables| {
                rooms::change_room(room, user, change, entry, tables)
            })
        }
        Command::ReportPresence(report) => Ok(report::report(report, entry, tables)?),
        Command::EnterRoom { room, user, key, takes_operator } => {
            modes::enter_room(room, user, key, *takes_operator, entry, tables)
        }
        Command::SendUnstored { room, user, message } => {
            modes::send_unstored(room, user, message, tables)
        }
        Command::ReportReads(reads) => {
            reads.iter().try_for_each(|(room, user)| lapse::record_use(room, user, tables))?;
            Ok(Response::Done)
        }
        Command::Purge { room, only_hidden } => hiding::purge(room, *only_hidden, entry, tables),
    }
}

/// Reads a room and its data, or fails if the user may not enter it.
pub(crate) fn require_access(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
) -> Result<(store::rooms::Room, RoomDetails), ApplyError> {
    let stored_room = store::rooms::find(view, room)?.ok_or(Failure::NoRoom)?;
    let settings = store::rooms::settings(view, room)?;
    let role = store::rooms::role(view, room, &settings, &casefold(user))?;
    if role == Role::Banned {
        return Err(Failure::Banned.into());
    }
    if role == Role::Guest {
        modes::require_entry(view, room, &settings, &casefold(user))?;
    }
    let details = RoomDetails {
        room: room.clone(),
        epoch: stored_room.epoch,
        first: stored_room.first,
        last: stored_room.last,
        owner: settings.owner,
        topic: settings.topic,
        topic_by: settings.topic_by,
        topic_ms: settings.topic_ms,
        is_private: settings.is_private,
        keep_lines: settings.keep_lines,
        keep_ms: settings.keep_ms,
        role,
        last_read: store::positions::last_read(view, room, stored_room.epoch, &casefold(user))?,
    };
    Ok((stored_room, details))
}

/// Why a user may not enter a room; `None` if they may.
pub(crate) fn refusal(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
) -> Result<Option<Failure>, FatalError> {
    match require_access(view, room, user) {
        Ok(_) => Ok(None),
        Err(ApplyError::Refused(failure)) => Ok(Some(failure)),
        Err(ApplyError::Fatal(error)) => Err(error),
    }
}

/// The response that describes a room.
fn room_response(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
) -> Result<Response, ApplyError> {
    Ok(Response::Room(Box::new(require_access(view, room, user)?.1)))
}

/// The cluster time `wait_ms` milliseconds later.
const fn after_ms(cluster_time: ClusterTime, wait_ms: u64) -> ClusterTime {
    ClusterTime(cluster_time.0.saturating_add(wait_ms.saturating_mul(1_000_000)))
}
