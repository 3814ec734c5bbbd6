//! How far a leader has replicated its log to one member, and how it sends more (etcd's `Progress`).
//!
//! ```text
//!             accepted                     rejected, lost, restarted
//!   Probe ─────────────────▶ Replicate ─────────────────────────────▶ Probe
//!     │  one append at a time   a window of bytes in flight             ▲
//!     │ entry no longer in the log                                      │
//!     └─────────────────▶ Snapshot ─────────────────────────────────────┘  delivered, or failed
//! ```

use alloc::collections::VecDeque;

use kernel::{FetchId, Incarnation, Index, Instant};

use crate::image::image;

/// What a leader knows about one other member.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// The paper's `matchIndex`: the last entry known to be on the member's disk. It decreases only if the member
    /// reports that it has lost entries.
    pub(crate) matched: Index,
    /// The paper's `nextIndex`: the next entry to send.
    pub(crate) next: Index,
    /// The last entry in the member's memory, according to its last response to a heartbeat.
    pub(crate) received: Index,
    /// How entries are sent.
    pub(crate) state: ProgressState,
    /// When the member last responded.
    pub(crate) last_contact: Instant,
    /// The last heartbeat round that the member has answered.
    pub(crate) answered_round: u64,
    /// A heartbeat round, and the first entry that had not been sent before it. The response to this heartbeat or a
    /// later one shows whether everything sent before has arrived. The pair stays until then, however many heartbeats
    /// follow, because a round trip may take longer than the time between two heartbeats.
    pub(crate) loss_check: (u64, Index),
    /// The member's incarnation, once it has responded.
    pub(crate) incarnation: Option<Incarnation>,
    /// Entries for the member that are being read back from the log.
    pub(crate) fetching: Option<FetchId>,
    /// The log must not be compacted beyond this entry, because a snapshot that covers it is in flight, or has arrived
    /// and the member has not caught up since.
    pub(crate) log_kept_after: Option<Index>,
    /// The last commit index sent to it.
    pub(crate) sent_commit: Index,
}

/// How entries are sent to a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProgressState {
    /// It is not known where the logs agree: one append at a time.
    Probe {
        /// True while an append is in flight.
        is_paused: bool,
        /// The last heartbeat round before the append. A response to a later round ends the pause.
        after_round: u64,
        /// The last entry of the append in flight.
        last_sent: Index,
    },
    /// The logs agree up to the last entry sent: many appends at a time.
    Replicate {
        /// The last entry and the size of each append in flight.
        in_flight: VecDeque<(Index, u64)>,
        /// The bytes in flight.
        bytes: u64,
    },
    /// The next entry is no longer in the log: a snapshot is in flight.
    Snapshot,
}

impl ProgressState {
    /// Finds out where the logs agree. With `is_paused`, the first append waits for the member's next response.
    pub(crate) const fn probe(is_paused: bool) -> Self {
        Self::Probe { is_paused, after_round: 0, last_sent: Index(0) }
    }
}

impl Progress {
    /// A member about which nothing is known. The log ends before `next`.
    pub(crate) const fn new(next: Index, now: Instant) -> Self {
        Self {
            matched: Index(0),
            next,
            received: Index(0),
            state: ProgressState::probe(false),
            last_contact: now,
            answered_round: 0,
            loss_check: (0, Index(0)),
            incarnation: None,
            fetching: None,
            log_kept_after: None,
            sent_commit: Index(0),
        }
    }

    /// Starts to find out where the logs agree, from `next` backwards.
    pub(crate) fn become_probe(&mut self, next: Index) {
        self.next = next.max(self.matched.next());
        self.loss_check.1 = self.loss_check.1.min(self.next);
        self.state = ProgressState::probe(false);
        self.fetching = None;
    }

    /// Forgets `matched`, because the member no longer has what it acknowledged.
    pub(crate) const fn reset_match(&mut self) {
        self.matched = Index(0);
    }

    /// Waits for a snapshot that covers at least `applied`.
    pub(crate) fn become_snapshot(&mut self, applied: Index) {
        assert!(self.state != ProgressState::Snapshot, "a member gets one snapshot at a time");
        self.state = ProgressState::Snapshot;
        self.fetching = None;
        self.log_kept_after = Some(applied);
    }

    /// Handles a failed snapshot. The log need no longer be kept for it.
    pub(crate) fn abort_snapshot(&mut self) {
        self.become_probe(self.matched.next());
        // The next snapshot starts after the member's next response.
        self.state = ProgressState::probe(true);
        self.log_kept_after = None;
    }

    /// Keeps the log after `matched` for the member, until the member has everything up to `commit`.
    pub(crate) fn release_log_if_caught_up(&mut self, commit: Index) {
        let log_kept_after = if self.matched < commit { self.log_kept_after } else { None };
        self.log_kept_after = log_kept_after.map(|after| after.max(self.matched));
    }

    /// Records that the member has everything up to `matched` on its disk. True if that is new.
    pub(crate) fn update_match(&mut self, matched: Index) -> bool {
        let is_new = matched > self.matched;
        self.matched = self.matched.max(matched);
        self.next = self.next.max(self.matched.next());
        match &mut self.state {
            // A member that accepts less than was sent has no room. It is probed again after its next response.
            ProgressState::Probe { last_sent, .. } if matched < *last_sent => {}
            ProgressState::Probe { .. } => {
                self.state = ProgressState::Replicate { in_flight: VecDeque::new(), bytes: 0 }
            }
            ProgressState::Replicate { in_flight, bytes } => {
                while let Some((_, size)) = in_flight.pop_front_if(|(last, _)| *last <= matched) {
                    *bytes -= size;
                }
            }
            // `SnapshotSent` decides how replication continues.
            ProgressState::Snapshot => {}
        }
        is_new
    }

    /// Records that the heartbeat `round` is sent.
    pub(crate) const fn record_heartbeat(&mut self, round: u64) {
        if self.answered_round >= self.loss_check.0 {
            self.loss_check = (round, self.next);
        }
    }

    /// Records the response to the heartbeat `round`, from a member whose log matches up to `received`. Entries that
    /// were sent before the heartbeat and have not arrived by then are lost.
    pub(crate) fn record_heartbeat_reply(&mut self, round: u64, received: Index) {
        self.received = received;
        let (loss_check, next_then) = self.loss_check;
        let is_awaited = self.answered_round < loss_check && round >= loss_check;
        self.answered_round = self.answered_round.max(round);
        match &mut self.state {
            ProgressState::Probe { is_paused, after_round, .. } if round > *after_round => {
                *is_paused = false;
            }
            ProgressState::Replicate { .. } if is_awaited && received.next() < next_then => {
                self.become_probe(received.next());
            }
            ProgressState::Probe { .. }
            | ProgressState::Replicate { .. }
            | ProgressState::Snapshot => {}
        }
    }

    /// Records that entries up to `last` were sent after the heartbeat `round`.
    pub(crate) fn record_sent(&mut self, last: Index, size: u64, round: u64) {
        match &mut self.state {
            ProgressState::Probe { is_paused, after_round, last_sent } => {
                *is_paused = true;
                *after_round = round;
                *last_sent = last;
            }
            ProgressState::Replicate { in_flight, bytes } => {
                assert!(last >= self.next, "a pipelined append has entries");
                in_flight.push_back((last, size));
                *bytes += size;
                self.next = last.next();
            }
            ProgressState::Snapshot => panic!("no entries are sent during a snapshot"),
        }
    }

    /// True if an append can be sent now. At most about `window` bytes are in flight.
    pub(crate) fn can_send(&self, window: u64) -> bool {
        match &self.state {
            _ if self.fetching.is_some() => false,
            ProgressState::Probe { is_paused, .. } => !is_paused,
            ProgressState::Replicate { bytes, .. } => *bytes < window,
            ProgressState::Snapshot => false,
        }
    }

    /// True if new entries are sent without waiting for responses.
    pub(crate) const fn is_replicating(&self) -> bool {
        matches!(self.state, ProgressState::Replicate { .. })
    }

    /// The name of the state, as in etcd.
    pub(crate) const fn state_name(&self) -> &'static str {
        match self.state {
            ProgressState::Probe { .. } => "probe",
            ProgressState::Replicate { .. } => "replicate",
            ProgressState::Snapshot => "snapshot",
        }
    }
}

image!(struct Progress {
    matched, next, state, last_contact, answered_round, loss_check, incarnation, fetching, log_kept_after,
    sent_commit, received,
});

image!(enum ProgressState {
    0 => Probe { is_paused, after_round, last_sent },
    1 => Replicate { in_flight, bytes },
    2 => Snapshot,
});
