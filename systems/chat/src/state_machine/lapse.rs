//! The lapse of an abandoned room's modes. Nobody could change them, so the name would stay blocked. What the modes
//! have protected must not get new readers by that:
//!
//! ```text
//! closed: invitation, key, secret, everybody banned   the messages and the topic are deleted with the modes
//! open, with bans                                     the bans stay while there are messages; other modes end
//! open                                                the modes end
//! ```

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Tables};

use super::{
    ApplyError,
    modes::{is_abandoned, is_banned},
    require_access,
};
use crate::{
    GUARDED_HISTORY_SINCE,
    modes::{Flag, MaskList, RoomModes},
    readers,
    room::Role,
    store::{
        bans, modes,
        rooms::{self, Room, RoomSettings},
    },
};

/// True if the group has reached [`GUARDED_HISTORY_SINCE`].
pub(super) fn guards_history(tables: &mut Tables) -> Result<bool, FatalError> {
    Ok(tables.without_counting(|tables| FormatVersion::of_group(tables))? >= GUARDED_HISTORY_SINCE)
}

/// Reviews the modes of a room. They lapse if it is abandoned for longer than the time between two reviews. Returns the
/// number of steps that this took.
pub(super) fn review(
    room: &Bytes,
    settings: &mut RoomSettings,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let Some(modes) = modes::find(tables, room)? else {
        return Ok(0);
    };
    let mut steps = modes::delete_stale_privileges(tables, room, limit)?;
    let is_abandoned = is_abandoned(tables, room, settings)?;
    if is_abandoned && modes.was_empty {
        steps += end_modes(room, settings, &modes, limit, tables)?;
    } else if is_abandoned != modes.was_empty {
        modes::save(tables, room, &RoomModes { was_empty: is_abandoned, ..modes })?;
    }
    Ok(steps)
}

fn end_modes(
    room: &Bytes,
    settings: &mut RoomSettings,
    modes: &RoomModes,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    if guards_history(tables)? {
        if is_closed(room, settings, modes, tables)? {
            hide_history(room, settings, tables)?;
            // The next review follows at once, and deletes the messages and the room. Until then it stays closed.
            return Ok(limit);
        }
        if has_bans(room, tables)? {
            let RoomModes { has_masks, was_empty, created_ms, key_changes, .. } = *modes;
            let kept =
                RoomModes { key_changes, has_masks, was_empty, created_ms, ..RoomModes::default() };
            return modes::save(tables, room, &kept).map(|()| 0);
        }
    }
    let steps = modes::clear(tables, room, limit)? + rooms::clear_roles(tables, room, limit)?;
    bans::clear(tables, room)?;
    settings.is_private = false;
    Ok(steps)
}

/// True if a visitor without a nickname cannot read the room.
fn is_closed(
    room: &Bytes,
    settings: &RoomSettings,
    modes: &RoomModes,
    tables: &Tables,
) -> Result<bool, FatalError> {
    Ok(settings.is_private
        || !modes.key.is_empty()
        || modes.has(Flag::Secret)
        || is_banned(tables, room, modes, &Bytes::new())?)
}

fn has_bans(room: &Bytes, tables: &Tables) -> Result<bool, FatalError> {
    Ok(!bans::list(tables, room)?.is_empty()
        || !modes::masks(tables, room, MaskList::Bans)?.is_empty()
        || !rooms::with_role(tables, room, Role::Banned)?.is_empty())
}

fn hide_history(
    name: &Bytes,
    settings: &mut RoomSettings,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    settings.clear_topic();
    let room = rooms::find(tables, name)?.expect("a room with settings exists");
    rooms::save(tables, name, &Room { first: room.last + 1, ..room })
}

/// Prepares an abandoned room for a user who becomes its operator. The messages that they may not read yet are deleted,
/// and the time until the modes lapse begins anew.
pub(super) fn before_takeover(
    (room, user): (&Bytes, &Bytes),
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    if !guards_history(tables)? {
        return Ok(());
    }
    let (stored_room, details) = require_access(tables, room, user)?;
    let first = readers::first_readable(tables, &details, user)?;
    if first > stored_room.first {
        rooms::save(tables, room, &Room { first, ..stored_room })?;
        let mut settings = rooms::settings(tables, room)?;
        settings.clear_topic();
        rooms::save_settings(tables, room, &settings)?;
    }
    if let Some(modes) = modes::find(tables, room)?.filter(|modes| modes.was_empty) {
        modes::save(tables, room, &RoomModes { was_empty: false, ..modes })?;
    }
    Ok(())
}
