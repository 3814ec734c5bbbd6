//! The lapse of an abandoned room's modes. Nobody could change the modes, so the room's name would otherwise stay
//! blocked. A lapse deletes nothing: access to the existing messages is recorded as grants, which later modes do not
//! affect.
//!
//! ```text
//! an operator closes the room           what was posted while it was open is granted to everybody
//! empty, and unused for some time       the rest is hidden and granted to those who can read it; the modes end
//! silenced or locked out for too long   the same, although the room is in use                     restrictions.rs
//! a guest becomes its operator          the same for the messages that this guest cannot read; the modes stay
//! ```
//! Only a room without an owner lapses. Its operators then lose their status, unless a former owner appointed them.
//! Bans of individual users survive a lapse; `wide_bans.rs` ends all other bans. In formats 17 and 18, only a vacant
//! room lapses, which also has no operators, and only bans that match everybody are ended.

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, FormatVersion, Tables, tables::ReadTables};

use super::{
    ApplyError,
    hiding::{self, NAMES_MAX},
    modes::{has_bans, is_vacant},
    old_lapse, refusal, require_access, restrictions,
    rooms::schedule_review,
    wide_bans,
};
use crate::{
    COMPLETE_LAPSE_SINCE, HIDDEN_HISTORY_SINCE, REPORT_MAX,
    feed::{self, Event},
    modes::{Flag, MaskList, Mode, RoomModes, UserAction, matches_everybody},
    names::{casefold, is_group_room},
    readers,
    room::Role,
    store::{
        self,
        audiences::{self, EVERYBODY, LapseState, Visit},
        bans, lapsed_bans, modes, nick_owners, presence,
        restrictions::RestrictionState,
        rooms::{self, RoomSettings},
    },
};

/// True if the group has reached [`COMPLETE_LAPSE_SINCE`].
pub(super) fn is_complete(tables: &mut Tables) -> Result<bool, FatalError> {
    Ok(tables.group_format()? >= COMPLETE_LAPSE_SINCE)
}

/// True if the group has reached [`HIDDEN_HISTORY_SINCE`].
pub(super) fn hides_history(tables: &mut Tables) -> Result<bool, FatalError> {
    Ok(tables.group_format()? >= HIDDEN_HISTORY_SINCE)
}

/// True if a room exists and its modes can lapse: it has no owner, and is not a direct conversation.
fn can_lapse(view: &impl ReadTables, room: &[u8]) -> Result<bool, FatalError> {
    Ok(is_group_room(room)
        && rooms::find(view, room)?.is_some()
        && rooms::settings(view, room)?.owner.is_empty())
}

/// True if a visitor without a nickname cannot read what is posted in the room.
pub(super) fn is_closed(view: &impl ReadTables, room: &Bytes) -> Result<bool, FatalError> {
    Ok(modes::find(view, room)?.is_some_and(|modes| modes.has(Flag::Secret))
        || refusal(view, room, &Bytes::new())?.is_some())
}

/// Applies a user's change that may close or open a room, and records which messages were posted in public.
pub(super) fn track_closing<T>(
    room: &Bytes,
    user: &Bytes,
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
            state.opened_after = last;
            state.has_all_visits = true;
        })?;
    }
    if is_complete(tables)? {
        restrictions::record_change(room, user, tables)?;
    }
    Ok(result)
}

/// True if this use of a room has to be recorded: it postpones the lapse, or it is a visit that `format` stores.
pub(crate) fn is_new_use(
    view: &impl ReadTables,
    room: &Bytes,
    user: &Bytes,
    format: FormatVersion,
) -> Result<bool, FatalError> {
    // Users who may not enter the room must not be able to keep its name blocked.
    Ok(is_group_room(room)
        && (audiences::state(view, room)?.deadline.is_some()
            || new_visit(view, room, &casefold(user), format)?.is_some())
        && refusal(view, room, user)?.is_none())
}

/// Records that a user has used a room, so that it is not abandoned.
pub(super) fn record_use(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let format = tables.group_format()?;
    if format >= COMPLETE_LAPSE_SINCE {
        restrictions::record_use(room, user, tables)?;
    }
    if format < HIDDEN_HISTORY_SINCE || !is_new_use(tables, room, user, format)? {
        return Ok(());
    }
    let name = casefold(user);
    if let Some(visit) = new_visit(tables, room, &name, format)? {
        audiences::save_visit(tables, room, &name, visit)?;
    }
    audiences::change_state(tables, room, |state| state.deadline = None)
}

/// The visit to store for a user of a closed room. It is the only lasting evidence that the user knows the room's key,
/// or the name of a secret room.
fn new_visit(
    view: &impl ReadTables,
    room: &Bytes,
    name: &Bytes,
    format: FormatVersion,
) -> Result<Option<Visit>, FatalError> {
    let admits_guests =
        |modes: &RoomModes| !modes.key.is_empty() || modes.has_masks || modes.has(Flag::Secret);
    let Some(RoomModes { key, key_changes, .. }) = modes::find(view, room)?.filter(admits_guests)
    else {
        return Ok(None);
    };
    let Some(owner) = nick_owners::find(view, name)? else {
        return Ok(None);
    };
    let since = owner.password.is_empty().then_some(owner.since);
    let is_recorded = since.is_none() || format >= COMPLETE_LAPSE_SINCE;
    if !is_recorded || !can_lapse(view, room)? || !is_closed(view, room)? {
        return Ok(None);
    }
    let can_return =
        key.is_empty() || modes::privileges(view, room, name)?.shown_key == key_changes + 1;
    let last = if can_return { u64::MAX } else { rooms::existing(view, room)?.last };
    let before = audiences::visit(view, room, name)?;
    let is_known =
        before.is_some_and(|known| known.key_changes == key_changes && known.last >= last);
    Ok((!is_known).then_some(Visit { key_changes, last, since }))
}

/// Reviews the modes of a room, and ends them if they are due to lapse. Returns the number of steps that this took.
pub(super) fn review(
    room: &Bytes,
    now: ClusterTime,
    next_review: ClusterTime,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    if !is_complete(tables)? {
        return review_if_vacant(room, now, next_review, tables);
    }
    if !store::restrictions::state(tables, room)?.lapsed_through.is_empty() {
        return advance_lapse(room, now, tables);
    }
    let is_locked_out = restrictions::review_lockout(room, tables)?;
    let settings = rooms::settings(tables, room)?;
    let has_modes = settings.is_private || modes::find(tables, room)?.is_some();
    if !has_modes && bans::list(tables, room)?.is_empty() {
        return Ok(0);
    }
    let mut steps = modes::delete_stale_privileges(tables, room, NAMES_MAX)?;
    if !settings.owner.is_empty() {
        return Ok(steps);
    }
    steps += audiences::delete_stale_visits(tables, room, NAMES_MAX)?;
    let is_empty = presence::count_users(tables, room)? == 0;
    let is_abandoned = review_deadline(room, is_empty, now, next_review, tables)?;
    if is_abandoned
        || is_locked_out
        || restrictions::review_silence(room, now, next_review, tables)?
    {
        steps += advance_lapse(room, now, tables)?;
    }
    Ok(steps)
}

/// The review in formats 17 and 18. It never changes, because all builds must apply their entries alike.
fn review_if_vacant(
    room: &Bytes,
    now: ClusterTime,
    next_review: ClusterTime,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let settings = rooms::settings(tables, room)?;
    if !settings.is_private && modes::find(tables, room)?.is_none() {
        return Ok(0);
    }
    let mut steps = modes::delete_stale_privileges(tables, room, NAMES_MAX)?;
    let is_vacant = is_vacant(tables, room, &settings)?;
    if review_deadline(room, is_vacant, now, next_review, tables)? {
        steps += match hiding::known_names(tables, room)? {
            Some(names) => end_modes(room, &names, tables)?,
            None => NAMES_MAX,
        };
    }
    Ok(steps)
}

/// Sets the deadline of an idle room to its next review. Returns true if the room has stayed idle past its deadline.
fn review_deadline(
    room: &Bytes,
    is_idle: bool,
    now: ClusterTime,
    next_review: ClusterTime,
    tables: &mut Tables,
) -> Result<bool, FatalError> {
    let stored = audiences::state(tables, room)?.deadline;
    let has_passed = is_idle && stored.is_some_and(|deadline| deadline <= now);
    let deadline = if is_idle && !has_passed { stored.or(Some(next_review)) } else { None };
    audiences::change_state(tables, room, |state| state.deadline = deadline)?;
    Ok(has_passed)
}

/// Begins or continues a lapse. If too many users remain for one entry, it revokes the rights of some of them, and the
/// next tick continues. Returns the number of steps taken.
fn advance_lapse(room: &Bytes, now: ClusterTime, tables: &mut Tables) -> Result<usize, FatalError> {
    let after = store::restrictions::state(tables, room)?.lapsed_through;
    let mut names = hiding::known_names_after(tables, room, &after)?;
    if names.len() > NAMES_MAX {
        let batch: BTreeSet<Bytes> = names.into_iter().take(NAMES_MAX).collect();
        if is_closed(tables, room)? {
            hiding::grant_ahead(room, &batch, tables)?;
        }
        for name in &batch {
            revoke_rights(room, name, tables)?;
            audiences::delete_visit(tables, room, name)?;
        }
        let last_name = batch.last().cloned().unwrap_or_default();
        store::restrictions::change_state(tables, room, |state| state.lapsed_through = last_name)?;
        schedule_review(room, rooms::settings(tables, room)?, now, tables)?;
        return Ok(NAMES_MAX);
    }
    let users = presence::list_room(tables, room)?;
    if !users.is_empty() {
        announce_lapse(room, tables)?;
    }
    names.extend(users.iter().map(|present| casefold(&present.user)));
    let steps = end_modes(room, &names, tables)?;
    store::restrictions::change_state(tables, room, |state| {
        state.deadline = None;
        state.was_locked = false;
        state.bans_shared_address = false;
        state.lapsed_through = Bytes::new();
    })?;
    Ok(steps)
}

/// Tells the users in a room which of its modes are about to end.
fn announce_lapse(room: &Bytes, tables: &mut Tables) -> Result<(), FatalError> {
    let modes = modes::find(tables, room)?.unwrap_or_default();
    let flags = [Flag::Moderated, Flag::OpenToOutside, Flag::Secret, Flag::TopicLocked];
    let set_flags = flags.into_iter().filter(|flag| modes.has(*flag));
    let mut ended: Vec<Mode> = set_flags.map(|flag| Mode::Flag(flag, false)).collect();
    if !modes.key.is_empty() {
        ended.push(Mode::Key(Bytes::new()));
    }
    if modes.user_limit > 0 {
        ended.push(Mode::UserLimit(0));
    }
    let privileged = modes::privileged_users(tables, room)?.into_iter();
    let voiced = privileged.filter(|(_, privileges)| privileges.has_voice);
    // Limit the event to as many users as a presence report can list.
    ended.extend(voiced.take(REPORT_MAX).map(|(name, _)| Mode::Voice(name, false)));
    if !ended.is_empty() {
        let action = UserAction::ChangedModes(ended);
        feed::add(tables, Event::Action { room: room.clone(), user: Bytes::new(), action })?;
    }
    // This event makes the servers reload whether the room is private and who its operators are.
    feed::add(tables, Event::Changed { room: room.clone() })
}

/// Ends a user's privileges and membership. A ban stays, and so does an appointment by a former owner.
fn revoke_rights(room: &Bytes, name: &Bytes, tables: &mut Tables) -> Result<(), FatalError> {
    modes::revoke_privileges(tables, room, name)?;
    if rooms::role_row(tables, room, name)? == Some(Role::Member) {
        rooms::set_role(tables, room, name, Role::Guest)?;
    }
    Ok(())
}

/// Ends a room's modes, which reopens it. `names` must include every user who still has rights there. Returns the
/// number of steps taken.
fn end_modes(
    room: &Bytes,
    names: &BTreeSet<Bytes>,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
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
    let is_complete = is_complete(tables)?;
    if is_complete {
        wide_bans::lift(room, names, tables)?;
    }
    if !has_bans(tables, room)? {
        // This work is bounded, because only the users in `names` have rows.
        if is_complete {
            names.iter().try_for_each(|name| revoke_rights(room, name, tables))?;
        } else {
            rooms::clear_roles(tables, room, NAMES_MAX)?;
        }
        return Ok(steps + modes::clear(tables, room, 2 * NAMES_MAX)?);
    }
    for name in names {
        // Old invitations must not admit anybody if other people close the room later. In an open room, invitations
        // only exempt users from its bans.
        if was_closed {
            revoke_rights(room, name, tables)?;
        } else if is_complete {
            modes::change_privileges(tables, room, name, |privileges| {
                privileges.is_operator = false;
                privileges.has_voice = false;
            })?;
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

/// Hands an open room over to new users. All messages that are not hidden are public, and stay public.
fn inherit(room: &Bytes, tables: &mut Tables) -> Result<(), FatalError> {
    audiences::change_state(tables, room, |state| {
        state.opened_after = state.hidden_last;
        state.is_inherited = true;
    })
}

/// Prepares a vacant room for a user who becomes its operator, and could then open it. Returns false if the user must
/// stay a guest.
pub(super) fn before_takeover(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<bool, ApplyError> {
    if !hides_history(tables)? {
        return old_lapse::before_takeover(room, user, tables).map(|()| true);
    }
    if nick_owners::find(tables, &casefold(user))?.is_none() {
        return Ok(false);
    }
    if is_complete(tables)? && !restrictions::allows_takeover(tables, room)? {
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
        if is_complete(tables)? {
            restrictions::record_takeover(room, user, tables)?;
        }
    }
    if modes::find(tables, room)?.is_none() {
        // Create a modes row, because the periodic review skips the privileges of a room that has none.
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
    let mut deleted = audiences::delete_grants_before(tables, room, u64::MAX, limit)?
        + audiences::clear_visits(tables, room, limit)?;
    if is_complete(tables)? {
        store::restrictions::change_state(tables, room, |state| {
            *state = RestrictionState::default();
        })?;
        deleted += lapsed_bans::delete_before(tables, room, u64::MAX, limit)?;
    }
    Ok(deleted)
}
