//! The chat in the simulator. Clients post messages, continue to read on any node, and come and go. A reader follows
//! the feed from node to node, as nodes do for their clients. One room is deleted and created again and again.

mod caption;
mod clients;
mod closed_room;
mod feed_reader;
mod print;
mod room_reader;

use chat::{
    ChatMachine, ClaimNick, Command, EditMessage, MessageKind, PAGE_MAX, PostMessage,
    PresenceChange, PresenceReport, PresenceStatus, Query, Response, RoomChange,
    query::{HistoryRange, secret},
};
use engine::{ClientRequest, Settings};
use history_checker::{
    OperationInput,
    chat::{ChatInput, ChatOutput, ShownMessage},
};
use kernel::{Bytes, ClientId, Incarnation, NodeId, ReadView, Rng, Session, Wire};
use raft::{Request, print::Printer};

use crate::{caption::Caption, system::System};
use clients::ChatClients;
use closed_room::ClosedRoom;
use feed_reader::FeedReader;

/// The user who owns rooms and sets how many messages they keep.
const OWNER: Bytes = Bytes::from_static(b"owner");
const SECRET: Bytes = Bytes::from_static(b"secret");

/// The chat.
#[derive(Clone, Debug)]
pub struct Chat {
    /// How many messages a room keeps if its owner limits them.
    messages_kept: u32,
    /// True if the owner's nickname has a password, so that rooms belong to it.
    has_owner: bool,
    /// True if messages are edited.
    has_edits: bool,
    feed_reader: FeedReader,
    /// The room whose modes lapse, if the run has one.
    closed_room: Option<ClosedRoom>,
}

impl System for Chat {
    type Machine = ChatMachine;
    type Workload = ChatClients;

    const PRINTER: Printer = Printer { command: print::describe_command };

    fn draw(seed: u64) -> Self {
        let messages_kept =
            *Rng::new(seed ^ 0x6368_6174).pick(&[3, 20, 10_000]).expect("some numbers");
        let feed_reader = FeedReader::new(seed);
        let closed_room = Rng::new(seed ^ 0x006b_6579).ratio(1, 2).then(ClosedRoom::default);
        Self { messages_kept, has_owner: false, has_edits: true, feed_reader, closed_room }
    }

    fn fault_free(seed: u64) -> Self {
        Self { has_edits: false, closed_room: None, ..Self::draw(seed) }
    }

    fn workload(&self, settings: &Settings) -> ChatClients {
        ChatClients::new(settings, self.messages_kept.into(), self.has_edits)
    }

    fn request_for(&self, call: &ChatInput, session: Option<Session>) -> ClientRequest<Request> {
        let read =
            |query: Query| ClientRequest { request: Request::Read, query: Some(query.to_bytes()) };
        let user = Bytes::from_static(b"reader");
        let command = match call {
            ChatInput::Read { room, after } => {
                return read(Query::History {
                    room: bytes(room),
                    user,
                    range: HistoryRange::After(*after),
                    limit: PAGE_MAX,
                });
            }
            ChatInput::DeleteRoom(room) => {
                Command::ChangeRoom { room: bytes(room), user: OWNER, change: RoomChange::GiveUp }
            }
            ChatInput::ListUsers(room) => return read(Query::Users { room: bytes(room), user }),
            ChatInput::PostMessage { room, text, reply_to } => Command::PostMessage(PostMessage {
                room: bytes(room),
                user: Bytes::from_static(b"somebody"),
                kind: MessageKind::Message,
                text: bytes(text),
                reply_to: *reply_to,
                fields: Vec::new(),
            }),
            ChatInput::EditMessage { room, number, text, is_author } => {
                Command::EditMessage(EditMessage {
                    room: bytes(room),
                    user: if *is_author { Bytes::from_static(b"somebody") } else { user },
                    number: *number,
                    text: bytes(text),
                })
            }
            ChatInput::ReportPresence { node, incarnation, users, .. } => {
                Command::ReportPresence(PresenceReport {
                    node: NodeId(*node),
                    incarnation: Incarnation(*incarnation),
                    changes: users
                        .iter()
                        .map(|(room, user, is_there)| {
                            let presence = if *is_there {
                                PresenceChange::Present(PresenceStatus::Online)
                            } else {
                                PresenceChange::Left
                            };
                            (bytes(room), bytes(user), presence)
                        })
                        .collect(),
                })
            }
        };
        ClientRequest {
            request: Request::Command { data: command.to_bytes(), session },
            query: None,
        }
    }

    fn decode_response(&self, call: &ChatInput, response: Bytes) -> Result<ChatOutput, String> {
        let response = Response::from_bytes(response).map_err(|malformed| malformed.to_string())?;
        let output = match response {
            Response::Posted { epoch, number, .. } => ChatOutput::Posted { epoch, number },
            Response::Reported { .. } | Response::Done => ChatOutput::Done,
            Response::Failed(_) => ChatOutput::Refused,
            Response::Users(people) => {
                ChatOutput::Users(people.into_iter().map(|person| person.user.to_vec()).collect())
            }
            Response::Page(page) => {
                let lines = page.messages.into_iter().map(|(number, line)| {
                    let is_edit = line.kind == MessageKind::Edit;
                    ShownMessage {
                        number,
                        text: line.text.to_vec(),
                        reply_to: if is_edit { 0 } else { line.reply_to },
                        edits: if is_edit { line.reply_to } else { 0 },
                        time_ms: line.time_ms,
                    }
                });
                ChatOutput::Page {
                    epoch: page.epoch,
                    first: page.first,
                    last: page.last,
                    lines: lines.collect(),
                }
            }
            other => return Err(format!("{other:?}")),
        };
        if call.fits(&output) { Ok(output) } else { Err(format!("{output:?}")) }
    }

    fn caption_call(call: &ChatInput) -> Caption {
        caption::caption_call(call)
    }

    fn caption_response(call: &ChatInput, response: &ChatOutput) -> Caption {
        caption::caption_response(call, response)
    }

    /// Opens rooms and limits how many messages they keep.
    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        if !rng.ratio(1, 4) {
            return None;
        }
        if let Some(command) = self.closed_room.as_ref().and_then(|room| room.draw_command(rng)) {
            return Some(Request::Command { data: command.to_bytes(), session: None });
        }
        // A room can be deleted only by its owner, and should soon be created again.
        let is_permanent = !self.has_owner || rng.ratio(1, 2);
        let number =
            if is_permanent { rng.below(clients::DELETED_ROOM) } else { clients::DELETED_ROOM };
        let room = bytes(&clients::room_name(number));
        let client = ClientId(1);
        let user = OWNER;
        let command = match rng.below(6) {
            0 => Command::ClaimNick(ClaimNick {
                name: OWNER,
                client,
                password_hash: SECRET,
                allow_multiple: true,
                reserve_ms: 0,
                address: None,
            }),
            1 => Command::Register {
                name: OWNER,
                client,
                old_password_hash: Bytes::new(),
                password_hash: SECRET,
                secret: SECRET,
            },
            2 | 3 => Command::OpenRoom { room, user },
            4 => Command::ChangeRoom {
                room,
                user,
                change: RoomChange::Retention { lines: self.messages_kept, ms: 0 },
            },
            _ => Command::ChangeRoom { room, user, change: RoomChange::Private(false) },
        };
        Some(Request::Command { data: command.to_bytes(), session: None })
    }

    /// Opens the room if it does not exist yet. While clients are idle, nothing else would open it.
    fn request_before(
        &self,
        call: &ChatInput,
        view: impl FnOnce() -> Option<ReadView>,
    ) -> Option<Request> {
        let (ChatInput::PostMessage { room, .. } | ChatInput::Read { room, .. }) = call else {
            return None;
        };
        let room = bytes(room);
        let query = Query::Room { room: room.clone(), user: OWNER };
        let is_missing = matches!(query.respond(&view()?), Ok(Response::Missing));
        let command = Command::OpenRoom { room, user: OWNER };
        is_missing.then(|| Request::Command { data: command.to_bytes(), session: None })
    }

    fn check_watch(&mut self, view: &ReadView) -> Result<(), String> {
        self.has_owner |= secret(view).is_ok_and(|secret| !secret.is_empty());
        if let Some(closed_room) = self.closed_room.as_mut()
            && self.has_owner
        {
            closed_room.check_view(view)?;
        }
        self.feed_reader.check_view(view)
    }
}

fn bytes(name: &[u8]) -> Bytes {
    Bytes::copy_from_slice(name)
}
