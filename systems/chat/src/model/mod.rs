//! A simple reference model of the chat, against which the state machine is tested. It has neither tables, encodings
//! nor replicas, searches everything linearly, and runs all due timers at once. It does not cover the modes of rooms
//! (`modes.rs`), which have tests of their own.

mod queries;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use bytes::Bytes;
use kernel::{ClientId, ClusterTime, Incarnation, NodeId};

use crate::{
    KEEP_LINES, KEEP_MS, NICK_RESERVED_MS, NICK_RESERVED_MS_MAX, NODE_TIMEOUT_MS,
    address_range::AddressRange,
    command::{
        ClaimNick, Command, EditMessage, PostMessage, PresenceChange, PresenceReport, RoomChange,
    },
    failure::{Failure, Invalid},
    message::{ChatMessage, MessageKind},
    names::{LOBBY, casefold, direct_room_users, other_user},
    response::{Presence, Response},
    room::{Role, RoomDetails, new_epoch},
    store::{
        bans::{Ban, BanSubject},
        timers::TimerEvent,
    },
};

/// The longest time between two reviews of a room, in milliseconds.
const REVIEW_INTERVAL_MS_MAX: u64 = 3_600_000;

/// The whole chat.
#[derive(Clone, Debug, Default)]
pub struct Model {
    /// The current cluster time.
    pub now: ClusterTime,
    /// The wall clock, in milliseconds since 1970.
    pub wall_ms: u64,
    /// The index of the last applied entry.
    pub index: u64,
    /// The cluster time at which the current term began.
    pub term_start: ClusterTime,
    /// True if new terms extend a node's timeout only once, as they do since format 15.
    pub limits_grace: bool,
    /// The rooms, by name.
    pub rooms: BTreeMap<Bytes, Room>,
    /// The nicknames with their owners.
    pub nicks: BTreeMap<Bytes, NickOwner>,
    /// Each node's incarnation, the number of its generation, and the time of its last report.
    pub nodes: BTreeMap<NodeId, (Incarnation, u64, ClusterTime)>,
    /// The presence of users by room, name and node, each with the node's generation.
    pub presence: BTreeMap<(Bytes, Bytes, NodeId), (u64, Presence)>,
    /// The last message that each user has read, by name and room, with the room's epoch.
    pub last_read: BTreeMap<(Bytes, Bytes), (u64, u64)>,
    /// True if the group writes the format of [`EDITS_SINCE`](crate::EDITS_SINCE).
    pub has_edits: bool,
    /// True if the group writes the format of [`TIMED_EPOCHS_SINCE`](crate::TIMED_EPOCHS_SINCE).
    pub has_timed_epochs: bool,
    /// True if the group writes the format of [`GUARDED_HISTORY_SINCE`](crate::GUARDED_HISTORY_SINCE).
    pub guards_history: bool,
    /// True if the group writes the format of [`HIDDEN_HISTORY_SINCE`](crate::HIDDEN_HISTORY_SINCE).
    pub hides_history: bool,
    timers: BTreeSet<(ClusterTime, TimerEvent)>,
}

/// A room.
#[derive(Clone, Debug)]
pub struct Room {
    /// The room's data, as its owner sees it.
    pub details: RoomDetails,
    /// All messages that were ever posted, including deleted ones.
    pub lines: Vec<ChatMessage>,
    /// The roles of its users.
    pub roles: BTreeMap<Bytes, Role>,
    bans: Vec<Ban>,
    next_review: ClusterTime,
}

/// The owner of a nickname.
#[derive(Clone, Debug)]
pub struct NickOwner {
    /// The command with which the client took the nickname.
    pub claim: ClaimNick,
    /// The hash of the password.
    pub password: Bytes,
    since: ClusterTime,
    reserved_until: ClusterTime,
}

type ModelResult = Result<Response, Failure>;

impl Model {
    /// Executes a command.
    pub fn apply(&mut self, command: &Command) -> Response {
        self.index += 1;
        if let Err(invalid) = command.check() {
            return Response::Invalid(invalid);
        }
        let done = match command {
            Command::ClaimNick(claim) => self.claim(claim),
            Command::Register { name, client, old_password_hash, password_hash, .. } => {
                self.register(name, *client, old_password_hash, password_hash)
            }
            Command::OpenRoom { room, user } => {
                if !self.rooms.contains_key(room) {
                    self.create_room(room, user);
                }
                self.details(room, user).map(|details| Response::Room(Box::new(details)))
            }
            Command::PostMessage(post) if post.text.contains(&b'\n') && !self.has_edits => {
                return Response::Invalid(Invalid::Text);
            }
            Command::PostMessage(say) => self.post_message(say),
            Command::EditMessage(edit) => self.edit_message(edit),
            Command::ChangeRoom { room, user, change } => self.change_room(room, user, change),
            Command::ReportPresence(report) => Ok(self.report(report)),
            Command::EnterRoom { .. }
            | Command::SendUnstored { .. }
            | Command::ReportReads(_)
            | Command::Purge { .. } => {
                panic!("the model has no modes: {command:?}")
            }
        };
        done.unwrap_or_else(Response::Failed)
    }

    /// Begins a new term.
    pub fn begin_term(&mut self) {
        self.index += 1;
        self.term_start = self.now;
    }

    /// Runs all timers that are due.
    pub fn tick(&mut self) {
        while let Some((deadline, event)) =
            self.timers.first().cloned().filter(|(deadline, _)| *deadline <= self.now)
        {
            self.timers.remove(&(deadline, event.clone()));
            match event {
                TimerEvent::ReviewRoom(room) => self.review_room(&room),
                TimerEvent::ReleaseNick(name) => {
                    let has_expired = |owner: &NickOwner| {
                        owner.password.is_empty() && owner.reserved_until <= self.now
                    };
                    if self.nicks.get(&name).is_some_and(has_expired)
                        && self.find_presence(&LOBBY, &name).is_none()
                    {
                        self.nicks.remove(&name);
                    }
                }
                TimerEvent::CheckNode(node) => self.check_node(node),
                TimerEvent::RemovePresence { node, before_generation, .. } => {
                    let is_stale =
                        |(key, (generation, _)): (&(Bytes, Bytes, NodeId), &(u64, Presence))| {
                            (key.2 == node && *generation < before_generation).then(|| key.clone())
                        };
                    for key in self.presence.iter().filter_map(is_stale).collect::<Vec<_>>() {
                        self.set_presence(key, None);
                    }
                }
            }
        }
    }

    fn after_ms(&self, wait_ms: u64) -> ClusterTime {
        ClusterTime(self.now.0.saturating_add(wait_ms.saturating_mul(1_000_000)))
    }

    fn claim(&mut self, claim: &ClaimNick) -> ModelResult {
        let name = casefold(&claim.name);
        let is_online = self.find_presence(&LOBBY, &name).is_some();
        let mut since = self.now;
        let mut password = Bytes::new();
        match self.nicks.get(&name) {
            None if is_online => return Err(Failure::Taken),
            None => {}
            Some(owner) if !owner.password.is_empty() => {
                if owner.password != claim.password_hash {
                    return Err(Failure::Password);
                }
                since = owner.since;
                password = owner.password.clone();
            }
            Some(owner) => {
                let is_same_client = owner.claim.client == claim.client;
                let is_reserved = is_online || self.now < owner.reserved_until;
                if is_reserved && !is_same_client || is_online && !claim.allow_multiple {
                    return Err(Failure::Taken);
                }
                if is_same_client {
                    since = owner.since;
                }
            }
        }
        let reserved_until = self.after_ms(NICK_RESERVED_MS);
        if password.is_empty() {
            self.timers.insert((reserved_until, TimerEvent::ReleaseNick(name.clone())));
        }
        let has_password = !password.is_empty();
        self.nicks
            .insert(name, NickOwner { claim: claim.clone(), password, since, reserved_until });
        Ok(Response::Claimed { has_password })
    }

    fn register(
        &mut self,
        name: &Bytes,
        client: ClientId,
        old_password: &Bytes,
        password: &Bytes,
    ) -> ModelResult {
        let owner = self.nicks.get_mut(&casefold(name)).ok_or(Failure::NoUser)?;
        if owner.password.is_empty() && owner.claim.client != client {
            return Err(Failure::Taken);
        }
        if owner.password != *old_password {
            return Err(Failure::Password);
        }
        owner.password = password.clone();
        Ok(Response::Done)
    }

    fn has_password(&self, name: &Bytes) -> bool {
        self.nicks.get(name).is_some_and(|owner| !owner.password.is_empty())
    }

    fn create_room(&mut self, name: &Bytes, user: &Bytes) {
        let user = casefold(user);
        let is_owned = self.has_password(&user) && direct_room_users(name).is_none();
        let details = RoomDetails {
            room: name.clone(),
            epoch: if self.has_timed_epochs {
                new_epoch(self.index, self.wall_ms)
            } else {
                self.index
            },
            first: 1,
            last: 0,
            owner: if is_owned { user } else { Bytes::new() },
            topic: Bytes::new(),
            topic_by: Bytes::new(),
            topic_ms: 0,
            is_private: false,
            keep_lines: KEEP_LINES,
            keep_ms: KEEP_MS,
            role: Role::Guest,
            last_read: 0,
        };
        let next_review = self.after_ms(REVIEW_INTERVAL_MS_MAX);
        self.timers.insert((next_review, TimerEvent::ReviewRoom(name.clone())));
        self.rooms.insert(
            name.clone(),
            Room {
                details,
                lines: Vec::new(),
                roles: BTreeMap::new(),
                bans: Vec::new(),
                next_review,
            },
        );
    }

    fn role(&self, room: &Room, name: &Bytes) -> Role {
        if let Some((one, other)) = direct_room_users(&room.details.room) {
            return if name == one || name == other { Role::Member } else { Role::Banned };
        }
        if !name.is_empty() && room.details.owner == *name {
            return Role::Owner;
        }
        let role = room.roles.get(name).copied().filter(|role| *role != Role::Guest);
        let is_banned = || {
            self.nicks.get(name).is_some_and(|owner| {
                room.bans.iter().any(|ban| match ban.subject {
                    BanSubject::Client(client) => client == owner.claim.client,
                    BanSubject::Addresses(range) => {
                        owner.claim.address.is_some_and(|address| range.contains(address))
                    }
                })
            })
        };
        role.unwrap_or_else(|| if is_banned() { Role::Banned } else { Role::Guest })
    }

    /// Returns the data of a room, if the user may enter it.
    fn details(&self, room: &Bytes, user: &Bytes) -> Result<RoomDetails, Failure> {
        let stored_room = self.rooms.get(room).ok_or(Failure::NoRoom)?;
        let seen = self.last_read.get(&(casefold(user), room.clone()));
        let last_read = seen
            .filter(|(epoch, _)| *epoch == stored_room.details.epoch)
            .map_or(0, |(_, number)| *number);
        match self.role(stored_room, &casefold(user)) {
            Role::Banned => Err(Failure::Banned),
            Role::Guest if stored_room.details.is_private => Err(Failure::Private),
            role => Ok(RoomDetails { role, last_read, ..stored_room.details.clone() }),
        }
    }

    fn post_message(&mut self, post: &PostMessage) -> ModelResult {
        if let Some(other) = other_user(&post.room, &post.user)
            && !self.rooms.contains_key(&post.room)
        {
            if !self.nicks.contains_key(other) {
                return Err(Failure::NoUser);
            }
            if post.reply_to > 0 {
                return Err(Failure::NoQuestion);
            }
            self.create_room(&post.room, &post.user);
        }
        let details = self.details(&post.room, &post.user)?;
        if post.reply_to > details.last {
            return Err(Failure::NoQuestion);
        }
        let message = ChatMessage {
            reply_to: post.reply_to,
            fields: post.fields.clone(),
            ..self.new_message(post.kind, &post.user, &post.text)
        };
        let (number, time_ms) = self.append_message(&post.room, message);
        Ok(Response::Posted { epoch: details.epoch, number, time_ms })
    }

    fn edit_message(&mut self, edit: &EditMessage) -> ModelResult {
        let details = self.details(&edit.room, &edit.user)?;
        if edit.number < details.first || edit.number > details.last {
            return Err(Failure::NoMessage);
        }
        let index = usize::try_from(edit.number - 1).expect("a model has few messages");
        let message = &self.rooms[&edit.room].lines[index];
        if !message.kind.is_from_user() || message.is_deleted() {
            return Err(Failure::NoMessage);
        }
        let is_deletion = edit.text.is_empty();
        let owner = self.nicks.get(&casefold(&edit.user));
        let is_author = casefold(&message.user) == casefold(&edit.user)
            && owner.is_none_or(|owner| owner.since <= message.cluster_time);
        if !(is_author || is_deletion && details.role >= Role::Operator) {
            return Err(Failure::NotAuthor);
        }
        let wall_ms = self.wall_ms;
        let room = self.rooms.get_mut(&edit.room).expect("the room exists");
        let record_ms = room.lines.last().map_or(0, |last| last.time_ms + 1);
        let message = &mut room.lines[index];
        message.text = edit.text.clone();
        message.edited_ms =
            wall_ms.max(if self.hides_history { record_ms } else { message.time_ms });
        let kind = if is_deletion {
            message.fields.clear();
            MessageKind::Deletion
        } else {
            MessageKind::Edit
        };
        let record = self.new_message(kind, &edit.user, &Bytes::new());
        let record = ChatMessage { reply_to: edit.number, ..record };
        let (number, time_ms) = self.append_message(&edit.room, record);
        Ok(Response::Posted { epoch: details.epoch, number, time_ms })
    }

    fn new_message(&self, kind: MessageKind, user: &Bytes, text: &Bytes) -> ChatMessage {
        let user = user.clone();
        let text = text.clone();
        ChatMessage {
            kind,
            user,
            text,
            subject: Bytes::new(),
            reply_to: 0,
            fields: Vec::new(),
            time_ms: 0,
            cluster_time: self.now,
            edited_ms: 0,
        }
    }

    fn append_message(&mut self, room: &Bytes, message: ChatMessage) -> (u64, u64) {
        let wall_ms = self.wall_ms;
        let room = self.rooms.get_mut(room).expect("the room exists");
        let before_ms = room.lines.last().map_or(0, |message| message.time_ms);
        let time_ms = wall_ms.max(before_ms + 1);
        room.lines.push(ChatMessage { time_ms, ..message });
        room.details.last += 1;
        room.trim();
        (room.details.last, time_ms)
    }

    fn change_room(&mut self, name: &Bytes, user: &Bytes, change: &RoomChange) -> ModelResult {
        let details = self.details(name, user)?;
        if direct_room_users(name).is_some() {
            return Err(Failure::OfTwo);
        }
        let needs_owner =
            matches!(change, RoomChange::Role { role: Role::Operator, .. } | RoomChange::GiveUp);
        let is_open_to_all = matches!(change, RoomChange::Topic(_)) && details.owner.is_empty();
        if needs_owner && details.role < Role::Owner {
            return Err(Failure::NoOwner);
        }
        if !is_open_to_all && details.role < Role::Operator {
            return Err(Failure::NoOperator);
        }
        match change {
            RoomChange::Topic(topic) => {
                let (_, time_ms) =
                    self.append_message(name, self.new_message(MessageKind::Topic, user, topic));
                let room = self.rooms.get_mut(name).expect("the room exists");
                room.details.topic = topic.clone();
                room.details.topic_by = user.clone();
                room.details.topic_ms = time_ms;
            }
            RoomChange::Kick { target, reason } => {
                let target_role = self.role(&self.rooms[name], &casefold(target));
                if target_role == Role::Owner && details.role != Role::Owner {
                    return Err(Failure::NoOwner);
                }
                let subject =
                    self.find_presence(name, &casefold(target)).ok_or(Failure::NoUser)?.user;
                let message =
                    ChatMessage { subject, ..self.new_message(MessageKind::Kick, user, reason) };
                self.append_message(name, message);
            }
            RoomChange::Role { target, role } => self.set_role(name, target, *role, false)?,
            RoomChange::BanAddressOf(target) => self.set_role(name, target, Role::Banned, true)?,
            RoomChange::BanAddresses(range) | RoomChange::LiftBan(range) => {
                let subject = BanSubject::Addresses(*range);
                let bans = &mut self.rooms.get_mut(name).expect("the room exists").bans;
                bans.retain(|ban| !ban.name.is_empty() || ban.subject != subject);
                if matches!(change, RoomChange::BanAddresses(_)) {
                    bans.push(Ban { name: Bytes::new(), subject, first_message: 0 });
                }
            }
            RoomChange::Private(is_private) => {
                self.rooms.get_mut(name).expect("the room exists").details.is_private = *is_private;
            }
            RoomChange::Modes(_) | RoomChange::Invite(_) => {
                panic!("the model has no modes: {change:?}")
            }
            RoomChange::Retention { .. } | RoomChange::Clear | RoomChange::GiveUp => {
                let room = self.rooms.get_mut(name).expect("the room exists");
                if let RoomChange::Retention { lines, ms } = change {
                    room.details.keep_lines = if *lines == 0 { KEEP_LINES } else { *lines };
                    room.details.keep_ms = if *ms == 0 { KEEP_MS } else { *ms };
                    room.trim();
                } else {
                    room.details.first = room.details.last + 1;
                }
                if *change == RoomChange::GiveUp {
                    room.give_up(self.guards_history);
                }
                let before = core::mem::replace(&mut room.next_review, self.now);
                self.timers.remove(&(before, TimerEvent::ReviewRoom(name.clone())));
                self.timers.insert((self.now, TimerEvent::ReviewRoom(name.clone())));
            }
        }
        Ok(Response::Done)
    }

    fn set_role(
        &mut self,
        room: &Bytes,
        target: &Bytes,
        role: Role,
        has_address: bool,
    ) -> Result<(), Failure> {
        let name = casefold(target);
        if role > Role::Guest && !self.has_password(&name) {
            return Err(Failure::NoAccount);
        }
        if role == Role::Owner || self.role(&self.rooms[room], &name) == Role::Owner {
            return Err(Failure::NoOwner);
        }
        let claim = self.nicks.get(&name).map(|owner| owner.claim.clone());
        let room = self.rooms.get_mut(room).expect("the room exists");
        room.bans.retain(|ban| ban.name != name);
        if let Some(claim) = claim
            && role == Role::Banned
            && self.has_edits
        {
            let mut ban =
                |subject| room.bans.push(Ban { name: name.clone(), subject, first_message: 0 });
            ban(BanSubject::Client(claim.client));
            if let Some(address) = claim.address
                && has_address
            {
                ban(BanSubject::Addresses(AddressRange::of_user(address)));
            }
        }
        room.roles.insert(name, role);
        Ok(())
    }

    fn report(&mut self, report: &PresenceReport) -> Response {
        let stored_node = self.nodes.get(&report.node).copied();
        if stored_node.is_some_and(|(incarnation, ..)| incarnation > report.incarnation) {
            return Response::Reported { is_known: true };
        }
        let same_incarnation =
            stored_node.filter(|(incarnation, ..)| *incarnation == report.incarnation);
        let generation = same_incarnation.map_or(self.index, |(_, generation, _)| generation);
        match stored_node {
            None => {
                self.timers
                    .insert((self.after_ms(NODE_TIMEOUT_MS), TimerEvent::CheckNode(report.node)));
            }
            Some(_) if same_incarnation.is_none() => self.schedule_removal(report.node, generation),
            Some(_) => {}
        }
        self.nodes.insert(report.node, (report.incarnation, generation, self.now));
        for (room, user, change) in &report.changes {
            let key = (room.clone(), casefold(user), report.node);
            match change {
                PresenceChange::Typing(_) => {}
                PresenceChange::LastRead(number) if self.has_password(&key.1) => {
                    let Some(details) = self.rooms.get(room).map(|room| &room.details) else {
                        continue;
                    };
                    let seen = self.last_read.entry((key.1, key.0)).or_default();
                    *seen = (*seen).max((details.epoch, *number.min(&details.last)));
                }
                PresenceChange::LastRead(_)
                | PresenceChange::Renamed(_)
                | PresenceChange::Profile(_) => {}
                PresenceChange::ReadsFrom(number) => {
                    let details = self.rooms.get(room).map(|room| &room.details);
                    let Some(details) = details else { continue };
                    if !self.has_password(&key.1) {
                        continue;
                    }
                    let first = (details.epoch, *number.min(&details.last));
                    let seen = self.last_read.entry((key.1, key.0)).or_insert(first);
                    if seen.0 != details.epoch {
                        *seen = first;
                    }
                }
                PresenceChange::Left | PresenceChange::LeftWithReason(_) => {
                    self.set_presence(key, None);
                }
                PresenceChange::Present(status)
                    if *room == LOBBY || self.rooms.contains_key(room) =>
                {
                    let before =
                        self.presence.get(&key).filter(|(_, presence)| presence.status == *status);
                    let since_ms = before.map_or(self.wall_ms, |(_, presence)| presence.since_ms);
                    let present = Presence { user: user.clone(), status: *status, since_ms };
                    self.set_presence(key, Some((generation, present)));
                }
                PresenceChange::Present(_) => {}
            }
        }
        Response::Reported { is_known: same_incarnation.is_some() }
    }

    fn set_presence(
        &mut self,
        key: (Bytes, Bytes, NodeId),
        node_presence: Option<(u64, Presence)>,
    ) {
        let room = key.0.clone();
        let name = key.1.clone();
        let was_present = self.find_presence(&room, &name).is_some();
        match node_presence {
            Some(node_presence) => drop(self.presence.insert(key, node_presence)),
            None => drop(self.presence.remove(&key)),
        }
        if room == LOBBY && was_present && self.find_presence(&room, &name).is_none() {
            let now = self.now;
            if let Some(owner) = self.nicks.get_mut(&name).filter(|owner| owner.password.is_empty())
            {
                let hold_ms = owner.claim.reserve_ms.min(NICK_RESERVED_MS_MAX);
                owner.reserved_until = ClusterTime(now.0 + hold_ms * 1_000_000);
                self.timers.insert((owner.reserved_until, TimerEvent::ReleaseNick(name)));
            }
        }
    }

    fn find_presence(&self, room: &Bytes, name: &Bytes) -> Option<Presence> {
        let on_nodes = self.presence.iter().filter(|((of, who, _), _)| of == room && who == name);
        let presences = on_nodes.map(|(_, (_, present))| present);
        presences
            .min_by_key(|presence| (core::cmp::Reverse(presence.status), presence.since_ms))
            .cloned()
    }

    fn check_node(&mut self, node: NodeId) {
        let Some((_, generation, last_report)) = self.nodes.get(&node).copied() else {
            return;
        };
        let timeout_ns = NODE_TIMEOUT_MS * 1_000_000;
        let latest_start = if self.limits_grace { last_report.0 + timeout_ns } else { u64::MAX };
        let deadline =
            ClusterTime(self.term_start.0.clamp(last_report.0, latest_start) + timeout_ns);
        if deadline > self.now {
            self.timers.insert((deadline, TimerEvent::CheckNode(node)));
            return;
        }
        self.nodes.remove(&node);
        self.schedule_removal(node, generation + 1);
    }

    fn schedule_removal(&mut self, node: NodeId, before_generation: u64) {
        self.timers.insert((
            self.now,
            TimerEvent::RemovePresence { node, before_generation, from: Bytes::new() },
        ));
    }

    fn review_room(&mut self, name: &Bytes) {
        let is_empty = !self.presence.keys().any(|(room, ..)| room == name);
        let Some(room) = self.rooms.get_mut(name) else {
            return;
        };
        let details = &mut room.details;
        let is_old = |message: &ChatMessage| {
            message.cluster_time.0.saturating_add(details.keep_ms.saturating_mul(1_000_000))
                <= self.now.0
        };
        let remaining = (1..)
            .zip(&room.lines)
            .skip_while(|(number, message)| *number < details.first || is_old(message));
        details.first = remaining.map(|(number, _)| number).next().unwrap_or(details.last + 1);
        if details.first > details.last && details.owner.is_empty() && is_empty {
            self.rooms.remove(name);
            return;
        }
        let wait_ms = (details.keep_ms / 64).clamp(1000, REVIEW_INTERVAL_MS_MAX);
        room.next_review = ClusterTime(self.now.0 + wait_ms * 1_000_000);
        self.timers.insert((room.next_review, TimerEvent::ReviewRoom(name.clone())));
    }
}

impl Room {
    fn give_up(&mut self, guards_history: bool) {
        let details = &mut self.details;
        if details.is_private && guards_history {
            (details.topic, details.topic_by, details.topic_ms) = Default::default();
        }
        details.owner = Bytes::new();
        details.is_private = false;
    }

    /// Hides the oldest messages if there are too many.
    fn trim(&mut self) {
        let details = &mut self.details;
        details.first =
            details.first.max((details.last + 1).saturating_sub(details.keep_lines.into()));
    }
}
