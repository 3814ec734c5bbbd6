//! Decides when the modes of an ownerless room lapse even though the room is in use.
//!
//! ```text
//! silenced     it is moderated, or has a user limit or a wide ban, and no speaker has used it for a period
//! locked out   a visitor has taken it over, and has kept the public out for `LOCKED_PERIODS_MAX` periods
//! ```
//! A period is the time between two reviews, usually an hour. Without the first rule, users who wait for a room to open
//! would keep it restricted just by reading it. Without the second rule, the visitor could keep it restricted.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables, tables::ReadTables};

use super::{ApplyError, lapse, modes::require_speech, refusal, require_access, wide_bans};
use crate::{
    feed::{self, Event},
    modes::{Flag, MaskList, Mode, UserAction},
    names::casefold,
    readers::Readable,
    room::Role,
    store::{modes, nick_owners, presence, restrictions, rooms},
};

/// For how many periods the public can be locked out of a room that was taken over.
const LOCKED_PERIODS_MAX: u32 = 24;

/// The count of locked periods is reset after this many consecutive open periods. If one period were enough, a visitor
/// would only have to open the room for an hour each night.
const OPEN_PERIODS_MIN: u32 = 6;

/// How many of the oldest public messages are searched for an author other than the new operator.
const SEARCHED_MESSAGES: usize = 100;

/// True if a user is a speaker: they have a nickname, and no restriction of the room applies to them.
fn is_speaker(view: &impl ReadTables, room: &Bytes, name: &Bytes) -> Result<bool, FatalError> {
    if nick_owners::find(view, name)?.is_none() {
        return Ok(false);
    }
    let role = require_access(view, room, name).and_then(|(_, details)| {
        require_speech(view, room, details.role, name).map(|()| details.role)
    });
    let role = match role {
        Ok(role) => role,
        Err(ApplyError::Refused(_)) => return Ok(false),
        Err(ApplyError::Fatal(error)) => return Err(error),
    };
    // The guests who fill a public room cannot lift its user limit, so their activity must not keep the limit in force.
    let has_limit = modes::find(view, room)?.is_some_and(|modes| modes.user_limit > 0);
    Ok(role >= Role::Member || !has_limit || lapse::is_closed(view, room)?)
}

/// True if this use of a room postpones the lapse of its restrictions.
pub(crate) fn is_new_use(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
) -> Result<bool, FatalError> {
    Ok(restrictions::state(view, room)?.deadline.is_some()
        && is_speaker(view, room, &casefold(user))?)
}

/// Postpones the lapse of a room's restrictions if this user is a speaker.
pub(super) fn record_use(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    if is_new_use(tables, room, user)? {
        restrictions::change_state(tables, room, |state| state.deadline = None)?;
    }
    Ok(())
}

/// Ends a period in a room that may be silenced. Returns true if its modes must lapse.
pub(super) fn review_silence(
    room: &Bytes,
    now: ClusterTime,
    next_review: ClusterTime,
    tables: &mut Tables,
) -> Result<bool, FatalError> {
    let mut modes = modes::find(tables, room)?.unwrap_or_default();
    let is_moderated = modes.has(Flag::Moderated);
    let is_restricted = is_moderated || modes.user_limit > 0 || wide_bans::has_any(tables, room)?;
    let mut deadline = None;
    if is_restricted && !has_speaker(tables, room)? {
        deadline = restrictions::state(tables, room)?.deadline.or(Some(next_review));
    }
    if deadline.is_none_or(|deadline| now < deadline) {
        restrictions::change_state(tables, room, |state| state.deadline = deadline)?;
        return Ok(false);
    }
    let is_confidential = rooms::settings(tables, room)?.is_private
        || !modes.key.is_empty()
        || modes.has(Flag::Secret);
    if !is_moderated || !is_confidential {
        return Ok(true);
    }
    // The silenced users are the confidential room's own users, so only the moderation lapses. The room stays closed to
    // others.
    modes.set(Flag::Moderated, false);
    modes::save(tables, room, &modes)?;
    restrictions::change_state(tables, room, |state| state.deadline = None)?;
    let action = UserAction::ChangedModes([Mode::Flag(Flag::Moderated, false)].into());
    feed::add(tables, Event::Action { room: room.clone(), user: Bytes::new(), action })?;
    Ok(false)
}

fn has_speaker(tables: &Tables, room: &Bytes) -> Result<bool, FatalError> {
    for present in presence::list_room(tables, room)? {
        if is_speaker(tables, room, &casefold(&present.user))? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Records that a user becomes the operator of an open room, if other users have posted there in public.
pub(super) fn record_takeover(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let stored_room = rooms::existing(tables, room)?;
    let public = Readable::of_user(tables, room, &stored_room, &[], true)?;
    let oldest = public.messages(tables, room, 0, u64::MAX, SEARCHED_MESSAGES)?;
    if oldest.iter().any(|(_, message)| !message.user.eq_ignore_ascii_case(user)) {
        restrictions::change_state(tables, room, |state| state.is_taken_over = true)?;
    }
    Ok(())
}

/// True if a visitor may take a room over. After a lockout has reached its limit, the room must first stay open for
/// long enough. The visitor would otherwise take it over and close it again at once.
pub(super) fn allows_takeover(tables: &Tables, room: &Bytes) -> Result<bool, FatalError> {
    Ok(restrictions::state(tables, room)?.locked_periods < LOCKED_PERIODS_MAX)
}

/// Records what a change of a room means for a later lapse.
pub(super) fn record_change(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    wide_bans::record_shared_address(room, user, tables)?;
    // Record the lockout now. Otherwise an operator could hide it by opening the room just for the moment of each
    // review.
    let state = restrictions::state(tables, room)?;
    if state.is_taken_over && !state.was_locked && is_locked(tables, room)? {
        restrictions::change_state(tables, room, |state| state.was_locked = true)?;
    }
    Ok(())
}

/// Ends a period in a room that may have been taken over. Returns true if the public has been locked out for too long.
pub(super) fn review_lockout(room: &Bytes, tables: &mut Tables) -> Result<bool, FatalError> {
    let mut state = restrictions::state(tables, room)?;
    if !state.is_taken_over {
        return Ok(false);
    }
    let is_locked = is_locked(tables, room)?;
    let was_locked = state.was_locked || is_locked;
    state.was_locked = is_locked;
    if was_locked {
        state.locked_periods = state.locked_periods.saturating_add(1);
        state.open_periods = 0;
    } else if state.locked_periods > 0 {
        state.open_periods += 1;
    }
    if state.open_periods == OPEN_PERIODS_MIN {
        state.locked_periods = 0;
        state.open_periods = 0;
    }
    let is_overdue = was_locked && state.locked_periods >= LOCKED_PERIODS_MAX;
    restrictions::change_state(tables, room, |stored| *stored = state)?;
    Ok(is_overdue)
}

/// True if an ordinary visitor cannot enter a room or cannot speak there.
fn is_locked(tables: &Tables, room: &Bytes) -> Result<bool, FatalError> {
    let modes = modes::find(tables, room)?.unwrap_or_default();
    let is_full = modes.user_limit > 0 && presence::count_users(tables, room)? >= modes.user_limit;
    let is_closed = refusal(tables, room, &Bytes::new())?.is_some();
    if is_closed || is_full || modes.has(Flag::Moderated) || wide_bans::has_sweeping(tables, room)?
    {
        return Ok(true);
    }
    if !wide_bans::has_any(tables, room)? {
        return Ok(false);
    }
    // A narrower ban can still cover all users of an intranet. So the room counts as open only if a guest is present
    // who matches no ban.
    let settings = rooms::settings(tables, room)?;
    for present in presence::list_room(tables, room)? {
        let name = casefold(&present.user);
        if rooms::role(tables, room, &settings, &name)? == Role::Guest
            && !modes::has_match(tables, room, MaskList::Bans, &name)?
        {
            return Ok(false);
        }
    }
    Ok(true)
}
