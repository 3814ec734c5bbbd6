//! [`Takeovers`]: finds the leader, and keeps a fault on the leader active until another node has taken over.
//!
//! A write acknowledged by another node does not prove a takeover, for two reasons. The write may belong to another
//! shard, so it counts only if the leader served its key before. And the fault may have hit a follower, so the write
//! counts only if writes were interrupted first.

use std::{
    cmp::Reverse,
    time::{Duration, Instant},
};

use super::{Step, Testbed, crossings, questions};
use crate::{Effect, FaultKind, LeaderFault, Operation, config::Topic};

/// How long a fault lasts if no takeover is expected.
const SHORT_FAULT: Duration = Duration::from_secs(2);
/// The shortest plausible election. If writes resume sooner after a fault, or within three times their usual latency,
/// there was no election.
const ELECTION_MIN: Duration = Duration::from_millis(100);
/// A quicker takeover that was only inferred from a pause in the writes may be a hiccup of a leaderless cluster.
pub(super) const CONVINCING_TAKEOVER_MIN: Duration = Duration::from_millis(400);
/// A pause in the writes is unusual if it is this many times as long as their mean interval.
const UNUSUAL_PAUSE_FACTOR: u32 = 5;
/// The minimum interval between the probe writes that detect a takeover. A low `rate` lengthens the interval.
const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(200);
/// How many recent operations are examined to determine the cluster's state before a fault.
const RECENT_OPERATIONS: usize = 300;
/// How many recent acknowledged writes are examined to find the nodes that accept writes.
const RECENT_WRITES: usize = 12;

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

/// A write that another node accepted during a fault on the leader.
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

/// A fault that has just hit the presumed leader, with the state of the cluster at that moment.
pub(super) struct Aim {
    leader: usize,
    kind: FaultKind,
    began: Duration,
    baseline: Baseline,
    /// The nodes that reported themselves as leaders.
    leaders: Vec<usize>,
    /// True if an earlier wait has ended without a takeover.
    was_watched: bool,
}

/// The faults that targeted the leader, and what is needed to find the next leader.
pub(super) struct Takeovers {
    /// The faults with their effects. Their ends are filled in by [`Self::note_repairs`].
    pub(super) faults: Vec<LeaderFault>,
    /// The nodes that reported themselves as leaders when they were last asked before a fault.
    leaders: Vec<usize>,
    /// The index of the first operation that reflects the cluster's state since the last failover or repair.
    period_first: usize,
    /// True in the random scenario, which must go on even if a node hangs or none can take over.
    is_impatient: bool,
}

impl Takeovers {
    pub(super) const fn new(is_impatient: bool) -> Self {
        Self { faults: Vec::new(), leaders: Vec::new(), period_first: 0, is_impatient }
    }

    /// Discards earlier requests and traffic as evidence of which node is the leader.
    pub(super) fn begin_period(&mut self, bed: &mut Testbed<'_>) {
        let last_write = bed.recorder.operations.iter().rposition(Operation::is_acknowledged_write);
        self.period_first = last_write.unwrap_or_default();
        bed.load.traffic.clear();
    }

    fn recent_operations<'b>(&self, bed: &'b Testbed<'_>) -> &'b [Operation] {
        let operations = &bed.recorder.operations;
        &operations[self.period_first.max(operations.len().saturating_sub(RECENT_OPERATIONS))..]
    }

    /// Returns a node that reports itself as the leader. If there is none, guesses the node with the most peer traffic
    /// among those that do not refuse writes.
    pub(super) fn find_leader(&mut self, bed: &mut Testbed<'_>, excluded: &[usize]) -> Step<usize> {
        let limit = if self.is_impatient { PROBE_INTERVAL_MIN } else { bed.config.timeout };
        probe_nodes(bed, limit)?;
        self.leaders = ask_for_leaders(bed)?;
        // If every node claims to be a leader, the answers cannot identify a takeover.
        if self.leaders.len() == bed.config.node_count() {
            self.leaders.clear();
        }
        let candidates = bed.all_but(excluded).into_iter();
        Ok(candidates
            .max_by_key(|node| self.leader_evidence(bed, *node))
            .expect("not all nodes are excluded"))
    }

    fn leader_evidence(&self, bed: &Testbed<'_>, node: usize) -> LeaderEvidence {
        let recent = self.recent_operations(bed);
        let writes = recent.iter().rev().filter(|operation| operation.is_acknowledged_write());
        let last_write_age = writes.take(RECENT_WRITES).position(|write| write.node == node);
        let has_refused = recent
            .iter()
            .any(|operation| operation.asked == node && is_refused_or_redirected(operation));
        let earlier_bytes = bed.load.traffic.front().map_or(0, |bytes| bytes[node]);
        LeaderEvidence {
            claims_leadership: self.leaders.contains(&node),
            is_unharmed: bed.faults.outage_of(node).is_none(),
            may_accept_writes: last_write_age.is_some() || !has_refused,
            recent_traffic_bytes: bed.cluster.network.passed_bytes(node) - earlier_bytes,
            last_write_age: last_write_age.map(Reverse),
        }
    }

    /// How long to wait for a takeover.
    pub(super) fn limit(&self, bed: &Testbed<'_>) -> Duration {
        let Some(longest) = bed.config.failover else { return SHORT_FAULT };
        let pace = bed.schedule.pace;
        if self.is_impatient && (pace.has_takeover() || pace.has_waited_in_vain()) {
            return SHORT_FAULT + 3 * pace.takeover();
        }
        longest.max(3 * pace.takeover())
    }

    /// Prepares to watch the fault that has just hit `leader`. Returns `None` if no takeover is possible.
    pub(super) fn aim_at(&self, bed: &Testbed<'_>, leader: usize) -> Option<Aim> {
        if bed.config.node_count() == 1 {
            return None;
        }
        let fault = bed.faults.outage_of(leader)?;
        Some(Aim {
            leader,
            kind: fault.kind,
            began: fault.began,
            baseline: Baseline::of(self.recent_operations(bed), leader),
            leaders: self.leaders.clone(),
            was_watched: false,
        })
    }

    /// Waits until other nodes take over from `leader`, which a fault has just hit. Returns false if the fault did not
    /// affect the other nodes.
    pub(super) fn wait(&mut self, bed: &mut Testbed<'_>, leader: usize) -> Step<bool> {
        let Some(mut aim) = self.aim_at(bed, leader) else { return Ok(true) };
        let effect = self.watch(bed, &mut aim, self.limit(bed))?;
        match effect {
            Effect::Takeover { after, .. } => bed.schedule.pace.add_takeover(after),
            Effect::NoTakeover if bed.config.failover.is_some() => {
                bed.schedule.pace.add_wait_in_vain();
            }
            _ => {}
        }
        Ok(effect != Effect::Unaffected)
    }

    /// Waits at most `limit` for the effect of a fault on the leader, and records it.
    pub(super) fn watch(
        &mut self,
        bed: &mut Testbed<'_>,
        aim: &mut Aim,
        limit: Duration,
    ) -> Step<Effect> {
        self.faults.retain(|earlier| earlier.began != aim.began);
        self.faults.push(LeaderFault {
            kind: aim.kind,
            node: aim.leader,
            is_guess: !aim.baseline.is_exclusive && !aim.leaders.contains(&aim.leader),
            began: aim.began,
            ended: None,
            effect: Effect::Interrupted,
        });

        // The takeover time includes whatever the episode did between the fault and this call.
        let earlier = bed.began.elapsed() - aim.began;
        let mut effect = aim.hold(bed, limit)?;
        aim.was_watched = true;
        if let Effect::Takeover { after, .. } = &mut effect {
            *after += earlier;
        }
        self.faults.last_mut().expect("the fault was recorded").effect = effect;

        if effect == Effect::Unaffected {
            bed.wait(200)?;
        }
        crossings::read_across_cuts(bed);
        self.begin_period(bed);
        Ok(effect)
    }

    /// Copies the times of the repairs from the fault log.
    pub(super) fn note_repairs(&mut self, bed: &Testbed<'_>) {
        for aimed in &mut self.faults {
            let mut faults = bed.faults.all.iter();
            let fault = faults
                .find(|fault| fault.began == aimed.began && fault.nodes.contains(&aimed.node));
            aimed.ended = fault.and_then(|fault| fault.ended);
        }
    }
}

impl Aim {
    pub(super) fn is_active(&self, bed: &Testbed<'_>) -> bool {
        bed.faults
            .active()
            .any(|fault| fault.began == self.began && fault.nodes.contains(&self.leader))
    }

    /// Keeps the fault active and probes the other nodes, until the fault's effect is known or `limit` has passed.
    fn hold(&self, bed: &mut Testbed<'_>, limit: Duration) -> Step<Effect> {
        let began = bed.began.elapsed();
        let until = Instant::now() + limit;
        let interval = PROBE_INTERVAL_MIN.max(Duration::from_secs(2) / bed.config.rate);
        let mut first = bed.recorder.operations.len();
        let mut shown_s = 1_u64;
        while Instant::now() < until {
            self.probe_followers(bed);
            let find_write = |bed: &Testbed<'_>| self.find_write_elsewhere(bed, first, began);
            let next_probe = until.min(Instant::now() + interval);
            bed.wait_until(next_probe, |bed| find_write(bed).is_some())?;
            let found = find_write(bed);

            // Operations that have already ended need not be searched again.
            let oldest_open = bed.recorder.open.iter().map(|open| open.index).min();
            first = first.max(oldest_open.unwrap_or(bed.recorder.operations.len()));

            if let Some(write) = found {
                if let Some(effect) = self.judge_write(bed, write)? {
                    return Ok(effect);
                }
                bed.wait(200)?;
                first = bed.recorder.operations.len();
            }
            if bed.watch.should_end_faults() {
                return Ok(Effect::Interrupted);
            }

            let seconds = (bed.began.elapsed() - began).as_secs();
            if seconds > shown_s {
                // Checking for a bypass scans every operation since the partition began, so the check backs off
                // exponentially.
                let has_wait_doubled = seconds.ilog2() > shown_s.ilog2();
                if has_wait_doubled
                    && self.kind == FaultKind::Partition
                    && crossings::is_cut_bypassed(bed)
                {
                    return Ok(Effect::Bypassed);
                }
                shown_s = seconds;
                bed.announce(&format!("waiting for a node to take over ({seconds} s so far)"));
            }
        }
        Ok(Effect::NoTakeover)
    }

    /// Sends each of the other nodes a write to a key that the leader served before the fault.
    fn probe_followers(&self, bed: &mut Testbed<'_>) {
        for node in bed.all_but(&[self.leader]) {
            let request = bed.workload.probe(self.baseline.keys.first().map(String::as_str));
            bed.try_send(node, request);
        }
    }

    /// Finds the earliest write to one of the leader's keys that another node accepted, starting at the operation with
    /// index `first`. The write need not be confirmed, because a new leader may have no replica left to confirm it.
    fn find_write_elsewhere(
        &self,
        bed: &Testbed<'_>,
        first: usize,
        wait_began: Duration,
    ) -> Option<WriteElsewhere> {
        bed.recorder.operations[first..]
            .iter()
            .filter(|operation| {
                operation.is_acknowledged_write() || operation.is_unconfirmed_write()
            })
            .filter(|write| write.node != self.leader && self.baseline.has_key_of(write))
            .filter_map(|write| {
                let after = write.ended?.saturating_sub(wait_began);
                Some(WriteElsewhere { after, node: write.node })
            })
            .min()
    }

    /// Decides whether a write that another node accepted shows a takeover. Returns `None` if no new leader is known
    /// yet.
    fn judge_write(&self, bed: &mut Testbed<'_>, write: WriteElsewhere) -> Step<Option<Effect>> {
        let after = write.after;
        if self.leaders.contains(&self.leader) {
            let successor =
                ask_for_leaders(bed)?.into_iter().find(|node| !self.leaders.contains(node));
            return Ok(successor.map(|node| Effect::Takeover { successor: Some(node), after }));
        }
        let effect = if self.baseline.is_exclusive {
            Effect::Takeover { successor: Some(write.node), after }
        } else if after < self.baseline.election_min && !self.was_watched {
            Effect::Unaffected
        } else {
            Effect::Takeover { successor: None, after }
        };
        Ok(Some(effect))
    }
}

/// Sends every unaffected node a write to the same key, to find out which nodes accept writes.
fn probe_nodes(bed: &mut Testbed<'_>, limit: Duration) -> Step {
    let first = bed.recorder.operations.len();
    for node in bed.unharmed_nodes() {
        let request = bed.workload.probe(None);
        bed.try_send(node, request);
    }
    let probes = first..bed.recorder.operations.len();
    let have_ended =
        |bed: &Testbed<'_>| bed.recorder.open.iter().all(|open| !probes.contains(&open.index));
    bed.wait_until(Instant::now() + limit, have_ended).map(drop)
}

/// Returns the nodes without an active fault that report themselves as the leader.
fn ask_for_leaders(bed: &mut Testbed<'_>) -> Step<Vec<usize>> {
    let answers = questions::ask(bed, Topic::Leader, &bed.unharmed_nodes())?;
    Ok(answers.into_iter().filter(|answer| answer.is_yes).map(|answer| answer.node).collect())
}

/// True if the writes that were acknowledged at these times have a pause that suggests an election. The pause must also
/// be far longer than the usual one, which a low `rate` lengthens.
pub(super) fn contains_election(mut times: Vec<Duration>) -> bool {
    times.sort_unstable();
    let (Some(first), Some(last)) = (times.first(), times.last()) else { return false };
    let mean_pause = (*last - *first) / u32::try_from(times.len()).unwrap_or(u32::MAX);
    let pause_min = CONVINCING_TAKEOVER_MIN.max(UNUSUAL_PAUSE_FACTOR * mean_pause);
    times.windows(2).any(|pair| pair[1] - pair[0] >= pause_min)
}

#[cfg(test)]
mod tests {
    use super::{Duration, contains_election};

    #[test]
    fn only_an_unusually_long_pause_in_the_writes_suggests_an_election() {
        let suggests_election = |interval_ms: u64, pause_ms: u64| {
            let time_ms = |write| write * interval_ms + if write < 50 { 0 } else { pause_ms };
            contains_election((0..100).rev().map(time_ms).map(Duration::from_millis).collect())
        };
        assert!(suggests_election(20, 500));
        assert!(!suggests_election(20, 200));
        assert!(!suggests_election(500, 500), "the writes are rare anyway");
        assert!(!contains_election(Vec::new()));
    }
}
