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
mod power;
mod questions;
mod service;
mod start;
mod takeover;

use std::{
    collections::BTreeSet,
    fmt,
    hash::{BuildHasher, RandomState},
    path::Path,
    time::{Duration, Instant},
};

use history_checker::Consistency;
use kernel::Rng;
use process_runner::Process;

pub(crate) use self::takeover::Pace;
use crate::{
    BrokenRule, Config, Effect, Fault, FaultKind, LeaderFault, Operation, Scenario, ScenarioReport,
    ScenarioVerdict, Violation, clients,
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

/// Why a kind of fault cannot be injected.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Obstacle {
    NotListed,
    NoTraffic,
    /// The operating system does not support the fault, for the given reason.
    Unsupported(&'static str),
}

impl fmt::Display for Obstacle {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::NotListed => "`faults` does not list it",
            Self::NoTraffic => "no traffic between the nodes was seen",
            Self::Unsupported(reason) => reason,
        })
    }
}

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
        ScenarioReport {
            scenario: self.scenario,
            verdict,
            time: self.began.elapsed(),
            nodes: (0..self.config.node_count()).map(node_name).collect(),
            history: self.workload.history(&self.recorder.operations),
            operations: self.recorder.operations,
            faults: self.faults,
            leader_faults: self.leader_faults,
            has_missed_connections,
            expects_failover: self.config.failover.is_some(),
            notes: self.notes.into_iter().collect(),
            folder: self.folder.to_owned(),
        }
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
            Err(Stop::Undecided(_) | Stop::OutOfTime) => match self.check(false) {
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
                let reason = "Time ran out before another node took over. Raise --time, or omit that option. If this \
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
        if self
            .possible_episodes()?
            .iter()
            .any(|episode| episode.needs.contains(&FaultKind::PowerCut))
        {
            let observed = self.cluster.observe_disks(self.began);
            observed.map_err(|error| {
                Stop::Undecided(format!("The nodes' flushes cannot be observed: {error}."))
            })?;
        }
        self.warm_up()?;
        self.wait_for_traffic()?;

        let mut episodes = self.possible_episodes()?;
        let is_needed =
            |kind: &FaultKind| episodes.iter().any(|episode| episode.needs.contains(kind));
        if self.scenario == Scenario::Random && !self.config.is_trusted {
            self.unplayed = FaultKind::ALL.into_iter().filter(is_needed).collect();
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
                for kind in &self.unplayed {
                    self.notes.insert(format!(
                        "The fault `{}` was not injected: the history reached its size limit.",
                        kind.name()
                    ));
                }
                return Ok(());
            }
        }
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

    /// Returns the episodes whose faults can be injected, and adds notes about configured faults that cannot.
    fn possible_episodes(&mut self) -> Step<Vec<Episode>> {
        let scenario = self.scenario;
        let mut possible = Vec::new();
        let mut reason = "it needs more nodes".to_owned();
        for episode in scenario.episodes(self.config.cuts_power(), &mut self.rng) {
            if episode.nodes_min > self.config.node_count() {
                continue;
            }
            match episode.needs.iter().find_map(|kind| Some((kind, self.obstacle(*kind)?))) {
                None => possible.push(episode),
                // The nodes most likely communicate in a way that bypasses the proxies.
                Some((FaultKind::Partition, obstacle @ Obstacle::NoTraffic)) => {
                    self.lacks_traffic = true;
                    return Err(Stop::Undecided(self.describe_bypass().unwrap_or_else(|| {
                        format!(
                            "No link can be cut, because {obstacle}. {}",
                            self.advice_on_links()
                        )
                    })));
                }
                Some((_, obstacle)) if scenario == Scenario::PowerCut => {
                    reason = format!("the fault was not injected: {obstacle}");
                }
                Some((kind, obstacle)) => {
                    reason = format!("the fault `{}` was not injected: {obstacle}", kind.name());
                    if scenario == Scenario::Random && self.config.faults.contains(kind) {
                        self.notes.insert(format!(
                            "The fault `{}` was not injected: {obstacle}.",
                            kind.name()
                        ));
                    }
                }
            }
        }
        if possible.is_empty() { Err(Stop::Skipped(reason)) } else { Ok(possible) }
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
        while !requests.is_empty() && progress_at.elapsed() < limit && began.elapsed() < 3 * limit {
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
        let mut checked = self.check(is_overdue);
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
            return Err(self.undecided(
                "Some of the written data could not be read back",
                limit,
                first,
            ));
        }
        self.load.is_on = true;
        Ok(())
    }

    fn check(&self, is_overdue: bool) -> Step {
        let first_fault = self.faults.first().map_or(Duration::MAX, |fault| fault.began);
        self.workload
            .check(&self.recorder.operations, workloads::Circumstances { is_overdue, first_fault })
    }
}
