//! [`ChatClient`]: a connected client, whatever protocol it speaks. It has a nickname, the rooms that it has joined,
//! and a read cursor in each of them.

mod messages;
mod profile;
mod reads;

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use chat::{
    ChatMessage, ClaimNick, Command, Failure, Flag, MODES_SINCE, MessageKind, Query, Response,
    RoomChange, RoomDetails, channel,
    names::{ROOT, casefold, direct_room, direct_room_users},
    readers,
};
use chat_service::{COMMAND_TIMEOUT, JoinedRoom, ResumeFrom, Subscription};
use framework::{
    ClientInfo,
    access::{
        Login, Token, TokenOwner, ensure_required_root, hash_password, random_key,
        require_root_password,
    },
    error::ApiError,
    outcome,
};
use host_io::{LinkState, random_u64};
use kernel::{ClientId, NodeId, ReadView};
use service::RetryBudget;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_128;

pub use messages::{Draft, Receipt, earlier_version};
pub use reads::{CatchUp, Unread, memory_of};

use crate::chat::ChatServer;
use crate::chat::{
    errors::{chat_error, failure_error, storage_error, unexpected_response},
    handle::{ChatHandle, run_query},
    names::epoch_id,
    secret_rooms,
};

/// How long a nickname that the node assigned stays reserved after its client disconnects, in milliseconds.
const ASSIGNED_NICK_HOLD_MS: u64 = 60_000;

/// A request for a nickname, with the credentials that prove ownership.
#[derive(Debug, Default)]
pub struct NickRequest {
    /// The nickname.
    pub name: Bytes,
    /// A secret that only the client knows. It gets the nickname again if it sends the same secret.
    pub secret: Option<String>,
    /// The nickname's password.
    pub password: Option<String>,
    /// Instead of the password: a token that a node gave the client when it logged in.
    pub token: Option<String>,
    /// True if the same client may use the nickname on several connections.
    pub may_share: bool,
    /// How long the nickname stays reserved after the client disconnects, in milliseconds.
    pub hold_ms: u64,
}

/// A connected client.
#[derive(Debug)]
pub struct ChatClient {
    /// Rooms, subscriptions and presence on this node.
    pub service: ChatHandle,
    /// The server to which the client is connected.
    pub server: Arc<ChatServer>,
    /// The client's address and certificate.
    pub client_info: Arc<ClientInfo>,
    /// Receives the events of the client's rooms.
    pub subscription: Subscription,
    /// The nickname, in the client's spelling.
    pub user: Bytes,
    /// True if the password was entered on this connection. A token is not enough to set another password, because it
    /// may be stolen.
    has_entered_password: bool,
    client_id: ClientId,
    /// The rooms from which the client was removed. It must join them again before it can write there.
    removed_from: BTreeSet<Bytes>,
    /// Rate limiter state: when the next message would be due if all messages had been posted at a steady rate.
    next_message_at: Instant,
}

impl ChatClient {
    /// Connects a client with a random nickname that nobody else has.
    pub async fn connect(server: &Arc<ChatServer>, client_info: &Arc<ClientInfo>) -> Self {
        let service = server.system.service.clone();
        let _permit = server.system.service.admit().await;
        let user = Bytes::from(format!("user_{:08x}", random_u64() >> 32));
        let subscription = service.subscribe(&user);
        Self {
            service,
            server: Arc::clone(server),
            client_info: Arc::clone(client_info),
            subscription,
            user,
            has_entered_password: false,
            client_id: random_client_id(),
            removed_from: BTreeSet::new(),
            next_message_at: Instant::now(),
        }
    }

    /// Resolves a room name for this client: `@bo` is its direct conversation with bo.
    #[must_use]
    pub fn parse_room(&self, name: &str) -> Bytes {
        match name.strip_prefix('@') {
            Some(other_user) => direct_room(other_user.as_bytes(), &self.user),
            None => casefold(name.as_bytes()),
        }
    }

    /// Claims a nickname. Returns the rooms that the client has left because the new nickname may not enter them.
    ///
    /// # Errors
    /// If the nickname belongs to somebody else.
    pub async fn claim_nick(&mut self, request: NickRequest) -> Result<Vec<Bytes>, ApiError> {
        let NickRequest {
            name,
            secret,
            password,
            token,
            may_share: allow_multiple,
            hold_ms: reserve_ms,
        } = request;
        self.learn_format().await?;
        if casefold(&name) == ROOT && !Box::pin(ensure_required_root(&self.server)).await? {
            return Err(failure_error(Failure::Taken));
        }
        let enters_password = password.is_some();
        let password_hash = self.verify_password(&name, password, token).await?;
        // Wait for admission only after the password check, which is slow and has its own queue.
        let service = self.service.clone();
        let _permit = service.admit().await;
        let client = secret.map_or(self.client_id, |secret| ClientId(xxh3_128(secret.as_bytes())));
        if casefold(&name) != casefold(&self.user) {
            self.check_confusable(&name, Some(client)).await?;
        }
        let claim = ClaimNick {
            name: name.clone(),
            client,
            password_hash,
            allow_multiple,
            reserve_ms,
            address: if self.has_edits() { self.client_info.address } else { None },
        };
        let has_modes = self.server.written_format() >= MODES_SINCE;
        let inaccessible =
            self.subscription.claim_nick(claim, has_modes).await.map_err(chat_error)?;
        self.user = name;
        self.client_id = client;
        self.has_entered_password = self.subscription.has_password() && enters_password;
        Ok(inaccessible)
    }

    /// Waits until a node that has just started knows the cluster's format. Otherwise it would leave out what earlier
    /// versions do not store, such as real names and addresses.
    pub async fn learn_format(&self) -> Result<(), ApiError> {
        RetryBudget::from(COMMAND_TIMEOUT)
            .run(self.service.node.clock(), || self.server.learn_format())
            .await
            .map_err(outcome::read_error)
    }

    /// True if a user counts as connected only because the cluster does not know yet that their node has failed.
    ///
    /// # Errors
    /// If this node cannot be read.
    pub async fn was_user_of_failed_node(&self, user: &[u8]) -> Result<bool, ApiError> {
        let view = self.service.local_view().await?;
        let nodes = channel::nodes_of_user(&view, user).map_err(storage_error)?;
        let links = self.server.node.links();
        let may_be_connected = |node: &NodeId| {
            if *node == self.service.node.me().node {
                // If this node reported the user but they are not connected here, the node has restarted since.
                return self.service.is_connected(user);
            }
            links.iter().any(|link| link.node == *node && link.state == LinkState::Connected)
        };
        Ok(!nodes.is_empty() && !nodes.iter().any(may_be_connected))
    }

    /// Returns the nickname's password hash if the client presents the right password or a valid token; otherwise
    /// nothing.
    async fn verify_password(
        &self,
        name: &Bytes,
        password: Option<String>,
        token: Option<String>,
    ) -> Result<Bytes, ApiError> {
        if password.is_none() && token.is_none() {
            return Ok(Bytes::new());
        }
        let stored_hash = match self.service.query(&Query::NickOwner { name: name.clone() }).await?
        {
            Response::NickOwner { password_hash, .. } => password_hash,
            _ => Bytes::new(),
        };
        let user = String::from_utf8_lossy(&casefold(name)).into_owned();
        if let Some(password) = password
            && !stored_hash.is_empty()
        {
            let login = Login { address: self.client_info.address, user };
            let is_correct =
                self.server.passwords.verify(login, password, stored_hash.clone()).await.map_err(
                    |_| {
                        ApiError::unavailable(
                            "busy",
                            "Too many passwords are waiting to be checked. Try again soon.",
                        )
                    },
                )?;
            return Ok(if is_correct { stored_hash } else { Bytes::new() });
        }
        if stored_hash.is_empty() {
            return Ok(Bytes::new());
        }
        let Some(token) = token else {
            return Ok(Bytes::new());
        };
        let auth_status = self.server.auth_status().await?;
        let record = |_: &str| Ok::<_, ApiError>(Some(stored_hash.clone()));
        let owner = Token::received_now(&token).owner(
            &auth_status,
            self.server.limits.token_lifetime,
            record,
        )?;
        let is_own = matches!(owner, TokenOwner::Known(caller) if caller.user == user);
        Ok(if is_own { stored_hash } else { Bytes::new() })
    }

    /// Issues a login token, which replaces the password for some days. Only a client that has entered the password
    /// gets one.
    ///
    /// # Errors
    /// If this node cannot be read.
    pub async fn new_token(&self) -> Result<Option<String>, ApiError> {
        let Response::NickOwner { password_hash, .. } =
            self.service.query_local(&Query::NickOwner { name: self.user.clone() }).await?
        else {
            return Ok(None);
        };
        if password_hash.is_empty() || !self.has_entered_password {
            return Ok(None);
        }
        let user = String::from_utf8_lossy(&casefold(&self.user)).into_owned();
        let caller = framework::access::AuthenticatedUser { auth_revision: 0, user };
        let auth_status = self.server.auth_status().await?;
        Ok(Some(self.server.make_token(&caller, &password_hash, &auth_status).0))
    }

    /// Sets or changes the nickname's password.
    ///
    /// # Errors
    /// If the new password is too short or too long, if the client has not entered the current password, if the client
    /// no longer owns the nickname, or if the nickname is `root` and the client is not the operator.
    pub async fn register(&mut self, password: String) -> Result<(), ApiError> {
        self.ensure_nick_claimed().await?;
        if self.subscription.has_password() && !self.has_entered_password {
            return Err(ApiError::unauthorized(
                "A token is not enough to set another password. Log in with the password first.",
            ));
        }
        if !self.subscription.has_password() {
            self.check_confusable(&self.user, None).await?;
        }
        if password.len() < 4 {
            return Err(ApiError::bad_request(
                "bad_password",
                "A password needs at least four characters.",
            ));
        }
        let previous_hash =
            match self.service.query(&Query::NickOwner { name: self.user.clone() }).await? {
                Response::NickOwner { password_hash, .. } if self.subscription.has_password() => {
                    password_hash
                }
                _ => Bytes::new(),
            };
        if previous_hash.is_empty() && casefold(&self.user) == ROOT {
            require_root_password(&self.server, &self.client_info, &password).await?;
        }
        let hashed = tokio::task::spawn_blocking(move || hash_password(&password)).await;
        let hash = hashed.expect("hashing does not panic").map_err(|_| {
            ApiError::bad_request("bad_password", "A password may be at most 72 bytes long.")
        })?;
        let name = self.user.clone();
        let client = self.client_id;
        let secret = random_key();
        let command = Command::Register {
            name,
            client,
            old_password_hash: previous_hash,
            password_hash: hash.clone(),
            secret,
        };
        self.service.execute(&command, None).await?;
        self.has_entered_password = true;
        self.subscription.set_user(&self.user, &hash);
        Ok(())
    }

    /// Fails if the nickname's password has changed since the client authenticated, or if another client has taken the
    /// nickname.
    ///
    /// # Errors
    /// The message for the client, which must then be disconnected.
    pub async fn recheck_password(&self) -> Result<(), ApiError> {
        if !self.subscription.has_password() {
            return self.own_view().await.map(drop);
        }
        match self.service.query_local(&Query::NickOwner { name: self.user.clone() }).await? {
            Response::NickOwner { password_hash, .. }
                if password_hash == self.subscription.password_hash =>
            {
                Ok(())
            }
            _ => {
                let message = "The password of your nickname has changed. Reconnect and log in with the new one.";
                Err(ApiError::unauthorized(message))
            }
        }
    }

    /// A view of this node's replica. Fails if the view shows that another client owns the nickname, which can happen
    /// if this node was silent for so long that its users counted as disconnected.
    ///
    /// # Errors
    /// Also if this node cannot be read.
    pub async fn own_view(&self) -> Result<ReadView, ApiError> {
        let view = self.service.local_view().await?;
        if !self.subscription.has_password()
            && let Response::NickOwner { client, .. } =
                run_query(&view, &Query::NickOwner { name: self.user.clone() })?
            && client != self.client_id
        {
            return Err(ApiError::unauthorized(
                "Your nickname belongs to another client now. Reconnect and log in again.",
            ));
        }
        Ok(view)
    }

    /// True if a message that arrived as an event may be sent to the client. It may be meant for another owner of the
    /// nickname, or be the edit of a message that the client may not read.
    ///
    /// # Errors
    /// If this node cannot be read, or the client has lost its nickname.
    pub async fn may_receive(&self, room: &Bytes, message: &ChatMessage) -> Result<bool, ApiError> {
        if message.kind != MessageKind::Edit && direct_room_users(room).is_none() {
            return Ok(true);
        }
        let view = Box::pin(self.own_view()).await?;
        readers::may_receive(&view, room, &self.user, message).map_err(storage_error)
    }

    /// Records that the nickname, which the node assigned, belongs to this client.
    async fn ensure_nick_claimed(&mut self) -> Result<(), ApiError> {
        if self.subscription.is_nick_claimed {
            return Ok(());
        }
        let name = self.user.clone();
        let request = NickRequest {
            name,
            may_share: true,
            hold_ms: ASSIGNED_NICK_HOLD_MS,
            ..NickRequest::default()
        };
        self.claim_nick(request).await.map(drop)
    }

    /// Reads the data of an existing room.
    ///
    /// # Errors
    /// If the client may not enter it, or if it does not exist.
    pub async fn room_details(&self, room: &Bytes) -> Result<RoomDetails, ApiError> {
        let query = Query::Room { room: room.clone(), user: self.user.clone() };
        self.service.query(&query).await.and_then(existing_room)
    }

    /// Like [`Self::room_details`], but from this node's replica. It includes every event that was sent to clients, and
    /// works without a leader.
    ///
    /// # Errors
    /// If the client may not enter it, or if it does not exist.
    pub async fn local_room_details(&self, room: &Bytes) -> Result<RoomDetails, ApiError> {
        let query = Query::Room { room: room.clone(), user: self.user.clone() };
        self.service.query_local(&query).await.and_then(existing_room)
    }

    /// True if the client does not see who is in a room, because the room is secret and the client has not joined it.
    ///
    /// # Errors
    /// If this node cannot be read.
    pub async fn is_hidden(&self, room: &Bytes) -> Result<bool, ApiError> {
        if self.subscription.has_joined(room) {
            return Ok(false);
        }
        let view = self.service.local_view().await?;
        Ok(channel::room_modes(&view, room).map_err(storage_error)?.has(Flag::Secret))
    }

    /// Checks that the client may read a room as far as the mode `s` is concerned.
    ///
    /// # Errors
    /// If the room is secret, and the client has not joined it and holds no role in it.
    pub async fn check_secrecy(&self, room: &Bytes) -> Result<(), ApiError> {
        if self.subscription.has_joined(room) {
            return Ok(());
        }
        secret_rooms::check_outsider(&self.service.local_view().await?, room, &self.user)
    }

    /// Joins a room, and creates it if it does not exist.
    ///
    /// # Errors
    /// If the client may not enter it.
    pub async fn join_room(
        &mut self,
        room: &Bytes,
        since: ResumeFrom,
    ) -> Result<JoinedRoom, ApiError> {
        self.enter_room(room, since, None).await
    }

    /// Joins a room like [`Self::join_room`]. A client that passes a `key` becomes the operator if nobody else is in
    /// the room. IRC clients always pass a key, which can be empty.
    ///
    /// # Errors
    /// If the client may not enter it.
    pub async fn enter_room(
        &mut self,
        room: &Bytes,
        since: ResumeFrom,
        key: Option<&str>,
    ) -> Result<JoinedRoom, ApiError> {
        self.ensure_nick_claimed().await?;
        let cluster = self.server.cluster;
        let has_modes = self.server.written_format() >= MODES_SINCE;
        let joining = self
            .subscription
            .join_room(room, since, key, has_modes, |epoch| epoch_id(cluster, epoch));
        let joined = joining.await.map_err(chat_error)?;
        self.removed_from.remove(room);
        Ok(joined)
    }

    /// Leaves a room from which the client was removed.
    pub fn leave_as_removed(&mut self, room: &Bytes) {
        self.subscription.leave_room(room);
        self.removed_from.insert(room.clone());
    }

    /// Changes a room's settings, topic or roles.
    ///
    /// # Errors
    /// If the client may not do that.
    pub async fn change_room(&mut self, room: &Bytes, change: RoomChange) -> Result<(), ApiError> {
        self.ensure_nick_claimed().await?;
        let command = Command::ChangeRoom { room: room.clone(), user: self.user.clone(), change };
        match self.execute_once(&command, None).await? {
            Response::Done => Ok(()),
            response => Err(unexpected_response(&response)),
        }
    }
}

/// The data of a room, or an error if it does not exist.
fn existing_room(response: Response) -> Result<RoomDetails, ApiError> {
    match response {
        Response::Room(details) => Ok(*details),
        // A secret room gives the same error.
        Response::Missing => Err(failure_error(Failure::NoRoom)),
        response => Err(unexpected_response(&response)),
    }
}

fn random_client_id() -> ClientId {
    ClientId((u128::from(random_u64()) << 64) | u128::from(random_u64()))
}
