//! IRC channel modes: a room's key, user limit and flags, and the privileges of its users. Also [`UserAction`], the
//! user activity other than messages that clients display.
//!
//! ```text
//! mode:    1 flag, letter u8, is set u8 · 2 key · 3 limit u32 · 4 operator, user, is set u8
//!          5 voice, user, is set u8 · 6 mask, letter u8, mask, is set u8
//! action:  1 left, reason, has quit u8 · 2 renamed, nickname · 3 modes, each: mode · 4 invited, user, room
//!          5 sent without being stored, command u8, text, tags, each: name | value
//! ```
//! Texts are preceded by their length and lists by their count, both as u32. All of this came with format 7.

use alloc::vec::Vec;
use core::net::IpAddr;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    address_range::AddressRange,
    message::{put_fields, take_fields},
    room::take_flag,
};

/// The most modes in one change.
pub const MODES_MAX: usize = 16;

/// The longest key, in bytes.
pub const KEY_BYTES_MAX: usize = 32;

/// The longest mask, in bytes.
pub const MASK_BYTES_MAX: usize = 128;

/// The most masks in each list of a room.
pub const MASKS_MAX: usize = 100;

/// A user's visible host is this prefix followed by the nickname. It hides the real address, and a mask that a client
/// derives from it matches only this user.
pub const HOST_PREFIX: &[u8] = b"user-";

/// A placeholder host in a ban mask. It stands for the address of the user whom the mask names.
pub const USERS_ADDRESS: &[u8] = b"address";

/// The modes of a room. A room without a row has the default ones.
///
/// ```text
/// key | key changes u64 | limit u32 | flags u8 | has masks u8 | was empty u8 | created ms u64
/// inherited last u64, unless it is 0
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoomModes {
    /// The key that users need to enter; empty if there is none.
    pub key: Bytes,
    /// How many times the key was changed. Users who entered with an earlier key need the new key.
    pub key_changes: u64,
    /// Nobody can enter while this many users are there; 0 means no limit.
    pub user_limit: u32,
    /// The flags that are set, one bit each: [`Flag::bit`].
    pub flags: u8,
    /// True if the room has ever had masks, so that they must be compared.
    pub has_masks: bool,
    /// True if the room was empty when it was last reviewed. Only formats up to 16 use it.
    pub was_empty: bool,
    /// When the room was created, in milliseconds since 1970; 0 if that is unknown.
    pub created_ms: u64,
    /// The last message that everybody could read when a user became the operator of the vacant room; 0 if none.
    /// Only format 16 sets it.
    pub inherited_last: u64,
}

/// A flag of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flag {
    /// Only invited users can enter.
    InviteOnly,
    /// Only operators and users with voice can post messages.
    Moderated,
    /// Users who are not in the room can post messages too. IRC has the letter `n` for the opposite.
    OpenToOutside,
    /// Only its users see the room in lists.
    Secret,
    /// Only operators can set the topic.
    TopicLocked,
    /// Everybody can set the topic, although the room has an owner.
    TopicOpen,
}

/// A list of masks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MaskList {
    /// These users cannot enter.
    Bans,
    /// These users can enter although another mask bans them.
    Exceptions,
    /// These users need no invitation.
    Invited,
}

/// A change of one mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Sets or removes a flag.
    Flag(Flag, bool),
    /// Sets the key; an empty one removes it.
    Key(Bytes),
    /// Sets how many users can be in the room; 0 removes the limit.
    UserLimit(u32),
    /// Grants or revokes a user's operator status.
    Operator(Bytes, bool),
    /// Grants or revokes voice, the right to speak in a moderated room.
    Voice(Bytes, bool),
    /// Adds a mask to a list or removes it.
    Mask(MaskList, Bytes, bool),
}

/// What a user has done, for clients that display it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserAction {
    /// The user has left the room.
    Left {
        /// The reason that the user gave; it can be empty.
        reason: Bytes,
        /// True if the user has disconnected, and thereby left all rooms.
        has_quit: bool,
    },
    /// The user has another nickname now.
    Renamed(Bytes),
    /// The user has changed modes of the room. If the nickname is empty, the modes have lapsed.
    ChangedModes(Vec<Mode>),
    /// The user has invited another user to a room.
    Invited {
        /// The invited user.
        target: Bytes,
        /// The room.
        room: Bytes,
    },
    /// The user has sent something that is not stored.
    Sent(UnstoredMessage),
}

/// A message that reaches only those who are connected: a request between programs, or a reaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnstoredMessage {
    /// How it was sent.
    pub command: UnstoredCommand,
    /// The text; empty if it has only tags.
    pub text: Bytes,
    /// The tags, as names and values.
    pub tags: Vec<(Bytes, Bytes)>,
}

/// The IRC command of an [`UnstoredMessage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnstoredCommand {
    /// `PRIVMSG`
    Message,
    /// `NOTICE`
    Notice,
    /// `TAGMSG`
    Tags,
}

impl Flag {
    /// All flags.
    pub const ALL: [Self; 6] = [
        Self::InviteOnly,
        Self::Moderated,
        Self::OpenToOutside,
        Self::Secret,
        Self::TopicLocked,
        Self::TopicOpen,
    ];

    /// The bit of the flag in [`RoomModes::flags`].
    #[must_use]
    pub const fn bit(self) -> u8 {
        match self {
            Self::InviteOnly => 1,
            Self::Moderated => 2,
            Self::OpenToOutside => 4,
            Self::Secret => 8,
            Self::TopicLocked => 16,
            Self::TopicOpen => 32,
        }
    }
}

impl RoomModes {
    /// True if the flag is set.
    #[must_use]
    pub const fn has(&self, flag: Flag) -> bool {
        self.flags & flag.bit() != 0
    }

    /// Sets or removes a flag.
    pub const fn set(&mut self, flag: Flag, is_set: bool) {
        if is_set {
            self.flags |= flag.bit();
        } else {
            self.flags &= !flag.bit();
        }
    }

    /// True if only operators can set the topic.
    #[must_use]
    pub const fn is_topic_locked(&self, has_owner: bool) -> bool {
        self.has(Flag::TopicLocked) || has_owner && !self.has(Flag::TopicOpen)
    }
}

impl MaskList {
    /// The number of the list in encodings.
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::Bans => 1,
            Self::Exceptions => 2,
            Self::Invited => 3,
        }
    }
}

/// True if a mask with the wildcards `*` and `?` matches a text. Case is ignored.
#[must_use]
pub fn matches_mask(mask: &[u8], text: &[u8]) -> bool {
    let mut mask_index = 0;
    let mut text_index = 0;
    // Where to continue if the rest does not match: after the last `*`, one byte later in the text.
    let mut retry: Option<(usize, usize)> = None;
    while text_index < text.len() {
        match mask.get(mask_index) {
            Some(b'*') => {
                mask_index += 1;
                retry = Some((mask_index, text_index));
                continue;
            }
            Some(byte) if *byte == b'?' || byte.eq_ignore_ascii_case(&text[text_index]) => {
                mask_index += 1;
                text_index += 1;
                continue;
            }
            _ => {}
        }
        let Some((after_star, start)) = retry else {
            return false;
        };
        mask_index = after_star;
        text_index = start + 1;
        retry = Some((after_star, start + 1));
    }
    mask[mask_index..].iter().all(|byte| *byte == b'*')
}

/// The user whom a mask names: `anna!*@*`, `*!*@user-anna`, or `*!*anna@*`, because the user name that others see is
/// the nickname. Nothing if these parts of the mask have wildcards.
#[must_use]
pub fn user_of_mask(mask: &[u8]) -> Option<Bytes> {
    let has_wildcard =
        |part: &[u8]| part.is_empty() || part.iter().any(|byte| b"*?".contains(byte));
    let (source, host) = split_host(mask);
    let (nick, user) = match source.iter().position(|byte| *byte == b'!') {
        Some(end) => (&source[..end], &source[end + 1..]),
        None => (source, &b"*"[..]),
    };
    let user = user.strip_prefix(b"*").unwrap_or(user);
    let user = user.strip_prefix(b"~").unwrap_or(user);
    let user_of_host = host.strip_prefix(HOST_PREFIX).filter(|user| !has_wildcard(user));
    let named = match (has_wildcard(nick), nick == b"*") {
        (false, _) => Some(nick),
        (true, true) => user_of_host.or_else(|| (!has_wildcard(user)).then_some(user)),
        (true, false) => None,
    };
    named.map(Bytes::copy_from_slice)
}

/// The addresses that a mask without any other condition covers, such as `*!*@203.0.113.0/24`.
#[must_use]
pub fn addresses_of_mask(mask: &[u8]) -> Option<AddressRange> {
    let (source, host) = split_host(mask);
    if source == b"*!*" { range_of_host(host) } else { None }
}

/// True if a ban also covers the address of the user whom it names, as `anna!*@address` does. Addresses are not shown,
/// so an operator cannot write the address itself.
#[must_use]
pub fn has_users_address(mask: &[u8]) -> bool {
    split_host(mask).1.eq_ignore_ascii_case(USERS_ADDRESS)
}

/// True if a mask matches a user. The mask's host is either an address range, or is compared with the user's visible
/// host.
pub(crate) fn matches_user(mask: &[u8], name: &[u8], address: Option<IpAddr>) -> bool {
    let (source, host) = split_host(mask);
    let is_source = matches_mask(source, &[name, b"!", name].concat());
    is_source
        && match range_of_host(host) {
            Some(range) => address.is_some_and(|address| range.contains(address)),
            None => matches_mask(host, &[HOST_PREFIX, name].concat()),
        }
}

/// True if a mask names nobody in particular, such as `*!*@*`, `?*!*@*` or `*!*@0.0.0.0/0`.
pub(crate) fn matches_everybody(mask: &[u8]) -> bool {
    // Only wildcards match both of these names, and only the widest range contains both addresses.
    let extremes = [(&[1_u8][..], [0; 4]), (&[2; 32], [255; 4])];
    matches_user(mask, &[], None)
        || extremes
            .iter()
            .all(|(name, address)| matches_user(mask, name, Some(IpAddr::from(*address))))
}

/// True if a mask can match only one nickname. `*!*anna@*` names a user too, but also matches `joanna`.
pub(crate) fn matches_one_name(mask: &[u8]) -> bool {
    let is_literal = |part: &[u8]| !part.iter().any(|byte| b"*?".contains(byte));
    let (source, host) = split_host(mask);
    // The nickname is also the user name, and the end of the host.
    source.split(|byte| *byte == b'!').any(is_literal)
        || host.starts_with(HOST_PREFIX) && is_literal(host)
}

/// True if a mask matches so many users that a list of such masks can cover nearly everybody: it fixes fewer than three
/// characters of the nickname, and no narrow range of addresses.
pub(crate) fn is_sweeping_mask(mask: &[u8]) -> bool {
    let fixed_bytes = split_host(mask).0.iter().filter(|byte| !b"*?!".contains(byte)).count();
    fixed_bytes < 3
        && !matches_one_name(mask)
        && range_of_mask(mask).is_none_or(|range| range.is_sweeping())
}

/// The addresses to which a mask is limited, if its host is a range.
pub(crate) fn range_of_mask(mask: &[u8]) -> Option<AddressRange> {
    range_of_host(split_host(mask).1)
}

/// Splits a mask at its `@`. A mask without an `@` covers all hosts.
fn split_host(mask: &[u8]) -> (&[u8], &[u8]) {
    match mask.iter().position(|byte| *byte == b'@') {
        Some(end) => (&mask[..end], &mask[end + 1..]),
        None => (mask, b"*"),
    }
}

fn range_of_host(host: &[u8]) -> Option<AddressRange> {
    core::str::from_utf8(host).ok()?.parse().ok()
}

impl Wire for RoomModes {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.key);
        writer.put_u64(self.key_changes);
        writer.put_u32(self.user_limit);
        writer.put_u8(self.flags);
        writer.put_u8(u8::from(self.has_masks));
        writer.put_u8(u8::from(self.was_empty));
        writer.put_u64(self.created_ms);
        if self.inherited_last > 0 {
            writer.put_u64(self.inherited_last);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            key: reader.take_bytes()?,
            key_changes: reader.take_u64()?,
            user_limit: reader.take_u32()?,
            flags: reader.take_u8()?,
            has_masks: take_flag(reader)?,
            was_empty: take_flag(reader)?,
            created_ms: reader.take_u64()?,
            inherited_last: if reader.remaining() == 0 { 0 } else { reader.take_u64()? },
        })
    }
}

impl Wire for Mode {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Flag(flag, is_set) => {
                writer.put_u8(1);
                writer.put_u8(flag.bit());
                writer.put_u8(u8::from(*is_set));
            }
            Self::Key(key) => {
                writer.put_u8(2);
                writer.put_bytes(key);
            }
            Self::UserLimit(limit) => {
                writer.put_u8(3);
                writer.put_u32(*limit);
            }
            Self::Operator(user, is_set) => {
                writer.put_u8(4);
                writer.put_bytes(user);
                writer.put_u8(u8::from(*is_set));
            }
            Self::Voice(user, is_set) => {
                writer.put_u8(5);
                writer.put_bytes(user);
                writer.put_u8(u8::from(*is_set));
            }
            Self::Mask(list, mask, is_set) => {
                writer.put_u8(6);
                writer.put_u8(list.number());
                writer.put_bytes(mask);
                writer.put_u8(u8::from(*is_set));
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => {
                let bit = reader.take_u8()?;
                let flag = Flag::ALL.into_iter().find(|flag| flag.bit() == bit);
                Self::Flag(flag.ok_or(DecodeError("a known flag of a room"))?, take_flag(reader)?)
            }
            2 => Self::Key(reader.take_bytes()?),
            3 => Self::UserLimit(reader.take_u32()?),
            4 => Self::Operator(reader.take_bytes()?, take_flag(reader)?),
            5 => Self::Voice(reader.take_bytes()?, take_flag(reader)?),
            6 => {
                let list = match reader.take_u8()? {
                    1 => MaskList::Bans,
                    2 => MaskList::Exceptions,
                    3 => MaskList::Invited,
                    _ => return Err(DecodeError("a list of masks from 1 to 3")),
                };
                Self::Mask(list, reader.take_bytes()?, take_flag(reader)?)
            }
            _ => return Err(DecodeError("a mode of kind 1 to 6")),
        })
    }
}

impl Wire for UserAction {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Left { reason, has_quit } => {
                writer.put_u8(1);
                writer.put_bytes(reason);
                writer.put_u8(u8::from(*has_quit));
            }
            Self::Renamed(name) => {
                writer.put_u8(2);
                writer.put_bytes(name);
            }
            Self::ChangedModes(modes) => {
                writer.put_u8(3);
                writer.put_list(modes);
            }
            Self::Invited { target, room } => {
                writer.put_u8(4);
                writer.put_bytes(target);
                writer.put_bytes(room);
            }
            Self::Sent(message) => {
                writer.put_u8(5);
                message.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Left { reason: reader.take_bytes()?, has_quit: take_flag(reader)? },
            2 => Self::Renamed(reader.take_bytes()?),
            3 => Self::ChangedModes(reader.take_list()?),
            4 => Self::Invited { target: reader.take_bytes()?, room: reader.take_bytes()? },
            5 => Self::Sent(UnstoredMessage::decode(reader)?),
            _ => return Err(DecodeError("an action of kind 1 to 5")),
        })
    }
}

impl Wire for UnstoredMessage {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self.command {
            UnstoredCommand::Message => 1,
            UnstoredCommand::Notice => 2,
            UnstoredCommand::Tags => 3,
        });
        writer.put_bytes(&self.text);
        put_fields(&self.tags, writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let command = match reader.take_u8()? {
            1 => UnstoredCommand::Message,
            2 => UnstoredCommand::Notice,
            3 => UnstoredCommand::Tags,
            _ => return Err(DecodeError("a command from 1 to 3")),
        };
        Ok(Self { command, text: reader.take_bytes()?, tags: take_fields(reader)? })
    }
}

#[cfg(test)]
mod tests {
    use super::{addresses_of_mask, matches_mask, matches_user, user_of_mask};

    #[test]
    fn masks_match_with_wildcards_and_without_regard_to_case() {
        for (mask, text) in [
            ("bar!*@*", "Bar!Bar@user-Bar"),
            ("*", ""),
            ("b?r*", "bar"),
            ("*ar!*", "bar!x"),
            ("*a*b*c", "xaxbxbxc"),
        ] {
            assert!(matches_mask(mask.as_bytes(), text.as_bytes()), "{mask} {text}");
        }
        for (mask, text) in [("bar", "barn"), ("?", ""), ("*b", "ba"), ("", "a"), ("*a*b", "ba")] {
            assert!(!matches_mask(mask.as_bytes(), text.as_bytes()), "{mask} {text}");
        }
        // A mask with many wildcards takes no longer than the product of both lengths.
        assert!(!matches_mask(&b"*a".repeat(60), &b"a".repeat(59)));
    }

    #[test]
    fn the_user_is_extracted_from_each_form_of_mask_that_clients_send() {
        for mask in ["vic", "vic!*@*", "*!*vic@*", "*!~vic@host", "*!*@user-vic", "*!x@user-vic"] {
            assert_eq!(user_of_mask(mask.as_bytes()).as_deref(), Some(&b"vic"[..]), "{mask}");
        }
        for mask in ["*", "*!*@*", "v*!vic@*", "*!*@user-v*", "*!*@203.0.113.7"] {
            assert_eq!(user_of_mask(mask.as_bytes()), None, "{mask}");
        }
    }

    #[test]
    fn the_host_of_a_mask_can_be_a_range_of_addresses() {
        let address = Some("203.0.113.7".parse().unwrap());
        for mask in ["*!*@203.0.113.*", "v*!*@203.0.113.0/24", "*!*@USER-vic", "*"] {
            assert!(matches_user(mask.as_bytes(), b"vic", address), "{mask}");
        }
        for mask in ["*!*@203.0.114.*", "b*!*@203.0.113.0/24", "*!*@user-bo", "*!*@address"] {
            assert!(!matches_user(mask.as_bytes(), b"vic", address), "{mask}");
        }
        assert!(!matches_user(b"*!*@0.0.0.0/0", b"vic", None));
        assert_eq!(addresses_of_mask(b"*!*@203.0.113.*"), "203.0.113.0/24".parse().ok());
        assert_eq!(addresses_of_mask(b"v*!*@203.0.113.*"), None);
    }
}
