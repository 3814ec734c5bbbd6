//! The steps of a trial until all faults end.
//!
//! ```text
//!   AddNode ... ─▶ SendRequest ─▶ Fault ─▶ [StopNode] ─▶ [RestartNode] ─▶ CheckImpostors ─▶ SendRequest ─▶ ... ─▶ End
//! ```

use dht::contact::Contact;
use engine::{Fault, Finding};
use kernel::Rng;

use super::{population::PendingArrivals, settings, trial::Trial};

const SECOND: u64 = 1_000_000_000;

/// The next step of a trial.
#[derive(Debug)]
pub(super) enum TrialStep {
    /// The next initial node joins.
    AddNode(PendingArrivals),
    /// A client sends a request.
    SendRequest,
    /// A node crashes or begins to leave.
    Fault,
    /// The node stops. It has had some time to hand over its values.
    StopNode(Contact, Rng),
    /// The node restarts.
    RestartNode(Contact),
    /// Checks that no routing table contains the sender of the spoofed query.
    CheckImpostors,
    /// All faults end.
    End,
}

impl Trial {
    /// When all faults end, in nanoseconds. Steps are scheduled only until then.
    #[must_use]
    pub const fn end_ns(&self) -> u64 {
        settings::startup_ns(&self.settings, self.is_fault_free) + self.settings.chaos_ns
    }

    /// Processes the next event. Scripted actions come before other events of the same time.
    ///
    /// # Errors
    /// If a guarantee is violated.
    pub fn step(&mut self) -> Result<(), Finding> {
        let Some((step_ns, _)) = self.next else {
            return Ok(());
        };
        let event_ns = self.population.network().next_ns().filter(|at_ns| *at_ns <= step_ns);
        let next_ns = event_ns.unwrap_or(step_ns);
        let result = if let Some(action) = self.actions.pop_if(|action| action.at_ns <= next_ns) {
            self.population.network_mut().advance_to(action.at_ns);
            self.perform_action(action.action);
            Ok(())
        } else if event_ns.is_some() {
            let request_end = self.population.network_mut().step();
            request_end.map_or(Ok(()), |end| self.check_result(end).map(drop))
        } else {
            self.population.network_mut().advance_to(step_ns);
            self.check_timeouts().and_then(|()| self.run_next_step())
        };
        self.report_network_events();
        result
    }

    fn run_next_step(&mut self) -> Result<(), Finding> {
        let (_, step) = self.next.take().expect("there is a next step");
        self.next = match step {
            TrialStep::AddNode(arrivals) => Some(self.add_next_node(arrivals)),
            TrialStep::SendRequest => {
                self.send_random_request();
                self.next_request_ns +=
                    self.request_rng.between(1, 2 * self.settings.clients.think_ns);
                Some(self.plan_next_step())
            }
            TrialStep::Fault => Some(self.inject_fault()),
            TrialStep::StopNode(node, rng) => Some(self.stop_node(node, rng)),
            TrialStep::RestartNode(node) => {
                let new_node = self.population.restart_node(node.endpoint);
                Some(self.node_replaced(node, new_node))
            }
            TrialStep::CheckImpostors => {
                self.check_no_impostor()?;
                self.next_fault_ns += self.fault_rng.between(1, 2 * self.settings.fault_every_ns);
                Some(self.plan_next_step())
            }
            TrialStep::End => None,
        };
        Ok(())
    }

    fn add_next_node(&mut self, mut arrivals: PendingArrivals) -> (u64, TrialStep) {
        if let Some((node, until_ns)) = self.population.add_next(&mut arrivals) {
            self.reporter.report_start(self.now_ns(), node);
            return (until_ns, TrialStep::AddNode(arrivals));
        }
        self.next_request_ns = self.now_ns();
        self.next_fault_ns = self.now_ns() + self.settings.fault_every_ns;
        self.plan_next_step()
    }

    /// The step that comes first.
    fn plan_next_step(&self) -> (u64, TrialStep) {
        let next_request_ns = self.next_request_ns;
        let end_ns = self.end_ns();
        let next_fault_ns = if self.is_fault_free { u64::MAX } else { self.next_fault_ns };
        match next_request_ns.min(next_fault_ns) {
            next_ns if next_ns >= end_ns => (end_ns, TrialStep::End),
            next_ns if next_fault_ns < next_request_ns => (next_ns, TrialStep::Fault),
            next_ns => (next_ns, TrialStep::SendRequest),
        }
    }

    fn send_random_request(&mut self) {
        let client = self.free_client();
        // A run without random faults never exceeds the configured number of clients.
        if self.is_fault_free && client as u64 >= self.settings.clients.count
            || self.population.honest_nodes().is_empty()
        {
            return;
        }
        let key_count = self.expected.values().len() as u64;
        let index = usize::try_from(self.request_rng.below(key_count)).expect("few keys");
        let node = self.population.any_honest_node();
        let is_new = self.expected.values()[index].sequence == 0;
        // The first key is written only once, so its value survives only if it is republished.
        if is_new || index > 0 && self.request_rng.ratio(1, 8) {
            let item = self.expected.next_item(index, node);
            self.put(client, node, index, item);
        } else {
            self.get(client, node, index);
        }
    }

    /// A node leaves, mostly without notice. It is replaced, or restarts after a while.
    fn inject_fault(&mut self) -> (u64, TrialStep) {
        self.faults_drawn += 1;
        let mut rng = self.fault_rng.fork();
        if self.settings.skipped_faults.contains(self.faults_drawn, Fault::Crash)
            || self.population.honest_nodes().is_empty()
        {
            return self.send_spoofed_query();
        }
        self.faults_injected += 1;
        let node = self.population.any_honest_node();
        if rng.ratio(1, 4) {
            self.begin_leave(node);
            // Eight seconds is the longest that a real process is given to shut down.
            return (self.now_ns() + 8 * SECOND, TrialStep::StopNode(node, rng));
        }
        self.stop_node(node, rng)
    }

    fn stop_node(&mut self, node: Contact, mut rng: Rng) -> (u64, TrialStep) {
        self.reporter.report_node_fault(self.now_ns(), node, "crash");
        self.drop_requests(|request| request.node.endpoint == node.endpoint);
        self.population.remove_node(node.endpoint);
        if rng.ratio(1, 3) {
            return (self.now_ns() + rng.between(1, 30) * SECOND, TrialStep::RestartNode(node));
        }
        let new_node = self.population.add_honest_node();
        self.node_replaced(node, new_node)
    }

    fn node_replaced(&mut self, old_node: Contact, new_node: Contact) -> (u64, TrialStep) {
        self.reporter.report_start(self.now_ns(), new_node);
        self.reassign_values(old_node);
        self.send_spoofed_query()
    }

    fn send_spoofed_query(&mut self) -> (u64, TrialStep) {
        if !self.population.honest_nodes().is_empty() {
            self.population.send_spoofed_query();
        }
        (self.now_ns() + SECOND, TrialStep::CheckImpostors)
    }
}
