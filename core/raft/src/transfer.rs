//! Leadership transfer (thesis §3.10).
//!
//! The leader stops proposing requests, which wait. It brings the log on its successor's disk up to its own last entry,
//! and then asks the successor to start an election at once. Each of the two steps takes a round trip and has an
//! election timeout of its own. If either is too slow, the leader continues to lead.

use kernel::{Bytes, Index, Instant, NodeId, Origin, PeerId, Refusal, Term};

use crate::{
    image::image,
    message::{ForwardOutcome, MessageBody},
    node::{Raft, RoleState},
};

/// A leadership transfer in progress.
#[derive(Clone, Debug)]
pub(crate) struct LeadershipTransfer {
    to: NodeId,
    /// The request for it; `None` if the leader has begun it for lack of disk space.
    origin: Option<Origin>,
    /// The leader's term.
    term: Term,
    /// When the leader gives up.
    pub(crate) deadline: Instant,
    /// True once the successor was asked to start an election.
    has_sent_timeout_now: bool,
}

impl Raft {
    /// Starts to transfer leadership to `to`, or to the voter with the longest log.
    pub(crate) fn start_transfer(&mut self, origin: Origin, to: Option<NodeId>) {
        let refused_change = |why: &str| Refusal::InvalidChange(why.into());
        let is_voter = |node: &NodeId| self.membership().voters.contains(node);
        let successor = match to {
            Some(node) if node == self.me.node => {
                Err(refused_change("this node is already the leader"))
            }
            Some(node) if !is_voter(&node) => Err(refused_change("only a voter can become leader")),
            Some(node) => Ok(node),
            None => self
                .most_up_to_date_voter()
                .ok_or_else(|| refused_change("there is no other voter")),
        };
        match successor {
            Err(refusal) => self.refuse(origin, refusal),
            Ok(to) => self.transfer_to(to, Some(origin)),
        }
    }

    /// Starts to transfer leadership to another voter.
    pub(crate) fn transfer_to(&mut self, to: NodeId, origin: Option<Origin>) {
        let term = self.hard_state.term;
        let deadline = self.now.after(self.config.election_timeout_max);
        if let Some(leader_state) = self.leader_state_mut() {
            leader_state.transfer = Some(LeadershipTransfer {
                to,
                origin,
                term,
                deadline,
                has_sent_timeout_now: false,
            });
        }
        self.send_timeout_now_if_ready();
        self.schedule_work();
    }

    /// The voter with the longest log, except this leader. Among equals, one with room on its disk is preferred.
    pub(crate) fn most_up_to_date_voter(&self) -> Option<NodeId> {
        let leader_state = self.leader_state()?;
        let is_voter = |node: &NodeId| self.membership().voters.contains(node);
        let others = leader_state.peers.iter().filter(|(node, _)| is_voter(node));
        others
            .max_by_key(|(node, progress)| {
                (progress.matched, self.has_room_at(**node), progress.last_contact)
            })
            .map(|(node, _)| *node)
    }

    /// Asks the successor to start an election once its log is complete.
    pub(crate) fn send_timeout_now_if_ready(&mut self) {
        let last = self.log.last().index;
        let deadline = self.now.after(self.config.election_timeout_max);
        let Some(leader_state) = self.leader_state_mut() else {
            return;
        };
        let Some(transfer) = &mut leader_state.transfer else {
            return;
        };
        let matched =
            leader_state.peers.get(&transfer.to).map_or(Index(0), |progress| progress.matched);
        if matched == last && !transfer.has_sent_timeout_now {
            transfer.has_sent_timeout_now = true;
            transfer.deadline = deadline;
            let to = transfer.to;
            self.send(to, MessageBody::TimeoutNow);
        }
    }

    /// Gives up a transfer whose timeout has expired.
    pub(crate) fn expire_transfer(&mut self) {
        let now = self.now;
        let Some(leader_state) = self.leader_state_mut() else {
            return;
        };
        if let Some(transfer) = leader_state.transfer.take_if(|transfer| transfer.deadline <= now) {
            self.finish_transfer(transfer);
            self.schedule_work();
        }
    }

    /// Ends the transfer, because the leader has stepped down or gives up.
    pub(crate) fn finish_transfer(&mut self, transfer: LeadershipTransfer) {
        // Only a later term means success: a leader that steps down within its own term has lost its quorum or its
        // disk.
        let has_succeeded = self.hard_state.term > transfer.term;
        let outcome = match (transfer.has_sent_timeout_now, has_succeeded) {
            (true, true) => ForwardOutcome::Done(Bytes::new()),
            (true, false) => ForwardOutcome::Unknown,
            (false, _) => ForwardOutcome::Refused(Refusal::Transferring),
        };
        if let Some(origin) = transfer.origin {
            self.end_request(origin, outcome);
        }
    }

    /// Starts an election at the leader's request, without a pre-vote. The other voters grant their votes although the
    /// leader is active.
    pub(crate) fn on_timeout_now(&mut self, from: PeerId) {
        if self.leader() == Some(from.node)
            && matches!(self.role_state, RoleState::Follower(_))
            && self.may_campaign()
        {
            self.campaign(true);
        }
    }
}

image!(struct LeadershipTransfer { to, origin, term, deadline, has_sent_timeout_now });
