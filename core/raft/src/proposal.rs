//! Client requests on their way into the leader's log, from its own process and from other members.
//!
//! Requests wait in a queue until there is a leader. The leader appends all waiting requests in one write. A follower
//! forwards them to the leader, once. From then on, only the log can tell what becomes of them.
//!
//! The log can also tell that a command is lost. A leader accepts forwarded commands in its own term only, so their
//! entries are of that term. Once an entry of a later term is applied, no further entry of an earlier term can be
//! committed (§5.4.3). A command that is not in the log by then never will be, and its client may send it again.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec,
    vec::Vec,
};

use kernel::{
    Effect, Entry, EntryKind, FormatVersion, Incarnation, Index, NodeId, Origin, PeerId, Refusal,
    Session, Term, Ticket, Wire, Writer,
};

use crate::{
    image::image,
    leader::NewEntry,
    message::{ForwardOutcome, MessageBody, Proposal},
    node::{Raft, RoleState},
    request::Request,
    tickets::RequestState,
};

/// The most open requests of one process.
const TICKETS_MAX: u64 = 100_000;

/// Requests that wait for a leader or for the next write.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProposalQueue {
    waiting: VecDeque<(PeerId, Proposal)>,
    bytes: u64,
    /// The number of forwards that this replica has sent.
    forward_count: u64,
    /// Commands that were forwarded, with the term in which that happened. Some may have ended since.
    forwarded: VecDeque<(Term, Ticket)>,
    /// The last forward received from each replica, to detect duplicates.
    received_forwards: BTreeMap<NodeId, (Incarnation, u64)>,
}

impl ProposalQueue {
    fn push(&mut self, from: PeerId, proposal: Proposal) {
        self.bytes += proposal.request.size();
        self.waiting.push_back((from, proposal));
    }

    fn take(&mut self) -> VecDeque<(PeerId, Proposal)> {
        self.bytes = 0;
        core::mem::take(&mut self.waiting)
    }

    fn is_duplicate(&mut self, from: PeerId, number: u64) -> bool {
        let last_received = self.received_forwards.get(&from.node).copied();
        let is_duplicate =
            last_received.is_some_and(|last_received| last_received >= (from.incarnation, number));
        if !is_duplicate {
            self.received_forwards.insert(from.node, (from.incarnation, number));
        }
        is_duplicate
    }
}

impl Raft {
    /// Handles a request from a client of this process.
    pub(crate) fn on_request(&mut self, ticket: Ticket, request: Request, wall_ms: u64) {
        if let Some(refusal) = self.refusal_for(&request) {
            self.emit(Effect::Refused { ticket, refusal });
            return;
        }
        self.tickets.accept(ticket, self.now.after(self.config.request_timeout));
        if request == Request::Read {
            self.reads.push(ticket);
        } else {
            self.proposal_queue.push(self.me, Proposal { ticket, request, wall_ms });
        }
        self.schedule_work();
    }

    /// The reason to refuse a request at once, if there is one.
    fn refusal_for(&self, request: &Request) -> Option<Refusal> {
        let limit = self.config.entry_bytes_max;
        match request {
            Request::Command { data, .. } if data.len() as u64 > limit => {
                Some(Refusal::TooLarge { limit })
            }
            _ if self.tickets.len() >= TICKETS_MAX => Some(Refusal::Busy),
            Request::Command { .. } if self.is_proposal_queue_full() => Some(Refusal::Busy),
            // A node that cannot store entries would not learn what becomes of its client's command.
            Request::Command { .. } if self.disk_full => Some(Refusal::DiskFull),
            _ => None,
        }
    }

    const fn is_proposal_queue_full(&self) -> bool {
        self.proposal_queue.bytes > self.config.waiting_bytes_max || self.is_overloaded()
    }

    /// Ends the requests whose timeout has expired. A request that may be in a log has an unknown outcome.
    pub(crate) fn expire_tickets(&mut self) {
        while let Some((ticket, state)) = self.tickets.expire(self.now) {
            self.emit(match state {
                RequestState::Pending => Effect::Refused { ticket, refusal: Refusal::NoLeader },
                RequestState::Proposed => Effect::Unknown { ticket },
            });
        }
    }

    /// Appends the waiting requests to the log, or forwards them to the leader.
    pub(crate) fn propose_or_forward(&mut self) {
        match &self.role_state {
            RoleState::Leader(leader_state) if leader_state.transfer.is_none() => {
                self.propose_requests();
            }
            RoleState::Follower(follower_state) => {
                if let Some(leader) = follower_state.leader {
                    self.forward_requests(leader);
                }
            }
            _ => {}
        }
    }

    /// Appends all waiting commands to the leader's log in one write, then handles the other requests.
    fn propose_requests(&mut self) {
        self.log_moved_clock();

        // All commands become entries of one write.
        let mut entries = Vec::new();
        let mut other_requests = Vec::new();
        for (from, Proposal { ticket, request, wall_ms }) in self.proposal_queue.take() {
            // A request of this replica that has already ended, for example at its deadline, must not take effect now.
            if from == self.me && !self.tickets.contains(ticket) {
                continue;
            }
            let origin = Origin { peer: from, ticket };
            match request {
                Request::Command { .. } if self.disk_full => self.refuse(origin, Refusal::DiskFull),
                Request::Command { data, session } => {
                    if entries.is_empty() {
                        self.log_stalled_time();
                        self.log_changed_limits();
                    }
                    self.mark_proposed(origin);
                    entries.push(self.make_command_entry(
                        origin,
                        session,
                        wall_ms,
                        &data,
                        entries.len(),
                    ));
                }
                Request::Read => {}
                request @ (Request::ChangeMembership(_)
                | Request::Transfer { .. }
                | Request::AnnounceFormat(_)
                | Request::MatchIndexes
                | Request::ReadStall) => {
                    other_requests.push((from, Proposal { ticket, request, wall_ms }));
                }
            }
        }

        self.add_tick_entry(&mut entries);
        if !entries.is_empty() {
            self.append(None, entries);
        }

        // These requests may append entries of their own, which must follow those above.
        for (from, proposal) in other_requests {
            self.propose_other_request(from, proposal);
        }
    }

    fn propose_other_request(&mut self, from: PeerId, proposal: Proposal) {
        if self.leader_state().is_some_and(|leader_state| leader_state.transfer.is_some()) {
            // An earlier request of this batch has started a leadership transfer: the others wait.
            self.proposal_queue.push(from, proposal);
            return;
        }
        let origin = Origin { peer: from, ticket: proposal.ticket };
        match proposal.request {
            Request::ChangeMembership(change) => self.propose_change(origin, &change),
            Request::Transfer { to } => self.start_transfer(origin, to),
            Request::AnnounceFormat(_) if self.disk_full => self.refuse(origin, Refusal::DiskFull),
            Request::AnnounceFormat(format) => self.propose_format(origin, format),
            Request::MatchIndexes => self.respond_with_match_indexes(origin),
            Request::ReadStall => self.read_stall(origin),
            Request::Command { .. } | Request::Read => {
                unreachable!("commands and reads are handled before")
            }
        }
    }

    fn respond_with_match_indexes(&mut self, origin: Origin) {
        let peers = self.leader_state().map(|leader_state| &leader_state.peers);
        let match_index = |node: &NodeId| {
            let matched = peers.and_then(|peers| peers.get(node)).map(|progress| progress.matched);
            if *node == self.me.node {
                self.durability.durable_index()
            } else {
                matched.unwrap_or_default()
            }
        };
        let voters: Vec<Index> = self.membership().voters.iter().map(match_index).collect();
        let mut response = Writer::with_capacity(8 * (1 + voters.len()));
        response.put_list(&voters);
        self.end_request(origin, ForwardOutcome::Done(response.into_bytes()));
    }

    /// Appends the format that a node can read. It goes through the log so that all members know at the same entry
    /// which format they may write. That depends on who the members are, but the initial configuration is in no entry.
    /// A member that joins later and starts with the first entry would not know it, so the leader appends that
    /// configuration before the first format.
    fn propose_format(&mut self, origin: Origin, format: FormatVersion) {
        if self.history.index() == Index(0) {
            if self.leader_state().is_none_or(|leader_state| self.has_pending_change(leader_state))
            {
                return self.refuse(origin, Refusal::ChangeInProgress);
            }
            self.append_configuration(&self.membership().clone(), None);
        }
        self.mark_proposed(origin);
        let new_entry = NewEntry { origin: Some(origin), ..NewEntry::of(EntryKind::Format) };
        let entry = self.make_entry(new_entry, &format.to_bytes(), self.log.last().index.next());
        self.append(None, vec![entry]);
        self.schedule_work();
    }

    fn make_command_entry(
        &self,
        origin: Origin,
        session: Option<Session>,
        wall_ms: u64,
        data: &[u8],
        offset: usize,
    ) -> Entry {
        let index = Index(self.log.last().index.0 + 1 + offset as u64);
        let new_entry =
            NewEntry { kind: EntryKind::Command, origin: Some(origin), session, wall_ms };
        self.make_entry(new_entry, data, index)
    }

    fn add_tick_entry(&mut self, entries: &mut Vec<Entry>) {
        if self.next_tick_at().is_none_or(|at| at > self.now) {
            return;
        }
        let index = Index(self.log.last().index.0 + 1 + entries.len() as u64);
        entries.push(self.make_entry(NewEntry::of(EntryKind::Tick), &[], index));
        if let Some(leader_state) = self.leader_state_mut() {
            leader_state.last_tick = index;
        }
    }

    /// Forwards all waiting requests to the leader.
    fn forward_requests(&mut self, leader: PeerId) {
        let mut proposals = Vec::new();
        let mut bytes = 0;
        for (from, proposal) in self.proposal_queue.take() {
            if from != self.me {
                // Another member forwarded this request. After the refusal, that member sends it again or responds to
                // its client.
                self.refuse(
                    Origin { peer: from, ticket: proposal.ticket },
                    Refusal::LeadershipLost,
                );
                continue;
            }
            if !self.tickets.mark_proposed(proposal.ticket) {
                continue;
            }
            bytes += proposal.request.size();
            if matches!(proposal.request, Request::Command { .. }) {
                self.record_forwarded(proposal.ticket);
            }
            proposals.push(proposal);
            if bytes >= self.config.batch_bytes_max {
                self.forward(leader, core::mem::take(&mut proposals));
                bytes = 0;
            }
        }
        if !proposals.is_empty() {
            self.forward(leader, proposals);
        }
    }

    fn record_forwarded(&mut self, ticket: Ticket) {
        let forwarded = &mut self.proposal_queue.forwarded;
        let tickets = &self.tickets;
        while forwarded.pop_front_if(|(_, ticket)| !tickets.contains(*ticket)).is_some() {}
        forwarded.push_back((self.hard_state.term, ticket));
    }

    /// Refuses the commands that were forwarded to leaders before `term` and are not in the log. An entry of `term` has
    /// been applied, so these commands can no longer be committed.
    pub(crate) fn end_lost_requests(&mut self, term: Term) {
        while let Some((_, ticket)) =
            self.proposal_queue.forwarded.pop_front_if(|(forwarded_in, _)| *forwarded_in < term)
        {
            if self.tickets.end(ticket).is_some() {
                self.emit(Effect::Refused { ticket, refusal: Refusal::LeadershipLost });
            }
        }
    }

    /// Forgets the commands that were forwarded up to `term`. A snapshot has replaced the entries that would tell what
    /// became of them.
    pub(crate) fn forget_forwarded(&mut self, term: Term) {
        self.proposal_queue.forwarded.retain(|(forwarded_in, _)| *forwarded_in > term);
    }

    fn forward(&mut self, leader: PeerId, proposals: Vec<Proposal>) {
        self.proposal_queue.forward_count += 1;
        let number = self.proposal_queue.forward_count;
        self.send(
            leader.node,
            MessageBody::Forward { to_incarnation: leader.incarnation, number, proposals },
        );
    }

    /// Handles requests that another member has forwarded. If they were sent in an earlier term, that member may have
    /// sent them again since.
    pub(crate) fn on_forward(
        &mut self,
        from: PeerId,
        to_incarnation: Incarnation,
        number: u64,
        proposals: Vec<Proposal>,
        is_earlier_term: bool,
    ) {
        if to_incarnation != self.me.incarnation || self.proposal_queue.is_duplicate(from, number) {
            return;
        }
        for proposal in proposals {
            let origin = Origin { peer: from, ticket: proposal.ticket };
            match self.refusal_for(&proposal.request) {
                _ if is_earlier_term || !matches!(self.role_state, RoleState::Leader(_)) => {
                    self.refuse(origin, Refusal::LeadershipLost);
                }
                Some(refusal) => self.refuse(origin, refusal),
                None => self.proposal_queue.push(from, proposal),
            }
        }
        self.schedule_work();
    }

    /// Refuses the requests of other members that this leader has not appended to its log.
    pub(crate) fn refuse_forwarded(&mut self) {
        for (from, proposal) in self.proposal_queue.take() {
            if from == self.me {
                self.proposal_queue.push(from, proposal);
            } else {
                self.refuse(
                    Origin { peer: from, ticket: proposal.ticket },
                    Refusal::LeadershipLost,
                );
            }
        }
    }

    /// Records that the request may be in a log from now on.
    fn mark_proposed(&mut self, origin: Origin) {
        if origin.peer == self.me {
            self.tickets.mark_proposed(origin.ticket);
        }
    }

    pub(crate) fn refuse(&mut self, origin: Origin, refusal: Refusal) {
        self.end_request(origin, ForwardOutcome::Refused(refusal));
    }

    /// Ends a request whose outcome does not come from the log: locally, or with a reply to the member that forwarded
    /// it.
    pub(crate) fn end_request(&mut self, origin: Origin, outcome: ForwardOutcome) {
        let Origin { peer, ticket } = origin;
        if peer == self.me {
            self.on_forward_reply(ticket, outcome);
        } else if peer.node != self.me.node {
            // Requests of an earlier incarnation of this replica need no response.
            let to_incarnation = peer.incarnation;
            self.send(peer.node, MessageBody::ForwardReply { to_incarnation, ticket, outcome });
        }
    }

    pub(crate) fn on_forward_reply(&mut self, ticket: Ticket, outcome: ForwardOutcome) {
        if self.tickets.end(ticket).is_none() {
            return;
        }
        self.emit(match outcome {
            ForwardOutcome::Done(response) => Effect::Response { ticket, response },
            ForwardOutcome::Refused(refusal) => Effect::Refused { ticket, refusal },
            ForwardOutcome::Unknown => Effect::Unknown { ticket },
        });
    }
}

image!(struct ProposalQueue { waiting, bytes, forward_count, forwarded, received_forwards });
