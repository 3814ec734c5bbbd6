//! Queries: reads that skip the log. They see the tables at one moment, and can run on any thread.
//!
//! ```text
//! kind u8 | body
//!   1 room             room | user
//!   2 history          room | user | range u8 (1 after, 2 before) | number u64 | limit u32
//!   3 message at time  room | user | time ms u64
//!   4 users            room | user
//!   5 rooms            user | after | limit u32
//!   6 nickname owner   name
//!   7 direct partners  user
//!   8 operators        room | user
//!   9 user presence    name
//!   10 user count
//!   11 bans            room | user
//! ```
//! A query carries the nickname of the requesting user, which may be empty, and returns only what that user may see.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;
use kernel::{DecodeError, FatalError, ReadView, Reader, Wire, Writer};

use crate::{
    PAGE_BYTES_MAX, PAGE_MAX,
    channel::room_modes,
    command::{check_reader, check_room, check_user},
    failure::{Failure, Invalid},
    modes::Flag,
    names::{LOBBY, casefold, direct_room, direct_room_users, other_user},
    readers::Readable,
    response::{Page, Response},
    room::{Role, RoomDetails},
    state_machine::{ApplyError, refusal, require_access},
    store::{audiences, counters, messages, nick_owners, presence, rooms},
};

/// A read-only query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// The data of a room: [`Response::Room`], or [`Response::Missing`] if it does not exist.
    Room {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
    },
    /// Messages of a room (IRCv3 `draft/chathistory`): [`Response::Page`].
    History {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
        /// Which messages.
        range: HistoryRange,
        /// The most messages to return; [`PAGE_MAX`] if it is 0 or larger than that.
        limit: u32,
    },
    /// The number of the first message that is not older than a given time: [`Response::Number`]. If all are older, it
    /// is one more than the last number.
    MessageAtTime {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
        /// The time, in milliseconds since 1970.
        time_ms: u64,
    },
    /// The users in a room, or all connected users if the room is [`LOBBY`]: a list of [`Presence`](crate::Presence).
    Users {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
    },
    /// The rooms that a user may see: [`Response::Rooms`].
    Rooms {
        /// The user who asks.
        user: Bytes,
        /// Returns only rooms after this one: the last room of the previous page.
        after: Bytes,
        /// The most rooms to return; [`PAGE_MAX`] if it is 0 or larger than that.
        limit: u32,
    },
    /// The owner of a nickname, or [`Response::Missing`]. The response contains secrets: it is for the servers, not for
    /// clients.
    NickOwner {
        /// The nickname.
        name: Bytes,
    },
    /// The users with whom a user has a direct conversation, if the user may read its last message:
    /// [`Response::Names`].
    DirectPartners {
        /// The user who asks.
        user: Bytes,
    },
    /// The operators of a room, its owner first: [`Response::Names`].
    Operators {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
    },
    /// The presence of one user, as a list that is empty if the user is not connected.
    UserPresence {
        /// The nickname.
        name: Bytes,
    },
    /// The number of connected users: [`Response::Number`].
    UserCount,
    /// The banned nicknames and address ranges of a room, for its operators: [`Response::Names`].
    Bans {
        /// The room.
        room: Bytes,
        /// The user who asks.
        user: Bytes,
    },
}

/// Which messages of a room's history to return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistoryRange {
    /// The first messages after this number.
    After(u64),
    /// The last messages before this number.
    Before(u64),
}

impl Query {
    /// Answers the query from one read view.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn respond(&self, view: &ReadView) -> Result<Response, FatalError> {
        if let Err(invalid) = self.check() {
            return Ok(Response::Invalid(invalid));
        }
        self.read(view).or_else(ApplyError::into_response)
    }

    /// Answers a query from a user to whom the room must appear not to exist. The user can still read earlier messages
    /// to which they have kept access.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn respond_to_outsider(&self, view: &ReadView) -> Result<Response, FatalError> {
        let (Self::History { room, user, range, limit }, Ok(())) = (self, self.check()) else {
            return Ok(Response::Failed(Failure::NoRoom));
        };
        page(view, room, user, Some(Failure::NoRoom), *range, page_limit(*limit))
            .map_or_else(ApplyError::into_response, |page| Ok(Response::Page(page)))
    }

    fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::Users { room, user } if *room == LOBBY => check_reader(user),
            Self::Room { room, user }
            | Self::History { room, user, .. }
            | Self::MessageAtTime { room, user, .. }
            | Self::Operators { room, user }
            | Self::Bans { room, user }
            | Self::Users { room, user } => check_room(room).and_then(|()| check_reader(user)),
            Self::Rooms { user, .. } | Self::DirectPartners { user } => check_reader(user),
            Self::NickOwner { name } | Self::UserPresence { name } => check_user(name),
            Self::UserCount => Ok(()),
        }
    }

    /// True if the query is about a direct conversation of two other users. Nobody else may learn that it exists.
    pub(crate) fn is_foreign_direct_room(&self) -> bool {
        match self {
            Self::Room { room, user }
            | Self::History { room, user, .. }
            | Self::MessageAtTime { room, user, .. }
            | Self::Operators { room, user }
            | Self::Bans { room, user }
            | Self::Users { room, user } => {
                direct_room_users(room).is_some() && other_user(room, user).is_none()
            }
            _ => false,
        }
    }

    fn read(&self, view: &ReadView) -> Result<Response, ApplyError> {
        Ok(match self {
            Self::Room { .. } if self.is_foreign_direct_room() => Response::Missing,
            _ if self.is_foreign_direct_room() => return Err(Failure::NoRoom.into()),
            Self::Room { room, user } => match rooms::find(view, room)? {
                Some(_) => Response::Room(Box::new(details(view, room, user)?)),
                None => Response::Missing,
            },
            Self::History { room, user, range, limit } => {
                let refusal = refusal(view, room, user)?;
                Response::Page(page(view, room, user, refusal, *range, page_limit(*limit))?)
            }
            Self::MessageAtTime { room, user, time_ms } => {
                let (stored_room, _) = readable_room(view, room, user, refusal(view, room, user)?)?;
                Response::Number(messages::seek(view, room, &stored_room, *time_ms)?)
            }
            Self::Users { room, user } => {
                if *room != LOBBY {
                    require_sight(view, room, user)?;
                }
                Response::Users(presence::list_room(view, room)?)
            }
            Self::Rooms { user, after, limit } => {
                rooms::list_visible(view, &casefold(user), after, page_limit(*limit))?
            }
            Self::NickOwner { name } => match nick_owners::find(view, &casefold(name))? {
                Some(owner) => Response::NickOwner {
                    name: owner.name,
                    password_hash: owner.password,
                    client: owner.client,
                    since: owner.since,
                },
                None => Response::Missing,
            },
            Self::DirectPartners { user } => Response::Names(partners(view, user)?),
            Self::Operators { room, user } => {
                require_sight(view, room, user)?;
                let owner = rooms::settings(view, room)?.owner;
                Response::Names(rooms::operators(view, room, &owner)?)
            }
            Self::UserPresence { name } => {
                let presence = presence::find(view, &LOBBY, &casefold(name))?;
                Response::Users(presence.into_iter().collect())
            }
            Self::UserCount => Response::Number(presence::count_users(view, &LOBBY)?.into()),
            Self::Bans { room, user } => match require_access(view, room, user)?.1.role {
                role if role < Role::Operator => return Err(Failure::NoOperator.into()),
                _ => Response::Names(rooms::banned(view, room)?),
            },
        })
    }
}

/// Checks that a user may see who is in a room. As in IRC, a key, a ban and the mode `i` protect the messages, not the
/// user list. Rooms that were made private in the browser have no such mode.
fn require_sight(view: &ReadView, room: &Bytes, user: &Bytes) -> Result<(), ApplyError> {
    match require_access(view, room, user) {
        Err(ApplyError::Refused(Failure::Key | Failure::Banned)) => Ok(()),
        Err(ApplyError::Refused(Failure::Private))
            if room_modes(view, room)?.has(Flag::InviteOnly) =>
        {
            Ok(())
        }
        result => result.map(drop),
    }
}

/// Reads the secret key for login tokens, which is the same on all nodes; empty while no nickname has a password.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn secret(view: &ReadView) -> Result<Bytes, FatalError> {
    counters::secret(view)
}

/// The numbers of nicknames and of rooms. Each has the limit [`ROOMS_MAX`](crate::ROOMS_MAX).
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn count_nicks_and_rooms(view: &ReadView) -> Result<(u64, u64), FatalError> {
    Ok((counters::get(view, counters::NICKS)?, counters::get(view, counters::ROOMS)?))
}

/// The size of a page for a given `limit`.
pub(crate) fn page_limit(limit: u32) -> usize {
    let limit = if limit == 0 { PAGE_MAX } else { limit.min(PAGE_MAX) };
    usize::try_from(limit).expect("a page's limit is small")
}

fn page(
    view: &ReadView,
    room: &Bytes,
    user: &Bytes,
    refusal: Option<Failure>,
    which: HistoryRange,
    limit: usize,
) -> Result<Page, ApplyError> {
    let (stored_room, readable) = readable_room(view, room, user, refusal)?;
    let first = match which {
        HistoryRange::After(number) => stored_room.first.max(number.saturating_add(1)),
        HistoryRange::Before(number) => readable.start_of_last(limit as u64, number),
    };
    let end = match which {
        HistoryRange::After(_) => stored_room.last + 1,
        HistoryRange::Before(number) => number.min(stored_room.last + 1),
    };
    let mut page = Page {
        epoch: stored_room.epoch,
        first: stored_room.first,
        // Users who may not enter do not learn how much was posted after their last readable message.
        last: match readable.last() {
            Some(last) if refusal.is_some() => last,
            _ => stored_room.last,
        },
        messages: Vec::new(),
    };
    let mut bytes = 0;
    // If a page of `Before` exceeds the byte limit, it must omit its oldest messages, so it is filled backwards.
    let messages = readable.messages(view, room, first, end, limit)?;
    let messages: Vec<_> = match which {
        HistoryRange::After(_) => messages,
        HistoryRange::Before(_) => messages.into_iter().rev().collect(),
    };
    for (number, message) in messages {
        let message = readable.show(view, room, &stored_room, number, message)?;
        bytes += message.content_bytes();
        if bytes > PAGE_BYTES_MAX && !page.messages.is_empty() {
            break;
        }
        page.messages.push((number, message));
    }
    if matches!(which, HistoryRange::Before(_)) {
        page.messages.reverse();
    }
    Ok(page)
}

/// Lists the partners of a user's direct conversations, at most one page. Conversations of an earlier owner of the
/// nickname are left out, and do not count towards the page.
fn partners(view: &ReadView, user: &Bytes) -> Result<Vec<Bytes>, ApplyError> {
    let mut partners = Vec::new();
    let mut after = Bytes::new();
    loop {
        let candidates = rooms::partners(view, &casefold(user), &after)?;
        if candidates.is_empty() {
            return Ok(partners);
        }
        for other in candidates {
            let room = direct_room(user, &other);
            let latest = page(view, &room, user, None, HistoryRange::Before(u64::MAX), 1)?;
            if !latest.messages.is_empty() {
                partners.push(other.clone());
            }
            if partners.len() == PAGE_MAX as usize {
                return Ok(partners);
            }
            after = other;
        }
    }
}

/// Returns a room, and the messages that a user may read in it. For a channel, `first` is set to the first readable
/// message. `refusal` says why the user may not enter, and is returned as the error if the user may read nothing.
fn readable_room(
    view: &ReadView,
    room: &Bytes,
    user: &Bytes,
    refusal: Option<Failure>,
) -> Result<(rooms::Room, Readable), ApplyError> {
    let mut stored_room = rooms::find(view, room)?.ok_or(Failure::NoRoom)?;
    let readable = Readable::of_user(view, room, &stored_room, user, refusal.is_none())?;
    if let (Some(failure), None) = (refusal, readable.first()) {
        return Err(failure.into());
    }
    if direct_room_users(room).is_none() {
        stored_room.first = readable.first().unwrap_or(stored_room.last + 1);
    }
    Ok((stored_room, readable))
}

/// The data of a room, with the first message and the topic that this user may read.
fn details(view: &ReadView, room: &Bytes, user: &Bytes) -> Result<RoomDetails, ApplyError> {
    let (_, mut details) = require_access(view, room, user)?;
    let (stored_room, readable) = readable_room(view, room, user, None)?;
    details.first = stored_room.first;
    let hidden_topic = audiences::state(view, room)?.hidden_topic;
    if details.topic_ms == 0
        && readable.contains(hidden_topic)
        && let Some(message) = messages::find(view, room, hidden_topic)?
    {
        details.topic = message.text;
        details.topic_by = message.user;
        details.topic_ms = message.time_ms;
    }
    Ok(details)
}

impl Wire for Query {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Room { room, user } => encode_pair(1, room, user, writer),
            Self::History { room, user, range, limit } => {
                encode_pair(2, room, user, writer);
                let (kind, number) = match range {
                    HistoryRange::After(number) => (1, number),
                    HistoryRange::Before(number) => (2, number),
                };
                writer.put_u8(kind);
                writer.put_u64(*number);
                writer.put_u32(*limit);
            }
            Self::MessageAtTime { room, user, time_ms } => {
                encode_pair(3, room, user, writer);
                writer.put_u64(*time_ms);
            }
            Self::Users { room, user } => encode_pair(4, room, user, writer),
            Self::Rooms { user, after, limit } => {
                encode_pair(5, user, after, writer);
                writer.put_u32(*limit);
            }
            Self::NickOwner { name } => {
                writer.put_u8(6);
                writer.put_bytes(name);
            }
            Self::DirectPartners { user } => {
                writer.put_u8(7);
                writer.put_bytes(user);
            }
            Self::Operators { room, user } => encode_pair(8, room, user, writer),
            Self::UserPresence { name } => {
                writer.put_u8(9);
                writer.put_bytes(name);
            }
            Self::UserCount => writer.put_u8(10),
            Self::Bans { room, user } => encode_pair(11, room, user, writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Room { room: reader.take_bytes()?, user: reader.take_bytes()? },
            2 => Self::History {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                range: match reader.take_u8()? {
                    1 => HistoryRange::After(reader.take_u64()?),
                    2 => HistoryRange::Before(reader.take_u64()?),
                    _ => return Err(DecodeError("a range of kind 1 or 2")),
                },
                limit: reader.take_u32()?,
            },
            3 => Self::MessageAtTime {
                room: reader.take_bytes()?,
                user: reader.take_bytes()?,
                time_ms: reader.take_u64()?,
            },
            4 => Self::Users { room: reader.take_bytes()?, user: reader.take_bytes()? },
            5 => Self::Rooms {
                user: reader.take_bytes()?,
                after: reader.take_bytes()?,
                limit: reader.take_u32()?,
            },
            6 => Self::NickOwner { name: reader.take_bytes()? },
            7 => Self::DirectPartners { user: reader.take_bytes()? },
            8 => Self::Operators { room: reader.take_bytes()?, user: reader.take_bytes()? },
            9 => Self::UserPresence { name: reader.take_bytes()? },
            10 => Self::UserCount,
            11 => Self::Bans { room: reader.take_bytes()?, user: reader.take_bytes()? },
            _ => return Err(DecodeError("a query of kind 1 to 11")),
        })
    }
}

fn encode_pair(kind: u8, one: &Bytes, other: &Bytes, writer: &mut Writer) {
    writer.put_u8(kind);
    writer.put_bytes(one);
    writer.put_bytes(other);
}
