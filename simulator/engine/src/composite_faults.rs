//! Faults in several steps. Each creates the situation in which a known bug shows itself.

use alloc::vec::Vec;

use kernel::NodeId;

use crate::{
    event::{Event, FaultEnd},
    faults::shuffle,
    finding::Finding,
    network::{Link, between},
    observer_feed::FaultDuration,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    triggered_fault::Trigger,
    weights::Fault,
};

const MILLISECOND: u64 = 1_000_000;

impl<C: SimulatedSystem> Simulation<C> {
    /// Delays messages from the node, to it, or both.
    pub(crate) fn delay_links(&mut self, node: NodeId) {
        let rng = &mut self.rngs.faults;
        let (from, to) =
            *rng.pick(&[(true, true), (true, false), (false, true)]).expect("some directions");
        let others = self.computers.nodes().filter(|other| *other != node);
        let links: Vec<Link> = others
            .flat_map(|other| [((node, other), from), ((other, node), to)])
            .filter_map(|(link, is_delayed)| is_delayed.then_some(link))
            .collect();
        self.delay(links);
    }

    /// Delays all messages, so that responses arrive long after their requests were given up, and perhaps crashes the
    /// leader.
    pub(crate) fn delay_all_links(&mut self) {
        let all: Vec<NodeId> = self.computers.nodes().collect();
        self.delay(between(&all, &all));
        if self.rngs.faults.ratio(1, 2)
            && let Some(leader) = self.latest_leader()
        {
            self.crash(leader);
            self.plan_start(leader);
        }
    }

    fn delay(&mut self, links: Vec<Link>) {
        self.counters.delayed_links += 1;
        self.network.delay(&links);
        let until_ns = self.until_ns();
        self.trace_link_fault("reordering", &links, until_ns);
        self.events.plan(until_ns, Event::FaultEnd(FaultEnd::EndLinkDelays(links)));
    }

    /// Transfers leadership so often that late messages come from an earlier term of the same leader.
    pub(crate) fn transfer_repeatedly(&mut self) {
        self.counters.transfer_storms += 1;
        let mut at_ns = self.now_ns;
        for _ in 0..self.rngs.faults.between(3, 12) {
            let alive = self.alive();
            let rng = &mut self.rngs.faults;
            at_ns += rng.between(5, 120) * MILLISECOND;
            if let Some(node) = rng.pick(&alive).copied() {
                self.events.plan(at_ns, Event::PlannedFault { node, fault: Fault::Transfer });
            }
        }
        self.trace_fault("transfer storm", &[], FaultDuration::Until(at_ns), format_args!(""));
        let all: Vec<NodeId> = self.computers.nodes().collect();
        if self.rngs.faults.ratio(1, 2) {
            self.delay(between(&all, &all));
        }
        if self.rngs.faults.ratio(1, 2)
            && let Some(node) = self.rngs.faults.pick(&all).copied()
        {
            self.events.plan(at_ns, Event::PlannedFault { node, fault: Fault::Isolate });
        }
    }

    /// Crashes the leader when its last entries are on one follower's disk but not on its own. The old leader is then
    /// helped to lead again, without these entries and without that follower, and is isolated as soon as it does. Only
    /// then do the earlier acknowledgements arrive. They must not count.
    pub(crate) fn crash_unflushed_leader(&mut self) {
        let Some(leader) = self.latest_leader() else {
            return;
        };
        let voters = &self.running_process(leader).membership.voters;
        let mut others: Vec<NodeId> =
            voters.iter().copied().filter(|other| *other != leader).collect();
        shuffle(&mut others, &mut self.rngs.faults);
        let Some((follower, other_followers)) = others.split_first() else {
            return;
        };
        self.counters.unflushed_leaders += 1;
        let rng = &mut self.rngs.faults;
        let until_ns = self.now_ns + rng.between(100, 400) * MILLISECOND;
        let late_ns = until_ns + rng.between(100, 1_000) * MILLISECOND;
        self.computer(leader).stalled_until_ns = until_ns;
        self.network.hold_until((*follower, leader), until_ns, late_ns);
        let from_leader = between(&[leader], other_followers);
        self.cut_until("stale ack: the leader reaches only one follower", from_leader, until_ns);
        let from_follower = between(&[*follower], other_followers);
        self.cut_until("stale ack: that follower reaches nobody", from_follower, late_ns);
        let crash_leader = FaultEnd::CrashLeader { leader, follower: *follower, until_ns };
        self.events.plan(self.now_ns, Event::FaultEnd(crash_leader));
        for wait_ms in [100, 400, 800] {
            self.events.plan(
                until_ns + wait_ms * MILLISECOND,
                Event::FaultEnd(FaultEnd::TransferAndIsolate(leader)),
            );
        }
    }

    /// Crashes the leader as soon as the follower has entries on its disk that the leader's disk lacks.
    pub(crate) fn crash_leader_when_behind(
        &mut self,
        leader: NodeId,
        follower: NodeId,
        until_ns: u64,
    ) {
        if self.is_healed || self.process(leader).is_none() {
            return;
        }
        if !self.oracle.has_later_entries(follower, leader) && self.now_ns < until_ns {
            let crash_leader = FaultEnd::CrashLeader { leader, follower, until_ns };
            self.events.plan(self.now_ns + 5 * MILLISECOND, Event::FaultEnd(crash_leader));
            return;
        }
        self.crash(leader);
        self.events.plan(self.now_ns + 1, Event::FaultEnd(FaultEnd::StartComputer(leader)));
        // Pause the follower. It has the longest log, so it would otherwise become the leader.
        self.events.plan(self.now_ns, Event::PlannedFault { node: follower, fault: Fault::Pause });
    }

    /// Transfers leadership to a node and isolates it as soon as it becomes a candidate. The leader continues, and must
    /// win back a member that is in a later term than itself.
    pub(crate) fn isolate_candidate(&mut self, node: NodeId) -> Result<(), Finding> {
        self.counters.isolated_candidates += 1;
        self.transfer_to(node, Some(Trigger::BecomesCandidate))
    }

    /// Delays a leader's heartbeats to enough members to form a majority with the leader. The heartbeats arrive after
    /// the leader has transferred leadership and regained it. The leader then transfers leadership once more, and may
    /// be isolated before it learns of the new leader. The late responses must not confirm that it still leads.
    pub(crate) fn delay_heartbeats(&mut self) {
        let Some(leader) = self.latest_leader() else {
            return;
        };
        let voters = &self.running_process(leader).membership.voters;
        let mut others: Vec<NodeId> =
            voters.iter().copied().filter(|other| *other != leader).collect();
        let delayed_count = voters.len() / 2;
        shuffle(&mut others, &mut self.rngs.faults);
        let Some(next) = others.last().copied() else {
            return;
        };
        self.counters.late_heartbeats += 1;
        let rng = &mut self.rngs.faults;
        // This is at least one heartbeat, and less than an election timeout.
        let until_ns = self.now_ns + rng.between(50, 130) * MILLISECOND;
        let late_ns = until_ns + rng.between(100, 700) * MILLISECOND;
        let again_ns = late_ns + rng.between(1, 100) * MILLISECOND;
        let links: Vec<Link> =
            others[..delayed_count].iter().map(|other| (leader, *other)).collect();
        for link in &links {
            self.network.hold_until(*link, until_ns, late_ns);
        }
        self.trace_link_fault(
            "stale heartbeat: heartbeats arrive in a later term",
            &links,
            late_ns,
        );
        self.events.plan(until_ns, Event::FaultEnd(FaultEnd::Transfer(next)));
        for at_ns in [(until_ns + late_ns) / 2, late_ns - MILLISECOND] {
            self.events.plan(at_ns, Event::FaultEnd(FaultEnd::Transfer(leader)));
        }
        self.events
            .plan(again_ns, Event::PlannedFault { node: next, fault: Fault::IsolateCandidate });
    }

    /// Stalls a follower's disk and then crashes the leader. If the follower becomes a candidate, it crashes too and
    /// loses all unwritten data, even its own candidacy. Responses then reach it late.
    pub(crate) fn crash_unflushed_candidate(&mut self, node: NodeId) {
        let Some(leader) = self.latest_leader().filter(|leader| *leader != node) else {
            return;
        };
        self.counters.unflushed_candidates += 1;
        let rng = &mut self.rngs.faults;
        let crash_ns = rng.between(1, 150) * MILLISECOND;
        let stall_ns = rng.between(300, 1_000) * MILLISECOND;
        self.trace_fault(
            "lost vote",
            &[node],
            FaultDuration::Until(self.now_ns + stall_ns),
            format_args!(""),
        );
        self.computer(node).stalled_until_ns = self.now_ns + stall_ns;
        self.events.plan(self.now_ns + crash_ns, Event::FaultEnd(FaultEnd::Crash(leader)));
        self.arm_trigger(node, Trigger::BecomesCandidate, Fault::Crash);
    }
}
