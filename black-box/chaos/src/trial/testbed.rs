//! [`Testbed`]: a running cluster with its clients. It keeps sending requests and recording responses whenever a step
//! of the trial waits.

use std::{
    collections::BTreeSet,
    hash::{BuildHasher, RandomState},
    path::Path,
    time::{Duration, Instant},
};

use history_checker::Consistency;
use kernel::Rng;
use serde_json::Value;

use super::{
    Schedule, Step, Stop, exits,
    fault_log::FaultLog,
    load::{Load, Mix},
    service,
    watch::ViolationWatch,
};
use crate::{
    Config, FaultKind, Operation, Outcome, clients,
    cluster::Cluster,
    fault_kind::Repair,
    recorder::Recorder,
    workloads::{self, Circumstances, FollowUp, Workload},
};

/// The maximum number of requests in flight to one node.
const OPEN_MAX: usize = 80;
/// The maximum number of requests in flight to one node during a review. The limit is low because some servers have a
/// listen backlog of only five.
const OPEN_IN_REVIEW_MAX: usize = 3;
/// How often to check for exited processes and to sample the traffic between nodes.
const TICK: Duration = Duration::from_millis(50);
/// If the trial's thread wakes up more than this late, the machine is too busy for a verdict that depends on waiting.
const LATENESS_MAX: Duration = Duration::from_millis(500);
/// The factor by which the request rate rises during a stretch of writes before a power cut.
const BULK_SPEEDUP: u32 = 20;
/// Replaces [`BULK_SPEEDUP`] for workloads that have no bulk writes.
const USUAL_SPEEDUP: u32 = 3;
/// The maximum number of requests in flight to one node during a stretch of writes. The low limit protects a slow
/// server from overload.
const OPEN_IN_BULK_MAX: usize = 4;
/// The maximum history length for sequential consistency, whose check needs quadratic memory.
const SEQUENTIAL_REQUESTS_MAX: usize = 5_000;

pub(crate) struct Testbed<'a> {
    pub(super) config: &'a Config,
    pub(super) schedule: &'a mut Schedule,
    pub(crate) cluster: Cluster,
    pub(crate) recorder: Recorder,
    pub(super) workload: Box<dyn Workload>,
    pub(super) load: Load,
    pub(super) faults: FaultLog,
    pub(super) watch: ViolationWatch,
    pub(super) rng: Rng,
    pub(super) began: Instant,
    /// The folder for the nodes' logs.
    pub(super) folder: &'a Path,
    /// False until all nodes have started once.
    pub(super) is_warm: bool,
    on_step: &'a mut dyn FnMut(&str),
}

impl<'a> Testbed<'a> {
    /// Sets up a cluster and its clients, without starting a node.
    pub(super) fn new(
        config: &'a Config,
        rng: Rng,
        schedule: &'a mut Schedule,
        folder: &'a Path,
        on_step: &'a mut dyn FnMut(&str),
    ) -> Result<Self, String> {
        let began = Instant::now();
        let cluster = Cluster::new(config.cluster.clone(), folder, began).map_err(|error| {
            format!("The cluster cannot be set up (log folder: {}): {error}.", folder.display())
        })?;
        let client = clients::create(config, cluster.addresses(), folder, began)?;

        // The tag and the request numbers ignore the seed, so that they differ from data that an earlier run left
        // behind.
        let mut unseeded = Rng::new(RandomState::new().hash_one(began));
        let tag = workloads::draw_tag(&mut unseeded);

        Ok(Self {
            config,
            schedule,
            cluster,
            recorder: Recorder::new(client, began, config, unseeded.below(1 << 30) as usize),
            workload: workloads::create(config, tag.clone()),
            load: Load::new(began),
            faults: FaultLog::new(tag),
            watch: ViolationWatch::new(began),
            rng,
            began,
            folder,
            is_warm: false,
            on_step,
        })
    }

    /// Tells the user what the trial is doing.
    pub(super) fn announce(&mut self, step: &str) {
        (self.on_step)(step);
    }

    /// The hard time limit, which interrupts any wait. If the user set no limit, it lies a day ahead.
    pub(super) fn deadline(&self) -> Instant {
        self.schedule.deadline.unwrap_or(self.began + Duration::from_hours(24))
    }

    pub(super) fn all_nodes(&self) -> Vec<usize> {
        self.all_but(&[])
    }

    pub(super) fn all_but(&self, excluded: &[usize]) -> Vec<usize> {
        (0..self.config.node_count()).filter(|node| !excluded.contains(node)).collect()
    }

    /// The nodes that no active fault makes unreachable for their peers.
    pub(super) fn unharmed_nodes(&self) -> Vec<usize> {
        (0..self.config.node_count())
            .filter(|node| self.faults.outage_of(*node).is_none())
            .collect()
    }

    pub(super) fn has_traffic(&self) -> bool {
        (0..self.config.node_count()).any(|node| self.cluster.network.passed_bytes(node) > 0)
    }

    /// Makes the cut links drop packets. The checks of the course only hold data back, so that their links work again
    /// as soon as they are restored.
    pub(super) fn drop_packets(&self) {
        if !self.config.is_trusted
            && self.faults.active().any(|fault| fault.kind == FaultKind::Partition)
        {
            self.cluster.network.drop_packets();
        }
    }

    pub(super) fn is_history_full(&self) -> bool {
        self.config.model == Consistency::Sequential
            && self.recorder.operations.len() > SEQUENTIAL_REQUESTS_MAX
    }

    /// Checks the history. `waited_from` is `Some` only if the review is overdue. It then holds the time, measured from
    /// the start of the trial, at which the review last made progress.
    pub(super) fn check(&self, waited_from: Option<Duration>) -> Step {
        let first_fault = self.faults.all.first().map_or(Duration::MAX, |fault| fault.began);
        let circumstances = Circumstances {
            is_overdue: waited_from.is_some(),
            waited_from: waited_from.unwrap_or_default(),
            first_fault,
        };
        self.workload.check(&self.recorder.operations, circumstances)
    }

    pub(super) fn wait(&mut self, ms: u64) -> Step {
        self.wait_until(Instant::now() + Duration::from_millis(ms), |_| false).map(drop)
    }

    /// Sends only reads, until several have succeeded or the time `until` has come; returns false in the second case. A
    /// write would bring a new leader up to date, which would hide the bug of serving reads too early.
    pub(super) fn read_without_writing(&mut self, until: Instant) -> Step<bool> {
        if self.workload.recent_read(&mut self.rng).is_none() {
            return Ok(true);
        }
        let first = self.recorder.operations.len();
        let has_read = |bed: &Self| {
            bed.recorder.operations[first..].iter().filter(|read| read.result().is_some()).count()
                >= 8
        };
        self.load.mix = Mix::ReadsOnly;
        let has_read = self.wait_until(until, has_read)?;
        self.load.mix = Mix::Usual;
        Ok(has_read)
    }

    /// Like [`Self::read_without_writing`], for nodes that have just been restarted. `election_time` begins when they
    /// accept connections, which may take longer than the election itself.
    pub(super) fn read_after_restart(&mut self, election_time: Duration) -> Step {
        let first = self.recorder.operations.len();
        let mut started = Instant::now();
        let start_deadline = started + service::limit(self);
        while !self.read_without_writing(started + election_time)? {
            match self.last_failed_connection(first) {
                Some(failed) if failed > started && failed < start_deadline => started = failed,
                _ => break,
            }
        }
        Ok(())
    }

    /// When a node that should be running last accepted no connection, among the operations from `first` on.
    fn last_failed_connection(&self, first: usize) -> Option<Instant> {
        let down = self.faults.nodes_awaiting(Repair::Restart);
        let failed = self.recorder.operations[first..].iter().filter(|operation| {
            operation.outcome == Outcome::NotDone
                && !operation.is_answered
                && !down.contains(&operation.node)
        });
        failed.map(|operation| self.began + operation.began).max()
    }

    /// Returns right after the next write is acknowledged. Returns false if the time `until` comes first.
    pub(super) fn wait_for_write(&mut self, until: Instant) -> Step<bool> {
        let first = self.recorder.operations.len();
        self.wait_until(until, |bed| bed.has_write_since(first))
    }

    /// Like [`Self::wait_until`], for a wait that only prolongs a fault. It ends early once there is a violation.
    pub(super) fn hold_until(
        &mut self,
        until: Instant,
        holds: impl Fn(&Self) -> bool,
    ) -> Step<bool> {
        self.wait_until(until, |bed| bed.watch.should_end_faults() || holds(bed))?;
        Ok(holds(self))
    }

    /// Keeps sending requests and recording responses until a condition holds. Returns false if the time `until` comes
    /// first.
    pub(super) fn wait_until(
        &mut self,
        until: Instant,
        holds: impl Fn(&Self) -> bool,
    ) -> Step<bool> {
        while !holds(self) {
            let now = Instant::now();
            if now >= self.deadline() {
                return Err(Stop::OutOfTime);
            }
            if now >= until {
                return Ok(false);
            }
            if now >= self.load.next_tick {
                self.tick(now)?;
            }

            // Block until a response arrives, or until the next tick or request is due.
            let mut wake = until.min(self.load.next_tick);
            if self.load.is_on {
                self.send_due_requests(now);
                wake = wake.min(self.load.next_request);
            }
            if let Some(index) = self.recorder.receive(wake) {
                self.follow_up(index);
            }
            if wake.elapsed() > LATENESS_MAX {
                self.load.late_at = Some(Instant::now());
            }
        }
        Ok(true)
    }

    fn send_due_requests(&mut self, now: Instant) {
        if now < self.load.next_request {
            return;
        }
        let count = self.config.node_count() as u64;
        // Send fewer requests during startup, to leave CPU time for the nodes.
        let rate = if self.is_warm { self.config.rate } else { self.config.rate.div_ceil(4) };
        let gap_us = 1_000_000 / (u64::from(rate) * count);
        let mut gap = Duration::from_micros(self.rng.below(2 * gap_us));
        let node = self.rng.below(count) as usize;

        let requests = match self.load.mix {
            Mix::Bulk if !self.can_send(node, OPEN_IN_BULK_MAX) => {
                gap /= BULK_SPEEDUP;
                Vec::new()
            }
            Mix::Bulk => {
                if let Some(write) = self.workload.bulk_write() {
                    gap /= BULK_SPEEDUP;
                    vec![write]
                } else {
                    gap /= USUAL_SPEEDUP;
                    self.workload.requests(node, &mut self.rng)
                }
            }
            _ if !self.can_send(node, OPEN_MAX) => Vec::new(),
            Mix::ReadsOnly => self.workload.recent_read(&mut self.rng).into_iter().collect(),
            Mix::Usual => self.workload.requests(node, &mut self.rng),
        };

        self.load.next_request = now + gap;
        for request in requests {
            self.send(node, request);
        }
    }

    /// True if the node is up and below its limit of requests in flight. A node that is down gets no requests, because
    /// another program may be using its port.
    fn can_send(&self, node: usize, open_max: usize) -> bool {
        self.cluster.is_up(node)
            && self.recorder.open.iter().filter(|open| open.node == node).count() < open_max
    }

    fn send(&mut self, node: usize, request: Value) {
        let loses = self.faults.active().any(|fault| fault.kind == FaultKind::LoseResponse);
        let is_lost = loses && self.workload.may_lose(&request) && self.rng.ratio(1, 4);
        self.recorder.send(node, request, is_lost);
    }

    /// Reports a completed operation to the workload, and sends the follow-up request if the workload returns one.
    fn follow_up(&mut self, index: usize) {
        let operation = &self.recorder.operations[index];
        let Some(FollowUp { request, is_elsewhere }) =
            self.workload.observe(index, operation, &mut self.rng)
        else {
            return;
        };
        let others = self.all_but(&[operation.node]);
        let node = match self.rng.pick(&others) {
            Some(&other) if is_elsewhere => other,
            _ => operation.node,
        };
        self.try_send(node, request);
    }

    /// Sends a request, unless the node is down or has too many requests in flight.
    pub(super) fn try_send(&mut self, node: usize, request: Value) {
        if self.can_send(node, OPEN_MAX) {
            self.send(node, request);
        }
    }

    /// Sends these requests a few at a time, and waits until they and their follow-up requests have completed.
    pub(super) fn send_all(&mut self, requests: Vec<(usize, Value)>) -> Step {
        let first = self.recorder.operations.len();
        let open_at = |bed: &Self, node: Option<usize>| {
            let own = bed.recorder.open.iter().filter(|open| open.index >= first);
            own.filter(|open| node.is_none_or(|node| node == open.node)).count()
        };
        // Skip a node once a request to it has timed out, or that node would hold up all remaining requests.
        let mut hung = BTreeSet::new();
        let mut oldest_open = first;
        for (node, request) in requests {
            self.wait_until(self.deadline(), |bed| open_at(bed, Some(node)) < OPEN_IN_REVIEW_MAX)?;
            let recent = &self.recorder.operations[oldest_open..];
            let has_hung = |sent: &&Operation| {
                sent.ended.is_some_and(|end| end - sent.began >= self.config.timeout)
            };
            hung.extend(recent.iter().filter(has_hung).map(|sent| sent.node));
            oldest_open += recent.iter().take_while(|sent| sent.ended.is_some()).count();
            if !hung.contains(&node) {
                self.send(node, request);
            }
        }
        self.wait_until(self.deadline(), |bed| open_at(bed, None) == 0).map(drop)
    }

    /// True if any operation at index `first` or later is an acknowledged write.
    pub(super) fn has_write_since(&self, first: usize) -> bool {
        self.recorder.operations[first..].iter().any(Operation::is_acknowledged_write)
    }

    /// True if, after `since`, at least ten requests succeeded, no outcome was unknown, and the trial's thread never
    /// woke up late.
    pub(super) fn was_responsive_since(&self, since: Instant) -> bool {
        let recent = || {
            self.recorder
                .operations
                .iter()
                .filter(|operation| self.began + operation.began >= since)
        };
        recent().filter(|operation| operation.result().is_some()).count() >= 10
            && recent().all(|operation| operation.outcome != Outcome::Unknown)
            && self.load.late_at.is_none_or(|late_at| late_at < since)
    }

    fn tick(&mut self, now: Instant) -> Step {
        self.load.next_tick = now + TICK;
        self.load.sample_traffic(&self.cluster.network, self.config.node_count());
        self.drop_packets();
        if self.config.is_trusted {
            self.cluster.advance_clock();
        } else {
            let has_fault = self.faults.active().next().is_some();
            self.load.watch_connections(&self.cluster.network, has_fault, now)?;
            self.watch_history(now)?;
        }

        if let Some(problem) = self.recorder.client.problem() {
            return Err(Stop::Misconfigured(problem));
        }
        match self.cluster.find_ended() {
            Some((node, status)) => exits::judge_exit(self, node, status),
            None => Ok(()),
        }
    }

    fn watch_history(&mut self, now: Instant) -> Step {
        // Replicas may differ until the last review under eventual consistency. A check would slow a stretch of writes
        // down, and a review ends with a check of its own.
        let can_check = self.is_warm
            && self.config.model != Consistency::Eventual
            && self.load.is_on
            && self.load.mix != Mix::Bulk;
        if can_check && self.watch.is_check_due(now) {
            let checked = self.check(None);
            self.watch.record(now, checked);
        }
        self.watch.require_time_left(now)
    }
}
