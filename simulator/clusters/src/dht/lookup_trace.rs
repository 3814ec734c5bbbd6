//! [`LookupTrace`]: follows a lookup by the datagrams that its node sends and receives.

use std::collections::BTreeMap;

use dht::{
    Id,
    contact::Contact,
    krpc::{self, Body, Method, Reply},
};
use kernel::{Datagram, Endpoint};

/// A lookup of a value.
#[derive(Clone, Debug)]
pub(super) struct LookupTrace {
    target: Id,
    /// The length of the shortest path to each node, in queries.
    hops: BTreeMap<Endpoint, u64>,
    /// The queried nodes, by transaction.
    queried: BTreeMap<Vec<u8>, Endpoint>,
    datagrams: u64,
    hops_to_value: Option<u64>,
}

impl LookupTrace {
    /// A lookup that begins now.
    pub(super) fn new(target: Id) -> Self {
        Self {
            target,
            hops: BTreeMap::new(),
            queried: BTreeMap::new(),
            datagrams: 0,
            hops_to_value: None,
        }
    }

    /// Handles a datagram that the node sent. It may be unrelated to this lookup.
    pub(super) fn sent(&mut self, to: Endpoint, datagram: &Datagram) {
        let Some(message) = krpc::decode(&datagram.0) else {
            return;
        };
        if let Body::Query { query: Ok(query), .. } = &message.body
            && matches!(query.method, Method::Get { target, .. } if target == self.target)
        {
            self.datagrams += 1;
            self.hops.entry(to).or_insert(1);
            self.queried.insert(message.transaction.to_vec(), to);
        }
    }

    /// Handles a datagram that the node received. It may be unrelated to this lookup.
    pub(super) fn received(&mut self, from: Endpoint, datagram: &Datagram) {
        if let Some(message) = krpc::decode(&datagram.0)
            && let Body::Reply(reply) = &message.body
            && self.queried.get(message.transaction) == Some(&from)
        {
            self.queried.remove(message.transaction);
            self.add_reply(from, reply);
        }
    }

    fn add_reply(&mut self, from: Endpoint, reply: &Reply<'_>) {
        self.datagrams += 1;
        let hops = self.hops[&from];
        if reply.value.is_some() {
            self.hops_to_value =
                Some(self.hops_to_value.map_or(hops, |shortest| shortest.min(hops)));
        }
        for contact in Contact::parse_list(reply.nodes) {
            self.hops.entry(contact.endpoint).or_insert(hops + 1);
        }
    }

    /// Datagrams sent and received for the lookup.
    pub(super) const fn datagrams(&self) -> u64 {
        self.datagrams
    }

    /// The length of the shortest path to a node with the value. `None` if the value was not found.
    pub(super) const fn hops(&self) -> Option<u64> {
        self.hops_to_value
    }
}
