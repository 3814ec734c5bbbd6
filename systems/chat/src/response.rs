//! The responses to commands and queries.
//!
//! ```text
//! kind u8 | body
//!   1 claimed         has password u8
//!   2 done
//!   3 posted          epoch u64 | number u64 | time ms u64
//!   4 reported        is known u8
//!   5 room            details
//!   6 page            epoch u64 | first u64 | last u64 | messages, each: number u64 | message
//!   7 users           each: name | status u8 | since ms u64
//!   8 rooms           each: room | topic | users u32       then: more u8
//!   9 nickname owner  name | password hash | client u128 | since u64
//!  10 missing
//!  11 number          u64
//!  12 names           each: name
//!  13 invalid         reason u8      14 failed  reason u8      (failure.rs)
//! ```

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;
use kernel::{ClientId, ClusterTime, DecodeError, Reader, Wire, Writer};

use crate::{
    failure::{Failure, Invalid},
    message::ChatMessage,
    room::{PresenceStatus, RoomDetails, take_flag},
};

/// The response to a command or a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The nickname belongs to the client.
    Claimed {
        /// True if the nickname has a password.
        has_password: bool,
    },
    /// The command was executed.
    Done,
    /// The message is in the room.
    Posted {
        /// The epoch of the room.
        epoch: u64,
        /// The number of the message.
        number: u64,
        /// The time of the message, in milliseconds since 1970.
        time_ms: u64,
    },
    /// The presence report was applied.
    Reported {
        /// False if this is the first report of the node's incarnation: the node must then report all of its users.
        is_known: bool,
    },
    /// The data of a room.
    Room(Box<RoomDetails>),
    /// Messages of a room.
    Page(Page),
    /// The users in a room, by name.
    Users(Vec<Presence>),
    /// Rooms by name.
    Rooms {
        /// Each room with its topic and the number of users in it.
        rooms: Vec<(Bytes, Bytes, u32)>,
        /// True if there are more rooms.
        more: bool,
    },
    /// The owner of a nickname.
    NickOwner {
        /// The nickname, spelled as it is displayed.
        name: Bytes,
        /// The hash of the password; empty if there is none.
        password_hash: Bytes,
        /// The client that owns the nickname.
        client: ClientId,
        /// The cluster time at which the client took the nickname.
        since: ClusterTime,
    },
    /// The room or the nickname does not exist.
    Missing,
    /// A message number, or a count of users.
    Number(u64),
    /// Nicknames.
    Names(Vec<Bytes>),
    /// The command or the query is invalid.
    Invalid(Invalid),
    /// The command or the query was refused, and changed nothing.
    Failed(Failure),
}

/// A page of messages, sorted by number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The epoch of the room.
    pub epoch: u64,
    /// The number of the first message that is left in the room.
    pub first: u64,
    /// The number of the last message in the room.
    pub last: u64,
    /// The messages, each with its number.
    pub messages: Vec<(u64, ChatMessage)>,
}

impl Page {
    /// The number after the last message of the page. If the user may read none of the rest, it is the number after the
    /// room's last message.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.messages.last().map_or(self.last, |(number, _)| *number) + 1
    }
}

/// A user who is present in a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Presence {
    /// The nickname, spelled as it is displayed.
    pub user: Bytes,
    /// The user's status.
    pub status: PresenceStatus,
    /// The time since which the status holds, in milliseconds since 1970.
    pub since_ms: u64,
}

impl Wire for Response {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Claimed { has_password } => {
                writer.put_u8(1);
                writer.put_u8(u8::from(*has_password));
            }
            Self::Done => writer.put_u8(2),
            Self::Posted { epoch, number, time_ms } => {
                writer.put_u8(3);
                [epoch, number, time_ms].into_iter().for_each(|number| writer.put_u64(*number));
            }
            Self::Reported { is_known } => {
                writer.put_u8(4);
                writer.put_u8(u8::from(*is_known));
            }
            Self::Invalid(invalid) => {
                writer.put_u8(13);
                writer.put_u8(invalid.number());
            }
            Self::Failed(failure) => {
                writer.put_u8(14);
                writer.put_u8(failure.number());
            }
            other => other.encode_read(writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Claimed { has_password: take_flag(reader)? },
            2 => Self::Done,
            3 => Self::Posted {
                epoch: reader.take_u64()?,
                number: reader.take_u64()?,
                time_ms: reader.take_u64()?,
            },
            4 => Self::Reported { is_known: take_flag(reader)? },
            5 => Self::Room(Box::new(RoomDetails::decode(reader)?)),
            6 => Self::Page(Page::decode(reader)?),
            7 => Self::Users(reader.take_list()?),
            8 => Self::Rooms {
                rooms: (0..reader.take_u32()?)
                    .map(|_| Ok((reader.take_bytes()?, reader.take_bytes()?, reader.take_u32()?)))
                    .collect::<Result<_, DecodeError>>()?,
                more: take_flag(reader)?,
            },
            9 => Self::NickOwner {
                name: reader.take_bytes()?,
                password_hash: reader.take_bytes()?,
                client: ClientId::decode(reader)?,
                since: ClusterTime::decode(reader)?,
            },
            10 => Self::Missing,
            11 => Self::Number(reader.take_u64()?),
            12 => {
                Self::Names((0..reader.take_u32()?).map(|_| reader.take_bytes()).collect::<Result<
                    _,
                    DecodeError,
                >>(
                )?)
            }
            13 => Self::Invalid(Invalid::from_number(reader.take_u8()?)?),
            14 => Self::Failed(Failure::from_number(reader.take_u8()?)?),
            _ => return Err(DecodeError("a response of kind 1 to 14")),
        })
    }
}

impl Response {
    /// Encodes the responses that queries return.
    fn encode_read(&self, writer: &mut Writer) {
        match self {
            Self::Room(details) => {
                writer.put_u8(5);
                details.encode(writer);
            }
            Self::Page(page) => {
                writer.put_u8(6);
                page.encode(writer);
            }
            Self::Users(people) => {
                writer.put_u8(7);
                writer.put_list(people);
            }
            Self::Rooms { rooms, more } => {
                writer.put_u8(8);
                writer.put_count(rooms.len());
                for (room, topic, people) in rooms {
                    writer.put_bytes(room);
                    writer.put_bytes(topic);
                    writer.put_u32(*people);
                }
                writer.put_u8(u8::from(*more));
            }
            Self::NickOwner { name, password_hash, client, since } => {
                writer.put_u8(9);
                writer.put_bytes(name);
                writer.put_bytes(password_hash);
                client.encode(writer);
                since.encode(writer);
            }
            Self::Missing => writer.put_u8(10),
            Self::Number(number) => {
                writer.put_u8(11);
                writer.put_u64(*number);
            }
            Self::Names(names) => {
                writer.put_u8(12);
                writer.put_count(names.len());
                names.iter().for_each(|name| writer.put_bytes(name));
            }
            other => panic!("a response to a query: {other:?}"),
        }
    }
}

impl Wire for Page {
    fn encode(&self, writer: &mut Writer) {
        [self.epoch, self.first, self.last].into_iter().for_each(|number| writer.put_u64(number));
        writer.put_count(self.messages.len());
        for (number, line) in &self.messages {
            writer.put_u64(*number);
            line.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            epoch: reader.take_u64()?,
            first: reader.take_u64()?,
            last: reader.take_u64()?,
            messages: (0..reader.take_u32()?)
                .map(|_| Ok((reader.take_u64()?, ChatMessage::decode(reader)?)))
                .collect::<Result<_, DecodeError>>()?,
        })
    }
}

impl Wire for Presence {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.user);
        self.status.encode(writer);
        writer.put_u64(self.since_ms);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            user: reader.take_bytes()?,
            status: PresenceStatus::decode(reader)?,
            since_ms: reader.take_u64()?,
        })
    }
}
