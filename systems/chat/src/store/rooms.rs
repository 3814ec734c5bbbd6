//! The rooms, their settings and the roles of their users.
//!
//! ```text
//! rooms      room ─▶ epoch u64 | first stored u64 | first u64 | last u64 | time ms u64
//! settings   room ─▶ layout u8 = 1 | owner | topic | topic by | topic ms u64 | is private u8 | keep lines u32
//!                    keep ms u64 | next review u64
//! roles      room, name ─▶ role u8
//! partners   name, name ─▶ nothing
//! ```
//! The first two tables are separate because the numbers change with each message and the settings do not. Messages
//! before `first` have expired. Those from `first stored` on are still in the tables, and will be deleted.

use alloc::{string::ToString, vec::Vec};

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, prefix_end, successor},
};

use super::{
    bans, corrupt, counters,
    modes::{self, Privileges, RoomMask},
    name_key, names_in_room, presence,
};
use crate::{
    KEEP_LINES, KEEP_MS, PAGE_MAX,
    modes::{Flag, MaskList, addresses_of_mask, user_of_mask},
    names::direct_room_users,
    response::Response,
    room::{Role, take_flag},
};

pub(crate) const ROOMS: TableId = TableId(66);
const SETTINGS: TableId = TableId(67);
const ROLES: TableId = TableId(69);
const PARTNERS: TableId = TableId(75);

const LAYOUT: u8 = 1;

/// The names of direct rooms begin with this.
const DIRECT_PREFIX: &[u8] = b"@";
/// The first name after those of all direct rooms.
const AFTER_DIRECT: &[u8] = b"A";

/// The epoch and the message numbers of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Room {
    /// A number that distinguishes the room from earlier rooms of the same name.
    pub(crate) epoch: u64,
    /// The first message that is still in the tables.
    pub(crate) first_stored: u64,
    /// The first message that has not expired.
    pub(crate) first: u64,
    /// The last message.
    pub(crate) last: u64,
    /// The time of the last message, in milliseconds since 1970.
    pub(crate) time_ms: u64,
}

/// The settings of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RoomSettings {
    /// The owner's nickname in lower case; empty if the room has no owner.
    pub(crate) owner: Bytes,
    pub(crate) topic: Bytes,
    pub(crate) topic_by: Bytes,
    pub(crate) topic_ms: u64,
    pub(crate) is_private: bool,
    pub(crate) keep_lines: u32,
    pub(crate) keep_ms: u64,
    /// When the room is next reviewed for expired messages.
    pub(crate) next_review: ClusterTime,
}

impl RoomSettings {
    /// The default settings of a new room.
    pub(crate) const fn new(owner: Bytes, next_review: ClusterTime) -> Self {
        Self {
            owner,
            topic: Bytes::new(),
            topic_by: Bytes::new(),
            topic_ms: 0,
            is_private: false,
            keep_lines: KEEP_LINES,
            keep_ms: KEEP_MS,
            next_review,
        }
    }

    /// Removes the topic, with its author and its time.
    pub(crate) fn clear_topic(&mut self) {
        (self.topic, self.topic_by, self.topic_ms) = Default::default();
    }
}

/// Reads the numbers of a room, if it exists.
pub(crate) fn find(view: &impl ReadTables, room: &[u8]) -> Result<Option<Room>, FatalError> {
    view.get(ROOMS, room)?.map(Room::from_bytes).transpose().map_err(corrupt)
}

/// Reads the numbers of a room that exists.
pub(crate) fn existing(view: &impl ReadTables, room: &[u8]) -> Result<Room, FatalError> {
    find(view, room)?.ok_or_else(|| corrupt(DecodeError("the numbers of a room")))
}

/// Writes the numbers of a room.
pub(crate) fn save(tables: &mut Tables, name: &[u8], room: &Room) -> Result<(), FatalError> {
    tables.put(ROOMS, name, &room.to_bytes())
}

/// Reads the settings of a room that exists.
pub(crate) fn settings(view: &impl ReadTables, room: &[u8]) -> Result<RoomSettings, FatalError> {
    let row =
        view.get(SETTINGS, room)?.ok_or_else(|| corrupt(DecodeError("the settings of a room")))?;
    RoomSettings::from_bytes(row).map_err(corrupt)
}

/// Writes the settings of a room.
pub(crate) fn save_settings(
    tables: &mut Tables,
    room: &[u8],
    settings: &RoomSettings,
) -> Result<(), FatalError> {
    tables.put(SETTINGS, room, &settings.to_bytes())
}

/// Creates a room.
pub(crate) fn create(
    tables: &mut Tables,
    name: &[u8],
    epoch: u64,
    settings: &RoomSettings,
) -> Result<Room, FatalError> {
    let room = Room { epoch, first_stored: 1, first: 1, last: 0, time_ms: 0 };
    save(tables, name, &room)?;
    save_settings(tables, name, settings)?;
    let count = counters::get(tables, counters::ROOMS)?;
    counters::set(tables, counters::ROOMS, count + 1)?;
    for (one, other) in partners_of(name) {
        tables.put(PARTNERS, &[name_key(one), other.to_vec()].concat(), &[])?;
    }
    Ok(room)
}

/// Deletes a room, whose messages and roles must have been deleted before.
pub(crate) fn delete(tables: &mut Tables, name: &[u8]) -> Result<(), FatalError> {
    tables.delete(ROOMS, name)?;
    tables.delete(SETTINGS, name)?;
    bans::clear(tables, name)?;
    let count = counters::get(tables, counters::ROOMS)?;
    counters::set(tables, counters::ROOMS, count - 1)?;
    for (one, other) in partners_of(name) {
        tables.delete(PARTNERS, &[name_key(one), other.to_vec()].concat())?;
    }
    Ok(())
}

fn partners_of(room: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    direct_room_users(room).into_iter().flat_map(|(one, other)| [(one, other), (other, one)])
}

/// Lists the users after `after` who share a direct room with a user, at most one page.
pub(crate) fn partners(
    view: &impl ReadTables,
    name: &[u8],
    after: &[u8],
) -> Result<Vec<Bytes>, FatalError> {
    names_in_room(view, PARTNERS, name, after, PAGE_MAX as usize)
}

/// The role of a user in a room. Both names must be in lower case.
pub(crate) fn role(
    view: &impl ReadTables,
    room: &[u8],
    settings: &RoomSettings,
    name: &[u8],
) -> Result<Role, FatalError> {
    if let Some((one, other)) = direct_room_users(room) {
        return Ok(if name == one || name == other { Role::Member } else { Role::Banned });
    }
    if !settings.owner.is_empty() && settings.owner == name {
        return Ok(Role::Owner);
    }
    let role = role_row(view, room, name)?;
    if role.is_some_and(|role| !matches!(role, Role::Guest | Role::Member)) {
        return stored_role(view, room, name);
    }
    // Operators and invited users may stay when their address is banned.
    match modes::privileges(view, room, name)? {
        Privileges { is_operator: true, .. } => Ok(Role::Operator),
        Privileges { is_invited: true, .. } => Ok(Role::Member),
        _ => stored_role(view, room, name),
    }
}

/// The role that was given to a user, if any was.
pub(crate) fn role_row(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Option<Role>, FatalError> {
    let row = view.get(ROLES, &[name_key(room), name.to_vec()].concat())?;
    row.map(Role::from_bytes).transpose().map_err(corrupt)
}

/// A user's stored role in a room. Every stored role except a ban requires a password.
pub(crate) fn stored_role(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Role, FatalError> {
    match role_row(view, room, name)? {
        Some(role) => Ok(role),
        None if bans::covers(view, room, name)? => Ok(Role::Banned),
        None => Ok(Role::Guest),
    }
}

/// Lists who is banned from a room: nicknames, address ranges, and the other masks that IRC clients have set.
pub(crate) fn banned(view: &impl ReadTables, room: &[u8]) -> Result<Vec<Bytes>, FatalError> {
    let mut banned = with_role(view, room, Role::Banned)?;
    let mut ranges = bans::named_ranges(view, room)?;
    let mut patterns = Vec::new();
    for RoomMask { mask, .. } in modes::masks(view, room, MaskList::Bans)? {
        match addresses_of_mask(&mask) {
            Some(range) if ranges.contains(&range) => {}
            Some(range) => ranges.push(range),
            // A user whom a mask names is already listed, because they have the banned role.
            None if user_of_mask(&mask).is_some() => {}
            None => patterns.push(mask),
        }
    }
    banned.extend(ranges.iter().map(|range| range.to_string().into()));
    banned.extend(patterns);
    Ok(banned)
}

/// Lists the operators of a room, its owner first, at most two pages.
pub(crate) fn operators(
    view: &impl ReadTables,
    room: &[u8],
    owner: &Bytes,
) -> Result<Vec<Bytes>, FatalError> {
    let mut names = Vec::from_iter((!owner.is_empty()).then(|| owner.clone()));
    names.extend(with_role(view, room, Role::Operator)?);
    for (name, privileges) in modes::privileged_users(view, room)? {
        if privileges.is_operator && !names.contains(&name) {
            names.push(name);
        }
    }
    Ok(names)
}

/// Lists the users with this stored role in a room, at most one page.
pub(crate) fn with_role(
    view: &impl ReadTables,
    room: &[u8],
    role: Role,
) -> Result<Vec<Bytes>, FatalError> {
    let prefix = name_key(room);
    let rows = view.scan(ROLES, &prefix, prefix_end(&prefix).as_deref(), PAGE_MAX as usize)?;
    let mut names = Vec::new();
    for (key, row) in rows {
        if Role::from_bytes(row).map_err(corrupt)? == role {
            names.push(key.slice(prefix.len()..));
        }
    }
    Ok(names)
}

/// Lists at most `limit` users after `after` who have a stored role in a room.
pub(crate) fn names_with_role(
    view: &impl ReadTables,
    room: &[u8],
    after: &[u8],
    limit: usize,
) -> Result<Vec<Bytes>, FatalError> {
    names_in_room(view, ROLES, room, after, limit)
}

/// Sets the role of a user.
pub(crate) fn set_role(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    role: Role,
) -> Result<(), FatalError> {
    let key = [name_key(room), name.to_vec()].concat();
    match role {
        Role::Guest => tables.delete(ROLES, &key).map(drop),
        role => tables.put(ROLES, &key, &role.to_bytes()),
    }
}

/// Deletes at most `limit` roles of a room. Returns how many were deleted.
pub(crate) fn clear_roles(
    tables: &mut Tables,
    room: &[u8],
    limit: usize,
) -> Result<usize, FatalError> {
    let prefix = name_key(room);
    let rows = tables.scan(ROLES, &prefix, prefix_end(&prefix).as_deref(), limit)?;
    rows.iter().try_for_each(|(key, _)| tables.delete(ROLES, key).map(drop))?;
    Ok(rows.len())
}

/// Lists the rooms after `after` that a user may see: private rooms are only visible to their members.
pub(crate) fn list_visible(
    view: &impl ReadTables,
    name: &[u8],
    after: &Bytes,
    limit: usize,
) -> Result<Response, FatalError> {
    let mut rooms = Vec::new();
    let mut from = if after.is_empty() { Bytes::new() } else { successor(after) };
    loop {
        // Skips the direct rooms, which are visible only to their users.
        if &from[..] >= DIRECT_PREFIX && &from[..] < AFTER_DIRECT {
            from = Bytes::from_static(AFTER_DIRECT);
        }
        let end = (&from[..] < DIRECT_PREFIX).then_some(DIRECT_PREFIX);
        let rows = view.scan(ROOMS, &from, end, limit + 1)?;
        let Some((last, _)) = rows.last() else {
            if end.is_some() {
                from = Bytes::from_static(AFTER_DIRECT);
                continue;
            }
            return Ok(Response::Rooms { rooms, more: false });
        };
        from = successor(last);
        for (room, _) in rows {
            let settings = settings(view, &room)?;
            let role = role(view, &room, &settings, name)?;
            if role == Role::Banned || settings.is_private && role == Role::Guest {
                continue;
            }
            let is_secret = modes::find(view, &room)?.is_some_and(|modes| modes.has(Flag::Secret));
            if is_secret && presence::find(view, &room, name)?.is_none() {
                continue;
            }
            if rooms.len() == limit {
                return Ok(Response::Rooms { rooms, more: true });
            }
            let user_count = presence::count_users(view, &room)?;
            rooms.push((room, settings.topic, user_count));
        }
    }
}

impl Wire for Room {
    fn encode(&self, writer: &mut Writer) {
        for number in [self.epoch, self.first_stored, self.first, self.last, self.time_ms] {
            writer.put_u64(number);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            epoch: reader.take_u64()?,
            first_stored: reader.take_u64()?,
            first: reader.take_u64()?,
            last: reader.take_u64()?,
            time_ms: reader.take_u64()?,
        })
    }
}

impl Wire for RoomSettings {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(LAYOUT);
        [&self.owner, &self.topic, &self.topic_by]
            .into_iter()
            .for_each(|text| writer.put_bytes(text));
        writer.put_u64(self.topic_ms);
        writer.put_u8(u8::from(self.is_private));
        writer.put_u32(self.keep_lines);
        writer.put_u64(self.keep_ms);
        self.next_review.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        if reader.take_u8()? != LAYOUT {
            return Err(DecodeError("a room of layout 1"));
        }
        Ok(Self {
            owner: reader.take_bytes()?,
            topic: reader.take_bytes()?,
            topic_by: reader.take_bytes()?,
            topic_ms: reader.take_u64()?,
            is_private: take_flag(reader)?,
            keep_lines: reader.take_u32()?,
            keep_ms: reader.take_u64()?,
            next_review: ClusterTime::decode(reader)?,
        })
    }
}

/// Asserts that no room has a gap in its messages.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    let mut count = 0;
    kernel::tables::each_row(view, ROOMS, &[], None, |name, row| {
        count += 1;
        let room = Room::from_bytes(row).map_err(corrupt)?;
        settings(view, &name)?;
        assert!(room.first_stored <= room.first && room.first <= room.last + 1, "{room:?}");
        let lines = super::messages::between(view, &name, 0, u64::MAX, 3)?;
        let first = lines.first().map_or(room.last + 1, |(number, _)| *number);
        assert_eq!(first, room.first_stored, "a room has no messages before the first stored one");
        Ok::<_, FatalError>(())
    })?;
    assert_eq!(count, counters::get(view, counters::ROOMS)?, "the room counter is right");
    Ok(())
}
