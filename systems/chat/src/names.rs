//! Names of users and rooms: which are valid, and which are the same.
//!
//! Names are compared with IRC's casemapping `ascii`: only the case of ASCII letters is ignored. The valid characters
//! are listed here and not taken from the standard library, whose Unicode tables change between versions: all replicas
//! must agree.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use bytes::Bytes;

use crate::{ROOM_BYTES_MAX, USER_BYTES_MAX};

/// The first character of a direct room's name.
const DIRECT_PREFIX: u8 = b'@';

/// The room of all connected users.
pub const LOBBY: Bytes = Bytes::new();

/// The administrator's nickname.
pub const ROOT: Bytes = Bytes::from_static(b"root");

/// The punctuation that a name can contain.
const PUNCTUATION: &str = "-_.+[]{}|^`\\";

/// Characters beyond ASCII that are invisible, or that change how others are displayed.
const INVISIBLE: [RangeInclusive<char>; 14] = [
    '\u{80}'..='\u{a0}',
    '\u{ad}'..='\u{ad}',
    '\u{34f}'..='\u{34f}',
    '\u{61c}'..='\u{61c}',
    '\u{115f}'..='\u{1160}',
    '\u{1680}'..='\u{1680}',
    '\u{17b4}'..='\u{17b5}',
    '\u{180b}'..='\u{180f}',
    '\u{2000}'..='\u{206f}',
    '\u{3000}'..='\u{3000}',
    '\u{3164}'..='\u{3164}',
    '\u{fe00}'..='\u{feff}',
    '\u{ffa0}'..='\u{ffff}',
    '\u{e0000}'..='\u{10ffff}',
];

/// Converts a name to lower case, by IRC's casemapping `ascii`. Equal results mean the same user or room.
#[must_use]
pub fn casefold(name: &[u8]) -> Bytes {
    name.to_ascii_lowercase().into()
}

/// True if this is a valid nickname.
#[must_use]
pub fn is_user(name: &[u8]) -> bool {
    let has_valid_start =
        name.first().is_some_and(|first| !first.is_ascii_digit() && !b"-+.".contains(first));
    has_valid_start && name.len() <= USER_BYTES_MAX && is_visible(name)
}

/// True if this is a valid name of a room that is not a direct one. Such names are in lower case.
#[must_use]
pub fn is_group_room(name: &[u8]) -> bool {
    let is_folded = !name.iter().any(u8::is_ascii_uppercase);
    !name.is_empty() && name.len() <= ROOM_BYTES_MAX && is_folded && is_visible(name)
}

/// True if this is a valid name of a room, direct or not.
#[must_use]
pub fn is_room(name: &[u8]) -> bool {
    match direct_room_users(name) {
        Some((one, other)) => is_user(one) && is_user(other) && direct_room(one, other) == name,
        None => is_group_room(name),
    }
}

/// The room of a direct conversation between two users.
#[must_use]
pub fn direct_room(one: &[u8], other: &[u8]) -> Bytes {
    let one = casefold(one);
    let other = casefold(other);
    let (first, second) = if one <= other { (one, other) } else { (other, one) };
    let mut name = Vec::with_capacity(2 + first.len() + second.len());
    for user in [first, second] {
        name.push(DIRECT_PREFIX);
        name.extend_from_slice(&user);
    }
    name.into()
}

/// The two users of a direct room; `None` if the room is not a direct room.
#[must_use]
pub fn direct_room_users(room: &[u8]) -> Option<(&[u8], &[u8])> {
    let names = room.strip_prefix(&[DIRECT_PREFIX])?;
    let position = names.iter().position(|byte| *byte == DIRECT_PREFIX)?;
    Some((&names[..position], &names[position + 1..]))
}

/// The other user of a direct room; the same user if it is a conversation with oneself.
#[must_use]
pub fn other_user<'a>(room: &'a [u8], user: &[u8]) -> Option<&'a [u8]> {
    let (one, other) = direct_room_users(room)?;
    let user = casefold(user);
    if user == one {
        return Some(other);
    }
    (user == other).then_some(one)
}

fn is_visible(name: &[u8]) -> bool {
    let is_allowed = |letter: char| {
        letter.is_ascii_alphanumeric()
            || PUNCTUATION.contains(letter)
            || !letter.is_ascii() && !INVISIBLE.iter().any(|range| range.contains(&letter))
    };
    core::str::from_utf8(name).is_ok_and(|name| name.chars().all(is_allowed))
}

#[cfg(test)]
mod tests {
    use super::{direct_room, is_group_room, is_room, is_user, other_user};

    #[test]
    fn names_have_no_invisible_characters() {
        for good in ["anna", "Zoë", "x_1", "[bot]", "李"] {
            assert!(is_user(good.as_bytes()), "{good}");
        }
        let long = "x".repeat(33);
        for bad in
            ["", "a b", "1st", "a@b", "a\r\nQUIT", "#x", "a\u{202e}b", "a\u{200b}", "a,b", &long]
        {
            assert!(!is_user(bad.as_bytes()), "{bad:?}");
        }
        assert!(!is_user(b"\xff"));
    }

    #[test]
    fn room_names_are_lower_case() {
        assert!(is_group_room(b"general") && is_group_room("caf\u{e9}-1".as_bytes()));
        for bad in ["General", "", "../../escape", "a b", "a:b", "@a@b"] {
            assert!(!is_group_room(bad.as_bytes()), "{bad}");
        }
    }

    #[test]
    fn two_users_share_one_direct_room() {
        let room = direct_room(b"Bob", b"anna");
        assert_eq!(room, direct_room(b"ANNA", b"bob"));
        assert!(is_room(&room) && !is_room(b"@bob@anna") && !is_room(b"@Anna@bob"));
        assert_eq!(other_user(&room, b"Anna"), Some(&b"bob"[..]));
        assert_eq!(other_user(&room, b"carl"), None);
        assert_eq!(other_user(&direct_room(b"a", b"a"), b"a"), Some(&b"a"[..]));
    }
}
