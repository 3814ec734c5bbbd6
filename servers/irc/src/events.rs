//! Sends the events of the client's rooms as IRC messages.

use bytes::Bytes;
use chat::{
    ChatMessage, MessageKind, MessageStep, Page, PresenceStatus, UserAction,
    names::direct_room_users,
};
use chat_service::{Disconnect, EncodedMessage, RoomEvent, SubscriptionEvent};
use framework::error::ApiError;
use system_access::chat::{CatchUp, Unread, memory_of};

use crate::{
    client::{Client, ServeResult, source, text, trailing},
    line_stream::Disconnected,
};

/// The lines of a message are cached for other recipients up to about this size, in bytes.
const CACHED_BYTES_MAX: usize = 8 << 10;

impl Client {
    /// Sends this event to the client, followed by all other events that are queued by then.
    pub(crate) async fn handle_events(&mut self, event: SubscriptionEvent) -> ServeResult {
        let mut next = Some(event);
        while let Some(event) = next {
            match event {
                SubscriptionEvent::Events(batch) => {
                    for event in batch.iter() {
                        // On an error the client is disconnected. It reads what it missed after it has reconnected.
                        self.handle_event(event).await.map_err(|_| Disconnect::Lost)?;
                        // Events that arrived together are sent together, up to this size.
                        self.connection.flush_if_full().await?;
                    }
                }
                SubscriptionEvent::Lagged => self.catch_up().await.map_err(|_| Disconnect::Lost)?,
                SubscriptionEvent::PasswordChanged => {
                    if let Err(error) = self.chat.recheck_password().await {
                        self.connection.put_line(&format!("ERROR :{}", error.message()));
                        return Err(Disconnect::Lost);
                    }
                }
            }
            next = self.chat.subscription.try_next();
        }
        Ok(())
    }

    async fn handle_event(&mut self, event: &RoomEvent) -> Result<(), ApiError> {
        let room = event.room();
        match event {
            RoomEvent::Message { epoch, number, message, encoded, .. } => {
                match self.chat.subscription.advance_cursor(room, *epoch, *number) {
                    MessageStep::Duplicate => {}
                    MessageStep::MissingBefore => self.read_missed(room).await?,
                    MessageStep::Show if !self.chat.may_receive(room, message).await? => {}
                    MessageStep::Show => {
                        let is_own = message.user.eq_ignore_ascii_case(&self.chat.user);
                        let partner =
                            if is_own { Box::pin(self.partner_name(room)).await } else { None };
                        self.send_new_message(
                            room,
                            *epoch,
                            *number,
                            message,
                            encoded,
                            partner.as_deref(),
                        )
                        .await?;
                    }
                }
            }
            RoomEvent::Opened { .. } => {}
            // The event was already queued when the client left the room.
            _ if !self.chat.subscription.receives(room) => {}
            RoomEvent::Presence { users, .. } => {
                for (user, status, _) in users {
                    self.send_presence_change(room, user, *status).await?;
                }
            }
            RoomEvent::Action { user, action, .. } => self.handle_action(room, user, action),
            RoomEvent::Typing { user, is_typing, .. } => {
                let is_own = user.eq_ignore_ascii_case(&self.chat.user);
                if self.capabilities.has("message-tags") && !is_own {
                    let state = if *is_typing { "active" } else { "done" };
                    let target = if direct_room_users(room).is_some() {
                        self.nick()
                    } else {
                        self.target(room)
                    };
                    self.connection
                        .put_line(&format!("@+typing={state} {} TAGMSG {target}", source(user)));
                }
            }
            RoomEvent::SettingsChanged { .. } => self.refresh_channel(room).await?,
        }
        Ok(())
    }

    /// Sends a new message.
    async fn send_new_message(
        &mut self,
        room: &Bytes,
        epoch: u64,
        number: u64,
        message: &ChatMessage,
        encoded: &EncodedMessage,
        partner: Option<&str>,
    ) -> Result<(), Disconnected> {
        if self.mark_sent(room, number, message) {
            let cache = &encoded.other_protocol[self.capabilities.variant()];
            if let Some(lines) = cache.get() {
                self.connection.put_encoded(lines);
            } else {
                let mut lines = self.format_message(room, epoch, number, message, None, partner);
                let mut beginning = String::new();
                while beginning.len() < CACHED_BYTES_MAX
                    && let Some(line) = lines.next()
                {
                    beginning += &line;
                }
                self.connection.put_encoded(&beginning);
                // The users of a direct conversation see different names for it.
                if lines.is_empty() && direct_room_users(room).is_none() {
                    cache.get_or_init(|| beginning);
                }
                self.connection.feed(lines).await?;
            }
        }
        if message.kind == MessageKind::Kick {
            if message.kicks(&self.chat.user) {
                self.leave_channel(room);
            } else if let Some(channel) = self.channels.get_mut(room) {
                channel.people.remove(&message.subject);
            }
        }
        Ok(())
    }

    /// Notes that a message is sent to the client. Returns false if the client already displays it.
    fn mark_sent(&mut self, room: &Bytes, number: u64, message: &ChatMessage) -> bool {
        // Read positions are stored only for nicknames with a password.
        if self.chat.subscription.has_password() {
            match self.unread_positions.get_mut(room) {
                Some(position) => *position = number,
                None => drop(self.unread_positions.insert(room.clone(), number)),
            }
        }
        let is_own_echo =
            !self.own_messages.is_empty() && self.own_messages.remove(&(room.clone(), number));
        let is_own = message.user.eq_ignore_ascii_case(&self.chat.user);
        let is_to_self = direct_room_users(room).is_some_and(|(one, other)| one == other);
        // Without `echo-message`, clients mistake their own direct message from another connection for a message from
        // the other user.
        let would_confuse = is_own && direct_room_users(room).is_some();
        !is_own_echo && !would_confuse || is_to_self || self.capabilities.has("echo-message")
    }

    /// Like [`Client::send_history`], but leaves the room if the client was kicked meanwhile.
    async fn read_missed(&mut self, room: &Bytes) -> Result<(), ApiError> {
        if self.send_history(room).await? {
            self.remove_from_channel(room, "You were kicked");
        }
        Ok(())
    }

    /// Sends the next messages of a room until none is missing. Returns true if one of them says that the client was
    /// kicked.
    pub(crate) async fn send_history(&mut self, room: &Bytes) -> Result<bool, ApiError> {
        let mut batch = None;
        let mut was_kicked = false;
        let mut catch_up = CatchUp::default();
        let target = self.displayed_target(room).await;
        loop {
            let with_size = |page: Page| {
                let bytes = memory_of(&page.messages);
                (page, bytes)
            };
            let Unread { page, next, share: _share } =
                self.chat.read_unread(room, &mut catch_up, with_size).await?;
            self.chat.subscription.move_cursor(room, next);
            if page.messages.is_empty() {
                break;
            }
            if batch.is_none() {
                batch = Some(self.begin_batch("chathistory", &target));
            }
            for (number, message) in &page.messages {
                was_kicked |= message.kicks(&self.chat.user);
                if self.mark_sent(room, *number, message) {
                    let lines = self.format_message(
                        room,
                        page.epoch,
                        *number,
                        message,
                        batch.as_deref(),
                        Some(&target),
                    );
                    self.connection.feed(lines).await?;
                }
            }
        }
        if let Some(batch) = batch {
            self.end_batch(&batch);
        }
        Ok(was_kicked)
    }

    /// Begins an IRCv3 batch. Clients without the capability `batch` only get the messages in it.
    pub(crate) fn begin_batch(&mut self, kind: &str, target: &str) -> String {
        self.batch_count += 1;
        let batch = format!("b{}", self.batch_count);
        if self.capabilities.has("batch") {
            let target = if target.is_empty() { String::new() } else { format!(" {target}") };
            self.connection
                .put_line(&format!(":{} BATCH +{batch} {kind}{target}", self.server_name));
        }
        batch
    }

    pub(crate) fn end_batch(&mut self, batch: &str) {
        if self.capabilities.has("batch") {
            self.connection.put_line(&format!(":{} BATCH -{batch}", self.server_name));
        }
    }

    /// Sends a user's action to the client. The presence changes that follow are meant for other clients, and this
    /// client ignores them.
    fn handle_action(&mut self, room: &Bytes, user: &Bytes, action: &UserAction) {
        let is_own = user.eq_ignore_ascii_case(&self.chat.user);
        match action {
            UserAction::Left { .. } if is_own => {}
            UserAction::Left { reason, has_quit: true } => self.send_quit(user, &text(reason)),
            UserAction::Left { reason, has_quit: false } => {
                self.send_part(room, user, &text(reason));
            }
            UserAction::Renamed(new_user) => {
                let is_new_own = new_user.eq_ignore_ascii_case(&self.chat.user);
                let mut is_known = false;
                // Other connections of the client's user keep their nickname.
                let is_renamed = !is_own || is_new_own;
                for channel in self.channels.values_mut() {
                    if is_renamed && channel.people.rename(user, new_user) {
                        is_known = true;
                        for nicks in [&mut channel.operators, &mut channel.voices] {
                            if nicks.set(user, false) {
                                nicks.set(new_user, true);
                            }
                        }
                    }
                }
                if is_known && !is_new_own {
                    self.connection.put_line(&format!("{} NICK :{}", source(user), text(new_user)));
                }
            }
            UserAction::ChangedModes(modes) => self.send_changed_modes(room, user, modes),
            UserAction::Invited { target, room } => {
                if target.eq_ignore_ascii_case(&self.chat.user) {
                    let line = format!("{} INVITE {} #{}", source(user), self.nick(), text(room));
                    self.connection.put_line(&line);
                }
            }
            UserAction::Sent(message) => self.receive_unstored(room, user, message),
        }
    }

    /// Tells the client that a user has disconnected, unless it knows that already.
    fn send_quit(&mut self, user: &Bytes, reason: &str) {
        let mut was_known = false;
        for channel in self.channels.values_mut() {
            was_known |= channel.people.remove(user).is_some();
        }
        if was_known {
            self.connection.put_line(&format!("{} QUIT :{reason}", source(user)));
        }
    }

    /// Tells the client that a user has left a channel, unless it knows that already.
    fn send_part(&mut self, room: &Bytes, user: &Bytes, reason: &str) {
        let target = self.target(room);
        if let Some(channel) = self.channels.get_mut(room)
            && channel.people.remove(user).is_some()
        {
            let line = format!("{} PART {target}{}", source(user), trailing(reason));
            self.connection.put_line(&line);
        }
    }

    async fn send_presence_change(
        &mut self,
        room: &Bytes,
        user: &Bytes,
        status: Option<PresenceStatus>,
    ) -> Result<(), ApiError> {
        self.connection.flush_if_full().await?;
        let target = self.target(room);
        let is_own = user.eq_ignore_ascii_case(&self.chat.user);
        if is_own {
            return Ok(());
        }
        let Some(channel) = self.channels.get_mut(room) else {
            return Ok(());
        };
        let Some(status) = status else {
            // The user left without giving a reason, as happens with other protocols or when a node fails. Send `PART`
            // if the user is still connected, and `QUIT` otherwise.
            if channel.people.has(user) {
                match self.find_user(&text(user)).await? {
                    Some(_) => self.send_part(room, user, ""),
                    None => self.send_quit(user, "Connection closed"),
                }
            }
            return Ok(());
        };
        let previous = channel.people.insert(user, status);
        let source_prefix = source(user);
        if previous.is_none() {
            self.connection.put_line(&format!("{source_prefix} JOIN {target}"));
        }
        let has_changed = status != previous.unwrap_or(PresenceStatus::Online);
        if has_changed && self.capabilities.has("away-notify") {
            let away_message = match status {
                PresenceStatus::Online => String::new(),
                PresenceStatus::Away => match self.read_profile(user).await?.away_message {
                    away_message if away_message.is_empty() => " :Away".to_owned(),
                    away_message => format!(" :{}", text(&away_message)),
                },
            };
            self.connection.put_line(&format!("{source_prefix} AWAY{away_message}"));
        }
        Ok(())
    }

    /// Sends what the client missed while its queue was full.
    async fn catch_up(&mut self) -> Result<(), ApiError> {
        for room in self.chat.subscription.rooms_to_catch_up() {
            // The client may have lost access to the room meanwhile.
            self.refresh_channel(&room).await?;
            self.read_missed(&room).await?;
            if !self.channels.contains_key(&room) {
                continue;
            }
            let current = self.read_members(&room).await?;
            let previous = self.channels[&room].people.clone();
            for (user, _) in previous.iter().filter(|(user, _)| !current.has(user)) {
                self.send_presence_change(&room, user, None).await?;
            }
            for (user, status) in current.iter() {
                self.send_presence_change(&room, user, Some(*status)).await?;
            }
        }
        Ok(())
    }

    /// Tells the client that it was removed from a channel, in cases where the room contains no kick message.
    pub(crate) fn remove_from_channel(&mut self, room: &Bytes, reason: &str) {
        let line =
            format!(":{} KICK {} {} :{reason}", self.server_name, self.target(room), self.nick());
        self.connection.put_line(&line);
        self.leave_channel(room);
    }

    /// Sends changes of a channel's modes and operators, or removes the client if it is no longer allowed in the
    /// channel.
    async fn refresh_channel(&mut self, room: &Bytes) -> Result<(), ApiError> {
        if !self.channels.contains_key(room) {
            return Ok(());
        }
        let target = self.target(room);
        let server_name = self.server_name.clone();
        let details = match self.chat.local_room_details(room).await {
            Ok(details) => details,
            Err(error) if matches!(error.code(), "banned" | "private" | "key") => {
                self.remove_from_channel(room, error.message());
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        let operators = self.read_operators(room).await?;
        let Some(channel) = self.channels.get_mut(room) else {
            return Ok(());
        };
        let mut modes = Vec::new();
        if std::mem::replace(&mut channel.is_private, details.is_private) != details.is_private {
            modes.push(if details.is_private { "+i" } else { "-i" }.to_owned());
        }
        let previous = std::mem::replace(&mut channel.operators, operators.clone()).0;
        modes.extend(previous.difference(&operators.0).map(|name| format!("-o {}", text(name))));
        modes.extend(operators.0.difference(&previous).map(|name| format!("+o {}", text(name))));
        for mode in modes {
            self.connection.put_line(&format!(":{server_name} MODE {target} {mode}"));
        }
        Ok(())
    }
}
