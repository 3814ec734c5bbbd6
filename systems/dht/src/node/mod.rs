//! [`Dht`]: a node of the hash table, and the files that handle its inputs.
//!
//! ```text
//!   message   query ─▶ serve.rs              the response comes from the table and the storage, at once
//!             reply ─▶ queries.rs            belongs to a pending query ─▶ tasks.rs
//!   request ─────────▶ tasks.rs              a lookup, and then perhaps a put on the nearest nodes
//!   timeout ─────────▶ queries.rs            queries without a reply
//!                      maintenance.rs        join, ping, refresh, republish, expire, hand over
//!   any reply ───────▶ external_address.rs   the address that others see
//! ```
//! The node has no log. After a restart it is a new node, and other nodes put their values here again.

mod external_address;
mod lookup_view;
mod maintenance;
mod queries;
mod serve;
mod settings;
mod status;
mod tasks;

use alloc::{collections::BTreeMap, vec::Vec};

use kernel::{
    Bytes, Datagram, DiskSpace, Effect, Effects, Endpoint, Input, Instant, Node, PersistNumber,
    Ticket,
};

use self::{
    external_address::ExternalAddress, maintenance::Maintenance, queries::PendingQueries,
    tasks::Task,
};
pub use self::{
    lookup_view::{LookupKind, LookupView},
    settings::{Scope, Settings},
    status::Status,
};
use crate::{
    contact::Contact,
    id::Id,
    item::Item,
    krpc::{self, Body},
    request::Request,
    secret::Secret,
    storage::{Items, Peers},
    table::Table,
};

/// A node of the distributed hash table.
#[derive(Debug)]
pub struct Dht {
    settings: Settings,
    secret: Secret,
    table: Table,
    items: Items,
    peers: Peers,
    queries: PendingQueries,
    tasks: BTreeMap<u64, Task>,
    last_task: u64,
    maintenance: Maintenance,
    external_address: ExternalAddress,
    /// Requests that arrived before any other node was known.
    waiting_requests: Vec<(Ticket, Request)>,
}

impl Dht {
    /// Creates a node that only knows the addresses in its settings. `secret` must be random and different after each
    /// restart.
    #[must_use]
    pub fn new(settings: Settings, secret: [u8; 20]) -> Self {
        let one_per_network = settings.scope == Scope::Public;
        Self {
            table: Table::new(settings.id, one_per_network),
            settings,
            secret: Secret::new(secret),
            items: Items::default(),
            peers: Peers::default(),
            queries: PendingQueries::default(),
            tasks: BTreeMap::new(),
            last_task: 0,
            maintenance: Maintenance::default(),
            external_address: ExternalAddress::default(),
            waiting_requests: Vec::new(),
        }
    }

    /// The id of this node.
    #[must_use]
    pub const fn id(&self) -> Id {
        self.settings.id
    }

    /// True if this node stores the value under `target`.
    #[must_use]
    pub fn has(&self, target: Id) -> bool {
        self.items.get(target).is_some()
    }

    /// The values that other nodes store here, with their ids.
    pub fn values(&self) -> impl Iterator<Item = (Id, &Item)> {
        self.items.iter()
    }

    /// The nodes that this one returns to others: those in its routing table that still reply.
    #[must_use]
    pub fn contacts(&self) -> Vec<Contact> {
        self.table.nearest(self.settings.id, usize::MAX)
    }

    fn handle_datagram(
        &mut self,
        now: Instant,
        from: Endpoint,
        datagram: &Datagram,
        effects: &mut Effects<Datagram>,
    ) {
        if !self.settings.may_talk_to(from) {
            return;
        }
        let Some(message) = krpc::decode(&datagram.0) else {
            return;
        };
        let transaction = message.transaction;
        if let Some(ip) = message.observed_ip
            && self.queries.is_pending(from, transaction)
        {
            self.record_external_ip(from, ip);
        }
        match message.body {
            Body::Query { query, is_read_only } => {
                self.serve(now, from, transaction, query, is_read_only, effects);
            }
            Body::Reply(reply) => self.handle_reply(now, from, transaction, &reply, effects),
            Body::Error { code, text } => self.handle_error(from, transaction, code, text),
        }
    }
}

impl Node for Dht {
    type Message = Datagram;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Datagram, Request>,
        effects: &mut Effects<Datagram>,
    ) {
        match input {
            Input::Message { from, message } => {
                if let Some(endpoint) = Endpoint::from_node_id(from.node) {
                    self.handle_datagram(now, endpoint, &message, effects);
                }
            }
            Input::Request { ticket, request, .. } => {
                self.handle_request(now, ticket, request, effects);
            }
            Input::Timeout => {
                self.fail_late_queries(now);
                self.run_maintenance(now, effects);
            }
            // The other inputs are for nodes with a log.
            _ => {}
        }
        self.advance_tasks(now, effects);
    }

    fn deadline(&self) -> Option<Instant> {
        self.queries.deadline().into_iter().chain([self.maintenance.next]).min()
    }

    fn status(&self) -> Status {
        Status {
            id: self.settings.id,
            nodes: self.table.len(),
            buckets: self.table.bucket_sizes(),
            items: self.items.len(),
            torrents: self.peers.len(),
            queries: self.queries.len(),
            tasks: self.tasks.len(),
        }
    }

    fn check(&self) {
        self.table.check();
        assert!(
            self.queries.len() <= queries::QUERIES_MAX,
            "the number of pending queries is bounded"
        );
        assert!(self.tasks.len() <= tasks::TASKS_MAX, "the number of tasks is bounded");
        assert!(self.items.len() <= crate::storage::ITEMS_MAX, "the number of values is bounded");
    }

    /// A node of the hash table stores nothing on a disk.
    fn limited_command<'a>(&self, _: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)> {
        None
    }
}

/// Sends a datagram. It does not have to wait for a write, because the node writes nothing.
fn send(effects: &mut Effects<Datagram>, to: Endpoint, message: Datagram) {
    effects.push(Effect::Send { to: to.node_id(), message, after: PersistNumber::NONE });
}
