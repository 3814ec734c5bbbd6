//! The trials of a cluster after all faults have ended: a majority must work without the other nodes, a leadership
//! transfer must reach its target, a leader with a full disk must transfer leadership, and a result that does not fit
//! must be refused.

use alloc::{collections::BTreeSet, format, vec, vec::Vec};

use kernel::{
    DiskLimits, DiskSpace, FormatVersion, Input, LogDiskStatus, NodeId, space::DISK_LIMITS_SINCE,
};

use crate::{
    clients::AttemptResult,
    computer::RequestOf,
    faults::shuffle,
    finding::Finding,
    network::{Link, between},
    node_process::PendingRequest,
    observer_feed::FaultDuration,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    violation::{Stall, Violation},
    workload::FinalPhase,
};

const MILLISECOND: u64 = 1_000_000;

/// How long a majority may take to elect a leader and to execute a call.
const TRIAL_TIMEOUT_NS: u64 = 10_000 * MILLISECOND;

/// How long the elected leader must then remain the leader.
const STABLE_NS: u64 = 2_000 * MILLISECOND;

/// How long a disk stalls: longer than a trial lasts.
const STALL_NS: u64 = 30_000 * MILLISECOND;

/// The number of transfers of leadership, and how many attempts may fail.
const TRANSFERS: u64 = 3;
const FAILURES_MAX: u64 = 40;

/// The most entries that a voter may lack before leadership is transferred to it.
const BEHIND_MAX: u64 = 100;

/// The size of a result that does not fit, in bytes. All other requests of a trial together add far less.
const LARGE_RESULT_BYTES: u64 = 1 << 20;

/// The fault of a node in the minority. No node with one of these faults can win an election.
#[derive(Clone, Copy, Debug)]
enum MinorityFault {
    Down,
    CutOff,
    /// The node's messages do not reach the majority.
    CannotSend,
    /// The node receives no messages from the majority.
    CannotReceive,
    Stalled,
    Paused,
}

const MINORITY_FAULTS: [MinorityFault; 6] = [
    MinorityFault::Down,
    MinorityFault::CutOff,
    MinorityFault::CannotSend,
    MinorityFault::CannotReceive,
    MinorityFault::Stalled,
    MinorityFault::Paused,
];

impl<C: SimulatedSystem> Simulation<C> {
    /// Requires that a majority elects a leader, serves clients and stays stable while all other nodes have faults.
    pub(crate) fn run_minority_trial(&mut self) -> Result<(), Finding> {
        self.wait_for_clients()?;
        let Some(majority) = self.draw_majority() else {
            self.resume_clients();
            return Ok(());
        };
        self.counters.minority_trials += 1;
        let minority: Vec<NodeId> =
            self.alive().into_iter().filter(|node| !majority.contains(node)).collect();
        self.trial_majority = Some(majority.clone());
        for node in &minority {
            self.break_node(*node, &majority);
        }
        let mut deadline_ns = self.now_ns + TRIAL_TIMEOUT_NS;
        self.set_final_calls(FinalPhase::Service);
        while !self.clients.is_finished() {
            let answered = self.answered_calls();
            self.step_before(deadline_ns, Stall::NoService)?;
            // Each call gets its own timeout: if the majority needs a distant node, all calls together take seconds.
            if self.answered_calls() > answered {
                deadline_ns = self.now_ns + TRIAL_TIMEOUT_NS;
            }
        }
        // The calls may have succeeded without a leader in the majority: a minority node with a stalled disk can lead
        // for a while, because the other nodes' disks suffice. So wait for the election.
        while self.latest_leader().is_none() {
            self.step_before(deadline_ns, Stall::NoElection)?;
        }
        self.expect_stable_leader()?;
        self.trial_majority = None;
        self.recover_from_trial(&minority)
    }

    const fn answered_calls(&self) -> u64 {
        self.counters.reads + self.counters.writes + self.counters.mismatches
    }

    /// Waits until all calls have ended. Clients begin no new ones.
    pub(crate) fn wait_for_clients(&mut self) -> Result<(), Finding> {
        let deadline_ns = self.now_ns + self.settings.progress_ns_max;
        self.clients.final_calls = Some(Vec::new());
        while !self.clients.is_finished() {
            self.step_before(deadline_ns, Stall::OpenCalls)?;
        }
        Ok(())
    }

    /// Lets clients begin calls again.
    pub(crate) fn resume_clients(&mut self) {
        self.clients.final_calls = None;
        for client in 0..self.clients.len() {
            self.plan_client(client);
        }
    }

    /// Draws a smallest majority of the voters. `None` if no node can be left out.
    fn draw_majority(&mut self) -> Option<BTreeSet<NodeId>> {
        let leader = self.latest_leader().and_then(|leader| self.process(leader))?;
        let membership = &leader.membership;
        if membership.is_joint() {
            return None;
        }
        let mut voters: Vec<NodeId> = membership.voters.iter().copied().collect();
        let majority_len = voters.len() / 2 + 1;
        shuffle(&mut voters, &mut self.rngs.faults);
        let is_fit =
            |node: &NodeId| self.process(*node).is_some() && !self.computers[*node].is_corrupted;
        let majority: BTreeSet<NodeId> =
            voters.iter().copied().filter(is_fit).take(majority_len).collect();
        let others = self.alive().into_iter().filter(|node| !majority.contains(node)).count();
        (majority.len() == majority_len && others > 0).then_some(majority)
    }

    fn break_node(&mut self, node: NodeId, majority: &BTreeSet<NodeId>) {
        let fault = *self.rngs.faults.pick(&MINORITY_FAULTS).expect("some faults");
        self.trace_fault(
            "majority check",
            &[node],
            FaultDuration::UntilReported,
            format_args!("{fault:?}"),
        );
        let to_majority: Vec<Link> = majority.iter().map(|other| (node, *other)).collect();
        let from_majority: Vec<Link> = majority.iter().map(|other| (*other, node)).collect();
        match fault {
            MinorityFault::Down => self.crash(node),
            MinorityFault::CutOff => {
                self.network.cut(&between(&[node], &Vec::from_iter(majority.clone())));
            }
            MinorityFault::CannotSend => self.network.cut(&to_majority),
            MinorityFault::CannotReceive => self.network.cut(&from_majority),
            MinorityFault::Stalled => self.computer(node).stalled_until_ns = self.now_ns + STALL_NS,
            MinorityFault::Paused => self.computer(node).backlog = Some(vec![]),
        }
    }

    /// Requires that the leader stays the same, since it has no faults.
    fn expect_stable_leader(&mut self) -> Result<(), Finding> {
        let leaders = self.counters.leaders;
        let until_ns = self.now_ns + STABLE_NS;
        while self.now_ns < until_ns {
            self.step()?;
        }
        if self.counters.leaders == leaders {
            return Ok(());
        }
        Err(Violation::Stalled(Stall::LeaderReplaced, self.describe_state()).into())
    }

    fn recover_from_trial(&mut self, minority: &[NodeId]) -> Result<(), Finding> {
        for node in minority {
            if self.computer(*node).stalled_until_ns > self.now_ns {
                // Crash the node, or its write in flight would hang until the stall ends.
                self.crash(*node);
            }
        }
        self.heal()?;
        self.resume_clients();
        let until_ns = self.now_ns + 1_000 * MILLISECOND;
        while self.now_ns < until_ns {
            self.step()?;
        }
        Ok(())
    }

    /// Requires that transfers of leadership without faults succeed, even under load.
    pub(crate) fn run_transfer_trial(&mut self) -> Result<(), Finding> {
        self.settings.clients.think_ns = 2 * MILLISECOND;
        let mut failures = 0;
        let mut done = 0;
        while done < TRANSFERS {
            let Some((leader, to)) = self.draw_transfer()? else {
                return Ok(());
            };
            if self.transfer_leadership(leader, to)? {
                done += 1;
                continue;
            }
            failures += 1;
            if failures > FAILURES_MAX {
                return Err(Violation::Stalled(Stall::TransfersFail, self.describe_state()).into());
            }
        }
        if self.counters.full_disks > 0 { self.run_full_leader_trial() } else { Ok(()) }
    }

    /// Requires that a leader whose disk is full is replaced, if the other voters are a majority.
    fn run_full_leader_trial(&mut self) -> Result<(), Finding> {
        let Some((leader, _)) = self.draw_transfer()? else { return Ok(()) };
        let voters = self.running_process(leader).membership.voters.clone();
        let is_fit =
            |node: &NodeId| self.process(*node).is_some() && !self.computers[*node].is_corrupted;
        if voters.len() < 3 || !voters.iter().all(is_fit) {
            return Ok(());
        }
        let space = |level| Input::DiskStatus(LogDiskStatus::Space(level));
        self.trace_fault("full disk", &[leader], FaultDuration::Momentary, format_args!(""));
        self.push_input(leader, space(DiskSpace::Low))?;
        let deadline_ns = self.now_ns + self.settings.progress_ns_max;
        while self.latest_leader().is_none_or(|latest| latest == leader) {
            self.step_before(deadline_ns, Stall::FullLeaderStays)?;
        }
        self.push_input(leader, space(DiskSpace::Ample))
    }

    /// Requires that a short command does not add more to the tables than the disks have room for. The limits stay, so
    /// this is the last trial.
    pub(crate) fn run_large_result_trial(&mut self) -> Result<(), Finding> {
        let request = self.system.growing_request(LARGE_RESULT_BYTES);
        let Some((request, leader)) = request.zip(self.latest_leader()) else { return Ok(()) };
        let view = self.running_process(leader).applier.read_view();
        let format = view.and_then(|view| FormatVersion::of_group(&view));
        if self.counters.full_disks == 0 || !format.is_ok_and(|format| format >= DISK_LIMITS_SINCE)
        {
            return Ok(());
        }
        let nodes = self.alive();
        self.trace_fault("full disk", &nodes, FaultDuration::Momentary, format_args!(""));
        let limits = DiskLimits { large_growth_bytes_max: 0, ..DiskLimits::NONE };
        for node in nodes {
            self.push_input(node, Input::DiskStatus(LogDiskStatus::Limits(limits)))?;
        }
        let growth =
            |run: &Self| run.process(leader).map_or(0, |process| process.applier.growth_bytes());
        let before = growth(self);
        let result = self.await_request(leader, request, Stall::OpenLargeCommand)?;
        let grown_bytes = u64::try_from(growth(self) - before).unwrap_or(0);
        if matches!(result, AttemptResult::Answered(_)) && grown_bytes > LARGE_RESULT_BYTES / 2 {
            return Err(Finding::safety(format!(
                "a short command has added {grown_bytes} bytes, although no disk has room for them"
            )));
        }
        Ok(())
    }

    /// Sends a request, and waits for its end.
    fn await_request(
        &mut self,
        node: NodeId,
        request: RequestOf<C>,
        stall: Stall,
    ) -> Result<AttemptResult, Finding> {
        self.last_trial_result = None;
        self.send_request(node, request, PendingRequest::Trial)?;
        let deadline_ns = self.now_ns + TRIAL_TIMEOUT_NS;
        loop {
            if let Some(result) = self.last_trial_result.take() {
                return Ok(result);
            }
            self.step_before(deadline_ns, stall)?;
        }
    }

    /// Draws a transfer: the leader, and a voter that has caught up. `None` if there is no other voter.
    fn draw_transfer(&mut self) -> Result<Option<(NodeId, NodeId)>, Finding> {
        let deadline_ns = self.now_ns + self.settings.progress_ns_max;
        loop {
            if let Some(leader) = self.latest_leader().and_then(|leader| self.process(leader)) {
                let node = leader.me.node;
                let membership = &leader.membership;
                if membership.is_joint() || membership.voters.len() == 1 {
                    return Ok(None);
                }
                let behind = leader.applier.applied().index.0.saturating_sub(BEHIND_MAX);
                let is_fit = |voter: &NodeId| {
                    *voter != node
                        && self
                            .process(*voter)
                            .is_some_and(|process| process.applier.applied().index.0 >= behind)
                };
                let fit: Vec<NodeId> = membership.voters.iter().copied().filter(is_fit).collect();
                if let Some(to) = self.rngs.faults.pick(&fit) {
                    return Ok(Some((node, *to)));
                }
            }
            self.step_before(deadline_ns, Stall::NoSuccessor)?;
        }
    }

    /// True if the transfer succeeded. False if it was refused or has an unknown outcome.
    fn transfer_leadership(&mut self, leader: NodeId, to: NodeId) -> Result<bool, Finding> {
        let term = self.running_process(leader).term;
        self.trace_fault("transfer", &[leader], FaultDuration::Momentary, format_args!("to {to}"));
        let request = self.system.transfer_request(Some(to));
        let deadline_ns = self.now_ns + TRIAL_TIMEOUT_NS;
        let result = self.await_request(leader, request, Stall::OpenTransfer)?;
        if !matches!(result, AttemptResult::Answered(_)) {
            return Ok(false);
        }
        while !self.oracle.has_led_after(to, term) {
            self.step_before(deadline_ns, Stall::TransferLost)?;
        }
        Ok(true)
    }
}
