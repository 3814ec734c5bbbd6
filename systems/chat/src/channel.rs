//! The information about rooms and users that IRC shows, read directly from a read view. The servers first check
//! whether the requesting user may see the room.

use alloc::{format, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, NodeId, PeerId, ReadView};

use crate::{
    GUARDED_HISTORY_SINCE, HIDDEN_HISTORY_SINCE,
    modes::{MaskList, RoomModes, user_of_mask},
    names::{LOBBY, casefold},
    readers,
    room::{Role, RoomDetails},
    state_machine::{
        lapse,
        modes::{is_full, is_vacant},
        restrictions,
    },
    store::{
        bans, messages,
        modes::{self, RoomMask},
        nick_owners, nodes, positions, presence,
        profiles::{self, FormerUser, Profile},
        rooms,
    },
};

/// The modes of a room.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn room_modes(view: &ReadView, room: &[u8]) -> Result<RoomModes, FatalError> {
    Ok(modes::find(view, room)?.unwrap_or_default())
}

/// The users who may speak in a room when it is moderated, besides its operators.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn users_with_voice(view: &ReadView, room: &[u8]) -> Result<Vec<Bytes>, FatalError> {
    let users = modes::privileged_users(view, room)?.into_iter();
    Ok(users.filter(|(_, privileges)| privileges.has_voice).map(|(name, _)| name).collect())
}

/// The masks in one of a room's lists. The ban list also includes users and addresses that were banned from a browser.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn masks(view: &ReadView, room: &[u8], list: MaskList) -> Result<Vec<RoomMask>, FatalError> {
    let mut masks = modes::masks(view, room, list)?;
    if list == MaskList::Bans {
        let named: Vec<Bytes> = masks.iter().filter_map(|ban| user_of_mask(&ban.mask)).collect();
        let is_named = |name: &Bytes| named.iter().any(|user| user.eq_ignore_ascii_case(name));
        let mut banned = rooms::with_role(view, room, Role::Banned)?;
        banned.retain(|name| !is_named(name));
        let users = banned.into_iter().map(|name| [&name[..], b"!*@*"].concat());
        let ranges = bans::named_ranges(view, room)?.into_iter();
        let ranges = ranges.map(|range| format!("*!*@{range}").into_bytes());
        let to_mask = |mask: Vec<u8>| RoomMask { mask: mask.into(), by: Bytes::new(), time_ms: 0 };
        masks.extend(users.chain(ranges).map(to_mask));
    }
    Ok(masks)
}

/// The profile of a connected user, if their client has sent one.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn profile(view: &ReadView, user: &[u8]) -> Result<Option<Profile>, FatalError> {
    profiles::find(view, &casefold(user))
}

/// The former users of a nickname, most recent first.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn former_users(view: &ReadView, user: &[u8]) -> Result<Vec<FormerUser>, FatalError> {
    profiles::former_users(view, &casefold(user))
}

/// The nodes to which a user is connected, as the nodes have reported.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn nodes_of_user(view: &ReadView, user: &[u8]) -> Result<Vec<NodeId>, FatalError> {
    presence::nodes_of(view, &LOBBY, &casefold(user))
}

/// True if the users of an earlier incarnation of this node still count as connected. They are removed when the new
/// incarnation reports.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn has_former_users(view: &ReadView, node: PeerId) -> Result<bool, FatalError> {
    let stored_node = nodes::find(view, node.node)?;
    Ok(stored_node.is_some_and(|stored_node| stored_node.incarnation < node.incarnation))
}

/// The user's stored read position in a room, if any: the message after which they resume reading.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn read_position(
    view: &ReadView,
    details: &RoomDetails,
    user: &[u8],
) -> Result<Option<u64>, FatalError> {
    positions::read_position(view, &details.room, details.epoch, &casefold(user))
}

/// How a user can enter a room whose `details` they may read.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn entrance(
    view: &ReadView,
    details: &RoomDetails,
    user: &[u8],
) -> Result<Entrance, FatalError> {
    let settings = rooms::settings(view, &details.room)?;
    Ok(if is_full(view, &details.room, details.role, &casefold(user))? {
        Entrance::Full
    } else if is_vacant(view, &details.room, &settings)? {
        Entrance::Vacant
    } else {
        Entrance::Open
    })
}

/// True if messages would be deleted if this user became the operator of a room, which happens only in formats 15 and
/// 16.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn would_takeover_delete(
    view: &ReadView,
    room: &[u8],
    user: &[u8],
) -> Result<bool, FatalError> {
    if !(GUARDED_HISTORY_SINCE..HIDDEN_HISTORY_SINCE).contains(&FormatVersion::of_group(view)?) {
        return Ok(false);
    }
    let name = casefold(user);
    let (Some(stored_room), Some(owner)) =
        (rooms::find(view, room)?, nick_owners::find(view, &name)?)
    else {
        return Ok(false);
    };
    let settings = rooms::settings(view, room)?;
    let first = messages::find(view, room, stored_room.first)?;
    Ok(first.is_some_and(|message| message.cluster_time < owner.since)
        && rooms::role(view, room, &settings, &name)? == Role::Guest
        && readers::needs_mask(view, room, settings.is_private, &name)?)
}

/// True if this user's read of a room must be reported to the cluster with
/// [`ReportReads`](crate::Command::ReportReads).
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn must_report_read(view: &ReadView, room: &Bytes, user: &Bytes) -> Result<bool, FatalError> {
    let format = FormatVersion::of_group(view)?;
    Ok(format >= HIDDEN_HISTORY_SINCE && lapse::is_new_use(view, room, user, format)?
        || restrictions::is_new_use(view, room, user)?)
}

/// How a user can enter a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entrance {
    /// The user can enter as usual.
    Open,
    /// The user cannot enter now, because the room has reached its user limit.
    Full,
    /// The room has no owner, no operators and no users. Whoever enters can become its operator.
    Vacant,
}
