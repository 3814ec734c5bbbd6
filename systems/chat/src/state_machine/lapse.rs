//! The lapse of an abandoned room's modes. Nobody could change them, so the name would stay blocked. A lapse deletes
//! nothing: who may read the messages so far is written down as grants, which later modes do not affect.
//!
//! ```text
//! an operator closes the room           what was posted while it was open is granted to everybody
//! vacant, and unused for some time      the rest is hidden and granted to those who can read it; the modes end
//! a guest becomes its operator          the same for the messages that this guest cannot read; the modes stay
//! ```
//! A room is vacant if it has no owner, no operators and no users. Bans of some users outlast a lapse, because those
//! users would otherwise become readers.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables, tables::ReadTables};

use super::{
    ApplyError,
    hiding::{self, NAMES_MAX},
    modes::{has_bans, is_vacant},
    old_lapse, refusal, require_access,
};
use crate::{
    HIDDEN_HISTORY_SINCE,
    modes::{Flag, MaskList, RoomModes, matches_everybody},
    names::{casefold, is_group_room},
    readers,
    room::Role,
    store::{
        audiences::{self, EVERYBODY, LapseState, Visit},
        modes, nick_owners,
        rooms::{self, RoomSettings},
    },
};

/// True if the group has reached [`HIDDEN_HISTORY_SINCE`].
pub(super) fn hides_history(tables: &mut Tables) -> Result<bool, FatalError> {
    Ok(tables.group_format()? >= HIDDEN_HISTORY_SINCE)
}

/// True if a room exists and its modes can lapse: it has no owner, and is no direct conversation.
fn can_lapse(view: &impl ReadTables, room: &[u8]) -> Result<bool, FatalError> {
    Ok(is_group_room(room)
        && rooms::find(view, room)?.is_some()
        && rooms::settings(view, room)?.owner.is_empty())
}

/// True if a visitor without a nickname cannot read what is posted in the room.
fn is_closed(view: &impl ReadTables, room: &Bytes) -> Result<bool, FatalError> {
    Ok(modes::find(view, room)?.is_some_and(|modes| modes.has(Flag::Secret))
        || refusal(view, room, &Bytes::new())?.is_some())
}

/// Makes a change that may close or open a room, and records which messages were posted in public.
pub(super) fn track_closing<T>(
    room: &Bytes,
    tables: &mut Tables,
    change: impl FnOnce(&mut Tables) -> Result<T, ApplyError>,
) -> Result<T, ApplyError> {
    if !hides_history(tables)? || !can_lapse(tables, room)? {
        return change(tables);
    }
    let was_closed = is_closed(tables, room)?;
    let result = change(tables)?;
    if is_closed(tables, room)? != was_closed {
        let last = rooms::existing(tables, room)?.last;
        let opened_after = audiences::state(tables, room)?.opened_after;
        if !was_closed && opened_after < last {
            audiences::grant(tables, room, EVERYBODY, opened_after + 1..last + 1)?;
            audiences::change_state(tables, room, |state| state.public_last = last)?;
        }
        audiences::change_state(tables, room, |state| {
            (state.opened_after, state.has_all_visits) = (last, true);
        })?;
    }
    Ok(result)
}

/// True if [`record_use`] would change something.
pub(crate) fn is_new_use(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
) -> Result<bool, FatalError> {
    // Those who are kept out cannot keep the name blocked.
    Ok(is_group_room(room)
        && (audiences::state(view, room)?.deadline.is_some()
            || new_visit(view, room, &casefold(user))?.is_some())
        && refusal(view, room, user)?.is_none())
}

/// Records that a user has used a room, so that it is not abandoned.
pub(super) fn record_use(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    if !hides_history(tables)? || !is_new_use(tables, room, user)? {
        return Ok(());
    }
    let name = casefold(user);
    if let Some(visit) = new_visit(tables, room, &name)? {
        audiences::save_visit(tables, room, &name, visit)?;
    }
    audiences::change_state(tables, room, |state| state.deadline = None)
}

/// The visit to store for an account that uses a closed room. Nothing else would show later that it knows the key, or
/// the name of a secret room.
fn new_visit(
    view: &impl ReadTables,
    room: &Bytes,
    name: &Bytes,
) -> Result<Option<Visit>, FatalError> {
    let admits_guests =
        |modes: &RoomModes| !modes.key.is_empty() || modes.has_masks || modes.has(Flag::Secret);
    let Some(RoomModes { key, key_changes, .. }) = modes::find(view, room)?.filter(admits_guests)
    else {
        return Ok(None);
    };
    let has_password = nick_owners::find(view, name)?.is_some_and(|it| !it.password.is_empty());
    if !has_password || !can_lapse(view, room)? || !is_closed(view, room)? {
        return Ok(None);
    }
    let can_return =
        key.is_empty() || modes::privileges(view, room, name)?.shown_key == key_changes + 1;
    let last = if can_return { u64::MAX } else { rooms::existing(view, room)?.last };
    let before = audiences::visit(view, room, name)?;
    let is_known = before.is_some_and(|it| it.key_changes == key_changes && it.last >= last);
    Ok((!is_known).then_some(Visit { key_changes, last }))
}

/// Reviews the modes of a room. If it is vacant, they lapse at `deadline` unless it is used before. Returns the number
/// of steps that this took.
pub(super) fn review(
    room: &Bytes,
    (now, deadline): (ClusterTime, ClusterTime),
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let settings = rooms::settings(tables, room)?;
    if !settings.is_private && modes::find(tables, room)?.is_none() {
        return Ok(0);
    }
    let mut steps = modes::delete_stale_privileges(tables, room, NAMES_MAX)?;
    let deadline = match audiences::state(tables, room)?.deadline {
        _ if !is_vacant(tables, room, &settings)? => None,
        None => Some(deadline),
        Some(deadline) if now < deadline => Some(deadline),
        Some(_) => {
            steps += end_modes(room, tables)?;
            None
        }
    };
    audiences::change_state(tables, room, |state| state.deadline = deadline)?;
    Ok(steps)
}

fn end_modes(room: &Bytes, tables: &mut Tables) -> Result<usize, FatalError> {
    let Some(names) = hiding::known_names(tables, room)? else {
        return Ok(NAMES_MAX);
    };
    let mut steps = names.len();
    let was_closed = is_closed(tables, room)?;
    if was_closed {
        let last = rooms::existing(tables, room)?.last;
        steps += hiding::hide(room, last, names.clone(), tables)?;
    }
    inherit(room, tables)?;
    audiences::clear_visits(tables, room, NAMES_MAX)?;
    let settings = RoomSettings { is_private: false, ..rooms::settings(tables, room)? };
    rooms::save_settings(tables, room, &settings)?;
    modes::remove_bans(tables, room, matches_everybody)?;
    if !has_bans(tables, room)? {
        // The list of names has limited the number of rows.
        rooms::clear_roles(tables, room, NAMES_MAX)?;
        return Ok(steps + modes::clear(tables, room, 2 * NAMES_MAX)?);
    }
    // Invitations must not admit anybody once other people have closed the room. In an open one they only exempt from
    // its bans.
    for name in names.iter().filter(|_| was_closed) {
        modes::revoke_privileges(tables, room, name)?;
        if rooms::role_row(tables, room, name)? == Some(Role::Member) {
            rooms::set_role(tables, room, name, Role::Guest)?;
        }
    }
    for invited in modes::masks(tables, room, MaskList::Invited)? {
        modes::remove_mask(tables, room, MaskList::Invited, &invited.mask)?;
    }
    let RoomModes { key_changes, has_masks, created_ms, .. } =
        modes::find(tables, room)?.unwrap_or_default();
    let kept = RoomModes { key_changes, has_masks, created_ms, ..RoomModes::default() };
    modes::save(tables, room, &kept).map(|()| steps)
}

/// Passes an open room on to other people. All that is not hidden is public, and stays so.
fn inherit(room: &Bytes, tables: &mut Tables) -> Result<(), FatalError> {
    audiences::change_state(tables, room, |state| {
        (state.opened_after, state.is_inherited) = (state.hidden_last, true);
    })
}

/// Prepares a vacant room for a user who becomes its operator, and could then open it. Returns false if the user must
/// stay a guest.
pub(super) fn before_takeover(
    (room, user): (&Bytes, &Bytes),
    tables: &mut Tables,
) -> Result<bool, ApplyError> {
    if !hides_history(tables)? {
        return old_lapse::before_takeover((room, user), tables).map(|()| true);
    }
    if nick_owners::find(tables, &casefold(user))?.is_none() {
        return Ok(false);
    }
    let (stored_room, details) = require_access(tables, room, user)?;
    if is_closed(tables, room)? {
        let first = readers::first_readable(tables, &details, user)?;
        if first > stored_room.first.max(audiences::state(tables, room)?.hidden_last + 1) {
            let Some(names) = hiding::known_names(tables, room)? else {
                return Ok(false);
            };
            hiding::hide(room, first - 1, names, tables)?;
        }
    } else if stored_room.first <= stored_room.last {
        inherit(room, tables)?;
    }
    if modes::find(tables, room)?.is_none() {
        // Only the privileges in rooms with modes are reviewed.
        modes::save(tables, room, &RoomModes::default())?;
    }
    Ok(true)
}

/// Deletes at most `limit` rows of a room that is about to be deleted. Returns how many were deleted.
pub(super) fn clear(room: &Bytes, limit: usize, tables: &mut Tables) -> Result<usize, FatalError> {
    if !hides_history(tables)? {
        return Ok(0);
    }
    audiences::change_state(tables, room, |state| *state = LapseState::default())?;
    Ok(audiences::delete_grants_before(tables, room, u64::MAX, limit)?
        + audiences::clear_visits(tables, room, limit)?)
}
