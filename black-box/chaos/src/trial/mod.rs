//! [`Trial`]: one scenario on one cluster, from the start of its nodes to the verdict.
//!
//! ```text
//!   start ─▶ warm up ─▶ episode of faults ─▶ repair ─▶ review ─▶ check ─▶ … ─▶ last review ─▶ check
//! ```
//! A review reads back what was written. The module `load` sends requests whenever a step waits, `faults` injects and
//! repairs faults, `takeover` waits for a failover, `misses` detects faults that had no effect, and `power` simulates
//! power cuts.

mod faults;
mod load;
mod misses;
mod plan;
mod power;
mod questions;
mod service;
mod start;
mod takeover;

use std::{
    collections::BTreeSet,
    hash::{BuildHasher, RandomState},
    path::Path,
    time::{Duration, Instant},
};

use history_checker::Consistency;
use kernel::Rng;
use process_runner::Process;

use self::plan::{Obstacle, Plan, describe_omission, is_needed};
pub(crate) use self::takeover::Pace;
use crate::{
    BrokenRule, Config, Effect, Fault, FaultKind, LeaderFault, OmittedFault, Operation, Scenario,
    ScenarioReport, ScenarioVerdict, Violation, clients,
    cluster::Cluster,
    config::{Proxy, node_name},
    disk::Reach,
    power_cut_obstacle,
    recorder::Recorder,
    scenarios::{DISTINCT_EPISODES, Episode},
    socket_table,
    workloads::{self, Workload, WorkloadKind},
};

/// The time reserved for one episode with its repair and review, excluding its failovers. No episode starts if less
/// time is left.
const RESERVE: Duration = Duration::from_secs(12);
/// The time reserved for finishing a run. All waiting ends this long before the time limit.
pub(crate) const FINAL_RESERVE: Duration = Duration::from_secs(2);
/// If less time than this is left for the random scenario, the cluster or the machine counts as slow.
const RANDOM_TIME_MIN: Duration = Duration::from_secs(20);
/// How many review rounds must pass without progress before missing data counts as lost.
const IDLE_ROUNDS_MIN: usize = 20;
/// The maximum history length for sequential consistency, whose check needs quadratic memory.
const SEQUENTIAL_REQUESTS_MAX: usize = 5_000;

/// The timing state that all trials of a run share.
pub(crate) struct Schedule {
    /// When the run should end. Without a deadline, a cluster with slow elections gets extra time.
    pub(crate) planned_end: Instant,
    /// The hard time limit, which interrupts any wait.
    pub(crate) deadline: Option<Instant>,
    pub(crate) pace: Pace,
}

/// Why a trial has no report.
#[derive(Debug)]
pub(crate) enum TrialError {
    /// What is wrong with the configuration.
    Misconfigured(String),
    /// The nodes seem to listen for their peers on a second port, which they were not given.
    PortBoundTwice,
}

/// Why a trial ends early.
#[derive(Debug)]
pub(crate) enum Stop {
    Violated(Violation),
    Undecided(String),
    /// The configuration is wrong, or a node does not start.
    Misconfigured(String),
    Skipped(String),
    /// The time for the whole run is up.
    OutOfTime,
}

pub(crate) type Step<T = ()> = Result<T, Stop>;

pub(crate) struct Trial<'a> {
    config: &'a Config,
    cluster: Cluster,
    recorder: Recorder,
    workload: Box<dyn Workload>,
    rng: Rng,
    began: Instant,
    scenario: Scenario,
    planned_end: Instant,
    /// The hard time limit, which interrupts any wait. If the user set no limit, it lies a day ahead.
    deadline: Instant,
    has_time_limit: bool,
    pace: &'a mut Pace,
    folder: &'a Path,
    on_step: &'a mut dyn FnMut(&str),
    faults: Vec<Fault>,
    leader_faults: Vec<LeaderFault>,
    /// The nodes that reported themselves as leaders just before the latest fault.
    leaders: Vec<usize>,
    /// The index of the first operation that reflects the cluster's state since the last failover or repair.
    period_first: usize,
    /// True if the proxies can tell which node has opened a connection.
    can_tell_senders: bool,
    notes: BTreeSet<String>,
    /// A note for the report, set if a node saturated the proxies with its connections.
    excess_note: Option<String>,
    /// The random letters that all keys, tasks and messages of this trial contain.
    tag: String,
    reach: Reach,
    /// When the cluster was last ready after a repair.
    recovered_at: Duration,
    /// The kinds of faults that the scenario has yet to inject.
    unplayed: Vec<FaultKind>,
    /// The kinds of faults that the scenario leaves out. One that was injected all the same is removed at the end.
    omitted: Vec<OmittedFault>,
    load: load::Load,
    /// False until all nodes have started once.
    is_warm: bool,
    /// True if a partition was due, but no traffic between the nodes had been seen.
    lacks_traffic: bool,
}

impl<'a> Trial<'a> {
    pub(crate) fn run(
        config: &'a Config,
        scenario: Scenario,
        rng: Rng,
        schedule: &'a mut Schedule,
        folder: &'a Path,
        on_step: &'a mut dyn FnMut(&str),
    ) -> Result<ScenarioReport, TrialError> {
        let began = Instant::now();
        let cluster = Cluster::new(config.cluster.clone(), folder, began).map_err(|error| {
            let folder = folder.display();
            TrialError::Misconfigured(format!(
                "The cluster cannot be set up (log folder: {folder}): {error}."
            ))
        })?;
        let client = clients::create(config, cluster.addresses(), folder, began)
            .map_err(TrialError::Misconfigured)?;

        // The tag and the request numbers ignore the seed, so that they differ from data that an earlier run left
        // behind.
        let mut unseeded = Rng::new(RandomState::new().hash_one(began));
        let tag = workloads::draw_tag(&mut unseeded);

        let mut trial = Self {
            config,
            cluster,
            recorder: Recorder::new(client, began, config, unseeded.below(1 << 30) as usize),
            workload: workloads::create(config, tag.clone()),
            rng,
            began,
            scenario,
            planned_end: schedule.planned_end,
            deadline: schedule.deadline.unwrap_or(began + Duration::from_hours(24)),
            has_time_limit: schedule.deadline.is_some(),
            pace: &mut schedule.pace,
            folder,
            on_step,
            faults: Vec::new(),
            leader_faults: Vec::new(),
            leaders: Vec::new(),
            period_first: 0,
            can_tell_senders: config.cluster.layout() != Proxy::PerNode
                || socket_table::is_available(),
            notes: BTreeSet::new(),
            excess_note: None,
            tag,
            reach: Reach::default(),
            recovered_at: Duration::ZERO,
            unplayed: Vec::new(),
            omitted: Vec::new(),
            load: load::Load::new(began),
            is_warm: false,
            lacks_traffic: false,
        };

        let played = trial.play().and_then(|()| trial.require_effects());

        // "Address in use" during startup may mean that the nodes need a separate peer port. The caller then retries.
        let may_be_bound_twice =
            !trial.is_warm && !config.is_trusted && config.cluster.may_bind_port_twice();
        if may_be_bound_twice
            && (0..config.node_count()).any(|node| trial.has_logged_port_in_use(node))
        {
            return Err(TrialError::PortBoundTwice);
        }
        let verdict = trial.judge(played).map_err(TrialError::Misconfigured)?;
        Ok(trial.into_report(verdict))
    }

    fn into_report(mut self, verdict: ScenarioVerdict) -> ScenarioReport {
        self.notes.extend(self.describe_doubts());
        self.notes.extend(self.excess_note.take());
        self.note_effects();
        let partitions = self.faults.iter().filter(|fault| fault.kind == FaultKind::Partition);
        let has_cut_nothing = partitions.map(|fault| fault.has_effect).max() == Some(false);
        let has_missed_connections =
            (self.lacks_traffic || has_cut_nothing) && !self.cluster.has_uncut_udp();

        // Stop the nodes, so that their logs are complete when the report is read.
        drop(self.cluster);
        let mut report = ScenarioReport {
            scenario: self.scenario,
            verdict,
            time: self.began.elapsed(),
            nodes: (0..self.config.node_count()).map(node_name).collect(),
            history: self.workload.history(&self.recorder.operations),
            operations: self.recorder.operations,
            faults: self.faults,
            omitted: Vec::new(),
            leader_faults: self.leader_faults,
            has_missed_connections,
            expects_failover: self.config.failover.is_some(),
            notes: self.notes.into_iter().collect(),
            folder: self.folder.to_owned(),
        };
        self.omitted.retain(|fault| !report.has_injected(fault.kind));
        // The other scenarios have a single kind of fault, and the reason for a skip already names the omitted kinds.
        if self.scenario == Scenario::Random
            && !matches!(report.verdict, ScenarioVerdict::Skipped(_))
        {
            report.notes.extend(self.omitted.iter().map(OmittedFault::to_string));
        }
        report.omitted = self.omitted;
        report
    }

    /// Returns a note for each request type with responses that were not understood, with one example response.
    fn describe_doubts(&self) -> Vec<String> {
        let doubtful =
            || self.recorder.operations.iter().filter(|operation| operation.doubt.is_some());
        let describe = |kind| {
            let example = doubtful().rfind(|operation| operation.kind() == kind)?;
            Some(format!(
                "A response to `{kind}` was not understood ({} in total), so its outcome is unknown: {}\n{}",
                doubtful().filter(|operation| operation.kind() == kind).count(),
                example.response.split_whitespace().collect::<Vec<_>>().join(" "),
                example.doubt?.advice()
            ))
        };
        let kinds: BTreeSet<&str> = doubtful().map(Operation::kind).collect();
        kinds.into_iter().filter_map(describe).collect()
    }

    fn judge(&mut self, played: Step) -> Result<ScenarioVerdict, String> {
        // An inconsistent history is a violation even if the trial stopped early for another reason.
        let checked = match played {
            Err(Stop::Undecided(_) | Stop::OutOfTime) => match self.check(None) {
                Err(stop @ (Stop::Violated(_) | Stop::Misconfigured(_))) => Err(stop),
                _ => played,
            },
            _ => played,
        };

        let restarts: String = (0..self.config.node_count())
            .filter_map(|node| self.describe_failed_restart(node))
            .collect();
        let was_awaiting_takeover =
            self.leader_faults.last().is_some_and(|fault| fault.effect == Effect::Interrupted);

        Ok(match checked {
            Ok(()) => ScenarioVerdict::Passed,
            Err(Stop::Violated(mut violation)) => {
                let restart =
                    violation.crash.and_then(|(node, _)| self.describe_failed_restart(node));
                violation.summary.extend(restart);
                ScenarioVerdict::Violated(self.with_doubt(violation))
            }
            Err(Stop::Undecided(reason)) => ScenarioVerdict::Undecided(reason + &restarts),
            Err(Stop::Skipped(reason)) => ScenarioVerdict::Skipped(reason),
            Err(Stop::OutOfTime) if was_awaiting_takeover => {
                let reason = "Time ran out before another node took over. Raise --time, or run without it. If this \
                    cluster never fails over, add failover = false.";
                ScenarioVerdict::Undecided(reason.to_owned())
            }
            Err(Stop::OutOfTime) => {
                let names: Vec<&str> = self.unplayed.iter().map(|kind| kind.name()).collect();
                let rest = if names.is_empty() {
                    String::new()
                } else {
                    format!(" before these faults were tested: {}", names.join(", "))
                };
                ScenarioVerdict::Undecided(format!("Time ran out{rest}. Raise --time.{restarts}"))
            }
            Err(Stop::Misconfigured(message)) => return Err(message),
        })
    }

    /// Adds advice if a write that counts as acknowledged looks like a refusal.
    fn with_doubt(&self, mut violation: Violation) -> Violation {
        let is_doubtful = |operation: &Operation| {
            let response = operation.response.to_lowercase();
            operation.is_acknowledged_write()
                && ["error", "false", "fail", "not "].iter().any(|sign| response.contains(sign))
        };
        if violation.evidence.iter().any(|index| is_doubtful(&self.recorder.operations[*index])) {
            violation.summary +=
                " If an acknowledgement below is really a refusal, add its text to `not-done`.";
        }
        violation
    }

    /// Starts the cluster, and runs episodes of faults until the scenario is complete.
    fn play(&mut self) -> Step {
        // Disk tracking must be set up before the nodes start.
        if is_needed(&self.possible_episodes()?, FaultKind::PowerCut) {
            let observed = self.cluster.observe_disks(self.began);
            observed.map_err(|error| {
                Stop::Undecided(format!("The nodes' flushes cannot be observed: {error}."))
            })?;
        }
        self.warm_up()?;
        self.wait_for_traffic()?;

        let mut episodes = self.possible_episodes()?;
        let planned: Vec<FaultKind> =
            FaultKind::ALL.into_iter().filter(|kind| is_needed(&episodes, *kind)).collect();
        if self.scenario == Scenario::Random && !self.config.is_trusted {
            self.unplayed =
                planned.iter().copied().filter(|kind| self.is_required(*kind)).collect();
        }

        let mut count = 0;
        loop {
            if episodes.is_empty() {
                episodes = self.possible_episodes()?;
            }
            let episode = episodes.remove(self.choose_episode(&episodes, count));
            (episode.play)(self)?;
            self.recover()?;
            self.unplayed.retain(|kind| !episode.needs.contains(kind));
            count += 1;

            let is_last = self.is_history_full()
                || (self.unplayed.is_empty() && !self.has_time_for_episode(count));
            self.review(is_last)?;
            if is_last {
                let reason = if self.is_history_full() {
                    "the history reached its size limit"
                } else {
                    "time ran out"
                };
                self.omitted.extend(planned.iter().map(|&kind| OmittedFault { kind, reason }));
                return Ok(());
            }
        }
    }

    /// True if the random scenario cannot pass without this kind of fault. The pause of a single node tests little, so
    /// it is required only if the file lists it.
    fn is_required(&self, kind: FaultKind) -> bool {
        kind != FaultKind::Pause
            || self.config.node_count() > 1
            || self.config.listed_faults.contains(&kind)
    }

    /// Returns the index of the next episode. A pass requires every kind of fault, so untested kinds go first when time
    /// may run out.
    fn choose_episode(&self, episodes: &[Episode], count: usize) -> usize {
        if !self.has_time_limit && self.has_time_for_episode(count) {
            return 0;
        }
        let is_new =
            |episode: &Episode| episode.needs.iter().any(|kind| self.unplayed.contains(kind));
        episodes.iter().position(is_new).unwrap_or(0)
    }

    fn is_history_full(&self) -> bool {
        self.config.model == Consistency::Sequential
            && self.recorder.operations.len() > SEQUENTIAL_REQUESTS_MAX
    }

    /// True if another episode should run after `count` completed episodes.
    fn has_time_for_episode(&self, count: usize) -> bool {
        let reserve =
            RESERVE + 3 * self.pace.takeover().max(Duration::from_secs(1)) + self.config.lease;
        let is_slow = self.pace.is_slow() || self.began + RANDOM_TIME_MIN > self.planned_end;
        let is_owed = !self.has_time_limit && is_slow && count < DISTINCT_EPISODES;
        self.scenario == Scenario::Random
            && (is_owed || Instant::now() + reserve < self.planned_end)
    }

    /// Returns the episodes whose faults can be injected, and records the configured faults that cannot.
    fn possible_episodes(&mut self) -> Step<Vec<Episode>> {
        let all = self.scenario.episodes(self.config.cuts_power(), &mut self.rng);
        let plan = Plan::new(&all, self.config.node_count(), |kind| self.obstacle(kind));

        // A default fault that makes no sense for so few nodes is not worth a note.
        let is_wanted = |(kind, obstacle): &&(FaultKind, Obstacle)| match obstacle {
            Obstacle::NotListed => false,
            Obstacle::TooFewNodes => self.config.listed_faults.contains(kind),
            Obstacle::NoTraffic | Obstacle::Unsupported(_) => true,
        };
        let wanted = plan.omitted.iter().filter(is_wanted);
        self.omitted = wanted
            .map(|&(kind, obstacle)| OmittedFault { kind, reason: obstacle.reason() })
            .collect();

        // The nodes most likely communicate in a way that bypasses the proxies.
        if plan.omitted.contains(&(FaultKind::Partition, Obstacle::NoTraffic)) {
            self.lacks_traffic = true;
            return Err(Stop::Undecided(self.describe_bypass().unwrap_or_else(|| {
                let reason = Obstacle::NoTraffic.reason();
                format!("No link can be cut, because {reason}. {}", self.advice_on_links())
            })));
        }
        if !plan.episodes.is_empty() {
            return Ok(plan.episodes);
        }
        Err(Stop::Skipped(match (self.scenario, plan.omitted.first()) {
            (Scenario::Random, _) | (_, None) => plan.explain_lack_of_episodes(),
            (_, Some((_, obstacle @ Obstacle::TooFewNodes))) => obstacle.reason().to_owned(),
            (Scenario::PowerCut, Some((_, obstacle))) => {
                format!("the fault was not injected: {}", obstacle.reason())
            }
            (_, Some(&(kind, obstacle))) => describe_omission(kind, obstacle),
        }))
    }

    /// Why a fault cannot be injected.
    fn obstacle(&self, kind: FaultKind) -> Option<Obstacle> {
        // In these workloads, `lose-response` also drops responses to clients, so it works without proxies.
        let loses_own =
            matches!(self.config.workload, WorkloadKind::Queue | WorkloadKind::Payments);
        let needs_proxy = matches!(kind, FaultKind::Partition | FaultKind::Delay)
            || (kind == FaultKind::LoseResponse && !loses_own);
        if !self.config.faults.contains(&kind) {
            Some(Obstacle::NotListed)
        } else if needs_proxy && self.config.node_count() == 1 {
            Some(Obstacle::TooFewNodes)
        } else if kind == FaultKind::PowerCut {
            power_cut_obstacle().map(Obstacle::Unsupported)
        } else if kind == FaultKind::Pause && !Process::CAN_PAUSE {
            Some(Obstacle::Unsupported("Windows cannot pause a process"))
        } else if needs_proxy && !self.can_tell_senders {
            Some(Obstacle::Unsupported(
                "with proxy = \"node\", this system cannot tell which node opened a connection",
            ))
        } else if needs_proxy && self.is_warm && !self.has_traffic() {
            Some(Obstacle::NoTraffic)
        } else {
            None
        }
    }

    /// Reads back what was written, and checks the history.
    fn review(&mut self, is_last: bool) -> Step {
        (self.on_step)("reading back what was written");
        self.load.is_on = false;
        if is_last {
            self.wait_until(self.deadline, |trial| trial.recorder.open.is_empty())?;
        }
        self.workload.begin_review(self.recorder.operations.len(), is_last);
        let first = self.recorder.operations.len();
        // Replicas converge and tasks are redelivered only after the nodes reconnect, so allow the full recovery time.
        let recovery =
            if self.config.is_trusted { self.config.recovery } else { self.service_limit() };
        let limit = recovery.max(2 * self.pace.takeover()) + self.config.lease;

        let began = Instant::now();
        let mut requests = self.workload.review();
        // The timeout restarts whenever the review makes progress, so that slowness is not mistaken for data loss.
        let mut progress = self.workload.progress();
        let mut progress_at = began;
        let mut idle_rounds = 0;
        // Each round reads every diverged key from every node, so the required rounds can outlast the limit.
        let idle_rounds_min =
            if self.config.model == Consistency::Eventual { IDLE_ROUNDS_MIN } else { 0 };
        while !requests.is_empty()
            && (progress_at.elapsed() < limit || idle_rounds < idle_rounds_min)
            && began.elapsed() < 3 * limit
        {
            self.send_all(requests)?;
            requests = self.workload.review();
            idle_rounds += 1;
            if self.workload.progress() != progress {
                progress = self.workload.progress();
                progress_at = Instant::now();
                idle_rounds = 0;
            }
            self.wait(if requests.is_empty() { 0 } else { 40 })?;
        }

        // Missing data counts as lost only if the cluster kept responding while the review asked for it repeatedly.
        let is_overdue = !requests.is_empty()
            && progress_at.elapsed() >= limit
            && idle_rounds >= IDLE_ROUNDS_MIN
            && self.was_responsive_since(progress_at + limit / 2);
        let mut checked = self.check(is_overdue.then(|| progress_at - self.began));
        if is_overdue && let Err(Stop::Violated(violation)) = &mut checked {
            // Under eventual consistency the advice depends on the final reads, so the workload gives it.
            let advice = if violation.rule == BrokenRule::Model(Consistency::Eventual) {
                ""
            } else {
                "; if your server needs longer, raise `recovery`"
            };
            violation.summary += &format!(" The test waited {} s{advice}.", limit.as_secs());
        }
        checked?;

        if !requests.is_empty() {
            return Err(self.undecided(self.workload.describe_unfinished_review(), limit, first));
        }
        self.load.is_on = true;
        Ok(())
    }

    /// Checks the history. `waited_from` is `Some` only if the review is overdue. It then holds the time, measured from
    /// the start of the trial, at which the review last made progress.
    fn check(&self, waited_from: Option<Duration>) -> Step {
        let first_fault = self.faults.first().map_or(Duration::MAX, |fault| fault.began);
        let circumstances = workloads::Circumstances {
            is_overdue: waited_from.is_some(),
            waited_from: waited_from.unwrap_or_default(),
            first_fault,
        };
        self.workload.check(&self.recorder.operations, circumstances)
    }
}
