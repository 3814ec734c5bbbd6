//! The data of a room, and the roles of its users.

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

/// The epoch of a room created by the log entry with this index. The index makes the epoch greater than the epochs of
/// earlier rooms. The last six digits of the time distinguish it from the epochs of an earlier cluster whose log had
/// the same indexes.
pub(crate) fn new_epoch(index: u64, wall_ms: u64) -> u64 {
    const MILLION: u64 = 1_000_000;
    // No room has the epoch 0.
    index.wrapping_mul(MILLION).wrapping_add(wall_ms % MILLION).max(1)
}

/// The data of a room, as one user sees it.
///
/// ```text
/// room | epoch u64 | first u64 | last u64 | owner | topic | topic by | topic ms u64 | is private u8 | keep lines u32
/// keep ms u64 | role u8 | last read u64
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomDetails {
    /// The name of the room.
    pub room: Bytes,
    /// A number that distinguishes the room from earlier rooms of the same name.
    pub epoch: u64,
    /// The number of the first message that is left; one more than `last` if there is none.
    pub first: u64,
    /// The number of the last message; 0 if there was none yet.
    pub last: u64,
    /// The owner's nickname in lower case; empty if the room has no owner.
    pub owner: Bytes,
    /// The topic.
    pub topic: Bytes,
    /// The user who set the topic.
    pub topic_by: Bytes,
    /// The time at which the topic was set, in milliseconds since 1970.
    pub topic_ms: u64,
    /// True if only members may enter.
    pub is_private: bool,
    /// How many messages the room keeps.
    pub keep_lines: u32,
    /// How long the room keeps messages, in milliseconds.
    pub keep_ms: u64,
    /// The role of the user who asks.
    pub role: Role,
    /// The last message that the user has read. It is only stored for nicknames with a password; otherwise it is 0.
    pub last_read: u64,
}

/// The role of a user in a room. Each role includes the permissions of the roles before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Cannot enter.
    Banned,
    /// Can enter unless the room is private.
    Guest,
    /// Can enter.
    Member,
    /// Can kick users and change the settings.
    Operator,
    /// Can appoint operators.
    Owner,
}

/// The presence of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PresenceStatus {
    /// Connected but away, or the connection was lost a moment ago.
    Away,
    /// Connected and not away.
    Online,
}

impl Wire for RoomDetails {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.room);
        writer.put_u64(self.epoch);
        writer.put_u64(self.first);
        writer.put_u64(self.last);
        writer.put_bytes(&self.owner);
        writer.put_bytes(&self.topic);
        writer.put_bytes(&self.topic_by);
        writer.put_u64(self.topic_ms);
        writer.put_u8(u8::from(self.is_private));
        writer.put_u32(self.keep_lines);
        writer.put_u64(self.keep_ms);
        self.role.encode(writer);
        writer.put_u64(self.last_read);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            room: reader.take_bytes()?,
            epoch: reader.take_u64()?,
            first: reader.take_u64()?,
            last: reader.take_u64()?,
            owner: reader.take_bytes()?,
            topic: reader.take_bytes()?,
            topic_by: reader.take_bytes()?,
            topic_ms: reader.take_u64()?,
            is_private: take_flag(reader)?,
            keep_lines: reader.take_u32()?,
            keep_ms: reader.take_u64()?,
            role: Role::decode(reader)?,
            last_read: reader.take_u64()?,
        })
    }
}

impl Wire for Role {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Banned => 0,
            Self::Guest => 1,
            Self::Member => 2,
            Self::Operator => 3,
            Self::Owner => 4,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            0 => Ok(Self::Banned),
            1 => Ok(Self::Guest),
            2 => Ok(Self::Member),
            3 => Ok(Self::Operator),
            4 => Ok(Self::Owner),
            _ => Err(DecodeError("a role from 0 to 4")),
        }
    }
}

impl Wire for PresenceStatus {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Away => 1,
            Self::Online => 2,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Away),
            2 => Ok(Self::Online),
            _ => Err(DecodeError("a status of 1 or 2")),
        }
    }
}

pub(crate) fn take_flag(reader: &mut Reader) -> Result<bool, DecodeError> {
    match reader.take_u8()? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(DecodeError("a flag of 0 or 1")),
    }
}
