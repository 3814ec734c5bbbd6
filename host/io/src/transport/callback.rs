//! Calls back each process that connects, because it may run on a copy of a member's data folder.
//!
//! The frames of a connection wait until the same process has answered at the member's address, as
//! [`Starts`](bootstrap::Starts) requires. The link on which this node sends to the member is that call.
//!
//! Members of versions up to 0.5.0 believe every caller. To protect them, a node that runs at another address than its
//! stored one first calls that address itself, and stays silent if its original answers there.

use bootstrap::{Hello, Start, StartId};
use bytes::Bytes;
use kernel::{Incarnation, Instant, NodeId, Wire};

use super::{
    Transport,
    frame::hello_payload,
    handshake::{Handshake, NodeIdentity},
    incoming::{End, Incoming},
    outgoing::Outgoing,
};

/// Part of the refusal of a process that has not answered at its member's address.
pub const NOT_AT_ADDRESS: &str = "does not answer at the member's address";

/// What a node says about itself, after its name, if its original answers at its address.
pub const ADDRESS_TAKEN: &str =
    "runs on a copy of a data folder whose member has answered at its own address";

/// Whether this node may call the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnAddress {
    /// The node has not been in a membership yet, nor has it been called.
    Unchecked,
    /// No other process is known to run there.
    Free,
    /// The node is calling it.
    Probing,
    /// Another process answers there as this node.
    Taken,
}

impl OwnAddress {
    pub(super) const fn forbids_calls(self) -> bool {
        matches!(self, Self::Probing | Self::Taken)
    }
}

impl Transport {
    /// Adopts the address under which the other members store this node. Nodes that do not have it as a member yet then
    /// call that address too, and not the one of a copy.
    pub(super) fn claim_address(&mut self, stored: &str) {
        let is_elsewhere = !stored.is_empty() && stored != self.identity.address;
        if is_elsewhere {
            self.identity.address = String::from(stored);
        }
        if self.own_address != OwnAddress::Unchecked {
            return;
        }
        if is_elsewhere && !self.members.is_empty() {
            self.own_address = OwnAddress::Probing;
            let me = self.identity.node;
            self.set_address(me, stored);
            self.outgoing.entry(me).and_modify(Outgoing::probe);
        } else {
            self.own_address = OwnAddress::Free;
        }
    }

    /// Handles the answer at this node's own address, or that there was none.
    pub(super) fn finish_probe(&mut self, answer: Option<&Handshake>, now: Instant) {
        if self.own_address != OwnAddress::Probing {
            return;
        }
        let me = &self.identity;
        let own_start = me.start(Some(&self.admission.hello));
        let is_original = |Handshake { identity: peer, hello, .. }: &Handshake| {
            (peer.cluster, peer.node) == (me.cluster, me.node)
                && peer.start(hello.as_ref()) != own_start
        };
        if !answer.is_some_and(is_original) {
            return self.begin_to_call(now);
        }
        self.own_address = OwnAddress::Taken;
        self.report_once(format!(
            "This node {ADDRESS_TAKEN}, {}, so it calls no other node. To make a second cluster from the same data, \
             see `archipel docs copies`.",
            self.identity.address
        ));
        self.apply_admission(now);
    }

    fn begin_to_call(&mut self, now: Instant) {
        self.own_address = OwnAddress::Free;
        for node in self.members.clone() {
            if let Some(address) = self.addresses.get(&node).cloned() {
                self.set_address(node, &address);
            }
        }
        self.apply_admission(now);
    }

    /// Calls the node as which a process has connected.
    pub(super) fn call_back(&mut self, caller: &NodeIdentity, now: Instant) {
        if self.own_address != OwnAddress::Free {
            // The others call only the stored address, so it leads to this process.
            self.begin_to_call(now);
        }
        if !self.members.contains(&caller.node) && !caller.address.is_empty() {
            self.set_address(caller.node, &caller.address);
        }
        let is_believed = self.is_believed(caller.node, caller.incarnation);
        let Some(link) = self.outgoing.get_mut(&caller.node) else { return };
        // The other node is running, so there is no reason to wait for the backoff.
        link.reconnect_now(now);
        // An earlier member closes its connection without a hello, and a node that has detected a rollback closes it
        // without a reason. Both include the missing information in their response to a handshake, so this node
        // connects to get it.
        link.probe();
        if !is_believed {
            // If the other machine has restarted without closing the link, only sending something reveals that.
            link.send_hello(&self.admission.hello);
        }
    }

    fn is_believed(&self, node: NodeId, incarnation: Incarnation) -> bool {
        self.admission.starts.believed(node).is_some_and(|start| start.incarnation == incarnation)
    }

    /// Refuses a process whose previous connection has waited in vain, so that its operator learns the reason.
    pub(super) fn check_has_answered(&self, caller: &NodeIdentity) -> Result<(), String> {
        let NodeIdentity { node, incarnation, .. } = *caller;
        if self.unanswered.get(&node) == Some(&incarnation) && !self.is_believed(node, incarnation)
        {
            return Err(self.not_at_address(node));
        }
        Ok(())
    }

    fn not_at_address(&self, node: NodeId) -> String {
        let address = self.addresses.get(&node).map_or("", String::as_str);
        format!("the process that connects as node {node} {NOT_AT_ADDRESS}, {address}.")
    }

    /// Records that a connection is closed because its sender has not answered in time.
    pub(super) fn record_unanswered(&mut self, link: &Incoming) {
        let Some(peer) = link.peer() else { return };
        self.unanswered.insert(peer.node, peer.incarnation);
        let address = link.address().ip();
        let reason = self.not_at_address(peer.node);
        self.report_once(format!("A connection from {address} was refused: {reason}"));
    }

    /// True if the frames of a connection may be handled. `frames` are its first ones, unless it is believed already.
    pub(super) fn believe_sender(
        &mut self,
        link: &mut Incoming,
        frames: &[Bytes],
        now: Instant,
    ) -> Result<bool, End> {
        let Some(sender) = &mut link.sender else { return Ok(false) };
        if sender.is_believed {
            return Ok(true);
        }
        if sender.offers_hello && frames.is_empty() {
            return Ok(false);
        }
        let hello =
            frames.first().and_then(hello_payload).and_then(|bytes| Hello::from_bytes(bytes).ok());
        if let Some(hello) = &hello {
            // A node of another bootstrap refuses this node's calls, so the conflict cannot wait for an answer.
            let result = self.admission.rules.check(hello);
            self.apply_admission(now);
            result.map_err(|_| End::Closed)?;
        }
        let node = sender.identity.node;
        let start = sender.identity.start(hello.as_ref());
        // A node without an address can be sent nothing, so it cannot be a member either.
        sender.is_believed = self.admission.starts.believed(node) == Some(&start)
            || !self.addresses.contains_key(&node);
        if sender.is_believed {
            // The sender's older connections are closed: it uses only its newest one, and an older one may be stuck in
            // a broken network.
            self.incoming.retain(|_, other| !other.is_believed() || !other.is_from(node));
        }
        Ok(sender.is_believed)
    }

    /// Lets the connections of `node` that wait for its answer continue.
    pub(super) fn resume_waiting(&mut self, node: NodeId) {
        let waiting =
            self.incoming.iter().filter(|(_, link)| link.is_from(node) && !link.is_believed());
        self.unread.extend(waiting.map(|(token, _)| *token));
    }
}

impl NodeIdentity {
    /// The process that has sent this identity, and this hello.
    pub(super) fn start(&self, hello: Option<&Hello>) -> Start {
        let id = hello.map_or_else(StartId::default, |hello| hello.start_id);
        Start::new(self.incarnation, id, &self.address)
    }
}
