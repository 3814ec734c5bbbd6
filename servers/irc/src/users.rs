//! Commands about users: WHO, WHOIS, WHOWAS, ISON, USERHOST, LUSERS and AWAY.

use bytes::Bytes;
use chat::{
    Presence, PresenceStatus, Profile, Query, Response, channel, modes::matches_mask, names::LOBBY,
};
use framework::error::ApiError;
use system_access::chat::errors::storage_error;

use crate::{
    channels::prefix,
    client::{Client, middle_parameter, parse_channel, short_text, shown_host, text},
    message::{LINE_BYTES, Message},
    modes::Nicks,
    server_time,
};

/// The maximum number of nicknames in one `ISON` or `USERHOST`: as many as fit into a line of 512 bytes.
const NICKS_MAX: usize = 256;

impl Client {
    /// A connected user: the nickname in the user's spelling, and the status.
    pub(crate) async fn find_user(
        &self,
        name: &str,
    ) -> Result<Option<(Bytes, PresenceStatus)>, ApiError> {
        let name = Bytes::copy_from_slice(name.as_bytes());
        if chat::names::is_user(&name)
            && let Response::Users(people) =
                self.chat.service.query_local(&Query::UserPresence { name }).await?
        {
            return Ok(people.into_iter().next().map(|presence| (presence.user, presence.status)));
        }
        Ok(None)
    }

    /// True if the nickname has a password.
    pub(crate) async fn has_account(&self, name: &str) -> Result<bool, ApiError> {
        let name = Bytes::copy_from_slice(name.as_bytes());
        if !chat::names::is_user(&name) {
            return Ok(false);
        }
        let owner = self.chat.service.query(&Query::NickOwner { name }).await?;
        Ok(matches!(owner, Response::NickOwner { password_hash, .. } if !password_hash.is_empty()))
    }

    /// A user's profile, which is empty for users of other protocols.
    pub(crate) async fn read_profile(&self, user: &[u8]) -> Result<Profile, ApiError> {
        let view = self.chat.service.local_view().await?;
        Ok(channel::profile(&view, user).map_err(storage_error)?.unwrap_or_default())
    }

    pub(crate) async fn handle_user_command(&mut self, message: &Message) -> Result<(), ApiError> {
        match message.command.as_str() {
            "AWAY" => {
                self.set_away(message.param(0).unwrap_or_default());
                Ok(())
            }
            "WHO" => self.reply_who(message.param(0).unwrap_or("*")).await,
            "WHOIS" => match message.params.last().filter(|name| !name.is_empty()) {
                Some(name) => self.reply_whois(name).await,
                None => {
                    self.reply("431", &["No nickname given"]);
                    Ok(())
                }
            },
            "WHOWAS" => self.reply_whowas(message).await,
            "LUSERS" => {
                // Wait, so that the count includes all users who have connected to this node so far.
                self.chat.service.wait_until_reported().await;
                self.reply_user_count().await
            }
            _ => self.reply_presence(message).await,
        }
    }

    fn set_away(&mut self, away_message: &str) {
        self.profile.away_message = Bytes::copy_from_slice(short_text(away_message).as_bytes());
        self.chat.set_profile(self.profile.clone());
        let is_away = !away_message.is_empty();
        let status = if is_away { PresenceStatus::Away } else { PresenceStatus::Online };
        self.chat.subscription.set_status(status);
        let (numeric, text) = if is_away {
            ("306", "You have been marked as being away")
        } else {
            ("305", "You are no longer marked as being away")
        };
        self.reply(numeric, &[text]);
    }

    /// Tells the client why a user is away.
    pub(crate) async fn reply_away(&mut self, nick: &str) -> Result<(), ApiError> {
        let away_message = self.read_profile(nick.as_bytes()).await?.away_message;
        let away_message =
            if away_message.is_empty() { "Away".to_owned() } else { text(&away_message) };
        self.reply("301", &[&middle_parameter(nick), &away_message]);
        Ok(())
    }

    async fn reply_who(&mut self, mask: &str) -> Result<(), ApiError> {
        let room = parse_channel(mask);
        let (people, operators, voices) = match &room {
            Some(room) if self.chat.is_hidden(room).await? => Default::default(),
            Some(room) => {
                let (people, operators) = self.visible_members(room).await?;
                let voices = match self.channels.get(room) {
                    Some(channel) => channel.voices.clone(),
                    None => self.read_voices(room).await?,
                };
                (people.iter().cloned().collect(), operators, voices)
            }
            None => (self.find_users(mask).await?, Nicks::default(), Nicks::default()),
        };
        let target = room.as_ref().map_or_else(|| "*".to_owned(), |room| self.target(room));
        let server_name = self.server_name.clone();
        let has_all = self.capabilities.has("multi-prefix");
        for (user, status) in people {
            self.connection.flush_if_full().await?;
            let profile = self.read_profile(&user).await?;
            let (user_name, real_name) = names_of(&profile, &user);
            let prefix = prefix(operators.has(&user), voices.has(&user), has_all);
            let user = text(&user);
            let flags = format!("{}{prefix}", away_flag(status));
            let host = shown_host(&user);
            let hops_and_name = format!("0 {real_name}");
            self.reply(
                "352",
                &[&target, &user_name, &host, &server_name, &user, &flags, &hops_and_name],
            );
        }
        self.reply("315", &[&middle_parameter(mask), "End of /WHO list"]);
        Ok(())
    }

    /// The connected users whose nickname matches a mask; `0` stands for all. A mask only finds users who share a
    /// channel with the client: all users have the mode `i`, invisible.
    async fn find_users(&self, mask: &str) -> Result<Vec<(Bytes, PresenceStatus)>, ApiError> {
        if !mask.contains(['*', '?']) && mask != "0" {
            return Ok(self.find_user(mask).await?.into_iter().collect());
        }
        let query = Query::Users { room: LOBBY, user: self.chat.user.clone() };
        let Response::Users(people) = self.chat.service.query_local(&query).await? else {
            return Ok(Vec::new());
        };
        let is_visible = |user: &Bytes| {
            *user == self.chat.user
                || self.channels.values().any(|channel| channel.people.has(user))
        };
        let matches = |person: &Presence| {
            (mask == "0" || matches_mask(mask.as_bytes(), &person.user)) && is_visible(&person.user)
        };
        Ok(people.into_iter().filter(matches).map(|person| (person.user, person.status)).collect())
    }

    async fn reply_whois(&mut self, name: &str) -> Result<(), ApiError> {
        match self.find_user(name).await? {
            None => self.reply("401", &[&middle_parameter(name), "No such nick"]),
            Some((user, status)) => {
                let profile = self.read_profile(&user).await?;
                let (user_name, real_name) = names_of(&profile, &user);
                // List only channels that the client has also joined, so that nobody can follow others around.
                let channels: Vec<String> = self
                    .channels
                    .iter()
                    .filter(|(_, channel)| channel.people.has(&user))
                    .map(|(room, channel)| {
                        let signs =
                            prefix(channel.operators.has(&user), channel.voices.has(&user), true);
                        format!("{signs}{}", self.target(room))
                    })
                    .collect();
                let user = text(&user);
                self.reply("311", &[&user, &user_name, &shown_host(&user), "*", &real_name]);
                self.reply_items("319", &[&user], &channels);
                if status == PresenceStatus::Away {
                    self.reply_away(&user).await?;
                }
                if self.has_account(&user).await? {
                    self.reply("330", &[&user, &user, "is logged in as"]);
                }
            }
        }
        self.reply("318", &[&middle_parameter(name), "End of /WHOIS list"]);
        Ok(())
    }

    async fn reply_whowas(&mut self, message: &Message) -> Result<(), ApiError> {
        let Some(name) = message.param(0) else {
            self.reply("431", &["No nickname given"]);
            return Ok(());
        };
        let limit =
            message.param(1).and_then(|limit| limit.parse().ok()).filter(|limit| *limit > 0);
        let read = self.chat.read_within_memory(|view| {
            let users = channel::former_users(view, name.as_bytes()).map_err(storage_error)?;
            let bytes = users.len() * LINE_BYTES;
            Ok((users, bytes))
        });
        let (former_users, _share) = read.await?;
        if former_users.is_empty() {
            self.reply("406", &[&middle_parameter(name), "There was no such nickname"]);
        }
        let server_name = self.server_name.clone();
        for former_user in former_users.into_iter().take(limit.unwrap_or(usize::MAX)) {
            let (user_name, real_name) = names_of(&former_user.profile, &former_user.user);
            let user = text(&former_user.user);
            self.reply("314", &[&user, &user_name, &shown_host(&user), "*", &real_name]);
            let time = server_time::format(former_user.time_ms);
            self.reply("312", &[&user, &server_name, &time]);
            self.connection.flush_if_full().await?;
        }
        self.reply("369", &[&middle_parameter(name), "End of /WHOWAS"]);
        Ok(())
    }

    /// `LUSERS`: how many users there are, on this node and in the cluster.
    pub(crate) async fn reply_user_count(&mut self) -> Result<(), ApiError> {
        let Response::Number(users) = self.chat.service.query_local(&Query::UserCount).await?
        else {
            return Ok(());
        };
        let nodes = self.chat.server.node.status().membership.members.len();
        let (local_users, [local_max, users_max]) = self.chat.service.count_users(users);
        // The cluster-wide count does not yet include users who have just connected.
        let users = users.max(local_users);
        let users_max = users_max.max(local_users);
        self.reply(
            "251",
            &[&format!("There are {users} users and 0 invisible on {nodes} servers")],
        );
        self.reply("255", &[&format!("I have {local_users} clients and {} servers", nodes - 1)]);
        for (numeric, scope, count, max) in
            [("265", "local", local_users, local_max), ("266", "global", users, users_max)]
        {
            let sentence = format!("Current {scope} users: {count}, max: {max}");
            self.reply(numeric, &[&count.to_string(), &max.to_string(), &sentence]);
        }
        Ok(())
    }

    async fn reply_presence(&mut self, message: &Message) -> Result<(), ApiError> {
        if message.params.is_empty() {
            self.reply_missing_parameters(message);
            return Ok(());
        }
        let mut users = Vec::new();
        let nicks = message.params.iter().flat_map(|param| param.split(' '));
        for name in nicks.filter(|name| !name.is_empty()).take(NICKS_MAX) {
            users.extend(self.find_user(name).await?);
        }
        let numeric = if message.command == "ISON" { "303" } else { "302" };
        if users.is_empty() {
            self.reply(numeric, &[""]);
            return Ok(());
        }
        let users = users.iter();
        if message.command == "ISON" {
            let names: Vec<String> = users.map(|(user, _)| text(user)).collect();
            self.reply_items(numeric, &[], &names);
            return Ok(());
        }
        let entries = users.map(|(user, status)| {
            let user = text(user);
            let sign = if *status == PresenceStatus::Away { '-' } else { '+' };
            format!("{user}={sign}{user}@{}", shown_host(&user))
        });
        let entries: Vec<String> = entries.take(5).collect();
        self.reply_items(numeric, &[], &entries);
        Ok(())
    }
}

/// The user name and the real name to show for a user.
fn names_of(profile: &Profile, user: &[u8]) -> (String, String) {
    let [user_name, real_name] = [&profile.user_name, &profile.real_name]
        .map(|name| if name.is_empty() { text(user) } else { text(name) });
    (user_name, real_name)
}

const fn away_flag(status: PresenceStatus) -> &'static str {
    match status {
        PresenceStatus::Online => "H",
        PresenceStatus::Away => "G",
    }
}
