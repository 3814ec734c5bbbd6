//! [`Router`]: passes each message on to the program, a peer or a client.
//!
//! A client's name has the form `cNUMBER-START-NODE`. `START` is random for each start of the node, so a name is never
//! used again, even if the node loses its folder. `NODE` tells every node where to send a message for this client.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use framework::memory::MemoryPool;
use message_history::{Event, MessageId, abridge};
use node_tester::{
    language::Language,
    message::{LAB, Message, abbreviate},
    translate,
};
use serde_json::{Map, Value, json};

use crate::{
    Secret,
    overview::{Overview, STATE_BYTES_MAX},
    presence::Presence,
    queue::{LineReceiver, LineSender, line_queue},
    task_board::TaskBoard,
    tracer::{TraceConfig, Tracer, Turn, first_message_id},
};

/// If this many bytes wait for the program, requests are refused and peers' messages are dropped.
const INPUT_BYTES_MAX: usize = 16 << 20;
/// The disk's replies are never dropped. If this many bytes wait for the program, the node stops instead.
const DISK_REPLY_BYTES_MAX: usize = 1 << 30;
/// If this many bytes wait for a peer, further messages to it are dropped.
const PEER_BYTES_MAX: usize = 16 << 20;
/// If this many bytes wait for a client, it is disconnected.
const CLIENT_BYTES_MAX: usize = 4 << 20;
/// The number of different warnings about the program's messages that are logged.
const WARNINGS_MAX: usize = 32;

/// Maelstrom's services, which exist only in tests.
pub(crate) const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];
/// Maelstrom's error code for a receiver that does not exist.
const NODE_NOT_FOUND: i64 = 1;

/// The outgoing link to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) queue: LineSender,
    pub(crate) is_connected: AtomicBool,
}

/// The queues of one node.
#[derive(Debug)]
pub(crate) struct Router {
    pub(crate) name: String,
    /// The names of all nodes, in the order in which `init` lists them.
    pub(crate) names: Vec<String>,
    pub(crate) links: BTreeMap<String, Link>,
    /// The types that clients may send; empty for all.
    pub(crate) request_types: Vec<String>,
    pub(crate) secret: Option<Secret>,
    pub(crate) overview: Mutex<Overview>,
    /// The task board writes a file, so only threads that may block lock it.
    pub(crate) task_board: Mutex<TaskBoard>,
    pub(crate) language: Language,
    pub(crate) tracer: Option<Tracer>,
    presence: Mutex<Presence>,
    input: LineSender,
    clients: Mutex<BTreeMap<String, ClientQueue>>,
    response_memory: Arc<MemoryPool>,
    start: u64,
    client_count: AtomicU64,
    message_count: AtomicU64,
    /// Identifies the next message to the tracer. The program sees only `message_count`.
    next_id: AtomicU64,
    /// The `state` of the last `show` message.
    shown: Mutex<Value>,
    warnings: Mutex<BTreeSet<String>>,
    /// A sentence for clients about why the program has ended.
    failure: OnceLock<String>,
}

#[derive(Debug)]
struct ClientQueue {
    queue: LineSender,
    /// A client of HTTP gets only the reply to its request, whose `msg_id` is 1.
    wants_one_reply: bool,
}

/// Identifies the sender of a request for the page of `archipel lab up`. See [`Event::Requested`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestOrigin {
    pub(crate) tag: Option<u64>,
    pub(crate) port: Option<u16>,
}

/// A connected client. Dropping it unregisters its name.
#[derive(Debug)]
pub(crate) struct Client {
    name: String,
    is_socket: bool,
    pub(crate) router: Arc<Router>,
    /// The bodies of the messages for this client. The queue is closed if the client is too slow, or the node stops.
    pub(crate) bodies: LineReceiver,
}

impl Router {
    /// A router for the node `name`.
    pub(crate) fn new(
        name: &str,
        links: BTreeMap<String, Link>,
        request_types: Vec<String>,
        input: LineSender,
        response_memory: Arc<MemoryPool>,
    ) -> Self {
        let mut names: Vec<String> = links.keys().cloned().chain([name.to_owned()]).collect();
        // All nodes get the same order, in which n2 comes before n10.
        names.sort_by_key(|name| (name.len(), name.clone()));
        Self {
            name: name.to_owned(),
            names,
            links,
            request_types,
            secret: None,
            overview: Mutex::default(),
            task_board: Mutex::default(),
            language: Language::default(),
            tracer: None,
            presence: Mutex::default(),
            input,
            clients: Mutex::default(),
            response_memory,
            start: host_io::random_u64(),
            client_count: AtomicU64::new(0),
            message_count: AtomicU64::new(0),
            next_id: first_message_id().into(),
            shown: Mutex::default(),
            warnings: Mutex::default(),
            failure: OnceLock::new(),
        }
    }

    /// Reports all messages from now on. If that is impossible, the node runs all the same.
    pub(crate) fn start_tracing(&mut self, config: &TraceConfig) {
        match Tracer::connect(config, &self.name, self.index_of(&self.name)) {
            Ok(tracer) => self.tracer = Some(tracer),
            Err(error) => self.warn(translate!(
                self.language,
                "This node's messages will not appear in the diagram: {error}.",
                "Les messages de ce nœud manqueront dans le diagramme : {error}."
            )),
        }
    }

    /// Asks a traced program whether it still responds.
    pub(crate) fn probe(&self) {
        if let Some(probe) = self.tracer.as_ref().and_then(Tracer::tick) {
            self.input.offer(probe.into(), usize::MAX);
        }
    }

    /// A client with a new name.
    pub(crate) fn connect(self: &Arc<Self>, wants_one_reply: bool) -> Client {
        let number = self.client_count.fetch_add(1, Ordering::Relaxed);
        let name = format!("c{number}-{:016x}-{}", self.start, self.name);
        let (queue, bodies) = line_queue();
        lock(&self.clients).insert(name.clone(), ClientQueue { queue, wants_one_reply });
        Client { name, is_socket: !wants_one_reply, router: Arc::clone(self), bodies }
    }

    /// Records why the program has ended, for the clients that still wait.
    pub(crate) fn set_failure(&self, sentence: String) {
        self.failure.get_or_init(|| sentence);
    }

    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Ends the queues of all clients.
    pub(crate) fn disconnect_clients(&self) {
        lock(&self.clients).clear();
    }

    /// A message as a numbered line, with its line break.
    pub(crate) fn line_of(&self, message: &Message) -> Vec<u8> {
        numbered_line(message, self.message_count.fetch_add(1, Ordering::Relaxed))
    }

    /// Queues a reply from the disk for the program; false if the program has long stopped reading.
    pub(crate) fn give_disk_reply(&self, mut line: Vec<u8>, request: &Message) -> bool {
        if let Some(tracer) = &self.tracer {
            line = tracer.bracket_disk_reply(line, request);
        }
        self.input.offer(line.into(), DISK_REPLY_BYTES_MAX)
    }

    /// Routes a message of the program, unless it is for the disk.
    pub(crate) fn route_from_program(&self, mut message: Message) {
        if message.dest == LAB {
            if let Some(tracer) = &self.tracer {
                tracer.on_message_to_lab(&message);
            }
            if message.kind() == "show" {
                *lock(&self.shown) = message.body["state"].take();
            }
        } else if self.node_of(&message.src).is_none() {
            let src = abbreviate(&json!(message.src), 80);
            self.warn(translate!(
                self.language,
                "Messages from {src} are dropped: no node or client has this name.",
                "Les messages de {src} sont écartés : aucun nœud ni client n'a ce nom."
            ));
        } else {
            match self.node_of(&message.dest) {
                Some(node) => self.send(node, &message),
                None => self.refuse(&message),
            }
        }
    }

    /// Routes a message from a peer. The message is never forwarded, and cannot pose as a reply from the disk.
    pub(crate) fn route_from_peer(&self, peer: &str, id: MessageId, message: Message) {
        if message.dest == LAB {
            lock(&self.overview).record_report(peer, message.body);
        } else if self.node_of(&message.src).is_some()
            && self.node_of(&message.dest) == Some(&self.name)
            && self.judge(peer, &message)
        {
            self.receive(peer, id, &message);
        }
    }

    /// Judges a message between two nodes, unless it is from or for a client. False if it is malformed.
    fn judge(&self, from: &str, message: &Message) -> bool {
        let is_between_nodes =
            self.names.contains(&message.src) && self.names.contains(&message.dest);
        !is_between_nodes || lock(&self.overview).judge(from, message)
    }

    /// The line that tells a peer this node's shown state, and which nodes it receives reports from.
    pub(crate) fn report(&self) -> Vec<u8> {
        let state = Some(lock(&self.shown).clone())
            .filter(|state| state.to_string().len() <= STATE_BYTES_MAX);
        let report =
            json!({ "type": "report", "state": state, "hears": lock(&self.overview).heard() });
        self.line_of(&Message::new(&self.name, LAB, report))
    }

    /// What `GET /status` shows.
    pub(crate) fn status(&self) -> Value {
        let overview = lock(&self.overview);
        let peers = self.links.iter().map(|(name, link)| {
            (name.clone(), overview.describe(name, link.is_connected.load(Ordering::Relaxed)))
        });
        let peers: Map<String, Value> = peers.collect();
        let mut status = json!({ "node": self.name, "peers": peers, "state": *lock(&self.shown) });
        if let violations @ [_, ..] = &overview.violations()[..] {
            status["violations"] = violations.into();
            // Also report the violations under `breaches`, the field's name in version 0.2.0.
            status["breaches"] = violations.into();
        }
        status
    }

    /// What `GET /leader` shows.
    pub(crate) fn leader(&self) -> Option<String> {
        lock(&self.overview).leader(&self.name, &lock(&self.shown))
    }

    /// Logs a warning, unless it has been logged before.
    pub(crate) fn warn(&self, sentence: String) {
        let mut warnings = lock(&self.warnings);
        if warnings.len() < WARNINGS_MAX && !warnings.contains(&sentence) {
            tracing::warn!("{sentence}");
            warnings.insert(sentence);
        }
    }

    /// The node with this name or, for a client's name, the node that the client is connected to.
    fn node_of(&self, name: &str) -> Option<&String> {
        let node = if name.starts_with('c') { name.splitn(3, '-').nth(2)? } else { name };
        self.names.iter().find(|known| *known == node)
    }

    fn index_of(&self, node: &str) -> usize {
        self.names.iter().position(|name| name == node).expect("only known nodes are traced")
    }

    fn next_id(&self) -> MessageId {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    fn trace(&self, event: impl FnOnce() -> Event) {
        if let Some(tracer) = &self.tracer {
            tracer.report(event());
        }
    }

    /// Sends a message of the program to `node`, or to a client of that node.
    fn send(&self, node: &str, message: &Message) {
        let id = self.next_id();
        let cause = self.tracer.as_ref().and_then(Tracer::cause);
        if node == self.name && message.dest != self.name {
            self.deliver(message, id, cause);
            return;
        }
        self.trace(|| Event::Sent {
            id,
            to: self.index_of(node),
            body: abridge(&message.body),
            cause,
        });
        match self.links.get(node) {
            Some(link) => {
                self.judge(&self.name, message);
                link.queue.offer(numbered_line(message, id).into(), PEER_BYTES_MAX);
            }
            None => self.receive(node, id, message),
        }
    }

    fn receive(&self, from: &str, id: MessageId, message: &Message) {
        self.trace(|| Event::Received {
            id,
            from: self.index_of(from),
            body: abridge(&message.body),
        });
        self.deliver(message, id, Some(id));
    }

    /// Queues a message for the program; false if too much is waiting for it.
    fn give(&self, message: &Message, id: MessageId, bytes_max: usize) -> bool {
        let mut line = self.line_of(message);
        // Before `init`, a program has no name under which it could answer a probe.
        if let Some(tracer) = &self.tracer
            && message.kind() != "init"
        {
            line = tracer.bracket(line, Turn::Message(id));
        }
        self.input.offer(line.into(), bytes_max)
    }

    /// Delivers a message to this node or to one of its clients. A client that has left gets nothing.
    fn deliver(&self, message: &Message, id: MessageId, cause: Option<MessageId>) {
        if message.dest == self.name {
            if !self.give(message, id, INPUT_BYTES_MAX) {
                self.warn(translate!(
                    self.language,
                    "The program reads too slowly, so messages to it are dropped.",
                    "Le programme lit trop lentement : des messages pour lui sont perdus."
                ));
            }
            return;
        }
        let mut clients = lock(&self.clients);
        let waiting = clients
            .get(&message.dest)
            .filter(|client| !client.wants_one_reply || message.in_reply_to() == Some(1));
        self.trace(|| Event::Replied {
            id: self.next_id(),
            client: message.dest.clone(),
            body: abridge(&message.body),
            cause,
            is_delivered: waiting.is_some(),
        });
        let Some(client) = waiting else { return };
        let body = Bytes::from(message.body.to_string());
        let mut permit = self.response_memory.permit(0);
        // The result of a request is sent even if the memory budget is exhausted, because the request cannot be
        // retried.
        let has_memory = permit.resize(body.len()) || client.wants_one_reply;
        let is_queued = has_memory && client.queue.offer(permit.attach_to(body), CLIENT_BYTES_MAX);
        if !is_queued || client.wants_one_reply {
            clients.remove(&message.dest);
        }
    }

    /// Answers a request to a receiver that does not exist, so that the program does not wait for it.
    fn refuse(&self, message: &Message) {
        let dest = abbreviate(&json!(message.dest), 80);
        let reason = if SERVICES.contains(&message.dest.as_str()) {
            translate!(
                self.language,
                "{dest} exists only in `archipel lab test`; a deployed program can use only its peers \
                 and `disk`",
                "{dest} n'existe que dans `archipel lab test` ; un programme déployé ne dispose que de ses pairs et de \
                 `disk`"
            )
        } else {
            translate!(
                self.language,
                "no node, client or service has the name {dest}",
                "aucun nœud, client ou service ne s'appelle {dest}"
            )
        };
        self.warn(translate!(
            self.language,
            "The program's message cannot be delivered: {reason}.",
            "Le message du programme ne peut pas être livré : {reason}."
        ));
        if message.body.get("msg_id").is_some() && message.body.get("in_reply_to").is_none() {
            self.route_from_service(&message.error(NODE_NOT_FOUND, &reason));
        }
    }

    /// Delivers a reply to the sender of a request, who may be a client of another node.
    fn route_from_service(&self, reply: &Message) {
        match self.node_of(&reply.dest).and_then(|node| self.links.get(node)) {
            Some(link) => {
                let reply = Message { src: self.name.clone(), ..reply.clone() };
                link.queue.offer(self.line_of(&reply).into(), PEER_BYTES_MAX);
            }
            None => self.deliver(reply, self.next_id(), None),
        }
    }
}

impl Client {
    /// Sends a message to the program; false if too much is waiting for it.
    pub(crate) fn send(&self, body: Value, origin: RequestOrigin) -> bool {
        let message = Message::new(&self.name, &self.router.name, body);
        // Under this lock, the `leave` for an old socket cannot come after the `join` of a new one.
        let mut presence = lock(&self.router.presence);
        let is_queued = self.give(&message, origin, INPUT_BYTES_MAX);
        if is_queued {
            presence.observe(&message.body, self.is_socket.then_some(self.name.as_str()));
        }
        is_queued
    }

    fn give(&self, message: &Message, origin: RequestOrigin, bytes_max: usize) -> bool {
        let id = self.router.next_id();
        let RequestOrigin { tag, port } = origin;
        self.router.trace(|| Event::Requested {
            id,
            client: self.name.clone(),
            body: abridge(&message.body),
            tag,
            port,
        });
        self.router.give(message, id, bytes_max)
    }

    /// Stops waiting for the reply.
    pub(crate) fn time_out(self) {
        self.router.trace(|| Event::TimedOut { client: self.name.clone() });
    }

    /// True if a user is in the chat through this client.
    pub(crate) fn has_joined(&self) -> bool {
        lock(&self.router.presence).has_joined(&self.name)
    }

    /// Sends `leave` for the users who have joined through this client, with ids that follow `last_id`.
    pub(crate) fn leave(self, mut last_id: u64) {
        let mut presence = lock(&self.router.presence);
        for user in presence.remove_client(&self.name) {
            last_id = last_id.saturating_add(1);
            let body = json!({ "type": "leave", "user": user, "msg_id": last_id });
            let message = Message::new(&self.name, &self.router.name, body);
            // Nobody would retry this `leave`, so it is queued even while requests are refused.
            self.give(&message, RequestOrigin::default(), usize::MAX);
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        lock(&self.router.clients).remove(&self.name);
    }
}

fn numbered_line(message: &Message, id: MessageId) -> Vec<u8> {
    (message.to_line(id) + "\n").into_bytes()
}

/// Ignores poisoning, because no update of these values can be left half done.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{
        CLIENT_BYTES_MAX, LineReceiver, Link, MemoryPool, Message, RequestOrigin, Router, json,
        line_queue,
    };

    /// The router of `n0`, the input of its program, and its queue for the peer `n-1`.
    fn router() -> (Arc<Router>, LineReceiver, LineReceiver) {
        let (input, program) = line_queue();
        let (queue, peer) = line_queue();
        let links = [("n-1".to_owned(), Link { queue, is_connected: false.into() })];
        (
            Arc::new(Router::new("n0", links.into(), Vec::new(), input, MemoryPool::new(64 << 20))),
            program,
            peer,
        )
    }

    #[test]
    fn client_names_differ_between_clients_and_between_starts() {
        let first = router().0;
        let second = router().0;
        let names = [&first, &first, &second].map(|router| router.connect(true).name.clone());
        assert!(names[0] != names[1] && names[0] != names[2], "{names:?}");
    }

    #[test]
    fn a_message_for_a_client_goes_to_its_node() {
        let (router, program, peer) = router();
        router.route_from_program(Message::new("n0", "c7-00ff-n-1", json!({})));
        assert!(program.is_empty() && !peer.is_empty());
    }

    #[test]
    fn a_peer_can_neither_impersonate_the_disk_nor_get_messages_forwarded() {
        let (router, program, peer) = router();
        for (src, dest) in [("disk", "n0"), ("n-1", "disk"), ("n-1", "n-1"), ("n9", "n0")] {
            router.route_from_peer("n-1", 1, Message::new(src, dest, json!({})));
        }
        assert!(program.is_empty() && peer.is_empty());
        router.route_from_peer("n-1", 1, Message::new("c7-00ff-n-1", "n0", json!({})));
        assert!(!program.is_empty());
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_is_disconnected_instead_of_skipping_messages() {
        let (router, ..) = router();
        let mut client = router.connect(false);
        let push =
            Message::new("n0", &client.name, json!({ "text": "x".repeat(CLIENT_BYTES_MAX) }));
        router.route_from_program(push.clone());
        router.route_from_program(push.clone());
        assert!(client.bodies.next().await.is_some());
        router.route_from_program(push);
        assert_eq!(client.bodies.next().await, None);
    }

    #[test]
    fn requests_are_refused_while_the_program_does_not_read() {
        let (router, mut program, _) = router();
        let client = router.connect(true);
        let send = || client.send(json!({ "text": "x".repeat(1 << 20) }), RequestOrigin::default());
        let mut accepted = 0;
        for _ in 0..20 {
            if send() {
                accepted += 1;
            }
        }
        assert_eq!(accepted, 16);
        program.clear();
        assert!(send());
    }
}
