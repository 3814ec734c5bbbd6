//! Commands and timers for rooms: creating them, posting messages, changing settings and roles, and deleting old
//! messages.

use bytes::Bytes;
use kernel::{ClusterTime, Entry, FatalError, FormatVersion, Tables, wall_clock};

use super::{
    ApplyError, after_ms, hiding, lapse, modes, old_lapse, require_access,
    roles::{check_rank, may_delete_messages, set_address_ban, set_role},
    room_response,
};
use crate::{
    EDITS_SINCE, KEEP_LINES, KEEP_MS, ROOMS_MAX, TIMED_EPOCHS_SINCE,
    command::{PostMessage, RoomChange},
    failure::Failure,
    feed::{self, Event},
    message::{ChatMessage, MessageKind},
    modes::Flag,
    names::{casefold, direct_room_users, other_user},
    readers,
    response::Response,
    room::{Role, RoomDetails, new_epoch},
    store::{
        self, counters, messages, nick_owners, presence,
        rooms::{self, Room, RoomSettings},
        timers::{self, TimerEvent},
    },
};

/// The most expired messages that are deleted when a new message is posted.
const DELETED_PER_MESSAGE: usize = 4;

/// The shortest and the longest time between two reviews of a room, in milliseconds.
const REVIEW_INTERVAL_MS: (u64, u64) = (1000, 3_600_000);

/// Creates a room unless it exists.
pub(super) fn open_room(
    room: &Bytes,
    user: &Bytes,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    if rooms::find(tables, room)?.is_none() {
        create_room(room, user, entry, tables)?;
    }
    room_response(tables, room, user)
}

pub(super) fn create_room(
    room: &Bytes,
    user: &Bytes,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Room, ApplyError> {
    if counters::get(tables, counters::ROOMS)? >= ROOMS_MAX {
        return Err(Failure::Full.into());
    }
    let name = casefold(user);
    let has_password =
        nick_owners::find(tables, &name)?.is_some_and(|owner| !owner.password.is_empty());
    let owner = if has_password && direct_room_users(room).is_none() { name } else { Bytes::new() };
    let next_review = after_ms(entry.cluster_time(), REVIEW_INTERVAL_MS.1);
    timers::add(tables, next_review, &TimerEvent::ReviewRoom(room.clone()))?;
    let settings = RoomSettings::new(owner, next_review);
    let format = FormatVersion::of_group(tables)?;
    let index = entry.index().0;
    let epoch =
        if format >= TIMED_EPOCHS_SINCE { new_epoch(index, entry.head().wall_ms) } else { index };
    let created = rooms::create(tables, room, epoch, &settings)?;
    if direct_room_users(room).is_none() && format >= EDITS_SINCE {
        feed::add(tables, Event::Opened { room: room.clone() })?;
    }
    Ok(created)
}

/// Posts a message. The first message to a user creates the direct room.
pub(super) fn post_message(
    post: &PostMessage,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    if let Some(other) = other_user(&post.room, &post.user)
        && rooms::find(tables, &post.room)?.is_none()
    {
        nick_owners::find(tables, other)?.ok_or(Failure::NoUser)?;
        if post.reply_to > 0 {
            return Err(Failure::NoQuestion.into());
        }
        create_room(&post.room, &post.user, entry, tables)?;
    }
    let (room, details) = require_access(tables, &post.room, &post.user)?;
    modes::require_speech(tables, &post.room, details.role, &casefold(&post.user))?;
    if post.reply_to > room.last {
        return Err(Failure::NoQuestion.into());
    }
    let message = ChatMessage {
        kind: post.kind,
        user: post.user.clone(),
        text: post.text.clone(),
        subject: Bytes::new(),
        reply_to: post.reply_to,
        fields: post.fields.clone(),
        time_ms: 0,
        cluster_time: entry.cluster_time(),
        edited_ms: 0,
    };
    let (number, time_ms) =
        append_message(&post.room, room, message, details.keep_lines, entry, tables)?;
    Ok(Response::Posted { epoch: room.epoch, number, time_ms })
}

/// Appends a message to a room. Returns its number and its time.
pub(super) fn append_message(
    name: &Bytes,
    mut room: Room,
    message: ChatMessage,
    keep_lines: u32,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<(u64, u64), FatalError> {
    room.last += 1;
    forget_wrong_time(&mut room, entry, tables)?;
    // Times must increase even if a clock is set back or two messages arrive in one millisecond, so that a search by
    // time misses none.
    room.time_ms = entry.head().wall_ms.max(room.time_ms + 1);
    messages::add(tables, name, room.last, &ChatMessage { time_ms: room.time_ms, ..message });
    room.first = room.first.max((room.last + 1).saturating_sub(keep_lines.into()));
    delete_expired(name, &mut room, DELETED_PER_MESSAGE, tables)?;
    rooms::save(tables, name, &room)?;
    feed::add(tables, Event::Message { room: name.clone(), number: room.last })?;
    Ok((room.last, room.time_ms))
}

/// Forgets the time of the last message if it came from a clock that was far ahead. Timestamps never decrease, so all
/// later messages would otherwise inherit the wrong time.
pub(super) fn forget_wrong_time(
    room: &mut Room,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    if wall_clock::is_far_ahead(room.time_ms, entry.head().wall_ms)
        && tables.without_counting(|tables| FormatVersion::of_group(tables))?
            >= wall_clock::DISTRUSTED_SINCE
    {
        room.time_ms = 0;
    }
    Ok(())
}

/// Deletes at most `limit` expired messages. Returns how many were deleted.
fn delete_expired(
    name: &Bytes,
    room: &mut Room,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let mut deleted = 0;
    while deleted < limit && room.first_stored < room.first {
        messages::delete(tables, name, room.first_stored)?;
        room.first_stored += 1;
        deleted += 1;
    }
    Ok(deleted)
}

/// Changes the settings of a room, or the roles of its users.
pub(super) fn change_room(
    name: &Bytes,
    user: &Bytes,
    change: &RoomChange,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let (room, details) = require_access(tables, name, user)?;
    if direct_room_users(name).is_some() {
        return Err(Failure::OfTwo.into());
    }
    let mut settings = rooms::settings(tables, name)?;
    authorize(details.role, name, user, &settings, change, tables)?;
    match change {
        RoomChange::Topic(topic) => {
            let message = system_message(MessageKind::Topic, user, topic, Bytes::new(), entry);
            let (_, time_ms) =
                append_message(name, room, message, settings.keep_lines, entry, tables)?;
            settings.topic = topic.clone();
            settings.topic_by = user.clone();
            settings.topic_ms = time_ms;
            rooms::save_settings(tables, name, &settings)?;
        }
        RoomChange::Private(is_private) => set_private(name, settings, *is_private, tables)?,
        RoomChange::Modes(requested) => {
            modes::change_modes((name, user, details.role), settings, requested, entry, tables)?;
        }
        RoomChange::Invite(target) => {
            check_inviter(&details, user, tables)?;
            modes::invite(name, user, &settings, target, tables)?;
            return Ok(Response::Done);
        }
        RoomChange::Retention { lines, ms } => {
            settings.keep_lines = if *lines == 0 { KEEP_LINES } else { *lines };
            settings.keep_ms = if *ms == 0 { KEEP_MS } else { *ms };
            let first = (room.last + 1).saturating_sub(settings.keep_lines.into());
            rooms::save(tables, name, &Room { first: room.first.max(first), ..room })?;
            schedule_review(name, settings, entry.cluster_time(), tables)?;
        }
        RoomChange::Clear | RoomChange::GiveUp => {
            if *change == RoomChange::GiveUp {
                give_up(&mut settings, tables)?;
            }
            rooms::save(tables, name, &Room { first: room.last + 1, ..room })?;
            schedule_review(name, settings, entry.cluster_time(), tables)?;
        }
        RoomChange::Role { target, role } => {
            set_role(name, &settings, target, *role, false, tables)?;
        }
        RoomChange::BanAddressOf(target) => {
            set_role(name, &settings, target, Role::Banned, true, tables)?;
        }
        RoomChange::BanAddresses(range) => set_address_ban(name, *range, true, tables)?,
        RoomChange::LiftBan(range) => set_address_ban(name, *range, false, tables)?,
        RoomChange::Kick { target: who, reason } => {
            check_rank(name, &settings, details.role, who, tables)?;
            let kicked_user =
                presence::find(tables, name, &casefold(who))?.ok_or(Failure::NoUser)?.user;
            store::modes::revoke_privileges(tables, name, &casefold(who))?;
            let message = system_message(MessageKind::Kick, user, reason, kicked_user, entry);
            append_message(name, room, message, settings.keep_lines, entry, tables)?;
        }
    }
    if !matches!(change, RoomChange::Topic(_) | RoomChange::Kick { .. }) {
        feed::add(tables, Event::Changed { room: name.clone() })?;
    }
    Ok(Response::Done)
}

/// An invitation gives access to the whole history, so it must come from somebody who may read all of it.
fn check_inviter(
    details: &RoomDetails,
    user: &Bytes,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    if old_lapse::guards_history(tables)?
        && readers::first_readable(tables, details, user)? > details.first
    {
        return Err(Failure::NoOperator.into());
    }
    // A guest whose nickname has expired can read none of the history, and so must not invite anybody.
    let name = casefold(user);
    if lapse::hides_history(tables)?
        && nick_owners::find(tables, &name)?.is_none()
        && readers::is_admitted_by_name(
            tables,
            &details.room,
            details.is_private,
            &name,
            details.role,
        )?
    {
        return Err(Failure::NoOperator.into());
    }
    Ok(())
}

/// Ends the ownership of a room. The room becomes open, because nobody would be left to admit other users.
fn give_up(settings: &mut RoomSettings, tables: &mut Tables) -> Result<(), FatalError> {
    if settings.is_private && old_lapse::guards_history(tables)? {
        settings.clear_topic();
    }
    settings.owner = Bytes::new();
    settings.is_private = false;
    Ok(())
}

fn set_private(
    name: &Bytes,
    mut settings: RoomSettings,
    is_private: bool,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    settings.is_private = is_private;
    rooms::save_settings(tables, name, &settings)?;
    if let Some(mut modes) = store::modes::find(tables, name)? {
        // Unlike IRC's mode, this setting also removes the guests who are there.
        modes.set(Flag::InviteOnly, false);
        store::modes::save(tables, name, &modes)?;
    }
    Ok(())
}

/// Checks whether a user with this role may make this change.
fn authorize(
    role: Role,
    room: &Bytes,
    user: &Bytes,
    settings: &RoomSettings,
    change: &RoomChange,
    tables: &Tables,
) -> Result<(), ApplyError> {
    let needed = match change {
        RoomChange::Topic(_) => {
            let modes = store::modes::find(tables, room)?.unwrap_or_default();
            let is_locked = modes.is_topic_locked(!settings.owner.is_empty());
            if is_locked { Role::Operator } else { Role::Guest }
        }
        RoomChange::Invite(_) if !settings.is_private => Role::Guest,
        RoomChange::Role { role: Role::Operator, .. } | RoomChange::GiveUp => Role::Owner,
        _ => Role::Operator,
    };
    if role < needed {
        let is_owner_needed = needed == Role::Owner;
        return Err(if is_owner_needed { Failure::NoOwner } else { Failure::NoOperator }.into());
    }
    let deletes_messages = matches!(change, RoomChange::Clear | RoomChange::Retention { .. });
    if deletes_messages && !may_delete_messages(room, user, role, tables)? {
        return Err(Failure::NoAccount.into());
    }
    Ok(())
}

pub(super) fn system_message(
    kind: MessageKind,
    user: &Bytes,
    text: &Bytes,
    subject: Bytes,
    entry: &Entry,
) -> ChatMessage {
    let user = user.clone();
    let text = text.clone();
    let cluster_time = entry.cluster_time();
    ChatMessage {
        kind,
        user,
        text,
        subject,
        reply_to: 0,
        fields: Default::default(),
        time_ms: 0,
        cluster_time,
        edited_ms: 0,
    }
}

/// Schedules a review of the room for the next tick.
pub(super) fn schedule_review(
    name: &Bytes,
    mut settings: RoomSettings,
    now: ClusterTime,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    timers::remove(tables, settings.next_review, &TimerEvent::ReviewRoom(name.clone()))?;
    settings.next_review = now;
    timers::add(tables, now, &TimerEvent::ReviewRoom(name.clone()))?;
    rooms::save_settings(tables, name, &settings)
}

/// Reviews a room: deletes messages that are too old, and deletes the room if it has no owner, no users and
/// no messages. Returns the number of steps that this took.
pub(super) fn review(
    name: &Bytes,
    now: ClusterTime,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let Some(mut room) = rooms::find(tables, name)? else {
        return Ok(1);
    };
    let mut settings = rooms::settings(tables, name)?;
    let mut steps = 1 + delete_expired(name, &mut room, limit, tables)?;
    while steps < limit && room.first <= room.last {
        let message = messages::find(tables, name, room.first)?
            .expect("a room has all messages from its first");
        if after_ms(message.cluster_time, settings.keep_ms) > now {
            break;
        }
        room.first += 1;
        steps += delete_expired(name, &mut room, 1, tables)?;
    }
    rooms::save(tables, name, &room)?;
    let has_no_messages = room.first_stored > room.last;
    if has_no_messages && settings.owner.is_empty() && presence::count_users(tables, name)? == 0 {
        // A later room of the same name must not inherit the roles.
        let limit = limit.saturating_sub(steps).max(1);
        let deleted = rooms::clear_roles(tables, name, limit)?
            + store::modes::clear(tables, name, limit)?
            + lapse::clear(name, limit, tables)?;
        steps += deleted;
        if deleted < limit {
            rooms::delete(tables, name)?;
            return Ok(steps);
        }
        // The room may already have lost the modes that protected its topic, so clear the topic.
        if old_lapse::guards_history(tables)? {
            settings.clear_topic();
        }
    }
    let steps_left = limit.saturating_sub(steps).max(1);
    let hides_history = lapse::hides_history(tables)?;
    steps += if hides_history {
        hiding::free_space(name, room.first, steps_left, tables)?
    } else {
        old_lapse::review(name, &mut settings, steps_left, tables)?
    };
    let interval_ms = (settings.keep_ms / 64).clamp(REVIEW_INTERVAL_MS.0, REVIEW_INTERVAL_MS.1);
    settings.next_review = if steps < limit { after_ms(now, interval_ms) } else { now };
    rooms::save_settings(tables, name, &settings)?;
    timers::add(tables, settings.next_review, &TimerEvent::ReviewRoom(name.clone()))?;
    if hides_history && steps < limit {
        steps += lapse::review(name, now, settings.next_review, tables)?;
    }
    Ok(steps)
}
