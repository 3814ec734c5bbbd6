//! Replicates entries to the members, and commits what a quorum has (§5.3, §5.4.2).

use alloc::vec::Vec;

use kernel::{
    Effect, Entry, EntryId, EntryKind, FetchId, FetchOutcome, Index, NodeId, PeerId, Wire,
};

use crate::{
    message::{AppendOutcome, ForwardOutcome, MessageBody},
    node::{FetchPurpose, Raft},
    progress::{Progress, ProgressState},
    quorum,
};

/// The most bytes of entries that are read back from the log at a time. A disk needs a few milliseconds for them.
const FETCH_BYTES_MAX: u64 = 2 * 1024 * 1024;

/// What a leader does next for one member.
enum SendAction {
    /// Nothing for now.
    Wait,
    /// Send these entries, or none as a probe.
    Append { previous: EntryId, entries: Vec<Entry> },
    /// Read entries back from the log first, `bytes_max` at most.
    Fetch { first: Index, bytes_max: u64 },
    /// Send a snapshot, because the log no longer has the next entry.
    Snapshot,
}

impl Raft {
    /// Sends every member the entries that it lacks, as far as its window allows.
    pub(crate) fn replicate(&mut self) {
        let Some(leader_state) = self.leader_state() else {
            return;
        };
        let peers: Vec<NodeId> = leader_state.peers.keys().copied().collect();
        for peer in peers {
            self.replicate_to(peer);
            self.send_commit(peer);
        }
    }

    fn replicate_to(&mut self, to: NodeId) {
        loop {
            match self.next_send(to) {
                SendAction::Wait => return,
                SendAction::Append { previous, entries } => self.send_append(to, previous, entries),
                SendAction::Fetch { first, bytes_max } => {
                    let last = self.log.last().index;
                    let id = self.fetch(FetchPurpose::Send { to, first }, first, last, bytes_max);
                    self.update_progress(to, |progress| progress.fetching = Some(id));
                    return;
                }
                SendAction::Snapshot => {
                    let applied = self.applied;
                    self.update_progress(to, |progress| progress.become_snapshot(applied));
                    if self.config.detects_divergence {
                        self.send_lineage(to);
                    }
                    self.emit(Effect::SendSnapshot { to });
                    return;
                }
            }
        }
    }

    fn next_send(&self, to: NodeId) -> SendAction {
        let Some(progress) =
            self.leader_state().and_then(|leader_state| leader_state.peers.get(&to))
        else {
            return SendAction::Wait;
        };
        if !progress.can_send(self.config.window_bytes) {
            return SendAction::Wait;
        }
        let previous = progress.next.previous();
        let last = self.log.last().index;
        assert!(previous <= last, "the next index to send is at most one after the log's end");
        let Some(term) = self.log.term_at(previous) else {
            // A member that does not respond would not accept a snapshot either.
            let is_active =
                self.now.since(progress.last_contact) <= self.config.election_timeout_max;
            return if is_active { SendAction::Snapshot } else { SendAction::Wait };
        };
        let previous = EntryId { term, index: previous };
        if progress.next > last {
            let is_probe = matches!(progress.state, ProgressState::Probe { .. });
            return if is_probe {
                SendAction::Append { previous, entries: Vec::new() }
            } else {
                SendAction::Wait
            };
        }
        match self.log.cached(progress.next, last, self.config.batch_bytes_max) {
            Some(entries) => SendAction::Append { previous, entries },
            None => self.fetch_for(progress),
        }
    }

    /// Reads back as many entries as fit into the free part of the member's window, once half of the window is free.
    /// The other half is in flight meanwhile. Each read waits for the disk, so many small reads would be unable to keep
    /// up with new writes.
    fn fetch_for(&self, progress: &Progress) -> SendAction {
        let first = progress.next;
        let window = self.config.window_bytes;
        match &progress.state {
            ProgressState::Replicate { bytes, .. } if *bytes > window / 2 => SendAction::Wait,
            ProgressState::Replicate { bytes, .. } => {
                let room = (window - bytes).min(FETCH_BYTES_MAX);
                SendAction::Fetch { first, bytes_max: room.max(self.config.batch_bytes_max) }
            }
            _ => SendAction::Fetch { first, bytes_max: self.config.batch_bytes_max },
        }
    }

    fn send_append(&mut self, to: NodeId, previous: EntryId, entries: Vec<Entry>) {
        let size = entries.iter().map(Entry::size).sum();
        let last = entries.last().map_or(previous.index, Entry::index);
        let commit = self.hard_state.commit;
        let round = self.leader_state().map_or(0, |leader_state| leader_state.round);
        let mut is_probe = false;
        self.update_progress(to, |progress| {
            is_probe = !progress.is_replicating();
            progress.record_sent(last, size, round);
            progress.sent_commit = commit;
        });
        if is_probe && self.config.detects_divergence {
            self.send_lineage(to);
            self.send_fingerprint(to, previous.index);
        }
        self.send(to, MessageBody::Append { previous, entries, commit });
    }

    /// Sends consecutive entries in as many messages as needed.
    fn send_in_batches(&mut self, to: NodeId, mut previous: EntryId, entries: Vec<Entry>) {
        let mut batch = Vec::new();
        let mut bytes = 0;
        for entry in entries {
            if !batch.is_empty() && bytes + entry.size() > self.config.batch_bytes_max {
                let last = batch.last().map_or(previous, Entry::id);
                self.send_append(to, previous, core::mem::take(&mut batch));
                previous = last;
                bytes = 0;
            }
            bytes += entry.size();
            batch.push(entry);
        }
        self.send_append(to, previous, batch);
    }

    /// Sends a new commit index at once if no append has carried it, so that reads and watches at the member do not
    /// wait for the next heartbeat.
    fn send_commit(&mut self, to: NodeId) {
        let mut is_new = false;
        let commit = self.hard_state.commit;
        self.update_progress(to, |progress| {
            is_new = progress.sent_commit < commit && progress.is_replicating();
            if is_new {
                progress.sent_commit = commit;
            }
        });
        if is_new {
            self.send(to, MessageBody::Commit { commit });
        }
    }

    pub(crate) fn update_progress(&mut self, node: NodeId, change: impl FnOnce(&mut Progress)) {
        if let Some(progress) =
            self.leader_state_mut().and_then(|leader_state| leader_state.peers.get_mut(&node))
        {
            change(progress);
        }
    }

    /// Records that a member has responded. If it has restarted since, everything in flight to it is lost.
    fn record_contact(&mut self, from: PeerId) {
        let now = self.now;
        self.update_progress(from.node, |progress| {
            progress.last_contact = now;
            let before = progress.incarnation.replace(from.incarnation);
            if before.is_some_and(|before| before != from.incarnation) {
                progress.become_probe(progress.matched.next());
            }
        });
    }

    /// Handles the response to an append.
    pub(crate) fn on_append_reply(&mut self, from: PeerId, outcome: AppendOutcome) {
        if self
            .leader_state()
            .is_none_or(|leader_state| !leader_state.peers.contains_key(&from.node))
        {
            return;
        }
        self.record_contact(from);
        match outcome {
            AppendOutcome::Accepted { matched } => self.on_accepted(from.node, matched),
            AppendOutcome::Rejected { previous, hint, last } => {
                self.on_rejected(from.node, previous, hint, last);
            }
        }
        self.schedule_work_for(from.node);
    }

    /// Schedules work only if something can be sent to the member now: most responses need no reaction.
    fn schedule_work_for(&mut self, node: NodeId) {
        let progress = self.leader_state().and_then(|leader_state| leader_state.peers.get(&node));
        let last = self.log.last().index;
        let can_send_now = progress.is_some_and(|progress| {
            progress.can_send(self.config.window_bytes)
                && (progress.next <= last || matches!(progress.state, ProgressState::Probe { .. }))
        });
        if can_send_now {
            self.schedule_work();
        }
    }

    fn on_accepted(&mut self, from: NodeId, matched: Index) {
        if matched > self.log.last().index {
            return self.probe_diverged_member(from);
        }
        let mut is_new = false;
        let commit = self.hard_state.commit;
        self.update_progress(from, |progress| {
            is_new = progress.update_match(matched);
            progress.release_log_if_caught_up(commit);
        });
        if is_new {
            self.advance_commit();
            self.send_timeout_now_if_ready();
        }
    }

    /// Handles a member that has committed more entries than this leader has. The end of the leader's log will show the
    /// member that the two have [diverged](crate::divergence).
    fn probe_diverged_member(&mut self, member: NodeId) {
        let next = self.log.last().index.next();
        self.update_progress(member, |progress| {
            if progress.state != ProgressState::Snapshot {
                progress.become_probe(next);
                progress.state = ProgressState::probe(true);
            }
        });
    }

    /// Handles a rejected append: the logs differ before `previous`. The leader continues from the last entry at which
    /// they may agree (§5.3).
    fn on_rejected(&mut self, from: NodeId, previous: Index, hint: EntryId, last: Index) {
        let agreed = self.log.find_conflict_by_term(hint.index.min(previous), hint.term);
        let mut lost = None;
        self.update_progress(from, |progress| {
            let is_current = match &progress.state {
                ProgressState::Probe { .. } => previous == progress.next.previous(),
                ProgressState::Replicate { .. } => previous > progress.matched,
                ProgressState::Snapshot => false,
            };
            // The member has lost entries if its log is shorter than what it acknowledged, or has a different entry
            // there. But a rejection of an append that was sent before the acknowledgement is merely late, and proves
            // no loss.
            let lacks_it = last < progress.matched || hint.index < progress.matched;
            if lacks_it && previous >= progress.matched {
                lost = Some(progress.matched);
                progress.reset_match();
            }
            if is_current || lost.is_some() {
                progress.become_probe(agreed.index.next().min(previous.max(Index(1))));
            }
        });
        if let Some(acknowledged) = lost {
            self.send(from, MessageBody::Lost { acknowledged });
        }
    }

    pub(crate) fn on_heartbeat_reply(
        &mut self,
        from: PeerId,
        round: u64,
        received: Index,
        matched: Index,
    ) {
        self.record_contact(from);
        if self.leader_state().is_some_and(|leader_state| {
            leader_state.peers.get(&from.node).is_some_and(|progress| matched > progress.matched)
        }) {
            self.on_accepted(from.node, matched);
        }
        self.update_progress(from.node, |progress| {
            progress.record_heartbeat_reply(round, received);
        });
        self.finish_reads();
        self.finish_stall_reads();
        self.schedule_work_for(from.node);
    }

    /// Handles a broken connection to a member: everything in flight to it may be lost.
    pub(crate) fn on_unreachable(&mut self, peer: NodeId) {
        self.update_progress(peer, |progress| {
            if matches!(progress.state, ProgressState::Replicate { .. }) {
                progress.become_probe(progress.matched.next());
                progress.state = ProgressState::probe(true);
            }
        });
    }

    pub(crate) fn on_fetched_to_send(
        &mut self,
        id: FetchId,
        to: NodeId,
        first: Index,
        outcome: FetchOutcome,
    ) {
        let mut is_wanted = false;
        self.update_progress(to, |progress| {
            is_wanted = progress.fetching == Some(id) && progress.next == first;
            progress.fetching = progress.fetching.filter(|fetching| *fetching != id);
        });
        let previous = first.previous();
        match (outcome, self.log.term_at(previous)) {
            (FetchOutcome::Entries(entries), Some(term)) if is_wanted => {
                let matches_log = entries.iter().all(|entry| self.log.contains(entry.id()));
                assert!(matches_log, "entries read from disk match the log in memory");
                self.send_in_batches(to, EntryId { term, index: previous }, entries);
                self.schedule_work();
            }
            // A failed read is repeated after the member's next response.
            (FetchOutcome::Failed, _) if is_wanted => {
                self.update_progress(to, |progress| progress.state = ProgressState::probe(true));
            }
            _ => self.schedule_work(),
        }
    }

    /// Commits the entries that a quorum has on disk, if the last of them is of the current term (§5.4.2, figure 8).
    pub(crate) fn advance_commit(&mut self) {
        let Some(leader_state) = self.leader_state() else {
            return;
        };
        let own_index = self.durability.durable_index();
        let matched = |node: NodeId| {
            let peer = leader_state.peers.get(&node).map(|progress| progress.matched);
            if node == self.me.node { own_index } else { peer.unwrap_or_default() }
        };
        let commit = quorum::committed_index(self.membership(), matched);
        if commit <= self.hard_state.commit
            || self.log.term_at(commit) != Some(self.hard_state.term)
        {
            return;
        }
        let before = self.hard_state.commit;
        self.commit_to(commit);
        self.schedule_work();
        self.reset_stall_timer();
        self.respond_to_removed_members(before.next(), commit);
        self.on_configuration_committed();
    }

    /// Responds to members that have removed themselves. They no longer receive the log, so they cannot learn the
    /// outcome from it.
    fn respond_to_removed_members(&mut self, first: Index, last: Index) {
        let committed = self.log.cached_range(first, last).into_iter().flatten();
        let changes = committed.filter(|entry| entry.kind() == EntryKind::Configuration);
        let origins = changes.filter_map(|entry| Some((entry.origin()?, entry.id())));
        for (origin, id) in origins.collect::<Vec<_>>() {
            if !self.membership().contains(origin.peer.node) {
                self.end_request(origin, ForwardOutcome::Done(id.to_bytes()));
            }
        }
    }
}
