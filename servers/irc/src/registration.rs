//! Connection registration: capabilities, SASL, nickname and password.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use chat::modes::{MASKS_MAX, MODES_MAX};
use framework::error::ApiError;
use system_access::chat::{NickRequest, ResumeFrom};
use tokio::time::{Instant, sleep};

use crate::{
    capabilities::Capabilities,
    client::{Client, middle_parameter, short_text, source, text},
    message::{LINE_BYTES, Message},
    modes::{CHANMODES, CHANNEL_MODES},
    privmsg::TARGETS_MAX,
};

/// The maximum number of messages that `CHATHISTORY` returns.
pub(crate) const HISTORY_MAX: u32 = 200;

/// The longest SASL response, in characters.
const SASL_RESPONSE_MAX: usize = 4096;
/// The length of a full chunk of a SASL response. A shorter chunk is the last one.
const SASL_CHUNK_LENGTH: usize = 400;

/// How long a nickname with a password or a secret stays reserved after its client disconnects, in milliseconds: a day.
const NICK_HOLD_MS: u64 = 86_400_000;

/// How long a client waits for a nickname whose user was connected to a node that has failed: until the cluster has
/// removed that node's users, and a little longer.
const FAILED_NODE_WAIT_MAX: Duration = Duration::from_millis(chat::NODE_TIMEOUT_MS + 5000);

/// How long a client waits for any nickname that is taken, in case the owner has just disconnected, and how often it
/// retries.
const ENDED_CONNECTION_WAIT: Duration = Duration::from_millis(300);
const NICK_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The longest user name, in characters.
const USER_NAME_MAX: usize = 16;

/// The maximum number of direct conversations whose missed messages a client gets when it connects.
const PARTNERS_MAX: usize = 50;

/// What the client has sent before registration is complete.
#[derive(Debug, Default)]
pub(crate) struct Registration {
    nick: Option<String>,
    has_user: bool,
    /// True during capability negotiation, from `CAP LS` or `CAP REQ` to `CAP END`.
    is_negotiating: bool,
    password: Option<String>,
    /// The chunks of the SASL response so far.
    sasl_response: Option<String>,
    /// True if SASL authentication has succeeded.
    is_authenticated: bool,
}

impl Registration {
    /// True if the client has sent a password, with which it can later reclaim its nickname.
    pub(crate) const fn has_password(&self) -> bool {
        self.password.is_some()
    }
}

impl Client {
    /// Handles the commands of registration. Returns false for any other command.
    pub(crate) async fn handle_registration(
        &mut self,
        message: &Message,
    ) -> Result<bool, ApiError> {
        match message.command.as_str() {
            "CAP" => self.negotiate_capabilities(message),
            "AUTHENTICATE" => self.authenticate(message).await?,
            "REGISTER" => self.register(message).await?,
            "PASS" | "USER" if self.is_registered => self.reply("462", &["You may not reregister"]),
            "PASS" if message.param(0).is_none() => self.reply_missing_parameters(message),
            "PASS" => self.registration.password = message.param(0).map(str::to_owned),
            "USER" => match message.param(0) {
                Some(user_name) => {
                    self.profile.user_name = user_name_of(user_name).into();
                    // Some clients omit everything after the first parameter.
                    let real_name = short_text(message.param(3).unwrap_or_default());
                    self.profile.real_name = Bytes::copy_from_slice(real_name.as_bytes());
                    self.registration.has_user = true;
                }
                None => self.reply_missing_parameters(message),
            },
            "NICK" => match message.param(0) {
                None => self.reply("431", &["No nickname given"]),
                Some(nick) if self.is_registered && nick == self.nick() => {}
                Some(nick) if self.is_registered => self.change_nick(nick).await?,
                Some(nick) => self.registration.nick = Some(nick.to_owned()),
            },
            _ => return Ok(false),
        }
        let Registration { nick, has_user, is_negotiating, .. } = &self.registration;
        if !self.is_registered && *has_user && !is_negotiating && nick.is_some() {
            let nick = self.registration.nick.take().expect("it is there");
            self.complete_registration(nick).await?;
        }
        Ok(true)
    }

    fn negotiate_capabilities(&mut self, message: &Message) {
        let subcommand = message.param(0).unwrap_or_default().to_ascii_uppercase();
        let names = message.param(1).unwrap_or_default();
        let reply = match subcommand.as_str() {
            "LS" => {
                self.registration.is_negotiating = !self.is_registered;
                let reads_values = names.parse().is_ok_and(|version: u32| version >= 302);
                format!("LS :{}", Capabilities::all(reads_values))
            }
            "LIST" => format!("LIST :{}", self.capabilities.names()),
            "REQ" => {
                self.registration.is_negotiating = !self.is_registered;
                match self.capabilities.with_request(names) {
                    Some(capabilities) => {
                        self.capabilities = capabilities;
                        self.acknowledge_capabilities(names);
                        return;
                    }
                    None => format!("NAK :{names}"),
                }
            }
            "END" => {
                self.registration.is_negotiating = false;
                return;
            }
            subcommand => {
                self.reply("410", &[&middle_parameter(subcommand), "Invalid CAP command"]);
                return;
            }
        };
        let line = format!(":{} CAP {} {reply}", self.server_name, self.nick());
        self.connection.put_line(&line);
    }

    fn acknowledge_capabilities(&mut self, names: &str) {
        let head = format!(":{} CAP {} ACK", self.server_name, self.nick());
        let line = format!("{head} :{names}");
        if line.len() <= LINE_BYTES {
            // Some clients compare the list with their request, byte by byte.
            self.connection.put_line(&line);
        } else {
            self.put_list(&head, &names.split_ascii_whitespace().collect::<Vec<_>>());
        }
    }

    /// Claims the nickname and completes registration.
    async fn complete_registration(&mut self, nick: String) -> Result<(), ApiError> {
        if !self.registration.is_authenticated
            && let Err(error) = self.claim_first_nick(&nick).await
        {
            let numeric = match error.code() {
                "bad_name" => "432",
                "taken" | "who" => "433",
                _ => "400",
            };
            self.reply(numeric, &[&middle_parameter(&nick), error.message()]);
            return Ok(());
        }
        self.is_registered = true;
        self.has_changed_presence = true;
        self.profile.connected_ms = host_io::wall_ms();
        self.chat.set_profile(self.profile.clone());
        self.send_welcome().await
    }

    /// Claims the nickname for a new connection. If it belongs to a user of a node that has failed, this is probably
    /// the same user. So the client waits until the cluster has removed that node's users.
    async fn claim_first_nick(&mut self, nick: &str) -> Result<(), ApiError> {
        let start = Instant::now();
        loop {
            // A connection that has just ended is reported to the other nodes within this time.
            let may_be_ending = start.elapsed() < ENDED_CONNECTION_WAIT;
            // Decide before the claim. If the cluster removes the owner just after refusing the claim, nothing shows
            // any longer that the owner's node had failed.
            let may_wait = may_be_ending
                || start.elapsed() < FAILED_NODE_WAIT_MAX
                    && self.chat.was_user_of_failed_node(nick.as_bytes()).await?;
            let request = nick_request(nick, self.registration.password.as_deref());
            let Err(error) = self.chat.claim_nick(request).await else {
                return Ok(());
            };
            if error.code() != "taken" || !may_wait {
                return Err(error);
            }
            sleep(NICK_RETRY_INTERVAL).await;
        }
    }

    async fn send_welcome(&mut self) -> Result<(), ApiError> {
        let nick = self.nick();
        let server = self.server_name.clone();
        let version = format!("archipel-{}", env!("CARGO_PKG_VERSION"));
        self.reply("001", &[&format!("Welcome, {nick}")]);
        self.reply("002", &[&format!("Your host is {server}, running version {version}")]);
        self.reply("003", &["Every node of the cluster has the same rooms"]);
        self.reply_words("004", &[server.as_str(), &version, "i", CHANNEL_MODES, "beIklov"]);
        let names = format!(
            "CASEMAPPING=ascii CHANTYPES=# PREFIX=(ov)@+ CHANMODES={CHANMODES} MODES={MODES_MAX} EXCEPTS=e \
             INVEX=I MAXLIST=beI:{MASKS_MAX} NETWORK=archipel NICKLEN=32 CHANNELLEN=65"
        );
        let rest = format!(
            "UTF8ONLY TOPICLEN=390 KICKLEN=390 AWAYLEN=390 KEYLEN=32 ELIST=MNU SAFELIST \
             TARGMAX=PRIVMSG:{TARGETS_MAX},NOTICE:{TARGETS_MAX},TAGMSG:{TARGETS_MAX},JOIN:,PART:,KICK:,NAMES:1,WHOIS:1 \
             CHATHISTORY={HISTORY_MAX} MSGREFTYPES=msgid,timestamp"
        );
        for tokens in [&names, &rest] {
            self.reply("005", &[tokens, "are supported by this server"]);
        }
        self.reply_user_count().await?;
        self.reply_no_motd()?;
        self.send_missed_direct_messages().await
    }

    pub(crate) fn reply_no_motd(&mut self) -> Result<(), ApiError> {
        self.reply("422", &["There is no message of the day"]);
        Ok(())
    }

    /// Sends the direct messages that arrived while the user was offline.
    async fn send_missed_direct_messages(&mut self) -> Result<(), ApiError> {
        if !self.chat.subscription.has_password() || self.capabilities.has("draft/chathistory") {
            return Ok(());
        }
        let mut conversations =
            self.chat.conversations(&self.chat.service.current_view().await?)?;
        // Conversations without unread messages come last, so that they do not use up the limit.
        conversations.sort_by_key(|(_, details)| details.last_read >= details.last);
        let partners = conversations.into_iter().take(PARTNERS_MAX).map(|(partner, _)| partner);
        for partner in Vec::from_iter(partners) {
            let room = self.room_of_target(&text(&partner));
            self.chat.join_room(&room, ResumeFrom::LastRead).await?;
            self.send_history(&room).await?;
        }
        Ok(())
    }

    async fn change_nick(&mut self, nick: &str) -> Result<(), ApiError> {
        let previous_source = source(&self.chat.user);
        let had_password = self.chat.subscription.has_password();
        let inaccessible_rooms =
            self.chat.claim_nick(nick_request(nick, self.registration.password.as_deref())).await?;
        self.has_changed_presence = true;
        self.connection.put_line(&format!("{previous_source} NICK :{nick}"));
        self.chat.set_profile(self.profile.clone());
        for room in inaccessible_rooms {
            self.remove_from_channel(&room, "This nickname is not allowed in the channel");
        }
        if had_password && !self.chat.subscription.has_password() {
            self.reply("901", &[&source(nick.as_bytes())[1..], "You are now logged out"]);
        }
        Ok(())
    }

    /// SASL with the mechanism PLAIN: an authorization identity, which is ignored, the nickname and the password,
    /// separated by NUL.
    async fn authenticate(&mut self, message: &Message) -> Result<(), ApiError> {
        let chunk = message.param(0).unwrap_or_default();
        if self.is_registered || self.registration.is_authenticated {
            self.reply("907", &["You have already authenticated"]);
        } else if chunk == "*" {
            self.registration.sasl_response = None;
            self.reply("906", &["SASL authentication aborted"]);
        } else if let Some(mut sasl_response) = self.registration.sasl_response.take() {
            if chunk != "+" {
                sasl_response.push_str(chunk);
            }
            if chunk.len() > SASL_CHUNK_LENGTH || sasl_response.len() > SASL_RESPONSE_MAX {
                self.reply("905", &["SASL message too long"]);
            } else if chunk.len() == SASL_CHUNK_LENGTH {
                self.registration.sasl_response = Some(sasl_response);
            } else {
                self.check_sasl_response(&sasl_response).await?;
            }
        } else if chunk.eq_ignore_ascii_case("PLAIN") && self.capabilities.has("sasl") {
            self.registration.sasl_response = Some(String::new());
            self.connection.put_line("AUTHENTICATE +");
        } else {
            self.reply("908", &["PLAIN", "are available SASL mechanisms"]);
            self.reply("904", &["SASL authentication failed"]);
        }
        Ok(())
    }

    async fn check_sasl_response(&mut self, sasl_response: &str) -> Result<(), ApiError> {
        let sasl_response = STANDARD
            .decode(sasl_response)
            .ok()
            .and_then(|sasl_response| String::from_utf8(sasl_response).ok());
        let fields: Vec<&str> = sasl_response.as_deref().unwrap_or_default().split('\0').collect();
        if let [_, name, password] = fields[..]
            && self.chat.claim_nick(nick_request(name, Some(password))).await.is_ok()
            && self.chat.subscription.has_password()
        {
            self.registration.is_authenticated = true;
            let mask = source(name.as_bytes());
            let name = middle_parameter(name);
            self.reply("900", &[&mask[1..], &name, &format!("You are now logged in as {name}")]);
            self.reply("903", &["SASL authentication successful"]);
            return Ok(());
        }
        self.reply("904", &["SASL authentication failed"]);
        Ok(())
    }

    /// `REGISTER name mail password`: sets the password of the client's nickname.
    async fn register(&mut self, message: &Message) -> Result<(), ApiError> {
        if !self.is_registered {
            self.connection
                .put_line("FAIL REGISTER COMPLETE_CONNECTION_REQUIRED :Complete the connection registration first");
            return Ok(());
        }
        let (Some(name), Some(password)) = (message.param(0), message.param(2)) else {
            self.reply_missing_parameters(message);
            return Ok(());
        };
        let nick = self.nick();
        if name != "*" && !name.eq_ignore_ascii_case(&nick) {
            let reason = "Take that nickname with NICK before you set its password";
            self.connection.put_line(&format!(
                "FAIL REGISTER ACCOUNT_NAME_MUST_BE_NICK {} :{reason}",
                middle_parameter(name)
            ));
            return Ok(());
        }
        let line = match self.chat.register(password.to_owned()).await {
            Ok(()) => {
                self.chat.record_first_positions();
                format!("REGISTER SUCCESS {nick} :The nickname is now yours, on all nodes")
            }
            Err(error) => {
                let code = match error.code() {
                    "bad_password" => "UNACCEPTABLE_PASSWORD",
                    "taken" | "who" => "ACCOUNT_EXISTS",
                    "auth" => "BAD_ACCOUNT_NAME",
                    _ => "TEMPORARILY_UNAVAILABLE",
                };
                format!("FAIL REGISTER {code} {nick} :{}", error.message())
            }
        };
        self.connection.put_line(&line);
        Ok(())
    }
}

/// A user name as it is shown: the characters that separate the parts of a mask are left out.
fn user_name_of(name: &str) -> String {
    name.chars().filter(|letter| !" !@*?:".contains(*letter)).take(USER_NAME_MAX).collect()
}

/// The request for a nickname. If the nickname has no password, the client's password serves as the secret with which
/// it can reclaim the nickname.
fn nick_request(name: &str, password: Option<&str>) -> NickRequest {
    NickRequest {
        name: Bytes::copy_from_slice(name.as_bytes()),
        secret: password.map(|password| format!("irc {password}")),
        password: password.map(str::to_owned),
        token: None,
        may_share: password.is_some(),
        hold_ms: if password.is_some() { NICK_HOLD_MS } else { 0 },
    }
}
