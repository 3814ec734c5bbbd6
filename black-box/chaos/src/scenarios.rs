//! [`Scenario`]: which faults are injected, and in what order. Most faults target the leader, where replicated systems
//! are most fragile.

use std::{borrow::Cow, sync::Arc};

use kernel::Rng;

use crate::{
    Config,
    FaultKind::{self, Delay, Kill, KillAll, LoseResponse, Partition, Pause, PowerCut},
    Script,
    trial::{Step, Trial, isolation, power, script},
};

/// A sequence of faults on a new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// Requests are sent without any fault.
    NoFault,
    /// The leader is killed, and started again.
    Failover,
    /// The leader is cut off from the other nodes, but not from its clients.
    LeaderCutOff,
    /// All nodes are killed at once, and started again.
    RestartAll,
    /// The leader loses power. Then all nodes lose power repeatedly, sometimes after a long series of writes.
    PowerCut,
    /// Like [`Self::PowerCut`], after the files of the first start have been flushed. It follows that scenario if a
    /// node cannot restart without these files.
    PowerCutLater,
    /// Combinations of all faults, in a random order, until the time is up.
    Random,
    /// The steps that the file describes.
    Scripted(Arc<Script>),
}

/// A short sequence of faults. Any fault that is still active at the end of the episode is repaired.
#[derive(Clone)]
pub(crate) struct Episode {
    /// The kinds of faults that the episode injects.
    pub(crate) needs: Cow<'static, [FaultKind]>,
    pub(crate) nodes_min: usize,
    pub(crate) play: fn(&mut Trial<'_>) -> Step,
}

const fn episode(
    needs: &'static [FaultKind],
    nodes_min: usize,
    play: fn(&mut Trial<'_>) -> Step,
) -> Episode {
    Episode { needs: Cow::Borrowed(needs), nodes_min, play }
}

/// The episodes of the random scenario. The first group holds the episodes that differ most from the other scenarios
/// and from each other, so that even a short run covers them.
const RANDOM: [&[Episode]; 2] = [
    &[
        episode(&[Pause], 1, pause_leader),
        episode(&[Partition], 3, let_stale_follower_campaign),
        episode(&[KillAll], 3, lose_majority),
        episode(&[Partition, KillAll], 3, restart_without_leader),
        episode(&[Partition, Delay], 2, lose_slow_leader),
        episode(&[LoseResponse], 1, lose_responses),
        episode(&[PowerCut], 2, cut_power_of_leader),
        episode(&[PowerCut], 3, cut_power_of_followers_first),
        episode(&[PowerCut], 1, cut_power_of_all),
    ],
    &[
        episode(&[Pause, Partition], 3, resume_leader_alone),
        episode(&[Partition], 3, let_old_leader_lead_again),
        episode(&[Partition], 3, cut_off_leaders_in_turn),
        episode(&[Partition], 3, cut_one_link),
        episode(&[Delay], 2, slow_down_follower),
        episode(&[Kill], 1, bounce_nodes),
        episode(&[KillAll], 1, restart_all),
    ],
];

/// The minimum number of random episodes for a slow cluster, unless the run has a time limit.
pub(crate) const DISTINCT_EPISODES: usize = 6;

impl Scenario {
    /// The scenarios that exist for every file, in the order in which they run.
    pub const BUILT_IN: [Self; 7] = [
        Self::NoFault,
        Self::Failover,
        Self::LeaderCutOff,
        Self::RestartAll,
        Self::PowerCut,
        Self::PowerCutLater,
        Self::Random,
    ];

    /// The scenario's name on the command line.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::NoFault => "no-fault",
            Self::Failover => "failover",
            Self::LeaderCutOff => "leader-cut-off",
            Self::RestartAll => "restart-all",
            Self::PowerCut => "power-cut",
            Self::PowerCutLater => "power-cut-later",
            Self::Random => "random",
            Self::Scripted(script) => &script.name,
        }
    }

    /// True if the scenario runs unless the user chooses scenarios.
    #[must_use]
    pub fn is_default(&self, config: &Config) -> bool {
        match self {
            Self::PowerCut => config.faults.contains(&PowerCut),
            Self::PowerCutLater => false,
            _ => true,
        }
    }

    /// True if a fault on the leader should make another node take over.
    pub(crate) fn expects_failover(&self, config: &Config) -> bool {
        match self {
            Self::Scripted(script) => script.expects_failover,
            _ => config.failover.is_some(),
        }
    }

    /// Returns the scenario's episodes, shuffled within each group. `enabled` are the faults that the file allows.
    pub(crate) fn episodes(&self, enabled: &[FaultKind], rng: &mut Rng) -> Vec<Episode> {
        // A fault that is neither a default nor enabled must not change the order that a seed gives to the others.
        let is_known = |kind: &FaultKind| kind.definition().is_default || enabled.contains(kind);
        let shuffle = |group: &[Episode]| {
            let mut group = group.to_vec();
            group.retain(|episode| episode.needs.iter().all(is_known));
            group.sort_by_cached_key(|_| rng.next());
            group
        };
        match self {
            Self::NoFault => vec![episode(&[], 1, |trial| trial.wait(1200))],
            Self::Failover => vec![episode(&[Kill], 1, fail_over)],
            Self::LeaderCutOff => vec![episode(&[Partition], 2, cut_off_leader)],
            Self::RestartAll => vec![episode(&[KillAll], 1, restart_all)],
            Self::PowerCut => vec![episode(&[PowerCut], 1, cut_power_of_one_and_all)],
            Self::PowerCutLater => vec![episode(&[PowerCut], 1, cut_power_after_flush)],
            Self::Random => RANDOM.map(shuffle).concat(),
            Self::Scripted(steps) => {
                vec![Episode {
                    needs: steps.fault_kinds().into(),
                    nodes_min: 1,
                    play: script::play,
                }]
            }
        }
    }
}

/// How often [`hit_leader`] tries each node at most.
const ROUNDS_MAX: usize = 3;

/// Injects a fault into the presumed leader. If the other nodes are unaffected, the guess was wrong and the next node
/// is tried. A repair may move leadership to a node that was already tried, so a cluster that may have held an election
/// gets up to [`ROUNDS_MAX`] rounds.
fn hit_leader(trial: &mut Trial<'_>, kind: FaultKind, ms: u64) -> Step {
    let count = trial.all_but(&[]).len();
    let mut tried = Vec::new();
    let mut round_began = trial.elapsed();
    loop {
        // Exclude only the nodes that were tried in the current round.
        let leader = trial.leader_other_than(&tried[tried.len() / count * count..])?;
        trial.inject(kind, &[leader])?;
        let has_effect = trial.wait_for_takeover(leader)?;
        trial.wait(ms)?;
        tried.push(leader);
        if has_effect || trial.has_violation() {
            return Ok(());
        }
        if tried.len().is_multiple_of(count) {
            let rounds = tried.len() / count;
            // A cluster that has elected a leader before gets a second round even if its elections are too quick to
            // leave a pause in the writes.
            let has_second_chance = rounds == 1 && trial.pace().has_takeover();
            let may_have_moved = has_second_chance || trial.has_paused_since(round_began);
            if !may_have_moved || rounds == ROUNDS_MAX {
                return Ok(());
            }
            round_began = trial.elapsed();
        }
        trial.recover()?;
    }
}

fn fail_over(trial: &mut Trial<'_>) -> Step {
    hit_leader(trial, Kill, 400)
}

fn cut_off_leader(trial: &mut Trial<'_>) -> Step {
    hit_leader(trial, Partition, 600)?;
    isolation::prolong(trial)
}

fn restart_all(trial: &mut Trial<'_>) -> Step {
    trial.wait_for_write()?;
    trial.inject(KillAll, &trial.all_but(&[]))?;
    trial.restart(&trial.all_but(&[]))?;
    trial.read_after_restart()
}

/// Cuts the power of the leader, and then of all nodes. The whole cluster loses power at least twice, because a single
/// power cut may lose just one write, which a later write then hides. For the same reason, these few power cuts go on
/// after a violation.
fn cut_power_of_one_and_all(trial: &mut Trial<'_>) -> Step {
    cut_power_of_leader(trial)?;
    for _ in 0..2 {
        trial.recover()?;
        power::look_for_lost_tasks(trial)?;
        cut_power_of_all(trial)?;
    }
    power::cut_power_after_stretches(trial)
}

fn cut_power_after_flush(trial: &mut Trial<'_>) -> Step {
    trial.flush_disks();
    cut_power_of_one_and_all(trial)
}

fn cut_power_of_leader(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    power_cycle(trial, &[leader])
}

fn cut_power_of_all(trial: &mut Trial<'_>) -> Step {
    power_cycle(trial, &trial.all_but(&[]))
}

fn power_cycle(trial: &mut Trial<'_>, nodes: &[usize]) -> Step {
    trial.wait_for_write()?;
    trial.inject(PowerCut, nodes)?;
    trial.restart(nodes)?;
    trial.read_after_restart()
}

/// Checks that followers flush their writes too, by restarting them while the leader stays down.
fn cut_power_of_followers_first(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    trial.inject(PowerCut, &trial.all_but(&[leader]))?;
    trial.inject(PowerCut, &[leader])?;
    trial.restart(&trial.all_but(&[leader]))?;
    trial.wait_for_takeover(leader)?;
    trial.wait(400)
}

/// Kills all followers, so that the leader cannot commit. Then restarts just enough nodes to form a majority, which
/// lets the pending writes take effect.
fn lose_majority(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    trial.inject(KillAll, &trial.all_but(&[leader]))?;
    trial.wait(2000)?;
    let absent = trial.minority_without(&[leader]);
    trial.restart(&trial.all_but(&absent))?;
    trial.wait_for_write()?;
    trial.wait(200)
}

/// Pauses the leader until another node takes over. On resuming, the old leader handles queued requests before it
/// learns of its successor. A single node has no successor, so its pause outlasts the clients' default timeout instead.
fn pause_leader(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    trial.inject(Pause, &[leader])?;
    trial.wait_for_takeover(leader)?;
    let is_alone = trial.all_but(&[leader]).is_empty();
    trial.wait(if is_alone { 2300 } else { 300 })
}

/// Pauses the leader and resumes it behind a partition, so that it cannot learn of its successor.
fn resume_leader_alone(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    trial.inject(Partition, &[leader])?;
    trial.inject(Pause, &[leader])?;
    trial.wait_for_takeover(leader)?;
    trial.wait(300)?;
    trial.resume(&[leader]);
    trial.wait(400)
}

/// Checks that a follower that has missed writes does not win the next election.
fn let_stale_follower_campaign(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    let stale = trial.minority_without(&[leader]);
    trial.inject(Partition, &stale)?;
    trial.wait(900)?;
    trial.inject(Partition, &[leader])?;
    trial.wait_for_takeover(leader)?;
    trial.wait(400)
}

/// Checks that a deposed leader discards its uncommitted writes. The partitions make that node the only one that can
/// win the final election.
fn let_old_leader_lead_again(trial: &mut Trial<'_>) -> Step {
    let old = trial.leader()?;
    trial.inject(Partition, &[old])?;
    trial.wait_for_takeover(old)?;
    trial.wait(600)?;
    trial.heal()?;
    trial.wait(400)?;
    let new = trial.leader()?;
    trial.inject(Partition, &trial.all_but(&[old, new]))?;
    trial.wait(250)?;
    trial.inject(Partition, &[new])?;
    trial.wait_for_takeover(new)?;
    trial.wait(400)
}

/// Isolates each new leader soon after its election, and reconnects the previous leader at the same time.
fn cut_off_leaders_in_turn(trial: &mut Trial<'_>) -> Step {
    for _ in 0..3 {
        let leader = trial.leader()?;
        trial.inject(Partition, &[leader])?;
        trial.wait_for_takeover(leader)?;
        trial.wait_between(50, 250)?;
    }
    Ok(())
}

/// Cuts the link between the leader and one follower. Both can still reach the other nodes, so they may compete for
/// leadership.
fn cut_one_link(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    let follower = trial.minority_without(&[leader])[0];
    trial.cut_link(leader, follower);
    let election_ms = u64::try_from(trial.pace().takeover().as_millis()).unwrap_or_default();
    trial.wait_between(election_ms.max(1200), election_ms.max(1200) * 3 / 2)
}

/// Checks that the followers have every acknowledged write after they restart without the leader.
fn restart_without_leader(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    let behind = trial.minority_without(&[leader]);
    trial.inject(Partition, &behind)?;
    trial.wait(400)?;
    trial.inject(KillAll, &trial.all_but(&behind))?;
    trial.heal()?;
    trial.restart(&trial.all_but(&[leader]))?;
    trial.read_after_restart()?;
    trial.wait_for_takeover(leader)?;
    trial.wait(400)
}

/// Delays the leader's messages and then isolates it, which exposes writes that were acknowledged before being
/// replicated.
fn lose_slow_leader(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    trial.inject(Delay, &[leader])?;
    trial.wait(700)?;
    trial.inject(Partition, &[leader])?;
    trial.wait_for_takeover(leader)?;
    trial.wait(600)
}

fn slow_down_follower(trial: &mut Trial<'_>) -> Step {
    let leader = trial.leader()?;
    let follower = trial.minority_without(&[leader])[0];
    trial.inject(Delay, &[follower])?;
    trial.wait(1000)
}

fn lose_responses(trial: &mut Trial<'_>) -> Step {
    trial.inject(LoseResponse, &trial.all_but(&[]))?;
    trial.wait(1500)
}

/// Kills and immediately restarts nodes, sometimes in the middle of an election.
fn bounce_nodes(trial: &mut Trial<'_>) -> Step {
    let mut victim = trial.leader()?;
    for _ in 0..3 {
        trial.inject(Kill, &[victim])?;
        trial.restart(&[victim])?;
        trial.wait_between(200, 700)?;
        victim = trial.minority_without(&[victim]).first().copied().unwrap_or(victim);
    }
    Ok(())
}
