//! Fault injection: what each kind of fault does, and how it ends.

use alloc::{vec, vec::Vec};

use kernel::{Membership, NodeId, Rng, Role};

use crate::{
    computer::Computer,
    event::{Event, FaultEnd},
    finding::Finding,
    network::{Link, between},
    node_process::{ApplierWork, PendingRequest},
    observer_feed::{FaultDuration, Links},
    rng_streams::wait_ns,
    scripted_action::NodeAction,
    simulated_system::{OperatorChange, SimulatedSystem},
    simulation::Simulation,
    trace_event::{FaultChange, TraceEvent},
    triggered_fault::Trigger,
    weights::Fault,
};

const MILLISECOND: u64 = 1_000_000;

// The trace names of faults that can be ended by an event at their node.
pub(crate) const DISK_FAILURE: &str = "failing write";
pub(crate) const CRASH_IN_WRITE: &str = "crash at the next write";
pub(crate) const PAUSE: &str = NodeAction::Pause.name();

impl Fault {
    /// True if this kind of fault cuts links.
    const fn cuts(self) -> bool {
        matches!(
            self,
            Self::Isolate
                | Self::Split
                | Self::Bridge
                | Self::Ring
                | Self::OneWay
                | Self::IsolateLeader
                | Self::UnflushedLeader
        )
    }

    /// The name of the cut in traces.
    const fn cut_name(self) -> &'static str {
        match self {
            Self::Isolate => "isolation",
            Self::Split => "split",
            Self::Bridge => "bridge",
            Self::Ring => "ring",
            _ => "one-way cuts",
        }
    }
}

impl<C: SimulatedSystem> Simulation<C> {
    pub(crate) fn plan_fault(&mut self) {
        let every_ns = self.settings.fault_every_ns;
        let wait = wait_ns(&mut self.rngs.fault_times, every_ns / 10, 2 * every_ns);
        self.events.plan(self.now_ns + wait, Event::Fault);
    }

    /// Injects a random fault.
    pub(crate) fn inject_random_fault(&mut self) -> Result<(), Finding> {
        if self.is_healed {
            return Ok(());
        }
        self.plan_fault();
        let Some(fault) = self.settings.fault_weights.pick(&mut self.rngs.fault_times) else {
            return Ok(());
        };
        // Each fault has its own random numbers, so that skipping one does not change the others.
        self.rngs.faults = self.rngs.fault_times.fork();
        self.drawn_faults += 1;
        let number = self.drawn_faults;
        if self.settings.skipped_faults.contains(number, fault) {
            return Ok(());
        }
        self.counters.faults += 1;
        let alive = self.alive();
        let Some(node) = self.draw_target(&alive) else {
            return Ok(());
        };
        self.inject(fault, node)?;
        self.check_all()
    }

    /// Injects a fault, at `node` if its kind concerns a single node.
    pub(crate) fn inject(&mut self, fault: Fault, node: NodeId) -> Result<(), Finding> {
        match fault {
            _ if fault.cuts() && self.network.has_most_cuts() => {}
            // Half of all crashes happen while the disk writes.
            Fault::Crash if self.rngs.faults.ratio(1, 2) => {
                self.crash_in_next_write(node);
            }
            Fault::Crash => {
                self.trace_fault("crash", &[node], FaultDuration::Momentary, format_args!(""));
                self.crash(node);
                self.plan_start(node);
            }
            Fault::PowerCut => self.power_cut(),
            Fault::Pause => self.pause(node),
            Fault::Isolate | Fault::Split | Fault::Bridge | Fault::Ring | Fault::OneWay => {
                self.cut(fault, node);
            }
            Fault::IsolateLeader => {
                if let Some(leader) = self.latest_leader() {
                    self.isolate_leader(leader);
                }
            }
            Fault::DiskStall => self.stall(node),
            Fault::DiskFull => self.fill(node),
            Fault::DiskFailure => self.fail_disk(node),
            Fault::Change => return self.change(node),
            Fault::ChangeBurst => return self.change_often(),
            Fault::Transfer => return self.transfer(node),
            Fault::Rebuild => {
                self.trace_fault(
                    "state machine rebuilt",
                    &[node],
                    FaultDuration::Momentary,
                    format_args!(""),
                );
                return self.queue_work(node, ApplierWork::Rebuild);
            }
            Fault::DelayNode => self.delay_links(node),
            Fault::OnTrigger => self.arm_random_triggers(),
            Fault::DelayAll => self.delay_all_links(),
            Fault::TransferStorm => self.transfer_repeatedly(),
            Fault::UnflushedCandidate => self.crash_unflushed_candidate(node),
            Fault::UnflushedLeader => self.crash_unflushed_leader(),
            Fault::IsolateCandidate => return self.isolate_candidate(node),
            Fault::LateHeartbeats => self.delay_heartbeats(),
            Fault::IsolateNewLeaders => self.isolate_new_leaders(),
            Fault::DiskCorruption => self.corrupt_log(),
            Fault::DiskReplacement => self.replace_disk(),
            Fault::ClockJump => return self.jump_clock(node),
            Fault::FlushTables => {
                self.trace_fault(
                    "flush of the tables",
                    &[node],
                    FaultDuration::Momentary,
                    format_args!(""),
                );
                self.flush_now(node);
            }
        }
        Ok(())
    }

    /// Draws the node for a fault: often the leader, or the replica whose disk may be damaged.
    fn draw_target(&mut self, alive: &[NodeId]) -> Option<NodeId> {
        let leader = self.latest_leader().filter(|leader| alive.contains(leader));
        let victim = self.victim.filter(|victim| alive.contains(victim));
        let rng = &mut self.rngs.faults;
        let preferred = match rng.below(6) {
            0 | 1 => leader,
            2 => victim,
            _ => None,
        };
        preferred.or_else(|| rng.pick(alive).copied())
    }

    /// Ends a fault, or continues a composite one.
    pub(crate) fn end_fault(&mut self, end: FaultEnd) -> Result<(), Finding> {
        match end {
            FaultEnd::StartComputer(node) => self.start(node),
            FaultEnd::ResumeProcess(node) => self.resume(node),
            FaultEnd::RestoreLinks(links) => {
                self.network.end_cut(&links);
                Ok(())
            }
            FaultEnd::EndLinkDelays(links) => {
                self.network.end_delay(&links);
                Ok(())
            }
            FaultEnd::Crash(node) if self.is_healed || self.computer(node).is_off() => Ok(()),
            FaultEnd::Crash(node) => {
                self.crash(node);
                self.plan_start(node);
                Ok(())
            }
            FaultEnd::CrashLeader { leader, follower, until_ns } => {
                self.crash_leader_when_behind(leader, follower, until_ns);
                Ok(())
            }
            FaultEnd::TransferAndIsolate(node) => {
                self.transfer_to(node, Some(Trigger::BecomesLeader))
            }
            FaultEnd::Transfer(node) => self.transfer_to(node, None),
            FaultEnd::FreeDisk(node) => {
                self.computer(node).is_full = false;
                Ok(())
            }
        }
    }

    /// Draws the end of a fault that begins now.
    pub(crate) fn until_ns(&mut self) -> u64 {
        let most_ns = self.settings.fault_lasts_ns_max;
        self.now_ns + self.rngs.faults.between(MILLISECOND, most_ns)
    }

    fn power_cut(&mut self) {
        self.counters.power_cuts += 1;
        let alive = self.alive();
        self.trace_fault("power cut", &alive, FaultDuration::Momentary, format_args!(""));
        for node in alive {
            self.crash(node);
            self.plan_start(node);
        }
    }

    /// Makes the power fail while the next batch is being written.
    fn crash_in_next_write(&mut self, node: NodeId) {
        self.trace_fault(CRASH_IN_WRITE, &[node], FaultDuration::UntilReported, format_args!(""));
        self.computer(node).crashes_in_next_write = true;
    }

    pub(crate) fn trace_link_fault(&mut self, kind: &'static str, links: &[Link], until_ns: u64) {
        if links.is_empty() {
            return;
        }
        let links = Links(links);
        self.trace_fault(
            kind,
            &links.nodes(),
            FaultDuration::Until(until_ns),
            format_args!("{links}"),
        );
    }

    /// Cuts the leader off from most nodes, so that its last messages reach only a few, and perhaps crashes it. This
    /// often leads to figure 8 of the paper.
    pub(crate) fn isolate_leader(&mut self, leader: NodeId) {
        let mut others: Vec<NodeId> = self.computers.nodes().collect();
        others.retain(|other| *other != leader);
        let rng = &mut self.rngs.faults;
        shuffle(&mut others, rng);
        let reached_count = usize::try_from(rng.below(others.len() as u64 + 1)).expect("few nodes");
        let links = between(&[leader], &others[reached_count.min(2).min(others.len())..]);
        match rng.below(3) {
            0 => self.crash_in_next_write(leader),
            1 => {
                let at_ns = self.now_ns + self.rngs.faults.between(0, 300 * MILLISECOND);
                self.events.plan(at_ns, Event::FaultEnd(FaultEnd::Crash(leader)));
            }
            _ => {}
        }
        self.counters.cuts += 1;
        let until_ns = self.until_ns();
        self.cut_until("leader partition", links, until_ns);
    }

    /// Cuts the links until `until_ns`.
    pub(crate) fn cut_until(&mut self, kind: &'static str, links: Vec<Link>, until_ns: u64) {
        self.network.cut(&links);
        self.trace_link_fault(kind, &links, until_ns);
        self.events.plan(until_ns, Event::FaultEnd(FaultEnd::RestoreLinks(links)));
    }

    fn pause(&mut self, node: NodeId) {
        let computer = self.computer(node);
        if computer.backlog.is_none() {
            computer.backlog = Some(Vec::new());
            self.counters.pauses += 1;
            let until_ns = self.until_ns();
            self.trace_random_change(
                FaultChange::Pause(node),
                PAUSE,
                &[node],
                FaultDuration::Until(until_ns),
                format_args!(""),
            );
            self.events.plan(until_ns, Event::FaultEnd(FaultEnd::ResumeProcess(node)));
        }
    }

    /// Continues a paused process. It first handles everything that has arrived, then its own timer.
    pub(crate) fn resume(&mut self, node: NodeId) -> Result<(), Finding> {
        let Some(backlog) = self.computer(node).backlog.take() else {
            return Ok(());
        };
        for event in backlog {
            if let Event::Process { event: crate::event::ProcessEvent::Timer, .. } = event {
                // This timer expired during the pause. Drop it: a new one is planned after the messages are handled.
                if let Some(process) = self.process_mut(node) {
                    process.timers_ns.clear();
                }
                continue;
            }
            self.events.plan(self.now_ns, event);
        }
        self.handle_inputs(node)
    }

    fn stall(&mut self, node: NodeId) {
        self.counters.disk_stalls += 1;
        let until_ns = self.until_ns();
        self.trace_fault("disk stall", &[node], FaultDuration::Until(until_ns), format_args!(""));
        self.computer(node).stalled_until_ns = until_ns;
    }

    fn fill(&mut self, node: NodeId) {
        self.counters.full_disks += 1;
        self.computer(node).is_full = true;
        let until_ns = self.until_ns();
        self.trace_fault("full disk", &[node], FaultDuration::Until(until_ns), format_args!(""));
        self.events.plan(until_ns, Event::FaultEnd(FaultEnd::FreeDisk(node)));
    }

    fn cut(&mut self, fault: Fault, node: NodeId) {
        let mut nodes: Vec<NodeId> = self.computers.nodes().collect();
        shuffle(&mut nodes, &mut self.rngs.faults);
        let others: Vec<NodeId> = nodes.iter().copied().filter(|other| *other != node).collect();
        let rng = &mut self.rngs.faults;
        let half = |among: &[NodeId], rng: &mut Rng| {
            usize::try_from(rng.between(0, among.len() as u64)).expect("few nodes")
        };
        let links = match fault {
            Fault::Isolate => between(&[node], &others),
            Fault::Split => {
                let (left, right) = nodes.split_at(half(&nodes, rng));
                between(left, right)
            }
            Fault::Bridge => {
                let (left, right) = others.split_at(half(&others, rng));
                between(left, right)
            }
            Fault::Ring => ring_gaps(&nodes),
            _ => {
                let all = between(&nodes, &nodes);
                all.into_iter().filter(|_| rng.ratio(1, 3)).collect()
            }
        };
        self.counters.cuts += 1;
        let until_ns = self.until_ns();
        self.cut_until(fault.cut_name(), links, until_ns);
    }

    /// The leader of the latest term among the running nodes. During a trial, only its majority counts.
    pub(crate) fn latest_leader(&self) -> Option<NodeId> {
        let processes = self.computers.iter().filter_map(Computer::process);
        let may_lead =
            |node| self.trial_majority.as_ref().is_none_or(|majority| majority.contains(&node));
        let leaders =
            processes.filter(|process| process.role == Role::Leader && may_lead(process.me.node));
        leaders.max_by_key(|process| process.term).map(|process| process.me.node)
    }

    fn change(&mut self, node: NodeId) -> Result<(), Finding> {
        let source = self.latest_leader().unwrap_or(node);
        let membership = self.running_process(source).membership.clone();
        let all: Vec<NodeId> = self.computers.nodes().collect();
        let rng = &mut self.rngs.faults;
        let change = draw_change(&membership, &all, rng);
        if let OperatorChange::AddLearner(joiner) = change
            && !self.computer(joiner).was_started
        {
            self.start(joiner)?;
        }
        self.trace_fault(
            "membership change",
            &[node],
            FaultDuration::Momentary,
            format_args!("{change}"),
        );
        let request = self.system.change_request(&change);
        self.send_request(node, request, PendingRequest::Change)
    }

    /// Requests several membership changes at once, including from deposed nodes that still act as leaders.
    fn change_often(&mut self) -> Result<(), Finding> {
        self.counters.change_bursts += 1;
        for _ in 0..self.rngs.faults.between(2, 4) {
            let alive = self.alive();
            if let Some(node) = self.rngs.faults.pick(&alive).copied() {
                self.change(node)?;
            }
        }
        Ok(())
    }

    /// Requests a transfer of leadership. Sometimes the old leader then receives no messages for a while.
    fn transfer(&mut self, node: NodeId) -> Result<(), Finding> {
        self.counters.transfers += 1;
        let alive = self.alive();
        let rng = &mut self.rngs.faults;
        let to = if rng.ratio(1, 2) { rng.pick(&alive).copied() } else { None };
        let is_cut_off = rng.ratio(1, 3);
        let leader = self.latest_leader();
        self.trace_fault("transfer", &[node], FaultDuration::Momentary, format_args!(""));
        let request = self.system.transfer_request(to);
        let receiver = if is_cut_off { leader.unwrap_or(node) } else { node };
        self.send_request(receiver, request, PendingRequest::Trial)?;
        if let Some(leader) = leader
            && is_cut_off
        {
            let links = self.computers.nodes().filter(|other| *other != leader);
            let links: Vec<Link> = links.map(|other| (other, leader)).collect();
            self.counters.cuts += 1;
            let until_ns = self.now_ns + self.rngs.faults.between(1, 200) * MILLISECOND;
            self.cut_until("partition during a transfer", links, until_ns);
        }
        Ok(())
    }

    /// Transfers leadership to the node. If `cut` is given, the node is isolated at that moment.
    pub(crate) fn transfer_to(
        &mut self,
        node: NodeId,
        cut: Option<Trigger>,
    ) -> Result<(), Finding> {
        if self.is_healed {
            return Ok(());
        }
        if let Some(cut) = cut {
            self.arm_trigger(node, cut, Fault::Isolate);
        }
        let leader = self.latest_leader().filter(|leader| *leader != node);
        leader.map_or(Ok(()), |leader| {
            self.counters.transfers += 1;
            self.trace_fault(
                "transfer",
                &[leader],
                FaultDuration::Momentary,
                format_args!("to {node}"),
            );
            self.send_request(
                leader,
                self.system.transfer_request(Some(node)),
                PendingRequest::Trial,
            )
        })
    }

    /// Isolates every new leader for a while.
    fn isolate_new_leaders(&mut self) {
        self.isolates_leaders_until_ns = self.until_ns() + 1_000 * MILLISECOND;
        self.trace_fault(
            "partition of every leader",
            &[],
            FaultDuration::Until(self.isolates_leaders_until_ns),
            format_args!(""),
        );
    }

    /// Makes a computer's wall clock jump either way, or its monotonic clock jump ahead.
    fn jump_clock(&mut self, node: NodeId) -> Result<(), Finding> {
        const HOUR_MS: u64 = 3_600_000;
        self.counters.clock_jumps += 1;
        let rng = &mut self.rngs.faults;
        if rng.ratio(1, 2) {
            let ahead_ms = rng.below(2 * HOUR_MS);
            self.computer(node).clock.wall_ahead_ms = ahead_ms;
            self.set_absurd_clock(node);
            self.trace_fault(
                "wall clock jumps",
                &[node],
                FaultDuration::Momentary,
                format_args!(""),
            );
            return Ok(());
        }
        let ahead_ns = rng.below(3_000 * MILLISECOND);
        let text = format_args!("{} ms ahead", ahead_ns / MILLISECOND);
        self.trace_fault("monotonic clock jumps", &[node], FaultDuration::Momentary, text);
        self.jump_monotonic_clock(node, ahead_ns);
        self.handle_inputs(node)
    }

    /// Sets a computer's wall clock wrong by years, or right again, if the settings ask for that.
    pub(crate) fn set_absurd_clock(&mut self, node: NodeId) {
        if self.settings.has_absurd_clocks && !self.is_healed {
            self.computer(node).clock.wall_start_ms =
                crate::clock::draw_absurd_start_ms(&mut self.rngs.clocks);
        }
    }

    /// Ends all faults, now or soon: the second phase begins.
    ///
    /// # Errors
    /// A [`Finding`] if a resumed process violates a guarantee.
    pub fn heal(&mut self) -> Result<(), Finding> {
        self.trace_all_fault_ends();
        self.trace(|_| TraceEvent::Healed);
        self.is_healed = true;
        self.network.heal();
        for node in self.computers.nodes().collect::<Vec<_>>() {
            let computer = self.computer(node);
            computer.clock.wall_start_ms = crate::clock::START_MS;
            computer.stalled_until_ns = 0;
            computer.is_full = false;
            computer.fails_next = false;
            computer.tables.heal();
            computer.crashes_in_next_write = false;
            computer.triggered_fault = None;
            if computer.is_off() && computer.was_started && !computer.is_lost {
                let at_ns = self.now_ns + self.rngs.faults.between(0, 500 * MILLISECOND);
                self.events.plan(at_ns, Event::FaultEnd(FaultEnd::StartComputer(node)));
            }
            self.resume(node)?;
        }
        Ok(())
    }
}

/// Draws a membership change that may be possible.
fn draw_change(membership: &Membership, all: &[NodeId], rng: &mut Rng) -> OperatorChange {
    let outside: Vec<NodeId> =
        all.iter().copied().filter(|node| !membership.contains(*node)).collect();
    let members: Vec<NodeId> = membership.members.keys().copied().collect();
    let learners: Vec<NodeId> = membership.learners.iter().copied().collect();
    let voters: Vec<NodeId> = membership.voters.iter().copied().collect();
    let some = |of: &[NodeId], rng: &mut Rng| rng.pick(of).copied();
    let drawn = match rng.below(8) {
        0 | 1 => some(&outside, rng).map(OperatorChange::AddLearner),
        2 | 3 => some(&learners, rng).map(|node| {
            let replaced = if rng.ratio(1, 2) { some(&voters, rng) } else { None };
            OperatorChange::Promote(node, replaced)
        }),
        4 => some(&members, rng).map(OperatorChange::Remove),
        _ => None,
    };
    drawn.unwrap_or_else(|| {
        let mut chosen = if members.is_empty() { vec![all[0]] } else { members };
        shuffle(&mut chosen, rng);
        chosen.truncate(1 + usize::try_from(rng.below(chosen.len() as u64)).expect("few nodes"));
        OperatorChange::SetVoters(chosen)
    })
}

pub(crate) fn shuffle(nodes: &mut [NodeId], rng: &mut Rng) {
    for index in (1..nodes.len()).rev() {
        let other = usize::try_from(rng.between(0, index as u64)).expect("few nodes");
        nodes.swap(index, other);
    }
}

/// The links between nodes that are not neighbours in a ring.
fn ring_gaps(nodes: &[NodeId]) -> Vec<Link> {
    let count = nodes.len();
    let mut links = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        for (other_index, other) in nodes.iter().enumerate() {
            let steps = (index + count - other_index) % count;
            if steps > 1 && steps < count - 1 {
                links.push((*node, *other));
            }
        }
    }
    links
}
