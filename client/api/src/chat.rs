//! Requests and responses of the chat.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::{Integer, node::Consistency};

requests! {
    /// The query of `GET /rooms`.
    struct RoomsQuery {
        /// The maximum number of items to return.
        limit?: Integer<0, 1000>,
        /// The last room of the previous page.
        after?: String,
        consistency?: Consistency,
    }

    /// The query of `GET /rooms/{room}/messages`.
    struct MessagesQuery {
        /// The maximum number of items to return.
        limit?: Integer<0, 1000>,
        /// Only messages after this number, the oldest first.
        after?: u64,
        /// Instead of `after`: return the newest messages before this number.
        before?: u64,
        consistency?: Consistency,
    }

    /// The query of `GET /rooms/{room}/members`.
    struct RoomMembersQuery {
        /// The maximum number of items to return.
        limit?: Integer<0, 1000>,
        consistency?: Consistency,
    }
}

components! {
    /// A message in a room.
    #[schemars(rename = "Message")]
    struct RoomMessage {
        /// Unique for each message.
        id: String,
        room: String,
        user: String,
        content: String,
        /// The message's number in the room.
        sequence: u64,
        /// In milliseconds since 1970.
        timestamp: u64,
        /// The kind, if it is not an ordinary message.
        #[schemars(extend("enum" = ["notice", "action", "topic", "kick", "edit", "delete"]))]
        kind?: String,
        /// The user who was kicked.
        subject?: String,
        /// The number of the message to which it replies.
        reply_to?: u64,
        /// The number of the message that it edits or deletes. The content is that message's new text.
        edits?: u64,
        /// When the message was last edited, in milliseconds since 1970.
        edited?: u64,
        /// True if the message was deleted.
        deleted?: bool,
        /// Custom fields.
        #[schemars(with = "BTreeMap<String, String>")]
        fields?: Map<String, Value>,
    }
}

responses! {
    /// The response to `GET /rooms`.
    struct Rooms {
        rooms: Vec<RoomSummary>,
        /// Whether more rooms follow this page.
        more: bool,
    }

    /// A room in a list.
    struct RoomSummary {
        room: String,
        topic: String,
        /// How many users are in it.
        people: u64,
    }

    /// The response to `GET /rooms/{room}/messages`.
    struct Messages {
        room: String,
        /// The room's epoch, to which the numbers belong.
        epoch: String,
        /// The number of the oldest message that is still stored.
        first: u64,
        /// The number of the newest message.
        last: u64,
        messages: Vec<RoomMessage>,
    }

    /// The response to `GET /rooms/{room}/members`.
    struct RoomMembers {
        room: String,
        members: Vec<RoomMember>,
        /// The number of users in the room.
        total: u64,
    }

    /// A user in a presence list.
    struct RoomMember {
        user: String,
        #[schemars(extend("enum" = ["online", "away", "offline"]))]
        status: String,
        /// When the user was last seen, in milliseconds since 1970.
        last_seen: u64,
    }
}

/// A frame that a client sends over a WebSocket, with its fields beside its type.
#[derive(Debug, serde::Serialize)]
pub struct FlatFrame<'a, Data> {
    /// The type of the frame.
    pub r#type: &'a str,
    /// A request.
    #[serde(flatten)]
    pub data: Data,
}

/// A frame that a node sends over a WebSocket.
#[derive(Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Frame<Data> {
    /// The type of the frame.
    pub r#type: String,
    /// The frame's data. Absent in a heartbeat.
    #[serde(default)]
    pub data: Data,
}

// The data of frames. `docs/reference/websocket.md` describes their fields.
responses! {
    /// `joined` and `settings`.
    struct RoomState {
        room: String, epoch: String, sequence: u64, first: u64, topic: String, owner: Option<String>, private: bool,
        keep_lines: u64, keep_ms: u64, role: String, seen: u64, recovered?: bool, r#ref?: Value,
    }

    /// `presence`.
    struct RoomPresence { room: String, users: Vec<RoomMember>, whole: bool }

    /// `ack`.
    struct Ack { room: String, serial: Option<u64>, id: String, sequence: u64, timestamp: u64 }

    /// `left`.
    struct Left { room: String, reason?: String }

    /// `connected`.
    struct Connected {
        client_id: String, user: String, account: bool, node: String, nodes: Vec<String>, token?: String,
    }

    /// `elsewhere`.
    struct Elsewhere { message: String, wait_ms: u64 }

    /// `opened` and `done`.
    struct RoomName { room: String }

    /// `typing`.
    struct UserTyping { room: String, user: String, is_typing: bool }

    /// `history`, as the response to a request.
    struct History { room: String, epoch: String, first: u64, last: u64, messages: Vec<RoomMessage>, asked: bool }

    /// `found`.
    struct Found { room: String, epoch: String, text: String, messages: Vec<RoomMessage>, before: Option<u64> }

    /// `partners`.
    struct Partners { users: Vec<String>, conversations: Vec<Conversation> }

    /// A direct conversation.
    struct Conversation { room: String, epoch: String, first: u64, sequence: u64, seen: u64 }

    /// `bans`.
    struct Bans { room: String, banned: Vec<String> }

    /// `error`. The last three fields repeat what the request had.
    struct FrameError { code: String, message: String, status: u16, r#ref?: Value, serial?: Value, room?: Value }
}

// What clients send. A frame may consist of several of these, and other fields are ignored.
requests! {
    /// Every frame.
    struct FrameType { r#type: String }

    /// Every frame about a room.
    struct InRoom { room?: String }

    /// `login`.
    struct Login { client?: String, session?: String, user: String, password?: String, token?: String }

    /// `register`.
    struct Register { password: String }

    /// `join`.
    struct Join {
        room?: String, username?: String, user_id?: String, filter?: Map<String, Value>, epoch?: String, since?: u64,
        since_timestamp?: u64, key?: String,
    }

    /// `message` and `private`.
    struct Post {
        room?: Value, serial?: u64, kind?: String, content: String, reply_to?: u64, fields?: Map<String, Value>,
    }

    /// `private`.
    struct Recipient { to: String }

    /// Every frame with a serial.
    struct InSession { session?: String }

    /// `edit` and `delete`.
    struct Edit { serial?: u64, sequence: u64, content?: String }

    /// `seen`.
    struct Seen { sequence: u64 }

    /// `typing`.
    struct Typing { is_typing?: bool }

    /// `presence`.
    struct SetPresence { status?: String }

    /// `history`.
    struct ReadHistory { limit?: u64, since?: u64, before?: u64 }

    /// `search`.
    struct Search { text?: String, before?: u64, limit?: u64 }

    /// `rooms`.
    struct ListRooms { follow?: bool, after?: String }

    /// `topic`.
    struct SetTopic { topic?: String }

    /// `kick`.
    struct Kick { user: String, reason?: String }

    /// `role`.
    struct SetRole { role: String, user: String }

    /// `settings`.
    struct ChangeSettings { private?: bool, keep_lines?: u64, keep_ms?: u64 }

    /// `ban` and `unban`.
    struct BanRange { range?: String }

    /// `ban` and `unban` without a range.
    struct BanUser { user: String }

    /// `ban` of a user.
    struct BanAddress { address?: bool }

    /// `clear`.
    struct Clear { hidden?: bool }
}
