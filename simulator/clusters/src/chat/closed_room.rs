//! [`ClosedRoom`]: a public room that is closed and then abandoned, so that its modes lapse. The lapse must neither
//! reveal nor lose a message, and must not happen while the room is in use.
//!
//! ```text
//! short retention ─▶ give up ─▶ a public post ─▶ invitation only, no operator ─▶ a member posts ─▶ the modes lapse
//! ```

use std::collections::BTreeMap;

use chat::{
    ChatMessage, ClaimNick, Command, Flag, HIDDEN_HISTORY_SINCE, MaskList, MessageKind, Mode,
    PostMessage, PresenceChange, PresenceReport, PresenceStatus, Query, Response, Role, RoomChange,
    RoomDetails, query::HistoryRange,
};
use kernel::{
    Bytes, ClientId, ClusterTime, FatalError, FormatVersion, Incarnation, Index, NodeId, ReadView,
    Rng,
};

use super::{OWNER, SECRET};

/// The name of the room.
pub(super) const ROOM: Bytes = Bytes::from_static(b"closed");
const MEMBER: Bytes = Bytes::from_static(b"member");
const STRANGER: Bytes = Bytes::new();
const PUBLIC: Bytes = Bytes::from_static(b"public");
/// No other client reports for this node.
const MEMBER_NODE: NodeId = NodeId(1000);
/// With this retention a room is reviewed every second, and not every hour.
const KEEP_MS: u64 = 64_000;
const REVIEW_MS: u64 = 1000;
/// How long the member posts in the closed room without being present.
const USE_MS: u64 = 2 * REVIEW_MS;

type Messages = BTreeMap<u64, ChatMessage>;

/// Chooses the commands for the room, and checks who can read it.
#[derive(Clone, Debug, Default)]
pub(super) struct ClosedRoom {
    /// The applied index of the last node that was read. Nodes behind this index are ignored.
    applied: Index,
    /// The commands that lead to the next stage.
    commands: Vec<Command>,
    /// The messages that strangers could read after the room was given up.
    public: Messages,
    /// The messages that were posted while the room was closed.
    secret: Messages,
}

impl ClosedRoom {
    /// The next command, if there is one.
    pub(super) fn draw_command(&self, rng: &mut Rng) -> Option<&Command> {
        if self.commands.is_empty() || rng.ratio(1, 2) { None } else { rng.pick(&self.commands) }
    }

    /// Reads the room on one node.
    ///
    /// # Errors
    /// If a guarantee about lapses is broken.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        if view.meta().applied.index <= self.applied {
            return Ok(());
        }
        self.applied = view.meta().applied.index;
        // An unreadable table is not a violation: a real node would stop and send nothing.
        self.observe(view).unwrap_or_default().map_or(Ok(()), |violation| Err(violation.into()))
    }

    /// Chooses the next commands. Returns a violation, if there is one.
    fn observe(&mut self, view: &ReadView) -> Result<Option<&'static str>, FatalError> {
        if FormatVersion::of_group(view)? < HIDDEN_HISTORY_SINCE {
            return Ok(None);
        }
        let room = details(view, MEMBER)?;
        let is_closed = room.as_ref().is_some_and(|room| room.is_private);
        if !is_closed && !self.secret.is_empty() {
            self.commands.clear();
            return self.check_lapse(view);
        }
        let is_present = matches!(
            (Query::Users { room: ROOM, user: MEMBER }).respond(view)?,
            Response::Users(users) if !users.is_empty()
        );
        self.commands = match room {
            Some(_) if is_closed && is_present => vec![report(PresenceChange::Left)],
            Some(_) if is_closed => {
                self.secret = history(view, MEMBER)?;
                self.secret.retain(|_, message| message.text == SECRET);
                let is_used = self.secret.values().all(|message| age_ms(view, message) < USE_MS);
                Vec::from_iter(is_used.then(|| post(SECRET)))
            }
            Some(room) if room.owner.is_empty() => {
                self.public = history(view, STRANGER)?;
                let closing = vec![
                    Mode::Flag(Flag::InviteOnly, true),
                    Mode::Mask(MaskList::Bans, Bytes::from_static(b"troll!*@*"), true),
                    Mode::Operator(MEMBER, false),
                ];
                let has_history = !self.public.is_empty();
                vec![if has_history {
                    change(MEMBER, RoomChange::Modes(closing))
                } else {
                    post(PUBLIC)
                }]
            }
            Some(room) => prepare(view, &room, is_present)?,
            None => vec![Command::OpenRoom { room: ROOM, user: OWNER }],
        };
        Ok(None)
    }

    fn check_lapse(&self, view: &ReadView) -> Result<Option<&'static str>, FatalError> {
        let of_stranger = history(view, STRANGER)?;
        let of_member = history(view, MEMBER)?;
        let misses = |expected: &Messages, found: &Messages| {
            let mut kept = expected.iter().filter(|(_, message)| age_ms(view, message) < KEEP_MS);
            kept.any(|(number, message)| found.get(number) != Some(message))
        };
        Ok(
            if self.secret.iter().any(|(number, message)| of_stranger.get(number) == Some(message))
            {
                Some("strangers can read a message of a room that no operator has opened")
            } else if misses(&self.public, &of_stranger) {
                Some("a public message is hidden after the room's modes have lapsed")
            } else if misses(&self.secret, &of_member) {
                Some("an account can no longer read a message after the room's modes have lapsed")
            } else if self.secret.values().any(|message| age_ms(view, message) < REVIEW_MS) {
                Some("the modes of a room have lapsed while it was used")
            } else {
                None
            },
        )
    }
}

/// The commands with which the owner hands the room over to the member.
fn prepare(
    view: &ReadView,
    room: &RoomDetails,
    is_present: bool,
) -> Result<Vec<Command>, FatalError> {
    let client = ClientId(2);
    let appointment = match (Query::NickOwner { name: MEMBER }).respond(view)? {
        Response::NickOwner { password_hash, .. } if password_hash.is_empty() => {
            Command::Register {
                name: MEMBER,
                client,
                old_password_hash: password_hash,
                password_hash: SECRET,
                secret: SECRET,
            }
        }
        Response::NickOwner { .. } => {
            change(OWNER, RoomChange::Role { target: MEMBER, role: Role::Operator })
        }
        _ => Command::ClaimNick(ClaimNick {
            name: MEMBER,
            client,
            password_hash: SECRET,
            allow_multiple: true,
            reserve_ms: 0,
            address: None,
        }),
    };
    let mut commands = Vec::from_iter((room.role != Role::Operator).then_some(appointment));
    if room.keep_ms != KEEP_MS {
        commands.push(change(OWNER, RoomChange::Retention { lines: 0, ms: KEEP_MS }));
    }
    if !is_present {
        commands.push(report(PresenceChange::Present(PresenceStatus::Online)));
    }
    if commands.is_empty() {
        commands.push(change(OWNER, RoomChange::GiveUp));
    }
    Ok(commands)
}

fn age_ms(view: &ReadView, message: &ChatMessage) -> u64 {
    let ClusterTime(now) = view.meta().cluster_time;
    now.saturating_sub(message.cluster_time.0) / 1_000_000
}

fn details(view: &ReadView, user: Bytes) -> Result<Option<RoomDetails>, FatalError> {
    Ok(match (Query::Room { room: ROOM, user }).respond(view)? {
        Response::Room(details) => Some(*details),
        _ => None,
    })
}

fn history(view: &ReadView, user: Bytes) -> Result<Messages, FatalError> {
    let query = Query::History { room: ROOM, user, range: HistoryRange::After(0), limit: 0 };
    Ok(match query.respond(view)? {
        Response::Page(page) => page.messages.into_iter().collect(),
        _ => Messages::new(),
    })
}

const fn change(user: Bytes, change: RoomChange) -> Command {
    Command::ChangeRoom { room: ROOM, user, change }
}

const fn post(text: Bytes) -> Command {
    Command::PostMessage(PostMessage {
        room: ROOM,
        user: MEMBER,
        kind: MessageKind::Message,
        text,
        reply_to: 0,
        fields: Vec::new(),
    })
}

fn report(change: PresenceChange) -> Command {
    let changes = vec![(ROOM, MEMBER, change)];
    Command::ReportPresence(PresenceReport {
        node: MEMBER_NODE,
        incarnation: Incarnation(1),
        changes,
    })
}
