//! Runs a simulation from its first event to the verdict.

use alloc::{boxed::Box, vec::Vec};

use kernel::NodeId;

use crate::{
    computer::Computer,
    counters::Counters,
    finding::Finding,
    node_process::NodeProcess,
    settings::Settings,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    trace_event::{Observer, TraceEvent},
    violation::{Stall, Violation},
    workload::{FinalPhase, HistoryVerdict, Workload},
};

/// How long clients continue as before after all faults have ended, in nanoseconds. It is longer than any request may
/// take, so that requests in flight end.
const SETTLE_NS: u64 = 4_000_000_000;

/// How long clients think between operations after they have been slowed down, in nanoseconds.
const SLOW_THINK_NS: u64 = 200_000_000;

/// How many chunks of a snapshot must arrive within the recovery timeout.
const CHUNKS_WITHIN_TIMEOUT: u64 = 1_000;

/// The extra time for each further chunk, in nanoseconds. A far node receives a window of 16 chunks per round trip of
/// 200 ms.
const CHUNK_NS: u64 = 15_000_000;

/// The report of a run without a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// A hash over all events. It is equal for equal runs.
    pub hash: u64,
    /// What happened.
    pub counters: Counters,
    /// True if the check of the history reached a limit.
    pub undecided: bool,
}

/// Runs a simulation through all its phases: faults, recovery, trials, verdict. `observer`, if there is one, gets all
/// trace events.
///
/// # Errors
/// The first [`Finding`].
///
/// # Panics
/// If a node or a part of it breaks an invariant that it asserts.
pub fn run<C: SimulatedSystem>(
    system: C,
    settings: Settings,
    observer: Option<Box<dyn Observer>>,
) -> Result<Report, Finding> {
    Simulation::new(system, settings, observer).run()
}

impl<C: SimulatedSystem> Simulation<C> {
    /// Runs the simulation to its end. What it did until a finding or a panic can still be read afterwards.
    ///
    /// # Errors
    /// The first [`Finding`].
    ///
    /// # Panics
    /// If a node or a part of it breaks an invariant that it asserts.
    pub fn run(&mut self) -> Result<Report, Finding> {
        let result = self.run_phases();
        if let Err(finding) = &result {
            self.report_finding(finding);
        }
        result
    }

    /// Checks what clients have seen so far. [`Simulation::run`] does this at the end, so only callers that step
    /// through the simulation need it.
    ///
    /// # Errors
    /// The guarantee that is already broken.
    pub fn check_clients(&mut self) -> Result<(), Finding> {
        self.judge(false).map(|_| ())
    }

    /// Passes a finding to the observer. Whoever catches a panic of [`Simulation::run`] must call it.
    pub fn report_finding(&mut self, finding: &Finding) {
        let violated_at_ns = self.violation_at_ns.unwrap_or(self.now_ns);
        self.trace(|_| TraceEvent::FindingReported { finding: finding.clone(), violated_at_ns });
    }

    fn run_phases(&mut self) -> Result<Report, Finding> {
        while self.now_ns < self.settings.chaos_ns {
            self.step()?;
        }
        self.heal()?;
        let settled_ns = self.now_ns + SETTLE_NS;
        while self.now_ns < settled_ns {
            self.step()?;
        }
        self.expect_stable_cluster()?;
        self.expect_agreement()?;
        if self.settings.has_minority_trial {
            self.run_minority_trial()?;
            self.expect_stable_cluster()?;
        }
        self.run_transfer_trial()?;
        self.expect_stable_cluster()?;
        self.run_large_result_trial()?;
        self.run_final_calls(FinalPhase::Service)?;
        self.run_final_calls(FinalPhase::Drain)?;
        self.conclude()
    }

    /// Requires that clients complete all their final calls in time.
    fn run_final_calls(&mut self, phase: FinalPhase) -> Result<(), Finding> {
        let deadline_ns = self.now_ns + self.settings.progress_ns_max;
        self.set_final_calls(phase);
        while !self.is_finished() {
            let deadline_ns = deadline_ns + self.snapshot_allowance_ns();
            if phase == FinalPhase::Drain && self.now_ns >= deadline_ns {
                // A call that never ends may be the consequence of a safety violation. Check for one first, because it
                // is the more useful finding.
                self.judge(false)?;
            }
            self.step_before(deadline_ns, Stall::NoAgreement)?;
        }
        Ok(())
    }

    /// The additional time in which a member may catch up while clients pause. Simulated chunks can be so small that a
    /// snapshot takes longer than the recovery timeout. Only the longest snapshot counts, so a member that keeps
    /// receiving snapshots is still detected.
    const fn snapshot_allowance_ns(&self) -> u64 {
        self.highest_chunk.saturating_sub(CHUNKS_WITHIN_TIMEOUT) * CHUNK_NS
    }

    /// Handles the next event. A [`Finding::Liveness`] if `deadline_ns` has passed.
    pub(crate) fn step_before(&mut self, deadline_ns: u64, stall: Stall) -> Result<(), Finding> {
        if self.now_ns < deadline_ns {
            return self.step();
        }
        Err(Violation::Stalled(stall, self.describe_state()).into())
    }

    /// Requires a stable cluster: all members follow one leader and know the same membership, no change of it is
    /// unfinished, and lost replicas have been replaced.
    fn expect_stable_cluster(&mut self) -> Result<(), Finding> {
        let timeout_ns = self.settings.progress_ns_max;
        let deadline_ns = self.now_ns + timeout_ns;
        while !self.is_stable() {
            // Slow the clients down. If they write as fast as members can apply, the successor of a lost replica never
            // catches up.
            if self.now_ns > deadline_ns - timeout_ns / 2 && self.lost_member().is_some() {
                let clients = &mut self.settings.clients;
                clients.think_ns = clients.think_ns.max(SLOW_THINK_NS);
            }
            self.step_before(deadline_ns, Stall::Unstable)?;
        }
        Ok(())
    }

    /// Requires that every member catches up with the leader while clients pause, even one with a corrupted disk. This
    /// comes before leadership is transferred, which could hide that a member is stuck.
    fn expect_agreement(&mut self) -> Result<(), Finding> {
        self.wait_for_clients()?;
        if self.settings.fault_weights.disk_corruption > 0 {
            self.corrupt_log();
        }
        let deadline_ns = self.now_ns + self.settings.progress_ns_max;
        while !self.is_finished() {
            let deadline_ns = deadline_ns + self.snapshot_allowance_ns();
            self.step_before(deadline_ns, Stall::MemberBehind)?;
        }
        self.resume_clients();
        Ok(())
    }

    /// True if all members follow one leader, and no change of the membership is unfinished.
    pub fn is_stable(&self) -> bool {
        let Some(leader) = self.latest_leader().and_then(|leader| self.process(leader)) else {
            return false;
        };
        let follows = |node: &NodeId| {
            let knows = |process: &NodeProcess<C>| {
                process.term == leader.term
                    && process.membership == leader.membership
                    && (*node == leader.me.node || process.leader == Some(leader.me.node))
            };
            self.process(*node).is_some_and(knows)
        };
        !leader.membership.is_joint()
            && self.lost_member().is_none()
            && self.members().iter().all(follows)
    }

    /// Makes clients call every member once more, with every kind of operation.
    pub(crate) fn set_final_calls(&mut self, phase: FinalPhase) {
        let final_calls = self.clients.workload.final_calls(&self.members(), phase);
        self.clients.final_calls = Some(final_calls);
        for client in 0..self.clients.len() {
            if self.clients.is_free(client) {
                self.plan_client(client);
            }
        }
    }

    /// The members according to the latest leader, without those whose disk is lost. During a trial, its majority.
    pub fn members(&self) -> Vec<NodeId> {
        if let Some(majority) = &self.trial_majority {
            return majority.iter().copied().collect();
        }
        let leader = self.latest_leader().and_then(|node| self.process(node));
        let members = leader
            .map_or_else(Vec::new, |process| process.membership.members.keys().copied().collect());
        members.into_iter().filter(|node| !self.computers[*node].is_lost).collect()
    }

    /// True if all calls have ended and all members agree.
    fn is_finished(&self) -> bool {
        if !self.clients.is_finished() {
            return false;
        }
        let Some(leader) = self.latest_leader().and_then(|node| self.process(node)) else {
            return false;
        };
        let applied = leader.applier.applied();
        let agrees = |node: &NodeId| {
            self.process(*node).is_some_and(|process| {
                process.applier.applied() == applied
                    && process.applier.digest() == leader.applier.digest()
                    && process.membership == leader.membership
            })
        };
        let mut processes = self.computers.iter().filter_map(Computer::process);
        applied.index.0 == self.oracle.committed_len()
            && !leader.membership.is_joint()
            && self.members().iter().all(agrees)
            && processes.all(|process| process.requests.is_empty())
    }

    fn conclude(&mut self) -> Result<Report, Finding> {
        self.check_all()?;
        for process in self.computers.iter().filter_map(Computer::process) {
            self.hash.mix_wide(process.applier.digest());
        }
        let undecided = self.judge(true)?;
        self.hash.mix(self.clients.workload.event_count());
        Ok(Report {
            seed: self.settings.seed,
            hash: self.hash(),
            counters: self.counters(),
            undecided,
        })
    }

    /// Checks the history of the clients. True if the check reached a limit. `is_drained` is true if no work is left.
    fn judge(&mut self, is_drained: bool) -> Result<bool, Finding> {
        match self.clients.workload.check_history(self.oracle.terms(), is_drained) {
            HistoryVerdict::Violated { violation, at_ns } => {
                self.violation_at_ns = at_ns;
                Err(violation.into())
            }
            verdict => Ok(matches!(verdict, HistoryVerdict::Undecided)),
        }
    }
}
