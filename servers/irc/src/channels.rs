//! Commands about channels: JOIN, PART, TOPIC, NAMES, KICK and INVITE.

use bytes::Bytes;
use chat::{Flag, PresenceStatus, Query, Response, Role, RoomChange, RoomDetails, channel};
use framework::error::ApiError;
use system_access::chat::ResumeFrom;
use system_access::chat::errors::storage_error;

use crate::{
    channel_users::ChannelUsers,
    client::{Client, middle_parameter, parse_channel, short_text, source, text, trailing},
    message::Message,
    modes::Nicks,
};

/// A channel that the client has joined, as the client knows it.
#[derive(Debug, Default)]
pub(crate) struct Channel {
    pub(crate) people: ChannelUsers,
    pub(crate) operators: Nicks,
    pub(crate) voices: Nicks,
    pub(crate) is_private: bool,
}

impl Client {
    pub(crate) async fn handle_channel_command(
        &mut self,
        message: &Message,
    ) -> Result<(), ApiError> {
        let Some(first) = message.param(0) else {
            match message.command.as_str() {
                "LIST" => return self.reply_list("").await,
                "NAMES" => self.reply("366", &["*", "Name the channels, or see them with /LIST"]),
                _ => self.reply_missing_parameters(message),
            }
            return Ok(());
        };
        match message.command.as_str() {
            "JOIN" if first == "0" => {
                let rooms: Vec<Bytes> = self.channels.keys().cloned().collect();
                rooms.iter().for_each(|room| self.part_channel(room, ""));
                Ok(())
            }
            "LIST" => self.reply_list(first).await,
            "INVITE" => self.handle_invite(message).await,
            "JOIN" | "PART" | "NAMES" => self.handle_channel_list(message, first).await,
            "KICK" => self.handle_kick(message, first).await,
            _ => {
                let Some(room) = parse_channel(first) else {
                    if message.command == "MODE" {
                        return self.handle_user_mode(first).await;
                    }
                    self.reply("403", &[&middle_parameter(first), "No such channel"]);
                    return Ok(());
                };
                match message.command.as_str() {
                    "MODE" => self.handle_mode(message, &room).await,
                    _ if !self.require_membership(&room).await? => Ok(()),
                    _ => self.handle_topic(message, &room).await,
                }
            }
        }
    }

    /// Handles a command with a list of channels. For `JOIN`, a second list has their keys.
    async fn handle_channel_list(
        &mut self,
        message: &Message,
        names: &str,
    ) -> Result<(), ApiError> {
        let mut keys = message.params.get(1).map_or("", String::as_str).split(',');
        for name in names.split(',').filter(|name| !name.is_empty()) {
            self.connection.flush_if_full().await?;
            let key = keys.next().unwrap_or_default();
            let Some(room) = parse_channel(name) else {
                if message.command == "NAMES" {
                    self.reply("366", &[&middle_parameter(name), "End of /NAMES list"]);
                } else {
                    self.reply("403", &[&middle_parameter(name), "No such channel"]);
                }
                continue;
            };
            match message.command.as_str() {
                "JOIN" => {
                    if let Err(error) = self.join_channel(&room, key).await {
                        self.reply_error(&message.command, name, &error);
                    }
                }
                "NAMES" => self.reply_names(&room).await?,
                _ if !self.require_membership(&room).await? => {}
                _ => self.part_channel(&room, message.param(1).unwrap_or_default()),
            }
        }
        Ok(())
    }

    /// True if the client has joined the channel; otherwise it gets an error.
    pub(crate) async fn require_membership(&mut self, room: &Bytes) -> Result<bool, ApiError> {
        let is_member = self.channels.contains_key(room);
        if !is_member {
            let target = self.target(room);
            let details = self.chat.local_room_details(room).await;
            match self.chat.check_secrecy(room).await.and(details) {
                Err(error) if error.code() == "not_found" => {
                    self.reply("403", &[&target, "No such channel"]);
                }
                _ => self.reply("442", &[&target, "You are not in that channel"]),
            }
        }
        Ok(is_member)
    }

    async fn join_channel(&mut self, room: &Bytes, key: &str) -> Result<(), ApiError> {
        if self.channels.contains_key(room) {
            return Ok(());
        }
        // Clients that support `CHATHISTORY` request the history themselves.
        let requests_history = self.capabilities.has("draft/chathistory");
        let resume_from = if self.chat.subscription.has_password() && !requests_history {
            ResumeFrom::LastRead
        } else {
            ResumeFrom::Now
        };
        let details = self.chat.enter_room(room, resume_from, Some(key)).await?.details;
        let channel = Channel { is_private: details.is_private, ..Channel::default() };
        self.channels.insert(room.clone(), channel);
        self.connection.put_line(&format!(
            "{} JOIN {}",
            source(&self.chat.user),
            self.target(room)
        ));
        if !details.topic.is_empty() {
            self.reply_topic(&details);
        }
        self.load_members(room).await?;
        self.reply_names(room).await?;
        self.send_history(room).await.map(drop)
    }

    fn part_channel(&mut self, room: &Bytes, reason: &str) {
        let source = source(&self.chat.user);
        let target = self.target(room);
        let reason = short_text(reason);
        self.connection.put_line(&format!("{source} PART {target}{}", trailing(reason)));
        self.chat.give_reason(Some(room), reason);
        self.leave_channel(room);
    }

    /// Leaves a channel without a message to the client.
    pub(crate) fn leave_channel(&mut self, room: &Bytes) {
        self.channels.remove(room);
        self.record_as_read(room);
        self.chat.subscription.leave_room(room);
    }

    /// Loads the users of a channel and its operators.
    async fn load_members(&mut self, room: &Bytes) -> Result<(), ApiError> {
        let user = self.chat.user.clone();
        let people = self.read_members(room).await?;
        let operators = self.read_operators(room).await?;
        let voices = self.read_voices(room).await?;
        if let Some(channel) = self.channels.get_mut(room) {
            channel.people = people;
            channel.voices = voices;
            if !channel.people.has(&user) {
                channel.people.insert(&user, self.chat.subscription.status);
            }
            channel.operators = operators;
        }
        Ok(())
    }

    pub(crate) async fn read_members(&self, room: &Bytes) -> Result<ChannelUsers, ApiError> {
        let query = Query::Users { room: room.clone(), user: self.chat.user.clone() };
        Ok(match self.chat.service.query_local(&query).await? {
            Response::Users(people) => {
                ChannelUsers::of(people.into_iter().map(|member| (member.user, member.status)))
            }
            _ => ChannelUsers::default(),
        })
    }

    pub(crate) async fn read_operators(&self, room: &Bytes) -> Result<Nicks, ApiError> {
        let query = Query::Operators { room: room.clone(), user: self.chat.user.clone() };
        Ok(match self.chat.service.query_local(&query).await? {
            Response::Names(names) => Nicks(names.into_iter().collect()),
            _ => Nicks::default(),
        })
    }

    pub(crate) async fn read_voices(&self, room: &Bytes) -> Result<Nicks, ApiError> {
        let view = self.chat.service.local_view().await?;
        let names = channel::users_with_voice(&view, room).map_err(storage_error)?;
        Ok(Nicks(names.into_iter().collect()))
    }

    /// Returns the users of a channel and its operators. There are none if the channel does not exist or the client may
    /// not see who is in it.
    pub(crate) async fn visible_members(
        &self,
        room: &Bytes,
    ) -> Result<(ChannelUsers, Nicks), ApiError> {
        let members = async {
            self.chat.check_secrecy(room).await?;
            self.read_members(room).await
        };
        let people = match members.await {
            Err(error) if matches!(error.code(), "not_found" | "private" | "banned" | "key") => {
                return Ok(Default::default());
            }
            people => people?,
        };
        Ok((people, self.read_operators(room).await?))
    }

    async fn reply_names(&mut self, room: &Bytes) -> Result<(), ApiError> {
        let target = self.target(room);
        let view = self.chat.service.local_view().await?;
        let modes = channel::room_modes(&view, room).map_err(storage_error)?;
        let (people, operators, voices) = match self.channels.get(room) {
            Some(Channel { people, operators, voices, .. }) => {
                (people.clone(), operators.clone(), voices.clone())
            }
            None if self.chat.is_hidden(room).await? => Default::default(),
            None => {
                let (people, operators) = self.visible_members(room).await?;
                (people, operators, self.read_voices(room).await?)
            }
        };
        let has_all = self.capabilities.has("multi-prefix");
        let has_hosts = self.capabilities.has("userhost-in-names");
        let names: Vec<String> = people
            .iter()
            .map(|(user, _)| {
                let prefix = prefix(operators.has(user), voices.has(user), has_all);
                let name = if has_hosts { source(user).split_off(1) } else { text(user) };
                format!("{prefix}{name}")
            })
            .collect();
        let symbol = if modes.has(Flag::Secret) { "@" } else { "=" };
        self.reply_items("353", &[symbol, &target], &names);
        self.reply("366", &[&target, "End of /NAMES list"]);
        Ok(())
    }

    fn reply_topic(&mut self, details: &RoomDetails) {
        let target = self.target(&details.room);
        let by = text(&details.topic_by);
        self.reply("332", &[&target, &text(&details.topic)]);
        self.reply("333", &[&target, &by, &(details.topic_ms / 1000).to_string()]);
    }

    async fn handle_topic(&mut self, message: &Message, room: &Bytes) -> Result<(), ApiError> {
        if let Some(topic) = message.params.get(1) {
            let topic = Bytes::copy_from_slice(topic.as_bytes());
            return self.chat.change_room(room, RoomChange::Topic(topic)).await;
        }
        let details = self.chat.room_details(room).await?;
        if details.topic.is_empty() {
            self.reply("331", &[&self.target(room), "No topic is set"]);
        } else {
            self.reply_topic(&details);
        }
        Ok(())
    }

    /// `KICK` names either one channel and a list of users, or one channel per user.
    async fn handle_kick(&mut self, message: &Message, channels: &str) -> Result<(), ApiError> {
        let Some(nicks) = message.param(1) else {
            self.reply_missing_parameters(message);
            return Ok(());
        };
        let reason =
            message.param(2).map_or_else(|| self.nick(), |reason| short_text(reason).to_owned());
        let mut channels = channels.split(',');
        let mut channel = channels.next().unwrap_or_default();
        for (index, nick) in nicks.split(',').filter(|nick| !nick.is_empty()).enumerate() {
            if index > 0 {
                channel = channels.next().unwrap_or(channel);
            }
            let Some(room) = parse_channel(channel) else {
                self.reply("403", &[&middle_parameter(channel), "No such channel"]);
                continue;
            };
            if !self.require_membership(&room).await? {
                continue;
            }
            let target = Bytes::copy_from_slice(nick.as_bytes());
            let reason = reason.clone().into();
            match self.chat.change_room(&room, RoomChange::Kick { target, reason }).await {
                Err(error) if error.code() == "not_found" => {
                    let nick = middle_parameter(nick);
                    if self.find_user(&nick).await?.is_some() {
                        let channel = self.target(&room);
                        self.reply("441", &[&nick, &channel, "They are not in that channel"]);
                    } else {
                        self.reply("401", &[&nick, "No such nick"]);
                    }
                }
                Err(error) => self.reply_error(&message.command, channel, &error),
                Ok(()) => {}
            }
        }
        Ok(())
    }

    /// An invited user may enter the channel, and is told so.
    async fn handle_invite(&mut self, message: &Message) -> Result<(), ApiError> {
        let Some((nick, channel)) = message.param(0).zip(message.param(1)) else {
            self.reply_missing_parameters(message);
            return Ok(());
        };
        let Some(room) = parse_channel(channel) else {
            self.reply("403", &[&middle_parameter(channel), "No such channel"]);
            return Ok(());
        };
        if !self.require_membership(&room).await? {
            return Ok(());
        }
        let target = self.target(&room);
        let user = Bytes::copy_from_slice(nick.as_bytes());
        let Some((_, status)) = self.find_user(nick).await? else {
            self.reply("401", &[&middle_parameter(nick), "No such nick"]);
            return Ok(());
        };
        let view = self.chat.service.local_view().await?;
        let modes = channel::room_modes(&view, &room).map_err(storage_error)?;
        let is_operator =
            self.channels.get(&room).is_some_and(|channel| channel.operators.has(&self.chat.user));
        // In an invite-only channel, skip this check for non-operators: they are refused below, whomever they invite.
        let may_invite = is_operator || !modes.has(Flag::InviteOnly);
        if may_invite && self.read_members(&room).await?.has(&user) {
            self.reply("443", &[&middle_parameter(nick), &target, "They are in that channel"]);
            return Ok(());
        }
        let change = if self.chat.require_modes().is_ok() {
            RoomChange::Invite(user)
        } else {
            RoomChange::Role { target: user, role: Role::Member }
        };
        if let Err(error) = self.chat.change_room(&room, change).await {
            self.reply_error(&message.command, &target, &error);
            return Ok(());
        }
        self.reply_words("341", &[middle_parameter(nick), target]);
        if status == PresenceStatus::Away {
            self.reply_away(nick).await?;
        }
        Ok(())
    }
}

/// The prefix of a nickname that marks an operator or a voiced user. Only some clients understand both prefixes at
/// once.
pub(crate) const fn prefix(is_operator: bool, has_voice: bool, has_all: bool) -> &'static str {
    match (is_operator, has_voice) {
        (true, true) if has_all => "@+",
        (true, _) => "@",
        (false, true) => "+",
        (false, false) => "",
    }
}
