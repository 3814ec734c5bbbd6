//! Probes: requests that belong to no client, and are sent at the moments at which a mistake would show.
//!
//! A client waits for each response, so during a fault most clients wait for a timeout and test nothing. Probes do not
//! wait for responses. Their changes have no context, and each change that a strict quorum acknowledges is then read at
//! all nodes.

use std::collections::BTreeSet;

use dynamo::{Key, Quorum, Request, Response};
use engine::Finding;
use kernel::{NodeId, Ticket};

use super::{
    clients::{self, Pending},
    history::{History, SentChange},
    shopper::CART,
    trial::Trial,
};

/// How many keys are changed at a time.
const PROBED_KEYS: usize = 8;

/// The length of the values that probes write, in bytes.
const VALUE_BYTES: usize = 8;

impl Trial {
    /// Some of the keys in which no write is discarded.
    pub(super) fn pick_keys(&mut self) -> Vec<Key> {
        let keys = &self.clients.keys;
        let rng = &mut self.faults.rng;
        let picked = (0..PROBED_KEYS).filter_map(|_| rng.pick(keys));
        let picked: BTreeSet<&Key> = picked.filter(|key| !clients::keeps_last_write(key)).collect();
        picked.into_iter().cloned().collect()
    }

    /// Adds something to each key, and replaces nothing.
    pub(super) fn probe_changes(&mut self, node: NodeId, keys: &[Key], quorum: Quorum) {
        if !self.network.is_running(node) {
            return;
        }
        let sent_ns = self.network.now_ns();
        for key in keys {
            let sent = SentChange {
                key: key.clone(),
                replaced: BTreeSet::new(),
                adds: true,
                sent_ns,
                acknowledged: None,
            };
            let id = self.clients.history.send(sent);
            let change = clients::addition(key.kind, id, VALUE_BYTES);
            let request = Request::Change { key: key.clone(), change, seen: None, quorum };
            let ticket = self.network.request(node, request).expect("the node runs");
            let key = key.clone();
            let change = Some(id);
            self.clients.probes.push(Pending { ticket, key, began_ns: sent_ns, quorum, change });
        }
    }

    /// Reads a key at each node with a strict quorum.
    pub(super) fn probe_reads(&mut self, key: &Key) {
        self.probe_listing(key);
        let began_ns = self.network.now_ns();
        let quorum = self.clients.strict_quorum(true);
        for node in &self.nodes {
            let request = Request::Read { key: key.clone(), quorum };
            let Some(ticket) = self.network.request(*node, request) else { continue };
            let key = key.clone();
            self.clients.probes.push(Pending { ticket, key, began_ns, quorum, change: None });
        }
    }

    /// Checks a response, if the ticket belongs to a probe.
    pub(super) fn take_probe_response(
        &mut self,
        ticket: Ticket,
        response: Option<Response>,
    ) -> Result<(), Finding> {
        self.check_page(ticket, response.as_ref())?;
        let probes = &mut self.clients.probes;
        let Some(at) = probes.iter().position(|probe| probe.ticket == ticket) else {
            return Ok(());
        };
        let probe = probes.swap_remove(at);
        let Some(Response::Done { object, nodes }) = response else { return Ok(()) };
        if let Some(cart) = object.as_ref()
            && probe.key == CART
        {
            self.shopper.see(cart);
        }
        let shown = object.as_ref().map(History::seen).unwrap_or_default();
        self.check_response(&probe, &shown, &nodes)?;
        if probe.change.is_some() && probe.quorum.is_strict {
            self.probe_reads(&probe.key);
        }
        Ok(())
    }
}
