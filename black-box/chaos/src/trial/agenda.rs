//! [`Agenda`]: which episode a trial plays next, when it has played enough, and which faults it has to leave out.

use std::time::{Duration, Instant};

use process_runner::Process;

use super::{
    Step, Stop, Testbed, misses,
    plan::{Obstacle, Plan, describe_omission, is_needed},
    schedule::{RESERVE, Schedule},
};
use crate::{
    FaultKind, OmittedFault, Scenario,
    fault_kind::Requirement,
    power_cut_obstacle,
    scenarios::{DISTINCT_EPISODES, Episode},
    workloads::WorkloadKind,
};

/// If less time than this is left for the random scenario, the cluster or the machine counts as slow.
const RANDOM_TIME_MIN: Duration = Duration::from_secs(20);

pub(super) struct Agenda {
    pub(super) scenario: Scenario,
    /// The episodes that come next. The list is filled again whenever it is empty.
    episodes: Vec<Episode>,
    /// The kinds of faults that the possible episodes inject.
    planned: Vec<FaultKind>,
    /// The kinds of faults that the scenario has yet to inject.
    pub(super) unplayed: Vec<FaultKind>,
    /// The kinds of faults that the scenario leaves out. One that was injected all the same is removed at the end.
    pub(super) omitted: Vec<OmittedFault>,
    played_count: usize,
    /// True if a partition was due, but no traffic between the nodes had been seen.
    pub(super) lacks_traffic: bool,
}

impl Agenda {
    pub(super) const fn new(scenario: Scenario) -> Self {
        Self {
            scenario,
            episodes: Vec::new(),
            planned: Vec::new(),
            unplayed: Vec::new(),
            omitted: Vec::new(),
            played_count: 0,
            lacks_traffic: false,
        }
    }

    /// Chooses the episodes whose faults can be injected. Some obstacles show only once the cluster runs, so this is
    /// called both before and after its start.
    pub(super) fn plan(&mut self, bed: &mut Testbed<'_>) -> Step {
        self.episodes = self.possible_episodes(bed)?;
        self.planned =
            FaultKind::ALL.into_iter().filter(|kind| is_needed(&self.episodes, *kind)).collect();
        if self.scenario == Scenario::Random && bed.is_warm && !bed.config.is_trusted {
            self.unplayed =
                self.planned.iter().copied().filter(|kind| is_required(bed, *kind)).collect();
        }
        Ok(())
    }

    pub(super) fn plans(&self, is_chosen: impl Fn(FaultKind) -> bool) -> bool {
        self.planned.iter().copied().any(is_chosen)
    }

    /// Returns the next episode. A pass requires every kind of fault, so untested kinds go first when time may run out.
    pub(super) fn next_episode(&mut self, bed: &mut Testbed<'_>) -> Step<Episode> {
        if self.episodes.is_empty() {
            self.episodes = self.possible_episodes(bed)?;
        }
        if bed.schedule.deadline.is_none() && self.wants_another_episode(bed) {
            return Ok(self.episodes.remove(0));
        }
        let is_new =
            |episode: &Episode| episode.needs.iter().any(|kind| self.unplayed.contains(kind));
        let position = self.episodes.iter().position(is_new).unwrap_or(0);
        Ok(self.episodes.remove(position))
    }

    /// Records that an episode was played. Returns true if it was the last.
    pub(super) fn complete(&mut self, bed: &Testbed<'_>, episode: &Episode) -> bool {
        self.unplayed.retain(|kind| !episode.needs.contains(kind));
        self.played_count += 1;

        let reason = if bed.watch.violation().is_some() {
            return true;
        } else if self.scenario == Scenario::Random && bed.is_history_full() {
            "the history reached its size limit"
        } else if self.unplayed.is_empty() && !self.wants_another_episode(bed) {
            "time ran out"
        } else {
            return false;
        };
        if self.scenario == Scenario::Random {
            self.omitted.extend(self.planned.iter().map(|&kind| OmittedFault { kind, reason }));
        }
        true
    }

    fn wants_another_episode(&self, bed: &Testbed<'_>) -> bool {
        match &self.scenario {
            Scenario::Scripted(script) => self.played_count < script.rounds,
            Scenario::Random => {
                let Schedule { pace, planned_end, deadline, .. } = *bed.schedule;
                let reserve =
                    RESERVE + 3 * pace.takeover().max(Duration::from_secs(1)) + bed.config.lease;
                let is_slow = pace.is_slow() || bed.began + RANDOM_TIME_MIN > planned_end;
                let is_owed =
                    deadline.is_none() && is_slow && self.played_count < DISTINCT_EPISODES;
                is_owed || Instant::now() + reserve < planned_end
            }
            _ => false,
        }
    }

    /// Returns the episodes whose faults can be injected, and records the configured faults that cannot.
    fn possible_episodes(&mut self, bed: &mut Testbed<'_>) -> Step<Vec<Episode>> {
        let all = self.scenario.episodes(&bed.config.faults, &mut bed.rng);
        // `faults` chooses among the built-in scenarios' faults. A script names its own.
        let is_scripted = matches!(self.scenario, Scenario::Scripted(_));
        let mut plan = Plan::new(&all, bed.config.node_count(), |kind| {
            if is_scripted || bed.config.faults.contains(&kind) {
                find_obstacle(bed, kind)
            } else {
                Some(Obstacle::NotListed)
            }
        });
        if is_scripted {
            plan.omitted.retain(|(kind, _)| find_obstacle(bed, *kind).is_some());
        }

        // A default fault that makes no sense for so few nodes is not worth a note.
        let is_wanted = |(kind, obstacle): &&(FaultKind, Obstacle)| match obstacle {
            Obstacle::NotListed => false,
            Obstacle::TooFewNodes => bed.config.listed_faults.contains(kind),
            Obstacle::NoTraffic | Obstacle::Unsupported(_) => true,
        };
        let wanted = plan.omitted.iter().filter(is_wanted);
        self.omitted = wanted
            .map(|&(kind, obstacle)| OmittedFault { kind, reason: obstacle.reason() })
            .collect();

        // The nodes most likely communicate in a way that bypasses the proxies.
        if plan.omitted.contains(&(FaultKind::Partition, Obstacle::NoTraffic)) {
            self.lacks_traffic = true;
            return Err(Stop::Undecided(misses::describe_bypass(bed).unwrap_or_else(|| {
                let reason = Obstacle::NoTraffic.reason();
                format!("No link can be cut, because {reason}. {}", misses::advice_on_links(bed))
            })));
        }
        if !plan.episodes.is_empty() {
            return Ok(plan.episodes);
        }
        Err(Stop::Skipped(match (&self.scenario, plan.omitted.first()) {
            (Scenario::Random, _) | (_, None) => plan.explain_lack_of_episodes(),
            (_, Some((_, obstacle @ Obstacle::TooFewNodes))) => obstacle.reason().to_owned(),
            (Scenario::PowerCut | Scenario::PowerCutLater, Some((_, obstacle))) => {
                format!("the fault was not injected: {}", obstacle.reason())
            }
            (_, Some(&(kind, obstacle))) => describe_omission(kind, obstacle),
        }))
    }
}

/// True if the random scenario cannot pass without this kind of fault. The pause of a single node tests little, so it
/// is required only if the file lists it.
fn is_required(bed: &Testbed<'_>, kind: FaultKind) -> bool {
    kind != FaultKind::Pause
        || bed.config.node_count() > 1
        || bed.config.listed_faults.contains(&kind)
}

/// Why this system or this cluster does not allow a fault.
fn find_obstacle(bed: &Testbed<'_>, kind: FaultKind) -> Option<Obstacle> {
    let has_retries = matches!(bed.config.workload, WorkloadKind::Queue | WorkloadKind::Payments);
    match kind.definition().requirement {
        Requirement::Nothing => None,
        Requirement::Signals if Process::CAN_PAUSE => None,
        Requirement::Signals => Some(Obstacle::Unsupported("Windows cannot pause a process")),
        Requirement::Disks => power_cut_obstacle().map(Obstacle::Unsupported),
        Requirement::ProxiesOrRetries if has_retries => None,
        Requirement::Proxies | Requirement::ProxiesOrRetries => find_obstacle_to_proxies(bed),
    }
}

fn find_obstacle_to_proxies(bed: &Testbed<'_>) -> Option<Obstacle> {
    if bed.config.node_count() == 1 {
        Some(Obstacle::TooFewNodes)
    } else if !bed.config.cluster.can_tell_senders() {
        Some(Obstacle::Unsupported(
            "with proxy = \"node\", this system cannot tell which node opened a connection",
        ))
    } else if bed.is_warm && !bed.has_traffic() {
        Some(Obstacle::NoTraffic)
    } else {
        None
    }
}
