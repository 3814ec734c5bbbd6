//! Which connections are accepted: the checks of a handshake, and the exchange of each [`Hello`].
//!
//! The receiver's hello is part of its handshake. The sender's is its first frame, and is sent again after each change.
//! So each side knows to which bootstrap a message belongs, and why it is refused.

use bootstrap::{
    ANOTHER_DISK, Admission, Conflict, Disks, Fence, Hello, Incarnations, Starts, TICK, founder_id,
};
use bytes::Bytes;
use kernel::{Instant, NodeId, Wire};

use super::{
    BlockingTask, BootstrapStatus, Transport,
    callback::OwnAddress,
    frame::hello_payload,
    handshake::{Handshake, NodeIdentity},
    incoming::{End, Incoming},
};
use crate::{
    clock::wall_ms,
    disk_files::{EARLIER_MEMBERS, PEERS, encode_founders, encode_peers},
    mailbox::lock,
    rollback::{
        INCARNATIONS, OLD_COPY, earlier_incarnation, encode_incarnations, fence_advice,
        fence_reason,
    },
};

/// What a fenced node says about itself, after its name.
pub const FENCED: &str = "serves no clients, because other members have found that its data folder was lost, or \
                          replaced with an old copy. See \"A node is fenced\" in `archipel docs disaster`.";

/// The end of the refusal for an earlier member that expects another node id at this address. It makes that member
/// include its hello in the next handshake.
pub(super) const ASKS_FOR_HELLO: &str = "The node there may have lost its data folder.";

/// Versions before format 17 say this in place of [`ANOTHER_DISK`] once most voters have lost their disks.
const FORMER_MAJORITY_REPLACED: &str = "most voters have another disk than before";

/// An [`Admission`], and the parts of it that have been sent and stored.
pub(crate) struct AdmissionState {
    pub(super) rules: Admission,
    name: String,
    /// See [`HostConfig::varying_cluster_bits`](crate::HostConfig::varying_cluster_bits).
    varying_cluster_bits: u128,
    pub(super) hello: Hello,
    fenced_by: Disks,
    /// The new content of the file `founders`.
    unwritten_founders: Option<String>,
    pub(super) starts: Starts,
    /// See [`HostConfig::fences_old_copies`](crate::HostConfig::fences_old_copies).
    fences_old_copies: bool,
    stored_incarnations: Incarnations,
    stored_fence: Option<Fence>,
    pub(super) tick_at: Option<Instant>,
}

impl AdmissionState {
    /// Without `stored_starts`, rollbacks of other nodes are remembered only as long as the process runs, and this node
    /// is never fenced for one.
    pub(crate) fn new(
        rules: Admission,
        stored_starts: Option<Starts>,
        name: String,
        varying_cluster_bits: u128,
    ) -> Self {
        let fences_old_copies = stored_starts.is_some();
        let starts = stored_starts.unwrap_or_default();
        Self {
            name,
            varying_cluster_bits,
            hello: rules.hello(),
            fenced_by: rules.fenced_by().clone(),
            unwritten_founders: None,
            fences_old_copies,
            stored_incarnations: starts.incarnations().clone(),
            stored_fence: starts.fence(),
            starts,
            tick_at: None,
            rules,
        }
    }

    fn admit(&mut self, peer: &NodeIdentity, hello: Option<&Hello>) -> Result<bool, String> {
        let result = match hello {
            Some(hello) => self.rules.admit(hello),
            None => self.rules.admit_without_hello(peer.node, peer.disk),
        };
        result.map_err(|conflict| conflict.to_string())
    }

    /// The refusal of a node whose incarnation is behind.
    fn rollback_refusal(&self, node: NodeId) -> String {
        let evidence = earlier_incarnation(node);
        if self.fences_old_copies {
            format!("node {node} {OLD_COPY}: {evidence}")
        } else {
            evidence
        }
    }
}

impl Transport {
    /// False while the node listens for earlier members, and while it is fenced.
    pub(crate) const fn is_serving(&self) -> bool {
        self.admission.hello.is_serving && self.fence().is_none()
    }

    /// A node with a fence neither opens nor accepts connections.
    pub(super) const fn fence(&self) -> Option<Fence> {
        self.admission.starts.fence()
    }

    /// Returns the fence exactly once after the node has fenced itself.
    pub(crate) fn take_unwritten_fence(&mut self) -> Option<Fence> {
        let fence = self.fence()?;
        self.admission.stored_fence.replace(fence).is_none().then_some(fence)
    }

    /// The new content of the file `founders`. It must be durable before any later record of the log.
    pub(crate) const fn take_unwritten_founders(&mut self) -> Option<String> {
        self.admission.unwritten_founders.take()
    }

    /// Checks the handshake of a node that has opened a connection.
    pub(super) fn check_request(&mut self, handshake: &Handshake) -> Result<(), String> {
        if let Some(fence) = self.fence() {
            return Err(format!("node {} {}.", self.identity.node, fence_reason(fence)));
        }
        if !self.is_for_predecessor(handshake) {
            return self.check_identities(handshake);
        }
        let Handshake { identity: peer, hello, .. } = handshake;
        self.admission.rules.meet_earlier_member(peer.node, peer.disk, hello.as_ref());
        self.check_identities(handshake).map_err(|reason| format!("{reason} {ASKS_FOR_HELLO}"))
    }

    fn check_identities(&mut self, handshake: &Handshake) -> Result<(), String> {
        let peer = &handshake.identity;
        let me = &self.identity;
        let admission = &mut self.admission;
        check_cluster(me, peer)?;
        // A node that has taken over the address of another member reaches itself when it calls that member.
        let is_own_misdirected_call = peer == me && handshake.to != me.node;
        if peer.node == me.node && !is_own_misdirected_call {
            return Err(format!(
                "two nodes are running as node {}. Stop the copy: see `archipel docs copies`.",
                me.node
            ));
        }
        if handshake.to != me.node {
            return Err(format!(
                "node {} expects node {} at {}, which is node {}. Check the addresses.",
                peer.node, handshake.to, me.address, me.node
            ));
        }
        if admission.rules.known().contradicts(peer.node, peer.disk) {
            return Err(Conflict::AnotherDisk(peer.node).to_string());
        }
        let is_current = admission.starts.check_caller(peer.disk, peer.incarnation);
        is_current.map_err(|_| admission.rollback_refusal(peer.node))?;
        if handshake.offers_hello() {
            return Ok(());
        }
        admission
            .rules
            .check_without_hello(peer.node, peer.disk)
            .map_err(|conflict| conflict.to_string())
    }

    /// True if a handshake is meant for the member that ran at this address before this founder, under another id. The
    /// ids differ if that member had rejoined, or if its cluster's id was random or came from a restore.
    fn is_for_predecessor(&self, Handshake { identity: peer, to, .. }: &Handshake) -> bool {
        let AdmissionState { hello, name, varying_cluster_bits, .. } = &self.admission;
        let has_same_options = match *varying_cluster_bits {
            u128::MAX => *to == founder_id(peer.cluster, name),
            varying => (self.identity.cluster.0 ^ peer.cluster.0) & !varying == 0,
        };
        // If this node has members, it may itself be the earlier node, and the other node a restored copy.
        let may_be_new = hello.is_founder && (hello.is_empty || self.members.is_empty());
        let is_for_member = *to == hello.node || self.members.contains(to);
        has_same_options && may_be_new && !is_for_member && hello.known.disk_of(peer.node).is_none()
    }

    /// Checks the handshake with which `node` has responded.
    pub(super) fn check_response(
        &mut self,
        node: NodeId,
        response: Handshake,
    ) -> Result<(), String> {
        let Handshake { identity: peer, refusal, hello, .. } = response;
        let me = &self.identity;
        let admission = &mut self.admission;
        if peer.cluster == me.cluster && peer.node == node {
            if admission.fences_old_copies && refusal.ends_with(&earlier_incarnation(me.node)) {
                admission.starts.handle_refusal();
            }
            if hello.is_some() || refusal.is_empty() {
                admission.admit(&peer, hello.as_ref())?;
                // Even a refusal is an answer. Otherwise two nodes that wait for each other's answer would do so for
                // ever.
                let is_member = self.members.contains(&node);
                let start = peer.start(hello.as_ref());
                let is_current = admission.starts.believe_answer(node, peer.disk, start, is_member);
                is_current.map_err(|_| admission.rollback_refusal(node))?;
            } else if refusal.contains(ANOTHER_DISK) || refusal.contains(FORMER_MAJORITY_REPLACED) {
                return Err(admission.rules.meet_earlier_member(node, peer.disk, None).to_string());
            }
        }
        if !refusal.is_empty() {
            return Err(refusal);
        }
        check_cluster(me, &peer)?;
        if peer.node != node {
            return Err(format!(
                "the node at {} is node {}, not node {node}. Check the addresses.",
                peer.address, peer.node
            ));
        }
        Ok(())
    }

    /// True if a frame is a message that the node may handle.
    pub(super) fn admit_frame(
        &mut self,
        link: &mut Incoming,
        body: &Bytes,
        now: Instant,
    ) -> Result<bool, End> {
        if self.fence().is_some() {
            return Err(End::Closed);
        }
        let Some(sender) = &mut link.sender else { return Ok(false) };
        let payload = hello_payload(body);
        let is_message = payload.is_none();
        if is_message && sender.is_admitted {
            return Ok(self.is_serving());
        }
        if let Some(payload) = payload {
            let NodeIdentity { node, disk, .. } = sender.identity;
            let hello = Hello::from_bytes(payload)
                .ok()
                .filter(|hello| (hello.node, hello.disk) == (node, disk));
            sender.hello = Some(hello.ok_or(End::InvalidData("an invalid hello"))?);
        }
        let result = self.admission.admit(&sender.identity, sender.hello.as_ref());
        self.apply_admission(now);
        // The connection is closed without a reason. The sender reconnects, and learns the reason from this node's
        // hello.
        sender.is_admitted = result.map_err(|_| End::Closed)?;
        Ok(is_message && sender.is_admitted)
    }

    pub(super) fn tick_admission(&mut self, now: Instant) {
        if self.admission.tick_at.take_if(|at| *at <= now).is_some() {
            self.admission.rules.tick(wall_ms());
            self.apply_admission(now);
            self.flush(now);
        }
    }

    /// Stores, sends and reports what has changed in the admission.
    pub(super) fn apply_admission(&mut self, now: Instant) {
        let admission = &mut self.admission;
        let rules = &admission.rules;
        let hello = admission.rules.hello();
        if hello.known.founders != admission.hello.known.founders {
            admission.unwritten_founders = Some(encode_founders(&hello.known.founders));
        }
        if hello.known.peers != admission.hello.known.peers {
            let text = encode_peers(&hello.known.peers);
            self.tasks.push(BlockingTask::StoreDisks { file: PEERS, text });
        }
        if *rules.fenced_by() != admission.fenced_by {
            admission.fenced_by.clone_from(rules.fenced_by());
            let text = encode_peers(rules.fenced_by());
            self.tasks.push(BlockingTask::StoreDisks { file: EARLIER_MEMBERS, text });
        }
        let incarnations = admission.starts.incarnations();
        if admission.fences_old_copies && *incarnations != admission.stored_incarnations {
            admission.stored_incarnations.clone_from(incarnations);
            let text = encode_incarnations(incarnations);
            self.tasks.push(BlockingTask::StoreDisks { file: INCARNATIONS, text });
        }
        if hello != admission.hello {
            self.outgoing.values_mut().for_each(|link| link.send_hello(&hello));
            admission.hello = hello;
        }
        if rules.needs_ticks() {
            admission.tick_at.get_or_insert_with(|| now.after(TICK));
        }
        let fence = admission.starts.fence();
        let is_stray_copy = self.own_address == OwnAddress::Taken;
        let status = BootstrapStatus::of(rules, fence, is_stray_copy);
        if let Some(fence) = fence {
            let reason = fence_reason(fence);
            self.report_once(format!(
                "This node {reason}, so it is fenced. {}",
                fence_advice(fence)
            ));
        } else if status.is_fenced {
            self.report_once(format!("This node {FENCED}"));
        }
        lock(&self.status).bootstrap = status;
    }
}

fn check_cluster(me: &NodeIdentity, peer: &NodeIdentity) -> Result<(), String> {
    if peer.cluster == me.cluster {
        return Ok(());
    }
    Err(format!(
        "node {} at {} belongs to cluster {:032x}, but node {} to {:032x}. Check the addresses. Restored nodes need \
         the same backup and bump.",
        peer.node, peer.address, peer.cluster.0, me.node, me.cluster.0
    ))
}
