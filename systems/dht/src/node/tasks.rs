//! Tasks: lookups and what follows them, for requests of this process and for maintenance.
//!
//! ```text
//!   request ─▶ lookup ─▶ the nearest nodes have replied ─▶ response
//!                                                      └─▶ store on them ─▶ response
//! ```

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{Datagram, Effect, Effects, Endpoint, Instant, Refusal, Ticket, Wire};

use super::{Dht, Settings, queries::Purpose};
use crate::{
    bencode::Raw,
    contact::Contact,
    id::Id,
    item::{Item, ItemSignature},
    krpc::{KrpcError, Method, Put, RawSignature, Reply, Want},
    lookup::Lookup,
    request::{Outcome, Request, StoreRefusal},
    storage::check_replacement,
    table::K,
};

/// The most running tasks.
pub(super) const TASKS_MAX: usize = 64;
/// The most peers that a lookup collects.
const PEERS_MAX: usize = 1000;
/// The number of nodes with which a lookup starts. It is much larger than eight, because the nearest ones may all have
/// died recently.
const SEEDS: usize = 4 * K;
/// Asks for IPv4 nodes only.
const WANT: Want = Want { n4: true, n6: false };

/// The purpose of a task.
#[derive(Debug)]
pub(super) enum TaskKind {
    /// Finds the nodes near an id.
    Nodes,
    /// Finds peers of a torrent.
    Peers { found: BTreeSet<Endpoint> },
    /// Finds a value.
    Item { salt: Bytes, found: Option<Item> },
    /// Announces a peer.
    Announce { port: Option<u16> },
    /// Stores a value, unless a value was found that it may not replace.
    Store { item: Item, compare: Option<i64>, found: Option<Item> },
}

/// A lookup with its results so far.
#[derive(Debug)]
pub(super) struct Task {
    pub(super) ticket: Option<Ticket>,
    pub(super) kind: TaskKind,
    pub(super) lookup: Lookup,
    store_progress: Option<StoreProgress>,
    /// True if the result is known before the lookup has finished.
    is_answered: bool,
}

/// The progress of storing on the nearest nodes.
#[derive(Debug, Default)]
struct StoreProgress {
    in_flight: u32,
    copies: u32,
    refusals: Vec<StoreRefusal>,
}

impl Dht {
    pub(super) fn handle_request(
        &mut self,
        now: Instant,
        ticket: Ticket,
        request: Request,
        effects: &mut Effects<Datagram>,
    ) {
        if self.tasks.len() + self.waiting_requests.len() >= TASKS_MAX {
            effects.push(Effect::Refused { ticket, refusal: Refusal::Busy });
        } else if self.maintenance.is_leaving() {
            effects.push(Effect::Refused { ticket, refusal: Refusal::Stopping });
        } else if self.is_joining() && !matches!(request, Request::Leave) {
            self.waiting_requests.push((ticket, request));
        } else {
            self.start_request(now, ticket, request, effects);
        }
    }

    fn start_request(
        &mut self,
        now: Instant,
        ticket: Ticket,
        request: Request,
        effects: &mut Effects<Datagram>,
    ) {
        let ticket = Some(ticket);
        match request {
            Request::Put { item, .. } if !item.is_valid() => {
                let why = "the value is too long, not bencode, or not signed by its key";
                let refusal = Refusal::InvalidChange(why.into());
                effects.extend(ticket.map(|ticket| Effect::Refused { ticket, refusal }));
            }
            Request::Put { item, cas, republish } => {
                if republish {
                    self.maintenance.republish_later(now, item.clone());
                }
                self.start_store(ticket, item, cas);
            }
            Request::Get { target, salt } => {
                let found = self.items.get(target).cloned();
                self.start_task(ticket, target, TaskKind::Item { salt, found });
            }
            Request::Announce { info_hash, port } => {
                self.start_task(ticket, info_hash, TaskKind::Announce { port });
            }
            Request::Peers { info_hash } => {
                let found = self.peers.get(info_hash, now.0).into_iter().collect();
                self.start_task(ticket, info_hash, TaskKind::Peers { found });
            }
            Request::Leave => self.leave(ticket),
        }
    }

    /// Starts a task. Its first queries are sent at the end of the current input.
    pub(super) fn start_task(&mut self, ticket: Option<Ticket>, target: Id, kind: TaskKind) {
        let lookup = Lookup::new(target, &self.table.nearest(target, SEEDS), self.settings.paths);
        // An id has only one possible immutable value, so a local copy answers the request without a lookup.
        let is_answered =
            matches!(&kind, TaskKind::Item { found: Some(item), .. } if item.signature.is_none());
        let task = Task { ticket, kind, lookup, store_progress: None, is_answered };
        self.last_task += 1;
        self.tasks.insert(self.last_task, task);
    }

    /// Starts to store a value.
    pub(super) fn start_store(&mut self, ticket: Option<Ticket>, item: Item, compare: Option<i64>) {
        let target = item.target();
        let found = self.items.get(target).cloned();
        self.start_task(ticket, target, TaskKind::Store { item, compare, found });
    }

    /// True if there is room for maintenance: half of the tasks are reserved for requests.
    pub(super) fn has_room(&self) -> bool {
        self.tasks.len() < TASKS_MAX / 2
    }

    /// Handles the reply of a node to a query of a lookup.
    pub(super) fn handle_lookup_reply(
        &mut self,
        task: u64,
        queried: Contact,
        sender: Contact,
        reply: &Reply<'_>,
    ) {
        let settings = &self.settings;
        let Some(task) = self.tasks.get_mut(&task) else {
            return;
        };
        let token = reply.token.map(Bytes::copy_from_slice);
        let nodes = Contact::parse_list(reply.nodes);
        let nodes = nodes.filter(|node| {
            settings.may_talk_to(node.endpoint) && settings.may_be(node.id, node.endpoint)
        });
        if queried != sender {
            task.lookup.replace_contact(queried, sender);
        }
        task.lookup.record_reply(sender, token, nodes);
        task.collect_result(reply, settings);
    }

    /// Handles a query of a lookup that has failed.
    pub(super) fn handle_lookup_failure(&mut self, task: u64, contact: Contact) {
        if let Some(task) = self.tasks.get_mut(&task) {
            task.lookup.record_failure(contact);
        }
    }

    /// Handles the response of a node that was asked to store something.
    pub(super) fn handle_stored(&mut self, task: u64, refused: Option<StoreRefusal>) {
        let Some(progress) =
            self.tasks.get_mut(&task).and_then(|task| task.store_progress.as_mut())
        else {
            return;
        };
        progress.in_flight -= 1;
        match refused {
            None => progress.copies += 1,
            Some(refused) => progress.refusals.push(refused),
        }
    }

    /// Continues all tasks as far as possible.
    pub(super) fn advance_tasks(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        if !self.is_joining() {
            for (ticket, request) in core::mem::take(&mut self.waiting_requests) {
                self.start_request(now, ticket, request, effects);
            }
        }
        let task_ids: Vec<u64> = self.tasks.keys().copied().collect();
        for task_id in task_ids {
            self.advance_task(now, task_id, effects);
        }
        self.finish_leaving(effects);
    }

    fn advance_task(&mut self, now: Instant, task_id: u64, effects: &mut Effects<Datagram>) {
        loop {
            let task = self.tasks.get_mut(&task_id).expect("the task exists");
            if task.is_finished() {
                let task = self.tasks.remove(&task_id).expect("the task exists");
                self.maintenance.record_finished_task(task_id, &task);
                effects.extend(task.respond());
                return;
            }
            if task.store_progress.is_some() {
                return;
            }
            if task.lookup.is_done() {
                // If the item may not replace the value that was found, send no puts: nodes that lack that value would
                // accept the item.
                if let Some(refused) = task.replacement_error() {
                    task.store_progress = Some(StoreProgress {
                        refusals: [refused].into(),
                        ..StoreProgress::default()
                    });
                } else {
                    self.store_on_nearest(now, task_id, effects);
                }
                continue;
            }
            let contacts = task.lookup.next_contacts();
            let method = task.method();
            if contacts.is_empty() {
                return;
            }
            for contact in contacts {
                self.send_query(
                    now,
                    contact.endpoint,
                    Purpose::Lookup { task: task_id, contact },
                    &method,
                    effects,
                );
            }
        }
    }

    fn store_on_nearest(&mut self, now: Instant, task_id: u64, effects: &mut Effects<Datagram>) {
        let stores_own_copy = self.is_among_nearest(task_id);
        let task = self.tasks.get_mut(&task_id).expect("the task is running");
        let nearest =
            task.lookup.nearest().filter_map(|(contact, token)| Some((contact, token?.clone())));
        let copies = if stores_own_copy { K - 1 } else { K };
        let nearest: Vec<(Contact, Bytes)> = nearest.take(copies).collect();
        let in_flight = u32::try_from(nearest.len()).expect("there are at most eight");
        task.store_progress = Some(StoreProgress { in_flight, ..StoreProgress::default() });
        let target = task.lookup.target();
        let store = |contact| Purpose::Store { task: task_id, contact };
        match &task.kind {
            TaskKind::Announce { port } => {
                let port = *port;
                for (contact, token) in nearest {
                    let method = Method::AnnouncePeer { info_hash: target, port, token: &token };
                    self.send_query(now, contact.endpoint, store(contact), &method, effects);
                }
                if stores_own_copy {
                    let peer = Endpoint {
                        port: port.unwrap_or(self.settings.endpoint.port),
                        ..self.settings.endpoint
                    };
                    self.peers.announce(now, self.settings.id, target, peer);
                    self.record_own_copy(task_id, None);
                }
            }
            TaskKind::Store { item, compare, .. } => {
                let item = item.clone();
                let compare = *compare;
                for (contact, token) in nearest {
                    let method = Method::Put(put_query(&item, &token, compare));
                    self.send_query(now, contact.endpoint, store(contact), &method, effects);
                }
                if stores_own_copy {
                    let stored = self.items.put(now, self.settings.id, item, compare);
                    self.record_own_copy(task_id, stored.err().map(StoreRefusal::from));
                }
            }
            TaskKind::Nodes | TaskKind::Peers { .. } | TaskKind::Item { .. } => {
                unreachable!("this task stores nothing")
            }
        }
    }

    fn record_own_copy(&mut self, task_id: u64, refused: Option<StoreRefusal>) {
        if let Some(progress) =
            self.tasks.get_mut(&task_id).and_then(|task| task.store_progress.as_mut())
        {
            progress.in_flight += 1;
        }
        self.handle_stored(task_id, refused);
    }

    /// True if this node is itself one of the nearest nodes, and stores a copy.
    fn is_among_nearest(&self, task_id: u64) -> bool {
        let lookup = &self.tasks[&task_id].lookup;
        let own = self.settings.id.distance(lookup.target());
        let nearer =
            lookup.nearest().filter(|(contact, _)| contact.id.distance(lookup.target()) < own);
        !self.settings.is_read_only && !self.maintenance.is_leaving() && nearer.count() < K
    }
}

impl Task {
    fn method(&self) -> Method<'static> {
        let target = self.lookup.target();
        match &self.kind {
            TaskKind::Nodes => Method::FindNode { target, want: WANT },
            TaskKind::Peers { .. } | TaskKind::Announce { .. } => {
                Method::GetPeers { info_hash: target, want: WANT }
            }
            TaskKind::Item { .. } | TaskKind::Store { .. } => {
                Method::Get { target, newer_than: None, want: WANT }
            }
        }
    }

    /// Adds the results in a reply to those of the task.
    fn collect_result(&mut self, reply: &Reply<'_>, settings: &Settings) {
        let target = self.lookup.target();
        match &mut self.kind {
            TaskKind::Peers { found } => {
                let room = PEERS_MAX.saturating_sub(found.len());
                // Skips addresses outside the scope, because the process will connect to the peers.
                let in_scope = reply.peers.filter(|peer| settings.scope.allows(*peer));
                found.extend(in_scope.take(room));
            }
            TaskKind::Item { salt, found } => {
                if let Some(item) = newer_item(reply, salt, target, found.as_ref()) {
                    // There is only one value with this hash, so the lookup can end.
                    self.is_answered = item.signature.is_none();
                    *found = Some(item);
                }
            }
            TaskKind::Store { item: Item { signature: Some(signature), .. }, found, .. } => {
                if let Some(item) = newer_item(reply, &signature.salt, target, found.as_ref()) {
                    *found = Some(item);
                }
            }
            TaskKind::Nodes | TaskKind::Announce { .. } | TaskKind::Store { .. } => {}
        }
    }

    /// The reason why the value may not replace the one that was found, if there is one.
    fn replacement_error(&self) -> Option<StoreRefusal> {
        let TaskKind::Store { item, compare, found: Some(found) } = &self.kind else {
            return None;
        };
        check_replacement(found, item, *compare).err().map(StoreRefusal::from)
    }

    /// True if other nodes have stored the value or a newer one.
    pub(super) fn is_stored_elsewhere(&self) -> bool {
        let is_newer_there =
            |refused: &StoreRefusal| refused.code == KrpcError::SequenceTooLow.code();
        self.store_progress.as_ref().is_some_and(|progress| {
            progress.copies > 0 || progress.refusals.iter().any(is_newer_there)
        })
    }

    /// True if the nearest nodes were found and are asked to store something.
    pub(super) const fn is_storing(&self) -> bool {
        self.store_progress.is_some()
    }

    fn is_finished(&self) -> bool {
        let stores = matches!(self.kind, TaskKind::Announce { .. } | TaskKind::Store { .. });
        match &self.store_progress {
            Some(progress) => progress.in_flight == 0,
            None => self.is_answered || (!stores && self.lookup.is_done()),
        }
    }

    fn respond(self) -> Option<Effect<Datagram>> {
        let ticket = self.ticket?;
        let outcome = match self.kind {
            TaskKind::Nodes => return None,
            TaskKind::Peers { found } => Outcome::Peers(found.into_iter().collect()),
            TaskKind::Item { found, .. } => Outcome::Found(found),
            TaskKind::Announce { .. } | TaskKind::Store { .. } => {
                let progress = self.store_progress.expect("the task has finished");
                let mut refusals = progress.refusals;
                refusals.sort();
                Outcome::Stored { target: self.lookup.target(), copies: progress.copies, refusals }
            }
        };
        Some(Effect::Response { ticket, response: outcome.to_bytes() })
    }
}

/// The item in a reply, if it is valid, has this id and is newer than the one found so far.
fn newer_item(reply: &Reply<'_>, salt: &Bytes, target: Id, found: Option<&Item>) -> Option<Item> {
    let item =
        item_of_reply(reply, salt).filter(|item| item.target() == target && is_newer(item, found));
    item.filter(Item::is_valid)
}

/// The item in a reply, if there is one.
fn item_of_reply(reply: &Reply<'_>, salt: &Bytes) -> Option<Item> {
    let value = Bytes::copy_from_slice(reply.value?.bytes());
    let Some(key) = reply.key else {
        return Some(Item::immutable(value));
    };
    let sequence = reply.sequence?;
    let signature = reply.signature?;
    Some(Item {
        value,
        signature: Some(ItemSignature { key, salt: salt.clone(), sequence, signature }),
    })
}

fn is_newer(item: &Item, found: Option<&Item>) -> bool {
    let sequence = |item: &Item| item.signature.as_ref().map(|signature| signature.sequence);
    found.is_none_or(|found| sequence(item) > sequence(found))
}

/// The arguments of the `put` query that stores an item.
pub(super) fn put_query<'a>(item: &'a Item, token: &'a [u8], cas: Option<i64>) -> Put<'a> {
    let signature = item.signature.as_ref().map(|signature| RawSignature {
        key: signature.key,
        salt: &signature.salt,
        sequence: signature.sequence,
        signature: signature.signature,
    });
    let value = Raw::parse(&item.value).expect("a stored value is valid bencode");
    Put { token, value, signature, cas }
}
