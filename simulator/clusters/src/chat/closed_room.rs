//! [`ClosedRoom`]: a room with a key that is abandoned again and again. No operator ever opens it, so a message that
//! strangers could not read must never become readable for them.
//!
//! ```text
//! open ─▶ short retention, a key, a guest ─▶ give up ─▶ the guest posts ─▶ the guest leaves ─▶ the modes lapse
//! ```

use chat::{
    Command, GUARDED_HISTORY_SINCE, MessageKind, Mode, PostMessage, PresenceChange, PresenceReport,
    PresenceStatus, Query, Response, RoomChange, RoomDetails, channel,
};
use kernel::{Bytes, FatalError, FormatVersion, Incarnation, Index, NodeId, ReadView, Rng};

use super::OWNER;

/// The name of the room.
pub(super) const ROOM: Bytes = Bytes::from_static(b"closed");
const GUEST: Bytes = Bytes::from_static(b"guest");
/// No other client reports for this node.
const GUEST_NODE: NodeId = NodeId(1000);
/// With this retention a room is reviewed every second, and not every hour.
const KEEP_MS: u64 = 64_000;

/// Chooses the commands for the room, and checks who can read it.
#[derive(Clone, Debug, Default)]
pub(super) struct ClosedRoom {
    /// How far the last node had applied the log. Nodes that are behind it are ignored.
    applied: Index,
    /// The commands that lead to the next stage.
    commands: Vec<Command>,
    /// The epoch and the number of the last message that the guest could read while strangers could not.
    last_secret: Option<(u64, u64)>,
}

impl ClosedRoom {
    /// The next command, if there is one.
    pub(super) fn draw_command(&self, rng: &mut Rng) -> Option<&Command> {
        if self.commands.is_empty() || rng.ratio(1, 2) { None } else { rng.pick(&self.commands) }
    }

    /// Reads the room on one node.
    ///
    /// # Errors
    /// If a message has gained readers.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        if view.meta().applied.index <= self.applied {
            return Ok(());
        }
        self.applied = view.meta().applied.index;
        // A node stops if it cannot read a table.
        match (self.observe(view), self.last_secret) {
            (Ok(Some(public)), Some((epoch, number)))
                if public.epoch == epoch && public.first <= number =>
            {
                Err(format!(
                    "strangers can read message {number} of a room that no operator has opened"
                ))
            }
            _ => Ok(()),
        }
    }

    /// Chooses the next commands. Returns the room as strangers see it, if they do.
    fn observe(&mut self, view: &ReadView) -> Result<Option<RoomDetails>, FatalError> {
        if FormatVersion::of_group(view)? < GUARDED_HISTORY_SINCE {
            return Ok(None);
        }
        let (public, of_guest) = (details(view, Bytes::new())?, details(view, GUEST)?);
        let owned = details(view, OWNER)?.filter(|room| room.owner == OWNER);
        let has_key = !channel::room_modes(view, &ROOM)?.key.is_empty();
        self.commands = match (owned, of_guest) {
            (Some(room), Some(_)) if has_key && room.keep_ms == KEEP_MS => {
                vec![change(RoomChange::GiveUp), post()]
            }
            (None, Some(room)) if has_key && room.first > room.last => vec![post()],
            (None, Some(room)) if has_key => {
                self.last_secret = Some((room.epoch, room.last));
                vec![report(PresenceChange::Left)]
            }
            (None, None) if has_key => Vec::new(),
            _ => vec![
                Command::OpenRoom { room: ROOM, user: OWNER },
                change(RoomChange::Retention { lines: 0, ms: KEEP_MS }),
                change(RoomChange::Modes(vec![Mode::Key(Bytes::from_static(b"key"))])),
                report(PresenceChange::Present(PresenceStatus::Online)),
            ],
        };
        Ok(public)
    }
}

fn details(view: &ReadView, user: Bytes) -> Result<Option<RoomDetails>, FatalError> {
    Ok(match (Query::Room { room: ROOM, user }).respond(view)? {
        Response::Room(details) => Some(*details),
        _ => None,
    })
}

const fn change(change: RoomChange) -> Command {
    Command::ChangeRoom { room: ROOM, user: OWNER, change }
}

const fn post() -> Command {
    Command::PostMessage(PostMessage {
        room: ROOM,
        user: GUEST,
        kind: MessageKind::Message,
        text: Bytes::from_static(b"secret"),
        reply_to: 0,
        fields: Vec::new(),
    })
}

fn report(change: PresenceChange) -> Command {
    let changes = vec![(ROOM, GUEST, change)];
    Command::ReportPresence(PresenceReport {
        node: GUEST_NODE,
        incarnation: Incarnation(1),
        changes,
    })
}
