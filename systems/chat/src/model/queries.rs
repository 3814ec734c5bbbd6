//! Answers queries from the [`Model`].

use alloc::{boxed::Box, collections::BTreeSet, string::ToString, vec::Vec};

use bytes::Bytes;
use kernel::ClusterTime;

use super::{Model, ModelResult, NickOwner, Room};
use crate::{
    failure::Failure,
    message::{ChatMessage, MessageKind},
    names::{LOBBY, casefold, direct_room_users, other_user},
    query::{HistoryRange, Query, page_limit},
    response::{Page, Presence, Response},
    room::{Role, RoomDetails},
    store::bans::BanSubject,
};

impl Model {
    /// Answers a query.
    pub fn query(&self, query: &Query) -> Response {
        self.read(query).unwrap_or_else(Response::Failed)
    }

    fn read(&self, query: &Query) -> ModelResult {
        Ok(match query {
            Query::Room { room, .. }
                if !self.rooms.contains_key(room) || query.is_foreign_direct_room() =>
            {
                Response::Missing
            }
            _ if query.is_foreign_direct_room() => return Err(Failure::NoRoom),
            Query::Room { room, user } => Response::Room(Box::new(self.details(room, user)?)),
            Query::History { room, user, range, limit } => {
                Response::Page(self.page(room, user, *range, page_limit(*limit))?)
            }
            Query::MessageAtTime { room, user, time_ms } => {
                let details = self.details(room, user)?;
                let lines = self.visible_messages(room).into_iter();
                let mut later = lines.filter(|(_, message)| message.time_ms >= *time_ms);
                Response::Number(later.next().map_or(details.last + 1, |(number, _)| number))
            }
            Query::Users { room, user } => {
                if *room != LOBBY {
                    self.require_sight(room, user)?;
                }
                Response::Users(self.users_in(room))
            }
            Query::Rooms { user, after, limit } => {
                self.visible_rooms(user, after, page_limit(*limit))
            }
            Query::NickOwner { name } => match self.nicks.get(&casefold(name)) {
                Some(NickOwner { claim, password, since, .. }) => Response::NickOwner {
                    name: claim.name.clone(),
                    password_hash: password.clone(),
                    client: claim.client,
                    since: *since,
                },
                None => Response::Missing,
            },
            Query::DirectPartners { user } => Response::Names(self.partners(user)),
            Query::Operators { room, user } => {
                self.require_sight(room, user)?;
                let owner = self.rooms[room].details.owner.clone();
                let operators =
                    self.rooms[room].roles.iter().filter(|(_, role)| **role == Role::Operator);
                let owner = (!owner.is_empty()).then_some(owner);
                Response::Names(
                    owner.into_iter().chain(operators.map(|(name, _)| name.clone())).collect(),
                )
            }
            Query::UserPresence { name } => {
                Response::Users(self.find_presence(&LOBBY, &casefold(name)).into_iter().collect())
            }
            Query::UserCount => {
                let online = self.presence.keys().filter(|(room, ..)| *room == LOBBY);
                let names: BTreeSet<_> = online.map(|(_, name, _)| name).collect();
                Response::Number(names.len() as u64)
            }
            Query::Bans { room, user } => Response::Names(self.banned(room, user)?),
        })
    }

    /// Checks that a user may see who is in a room. A ban does not prevent that.
    fn require_sight(&self, room: &Bytes, user: &Bytes) -> Result<(), Failure> {
        match self.details(room, user) {
            Err(Failure::Banned) => Ok(()),
            result => result.map(drop),
        }
    }

    fn partners(&self, user: &Bytes) -> Vec<Bytes> {
        let has_readable_message = |room: &&Bytes| {
            let last = self.page(room, user, HistoryRange::Before(u64::MAX), 1);
            last.is_ok_and(|page| !page.messages.is_empty())
        };
        let names = self.rooms.keys().filter(has_readable_message);
        let names = names.filter_map(|room| other_user(room, user));
        let mut names: Vec<Bytes> = names.map(Bytes::copy_from_slice).collect();
        names.sort();
        names
    }

    fn banned(&self, room: &Bytes, user: &Bytes) -> Result<Vec<Bytes>, Failure> {
        if self.details(room, user)?.role < Role::Operator {
            return Err(Failure::NoOperator);
        }
        let room = &self.rooms[room];
        let banned = room.roles.iter().filter(|(_, role)| **role == Role::Banned);
        let ranges = room.bans.iter().filter_map(|ban| match ban.subject {
            BanSubject::Addresses(range) if ban.name.is_empty() => Some(range.to_string().into()),
            _ => None,
        });
        Ok(banned.map(|(name, _)| name.clone()).chain(ranges).collect())
    }

    fn users_in(&self, room: &Bytes) -> Vec<Presence> {
        let names: BTreeSet<_> = self
            .presence
            .keys()
            .filter(|(of, ..)| of == room)
            .map(|(_, name, _)| (name.len(), name))
            .collect();
        names.into_iter().filter_map(|(_, name)| self.find_presence(room, name)).collect()
    }

    fn visible_messages(&self, room: &Bytes) -> Vec<(u64, ChatMessage)> {
        let room = &self.rooms[room];
        (1..)
            .zip(room.lines.iter().map(|message| room.with_edited_text(message)))
            .filter(|(number, _)| *number >= room.details.first)
            .collect()
    }

    fn page(
        &self,
        room: &Bytes,
        user: &Bytes,
        which: HistoryRange,
        limit: usize,
    ) -> Result<Page, Failure> {
        let RoomDetails { epoch, first, last, .. } = self.details(room, user)?;
        let since = match direct_room_users(room) {
            None => ClusterTime(0),
            Some(_) => {
                self.nicks.get(&casefold(user)).map_or(ClusterTime(u64::MAX), |owner| owner.since)
            }
        };
        let mut messages = self.visible_messages(room);
        let hidden = messages.iter().filter(|(_, message)| message.cluster_time < since);
        let hidden: BTreeSet<u64> = hidden.map(|(number, _)| *number).collect();
        for (_, message) in &mut messages {
            if message.kind == MessageKind::Edit && hidden.contains(&message.reply_to) {
                message.text = Bytes::new();
            }
        }
        messages.retain(|(_, message)| message.cluster_time >= since);
        match which {
            HistoryRange::After(number) => {
                messages.retain(|(other, _)| *other > number);
                messages.truncate(limit);
            }
            HistoryRange::Before(number) => {
                messages.retain(|(other, _)| *other < number);
                messages.drain(..messages.len().saturating_sub(limit));
            }
        }
        Ok(Page { epoch, first, last, messages })
    }

    fn visible_rooms(&self, user: &Bytes, after: &Bytes, limit: usize) -> Response {
        let public_rooms =
            self.rooms.keys().filter(|room| *room > after && direct_room_users(room).is_none());
        let mut rooms: Vec<_> = public_rooms
            .filter_map(|room| {
                let details = self.details(room, user).ok()?;
                let people: BTreeSet<&Bytes> = self
                    .presence
                    .keys()
                    .filter(|(of, ..)| of == room)
                    .map(|(_, name, _)| name)
                    .collect();
                let count = u32::try_from(people.len()).expect("a model has few users");
                Some((room.clone(), details.topic, count))
            })
            .collect();
        let more = rooms.len() > limit;
        rooms.truncate(limit);
        Response::Rooms { rooms, more }
    }
}

impl Room {
    /// A copy of a message. If the message records an edit, the copy carries the current text of the edited message.
    fn with_edited_text(&self, message: &ChatMessage) -> ChatMessage {
        let edited = (message.kind == MessageKind::Edit && message.reply_to >= self.details.first)
            .then(|| &self.lines[usize::try_from(message.reply_to - 1).expect("few messages")]);
        let text = edited.map_or_else(|| message.text.clone(), |edited| edited.text.clone());
        ChatMessage { text, ..message.clone() }
    }
}
