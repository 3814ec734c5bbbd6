//! Finds the leader, and keeps a fault on the leader active until another node has taken over.
//!
//! A write acknowledged by another node does not prove a takeover, for two reasons. The write may belong to another
//! shard, so it counts only if the leader served its key before. And the fault may have hit a follower, so the write
//! counts only if writes were interrupted first.

use std::{
    cmp::Reverse,
    time::{Duration, Instant},
};

use super::{RESERVE, Step, Trial};
use crate::{Effect, Fault, FaultKind, LeaderFault, Operation, Scenario, config::Topic};

/// How long a fault lasts if no takeover is expected.
const SHORT_FAULT: Duration = Duration::from_secs(2);
/// How much longer the last partition lasts if the cluster seems to be leaderless.
const LEADERLESS_PARTITION: Duration = Duration::from_secs(5);
/// A cluster whose takeovers last longer than this counts as slow, because it cannot be tested within a minute.
const QUICK_TAKEOVER_MAX: Duration = Duration::from_secs(5);
/// The shortest plausible election. If writes resume sooner after a fault, or within three times their usual latency,
/// there was no election.
const ELECTION_MIN: Duration = Duration::from_millis(100);
/// The minimum interval between the probe writes that detect a takeover. A low `rate` lengthens the interval.
const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(200);
/// How many recent operations are examined to determine the cluster's state before a fault.
const RECENT_OPERATIONS: usize = 300;
/// How many recent acknowledged writes are examined to find the nodes that accept writes.
const RECENT_WRITES: usize = 12;
/// How many writes from each side of a partition are read back on the other side.
const CROSSING_READS: usize = 4;

/// The failover times observed in the scenarios so far.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    quickest: Option<Duration>,
    slowest: Option<Duration>,
    has_waited_in_vain: bool,
}

impl Pace {
    /// The duration of the slowest takeover, or zero if there has been none.
    pub(crate) fn takeover(self) -> Duration {
        self.slowest.unwrap_or_default()
    }

    pub(crate) const fn has_takeover(self) -> bool {
        self.slowest.is_some()
    }

    /// True if a takeover timed out, or if even the quickest was slow. A single slow takeover, as after a split vote,
    /// is ignored.
    pub(super) fn is_slow(self) -> bool {
        self.has_waited_in_vain || self.quickest > Some(QUICK_TAKEOVER_MAX)
    }
}

/// How writes were served just before a fault.
struct Baseline {
    /// The keys of the writes that the leader acknowledged, oldest first. They are empty strings if the workload has no
    /// keys.
    keys: Vec<String>,
    /// True if only the leader accepted writes to these keys, so the next node to acknowledge such a write is its
    /// successor.
    is_exclusive: bool,
    election_min: Duration,
}

impl Baseline {
    fn of(recent: &[Operation], leader: usize) -> Self {
        let writes = || recent.iter().filter(|operation| operation.is_acknowledged_write());
        let keys: Vec<String> = writes()
            .filter(|write| write.node == leader)
            .map(|write| write.text("key").to_owned())
            .collect();
        let is_shared = writes()
            .any(|write| write.node != leader && keys.iter().any(|key| key == write.text("key")));

        // The 90th percentile serves as the usual write latency.
        let mut latencies: Vec<Duration> =
            writes().filter_map(|write| Some(write.ended? - write.began)).collect();
        latencies.sort_unstable();
        let usual = latencies.get(latencies.len() * 9 / 10).copied().unwrap_or_default();
        let is_exclusive =
            !keys.is_empty() && !is_shared && recent.iter().any(is_refused_or_redirected);
        Self { keys, is_exclusive, election_min: ELECTION_MIN.max(3 * usual) }
    }

    fn has_key_of(&self, write: &Operation) -> bool {
        self.keys.is_empty() || self.keys.iter().any(|key| key == write.text("key"))
    }
}

/// The evidence that a node is the leader. The derived ordering compares the fields from strongest to weakest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LeaderEvidence {
    claims_leadership: bool,
    is_unharmed: bool,
    may_accept_writes: bool,
    recent_traffic_bytes: u64,
    /// How many writes other nodes have acknowledged since this node's last one. Fewer is stronger evidence.
    last_write_age: Option<Reverse<usize>>,
}

/// A write that another node acknowledged during a fault on the leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct WriteElsewhere {
    /// The time from the start of the wait to the acknowledgement.
    after: Duration,
    node: usize,
}

/// True for a write that the contacted node answered but did not execute itself.
fn is_refused_or_redirected(operation: &Operation) -> bool {
    let is_served = operation.result().is_some() && operation.node == operation.asked;
    operation.is_write() && operation.is_answered && !is_served
}

impl Trial<'_> {
    pub(crate) const fn pace(&self) -> Pace {
        *self.pace
    }

    /// Discards earlier requests and traffic as evidence of which node is the leader.
    pub(super) fn begin_period(&mut self) {
        let last_write =
            self.recorder.operations.iter().rposition(Operation::is_acknowledged_write);
        self.period_first = last_write.unwrap_or_default();
        self.load.traffic.clear();
    }

    fn recent_operations(&self) -> &[Operation] {
        let operations = &self.recorder.operations;
        &operations[self.period_first.max(operations.len().saturating_sub(RECENT_OPERATIONS))..]
    }

    /// Returns the active fault that makes this node unreachable for its peers, if there is one.
    fn fault_on(&self, node: usize) -> Option<&Fault> {
        let is_open = |fault: &&Fault| fault.ended.is_none() && fault.nodes.contains(&node);
        self.faults
            .iter()
            .filter(is_open)
            .rfind(|fault| !matches!(fault.kind, FaultKind::Delay | FaultKind::LoseResponse))
    }

    fn unharmed_nodes(&self) -> Vec<usize> {
        self.all_but(&[]).into_iter().filter(|node| self.fault_on(*node).is_none()).collect()
    }

    /// Sends every unaffected node a write to the same key, to find out which nodes accept writes.
    fn probe_nodes(&mut self) -> Step {
        let first = self.recorder.operations.len();
        for node in self.unharmed_nodes() {
            let request = self.workload.probe(None);
            self.try_send(node, request);
        }
        let probes = first..self.recorder.operations.len();
        // The random scenario waits only briefly, because its episodes must continue even while a node hangs.
        let limit = if self.scenario == Scenario::Random {
            PROBE_INTERVAL_MIN
        } else {
            self.config.timeout
        };
        let have_ended =
            |trial: &Self| trial.recorder.open.iter().all(|open| !probes.contains(&open.index));
        self.wait_until(Instant::now() + limit, have_ended).map(drop)
    }

    /// Returns the nodes without an active fault that report themselves as the leader.
    fn ask_for_leaders(&mut self) -> Step<Vec<usize>> {
        let answers = self.ask(Topic::Leader, &self.unharmed_nodes())?;
        Ok(answers.into_iter().filter(|answer| answer.is_yes).map(|answer| answer.node).collect())
    }

    pub(crate) fn leader(&mut self) -> Step<usize> {
        self.leader_other_than(&[])
    }

    /// Returns a node that reports itself as the leader. If there is none, guesses the node with the most peer traffic
    /// among those that do not refuse writes.
    pub(crate) fn leader_other_than(&mut self, excluded: &[usize]) -> Step<usize> {
        self.probe_nodes()?;
        self.leaders = self.ask_for_leaders()?;
        // If every node claims to be a leader, the answers cannot identify a takeover.
        if self.leaders.len() == self.config.node_count() {
            self.leaders.clear();
        }
        let candidates = self.all_but(excluded).into_iter();
        Ok(candidates
            .max_by_key(|node| self.leader_evidence(*node))
            .expect("not all nodes are excluded"))
    }

    fn leader_evidence(&self, node: usize) -> LeaderEvidence {
        let recent = self.recent_operations();
        let writes = recent.iter().rev().filter(|operation| operation.is_acknowledged_write());
        let last_write_age = writes.take(RECENT_WRITES).position(|write| write.node == node);
        let has_refused = recent
            .iter()
            .any(|operation| operation.asked == node && is_refused_or_redirected(operation));
        let earlier_bytes = self.load.traffic.front().map_or(0, |bytes| bytes[node]);
        LeaderEvidence {
            claims_leadership: self.leaders.contains(&node),
            is_unharmed: self.fault_on(node).is_none(),
            may_accept_writes: last_write_age.is_some() || !has_refused,
            recent_traffic_bytes: self.cluster.network.passed_bytes(node) - earlier_bytes,
            last_write_age: last_write_age.map(Reverse),
        }
    }

    /// How long to wait for a takeover.
    fn takeover_limit(&self) -> Duration {
        let Some(longest) = self.config.failover else { return SHORT_FAULT };
        match (self.scenario, self.pace.slowest) {
            // The random scenario waits less, because some combinations of faults leave no node that can take over.
            (Scenario::Random, Some(slowest)) => SHORT_FAULT + 3 * slowest,
            (Scenario::Random, None) if self.pace.has_waited_in_vain => SHORT_FAULT,
            _ => longest.max(3 * self.pace.takeover()),
        }
    }

    /// Waits until other nodes take over from `leader`, which a fault has just hit. Returns false if the fault did not
    /// affect the other nodes.
    pub(crate) fn wait_for_takeover(&mut self, leader: usize) -> Step<bool> {
        if self.config.node_count() == 1 {
            return Ok(true);
        }
        let Some(fault) = self.fault_on(leader) else {
            return Ok(true);
        };
        let kind = fault.kind;
        let began = fault.began;
        let first = self.recorder.operations.len();
        let baseline = Baseline::of(self.recent_operations(), leader);

        self.leader_faults.push(LeaderFault {
            kind,
            node: leader,
            is_guess: !baseline.is_exclusive && !self.leaders.contains(&leader),
            began,
            ended: None,
            effect: Effect::Interrupted,
        });
        // The takeover time includes whatever the episode did between the fault and this call.
        let earlier = self.began.elapsed() - began;
        let mut effect = self.hold(leader, &baseline)?;
        match &mut effect {
            Effect::Takeover { after, .. } => {
                *after += earlier;
                self.pace.quickest = Some(self.pace.quickest.unwrap_or(*after).min(*after));
                self.pace.slowest = self.pace.slowest.max(Some(*after));
            }
            Effect::NoTakeover => {
                self.pace.has_waited_in_vain |=
                    self.config.failover.is_some() && !self.pace.has_takeover();
            }
            Effect::Unaffected => self.wait(200)?,
            Effect::Bypassed | Effect::Interrupted => {}
        }
        self.leader_faults.last_mut().expect("the fault was recorded").effect = effect;

        if kind == FaultKind::Partition {
            self.read_across_cut(leader, first);
        }
        self.begin_period();
        Ok(effect != Effect::Unaffected)
    }

    /// Prolongs the current partition if the cluster seems leaderless, because isolating a node never affected the
    /// others. Without a takeover to wait for, the partition would end before the nodes' own timeouts expire.
    pub(crate) fn prolong_partition_if_leaderless(&mut self) -> Step {
        let is_leaderless =
            self.leader_faults.iter().all(|fault| fault.effect == Effect::Unaffected);
        if !is_leaderless || self.config.is_trusted || self.is_cut_bypassed() {
            return Ok(());
        }

        // Leave enough time for the repair and the review.
        let now = Instant::now();
        let time_left = self.deadline.saturating_duration_since(now);
        let spare_time =
            time_left.saturating_sub(RESERVE + self.config.recovery + self.config.lease);
        self.wait_until(now + LEADERLESS_PARTITION.min(spare_time), Self::is_history_full).map(drop)
    }

    /// Keeps the fault active and probes the other nodes, until the fault's effect is known or the wait times out.
    fn hold(&mut self, leader: usize, baseline: &Baseline) -> Step<Effect> {
        let began = self.began.elapsed();
        let until = Instant::now() + self.takeover_limit();
        let interval = PROBE_INTERVAL_MIN.max(Duration::from_secs(2) / self.config.rate);
        let mut first = self.recorder.operations.len();
        let mut shown_s = 1_u64;
        while Instant::now() < until {
            self.probe_followers(leader, baseline);
            let find_write =
                |trial: &Self| trial.find_write_elsewhere(leader, baseline, first, began);
            let next_probe = until.min(Instant::now() + interval);
            self.wait_until(next_probe, |trial| find_write(trial).is_some())?;
            let found = find_write(self);

            // Operations that have already ended need not be searched again.
            let oldest_open = self.recorder.open.iter().map(|open| open.index).min();
            first = first.max(oldest_open.unwrap_or(self.recorder.operations.len()));

            if let Some(write) = found {
                if let Some(effect) = self.judge_write(leader, write, baseline)? {
                    return Ok(effect);
                }
                self.wait(200)?;
                first = self.recorder.operations.len();
            }

            let seconds = (self.began.elapsed() - began).as_secs();
            if seconds > shown_s {
                // Checking for a bypass scans every operation since the partition began, so the check backs off
                // exponentially.
                let has_wait_doubled = seconds.ilog2() > shown_s.ilog2();
                if has_wait_doubled && self.is_cut_bypassed() {
                    return Ok(Effect::Bypassed);
                }
                shown_s = seconds;
                (self.on_step)(&format!("waiting for a node to take over ({seconds} s so far)"));
            }
        }
        Ok(Effect::NoTakeover)
    }

    /// Sends each of the other nodes a write to a key that the leader served before the fault.
    fn probe_followers(&mut self, leader: usize, baseline: &Baseline) {
        for node in self.all_but(&[leader]) {
            let request = self.workload.probe(baseline.keys.first().map(String::as_str));
            self.try_send(node, request);
        }
    }

    /// Finds the earliest write to one of the leader's keys that another node acknowledged. The search starts at the
    /// operation with index `first`.
    fn find_write_elsewhere(
        &self,
        leader: usize,
        baseline: &Baseline,
        first: usize,
        wait_began: Duration,
    ) -> Option<WriteElsewhere> {
        self.recorder.operations[first..]
            .iter()
            .filter(|operation| operation.is_acknowledged_write())
            .filter(|write| write.node != leader && baseline.has_key_of(write))
            .filter_map(|write| {
                let after = write.ended?.saturating_sub(wait_began);
                Some(WriteElsewhere { after, node: write.node })
            })
            .min()
    }

    /// Decides whether a write acknowledged by another node shows a takeover. Returns `None` if no new leader is known
    /// yet.
    fn judge_write(
        &mut self,
        leader: usize,
        write: WriteElsewhere,
        baseline: &Baseline,
    ) -> Step<Option<Effect>> {
        let after = write.after;
        if self.leaders.contains(&leader) {
            let successor =
                self.ask_for_leaders()?.into_iter().find(|node| !self.leaders.contains(node));
            return Ok(successor.map(|node| Effect::Takeover { successor: Some(node), after }));
        }
        let effect = if baseline.is_exclusive {
            Effect::Takeover { successor: Some(write.node), after }
        } else if after < baseline.election_min {
            Effect::Unaffected
        } else {
            Effect::Takeover { successor: None, after }
        };
        Ok(Some(effect))
    }

    /// Reads the latest writes from each side of a partition on the other side. If the partition works, no read finds
    /// them.
    fn read_across_cut(&mut self, leader: usize, first: usize) {
        let others = self.all_but(&[leader]);
        for (writers, readers) in [(&[leader][..], &others[..]), (&others, &[leader])] {
            let writes = self.recorder.operations[first..].iter().rev();
            let writes = writes.filter(|operation| {
                operation.is_acknowledged_write() && writers.contains(&operation.node)
            });
            let reads: Vec<_> = writes
                .take(CROSSING_READS)
                .filter_map(|write| self.workload.read_back(write))
                .collect();
            for &node in readers {
                for read in &reads {
                    self.try_send(node, read.clone());
                }
            }
        }
    }
}
