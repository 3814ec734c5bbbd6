//! Lapses in formats up to 16, which delete messages. A group that still writes such a format must apply its entries as
//! the earlier builds did, so this behaviour never changes. The current behaviour is in `lapse.rs`.
//!
//! ```text
//! closed: invitation, key, secret, everybody banned   the messages and the topic are deleted with the modes
//! open, with bans                                     the bans stay while there are messages; other modes end
//! open                                                the modes end
//! ```
//! Anybody can become the operator of an abandoned open room, and close it. That must not delete what others have
//! posted in public. So the messages that an operator has inherited stay, and only the later ones are erased.

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Tables};

use super::{
    ApplyError,
    modes::{has_bans, is_banned, is_vacant},
    require_access,
};
use crate::{
    GUARDED_HISTORY_SINCE, INHERITED_HISTORY_SINCE, KEEP_LINES,
    message::MessageKind,
    modes::{Flag, RoomModes, matches_user},
    readers,
    store::{
        bans, messages, modes,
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
    let is_vacant = is_vacant(tables, room, settings)?;
    if is_vacant && modes.was_empty {
        steps += end_modes(room, settings, &modes, limit, tables)?;
    } else if is_vacant != modes.was_empty {
        modes::save(tables, room, &RoomModes { was_empty: is_vacant, ..modes })?;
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
    let mut steps = 0;
    if guards_history(tables)? {
        if is_closed(room, settings, modes, tables)? {
            let end = rooms::find(tables, room)?.expect("a room with settings exists").last + 1;
            let Some(erased) = remove_messages(room, end, settings, modes, tables)? else {
                // The next review follows at once, and deletes the messages and the room. Until then it stays closed.
                return Ok(limit);
            };
            modes::remove_bans(tables, room, |mask| matches_user(mask, &[], None))?;
            steps += erased;
        }
        if has_bans(tables, room)? {
            let RoomModes { has_masks, was_empty, created_ms, key_changes, .. } = *modes;
            let kept =
                RoomModes { key_changes, has_masks, was_empty, created_ms, ..RoomModes::default() };
            return modes::save(tables, room, &kept).map(|()| steps);
        }
    }
    steps += modes::clear(tables, room, limit)? + rooms::clear_roles(tables, room, limit)?;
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

/// Removes the messages before `end`, except inherited messages. Returns how many messages were erased one by one, or
/// `None` if no inherited messages are kept and all messages before `end` were expired at once.
fn remove_messages(
    name: &Bytes,
    end: u64,
    settings: &mut RoomSettings,
    modes: &RoomModes,
    tables: &mut Tables,
) -> Result<Option<usize>, FatalError> {
    let room = rooms::find(tables, name)?.expect("a room with settings exists");
    let later = modes.inherited_last + 1..end;
    // With the default retention, more than `KEEP_LINES` later messages would have displaced the inherited messages.
    if later.start <= room.first || end.saturating_sub(later.start) > KEEP_LINES.into() {
        settings.clear_topic();
        return rooms::save(tables, name, &Room { first: end, ..room }).map(|()| None);
    }
    let mut erased = 0;
    for number in later {
        let message = messages::erase(tables, name, number)?;
        match message.kind {
            MessageKind::Topic => settings.clear_topic(),
            // Erase the edited message too, because its new text was written while the room was closed.
            MessageKind::Edit if message.reply_to >= room.first => {
                messages::erase(tables, name, message.reply_to)?;
            }
            _ => {}
        }
        erased += 1;
    }
    Ok(Some(erased))
}

/// Prepares an abandoned room for a user who becomes its operator. Messages that the user may not yet read are deleted,
/// the messages of an open room are inherited, and the countdown to the lapse restarts.
pub(super) fn before_takeover(
    room: &Bytes,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    if !guards_history(tables)? {
        return Ok(());
    }
    let (stored_room, details) = require_access(tables, room, user)?;
    let first = readers::first_readable(tables, &details, user)?;
    let before = modes::find(tables, room)?.unwrap_or_default();
    if first > stored_room.first {
        let mut settings = rooms::settings(tables, room)?;
        remove_messages(room, first, &mut settings, &before, tables)?;
        rooms::save_settings(tables, room, &settings)?;
    }
    let mut modes = RoomModes { was_empty: false, ..before.clone() };
    if tables.group_format()? >= INHERITED_HISTORY_SINCE
        && !is_closed(room, &rooms::settings(tables, room)?, &modes, tables)?
    {
        modes.inherited_last = stored_room.last;
    }
    if modes != before {
        modes::save(tables, room, &modes)?;
    }
    Ok(())
}
