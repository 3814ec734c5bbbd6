//! [`Trial`]: one scenario on one cluster, from the start of its nodes to the verdict.
//!
//! ```text
//!   start ─▶ warm up ─▶ episode of faults ─▶ repair ─▶ review ─▶ check ─▶ … ─▶ last review ─▶ check
//! ```
//! `load` sends requests whenever a step waits, and `faults` has what an episode can do.

mod faults;
mod load;

use std::{
    collections::BTreeSet,
    path::Path,
    time::{Duration, Instant},
};

use kernel::Rng;
use runner::Process;
use serde_json::json;

use crate::{
    Config, Fault, FaultKind, Outcome, Scenario, ScenarioReport, Verdict, Violation, clients,
    cluster::{Cluster, can_find_senders},
    config::{Proxy, node_name},
    recorder::Recorder,
    scenarios::Episode,
    workloads::{self, Workload},
};

/// The time before the planned end at which no episode begins any more: for one episode, its repair and its review.
const RESERVE: Duration = Duration::from_secs(12);
/// The same for waiting at all.
pub(crate) const FINAL_RESERVE: Duration = Duration::from_secs(2);
/// How long the nodes may take to start, besides the time to recover.
const START_TIME: Duration = Duration::from_secs(10);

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
    cluster: Cluster<'a>,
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
        let cluster = Cluster::new(config, folder, began).map_err(|error| {
            format!("The cluster cannot be prepared, with logs in {}: {error}.", folder.display())
        })?;
        let client = clients::create(config, cluster.addresses(), (folder, began))?;
        let mut trial = Self {
            config,
            cluster,
            recorder: Recorder::new(client, began, config.timeout),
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
            (recorder.operations, (0..config.nodes.len()).map(node_name).collect());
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
            Err(Stop::Violated(violation)) => Verdict::Violated(violation),
            Err(Stop::Undecided(reason)) => Verdict::Undecided(reason),
            Err(Stop::Skipped(reason)) => Verdict::Skipped(reason),
            Err(Stop::OutOfTime) => {
                Verdict::Undecided("The time was up. Give more with --time.".to_owned())
            }
            Err(Stop::Misconfigured(message)) => return Err(message),
        })
    }

    fn play(&mut self, scenario: Scenario) -> Step {
        self.possible_episodes(scenario)?;
        self.warm_up()?;
        let episodes = self.possible_episodes(scenario)?;
        let mut deck = Vec::new();
        loop {
            if deck.is_empty() {
                deck.clone_from(&episodes);
            }
            let episode = deck.swap_remove(self.rng.below(deck.len() as u64) as usize);
            (episode.play)(self)?;
            self.recover()?;
            let reserve = RESERVE + self.config.lease;
            let is_last =
                scenario != Scenario::Random || Instant::now() + reserve >= self.planned_end;
            self.review(is_last)?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// The episodes whose faults can be injected. The others leave a note.
    fn possible_episodes(&mut self, scenario: Scenario) -> Step<Vec<Episode>> {
        let (mut possible, mut reason) = (Vec::new(), "it needs more nodes".to_owned());
        for episode in
            scenario.episodes().into_iter().filter(|it| it.nodes_min <= self.config.nodes.len())
        {
            match episode.needs.iter().find_map(|kind| Some((kind, self.obstacle(*kind)?))) {
                None => possible.push(episode),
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
        let needs_proxy = matches!(kind, FaultKind::Partition | FaultKind::Delay);
        let has_traffic =
            || (0..self.config.nodes.len()).any(|node| self.cluster.network.passed_bytes(node) > 0);
        if !self.config.faults.contains(&kind) {
            Some("`faults` does not list it")
        } else if kind == FaultKind::Pause && !Process::CAN_PAUSE {
            Some("Windows cannot pause a process")
        } else if needs_proxy && self.config.proxy == Proxy::PerNode && !can_find_senders() {
            Some(
                "with proxy = \"node\", this system does not tell which node has opened a connection",
            )
        } else if needs_proxy && self.is_warm && !has_traffic() {
            Some("the nodes have sent nothing over TCP to the addresses in {peers} or {cluster}")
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
        let has_started = |trial: &Self| {
            let has_listened = |node: &usize| {
                let mut ended = trial.recorder.operations.iter().filter(|it| it.ended.is_some());
                ended.any(|it| it.node == *node && !it.response.contains(clients::NOT_LISTENING))
            };
            trial.has_write_since(0, &[]) && nodes.iter().all(has_listened)
        };
        if !self.wait_until(until, has_started)? {
            let has_write = self.has_write_since(0, &[]);
            let what =
                if has_write { "Not all nodes have started" } else { "No write was acknowledged" };
            return Err(self.undecided(what, limit, 0));
        }
        self.is_warm = true;
        self.wait(500)
    }

    /// Repairs everything, and waits until the cluster serves again.
    fn recover(&mut self) -> Step {
        self.heal();
        self.resume();
        self.restart(&self.all_but(&[]))?;
        let (first, limit) = (self.recorder.operations.len(), self.config.recovery);
        if !self.wait_until(Instant::now() + limit, |trial| trial.has_write_since(first, &[]))? {
            return Err(self.undecided(
                "After the repair, no write was acknowledged",
                limit,
                first,
            ));
        }
        self.wait(300)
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
        let began = Instant::now();
        let mut requests = self.workload.review();
        while !requests.is_empty() && began.elapsed() < limit {
            self.send_all(requests)?;
            requests = self.workload.review();
            self.wait(if requests.is_empty() { 0 } else { 40 })?;
        }
        let is_overdue = !requests.is_empty() && self.was_responsive_since(began + limit / 2);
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

    /// Says what has not happened in time, with the latest response of each node from the operation `first` on.
    fn undecided(&self, what: &str, limit: Duration, first: usize) -> Stop {
        let ended =
            || self.recorder.operations[first..].iter().rev().filter(|it| it.ended.is_some());
        let latest = |node: usize| {
            let failed =
                ended().find(|it| it.node == node && !matches!(it.outcome, Outcome::Done(_)));
            let operation = failed.or_else(|| ended().find(|it| it.node == node))?;
            Some(format!(
                "\n  {}: {} ({})",
                node_name(node),
                operation.describe(),
                operation.response
            ))
        };
        let responses: String = (0..self.config.nodes.len()).filter_map(latest).collect();
        Stop::Undecided(format!(
            "{what} within {:.0} s. If the cluster or this machine is just slow, raise `recovery` and `timeout`. The \
             latest responses:{responses}",
            limit.as_secs_f64()
        ))
    }
}
