//! [`Trial`]: one scenario on one cluster, from the start of its nodes to the verdict.
//!
//! ```text
//!   start ─▶ episode of faults ─▶ repair ─▶ review ─▶ check ─▶ … ─▶ last review ─▶ check ─▶ misses ─▶ verdict
//! ```
//! A trial has three parts. The [`Testbed`] runs the cluster and its clients, the [`Agenda`] chooses the episodes, and
//! [`Takeovers`] follows the leader. The other modules are functions that work on these parts.

mod agenda;
mod crossings;
mod exits;
mod fault_log;
pub(crate) mod faults;
pub(crate) mod isolation;
mod load;
mod misses;
mod plan;
pub(crate) mod power;
mod questions;
mod review;
mod schedule;
pub(crate) mod script;
mod service;
mod start;
mod takeover;
mod testbed;
mod verdict;
mod watch;

use std::{
    collections::BTreeSet,
    path::Path,
    time::{Duration, Instant},
};

use kernel::Rng;

use self::{agenda::Agenda, takeover::Takeovers};
pub(crate) use self::{
    schedule::{FINAL_RESERVE, Pace, Schedule},
    testbed::Testbed,
};
use crate::{
    Config, FaultKind, Scenario, ScenarioReport, Violation, disk::Disk, fault_kind::Requirement,
};

/// Why a trial has no report.
#[derive(Debug)]
pub(crate) enum TrialError {
    /// What is wrong with the configuration.
    Misconfigured(String),
    /// The nodes seem to listen for their peers on a second port, which they were not given.
    PortBoundTwice {
        /// The node that exited over the port, if the cluster was already serving.
        crashed: Option<usize>,
    },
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
    bed: Testbed<'a>,
    agenda: Agenda,
    takeovers: Takeovers,
    /// When the cluster was last ready after a repair.
    recovered_at: Duration,
    /// Remarks for the report.
    notes: BTreeSet<String>,
}

impl<'a> Trial<'a> {
    pub(crate) fn run(
        config: &'a Config,
        scenario: &Scenario,
        rng: Rng,
        schedule: &'a mut Schedule,
        folder: &'a Path,
        on_step: &'a mut dyn FnMut(&str),
    ) -> Result<ScenarioReport, TrialError> {
        let bed = Testbed::new(config, rng, schedule, folder, on_step);
        let mut trial = Self {
            bed: bed.map_err(TrialError::Misconfigured)?,
            agenda: Agenda::new(scenario.clone()),
            takeovers: Takeovers::new(*scenario == Scenario::Random),
            recovered_at: Duration::ZERO,
            notes: BTreeSet::new(),
        };

        let played = trial.start().and_then(|()| trial.play());
        faults::note_effects(&mut trial.bed);
        trial.takeovers.note_repairs(&trial.bed);
        let played = played.and_then(|()| misses::require_effects(&mut trial));

        // "Address in use" during startup may mean that the nodes need a separate peer port. The caller then retries.
        if !config.is_trusted && config.cluster.may_bind_port_twice() {
            exits::require_free_ports(&trial.bed, &played)?;
        }
        let verdict = verdict::judge(&trial, played).map_err(TrialError::Misconfigured)?;
        Ok(verdict::report(trial, verdict))
    }

    /// Starts the cluster, and waits until it is ready for the scenario's faults.
    fn start(&mut self) -> Step {
        let Self { bed, agenda, takeovers, .. } = self;
        agenda.plan(bed)?;
        // Disk tracking must be set up before the nodes start.
        if agenda.plans(|kind| kind.definition().requirement == Requirement::Disks) {
            let observed = bed.cluster.observe_disks(bed.began);
            observed.map_err(|error| {
                Stop::Undecided(format!("The nodes' flushes cannot be observed: {error}."))
            })?;
        }

        start::warm_up(bed)?;
        takeovers.begin_period(bed);
        bed.wait(500)?;

        if agenda.plans(|kind| kind == FaultKind::Partition)
            && !bed.has_traffic()
            && !bed.config.is_trusted
        {
            bed.announce("waiting for traffic between the nodes");
            bed.wait_until(Instant::now() + isolation::SILENCE_MAX, Testbed::has_traffic)?;
        }
        agenda.plan(bed)
    }

    /// Runs episodes of faults until the scenario is complete.
    fn play(&mut self) -> Step {
        loop {
            let episode = self.agenda.next_episode(&mut self.bed)?;
            (episode.play)(self)?;
            self.recover()?;

            let is_last = self.agenda.complete(&self.bed, &episode);
            review::review(&mut self.bed, is_last)?;
            if is_last {
                return Ok(());
            }
        }
    }
}

/// The steps of which episodes consist.
impl Trial<'_> {
    pub(crate) fn all_but(&self, excluded: &[usize]) -> Vec<usize> {
        self.bed.all_but(excluded)
    }

    /// Picks a random minority of the largest possible size, avoiding `excluded`. Picks at least one node if any is
    /// available.
    pub(crate) fn minority_without(&mut self, excluded: &[usize]) -> Vec<usize> {
        let mut nodes = self.all_but(excluded);
        while nodes.len() > ((self.bed.config.node_count() - 1) / 2).max(1) {
            nodes.swap_remove(self.bed.rng.below(nodes.len() as u64) as usize);
        }
        nodes
    }

    pub(crate) const fn pace(&self) -> Pace {
        self.bed.schedule.pace
    }

    /// The time since the trial began.
    pub(crate) fn elapsed(&self) -> Duration {
        self.bed.began.elapsed()
    }

    /// True if, after `since`, no write was acknowledged for as long as an election takes.
    pub(crate) fn has_paused_since(&self, since: Duration) -> bool {
        let operations = self.bed.recorder.operations.iter();
        let writes = operations.filter(|operation| operation.is_acknowledged_write());
        let times = writes.filter_map(|write| write.ended).filter(|ended| *ended >= since);
        takeover::contains_election(times.collect())
    }

    /// True if a violation is certain already, so further faults are pointless.
    pub(crate) fn has_violation(&self) -> bool {
        self.bed.watch.violation().is_some()
    }

    pub(crate) fn leader(&mut self) -> Step<usize> {
        self.leader_other_than(&[])
    }

    pub(crate) fn leader_other_than(&mut self, excluded: &[usize]) -> Step<usize> {
        self.takeovers.find_leader(&mut self.bed, excluded)
    }

    pub(crate) fn inject(&mut self, kind: FaultKind, nodes: &[usize]) -> Step {
        (kind.definition().inject)(&mut self.bed, nodes)
    }

    pub(crate) fn cut_link(&mut self, one: usize, other: usize) {
        faults::cut_link(&mut self.bed, one, other);
    }

    /// Makes everything durable that the nodes have written so far.
    pub(crate) fn flush_disks(&self) {
        self.bed.cluster.disks().for_each(Disk::flush_all);
    }

    /// Starts each of these nodes that is down.
    pub(crate) fn restart(&mut self, nodes: &[usize]) -> Step {
        faults::restart(&mut self.bed, nodes)
    }

    pub(crate) fn resume(&mut self, nodes: &[usize]) {
        faults::resume(&mut self.bed, nodes);
    }

    /// Restores all links, and waits until they carry data again.
    pub(crate) fn heal(&mut self) -> Step {
        faults::heal(&mut self.bed);
        service::wait_for_retransmissions(&mut self.bed)
    }

    /// Repairs everything, and waits until the cluster serves again.
    pub(crate) fn recover(&mut self) -> Step {
        let bed = &mut self.bed;
        let nodes = bed.all_nodes();
        faults::heal(bed);
        faults::resume(bed, &nodes);
        faults::restart(bed, &nodes)?;
        service::wait_for_retransmissions(bed)?;

        bed.announce("waiting until the cluster serves again");
        let limit = service::limit(bed);
        service::wait_for_service(bed, "After the repair", bed.recorder.operations.len(), limit)?;
        questions::wait_until_ready(bed, limit)?;
        self.recovered_at = bed.began.elapsed();
        bed.watch.note_recovery();
        self.takeovers.begin_period(bed);
        bed.wait(300)
    }

    pub(crate) fn wait(&mut self, ms: u64) -> Step {
        self.bed.wait(ms)
    }

    pub(crate) fn wait_between(&mut self, ms_min: u64, ms_max: u64) -> Step {
        let ms = self.bed.rng.between(ms_min, ms_max);
        self.wait(ms)
    }

    /// See [`Takeovers::wait`].
    pub(crate) fn wait_for_takeover(&mut self, leader: usize) -> Step<bool> {
        self.takeovers.wait(&mut self.bed, leader)
    }

    /// Returns right after the next write is acknowledged, which is the worst moment for a crash.
    pub(crate) fn wait_for_write(&mut self) -> Step {
        self.bed.wait_for_write(self.election_deadline()).map(drop)
    }

    /// See [`Testbed::read_after_restart`].
    pub(crate) fn read_after_restart(&mut self) -> Step {
        self.bed.read_after_restart(self.election_time())
    }

    /// Returns a deadline that leaves enough time for a leader election.
    fn election_deadline(&self) -> Instant {
        Instant::now() + self.election_time()
    }

    fn election_time(&self) -> Duration {
        Duration::from_secs(3) + 2 * self.pace().takeover()
    }
}
