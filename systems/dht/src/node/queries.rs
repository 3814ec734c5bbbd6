//! The pending queries of this node. Each ends with a reply, an error or a timeout.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString},
};
use core::time::Duration;

use kernel::{Datagram, Effects, Endpoint, Instant};

use super::{Dht, send};
use crate::{
    contact::Contact,
    id::Id,
    krpc::{Method, Query, Reply, encode_query},
    request::StoreRefusal,
};

/// The most pending queries.
pub(super) const QUERIES_MAX: usize = 512;
/// The most pending pings to nodes that have queried us: a flood of queries must not stop this node's own work.
const PINGS_MAX: usize = 64;
/// How long to wait for a reply.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The purpose of a query.
#[derive(Clone, Debug)]
pub(super) enum Purpose {
    /// Contacts a bootstrap address, whose node id is not known yet.
    Bootstrap,
    /// Checks whether a node is reachable, because it has queried us or has become questionable.
    Ping(Contact),
    /// Continues a lookup.
    Lookup { task: u64, contact: Contact },
    /// Stores something after a lookup.
    Store { task: u64, contact: Contact },
    /// Asks a new node whether it has the value under this id.
    Offer { contact: Contact, target: Id },
    /// Hands the value over to the new node.
    HandOver(Contact),
}

impl Purpose {
    /// The node that should reply; nothing if its id is not known.
    const fn contact(&self) -> Option<Contact> {
        match self {
            Self::Bootstrap => None,
            Self::Ping(contact) | Self::HandOver(contact) => Some(*contact),
            Self::Lookup { contact, .. }
            | Self::Store { contact, .. }
            | Self::Offer { contact, .. } => Some(*contact),
        }
    }
}

#[derive(Debug)]
struct PendingQuery {
    to: Endpoint,
    deadline: Instant,
    purpose: Purpose,
}

/// The pending queries by transaction id.
#[derive(Debug, Default)]
pub(super) struct PendingQueries {
    queries: BTreeMap<[u8; 4], PendingQuery>,
}

impl PendingQueries {
    pub(super) fn len(&self) -> usize {
        self.queries.len()
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.queries.values().map(|query| query.deadline).min()
    }

    /// True if a node at this address may be pinged now.
    pub(super) fn may_ping(&self, asker: Endpoint) -> bool {
        let pings = self.queries.values().filter(|query| matches!(query.purpose, Purpose::Ping(_)));
        pings.count() < PINGS_MAX && self.queries.values().all(|query| query.to != asker)
    }

    /// True if a bootstrap address has not replied yet.
    pub(super) fn is_bootstrapping(&self) -> bool {
        self.queries.values().any(|query| matches!(query.purpose, Purpose::Bootstrap))
    }

    /// True if a query with this transaction id was sent to this address and has no reply yet.
    pub(super) fn is_pending(&self, from: Endpoint, transaction: &[u8]) -> bool {
        let query = transaction.try_into().ok().and_then(|key: [u8; 4]| self.queries.get(&key));
        query.is_some_and(|query| query.to == from)
    }

    fn take(&mut self, from: Endpoint, transaction: &[u8]) -> Option<Purpose> {
        let key: [u8; 4] = transaction.try_into().ok()?;
        if !self.is_pending(from, transaction) {
            return None;
        }
        self.queries.remove(&key).map(|query| query.purpose)
    }
}

impl Dht {
    /// Sends a query. It fails at once if too many are pending.
    pub(super) fn send_query(
        &mut self,
        now: Instant,
        to: Endpoint,
        purpose: Purpose,
        method: &Method<'_>,
        effects: &mut Effects<Datagram>,
    ) {
        if self.queries.len() >= QUERIES_MAX || !self.settings.may_talk_to(to) {
            self.fail_query(&purpose, None);
            return;
        }
        let transaction: [u8; 4] =
            *self.secret.random_id().0.first_chunk().expect("an id is longer");
        let query = Query { sender: self.settings.id, method: method.clone() };
        let datagram = encode_query(&transaction, &query, self.settings.is_read_only);
        let replaced = self
            .queries
            .queries
            .insert(transaction, PendingQuery { to, deadline: now.after(QUERY_TIMEOUT), purpose });
        if let Some(replaced) = replaced {
            self.fail_query(&replaced.purpose, None);
        }
        send(effects, to, datagram);
    }

    pub(super) fn handle_reply(
        &mut self,
        now: Instant,
        from: Endpoint,
        transaction: &[u8],
        reply: &Reply<'_>,
        effects: &mut Effects<Datagram>,
    ) {
        let Some(purpose) = self.queries.take(from, transaction) else {
            return;
        };
        let sender = Contact { id: reply.sender, endpoint: from };
        let may_be = self.settings.may_be(sender.id, from);
        if !may_be {
            self.table.replace_at_endpoint(sender);
        } else if self.table.record_reply(now, sender) {
            self.offer_values(now, sender, effects);
        }
        let is_expected = purpose.contact().is_none_or(|contact| contact == sender);
        match purpose {
            // A node that was restarted has a new id, but its reply is as useful for the lookup.
            Purpose::Lookup { task, contact } if is_expected || may_be => {
                self.handle_lookup_reply(task, contact, sender, reply);
            }
            purpose if !is_expected => self.fail_query(&purpose, None),
            Purpose::Store { task, .. } => self.handle_stored(task, None),
            Purpose::Offer { contact, target } => {
                self.hand_over(now, contact, target, reply, effects);
            }
            Purpose::Bootstrap
            | Purpose::Ping(_)
            | Purpose::HandOver(_)
            | Purpose::Lookup { .. } => {}
        }
    }

    pub(super) fn handle_error(
        &mut self,
        from: Endpoint,
        transaction: &[u8],
        code: i64,
        text: &[u8],
    ) {
        if let Some(purpose) = self.queries.take(from, transaction) {
            let text: String = String::from_utf8_lossy(text).chars().take(200).collect();
            // An error shows that the node is alive, so it does not count as a failure.
            match purpose {
                Purpose::Store { task, .. } => {
                    self.handle_stored(task, Some(StoreRefusal { code, text }));
                }
                Purpose::Lookup { task, contact } => self.handle_lookup_failure(task, contact),
                _ => {}
            }
        }
    }

    /// Fails the queries that have no reply in time.
    pub(super) fn fail_late_queries(&mut self, now: Instant) {
        let is_late = |query: &PendingQuery| query.deadline <= now;
        let (late, pending) = core::mem::take(&mut self.queries.queries)
            .into_iter()
            .partition(|(_, query)| is_late(query));
        self.queries.queries = pending;
        let late: BTreeMap<[u8; 4], PendingQuery> = late;
        for query in late.into_values() {
            if let Some(contact) = query.purpose.contact() {
                self.table.record_failure(contact);
            }
            self.fail_query(&query.purpose, Some("no reply came in time"));
        }
    }

    fn fail_query(&mut self, purpose: &Purpose, why: Option<&str>) {
        match purpose {
            Purpose::Lookup { task, contact } => self.handle_lookup_failure(*task, *contact),
            Purpose::Store { task, .. } => {
                let text = why.unwrap_or("the node has another id now").to_string();
                self.handle_stored(*task, Some(StoreRefusal { code: 0, text }));
            }
            _ => {}
        }
    }
}
