//! Clients of the chat's service. The owner of a room posts messages and bans readers. Readers come, read slowly, and
//! leave.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use chat::{
    ChatMessage, ClaimNick, Command, MessageKind, MessageStep, PostMessage, PresenceStatus, Query,
    ReadCursor, Response, Role, RoomChange, RoomDetails, channel::nodes_of_user, names::LOBBY,
};
use chat_service::{
    ChatService, Disconnect, ResumeFrom, RoomEvent, Subscription, SubscriptionEvent,
};
use kernel::{Bytes, ClientId, FatalError, NodeId, PeerId, ReadView, Session};

use super::{
    IdleCluster, ServiceClients,
    client::{Client, Connection, Connections, REQUEST_TIMEOUT},
    lock,
};

#[derive(Default)]
pub(super) struct Clients {
    /// True if readers only subscribe. The entries of a login and a join wake the service, which hides the races of a
    /// node's first subscriber.
    skips_logins: bool,
    services: Mutex<BTreeMap<NodeId, Arc<ChatService>>>,
    /// The room of each owner.
    owners: Connections<Bytes>,
    readers: Connections<Position>,
    /// The users who have disconnected, and from where.
    departed: Mutex<BTreeSet<(PeerId, Bytes)>>,
}

/// How far a user has read a room.
#[derive(Clone)]
struct Position {
    user: Bytes,
    room: Bytes,
    last: u64,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    service: Arc<ChatService>,
    all: Arc<Clients>,
}

impl Clients {
    pub(super) fn new(seed: u64) -> Self {
        Self { skips_logins: seed.is_multiple_of(2), ..Self::default() }
    }
}

impl ServiceClients for Clients {
    fn start(self: Arc<Self>, client: &Client) {
        let service = ChatService::start(client.node.clone());
        lock(&self.services).insert(client.node.me().node, Arc::clone(&service));
        let at_node = Arc::new(AtNode { client: client.clone(), service, all: self });
        client.repeat(&at_node, AtNode::own_room);
        (0..=client.below(3)).for_each(|_| client.repeat(&at_node, AtNode::visit_room));
    }

    fn outstanding(&self, cluster: &IdleCluster) -> Result<Option<String>, FatalError> {
        for (node, Position { user, room, last }) in self.readers.all() {
            match room_details(&cluster.view, &room, &user) {
                None => return Ok(Some(format!("a reader at {node} is not told of its ban"))),
                Some(room) if room.last > last => {
                    return Ok(Some(format!(
                        "a reader at {node} does not get message {}",
                        last + 1
                    )));
                }
                Some(_) => {}
            }
        }
        for (node, user) in lock(&self.departed).iter() {
            if cluster.processes.contains(node) && !nodes_of_user(&cluster.view, user)?.is_empty() {
                return Ok(Some(format!(
                    "{} has left {node}, but is still shown as online",
                    user.escape_ascii()
                )));
            }
        }
        Ok(None)
    }
}

impl AtNode {
    async fn call(&self, command: Command) -> Option<Response> {
        let session = Session::new(ClientId(self.client.next_number().into()), 1);
        // Sessions store only short responses.
        let session = matches!(command, Command::PostMessage(_)).then_some(session);
        let response = self.service.write(&command, session).await.ok()?;
        Some(response)
            .filter(|response| !matches!(response, Response::Failed(_) | Response::Invalid(_)))
    }

    fn new_claim(&self) -> ClaimNick {
        let number = self.client.next_number();
        ClaimNick {
            name: format!("user{number}").into(),
            client: ClientId(number.into()),
            password_hash: Bytes::new(),
            allow_multiple: true,
            reserve_ms: 60_000,
            address: None,
        }
    }

    /// Opens a room, and posts messages whose text is the user who was banned last.
    async fn own_room(self: Arc<Self>) -> Option<()> {
        let claim = self.new_claim();
        let user = claim.name.clone();
        let client = claim.client;
        self.call(Command::ClaimNick(claim)).await?;
        let password_hash = Bytes::from("hash");
        let secret = Bytes::from(vec![7; 32]);
        self.call(Command::Register {
            name: user.clone(),
            client,
            old_password_hash: Bytes::new(),
            password_hash,
            secret,
        })
        .await?;
        let room = Bytes::from(format!("room{}", client.0));
        self.call(Command::OpenRoom { room: room.clone(), user: user.clone() }).await?;
        let _listed = self.all.owners.add(&self.client, room.clone());
        let mut banned = Bytes::from("nobody");
        loop {
            self.client.think().await;
            let room = room.clone();
            let user = user.clone();
            let reader =
                self.client.pick(self.all.readers.all().filter(|(_, reader)| reader.room == room));
            if let Some((_, reader)) = reader
                && self.client.one_in(6)
            {
                let change = RoomChange::Role { target: reader.user.clone(), role: Role::Banned };
                self.call(Command::ChangeRoom { room, user, change }).await?;
                self.client.record("bans", format_args!("bans {}", reader.user.escape_ascii()));
                banned = reader.user;
            } else {
                self.post(room, user, banned.clone()).await;
            }
        }
    }

    /// Posts a message, and sometimes looks for it at any node.
    async fn post(&self, room: Bytes, user: Bytes, text: Bytes) -> Option<()> {
        let client = &self.client;
        let post = PostMessage {
            room: room.clone(),
            user: user.clone(),
            kind: MessageKind::Message,
            text,
            reply_to: 0,
            fields: Vec::new(),
        };
        let Response::Posted { number, .. } = self.call(Command::PostMessage(post)).await? else {
            return None;
        };
        if !client.is_stable() || !client.one_in(3) {
            return None;
        }
        let start = client.node.now();
        let other = client.pick(lock(&self.all.services).values()).cloned()?;
        client.node.timeout(REQUEST_TIMEOUT, other.synchronize(false)).await?;
        let view = other.node.local_view().await.ok()?;
        if client.have_barriers_held(start) {
            let last = room_details(&view, &room, &user).map_or(0, |room| room.last);
            client.record(
                "checked_barriers",
                format_args!("finds {last} messages at {}", other.node.me()),
            );
            client.require(
                last >= number,
                "a message is confirmed, but another node shows its room without it",
            );
        }
        Some(())
    }

    async fn visit_room(self: Arc<Self>) -> Option<()> {
        let (_, room) = self.client.pick(self.all.owners.all())?;
        let claim = self.new_claim();
        let user = claim.name.clone();
        if self.all.skips_logins {
            self.call(Command::ClaimNick(claim)).await?;
            self.service.add_presence(&LOBBY, &user, PresenceStatus::Online);
            self.subscribe_and_read(room, user.clone()).await;
            self.service.remove_presence(&LOBBY, &user, PresenceStatus::Online, Disconnect::Closed);
        } else {
            self.log_in_and_read(room, claim).await?;
        }
        self.client.record("visits", format_args!("{} leaves", user.escape_ascii()));
        lock(&self.all.departed).insert((self.client.node.me(), user));
        Some(())
    }

    async fn subscribe_and_read(&self, room: Bytes, user: Bytes) -> Option<()> {
        let mut subscription = self.service.subscribe(&user);
        subscription.add_room(&room);
        let view = self.client.node.read_view(REQUEST_TIMEOUT.into()).await.ok()?;
        let details = room_details(&view, &room, &user)?;
        let last = details.last.saturating_sub(self.client.below(4));
        subscription.cursors.insert(room.clone(), ReadCursor::after(details.epoch, last));
        self.read_room(&mut subscription, room, user).await
    }

    /// Visits a room as a server does, and sometimes changes the nickname before it disconnects.
    async fn log_in_and_read(&self, room: Bytes, claim: ClaimNick) -> Option<()> {
        let user = claim.name.clone();
        let mut subscription = self.service.subscribe(&"guest".into());
        subscription.claim_nick(claim, true).await.ok()?;
        let since = if self.client.one_in(4) { ResumeFrom::Recent } else { ResumeFrom::Now };
        if subscription.join_room(&room, since, None, true, |epoch| epoch.to_string()).await.is_ok()
        {
            self.read_room(&mut subscription, room, user).await;
        }
        if self.client.one_in(4) {
            let _ = subscription.claim_nick(self.new_claim(), true).await;
        }
        subscription.disconnect(Disconnect::Closed).await;
        Some(())
    }

    async fn read_room(
        &self,
        subscription: &mut Subscription,
        room: Bytes,
        user: Bytes,
    ) -> Option<()> {
        let client = &self.client;
        let last = subscription.cursors[&room].next - 1;
        let position = self.all.readers.add(client, Position { user, room: room.clone(), last });
        let mut reader = Reader { client, subscription, position };
        reader.read_missed(&room).await?;
        while !client.one_in(24) {
            client.read_slowly().await;
            if let Some(event) = client.wait_for(reader.subscription.next()).await {
                reader.handle(event).await?;
            }
        }
        Some(())
    }
}

/// A connection that handles events as those of WebSocket and IRC do. It ends when it may not read its room.
struct Reader<'a> {
    client: &'a Client,
    subscription: &'a mut Subscription,
    position: Connection<'a, Position>,
}

impl Reader<'_> {
    async fn handle(&mut self, event: SubscriptionEvent) -> Option<()> {
        let SubscriptionEvent::Events(events) = event else {
            self.client.record("catch_ups", "catches up");
            for room in self.subscription.rooms_to_catch_up() {
                self.read_missed(&room).await?;
            }
            return Some(());
        };
        for event in events.iter() {
            match event {
                RoomEvent::Message { room, epoch, number, message, .. } => {
                    match self.subscription.advance_cursor(room, *epoch, *number) {
                        MessageStep::Show => self.show(*number, message),
                        MessageStep::MissingBefore => self.read_missed(room).await?,
                        MessageStep::Duplicate => {}
                    }
                }
                RoomEvent::SettingsChanged { room } => {
                    let view = self.client.node.local_view().await.ok()?;
                    self.position.update(|position| room_details(&view, room, &position.user))?;
                }
                _ => {}
            }
        }
        Some(())
    }

    async fn read_missed(&mut self, room: &Bytes) -> Option<()> {
        loop {
            let view = self.client.node.local_view().await.ok()?;
            let (response, next) =
                self.subscription.read_unread(&view, room, chat_service::MESSAGES_PER_READ).ok()?;
            self.subscription.move_cursor(room, next);
            match response {
                Response::Page(page) if page.messages.is_empty() => return Some(()),
                Response::Page(page) => {
                    page.messages.iter().for_each(|(number, message)| self.show(*number, message));
                }
                _ => return None,
            }
        }
    }

    fn show(&self, number: u64, message: &ChatMessage) {
        self.position.update(|Position { user, last, .. }| {
            self.client.record(
                "shown_messages",
                format_args!("{} reads message {number}", user.escape_ascii()),
            );
            self.client.require(
                number == *last + 1,
                format_args!("a reader gets message {number} after {last}"),
            );
            self.client.require(
                message.text != *user,
                "a reader gets a message that was sent after its ban",
            );
            *last = number;
        });
    }
}

/// The data of a room; `None` if the user may not read it.
fn room_details(view: &ReadView, room: &Bytes, user: &Bytes) -> Option<RoomDetails> {
    match (Query::Room { room: room.clone(), user: user.clone() }).respond(view) {
        Ok(Response::Room(details)) => Some(*details),
        _ => None,
    }
}
