//! Presence: applies the reports of the nodes, and removes the users of a node that sends no more reports.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, Entry, FatalError, FormatVersion, NodeId, Tables};

use super::{after_ms, lapse, nicks};
use crate::{
    EDITS_SINCE, NODE_TIMEOUT_MS,
    command::{PresenceChange, PresenceReport},
    feed::{self, Event},
    modes::UserAction,
    names::{LOBBY, casefold, direct_room_users, other_user},
    response::Response,
    room::PresenceStatus,
    store::{
        counters::{self, TERM_START},
        modes, nick_owners,
        nodes::{self, NodeState},
        positions,
        presence::{self, NodePresence},
        profiles, rooms,
        timers::{self, TimerEvent},
    },
};

/// Changes of presence that clients are notified of, by room.
type PresenceChanges = BTreeMap<Bytes, Vec<(Bytes, Option<PresenceStatus>, u64)>>;

/// Applies the presence report of a node.
pub(super) fn report(
    report: &PresenceReport,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let node = report.node;
    let cluster_time = entry.cluster_time();
    let stored_node = nodes::find(tables, node)?;
    if stored_node.is_some_and(|row| row.incarnation > report.incarnation) {
        // The report was delayed, and the node has restarted since: it must not bring back old users.
        return Ok(Response::Reported { is_known: true });
    }
    let same_incarnation = stored_node.filter(|row| row.incarnation == report.incarnation);
    let is_known = same_incarnation.is_some();
    let generation = same_incarnation.map_or_else(|| entry.index().0, |row| row.generation);
    if !is_known && stored_node.is_some() {
        schedule_removal(node, generation, cluster_time, tables)?;
    }
    if stored_node.is_none() {
        timers::add(tables, after_ms(cluster_time, NODE_TIMEOUT_MS), &TimerEvent::CheckNode(node))?;
    }
    nodes::save(
        tables,
        node,
        &NodeState { incarnation: report.incarnation, generation, last_report: cluster_time },
    )?;
    let mut changes = PresenceChanges::new();
    for (room, user, change) in &report.changes {
        let name = casefold(user);
        lapse::record_use(room, user, tables)?;
        if apply_note(room, user, &name, node, change, tables)? {
            continue;
        }
        let node_presence = match change {
            PresenceChange::Present(_)
                if *room != LOBBY && rooms::find(tables, room)?.is_none() =>
            {
                continue;
            }
            PresenceChange::Present(status) => {
                let since_ms = since_ms(tables, room, &name, node, *status, entry)?;
                Some(NodePresence { generation, status: *status, since_ms, user: user.clone() })
            }
            _ => None,
        };
        let was_present = presence::find(tables, room, &name)?.is_some();
        set_presence(
            room,
            &name,
            node,
            node_presence.as_ref(),
            cluster_time,
            entry,
            tables,
            &mut changes,
        )?;
        match change {
            PresenceChange::LeftWithReason(reason) if was_present => {
                publish_reason(room, user, &name, reason, tables)?;
            }
            // The user left before the node reported them as present. Treat that like any other departure, or their
            // nickname would keep the reservation of `NICK_RESERVED_MS` that it got when it was claimed.
            PresenceChange::LeftWithReason(_) if *room == LOBBY => {
                nicks::reserve_after_leaving(&name, cluster_time, tables)?;
            }
            _ => {}
        }
    }
    publish(changes, tables)?;
    Ok(Response::Reported { is_known })
}

/// Applies a change that does not affect who is present. Returns false for any other kind of change.
fn apply_note(
    room: &Bytes,
    user: &Bytes,
    name: &Bytes,
    node: NodeId,
    change: &PresenceChange,
    tables: &mut Tables,
) -> Result<bool, FatalError> {
    match change {
        PresenceChange::Typing(is_typing) => {
            if can_type(tables, room, name)? {
                let room = room.clone();
                let user = user.clone();
                let is_typing = *is_typing;
                feed::add(tables, Event::Typing { room, user, is_typing })?;
            }
        }
        PresenceChange::LastRead(number) => save_last_read(tables, room, name, *number)?,
        PresenceChange::ReadsFrom(number) => save_first_position(tables, room, name, *number)?,
        PresenceChange::Renamed(new_user) => rename(room, user, new_user, tables)?,
        PresenceChange::Profile(profile) => {
            if presence::find_on_node(tables, &LOBBY, name, node)?.is_some() {
                profiles::save(tables, name, node, profile)?;
            }
        }
        PresenceChange::Left | PresenceChange::LeftWithReason(_) | PresenceChange::Present(_) => {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Tells the others in a room why a user has left it, unless another connection of the user is still there.
fn publish_reason(
    room: &Bytes,
    user: &Bytes,
    name: &Bytes,
    reason: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    if *room == LOBBY || presence::find(tables, room, name)?.is_some() {
        return Ok(());
    }
    let has_quit = presence::find(tables, &LOBBY, name)?.is_none();
    let action = UserAction::Left { reason: reason.clone(), has_quit };
    feed::add(tables, Event::Action { room: room.clone(), user: user.clone(), action })
}

/// True if a user's typing notifications are passed on in this room. The user must be present there, except in a direct
/// conversation, which has no presence.
fn can_type(tables: &Tables, room: &Bytes, name: &Bytes) -> Result<bool, FatalError> {
    if direct_room_users(room).is_none() {
        return Ok(presence::find(tables, room, name)?.is_some());
    }
    Ok(other_user(room, name).is_some() && FormatVersion::of_group(tables)? >= EDITS_SINCE)
}

/// Notifies a room's users that one of them has changed their nickname, and moves that user's privileges to the new
/// nickname.
fn rename(
    room: &Bytes,
    user: &Bytes,
    new_user: &Bytes,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let name = casefold(user);
    if *room == LOBBY || presence::find(tables, room, &name)?.is_none() {
        return Ok(());
    }
    modes::move_privileges(tables, room, &name, &casefold(new_user))?;
    let action = UserAction::Renamed(new_user.clone());
    feed::add(tables, Event::Action { room: room.clone(), user: user.clone(), action })
}

/// The room, if this user's read position in it should be stored. Positions are stored only for nicknames with a
/// password, because their owner never changes.
fn room_for_position(
    tables: &Tables,
    room: &Bytes,
    name: &Bytes,
) -> Result<Option<rooms::Room>, FatalError> {
    let has_password =
        nick_owners::find(tables, name)?.is_some_and(|owner| !owner.password.is_empty());
    // Read the room even if the result is not needed, because every version must count the same work for this entry.
    let stored_room = rooms::find(tables, room)?;
    Ok(if has_password { stored_room } else { None })
}

/// Stores where a user begins to read a room, unless a position is stored already. Without it, a user who was in a
/// quiet room and then away would miss what was said meanwhile.
fn save_first_position(
    tables: &mut Tables,
    room: &Bytes,
    name: &Bytes,
    number: u64,
) -> Result<(), FatalError> {
    let Some(stored_room) = room_for_position(tables, room, name)? else {
        return Ok(());
    };
    if positions::read_position(tables, room, stored_room.epoch, name)?.is_none() {
        let number = number.min(stored_room.last);
        positions::set_last_read(tables, name, room, stored_room.epoch, number)?;
    }
    Ok(())
}

/// Stores the last message that a user has read.
fn save_last_read(
    tables: &mut Tables,
    room: &Bytes,
    name: &Bytes,
    number: u64,
) -> Result<(), FatalError> {
    let Some(stored_room) = room_for_position(tables, room, name)? else {
        return Ok(());
    };
    let number = number.min(stored_room.last);
    if number > positions::last_read(tables, room, stored_room.epoch, name)? {
        positions::set_last_read(tables, name, room, stored_room.epoch, number)?;
    }
    Ok(())
}

/// The time since which a user has this status on this node. Reporting the same status again does not change it.
fn since_ms(
    tables: &Tables,
    room: &Bytes,
    name: &Bytes,
    node: NodeId,
    status: PresenceStatus,
    entry: &Entry,
) -> Result<u64, FatalError> {
    let before = presence::find_on_node(tables, room, name, node)?
        .filter(|node_presence| node_presence.status == status);
    Ok(before.map_or_else(|| entry.head().wall_ms, |node_presence| node_presence.since_ms))
}

/// Sets the presence of a user on one node. If this changes the user's overall status, the change is added to
/// `changes`.
fn set_presence(
    room: &Bytes,
    name: &Bytes,
    node: NodeId,
    node_presence: Option<&NodePresence>,
    cluster_time: ClusterTime,
    entry: &Entry,
    tables: &mut Tables,
    changes: &mut PresenceChanges,
) -> Result<(), FatalError> {
    let before = presence::find(tables, room, name)?;
    presence::set(tables, room, name, node, node_presence)?;
    let after = presence::find(tables, room, name)?;
    if let Some(before) = before.as_ref()
        && *room == LOBBY
        && node_presence.is_none()
    {
        profiles::remove(tables, &before.user, name, node, entry.head().wall_ms)?;
    }
    if *room != LOBBY && after.is_none() {
        modes::forget_shown_key(tables, room, name)?;
    }
    if before.as_ref().map(|presence| presence.status)
        == after.as_ref().map(|presence| presence.status)
    {
        return Ok(());
    }
    if *room == LOBBY && after.is_none() {
        nicks::reserve_after_leaving(name, cluster_time, tables)?;
    }
    let status = after.as_ref().map(|presence| presence.status);
    let since_ms =
        after.as_ref().map_or_else(|| entry.head().wall_ms, |presence| presence.since_ms);
    let user = after.or(before).map_or_else(|| name.clone(), |presence| presence.user);
    changes.entry(room.clone()).or_default().push((user, status, since_ms));
    Ok(())
}

fn publish(changes: PresenceChanges, tables: &mut Tables) -> Result<(), FatalError> {
    changes
        .into_iter()
        .try_for_each(|(room, people)| feed::add(tables, Event::Presence { room, people }))
}

/// Removes a node that has sent no report for too long. Time without a leader does not count, because no report could
/// be applied.
pub(super) fn check_node(
    node: NodeId,
    now: ClusterTime,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(stored_node) = nodes::find(tables, node)? else {
        return Ok(());
    };
    let mut term_start = ClusterTime(counters::get(tables, TERM_START)?);
    if tables.group_format()? >= kernel::lease::CARRIED_OVER_SINCE {
        // New terms extend the deadline by at most one timeout in total. Otherwise a dead node would never be removed
        // while leaders keep failing.
        term_start = term_start.min(after_ms(stored_node.last_report, NODE_TIMEOUT_MS));
    }
    let deadline = after_ms(stored_node.last_report.max(term_start), NODE_TIMEOUT_MS);
    if deadline > now {
        return timers::add(tables, deadline, &TimerEvent::CheckNode(node));
    }
    nodes::delete(tables, node)?;
    schedule_removal(node, stored_node.generation + 1, now, tables)
}

fn schedule_removal(
    node: NodeId,
    before_generation: u64,
    now: ClusterTime,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    timers::add(
        tables,
        now,
        &TimerEvent::RemovePresence { node, before_generation, from: Bytes::new() },
    )
}

/// Removes users whom a node reported before the given generation. Returns the number of steps that this took.
pub(super) fn remove_stale_presence(
    node: NodeId,
    before_generation: u64,
    from: &Bytes,
    entry: &Entry,
    limit: usize,
    tables: &mut Tables,
) -> Result<usize, FatalError> {
    let (users, next) = presence::list_node(tables, node, from, limit.max(1))?;
    let steps = 1 + users.len();
    let mut changes = PresenceChanges::new();
    for (room, name) in users {
        let node_presence = presence::find_on_node(tables, &room, &name, node)?;
        if node_presence.is_some_and(|node_presence| node_presence.generation < before_generation) {
            lapse::record_use(&room, &name, tables)?;
            set_presence(
                &room,
                &name,
                node,
                None,
                entry.cluster_time(),
                entry,
                tables,
                &mut changes,
            )?;
        }
    }
    publish(changes, tables)?;
    if let Some(from) = next {
        timers::add(
            tables,
            entry.cluster_time(),
            &TimerEvent::RemovePresence { node, before_generation, from },
        )?;
    }
    Ok(steps)
}
