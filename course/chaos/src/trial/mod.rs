//! [`Trial`]: one scenario on one cluster, from the start of its nodes to the verdict.
//!
//! ```text
//!   start ─▶ warm up ─▶ episode of faults ─▶ repair ─▶ review ─▶ check ─▶ … ─▶ last review ─▶ check
//! ```
//! `load` sends requests whenever a step waits, and `faults` has what an episode can do.

mod faults;
mod load;

use std::{
    collections::{BTreeSet, VecDeque},
    path::Path,
    time::{Duration, Instant},
};

use checker::{Consistency, SEQUENTIAL_OPERATIONS_MAX};
use kernel::Rng;
use runner::Process;
use serde_json::json;
use tester::language::Language;

use crate::{
    Config, Fault, FaultKind, Operation, Outcome, Scenario, ScenarioReport, Verdict, Violation,
    clients,
    cluster::{Cluster, can_find_senders},
    config::{Proxy, node_name},
    recorder::Recorder,
    scenarios::Episode,
    sentences::list_nodes,
    workloads::{self, Workload, WorkloadKind},
};

/// The time before the planned end at which no episode begins any more: for one episode, its repair and its review.
const RESERVE: Duration = Duration::from_secs(12);
/// The same for waiting at all.
pub(crate) const FINAL_RESERVE: Duration = Duration::from_secs(2);
/// How often a review must have asked in vain, before what it misses counts as lost.
const IDLE_ROUNDS_MIN: usize = 20;
/// How long the nodes may take to start, besides the time to recover.
const START_TIME: Duration = Duration::from_secs(10);

const NO_TRAFFIC: &str = "the nodes have sent nothing over TCP to the {address} of a peer";

/// Why a trial does not go on.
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
    /// When the whole run should end, and when waiting does.
    planned_end: Instant,
    deadline: Instant,
    folder: &'a Path,
    on_step: &'a mut dyn FnMut(&str),
    faults: Vec<Fault>,
    notes: BTreeSet<String>,
    load: load::Load,
    /// False until all nodes have started once.
    is_warm: bool,
}

impl<'a> Trial<'a> {
    /// The error says what is wrong with the configuration.
    pub(crate) fn run(
        config: &'a Config,
        scenario: Scenario,
        (mut rng, planned_end): (Rng, Instant),
        folder: &'a Path,
        on_step: &'a mut dyn FnMut(&str),
    ) -> Result<ScenarioReport, String> {
        let began = Instant::now();
        let cluster = Cluster::new(config.cluster.clone(), folder, began).map_err(|error| {
            format!("The cluster cannot be prepared, with logs in {}: {error}.", folder.display())
        })?;
        let client = clients::create(config, cluster.addresses(), (folder, began))?;
        let mut trial = Self {
            config,
            cluster,
            recorder: Recorder::new(client, began, config),
            workload: workloads::create(config, &mut rng),
            rng,
            began,
            planned_end,
            deadline: planned_end.max(began) + config.extra_time() - FINAL_RESERVE,
            folder,
            on_step,
            faults: Vec::new(),
            notes: BTreeSet::new(),
            load: load::Load::new(began),
            is_warm: false,
        };
        let played = trial.play(scenario);
        let verdict = trial.judge(played)?;
        let Self { cluster, recorder, workload, faults, notes, .. } = trial;
        drop(cluster);
        let history = workload.history(&recorder.operations);
        let (operations, nodes) =
            (recorder.operations, (0..config.node_count()).map(node_name).collect());
        let (time, notes, folder) =
            (began.elapsed(), notes.into_iter().collect(), folder.to_owned());
        Ok(ScenarioReport {
            scenario,
            verdict,
            time,
            nodes,
            operations,
            faults,
            notes,
            history,
            folder,
        })
    }

    fn judge(&mut self, played: Step) -> Result<Verdict, String> {
        // A contradiction counts even if the cluster has stopped serving afterwards.
        let checked = match played {
            Err(Stop::Undecided(_) | Stop::OutOfTime) => match self.check(false) {
                Err(stop @ (Stop::Violated(_) | Stop::Misconfigured(_))) => Err(stop),
                _ => played,
            },
            _ => played,
        };
        Ok(match checked {
            Ok(()) => Verdict::Passed,
            Err(Stop::Violated(violation)) => Verdict::Violated(self.with_doubt(violation)),
            Err(Stop::Undecided(reason)) => Verdict::Undecided(reason),
            Err(Stop::Skipped(reason)) => Verdict::Skipped(reason),
            Err(Stop::OutOfTime) => {
                Verdict::Undecided("The time was up. Give more with --time.".to_owned())
            }
            Err(Stop::Misconfigured(message)) => return Err(message),
        })
    }

    /// Adds advice if a write that counts as acknowledged looks like a refusal.
    fn with_doubt(&self, mut violation: Violation) -> Violation {
        let is_doubtful = |operation: &Operation| {
            let response = operation.response.to_lowercase();
            operation.is_acknowledged_write()
                && ["error", "false", "fail", "not "].iter().any(|it| response.contains(it))
        };
        if violation.evidence.iter().any(|index| is_doubtful(&self.recorder.operations[*index])) {
            violation.summary +=
                " If an acknowledgement below is really a refusal, add its text to `not-done`.";
        }
        violation
    }

    fn play(&mut self, scenario: Scenario) -> Step {
        self.possible_episodes(scenario)?;
        self.warm_up()?;
        let mut episodes = VecDeque::new();
        loop {
            let Some(episode) = episodes.pop_front() else {
                episodes = self.possible_episodes(scenario)?.into();
                continue;
            };
            (episode.play)(self)?;
            self.recover()?;
            let reserve = RESERVE + self.config.lease;
            let is_full = self.config.model == Consistency::Sequential
                && self.recorder.operations.len() > SEQUENTIAL_OPERATIONS_MAX / 2;
            let is_last = scenario != Scenario::Random
                || is_full
                || Instant::now() + reserve >= self.planned_end;
            self.review(is_last)?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// The episodes whose faults can be injected. The others leave a note.
    fn possible_episodes(&mut self, scenario: Scenario) -> Step<Vec<Episode>> {
        let (mut possible, mut reason) = (Vec::new(), "it needs more nodes".to_owned());
        for episode in scenario
            .episodes(&mut self.rng)
            .into_iter()
            .filter(|it| it.nodes_min <= self.config.node_count())
        {
            match episode.needs.iter().find_map(|kind| Some((kind, self.obstacle(*kind)?))) {
                None => possible.push(episode),
                // Most likely the nodes have found each other without the proxies.
                Some((_, NO_TRAFFIC)) if scenario != Scenario::Random => {
                    return Err(Stop::Undecided(format!(
                        "No link can be cut, because {NO_TRAFFIC}. Let them use these, or leave \"partition\" out of \
                         `faults`."
                    )));
                }
                Some((kind, obstacle)) => {
                    reason = format!("no {}: {obstacle}", kind.name());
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
    fn obstacle(&self, kind: FaultKind) -> Option<&'static str> {
        // Only the clients of these workloads gain anything from a lost response of their own.
        let loses_own =
            matches!(self.config.workload, WorkloadKind::Queue | WorkloadKind::Payments);
        let needs_proxy = matches!(kind, FaultKind::Partition | FaultKind::Delay)
            || (kind == FaultKind::LoseResponse && !loses_own);
        let has_traffic = || {
            (0..self.config.node_count()).any(|node| self.cluster.network.passed_bytes(node) > 0)
        };
        if !self.config.faults.contains(&kind) {
            Some("`faults` does not list it")
        } else if kind == FaultKind::Pause && !Process::CAN_PAUSE {
            Some("Windows cannot pause a process")
        } else if needs_proxy && self.config.cluster.proxy == Proxy::PerNode && !can_find_senders()
        {
            Some(
                "with proxy = \"node\", this system does not tell which node has opened a connection",
            )
        } else if needs_proxy && self.is_warm && !has_traffic() {
            Some(NO_TRAFFIC)
        } else {
            None
        }
    }

    /// Starts the nodes, and waits until they serve.
    fn warm_up(&mut self) -> Step {
        (self.on_step)("starting the nodes");
        let nodes = self.all_but(&[]);
        self.restart(&nodes)?;
        let limit = START_TIME + self.config.recovery;
        let (until, mut node) = (Instant::now() + limit, 0);
        let first_requests =
            self.config.client.requests.contains_key("setup").then(|| json!({ "type": "setup" }));
        for request in first_requests.into_iter().chain(self.workload.first_request()) {
            loop {
                self.send_all(vec![(node, request.clone())])?;
                if self.recorder.operations.last().is_some_and(|last| last.result().is_some()) {
                    break;
                }
                if Instant::now() > until {
                    return Err(self.undecided("No first request has succeeded", limit, 0));
                }
                node = (node + 1) % nodes.len();
                self.wait(100)?;
            }
        }
        self.load.is_on = true;
        self.wait_for_service("Since the start", 0, limit)?;
        self.is_warm = true;
        self.wait(500)
    }

    /// Repairs everything, and waits until the cluster serves again.
    fn recover(&mut self) -> Step {
        self.heal();
        self.resume();
        self.restart(&self.all_but(&[]))?;
        self.wait_for_service(
            "After the repair",
            self.recorder.operations.len(),
            self.config.recovery,
        )?;
        self.wait(300)
    }

    /// Waits until a write is acknowledged and every node has responded somehow, from the operation `first` on.
    fn wait_for_service(&mut self, since: &str, first: usize, limit: Duration) -> Step {
        let silent_nodes = |trial: &Self| {
            let responses = trial.recorder.operations[first..].iter().filter(|it| it.is_answered);
            trial.all_but(&responses.map(|it| it.asked).collect::<Vec<_>>())
        };
        let serves =
            |trial: &Self| trial.has_write_since(first, &[]) && silent_nodes(trial).is_empty();
        if self.config.is_trusted {
            let end = self.cluster.fair_time() + limit;
            self.wait_until(self.deadline, |trial| {
                serves(trial) || trial.cluster.fair_time() >= end
            })?;
            return if serves(self) { Ok(()) } else { Err(self.unavailable(first)) };
        }
        if self.wait_until(Instant::now() + limit, serves)? {
            return Ok(());
        }
        let what = match silent_nodes(self) {
            silent if silent.is_empty() => "no write was acknowledged".to_owned(),
            silent => {
                format!("no response has come from {}", list_nodes(&silent, Language::English))
            }
        };
        Err(self.undecided(&format!("{since}, {what}"), limit, first))
    }

    /// Reads back what was written, and checks the history.
    fn review(&mut self, is_last: bool) -> Step {
        (self.on_step)("reading back what was written");
        self.load.is_on = false;
        if is_last {
            self.wait_until(self.deadline, |trial| trial.recorder.open.is_empty())?;
        }
        self.workload.begin_review(self.recorder.operations.len(), is_last);
        let (first, limit) =
            (self.recorder.operations.len(), self.config.recovery + self.config.lease);
        let (began, mut requests) = (Instant::now(), self.workload.review());
        // The time counts from the last progress, so a review that is merely slow misses nothing.
        let (mut progress, mut progress_at, mut idle_rounds) = (self.workload.progress(), began, 0);
        while !requests.is_empty() && progress_at.elapsed() < limit && began.elapsed() < 3 * limit {
            self.send_all(requests)?;
            (requests, idle_rounds) = (self.workload.review(), idle_rounds + 1);
            if self.workload.progress() != progress {
                (progress, progress_at, idle_rounds) =
                    (self.workload.progress(), Instant::now(), 0);
            }
            self.wait(if requests.is_empty() { 0 } else { 40 })?;
        }
        let is_overdue = !requests.is_empty()
            && progress_at.elapsed() >= limit
            && idle_rounds >= IDLE_ROUNDS_MIN
            && self.was_responsive_since(progress_at + limit / 2);
        self.check(is_overdue)?;
        if !requests.is_empty() {
            return Err(self.undecided(
                "What was written could not all be read back",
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

    /// The cluster does not serve. The evidence is each node's latest failure, from the operation `first` on.
    fn unavailable(&self, first: usize) -> Stop {
        let operations = &self.recorder.operations;
        let latest = |node: usize| {
            let has_failed =
                |it: &Operation| it.asked == node && it.ended.is_some() && it.result().is_none();
            (first..operations.len()).rfind(|index| has_failed(&operations[*index]))
        };
        // With the last success, the story also has the faults since then.
        let success = operations[..first].iter().rposition(Operation::is_acknowledged_write);
        let evidence = (0..self.config.node_count()).filter_map(latest).chain(success).collect();
        let summary = "The cluster does not serve, although nothing is broken.".to_owned();
        Stop::Violated(Violation { rule: "unavailable", summary, evidence, crash: None })
    }

    /// Says what has not happened in time, with the latest response of each node from the operation `first` on.
    fn undecided(&self, what: &str, limit: Duration, first: usize) -> Stop {
        let ended =
            || self.recorder.operations[first..].iter().rev().filter(|it| it.ended.is_some());
        let latest = |node: usize| {
            let failed = ended()
                .filter(|it| it.node == node)
                .take(10)
                .find(|it| !matches!(it.outcome, Outcome::Done(_)));
            let operation = failed.or_else(|| ended().find(|it| it.node == node))?;
            Some(format!(
                "\n  {}: {} ({})",
                node_name(node),
                operation.describe(),
                operation.response
            ))
        };
        let responses: String = (0..self.config.node_count()).filter_map(latest).collect();
        Stop::Undecided(format!(
            "{what} within {:.0} s. If the cluster or this machine is just slow, raise `recovery` and `timeout`. The \
             latest responses:{responses}",
            limit.as_secs_f64()
        ))
    }
}
