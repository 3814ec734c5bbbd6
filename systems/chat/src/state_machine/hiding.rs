//! Hidden messages: how the history of a closed room is restricted to its current readers, and how `root` deletes it.

use alloc::collections::{BTreeMap, BTreeSet};
use core::ops::Range;

use bytes::Bytes;
use kernel::{Entry, FatalError, Tables};

use super::{
    ApplyError, lapse, refusal,
    rooms::{change_room, schedule_review},
};
use crate::{
    PAGE_MAX,
    command::RoomChange,
    failure::Failure,
    feed::{self, Event},
    message::MessageKind,
    modes::{MaskList, user_of_mask},
    names::{ROOT, casefold, is_user},
    readers::{self, Readable},
    response::Response,
    room::Role,
    store::{
        audiences::{self, EVERYBODY, Visit},
        lapsed_bans, messages, modes, nick_owners, positions,
        rooms::{self, Room},
    },
};

/// The most users whose rights one entry examines. In a room with more users, a lapse takes several entries.
pub(super) const NAMES_MAX: usize = PAGE_MAX as usize;

/// The most read positions that are searched for the visitors of a room whose visits were not recorded.
const POSITIONS_MAX: usize = 50_000;

/// The users who have a role, privileges, a visit or a mask of their own in a room; `None` if there are too many.
pub(super) fn known_names(
    tables: &Tables,
    room: &Bytes,
) -> Result<Option<BTreeSet<Bytes>>, FatalError> {
    let names = known_names_after(tables, room, &[])?;
    Ok((names.len() <= NAMES_MAX).then_some(names))
}

/// The [`known_names`] that sort after `after`. If there are more than [`NAMES_MAX`], only the first [`NAMES_MAX`]
/// names of the result are guaranteed to have no gaps.
pub(super) fn known_names_after(
    tables: &Tables,
    room: &Bytes,
    after: &[u8],
) -> Result<BTreeSet<Bytes>, FatalError> {
    let limit = NAMES_MAX + 1;
    let mut names = BTreeSet::from_iter(rooms::names_with_role(tables, room, after, limit)?);
    names.extend(modes::names_with_privileges(tables, room, after, limit)?);
    names.extend(audiences::visitors(tables, room, after, limit)?);
    for list in [MaskList::Invited, MaskList::Exceptions] {
        let masks = modes::masks(tables, room, list)?;
        let users = masks.iter().filter_map(|ban| user_of_mask(&ban.mask));
        names.extend(users.filter(|user| is_user(user)).map(|user| casefold(&user)));
    }
    names.retain(|name| &name[..] > after);
    Ok(names)
}

/// Grants these users the messages that they can currently read in a closed room, ahead of the entry that hides the
/// messages.
pub(super) fn grant_ahead(
    room: &Bytes,
    names: &BTreeSet<Bytes>,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let stored_room = rooms::existing(tables, room)?;
    let first = stored_room.first.max(audiences::state(tables, room)?.hidden_last + 1);
    let key_changes = modes::find(tables, room)?.unwrap_or_default().key_changes;
    for name in names {
        let visit = audiences::visit(tables, room, name)?;
        let visit = visit.filter(|visit| visit.key_changes == key_changes);
        grant_readable(room, name, visit, first..stored_room.last + 1, tables)?;
    }
    Ok(())
}

/// Hides the messages of a closed room up to `last`, and grants each of these users the messages that they can
/// currently read. Returns the number of steps taken.
pub(super) fn hide(
    room: &Bytes,
    last: u64,
    mut names: BTreeSet<Bytes>,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let stored_room = rooms::existing(tables, room)?;
    let state = audiences::state(tables, room)?;
    let modes = modes::find(tables, room)?.unwrap_or_default();
    // Format 16 recorded no visits, and only the inherited messages as public. So a stored read position serves as
    // evidence of a visit.
    audiences::grant(tables, room, EVERYBODY, stored_room.first..modes.inherited_last + 1)?;
    let public_last = state.public_last.max(modes.inherited_last);
    let mut positions = BTreeMap::new();
    let mut steps = 0;
    if !state.has_all_visits {
        (positions, steps) =
            positions::read_positions(tables, room, stored_room.epoch, POSITIONS_MAX)?;
        positions.retain(|_, position| *position > public_last);
        names.extend(positions.keys().take(NAMES_MAX).cloned());
    }
    let numbers = stored_room.first.max(state.hidden_last + 1)..last + 1;
    for name in &names {
        let traced = positions.get(name).map(|&last| Visit {
            key_changes: modes.key_changes,
            last,
            since: None,
        });
        let visit = audiences::visit(tables, room, name)?.or(traced);
        let visit = visit.filter(|visit| visit.key_changes == modes.key_changes);
        grant_readable(room, name, visit, numbers.clone(), tables)?;
    }
    hide_topic(room, public_last, last, tables)?;
    audiences::change_state(tables, room, |state| {
        state.hidden_last = last;
        state.public_last = public_last;
    })?;
    Ok(steps)
}

/// Grants a user the messages in this range that they can read now, or could read with the key that they had at their
/// visit.
fn grant_readable(
    room: &Bytes,
    name: &Bytes,
    visit: Option<Visit>,
    mut numbers: Range<u64>,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(owner) = nick_owners::find(tables, name)? else {
        return Ok(());
    };
    let refusal = refusal(tables, room, name)?;
    let last = match (refusal, visit) {
        (None, _) => u64::MAX,
        (Some(Failure::Key), Some(visit)) => visit.last,
        (Some(_), _) => return Ok(()),
    };
    numbers.end = numbers.end.min(last.saturating_add(1));
    let settings = rooms::settings(tables, room)?;
    let role = rooms::role(tables, room, &settings, name)?;
    // A room can lapse with users in it. Being present gives them no access to messages from before they took the
    // nickname.
    let is_admitted_by_name = refusal.is_none()
        && lapse::is_complete(tables)?
        && readers::is_admitted_by_name(tables, room, settings.is_private, name, role)?;
    if role == Role::Guest
        && (last < u64::MAX
            || is_admitted_by_name
            || readers::needs_mask(tables, room, settings.is_private, name)?)
    {
        numbers.start = messages::first_since(tables, room, numbers.clone(), owner.since)?;
    }
    audiences::grant(tables, room, (name, owner.since), numbers)
}

/// Removes the topic from the settings if it was set after the last public message, and no later than `last`. Users who
/// can read the message that set the topic still see it.
fn hide_topic(
    room: &Bytes,
    public_last: u64,
    last: u64,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let stored_room = rooms::existing(tables, room)?;
    let mut settings = rooms::settings(tables, room)?;
    let number = messages::seek(tables, room, &stored_room, settings.topic_ms)?;
    let is_found = messages::find(tables, room, number)?.is_some_and(|message| {
        message.kind == MessageKind::Topic && message.time_ms == settings.topic_ms
    });
    if settings.topic_ms == 0 || number <= public_last || is_found && number > last {
        return Ok(());
    }
    settings.clear_topic();
    rooms::save_settings(tables, room, &settings)?;
    let hidden_topic = if is_found { number } else { 0 };
    audiences::change_state(tables, room, |state| state.hidden_topic = hidden_topic)
}

/// Deletes either the hidden messages or all messages of a room without an owner.
pub(super) fn purge(
    room: &Bytes,
    only_hidden: bool,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let stored_room = rooms::find(tables, room)?.ok_or(Failure::NoRoom)?;
    let settings = rooms::settings(tables, room)?;
    if only_hidden {
        audiences::change_state(tables, room, |state| state.purged_last = state.hidden_last)?;
    } else if settings.owner.is_empty() {
        rooms::save(tables, room, &Room { first: stored_room.last + 1, ..stored_room })?;
    } else {
        return change_room(room, &ROOT, &RoomChange::Clear, entry, tables);
    }
    schedule_review(room, settings, entry.cluster_time(), tables)?;
    feed::add(tables, Event::Changed { room: room.clone() })?;
    Ok(Response::Done)
}

/// Deletes the grants and the lapsed bans of expired messages, and erases purged messages. Returns the number of steps,
/// which is below `limit` if nothing is left to do.
pub(super) fn free_space(
    room: &Bytes,
    first: u64,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let mut steps = audiences::delete_grants_before(tables, room, first, limit)?;
    if lapse::is_complete(tables)? {
        steps += lapsed_bans::delete_before(tables, room, first, limit - steps)?;
    }
    let state = audiences::state(tables, room)?;
    let purged = first.max(state.erased_last + 1)..state.purged_last + 1;
    if purged.is_empty() {
        return Ok(steps);
    }
    let public = Readable::new(audiences::grants(tables, room, EVERYBODY)?, purged.clone());
    let mut erased_last = state.erased_last;
    for number in purged.take(limit - steps) {
        if !public.contains(number) {
            messages::erase(tables, room, number)?;
        }
        erased_last = number;
        steps += 1;
    }
    audiences::change_state(tables, room, |state| state.erased_last = erased_last)?;
    Ok(steps)
}
