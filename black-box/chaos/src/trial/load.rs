//! Generates the load of a trial. The load is open-loop: requests are sent at a set rate, whether or not earlier
//! requests have completed, so a hung node still receives new requests.

use std::{
    collections::{BTreeSet, VecDeque},
    process::ExitStatus,
    time::{Duration, Instant},
};

use node_tester::language::Language;
use process_runner::describe_exit;
use serde_json::Value;

use super::{Step, Stop, Trial};
use crate::{
    BrokenRule, FaultKind, Operation, Outcome, Violation,
    config::{Proxy, node_name},
    log_excerpt,
    workloads::FollowUp,
};

/// The maximum number of requests in flight to one node.
const OPEN_MAX: usize = 80;
/// The maximum number of requests in flight to one node during a review. The limit is low because some servers have a
/// listen backlog of only five.
const OPEN_IN_REVIEW_MAX: usize = 3;
/// How often to check for exited processes and to sample the traffic between nodes.
const TICK: Duration = Duration::from_millis(50);
/// How many traffic samples are kept for guessing the leader.
const RECENT_TICKS: usize = 40;
/// If the trial's thread wakes up more than this late, the machine is too busy for a verdict that depends on waiting.
const LATENESS_MAX: Duration = Duration::from_millis(500);
/// The "address in use" messages of glibc, macOS, musl, Node.js and Windows, in lowercase.
const PORT_IN_USE: [&str; 4] =
    ["address already in use", "address in use", "eaddrinuse", "one usage of each socket address"];
/// The factor by which the request rate rises during a stretch of writes before a power cut.
const BULK_SPEEDUP: u32 = 20;
/// Replaces [`BULK_SPEEDUP`] for workloads that have no bulk writes.
const USUAL_SPEEDUP: u32 = 3;
/// The maximum number of requests in flight to one node during a stretch of writes. The low limit protects a slow
/// server from overload.
const OPEN_IN_BULK_MAX: usize = 4;
/// How long a node may saturate the proxies. Even a correct node may do so briefly, with a burst of requests.
const EXCESS_TIME_MAX: Duration = Duration::from_secs(3);

/// Which requests are sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mix {
    Usual,
    ReadsOnly,
    /// Writes at a high rate, to fill the server's files before a power cut.
    Bulk,
}

pub(super) struct Load {
    pub(super) is_on: bool,
    pub(super) mix: Mix,
    /// When a node began to exceed the connection limit of the proxies.
    excess_since: Option<Instant>,
    next_request: Instant,
    next_tick: Instant,
    /// The total bytes that each node had sent and received, sampled at each recent tick.
    pub(super) traffic: VecDeque<Vec<u64>>,
    /// The last time that the trial's thread woke up more than [`LATENESS_MAX`] late.
    late_at: Option<Instant>,
}

impl Load {
    pub(super) const fn new(now: Instant) -> Self {
        Self {
            is_on: false,
            mix: Mix::Usual,
            excess_since: None,
            next_request: now,
            next_tick: now,
            traffic: VecDeque::new(),
            late_at: None,
        }
    }
}

impl Trial<'_> {
    pub(crate) fn wait(&mut self, ms: u64) -> Step {
        self.wait_until(Instant::now() + Duration::from_millis(ms), |_| false).map(drop)
    }

    pub(crate) fn wait_between(&mut self, ms_min: u64, ms_max: u64) -> Step {
        let ms = self.rng.between(ms_min, ms_max);
        self.wait(ms)
    }

    /// Sends only reads, until several have succeeded. A write would bring a new leader up to date, which would hide
    /// the bug of serving reads too early.
    pub(crate) fn read_without_writing(&mut self) -> Step {
        if self.workload.recent_read(&mut self.rng).is_none() {
            return Ok(());
        }
        let first = self.recorder.operations.len();
        let has_read = |trial: &Self| {
            trial.recorder.operations[first..].iter().filter(|read| read.result().is_some()).count()
                >= 8
        };
        self.load.mix = Mix::ReadsOnly;
        self.wait_until(self.election_deadline(), has_read)?;
        self.load.mix = Mix::Usual;
        Ok(())
    }

    /// Returns right after the next write is acknowledged, which is the worst moment for a crash.
    pub(crate) fn wait_for_write(&mut self) -> Step {
        let first = self.recorder.operations.len();
        self.wait_until(self.election_deadline(), |trial| trial.has_write_since(first)).map(drop)
    }

    /// Returns a deadline that leaves enough time for a leader election.
    fn election_deadline(&self) -> Instant {
        Instant::now() + Duration::from_secs(3) + 2 * self.pace.takeover()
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
            if now >= self.deadline {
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
        let loses = self
            .faults
            .last()
            .is_some_and(|fault| fault.kind == FaultKind::LoseResponse && fault.ended.is_none());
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
        let open_at = |trial: &Self, node: Option<usize>| {
            let own = trial.recorder.open.iter().filter(|open| open.index >= first);
            own.filter(|open| node.is_none_or(|node| node == open.node)).count()
        };
        // Skip a node once a request to it has timed out, or that node would hold up all remaining requests.
        let mut hung = BTreeSet::new();
        let mut oldest_open = first;
        for (node, request) in requests {
            self.wait_until(self.deadline, |trial| {
                open_at(trial, Some(node)) < OPEN_IN_REVIEW_MAX
            })?;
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
        self.wait_until(self.deadline, |trial| open_at(trial, None) == 0).map(drop)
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

    pub(super) fn has_logged_port_in_use(&self, node: usize) -> bool {
        let log =
            log_excerpt(self.folder, &node_name(node), Duration::MAX, 100).concat().to_lowercase();
        PORT_IN_USE.iter().any(|text| log.contains(text))
    }

    /// Ends the trial if a node keeps the proxies saturated, because blocked connections act as an unplanned fault.
    /// During an injected fault even a correct node may pile up connections, so saturation then only adds a note.
    fn watch_connections(&mut self, now: Instant) -> Step {
        let Some(excess) = self.cluster.network.excess_connections() else {
            self.load.excess_since = None;
            return Ok(());
        };
        let text = format!(
            "{} has opened {} connections to other nodes, and the proxies cannot carry any more. Close or reuse \
             connections.",
            node_name(excess.node),
            excess.count
        );
        self.excess_note.get_or_insert_with(|| text.clone());
        if self.faults.iter().any(|fault| fault.ended.is_none()) {
            self.load.excess_since = None;
        } else if now - *self.load.excess_since.get_or_insert(now) > EXCESS_TIME_MAX {
            self.excess_note = None;
            return Err(Stop::Undecided(text));
        }
        Ok(())
    }

    fn tick(&mut self, now: Instant) -> Step {
        self.load.next_tick = now + TICK;
        if self.config.is_trusted {
            self.cluster.advance_clock();
        } else {
            self.watch_connections(now)?;
        }

        let traffic =
            (0..self.config.node_count()).map(|node| self.cluster.network.passed_bytes(node));
        self.load.traffic.push_back(traffic.collect());
        if self.load.traffic.len() > RECENT_TICKS {
            self.load.traffic.pop_front();
        }

        if let Some(problem) = self.recorder.client.problem() {
            return Err(Stop::Misconfigured(problem));
        }
        match self.cluster.find_ended() {
            Some((node, status)) => self.judge_exit(node, status),
            None => Ok(()),
        }
    }

    /// Ends the trial because a node exited on its own. The error depends on when and how the node exited.
    fn judge_exit(&self, node: usize, status: ExitStatus) -> Step {
        let name = node_name(node);
        let ended = describe_exit(status, Language::English);
        let lines = log_excerpt(self.folder, &name, Duration::MAX, 25);
        let advice = match status.success() {
            true => " A node must stay in the foreground.",
            false if !self.has_logged_port_in_use(node) => "",
            false if self.is_warm => {
                " To listen on its port again right after a restart, a node must set SO_REUSEADDR."
            }
            false if self.config.cluster.layout() == Proxy::PerNode => {
                " With proxy = \"node\", a node's {address} and its entry in {cluster} belong to its proxy. The \
                 node must listen on {port}, {peer_port} or one of its `ports` instead."
            }
            false => {
                " Each port that a node listens on must come from a different placeholder. Use `ports` to add more."
            }
        };

        // An exit during the first start is more likely a mistake in the command than a bug in the server.
        if !self.is_warm && !self.config.is_trusted {
            let lines = lines.join("\n");
            return Err(Stop::Misconfigured(format!(
                "{name} failed to start: it {ended}.{advice} Its log:\n{lines}"
            )));
        }
        // SIGKILL usually comes from the out-of-memory killer or from a user, so it does not count as a crash.
        if is_killed(status) {
            return Err(Stop::Undecided(format!(
                "{name} was killed from outside the test, perhaps because the machine ran out of memory."
            )));
        }

        let summary = format!("{name} {ended}.{advice}");
        let crash = Some((node, self.began.elapsed()));
        Err(Stop::Violated(Violation {
            rule: BrokenRule::Crash,
            summary,
            evidence: Vec::new(),
            crash,
        }))
    }
}

#[cfg(unix)]
fn is_killed(status: ExitStatus) -> bool {
    std::os::unix::process::ExitStatusExt::signal(&status) == Some(9)
}

#[cfg(not(unix))]
const fn is_killed(_: ExitStatus) -> bool {
    false
}
