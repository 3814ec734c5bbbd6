//! Which messages of a room a user may read.
//!
//! ```text
//! posted since the last lapse   whoever may enter the room
//! hidden by a lapse             whoever could read them then, while they keep their nickname
//! posted in public              everybody who is not banned, unless the owner or the founder has closed the room
//! posted under a lapsed ban     the same, except the users whom that ban covers
//! ```
//! A nickname without a password can change owners. So a user whose access depends only on their nickname can read only
//! messages posted since they took it. This applies to direct conversations, and to guests of a closed room who match a
//! mask or are merely present.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, tables::ReadTables};

use crate::{
    message::{ChatMessage, MessageKind},
    modes::{MaskList, matches_everybody, matches_user},
    names::{casefold, direct_room_users},
    room::{Role, RoomDetails},
    store::{
        audiences::{self, EVERYBODY},
        lapsed_bans, messages, modes, nick_owners,
        rooms::{self, Room},
    },
};

/// The numbers of the messages that a user may read, as sorted ranges with gaps between them.
#[derive(Debug)]
pub(crate) struct Readable(Vec<Range<u64>>);

impl Readable {
    /// The union of these ranges, within `bounds`.
    pub(crate) fn new(mut ranges: Vec<Range<u64>>, bounds: Range<u64>) -> Self {
        ranges.sort_by_key(|range| range.start);
        let mut union: Vec<Range<u64>> = Vec::new();
        for range in ranges {
            let range = range.start.max(bounds.start)..range.end.min(bounds.end);
            match union.last_mut() {
                _ if range.is_empty() => {}
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => union.push(range),
            }
        }
        Self(union)
    }

    /// What a user may read of a room. `is_admitted` says whether they may enter it.
    pub(crate) fn of_user(
        view: &impl ReadTables,
        room: &[u8],
        stored_room: &Room,
        user: &[u8],
        is_admitted: bool,
    ) -> Result<Self, FatalError> {
        let name = casefold(user);
        let all = stored_room.first..stored_room.last + 1;
        let settings = rooms::settings(view, room)?;
        let state = audiences::state(view, room)?;
        let role = rooms::role(view, room, &settings, &name)?;
        let since = nick_owners::find(view, &name)?.map(|owner| owner.since);
        let first = if !is_admitted {
            all.end
        } else if direct_room_users(room).is_some()
            || !name.is_empty()
                && is_admitted_by_name(view, room, settings.is_private, &name, role)?
        {
            messages::first_since(view, room, all.clone(), since.unwrap_or(ClusterTime(u64::MAX)))?
        } else {
            all.start
        };
        let inherited_last = modes::find(view, room)?.map_or(0, |modes| modes.inherited_last);
        let stays_public = (state.is_inherited || inherited_last > 0)
            && (is_admitted || role != Role::Banned && !is_singled_out(view, room, &name)?);
        let mut ranges = Vec::new();
        if state.public_last >= all.start {
            let first_public = if stays_public { 0 } else { first };
            ranges.extend(clip(audiences::grants(view, room, EVERYBODY)?, first_public));
        }
        if stays_public {
            ranges.push(0..inherited_last + 1);
        }
        ranges.push(first.max(state.hidden_last + 1)..all.end);
        for withheld in lapsed_bans::withheld_from(view, room, &name)? {
            let around = |range: Range<u64>| {
                [
                    range.start..range.end.min(withheld.start),
                    range.start.max(withheld.end)..range.end,
                ]
            };
            ranges = ranges.into_iter().flat_map(around).filter(|part| !part.is_empty()).collect();
        }
        if let Some(since) = since
            && state.hidden_last >= all.start
        {
            let granted = audiences::grants(view, room, (&name, since))?;
            ranges.extend(clip(granted, state.purged_last + 1));
        }
        Ok(Self::new(ranges, all))
    }

    pub(crate) fn first(&self) -> Option<u64> {
        self.0.first().map(|range| range.start)
    }

    pub(crate) fn last(&self) -> Option<u64> {
        self.0.last().map(|range| range.end - 1)
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        self.range_of(number).is_some()
    }

    fn range_of(&self, number: u64) -> Option<&Range<u64>> {
        let index = self.0.partition_point(|range| range.end <= number);
        self.0.get(index).filter(|range| range.start <= number)
    }

    /// The number of the first of the last `count` readable messages before `end`.
    pub(crate) fn start_of_last(&self, mut count: u64, end: u64) -> u64 {
        let mut start = end;
        for range in self.0.iter().rev().filter(|range| range.start < end) {
            if count == 0 {
                break;
            }
            let end = end.min(range.end);
            start = range.start.max(end.saturating_sub(count));
            count -= end - start;
        }
        start
    }

    /// Reads at most `limit` messages, from number `from` on and before number `end`.
    pub(crate) fn messages(
        &self,
        view: &impl ReadTables,
        room: &[u8],
        from: u64,
        end: u64,
        limit: usize,
    ) -> Result<Vec<(u64, ChatMessage)>, FatalError> {
        let mut found = Vec::new();
        for range in &self.0 {
            if found.len() == limit {
                break;
            }
            let part_from = from.max(range.start);
            let part_end = end.min(range.end);
            found.extend(messages::between(view, room, part_from, part_end, limit - found.len())?);
        }
        Ok(found)
    }

    /// A message as the user sees it. An edit record carries the current text of the edited message, if the user may
    /// read that text.
    pub(crate) fn show(
        &self,
        view: &ReadView,
        room: &[u8],
        stored_room: &Room,
        number: u64,
        mut message: ChatMessage,
    ) -> Result<ChatMessage, FatalError> {
        if message.kind == MessageKind::Edit {
            message.text =
                self.text_of(view, room, stored_room, message.reply_to)?.unwrap_or_default();
        } else if self.has_hidden_edit(view, room, stored_room, number, &message)? {
            (message.text, message.fields) = Default::default();
        }
        Ok(message)
    }

    fn text_of(
        &self,
        view: &ReadView,
        room: &[u8],
        stored_room: &Room,
        number: u64,
    ) -> Result<Option<Bytes>, FatalError> {
        if self.contains(number)
            && let Some(message) = messages::find(view, room, number)?
            && !self.has_hidden_edit(view, room, stored_room, number, &message)?
        {
            return Ok(Some(message.text));
        }
        Ok(None)
    }

    /// True if the author has replaced the text by an edit that the user may not read. The message then looks deleted.
    fn has_hidden_edit(
        &self,
        view: &ReadView,
        room: &[u8],
        stored_room: &Room,
        number: u64,
        message: &ChatMessage,
    ) -> Result<bool, FatalError> {
        Ok(message.edited_ms > 0
            && self.range_of(number).is_none_or(|range| range.end <= stored_room.last)
            && !self.contains(messages::seek(view, room, stored_room, message.edited_ms)?))
    }
}

/// The parts of these ranges from `first` on.
fn clip(ranges: Vec<Range<u64>>, first: u64) -> impl Iterator<Item = Range<u64>> {
    ranges.into_iter().map(move |range| range.start.max(first)..range.end)
}

/// True if a user who has joined a room may be sent this message as an event.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn may_receive(
    view: &ReadView,
    room: &[u8],
    user: &[u8],
    message: &ChatMessage,
) -> Result<bool, FatalError> {
    let Some(stored_room) = rooms::find(view, room)? else {
        return Ok(true);
    };
    if message.kind == MessageKind::Edit && !message.text.is_empty() {
        let readable = Readable::of_user(view, room, &stored_room, user, true)?;
        return Ok(readable.contains(message.reply_to));
    }
    let owner = nick_owners::find(view, &casefold(user))?;
    Ok(direct_room_users(room).is_none()
        || owner.is_none_or(|owner| message.cluster_time >= owner.since))
}

/// The message number at which the user's last `count` readable messages start. `details` is the room's data as this
/// user sees it.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn start_of_last(
    view: &ReadView,
    details: &RoomDetails,
    user: &[u8],
    count: u64,
) -> Result<u64, FatalError> {
    let Some(stored_room) = rooms::find(view, &details.room)? else {
        return Ok(details.first);
    };
    let readable = Readable::of_user(view, &details.room, &stored_room, user, true)?;
    Ok(readable.start_of_last(count, details.last + 1))
}

/// The number of the first message that a channel's modes let a user read. `details` is the room's data as this user
/// sees it.
pub(crate) fn first_readable(
    view: &impl ReadTables,
    details: &RoomDetails,
    user: &[u8],
) -> Result<u64, FatalError> {
    let RoomDetails { room, first, last, .. } = details;
    let name = casefold(user);
    if is_admitted_by_name(view, room, details.is_private, &name, details.role)?
        && let Some(owner) = nick_owners::find(view, &name)?
    {
        return messages::first_since(view, room, *first..last + 1, owner.since);
    }
    Ok(*first)
}

/// True if a guest's access to a room depends on their nickname alone: a mode would keep them out, unless a mask admits
/// them or they are already present.
pub(crate) fn is_admitted_by_name(
    view: &impl ReadTables,
    room: &[u8],
    is_private: bool,
    name: &[u8],
    role: Role,
) -> Result<bool, FatalError> {
    let Some(modes) = modes::find(view, room)? else { return Ok(false) };
    if role != Role::Guest {
        return Ok(false);
    }
    Ok(is_private
        || !modes.key.is_empty() && modes::privileges(view, room, name)?.shown_key == 0
        || modes.has_masks && modes::has_match(view, room, MaskList::Bans, name)?)
}

/// True if a guest must match a mask to enter a room, even if they know its key.
pub(crate) fn needs_mask(
    view: &impl ReadTables,
    room: &[u8],
    is_private: bool,
    name: &[u8],
) -> Result<bool, FatalError> {
    Ok(is_private || modes::has_match(view, room, MaskList::Bans, name)?)
}

/// True if a user is banned by a mask that does not ban everybody.
fn is_singled_out(view: &impl ReadTables, room: &[u8], name: &[u8]) -> Result<bool, FatalError> {
    let address = nick_owners::find(view, name)?.and_then(|owner| owner.address);
    let bans_user = |mask: &[u8]| matches_user(mask, name, address) && !matches_everybody(mask);
    Ok(modes::masks(view, room, MaskList::Bans)?.iter().any(|ban| bans_user(&ban.mask))
        && !modes::has_match(view, room, MaskList::Exceptions, name)?)
}
