//! [`Client`]: an IRC connection, from registration to disconnection.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use chat::{
    Profile, TOPIC_BYTES_MAX,
    modes::HOST_PREFIX,
    names::{is_group_room, other_user},
};
use chat_service::Disconnect;
use event_loop::sleep_until_deadline;
use framework::{ClientInfo, error::ApiError, origin::is_http_line, server::wait_for_stop};
use system_access::chat::ChatClient;
use system_access::chat::ChatServer;
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval},
};

use crate::{
    COMMANDS,
    capabilities::Capabilities,
    channels::Channel,
    line_stream::{Disconnected, LineStream, ReadLine},
    message::{LINE_BYTES, Message, has_long_tags, join_words},
    registration::Registration,
};

/// How often to check whether a client needs a `PING`.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// A client that has been silent for this long gets a `PING`.
const PING_AFTER: Duration = Duration::from_secs(60);
/// A client that has been silent for this long is disconnected.
const PING_TIMEOUT: Duration = Duration::from_secs(150);
/// The minimum time between checks of which messages a client has read. If its node fails, the messages that the client
/// received since the last check are delivered again.
const READ_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The commands that send messages. They do not depend on the client's presence.
const MESSAGE_COMMANDS: [&str; 3] = ["NOTICE", "PRIVMSG", "TAGMSG"];
/// How long a client may take to register.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest name of a server, in bytes (RFC 2812, section 1.1).
const SERVER_NAME_BYTES_MAX: usize = 63;
/// The maximum number of bytes of a client's parameter that a reply echoes. Every valid name is shorter.
const ECHOED_BYTES_MAX: usize = 128;

/// An IRC client.
pub(crate) struct Client {
    pub(crate) chat: ChatClient,
    pub(crate) connection: LineStream,
    pub(crate) capabilities: Capabilities,
    /// The node's name in messages.
    pub(crate) server_name: String,
    pub(crate) registration: Registration,
    /// What the user says about themselves.
    pub(crate) profile: Profile,
    /// True after registration: `NICK` and `USER` were accepted.
    pub(crate) is_registered: bool,
    /// The channels that the client has joined.
    pub(crate) channels: BTreeMap<Bytes, Channel>,
    /// Messages that this connection has posted and that have not come back as events yet.
    pub(crate) own_messages: BTreeSet<(Bytes, u64)>,
    /// The last message of each room that was sent since the last `PING`.
    pub(crate) unread_positions: BTreeMap<Bytes, u64>,
    /// The token of the unanswered `PING`, and the messages that its `PONG` will confirm as read.
    pending_ping: Option<(String, BTreeMap<Bytes, u64>)>,
    /// When the last `PING` was sent.
    pinged_at: Instant,
    /// True if the client has joined or left something, or changed its status, since the last [`Client::settle`].
    pub(crate) has_changed_presence: bool,
    /// How many IRCv3 batches were begun.
    pub(crate) batch_count: u64,
}

/// An error ends the connection.
pub(crate) type ServeResult = Result<(), Disconnect>;

impl From<Disconnected> for Disconnect {
    fn from(Disconnected: Disconnected) -> Self {
        Self::Lost
    }
}

impl Client {
    pub(crate) async fn connect(
        node_server: &Arc<ChatServer>,
        client_info: &Arc<ClientInfo>,
        connection: LineStream,
    ) -> Self {
        Self {
            chat: ChatClient::connect(node_server, client_info).await,
            connection,
            capabilities: Capabilities::default(),
            server_name: server_name_of(&node_server.name),
            registration: Registration::default(),
            profile: Profile::default(),
            is_registered: false,
            channels: BTreeMap::new(),
            own_messages: BTreeSet::new(),
            unread_positions: BTreeMap::new(),
            pending_ping: None,
            pinged_at: Instant::now(),
            has_changed_presence: false,
            batch_count: 0,
        }
    }

    /// Serves the client until it disconnects or the node stops.
    pub(crate) async fn serve(mut self, stop: watch::Receiver<bool>) {
        let mut disconnect = self.run(stop).await.err().unwrap_or(Disconnect::Closed);
        if disconnect == Disconnect::Closed {
            let rooms: Vec<Bytes> = self.sent_rooms();
            rooms.iter().for_each(|room| self.record_as_read(room));
        } else if !self.chat.subscription.has_password() && !self.registration.has_password() {
            // Without a password, a later client could not prove that it is the same user, so release the nickname at
            // once.
            self.chat.give_reason(None, "Connection lost");
            disconnect = Disconnect::Closed;
        }
        if disconnect == Disconnect::Lost {
            self.connection.close().await;
            self.chat.subscription.disconnect(disconnect).await;
        } else {
            // Close the connection last, so that the client can then reconnect with the same nickname.
            let service = Arc::clone(&self.chat.service);
            self.chat.subscription.disconnect(disconnect).await;
            service.wait_until_reported().await;
            self.connection.close().await;
        }
    }

    async fn run(&mut self, mut stop: watch::Receiver<bool>) -> ServeResult {
        let connected_at = Instant::now();
        let mut last_received_at = connected_at;
        let server = Arc::clone(&self.chat.server);
        let mut ticks = interval(CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let may_ping_at = self.pinged_at + READ_CHECK_INTERVAL;
            let has_unread = self.pending_ping.is_none() && !self.unread_positions.is_empty();
            // Large futures are boxed, so that idle connections need little memory.
            tokio::select! {
                read_line = self.connection.next() => {
                    last_received_at = Instant::now();
                    Box::pin(self.handle_line(read_line?)).await?;
                }
                event = self.chat.subscription.next(), if self.is_registered => {
                    Box::pin(self.handle_events(event)).await?;
                }
                _ = ticks.tick() => {
                    let is_late = !self.is_registered && connected_at.elapsed() > REGISTRATION_TIMEOUT;
                    if is_late || last_received_at.elapsed() > PING_TIMEOUT {
                        self.connection.put_line("ERROR :Ping timeout");
                        return Err(Disconnect::Lost);
                    }
                    self.ping_if_needed(last_received_at.elapsed() > PING_AFTER);
                }
                () = sleep_until_deadline(has_unread.then_some(may_ping_at)) => self.ping_if_needed(false),
                _ = server.wait_for_dismissal() => {
                    self.connection.put_line("ERROR :This node has lost contact with the cluster or has fallen behind. \
                                              Reconnect to another node.");
                    return Err(Disconnect::Lost);
                }
                () = wait_for_stop(&mut stop) => {
                    self.connection.put_line("ERROR :This node is stopping. Reconnect to another node.");
                    return Err(Disconnect::Lost);
                }
            }
            self.connection.flush().await?;
        }
    }

    /// Sends a `PING` if the client is silent or has received messages. The `PONG` proves that it has read what was
    /// sent before.
    fn ping_if_needed(&mut self, is_silent: bool) {
        if self.pending_ping.is_none()
            && self.is_registered
            && (is_silent || !self.unread_positions.is_empty())
        {
            let token = format!("{:08x}", self.chat.service.new_connection_number());
            self.connection.put_line(&format!("PING :{token}"));
            self.pinged_at = Instant::now();
            self.pending_ping = Some((token, std::mem::take(&mut self.unread_positions)));
        }
    }

    /// The rooms from which the client has received messages since it last answered a `PING`.
    fn sent_rooms(&self) -> Vec<Bytes> {
        let pending = self.pending_ping.iter().flat_map(|(_, positions)| positions.keys());
        self.unread_positions.keys().chain(pending).cloned().collect()
    }

    /// Marks all messages of a room that were sent to the client as read, because the client is leaving cleanly.
    pub(crate) fn record_as_read(&mut self, room: &Bytes) {
        let pending = self.pending_ping.as_mut().and_then(|(_, positions)| positions.remove(room));
        if let Some(number) = self.unread_positions.remove(room).or(pending) {
            self.record_last_read([(room.clone(), number)].into());
        }
    }

    fn record_last_read(&self, unread_positions: BTreeMap<Bytes, u64>) {
        if !self.chat.subscription.has_password() {
            return;
        }
        for (room, number) in unread_positions {
            self.chat.service.record_last_read(&room, &self.chat.user, number);
        }
    }

    /// Waits until other users can see what the client has done, and this node has applied what they have done.
    async fn settle(&mut self) {
        self.chat.service.synchronize(std::mem::take(&mut self.has_changed_presence)).await;
    }

    /// Answers a `PING`. First the client is sent all events that any node had confirmed by the time the `PING`
    /// arrived.
    async fn answer_ping(&mut self, token: &str) -> ServeResult {
        if self.is_registered {
            self.settle().await;
            self.chat.service.wait_until_broadcast().await;
            if let Some(events) = self.chat.subscription.try_next() {
                self.handle_events(events).await?;
            }
        }
        self.connection.put_line(&format!(":{0} PONG {0} :{token}", self.server_name));
        Ok(())
    }

    async fn handle_line(&mut self, read_line: ReadLine) -> ServeResult {
        self.chat.client_info.throttle().await;
        let line = match read_line {
            ReadLine::Line(line) => line,
            ReadLine::TooLong => {
                self.reply("417", &["Input line was too long"]);
                return Ok(());
            }
            ReadLine::NotText => {
                let reason =
                    "Messages must be UTF-8. Change the encoding in your client's settings.";
                let line = format!(":{} FAIL * INVALID_UTF8 :{reason}", self.server_name);
                self.connection.put_line(&line);
                return Ok(());
            }
        };
        if is_http_line(line.as_bytes()) {
            self.connection.put_line("ERROR :This port speaks IRC, not HTTP.");
            return Err(Disconnect::Closed);
        }
        if has_long_tags(&line) {
            self.reply("417", &["Input line was too long"]);
            return Ok(());
        }
        let Some(message) = Message::parse(&line) else {
            return Ok(());
        };
        let command = message.command.as_str();
        if !COMMANDS.contains(&command) {
            if self.is_registered {
                self.reply("421", &[&middle_parameter(command), "Unknown command"]);
            } else {
                self.reply_not_registered();
            }
            return Ok(());
        }
        match command {
            "QUIT" => {
                let reason = short_text(message.param(0).unwrap_or_default());
                self.chat.give_reason(None, reason);
                self.connection.put_line(&format!("ERROR :Closing connection: {reason}"));
                return Err(Disconnect::Closed);
            }
            "PING" => match message.param(0) {
                Some(token) => self.answer_ping(token).await?,
                None => self.reply("409", &["No origin specified"]),
            },
            "PONG" => {
                let answers_ping = self
                    .pending_ping
                    .as_ref()
                    .is_some_and(|(token, _)| message.params.contains(token));
                if answers_ping && let Some((_, unread_positions)) = self.pending_ping.take() {
                    self.record_last_read(unread_positions);
                }
            }
            _ => {
                if let Err(error) = self.dispatch(&message).await {
                    self.reply_error(&message.command, message.param(0).unwrap_or("*"), &error);
                }
            }
        }
        Ok(())
    }

    async fn dispatch(&mut self, message: &Message) -> Result<(), ApiError> {
        if self.handle_registration(message).await? {
            return Ok(());
        }
        if !self.is_registered {
            self.reply_not_registered();
            return Ok(());
        }
        let changes_presence = ["AWAY", "JOIN", "PART"].contains(&message.command.as_str());
        if !changes_presence && !MESSAGE_COMMANDS.contains(&message.command.as_str()) {
            // The response includes the client's own changes, and those that others have made before.
            self.settle().await;
        }
        self.has_changed_presence |= changes_presence;
        match message.command.as_str() {
            "JOIN" | "PART" | "TOPIC" | "NAMES" | "LIST" | "MODE" | "KICK" | "INVITE" => {
                self.handle_channel_command(message).await
            }
            "PRIVMSG" | "NOTICE" | "TAGMSG" => self.handle_message(message).await,
            "CHATHISTORY" => self.chat_history(message).await,
            "WHO" | "WHOIS" | "WHOWAS" | "ISON" | "USERHOST" | "LUSERS" | "AWAY" => {
                self.handle_user_command(message).await
            }
            "MOTD" => self.reply_no_motd(),
            "OPER" => {
                self.reply("491", &["This server has no operators, only channels have them"]);
                Ok(())
            }
            "HELP" | "INFO" => {
                self.reply_about(message);
                Ok(())
            }
            "VERSION" => {
                let server = self.server_name.clone();
                self.reply(
                    "351",
                    &[&format!("archipel-{}", env!("CARGO_PKG_VERSION")), &server, ""],
                );
                Ok(())
            }
            "TIME" => {
                let server = self.server_name.clone();
                let now = crate::server_time::format(host_io::wall_ms());
                self.reply("391", &[&server, &now]);
                Ok(())
            }
            command => unreachable!("{command} is in COMMANDS but has no handler"),
        }
    }

    /// `HELP` and `INFO`: where the documentation is, and what the server can do.
    fn reply_about(&mut self, message: &Message) {
        let commands = COMMANDS.join(" ");
        let subject = middle_parameter(message.param(0).unwrap_or("*"));
        if message.command == "INFO" {
            self.reply(
                "371",
                &["archipel is a chat on several nodes, for browsers and IRC clients"],
            );
            self.reply("374", &["End of /INFO list"]);
        } else {
            self.reply("704", &[&subject, "These commands are supported:"]);
            self.reply("705", &[&subject, &commands]);
            self.reply(
                "706",
                &[&subject, "`archipel docs chat` describes the differences from other servers"],
            );
        }
    }

    fn reply_not_registered(&mut self) {
        self.reply("451", &["You have not registered: send NICK, then USER"]);
    }

    /// The client's nickname in replies; `*` before registration.
    pub(crate) fn nick(&self) -> String {
        if self.is_registered { text(&self.chat.user) } else { "*".to_owned() }
    }

    /// Sends a numeric reply (RFC 2812, section 5). Only the last parameter may contain spaces.
    pub(crate) fn reply(&mut self, numeric: &str, params: &[&str]) {
        let (last, middle_params) = params.split_last().expect("a reply has a text");
        let mut line = format!(":{} {numeric} {}", self.server_name, self.nick());
        middle_params.iter().for_each(|param| line = format!("{line} {param}"));
        self.connection.put_line(&format!("{line} :{last}"));
    }

    /// Sends a numeric reply whose last parameter is a list, on as many lines as the items need. Sends nothing for an
    /// empty list.
    pub(crate) fn reply_items(&mut self, numeric: &str, params: &[&str], items: &[String]) {
        let mut head = format!(":{} {numeric} {}", self.server_name, self.nick());
        params.iter().for_each(|param| head = format!("{head} {param}"));
        self.put_list(&head, items);
    }

    /// Sends lines that begin with `head`, each with as many items in its last parameter as fit.
    pub(crate) fn put_list(&mut self, head: &str, items: &[impl AsRef<str>]) {
        for list in join_words(items, LINE_BYTES - head.len() - " :".len()) {
            self.connection.put_line(&format!("{head} :{list}"));
        }
    }

    /// Sends a numeric reply whose parameters are all single words.
    pub(crate) fn reply_words(&mut self, numeric: &str, words: &[impl AsRef<str>]) {
        let mut line = format!(":{} {numeric} {}", self.server_name, self.nick());
        words.iter().for_each(|word| line = format!("{line} {}", word.as_ref()));
        self.connection.put_line(&line);
    }

    /// Reports an error with the matching IRC numeric.
    pub(crate) fn reply_error(&mut self, command: &str, target: &str, error: &ApiError) {
        if command == "NOTICE" {
            // A `NOTICE` never gets a reply, so that bots do not answer each other forever.
            return;
        }
        let target = middle_parameter(target);
        let is_message = MESSAGE_COMMANDS.contains(&command);
        let numeric = match error.code() {
            "banned" | "private" | "key" | "moderated" if is_message => "404",
            "key" => "475",
            "room_full" => "471",
            "many_masks" => "478",
            "bad_name" => "432",
            "taken" => "433",
            "who" if command == "NICK" => "433",
            "who" => "464",
            "banned" => "474",
            "private" => "473",
            "auth" => "482",
            "not_found" if target.starts_with('#') => "403",
            "not_found" => "401",
            "bad_room" => "403",
            "too_many" => "405",
            _ => {
                self.reply("400", &[&middle_parameter(command), error.message()]);
                return;
            }
        };
        self.reply(numeric, &[&target, error.message()]);
    }

    /// Reports that a command needs more parameters.
    pub(crate) fn reply_missing_parameters(&mut self, message: &Message) {
        self.reply("461", &[&middle_parameter(&message.command), "Not enough parameters"]);
    }

    /// The name under which this client sees a room: a channel or a nickname.
    pub(crate) fn target(&self, room: &Bytes) -> String {
        other_user(room, &self.chat.user).map_or_else(|| format!("#{}", text(room)), text)
    }

    /// The nickname of the other user in a direct conversation, in that user's own spelling; `None` for a channel. The
    /// room's name contains the nickname only in lower case.
    pub(crate) async fn partner_name(&self, room: &Bytes) -> Option<String> {
        let name = Bytes::copy_from_slice(other_user(room, &self.chat.user)?);
        match self.chat.service.query_local(&chat::Query::NickOwner { name }).await {
            Ok(chat::Response::NickOwner { name, .. }) => Some(text(&name)),
            _ => Some(self.target(room)),
        }
    }

    /// Like [`Client::target`], but for a direct conversation, returns the nickname as the other user spells it.
    pub(crate) async fn displayed_target(&self, room: &Bytes) -> String {
        self.partner_name(room).await.unwrap_or_else(|| self.target(room))
    }

    /// The room that a target names: a channel, or the direct conversation with a user.
    pub(crate) fn room_of_target(&self, target: &str) -> Bytes {
        match target.strip_prefix('#') {
            Some(name) => self.chat.parse_room(name.trim_start_matches('@')),
            None => self.chat.parse_room(&format!("@{target}")),
        }
    }
}

/// The name of a node in messages. It is limited, so that every reply has room for its parameters.
fn server_name_of(node_name: &str) -> String {
    const DOMAIN: &str = ".archipel";
    let name = &node_name[..node_name.floor_char_boundary(SERVER_NAME_BYTES_MAX - DOMAIN.len())];
    name.replace([' ', ':', '!', '@'], "_") + DOMAIN
}

/// The room of a channel name; nothing if the name is not valid.
pub(crate) fn parse_channel(name: &str) -> Option<Bytes> {
    let room = chat::names::casefold(name.strip_prefix('#')?.as_bytes());
    is_group_room(&room).then_some(room)
}

/// The source at the beginning of a message, `:nick!user@host`.
pub(crate) fn source(user: &[u8]) -> String {
    let user = text(user);
    format!(":{user}!{user}@{}", shown_host(&user))
}

/// The host that is shown for a user. Real addresses are private, but each user gets a distinct host: many clients ban
/// users by host, and a shared host would ban everybody.
pub(crate) fn shown_host(user: &str) -> String {
    format!("{}{user}", text(HOST_PREFIX))
}

/// The last parameter of a message; nothing if the text is empty.
pub(crate) fn trailing(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(" :{text}") }
}

/// Cuts a text to the length that topics and reasons may have.
pub(crate) fn short_text(text: &str) -> &str {
    &text[..text.floor_char_boundary(TOPIC_BYTES_MAX)]
}

/// Makes a text fit for a parameter that is not the last one: without spaces or a leading colon, not empty, and short
/// enough to leave room for the parameters after it.
pub(crate) fn middle_parameter(text: &str) -> String {
    let text = text.split(' ').next().unwrap_or_default().trim_start_matches(':');
    let text = &text[..text.floor_char_boundary(ECHOED_BYTES_MAX)];
    if text.is_empty() { "*".to_owned() } else { text.to_owned() }
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
