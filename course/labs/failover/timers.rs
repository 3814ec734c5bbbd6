//! [`Timers`]: when a node of the lab `failover` must send heartbeats, and when it may and must take over.

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    rulebook::{Moment, RuleViolation},
    violation,
};

use super::{HEARTBEAT, TIMEOUT};
use crate::shared::requests::{PROMPT_NS, SLACK_NS};

const HEARTBEAT_INTERVAL_MAX_NS: u64 = SECOND_NS / 2 + SLACK_NS;
const ANNOUNCEMENT_MAX_NS: u64 = 100 * MILLISECOND_NS;
const TIMEOUT_MIN_NS: u64 = SECOND_NS - PROMPT_NS;
const TIMEOUT_MAX_NS: u64 = 3 * SECOND_NS + SLACK_NS;

/// True if nothing delays the node, so that its timing can be judged.
pub(super) fn is_timed(at: &Moment) -> bool {
    at.is_scene() && !at.is_real_time
}

/// After a power cut, the model cannot tell which state survived on disk, and hence whether the node accepts a
/// heartbeat. It therefore tracks an earliest and a latest start time for the election timer.
pub(super) struct Timers {
    earliest_start_ns: u64,
    latest_start_ns: u64,
    /// The last heartbeat that the node had to accept.
    accepted: Option<usize>,
    /// Until this time the node may take over despite a heartbeat. A heartbeat that ends a long silence may still be in
    /// the node's input queue when the timer expires.
    may_take_over_until_ns: u64,
    /// For each peer, the time since which this node, as leader, has sent it nothing.
    last_sent_at_ns: Vec<u64>,
    /// For each node: since when it has been owed a heartbeat for a state change.
    owed_since_ns: Vec<Option<u64>>,
}

impl Timers {
    pub(super) fn new(at: &Moment) -> Self {
        Self {
            earliest_start_ns: at.now_ns,
            latest_start_ns: at.now_ns,
            accepted: None,
            may_take_over_until_ns: 0,
            last_sent_at_ns: vec![at.now_ns; at.names.len()],
            owed_since_ns: vec![None; at.names.len()],
        }
    }

    /// The node gets a heartbeat that it may have to accept.
    pub(super) const fn hear(&mut self, at: &Moment, is_surely_accepted: bool) {
        self.latest_start_ns = at.now_ns;
        if is_surely_accepted {
            if at.now_ns >= self.earliest_start_ns + TIMEOUT_MIN_NS {
                self.may_take_over_until_ns = at.now_ns + SECOND_NS;
            }
            self.earliest_start_ns = at.now_ns;
            self.accepted = Some(at.event);
        }
    }

    /// Records a heartbeat from the node to `dest`. `was_leader` is false for the heartbeat that announces a takeover.
    /// If `is_change`, the heartbeat carries a new state, which the node then owes to all its other peers.
    pub(super) fn send(&mut self, at: &Moment, dest: &str, was_leader: bool, is_change: bool) {
        for (name, owed_since_ns) in at.names.iter().zip(&mut self.owed_since_ns) {
            if name == dest || *name == at.name {
                *owed_since_ns = None;
            } else if !was_leader || owed_since_ns.is_none() {
                *owed_since_ns = is_change.then_some(at.now_ns);
            }
        }
        self.earliest_start_ns = at.now_ns;
        self.latest_start_ns = at.now_ns;
        for (name, last_sent_at_ns) in at.names.iter().zip(&mut self.last_sent_at_ns) {
            if name == dest || !was_leader {
                *last_sent_at_ns = at.now_ns;
            }
        }
    }

    pub(super) fn check_takeover(&self, at: &Moment) -> Result<(), RuleViolation> {
        let waited_ns = at.now_ns - self.earliest_start_ns;
        if !is_timed(at) || waited_ns >= TIMEOUT_MIN_NS || at.now_ns < self.may_take_over_until_ns {
            return Ok(());
        }
        let ms = waited_ns / MILLISECOND_NS;
        let since = at.language.choose(match self.accepted {
            Some(_) => ["the leader's last heartbeat", "le dernier battement de cœur du leader"],
            None => ["your start", "votre démarrage"],
        });
        Err(violation!(
            at,
            TIMEOUT,
            "You took over only {ms} ms after {since}.",
            "Vous avez pris le relais seulement {ms} ms après {since}."
        )
        .citing(self.accepted))
    }

    pub(super) fn check_leader(&self, at: &Moment) -> Result<(), RuleViolation> {
        for ((peer, last_sent_at_ns), owed_since_ns) in
            at.names.iter().zip(&self.last_sent_at_ns).zip(&self.owed_since_ns)
        {
            if owed_since_ns.is_some_and(|ns| at.now_ns > ns + ANNOUNCEMENT_MAX_NS) {
                return Err(violation!(
                    at,
                    HEARTBEAT,
                    "Your state had changed, but you did not send it to {peer} right away.",
                    "Votre état avait changé, mais vous ne l'avez pas aussitôt envoyé à {peer}."
                ));
            }
            if *peer != at.name && at.now_ns > last_sent_at_ns + HEARTBEAT_INTERVAL_MAX_NS {
                return Err(violation!(
                    at,
                    HEARTBEAT,
                    "You were the leader, but sent {peer} no heartbeat for more than half a second.",
                    "Vous étiez le leader, mais n'avez envoyé aucun battement de cœur à {peer} pendant plus d'une \
                     demi-seconde."
                ));
            }
        }
        Ok(())
    }

    pub(super) fn check_follower(&self, at: &Moment) -> Result<(), RuleViolation> {
        if at.now_ns <= self.latest_start_ns + TIMEOUT_MAX_NS {
            return Ok(());
        }
        Err(violation!(
            at,
            TIMEOUT,
            "For more than 3 seconds, you received no acceptable heartbeat. You should have taken over, but you sent \
             no heartbeat of your own.",
            "Pendant plus de 3 secondes, aucun battement de cœur acceptable n'est arrivé. Vous auriez dû prendre le \
             relais, mais vous n'en avez envoyé aucun vous-même."
        )
        .citing(self.accepted))
    }
}
