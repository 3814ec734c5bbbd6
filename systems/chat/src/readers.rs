//! Which part of a room's history a user may read, who may enter that room.
//!
//! A nickname without a password can get another owner. So whoever has access only by their nickname reads only what
//! was posted since they took it. That applies to direct conversations, and to the guests of a closed room who match a
//! mask or are merely present.

use kernel::{ClusterTime, FatalError, ReadView, tables::ReadTables};

use crate::{
    message::{ChatMessage, MessageKind},
    modes::MaskList,
    names::{casefold, direct_room_users},
    room::{Role, RoomDetails},
    store::{messages, modes, nick_owners, rooms},
};

/// True if a user who has joined a room may be sent this message as an event.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn may_receive(
    view: &ReadView,
    (room, user): (&[u8], &[u8]),
    message: &ChatMessage,
) -> Result<bool, FatalError> {
    let name = casefold(user);
    let (Some(stored_room), Some(owner)) =
        (rooms::find(view, room)?, nick_owners::find(view, &name)?)
    else {
        return Ok(true);
    };
    let settings = rooms::settings(view, room)?;
    let role = rooms::role(view, room, &settings, &name)?;
    let is_limited = direct_room_users(room).is_some()
        || is_admitted_by_name(view, (room, settings.is_private), (&name, role))?;
    Ok(!is_limited || written_at(view, (room, stored_room.first), message)? >= owner.since)
}

/// The time from which on a user may read a direct conversation; 0 for other rooms.
pub(crate) fn direct_room_since(
    view: &ReadView,
    room: &[u8],
    user: &[u8],
) -> Result<ClusterTime, FatalError> {
    if direct_room_users(room).is_none() {
        return Ok(ClusterTime(0));
    }
    let owner = nick_owners::find(view, &casefold(user))?;
    Ok(owner.map_or(ClusterTime(u64::MAX), |owner| owner.since))
}

/// When the text that a message shows was first posted: an edit shows the text of an earlier message.
pub(crate) fn written_at(
    view: &ReadView,
    (room, first): (&[u8], u64),
    message: &ChatMessage,
) -> Result<ClusterTime, FatalError> {
    if message.kind == MessageKind::Edit
        && message.reply_to >= first
        && let Some(edited) = messages::find(view, room, message.reply_to)?
    {
        return Ok(edited.cluster_time);
    }
    Ok(message.cluster_time)
}

/// The number of the first message of a channel that a user may read. `details` are those that this user gets.
pub(crate) fn first_readable(
    view: &impl ReadTables,
    details: &RoomDetails,
    user: &[u8],
) -> Result<u64, FatalError> {
    let name = casefold(user);
    let (mut from, mut end) = (details.first, details.last + 1);
    if is_admitted_by_name(view, (&details.room, details.is_private), (&name, details.role))?
        && let Some(owner) = nick_owners::find(view, &name)?
    {
        while from < end {
            let middle = from.midpoint(end);
            let message = messages::find(view, &details.room, middle)?;
            if message.is_none_or(|message| message.cluster_time < owner.since) {
                from = middle + 1;
            } else {
                end = middle;
            }
        }
    }
    Ok(from)
}

/// True if a mode would keep a user out, were it not for a mask or their presence.
fn is_admitted_by_name(
    view: &impl ReadTables,
    (room, is_private): (&[u8], bool),
    (name, role): (&[u8], Role),
) -> Result<bool, FatalError> {
    let Some(modes) = modes::find(view, room)?.filter(|_| role == Role::Guest) else {
        return Ok(false);
    };
    Ok(is_private
        || !modes.key.is_empty() && modes::privileges(view, room, name)?.shown_key == 0
        || modes.has_masks && modes::has_match(view, room, MaskList::Bans, name)?)
}
