//! The modes of rooms, their lists of masks, and the privileges that users have while they keep their nickname.
//!
//! ```text
//! modes       room             ─▶ `RoomModes`
//! masks       room, list, mask ─▶ by | time ms u64
//! privileges  room, name       ─▶ since u64 | flags u8: 1 operator, 2 voice, 4 invited | key changes u64
//! ```
//! Roles need a password; privileges do not. Privileges end when the nickname gets a new owner, which is detected by
//! the time at which the nickname was taken.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, FormatVersion, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, prefix_end},
};

use super::{corrupt, name_key, names_in_room, nick_owners};
use crate::{
    HIDDEN_HISTORY_SINCE, PAGE_MAX,
    modes::{MASKS_MAX, MODES_MAX, MaskList, RoomModes, matches_everybody, matches_user},
};

const MODES: TableId = TableId(79);
const MASKS: TableId = TableId(80);
const PRIVILEGES: TableId = TableId(81);

/// A mask in a list of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomMask {
    /// The mask, such as `anna!*@*`.
    pub mask: Bytes,
    /// The user who has added it.
    pub by: Bytes,
    /// When the mask was added, in milliseconds since 1970.
    pub time_ms: u64,
}

/// What a user may do in a room while they keep their nickname.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Privileges {
    pub(crate) is_operator: bool,
    pub(crate) has_voice: bool,
    pub(crate) is_invited: bool,
    /// The version of the key that the user presented: the number of earlier key changes plus one; 0 for none.
    pub(crate) shown_key: u64,
    /// When the user took the nickname.
    since: ClusterTime,
}

/// Reads the modes of a room.
pub(crate) fn find(view: &impl ReadTables, room: &[u8]) -> Result<Option<RoomModes>, FatalError> {
    view.get(MODES, room)?.map(RoomModes::from_bytes).transpose().map_err(corrupt)
}

/// Writes the modes of a room.
pub(crate) fn save(tables: &mut Tables, room: &[u8], modes: &RoomModes) -> Result<(), FatalError> {
    tables.put(MODES, room, &modes.to_bytes())
}

/// Deletes the modes of a room and at most `limit` of its masks and privileges. Returns how many of them were deleted.
pub(crate) fn clear(tables: &mut Tables, room: &[u8], limit: usize) -> Result<usize, FatalError> {
    let prefix = name_key(room);
    let mut deleted = 0;
    for table in [MASKS, PRIVILEGES] {
        let end = prefix_end(&prefix);
        let rows = tables.scan(table, &prefix, end.as_deref(), limit.saturating_sub(deleted))?;
        rows.iter().try_for_each(|(key, _)| tables.delete(table, key).map(drop))?;
        deleted += rows.len();
    }
    if deleted < limit {
        tables.delete(MODES, room)?;
    }
    Ok(deleted)
}

/// Reads the privileges of a user in a room. Privileges granted to an earlier owner of the nickname do not count.
pub(crate) fn privileges(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Privileges, FatalError> {
    let Some(row) = view.get(PRIVILEGES, &[name_key(room), name.to_vec()].concat())? else {
        return Ok(Privileges::default());
    };
    let privileges = Privileges::from_bytes(row).map_err(corrupt)?;
    let owner = nick_owners::find(view, name)?;
    let is_same_owner = owner.is_some_and(|owner| owner.since == privileges.since);
    Ok(if is_same_owner { privileges } else { Privileges::default() })
}

/// Changes the privileges of a user. Returns false if nobody has the nickname.
pub(crate) fn change_privileges(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    change: impl FnOnce(&mut Privileges),
) -> Result<bool, FatalError> {
    let Some(owner) = nick_owners::find(tables, name)? else {
        return Ok(false);
    };
    let mut privileges = privileges(tables, room, name)?;
    change(&mut privileges);
    let key = [name_key(room), name.to_vec()].concat();
    let none = Privileges { since: privileges.since, ..Privileges::default() };
    if privileges == none {
        tables.delete(PRIVILEGES, &key)?;
    } else {
        tables.put(
            PRIVILEGES,
            &key,
            &Privileges { since: owner.since, ..privileges }.to_bytes(),
        )?;
    }
    Ok(true)
}

/// Takes all privileges from a user, if they have any.
pub(crate) fn revoke_privileges(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
) -> Result<(), FatalError> {
    tables.delete(PRIVILEGES, &[name_key(room), name.to_vec()].concat()).map(drop)
}

/// Makes a user who has left a room present the key again to re-enter.
pub(crate) fn forget_shown_key(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
) -> Result<(), FatalError> {
    if privileges(tables, room, name)?.shown_key > 0 {
        change_privileges(tables, room, name, |privileges| privileges.shown_key = 0)?;
    }
    Ok(())
}

/// Moves the privileges of a user to their new nickname.
pub(crate) fn move_privileges(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    new_name: &[u8],
) -> Result<(), FatalError> {
    let before = privileges(tables, room, name)?;
    if name != new_name && before != Privileges::default() {
        revoke_privileges(tables, room, name)?;
        change_privileges(tables, room, new_name, |privileges| {
            *privileges = Privileges { since: privileges.since, ..before }
        })?;
    }
    Ok(())
}

/// Lists the users with privileges in a room, at most one page.
pub(crate) fn privileged_users(
    view: &impl ReadTables,
    room: &[u8],
) -> Result<Vec<(Bytes, Privileges)>, FatalError> {
    let prefix = name_key(room);
    let rows = view.scan(PRIVILEGES, &prefix, prefix_end(&prefix).as_deref(), PAGE_MAX as usize)?;
    let mut users = Vec::new();
    for (key, _) in rows {
        let name = key.slice(prefix.len()..);
        let privileges = privileges(view, room, &name)?;
        if privileges != Privileges::default() {
            users.push((name, privileges));
        }
    }
    Ok(users)
}

/// Lists at most `limit` nicknames after `after` whose present or former owner has privileges in a room.
pub(crate) fn names_with_privileges(
    view: &impl ReadTables,
    room: &[u8],
    after: &[u8],
    limit: usize,
) -> Result<Vec<Bytes>, FatalError> {
    names_in_room(view, PRIVILEGES, room, after, limit)
}

/// Examines the first `limit` rows, and deletes the privileges of users who no longer own their nickname.
pub(crate) fn delete_stale_privileges(
    tables: &mut Tables,
    room: &[u8],
    limit: usize,
) -> Result<usize, FatalError> {
    let prefix = name_key(room);
    let rows = tables.scan(PRIVILEGES, &prefix, prefix_end(&prefix).as_deref(), limit)?;
    for (key, _) in &rows {
        if privileges(tables, room, &key[prefix.len()..])? == Privileges::default() {
            tables.delete(PRIVILEGES, key)?;
        }
    }
    Ok(rows.len())
}

fn mask_key(room: &[u8], list: MaskList, mask: &[u8]) -> Vec<u8> {
    [name_key(room), [list.number()].to_vec(), mask.to_ascii_lowercase()].concat()
}

/// Lists the masks of a room. The list can be slightly longer than [`MASKS_MAX`], because the last accepted change may
/// have added several masks.
pub(crate) fn masks(
    view: &impl ReadTables,
    room: &[u8],
    list: MaskList,
) -> Result<Vec<RoomMask>, FatalError> {
    let prefix = mask_key(room, list, &[]);
    let rows_max = MASKS_MAX + MODES_MAX;
    let rows = view.scan(MASKS, &prefix, prefix_end(&prefix).as_deref(), rows_max)?;
    let masks: Result<_, DecodeError> =
        rows.into_iter().map(|(_, row)| RoomMask::from_bytes(row)).collect();
    masks.map_err(corrupt)
}

/// True if a mask of the list matches the user.
pub(crate) fn has_match(
    view: &impl ReadTables,
    room: &[u8],
    list: MaskList,
    name: &[u8],
) -> Result<bool, FatalError> {
    let masks = masks(view, room, list)?;
    if masks.is_empty() {
        return Ok(false);
    }
    let address = nick_owners::find(view, name)?.and_then(|owner| owner.address);
    if masks.iter().any(|mask| matches_user(&mask.mask, name, address)) {
        return Ok(true);
    }
    // A ban of all nicknames also keeps out a visitor without a nickname.
    Ok(name.is_empty()
        && list == MaskList::Bans
        && masks.iter().any(|mask| matches_everybody(&mask.mask))
        && FormatVersion::of_group(view)? >= HIDDEN_HISTORY_SINCE)
}

/// True if a list has this mask.
pub(crate) fn has_mask(
    view: &impl ReadTables,
    room: &[u8],
    list: MaskList,
    mask: &[u8],
) -> Result<bool, FatalError> {
    Ok(view.get(MASKS, &mask_key(room, list, mask))?.is_some())
}

/// Adds a mask to a list.
pub(crate) fn save_mask(
    tables: &mut Tables,
    room: &[u8],
    list: MaskList,
    mask: &RoomMask,
) -> Result<(), FatalError> {
    tables.put(MASKS, &mask_key(room, list, &mask.mask), &mask.to_bytes())
}

/// Removes a mask from a list, if it is there.
pub(crate) fn remove_mask(
    tables: &mut Tables,
    room: &[u8],
    list: MaskList,
    mask: &[u8],
) -> Result<(), FatalError> {
    tables.delete(MASKS, &mask_key(room, list, mask)).map(drop)
}

/// Removes the bans whose mask fulfils a condition.
pub(crate) fn remove_bans(
    tables: &mut Tables,
    room: &[u8],
    is_removed: impl Fn(&[u8]) -> bool,
) -> Result<(), FatalError> {
    let masks = masks(tables, room, MaskList::Bans)?.into_iter();
    masks
        .filter(|mask| is_removed(&mask.mask))
        .try_for_each(|mask| remove_mask(tables, room, MaskList::Bans, &mask.mask))
}

impl Wire for RoomMask {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.mask);
        writer.put_bytes(&self.by);
        writer.put_u64(self.time_ms);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            mask: reader.take_bytes()?,
            by: reader.take_bytes()?,
            time_ms: reader.take_u64()?,
        })
    }
}

impl Wire for Privileges {
    fn encode(&self, writer: &mut Writer) {
        self.since.encode(writer);
        let flags = [(self.is_operator, 1), (self.has_voice, 2), (self.is_invited, 4)];
        writer.put_u8(flags.iter().filter(|flag| flag.0).map(|flag| flag.1).sum());
        writer.put_u64(self.shown_key);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let since = ClusterTime::decode(reader)?;
        let flags = reader.take_u8()?;
        Ok(Self {
            is_operator: flags & 1 != 0,
            has_voice: flags & 2 != 0,
            is_invited: flags & 4 != 0,
            shown_key: reader.take_u64()?,
            since,
        })
    }
}
