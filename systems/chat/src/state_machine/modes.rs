//! The modes of rooms: who may enter and speak, and commands that change that.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{Entry, FatalError, Tables, tables::ReadTables};

use super::{
    ApplyError, lapse, require_access,
    roles::{set_address_ban, set_role},
    room_response,
    rooms::create_room,
};
use crate::{
    BANS_MAX,
    failure::Failure,
    feed::{self, Event},
    modes::{
        Flag, MASKS_MAX, MaskList, Mode, RoomModes, UnstoredMessage, UserAction, addresses_of_mask,
        has_users_address, user_of_mask,
    },
    names::{casefold, direct_room, direct_room_users, other_user},
    response::Response,
    room::Role,
    store::{
        bans,
        modes::{self, RoomMask},
        nick_owners, presence,
        rooms::{self, RoomSettings},
    },
};

/// The context of a change: the room, the user who changes it, and the user's role in it.
type Change<'a> = (&'a Bytes, &'a Bytes, Role);

/// Checks whether a guest may enter a room, or stay in it. Users who are in the room when its modes change can stay.
pub(super) fn require_entry(
    view: &impl ReadTables,
    room: &Bytes,
    settings: &RoomSettings,
    name: &Bytes,
) -> Result<(), ApplyError> {
    let Some(modes) = modes::find(view, room)? else {
        return if settings.is_private { Err(Failure::Private.into()) } else { Ok(()) };
    };
    let is_open = !settings.is_private && modes.key.is_empty() && !modes.has_masks;
    let keeps_users = !settings.is_private || modes.has(Flag::InviteOnly);
    if is_open || keeps_users && presence::find(view, room, name)?.is_some() {
        return Ok(());
    }
    if is_banned(view, room, &modes, name)? {
        return Err(Failure::Banned.into());
    }
    if settings.is_private && !modes::has_match(view, room, MaskList::Invited, name)? {
        return Err(Failure::Private.into());
    }
    let shown_key = modes::privileges(view, room, name)?.shown_key;
    if modes.key.is_empty() || shown_key == modes.key_changes + 1 {
        Ok(())
    } else {
        Err(Failure::Key.into())
    }
}

/// True if a ban mask matches the user, and no exception mask does.
pub(super) fn is_banned(
    view: &impl ReadTables,
    room: &Bytes,
    modes: &RoomModes,
    name: &Bytes,
) -> Result<bool, FatalError> {
    Ok(modes.has_masks
        && modes::has_match(view, room, MaskList::Bans, name)?
        && !modes::has_match(view, room, MaskList::Exceptions, name)?)
}

/// True if anybody is banned from a room.
pub(super) fn has_bans(view: &impl ReadTables, room: &Bytes) -> Result<bool, FatalError> {
    Ok(!bans::list(view, room)?.is_empty()
        || !modes::masks(view, room, MaskList::Bans)?.is_empty()
        || !rooms::with_role(view, room, Role::Banned)?.is_empty())
}

/// Checks whether a user who may read a room may also speak there.
pub(super) fn require_speech(
    view: &impl ReadTables,
    room: &Bytes,
    role: Role,
    name: &Bytes,
) -> Result<(), ApplyError> {
    let Some(modes) = modes::find(view, room)? else { return Ok(()) };
    if role >= Role::Operator {
        return Ok(());
    }
    if modes::privileges(view, room, name)?.has_voice {
        return Ok(());
    }
    if modes.has(Flag::Moderated) {
        return Err(Failure::Moderated.into());
    }
    if role == Role::Guest && is_banned(view, room, &modes, name)? {
        return Err(Failure::Banned.into());
    }
    Ok(())
}

/// True if a user cannot enter a room because it has as many users as its limit allows.
pub(crate) fn is_full(
    view: &impl ReadTables,
    room: &Bytes,
    role: Role,
    name: &Bytes,
) -> Result<bool, FatalError> {
    let limit = modes::find(view, room)?.map_or(0, |modes| modes.user_limit);
    Ok(limit > 0
        && role < Role::Member
        && presence::count_users(view, room)? >= limit
        && presence::find(view, room, name)?.is_none())
}

/// True if a room has neither an owner, nor operators, nor users.
pub(crate) fn is_vacant(
    view: &impl ReadTables,
    room: &Bytes,
    settings: &RoomSettings,
) -> Result<bool, FatalError> {
    Ok(settings.owner.is_empty()
        && presence::count_users(view, room)? == 0
        && rooms::operators(view, room, &settings.owner)?.is_empty())
}

/// Lets a user enter a room, if the key is right and the room is not full. The first user to enter can become its
/// operator.
pub(super) fn enter_room(
    room: &Bytes,
    user: &Bytes,
    key: &Bytes,
    takes_operator: bool,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let name = casefold(user);
    if rooms::find(tables, room)?.is_none() {
        create_room(room, user, entry, tables)?;
        let created_ms = entry.head().wall_ms;
        modes::save(tables, room, &RoomModes { created_ms, ..RoomModes::default() })?;
    }
    let (role, shows_key) = match require_access(tables, room, user) {
        Ok((_, details)) => (details.role, false),
        Err(ApplyError::Refused(Failure::Key)) => (Role::Guest, true),
        Err(error) => return Err(error),
    };
    if is_full(tables, room, role, &name)? {
        return Err(Failure::RoomFull.into());
    }
    if shows_key {
        let modes = modes::find(tables, room)?.unwrap_or_default();
        if modes.key != *key {
            return Err(Failure::Key.into());
        }
        let shown_key = modes.key_changes + 1;
        modes::change_privileges(tables, room, &name, |privileges| {
            privileges.shown_key = shown_key;
        })?;
    }
    if takes_operator
        && is_vacant(tables, room, &rooms::settings(tables, room)?)?
        && lapse::before_takeover(room, user, tables)?
    {
        modes::change_privileges(tables, room, &name, |privileges| privileges.is_operator = true)?;
    }
    room_response(tables, room, user)
}

/// Changes modes of a room, and notifies clients of the modes that actually changed.
pub(super) fn change_modes(
    change: Change<'_>,
    mut settings: RoomSettings,
    requested: &[Mode],
    entry: &Entry,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    // All modes are checked first, because a refused command must change nothing.
    requested.iter().try_for_each(|mode| check_mode(change, &settings, mode, tables))?;
    let (room, user, role) = change;
    check_ban_count(room, requested, tables)?;
    let mut modes = modes::find(tables, room)?.unwrap_or_default();
    let mut changed = Vec::new();
    for mode in requested {
        let has_changed = match mode {
            Mode::Flag(Flag::InviteOnly, is_set) => {
                modes.set(Flag::InviteOnly, *is_set);
                core::mem::replace(&mut settings.is_private, *is_set) != *is_set
            }
            Mode::Flag(flag, is_set) => set_flag(&mut modes, *flag, *is_set, &settings),
            Mode::Key(key) => {
                let before = core::mem::replace(&mut modes.key, key.clone());
                modes.key_changes += u64::from(before != *key);
                before != *key
            }
            Mode::UserLimit(limit) => core::mem::replace(&mut modes.user_limit, *limit) != *limit,
            Mode::Operator(target, is_set) => {
                set_operator(room, &settings, role, &casefold(target), *is_set, tables)?
            }
            Mode::Voice(target, is_set) => {
                let name = casefold(target);
                let mut had_voice = false;
                let replace = |privileges: &mut modes::Privileges| {
                    had_voice = core::mem::replace(&mut privileges.has_voice, *is_set);
                };
                modes::change_privileges(tables, room, &name, replace)?;
                had_voice != *is_set
            }
            Mode::Mask(list, mask, is_set) => {
                modes.has_masks |= is_set;
                let mask = mask.clone();
                let by = user.clone();
                let mask = RoomMask { mask, by, time_ms: entry.head().wall_ms };
                set_mask(room, &settings, *list, &mask, *is_set, tables)?
            }
        };
        if has_changed {
            changed.push(mode.clone());
        }
    }
    modes::save(tables, room, &modes)?;
    rooms::save_settings(tables, room, &settings)?;
    if !changed.is_empty() {
        let action = UserAction::ChangedModes(changed);
        feed::add(tables, Event::Action { room: room.clone(), user: user.clone(), action })?;
    }
    Ok(())
}

fn check_mode(
    (room, _, role): Change<'_>,
    settings: &RoomSettings,
    mode: &Mode,
    tables: &Tables,
) -> Result<(), ApplyError> {
    let role_of = |name: &Bytes| rooms::role(tables, room, settings, name);
    match mode {
        Mode::Operator(target, is_set) => {
            let name = casefold(target);
            nick_owners::find(tables, &name)?.ok_or(Failure::NoUser)?;
            let is_allowed = if *is_set {
                settings.owner.is_empty() || role == Role::Owner
            } else {
                role_of(&name)? != Role::Owner
            };
            if is_allowed { Ok(()) } else { Err(Failure::NoOwner.into()) }
        }
        Mode::Voice(target, _) => {
            nick_owners::find(tables, &casefold(target))?.ok_or(Failure::NoUser)?;
            Ok(())
        }
        Mode::Mask(list, mask, true) => {
            if modes::masks(tables, room, *list)?.len() >= MASKS_MAX {
                return Err(Failure::ManyMasks.into());
            }
            let banned = if *list == MaskList::Bans { user_of_mask(mask) } else { None };
            let banned = banned.map(|user| casefold(&user));
            match banned {
                Some(name) if role_of(&name)? == Role::Owner => Err(Failure::NoOwner.into()),
                _ => Ok(()),
            }
        }
        _ => Ok(()),
    }
}

/// Checks that the room's ban list has space for the clients and addresses of all users whom a change bans.
fn check_ban_count(room: &Bytes, requested: &[Mode], tables: &Tables) -> Result<(), ApplyError> {
    let new_bans = requested.iter().map(|mode| match mode {
        Mode::Mask(MaskList::Bans, mask, true) if user_of_mask(mask).is_some() => {
            1 + usize::from(has_users_address(mask))
        }
        _ => 0,
    });
    let new_bans: usize = new_bans.sum();
    if new_bans > 0 && bans::list(tables, room)?.len() + new_bans > BANS_MAX {
        return Err(Failure::ManyBans.into());
    }
    Ok(())
}

/// Sets a flag that is stored only in the modes. Returns true if anything changed.
fn set_flag(modes: &mut RoomModes, flag: Flag, is_set: bool, settings: &RoomSettings) -> bool {
    let has_owner = !settings.owner.is_empty();
    let before = (modes.flags, modes.is_topic_locked(has_owner));
    modes.set(flag, is_set);
    if flag != Flag::TopicLocked {
        return before.0 != modes.flags;
    }
    modes.set(Flag::TopicOpen, !is_set);
    before.1 != is_set
}

/// Grants or revokes operator status. An account keeps the status permanently; other users keep it only while they hold
/// their nickname.
fn set_operator(
    room: &Bytes,
    settings: &RoomSettings,
    role: Role,
    name: &Bytes,
    is_set: bool,
    tables: &mut Tables,
) -> Result<bool, FatalError> {
    let was_operator = rooms::role(tables, room, settings, name)? >= Role::Operator;
    if was_operator == is_set {
        return Ok(false);
    }
    let has_password =
        nick_owners::find(tables, name)?.is_some_and(|owner| !owner.password.is_empty());
    if is_set && has_password && role == Role::Owner {
        rooms::set_role(tables, room, name, Role::Operator)?;
        return Ok(true);
    }
    if !is_set && rooms::stored_role(tables, room, name)? == Role::Operator {
        // A former operator can still enter.
        let role = if settings.is_private { Role::Member } else { Role::Guest };
        rooms::set_role(tables, room, name, role)?;
    }
    modes::change_privileges(tables, room, name, |privileges| privileges.is_operator = is_set)?;
    Ok(true)
}

/// Adds a mask to a list or removes it. Browsers ban users and addresses without masks. A mask that names one user is
/// equivalent to such a ban, and removing the mask lifts that ban too.
fn set_mask(
    room: &Bytes,
    settings: &RoomSettings,
    list: MaskList,
    mask: &RoomMask,
    is_set: bool,
    tables: &mut Tables,
) -> Result<bool, ApplyError> {
    let was_listed = modes::has_mask(tables, room, list, &mask.mask)?;
    let mut was_banned = is_set;
    if list != MaskList::Bans {
        // Only the ban list has entries other than masks, so there is nothing else to update.
    } else if let Some(user) = user_of_mask(&mask.mask) {
        let name = casefold(&user);
        was_banned = rooms::stored_role(tables, room, &name)? == Role::Banned;
        if is_set || was_banned {
            let role = if is_set { Role::Banned } else { Role::Guest };
            set_role(room, settings, &name, role, has_users_address(&mask.mask), tables)?;
        }
    } else if let Some(range) = addresses_of_mask(&mask.mask)
        && !is_set
    {
        was_banned = bans::named_ranges(tables, room)?.contains(&range);
        set_address_ban(room, range, false, tables)?;
    }
    if is_set {
        modes::save_mask(tables, room, list, mask)?;
    } else {
        modes::remove_mask(tables, room, list, &mask.mask)?;
    }
    Ok(was_listed != is_set || was_banned != is_set)
}

/// Invites a user to a room.
pub(super) fn invite(
    room: &Bytes,
    user: &Bytes,
    settings: &RoomSettings,
    target: &Bytes,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    let name = casefold(target);
    let owner = nick_owners::find(tables, &name)?.ok_or(Failure::NoUser)?;
    let is_guest = rooms::role_row(tables, room, &name)?.is_none();
    if is_guest && settings.is_private && !owner.password.is_empty() {
        rooms::set_role(tables, room, &name, Role::Member)?;
    } else if is_guest && (settings.is_private || modes::find(tables, room)?.is_some()) {
        modes::change_privileges(tables, room, &name, |privileges| privileges.is_invited = true)?;
    }
    let action = UserAction::Invited { target: owner.name, room: room.clone() };
    let room = direct_room(user, target);
    Ok(feed::add(tables, Event::Action { room, user: user.clone(), action })?)
}

/// Sends a message to the connected users of a room without storing it.
pub(super) fn send_unstored(
    room: &Bytes,
    user: &Bytes,
    message: &UnstoredMessage,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    match other_user(room, user) {
        Some(other) => {
            nick_owners::find(tables, other)?.ok_or(Failure::NoUser)?;
        }
        None if direct_room_users(room).is_some() => return Err(Failure::NoRoom.into()),
        None => {
            let (_, details) = require_access(tables, room, user)?;
            require_speech(tables, room, details.role, &casefold(user))?;
        }
    }
    let action = UserAction::Sent(message.clone());
    feed::add(tables, Event::Action { room: room.clone(), user: user.clone(), action })?;
    Ok(Response::Done)
}
