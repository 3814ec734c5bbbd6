//! The commands of the chat, as they are written to the log.
//!
//! ```text
//! kind u8 | body
//!   1 claim nickname   name | client u128 | password hash | allow multiple u8 | reserve ms u64
//!   2 register         name | client u128 | old password hash | password hash | secret
//!   3 open room        room | user
//!   4 post message     room | user | kind u8 | text | reply to u64 | fields, each: name | value
//!   5 change room      room | user | change
//!   6 report presence  node u64 | incarnation u64 | changes, each: room | user | presence change
//!   7 claim nickname   as 1, then: address u128
//!   8 edit message     room | user | number u64 | text
//!   9 enter room       room | user | key | takes operator u8
//!   10 send unstored   room | user | message
//!   11 report reads    reads, each: room | user
//!   12 purge           room | only hidden u8
//! change:           1 topic, text · 2 private u8 · 3 retention, messages u32, ms u64 · 4 role, user, role u8
//!                   5 kick, user, reason · 6 clear · 7 give up · 8 ban address of user · 9 ban addresses, range
//!                   10 lift ban of addresses, range · 11 modes, each: mode · 12 invite, user
//! presence change:  1 left · 2 present, status u8 · 3 typing u8 · 4 last read, number u64 · 5 left, reason
//!                   6 renamed, nickname · 7 profile · 8 reads from, number u64
//! ```
//! Bytes are preceded by their length and lists by their count, both as u32. Numbers are never used again and layouts
//! never change: a new layout gets a new number.

use alloc::vec::Vec;
use core::net::IpAddr;

use bytes::Bytes;
use kernel::{ClientId, DecodeError, Incarnation, NodeId, Reader, Wire, Writer};

use crate::{
    FIELD_BYTES_MAX, FIELDS_MAX, REPORT_MAX, TEXT_BYTES_MAX, TOPIC_BYTES_MAX,
    address_range::{AddressRange, put_address, take_address},
    failure::Invalid,
    message::{MessageKind, put_fields, take_fields},
    modes::{KEY_BYTES_MAX, MASK_BYTES_MAX, MODES_MAX, Mode, UnstoredMessage},
    names::{LOBBY, is_group_room, is_room, is_user},
    room::{PresenceStatus, Role, take_flag},
    store::profiles::Profile,
};

/// A command that changes the chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Takes a nickname, if it is free and its password is right.
    ClaimNick(ClaimNick),
    /// Gives a nickname a password, so that it keeps its owner (IRCv3 `draft/account-registration`).
    Register {
        /// The nickname, which must belong to the client.
        name: Bytes,
        /// The client that owns the nickname.
        client: ClientId,
        /// The hash of the current password, which the client has proven to know; empty if there is none.
        old_password_hash: Bytes,
        /// The hash of the new password.
        password_hash: Bytes,
        /// The secret key for login tokens, which is the same on all nodes. Once set, the key never changes.
        secret: Bytes,
    },
    /// Creates a room unless it exists. A user with a password becomes its owner.
    OpenRoom {
        /// The room.
        room: Bytes,
        /// The user who opens the room.
        user: Bytes,
    },
    /// Posts a message.
    PostMessage(PostMessage),
    /// Edits or deletes a message.
    EditMessage(EditMessage),
    /// Changes the settings of a room, or the roles of its users.
    ChangeRoom {
        /// The room.
        room: Bytes,
        /// The user who makes the change.
        user: Bytes,
        /// The change.
        change: RoomChange,
    },
    /// Reports that a node is alive, and how the presence of its users has changed.
    ReportPresence(PresenceReport),
    /// Asks to enter a room, and creates it unless it exists.
    EnterRoom {
        /// The room.
        room: Bytes,
        /// The user.
        user: Bytes,
        /// The key, if the user has given one; otherwise empty.
        key: Bytes,
        /// True if the user becomes an operator when nobody else is in the room.
        takes_operator: bool,
    },
    /// Sends a message to the users who are connected now. It is not stored.
    SendUnstored {
        /// The room.
        room: Bytes,
        /// The sender.
        user: Bytes,
        /// The message.
        message: UnstoredMessage,
    },
    /// Reports which users have read which rooms, so that these rooms do not count as abandoned. The nickname is empty
    /// for an anonymous reader.
    ReportReads(Vec<(Bytes, Bytes)>),
    /// Deletes messages of a room without an owner. The server has checked that `root` asks for it.
    Purge {
        /// The room. If it has an owner, `root` needs a role in it like everybody else.
        room: Bytes,
        /// True to delete only the messages that a lapse has hidden.
        only_hidden: bool,
    },
}

/// A claim to a nickname.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimNick {
    /// The nickname, spelled as it will be displayed.
    pub name: Bytes,
    /// The client's secret number, which proves later that the nickname belongs to it.
    pub client: ClientId,
    /// The hash of the nickname's password, which the client has proven to know; empty if there is none.
    pub password_hash: Bytes,
    /// True if the client can use the nickname on several connections at a time.
    pub allow_multiple: bool,
    /// How long the nickname stays reserved after the client has disconnected, in milliseconds.
    pub reserve_ms: u64,
    /// The address of the client, by which it can be banned.
    pub address: Option<IpAddr>,
}

/// A message to post.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostMessage {
    /// The room. A direct room is created by its first message; others must exist.
    pub room: Bytes,
    /// The sender.
    pub user: Bytes,
    /// The kind of message. [`MessageKind::is_from_user`] must be true for it.
    pub kind: MessageKind,
    /// The text.
    pub text: Bytes,
    /// The number of the message to reply to; 0 for none.
    pub reply_to: u64,
    /// Extra fields for programs.
    pub fields: Vec<(Bytes, Bytes)>,
}

/// A new text for a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EditMessage {
    /// The room.
    pub room: Bytes,
    /// The user who edits the message: its author. Operators can delete all messages.
    pub user: Bytes,
    /// The number of the message.
    pub number: u64,
    /// The new text; empty to delete the message.
    pub text: Bytes,
}

/// A change of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoomChange {
    /// Sets the topic. In a room without an owner everybody can do it, otherwise only operators.
    Topic(Bytes),
    /// Makes the room private, so that only members can enter, or open to all.
    Private(bool),
    /// Sets how many messages are kept and for how long; 0 means the default.
    Retention {
        /// How many messages.
        lines: u32,
        /// How long, in milliseconds.
        ms: u64,
    },
    /// Gives a user a role. Roles above guest need a nickname with a password. A ban also covers the client that took
    /// the nickname last, whatever nickname it takes next.
    Role {
        /// The user.
        target: Bytes,
        /// The role: any except owner.
        role: Role,
    },
    /// Removes a user from the room. They can come back.
    Kick {
        /// The user.
        target: Bytes,
        /// The reason.
        reason: Bytes,
    },
    /// Deletes all messages.
    Clear,
    /// Deletes all messages and gives up the ownership. The room is deleted once it is empty, unless a new message has
    /// been posted.
    GiveUp,
    /// Bans a user, and everybody whose address is in the same range: see [`AddressRange::of_user`].
    BanAddressOf(Bytes),
    /// Bans everybody with an address in a range, except members and operators.
    BanAddresses(AddressRange),
    /// Lifts the ban of a range.
    LiftBan(AddressRange),
    /// Changes several modes of the room atomically: if one change is refused, none is applied.
    Modes(Vec<Mode>),
    /// Invites a user, who can then enter.
    Invite(Bytes),
}

/// A node's report about the presence of its users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PresenceReport {
    /// The node that reports.
    pub node: NodeId,
    /// The incarnation of the node: it changes with each restart.
    pub incarnation: Incarnation,
    /// The changes, each with its room and user. An empty room name means that the change concerns the user's
    /// connection to the chat as a whole.
    pub changes: Vec<(Bytes, Bytes, PresenceChange)>,
}

/// A change of a user's presence in a room, as one node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PresenceChange {
    /// The user has left.
    Left,
    /// The user is present, with this status.
    Present(PresenceStatus),
    /// The user has started or stopped typing.
    Typing(bool),
    /// The user has read all messages up to this number. It is only stored for nicknames with a password.
    LastRead(u64),
    /// The user has left and said why.
    LeftWithReason(Bytes),
    /// The user has another nickname now.
    Renamed(Bytes),
    /// The user's profile, which applies to the whole connection and not to one room.
    Profile(Profile),
    /// The user starts reading the room after this message number, unless a position is already stored.
    ReadsFrom(u64),
}

impl Command {
    /// Validates the command without reading any tables.
    ///
    /// # Errors
    /// The first limit that the command exceeds.
    pub fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::ClaimNick(ClaimNick { name, .. }) | Self::Register { name, .. } => {
                check_user(name)
            }
            Self::OpenRoom { room, user } => {
                check_user(user)?;
                if is_group_room(room) { Ok(()) } else { Err(Invalid::Room) }
            }
            Self::PostMessage(message) => message.check(),
            Self::EditMessage(edit) => {
                check_user(&edit.user)?;
                check_room(&edit.room)?;
                if is_message_text(&edit.text) { Ok(()) } else { Err(Invalid::Text) }
            }
            Self::ChangeRoom { room, user, change } => {
                check_user(user)?;
                check_room(room)?;
                change.check()
            }
            Self::ReportPresence(report) => {
                if report.changes.len() > REPORT_MAX {
                    return Err(Invalid::TooMany);
                }
                report.changes.iter().try_for_each(|(room, user, _)| {
                    check_user(user)?;
                    if *room == LOBBY { Ok(()) } else { check_room(room) }
                })
            }
            Self::EnterRoom { room, user, key, .. } => {
                check_user(user)?;
                let is_valid = is_group_room(room) && is_text(key, TEXT_BYTES_MAX);
                if is_valid { Ok(()) } else { Err(Invalid::Room) }
            }
            Self::SendUnstored { room, user, message } => {
                check_user(user)?;
                check_room(room)?;
                message.check()
            }
            Self::ReportReads(reads) if reads.len() > REPORT_MAX => Err(Invalid::TooMany),
            Self::ReportReads(reads) => reads
                .iter()
                .try_for_each(|(room, user)| check_room(room).and_then(|()| check_reader(user))),
            Self::Purge { room, .. } => check_room(room),
        }
    }

    /// The room that the command uses, and who uses it.
    pub(crate) const fn room_and_user(&self) -> Option<(&Bytes, &Bytes)> {
        match self {
            Self::OpenRoom { room, user }
            | Self::PostMessage(PostMessage { room, user, .. })
            | Self::EditMessage(EditMessage { room, user, .. })
            | Self::ChangeRoom { room, user, .. }
            | Self::EnterRoom { room, user, .. }
            | Self::SendUnstored { room, user, .. } => Some((room, user)),
            Self::ClaimNick(_)
            | Self::Register { .. }
            | Self::ReportPresence(_)
            | Self::ReportReads(_)
            | Self::Purge { .. } => None,
        }
    }
}

impl UnstoredMessage {
    fn check(&self) -> Result<(), Invalid> {
        if !is_text(&self.text, TEXT_BYTES_MAX) {
            return Err(Invalid::Text);
        }
        let is_tag = |(name, value): &(Bytes, Bytes)| {
            is_text(name, FIELD_BYTES_MAX) && is_text(value, TEXT_BYTES_MAX)
        };
        let bytes: usize = self.tags.iter().map(|(name, value)| name.len() + value.len()).sum();
        let is_valid = bytes <= 2 * TEXT_BYTES_MAX && self.tags.iter().all(is_tag);
        if is_valid { Ok(()) } else { Err(Invalid::Fields) }
    }
}

impl Mode {
    fn check(&self) -> Result<(), Invalid> {
        let check_word = |word: &Bytes, bytes_max| {
            let is_word = !word.iter().any(|byte| matches!(byte, b' ' | b','));
            let is_valid = is_word && !word.starts_with(b":") && is_text(word, bytes_max);
            if is_valid { Ok(()) } else { Err(Invalid::Modes) }
        };
        match self {
            Self::Key(key) => check_word(key, KEY_BYTES_MAX),
            Self::Mask(_, mask, _) if mask.is_empty() => Err(Invalid::Modes),
            Self::Mask(_, mask, _) => check_word(mask, MASK_BYTES_MAX),
            Self::Operator(user, _) | Self::Voice(user, _) => check_user(user),
            Self::Flag(..) | Self::UserLimit(_) => Ok(()),
        }
    }
}

impl PostMessage {
    fn check(&self) -> Result<(), Invalid> {
        check_user(&self.user)?;
        check_room(&self.room)?;
        if !self.kind.is_from_user() || self.text.is_empty() || !is_message_text(&self.text) {
            return Err(Invalid::Text);
        }
        let is_field = |(name, value): &(Bytes, Bytes)| {
            !name.is_empty() && is_text(name, FIELD_BYTES_MAX) && is_text(value, FIELD_BYTES_MAX)
        };
        let has_few_fields = self.fields.len() <= FIELDS_MAX;
        if has_few_fields && self.fields.iter().all(is_field) {
            Ok(())
        } else {
            Err(Invalid::Fields)
        }
    }
}

impl RoomChange {
    fn check(&self) -> Result<(), Invalid> {
        let check_topic = |text: &Bytes| {
            if is_text(text, TOPIC_BYTES_MAX) { Ok(()) } else { Err(Invalid::Topic) }
        };
        match self {
            Self::Topic(topic) => check_topic(topic),
            Self::Role { target, .. } => check_user(target),
            Self::Kick { target: who, reason } => {
                check_user(who).and_then(|()| check_topic(reason))
            }
            Self::BanAddressOf(who) => check_user(who),
            Self::Private(_)
            | Self::Retention { .. }
            | Self::Clear
            | Self::GiveUp
            | Self::BanAddresses(_)
            | Self::LiftBan(_) => Ok(()),
            Self::Modes(modes) if !(1..=MODES_MAX).contains(&modes.len()) => Err(Invalid::Modes),
            Self::Modes(modes) => modes.iter().try_for_each(Mode::check),
            Self::Invite(target) => check_user(target),
        }
    }
}

/// Line breaks are refused: in IRC they end a message, so a text could contain forged messages of the server.
fn is_text(text: &[u8], bytes_max: usize) -> bool {
    !text.contains(&b'\n') && text.len() <= bytes_max && is_message_text(text)
}

/// The text of a message can have several lines, which the server for IRC sends one by one.
fn is_message_text(text: &[u8]) -> bool {
    let has_control = text.iter().any(|byte| matches!(byte, b'\r' | 0));
    text.len() <= TEXT_BYTES_MAX && !has_control && core::str::from_utf8(text).is_ok()
}

pub(crate) fn check_user(name: &Bytes) -> Result<(), Invalid> {
    if is_user(name) { Ok(()) } else { Err(Invalid::User) }
}

pub(crate) fn check_reader(user: &Bytes) -> Result<(), Invalid> {
    if user.is_empty() { Ok(()) } else { check_user(user) }
}

pub(crate) fn check_room(name: &Bytes) -> Result<(), Invalid> {
    if is_room(name) { Ok(()) } else { Err(Invalid::Room) }
}

/// The kind of an encoded command, if this version does not know it.
pub(crate) fn unknown_kind(data: &Bytes) -> Option<u8> {
    data.first().copied().filter(|kind| !(1..=12).contains(kind))
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::ClaimNick(nick) => nick.encode(writer),
            Self::Register { name, client, old_password_hash, password_hash, secret } => {
                writer.put_u8(2);
                writer.put_bytes(name);
                client.encode(writer);
                [old_password_hash, password_hash, secret]
                    .into_iter()
                    .for_each(|bytes| writer.put_bytes(bytes));
            }
            Self::OpenRoom { room, user } => {
                writer.put_u8(3);
                writer.put_bytes(room);
                writer.put_bytes(user);
            }
            Self::PostMessage(message) => {
                writer.put_u8(4);
                writer.put_bytes(&message.room);
                writer.put_bytes(&message.user);
                message.kind.encode(writer);
                writer.put_bytes(&message.text);
                writer.put_u64(message.reply_to);
                put_fields(&message.fields, writer);
            }
            Self::ChangeRoom { room, user, change } => {
                writer.put_u8(5);
                writer.put_bytes(room);
                writer.put_bytes(user);
                change.encode(writer);
            }
            Self::ReportPresence(report) => {
                writer.put_u8(6);
                report.encode(writer);
            }
            Self::EditMessage(edit) => {
                writer.put_u8(8);
                writer.put_bytes(&edit.room);
                writer.put_bytes(&edit.user);
                writer.put_u64(edit.number);
                writer.put_bytes(&edit.text);
            }
            Self::EnterRoom { room, user, key, takes_operator } => {
                writer.put_u8(9);
                [room, user, key].into_iter().for_each(|text| writer.put_bytes(text));
                writer.put_u8(u8::from(*takes_operator));
            }
            Self::SendUnstored { room, user, message } => {
                writer.put_u8(10);
                writer.put_bytes(room);
                writer.put_bytes(user);
                message.encode(writer);
            }
            Self::ReportReads(reads) => {
                writer.put_u8(11);
                put_fields(reads, writer);
            }
            Self::Purge { room, only_hidden } => {
                writer.put_u8(12);
                writer.put_bytes(room);
                writer.put_u8(u8::from(*only_hidden));
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            kind @ (1 | 7) => Self::ClaimNick(ClaimNick {
                name: reader.take_bytes()?,
                client: ClientId::decode(reader)?,
                password_hash: reader.take_bytes()?,
                allow_multiple: take_flag(reader)?,
                reserve_ms: reader.take_u64()?,
                address: if kind == 7 { Some(take_address(reader)?) } else { None },
            }),
            2 => Self::Register {
                name: reader.take_bytes()?,
                client: ClientId::decode(reader)?,
                old_password_hash: reader.take_bytes()?,
                password_hash: reader.take_bytes()?,
                secret: reader.take_bytes()?,
            },
            3 => Self::OpenRoom { room: reader.take_bytes()?, user: reader.take_bytes()? },
            4 => Self::PostMessage(PostMessage {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                kind: MessageKind::decode(reader)?,
                text: reader.take_bytes()?,
                reply_to: reader.take_u64()?,
                fields: take_fields(reader)?,
            }),
            5 => Self::ChangeRoom {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                change: RoomChange::decode(reader)?,
            },
            6 => Self::ReportPresence(PresenceReport {
                node: NodeId::decode(reader)?,
                incarnation: Incarnation::decode(reader)?,
                changes: (0..reader.take_u32()?)
                    .map(|_| {
                        Ok((
                            reader.take_bytes()?,
                            reader.take_bytes()?,
                            PresenceChange::decode(reader)?,
                        ))
                    })
                    .collect::<Result<_, DecodeError>>()?,
            }),
            8 => Self::EditMessage(EditMessage {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                number: reader.take_u64()?,
                text: reader.take_bytes()?,
            }),
            9 => Self::EnterRoom {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                key: reader.take_bytes()?,
                takes_operator: take_flag(reader)?,
            },
            10 => Self::SendUnstored {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                message: UnstoredMessage::decode(reader)?,
            },
            11 => Self::ReportReads(take_fields(reader)?),
            12 => Self::Purge { room: reader.take_bytes()?, only_hidden: take_flag(reader)? },
            _ => return Err(DecodeError("a command of kind 1 to 12")),
        })
    }
}

impl ClaimNick {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(if self.address.is_some() { 7 } else { 1 });
        writer.put_bytes(&self.name);
        self.client.encode(writer);
        writer.put_bytes(&self.password_hash);
        writer.put_u8(u8::from(self.allow_multiple));
        writer.put_u64(self.reserve_ms);
        if let Some(address) = self.address {
            put_address(address, writer);
        }
    }
}

impl PresenceReport {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        self.incarnation.encode(writer);
        writer.put_count(self.changes.len());
        for (room, user, change) in &self.changes {
            writer.put_bytes(room);
            writer.put_bytes(user);
            change.encode(writer);
        }
    }
}

impl Wire for RoomChange {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Topic(topic) => {
                writer.put_u8(1);
                writer.put_bytes(topic);
            }
            Self::Private(is_private) => {
                writer.put_u8(2);
                writer.put_u8(u8::from(*is_private));
            }
            Self::Retention { lines, ms } => {
                writer.put_u8(3);
                writer.put_u32(*lines);
                writer.put_u64(*ms);
            }
            Self::Role { target, role } => {
                writer.put_u8(4);
                writer.put_bytes(target);
                role.encode(writer);
            }
            Self::Kick { target: who, reason } => {
                writer.put_u8(5);
                writer.put_bytes(who);
                writer.put_bytes(reason);
            }
            Self::Clear => writer.put_u8(6),
            Self::GiveUp => writer.put_u8(7),
            Self::BanAddressOf(who) => {
                writer.put_u8(8);
                writer.put_bytes(who);
            }
            Self::BanAddresses(range) => {
                writer.put_u8(9);
                range.encode(writer);
            }
            Self::LiftBan(range) => {
                writer.put_u8(10);
                range.encode(writer);
            }
            Self::Modes(modes) => {
                writer.put_u8(11);
                writer.put_list(modes);
            }
            Self::Invite(target) => {
                writer.put_u8(12);
                writer.put_bytes(target);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Topic(reader.take_bytes()?),
            2 => Self::Private(take_flag(reader)?),
            3 => Self::Retention { lines: reader.take_u32()?, ms: reader.take_u64()? },
            4 => Self::Role { target: reader.take_bytes()?, role: Role::decode(reader)? },
            5 => Self::Kick { target: reader.take_bytes()?, reason: reader.take_bytes()? },
            6 => Self::Clear,
            7 => Self::GiveUp,
            8 => Self::BanAddressOf(reader.take_bytes()?),
            9 => Self::BanAddresses(AddressRange::decode(reader)?),
            10 => Self::LiftBan(AddressRange::decode(reader)?),
            11 => Self::Modes(reader.take_list()?),
            12 => Self::Invite(reader.take_bytes()?),
            _ => return Err(DecodeError("a change of kind 1 to 12")),
        })
    }
}

impl Wire for PresenceChange {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Left => writer.put_u8(1),
            Self::Present(status) => {
                writer.put_u8(2);
                status.encode(writer);
            }
            Self::Typing(is_typing) => {
                writer.put_u8(3);
                writer.put_u8(u8::from(*is_typing));
            }
            Self::LastRead(number) => {
                writer.put_u8(4);
                writer.put_u64(*number);
            }
            Self::LeftWithReason(reason) => {
                writer.put_u8(5);
                writer.put_bytes(reason);
            }
            Self::Renamed(name) => {
                writer.put_u8(6);
                writer.put_bytes(name);
            }
            Self::Profile(profile) => {
                writer.put_u8(7);
                profile.encode(writer);
            }
            Self::ReadsFrom(number) => {
                writer.put_u8(8);
                writer.put_u64(*number);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Left),
            2 => Ok(Self::Present(PresenceStatus::decode(reader)?)),
            3 => Ok(Self::Typing(take_flag(reader)?)),
            4 => Ok(Self::LastRead(reader.take_u64()?)),
            5 => Ok(Self::LeftWithReason(reader.take_bytes()?)),
            6 => Ok(Self::Renamed(reader.take_bytes()?)),
            7 => Ok(Self::Profile(Profile::decode(reader)?)),
            8 => Ok(Self::ReadsFrom(reader.take_u64()?)),
            _ => Err(DecodeError("a presence change of kind 1 to 8")),
        }
    }
}
