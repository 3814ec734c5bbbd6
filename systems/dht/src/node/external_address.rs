//! The external address of this node, as other nodes report it. A node behind a router cannot know this address by
//! itself, but its id must match it (BEP 42).

use alloc::collections::VecDeque;

use kernel::Endpoint;

use super::{Dht, Scope, tasks::TaskKind};

/// The most votes that are remembered. Only the votes of the most recent subnets are kept.
const VOTES_MAX: usize = 15;
/// The number of votes that must agree. They must also be the majority, because one node may lie or see another
/// address.
const VOTES_NEEDED: usize = 5;

/// The reported addresses, with one vote per /24 subnet.
#[derive(Debug, Default)]
pub(super) struct ExternalAddress {
    votes: VecDeque<([u8; 3], [u8; 4])>,
}

impl ExternalAddress {
    /// Adds a vote for the address `ip`. Returns the address if enough votes agree.
    fn add_vote(&mut self, reporter: Endpoint, ip: [u8; 4]) -> Option<[u8; 4]> {
        let [a, b, c, _] = reporter.ip;
        self.votes.retain(|(network, _)| *network != [a, b, c]);
        self.votes.push_back(([a, b, c], ip));
        if self.votes.len() > VOTES_MAX {
            self.votes.pop_front();
        }
        let count = self.votes.iter().filter(|(_, reported)| *reported == ip).count();
        (count >= VOTES_NEEDED && count * 2 > self.votes.len()).then_some(ip)
    }
}

impl Dht {
    /// Handles the address that a node has observed in our query. If the external address has changed, the node takes
    /// an id that is valid for it.
    pub(super) fn record_external_ip(&mut self, reporter: Endpoint, ip: [u8; 4]) {
        let is_public = self.settings.scope == Scope::Public;
        let agreed = is_public.then(|| self.external_address.add_vote(reporter, ip)).flatten();
        let Some(ip) = agreed.filter(|ip| *ip != self.settings.endpoint.ip) else {
            return;
        };
        self.settings.endpoint.ip = ip;
        if !self.settings.is_valid_id(self.settings.id, ip) {
            self.settings.id = self.settings.id.bound_to(ip);
            self.table.change_own_id(self.settings.id);
            // A new id has different nearest neighbours.
            self.start_task(None, self.settings.id, TaskKind::Nodes);
        }
    }
}
