//! Performs scripted actions. Nothing here is random: the scenario decides what happens.

use alloc::{format, vec::Vec};

use kernel::{NodeId, StateMachine};

use crate::{
    event::{Event, ProcessEvent},
    faults::PAUSE,
    finding::Finding,
    observer_feed::FaultDuration,
    scripted_action::{LinkAction, LinkSelection, MessageAction, NodeAction, ScriptedAction},
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    trace_event::FaultChange,
    workload::{ClientAction, Workload},
};

const MILLISECOND: u64 = 1_000_000;

/// By how much a delayed event is late, in nanoseconds.
pub(crate) const DELAY_NS: u64 = 1_000 * MILLISECOND;

/// The longest time that a disk stalls.
const STALL_NS: u64 = 10_000 * MILLISECOND;

/// How far a clock jumps: further than any node waits for a leader.
const CLOCK_JUMP_NS: u64 = 400 * MILLISECOND;

impl<C: SimulatedSystem> Simulation<C> {
    /// Performs a scripted action. Once all faults have ended, it does nothing.
    pub(crate) fn perform_scheduled_action(&mut self, index: usize) -> Result<(), Finding> {
        let action = self.settings.actions[index].action;
        let is_known = |node: &NodeId| self.computers.get(*node).is_some();
        if self.is_healed || !action.nodes().iter().all(is_known) {
            return Ok(());
        }
        match action {
            ScriptedAction::Node(action, node) => self.act_on_node(action, node),
            ScriptedAction::Links(action, selection) => {
                self.act_on_links(action, selection);
                Ok(())
            }
            ScriptedAction::Message(action, message) => {
                self.act_on_message(action, message);
                Ok(())
            }
            ScriptedAction::Client(ClientAction::ReadLocal, client, node) => {
                self.read_node_tables(client, node)
            }
            ScriptedAction::Client(action, client, node) => {
                self.run_client_action(client, action, node)
            }
        }
    }

    /// Performs an action now, also after the faults have ended.
    ///
    /// # Errors
    /// A [`Finding`] if the node violates a guarantee.
    pub fn act_on_node(&mut self, action: NodeAction, node: NodeId) -> Result<(), Finding> {
        // A pause has no fixed duration. It also ends if the process ends.
        let duration = if action == NodeAction::Pause {
            FaultDuration::UntilReported
        } else {
            FaultDuration::Momentary
        };
        self.trace_action(ScriptedAction::Node(action, node), duration);
        let stalled_until_ns = self.now_ns + STALL_NS;
        let computer = self.computer(node);
        match action {
            NodeAction::Kill => self.crash(node),
            NodeAction::Start => return self.start(node),
            NodeAction::Pause => {
                computer.backlog.get_or_insert_default();
            }
            NodeAction::Resume => {
                self.trace_fault_end(PAUSE, node);
                return self.resume(node);
            }
            NodeAction::JumpClock => {
                self.jump_monotonic_clock(node, CLOCK_JUMP_NS);
                return self.handle_inputs(node);
            }
            NodeAction::DelayTimer => {
                self.delay_events(node, |event| matches!(event, ProcessEvent::Timer));
            }
            NodeAction::DelayWrites => {
                let writes = |event| {
                    matches!(
                        event,
                        ProcessEvent::Batch | ProcessEvent::Background | ProcessEvent::Flush
                    )
                };
                self.delay_events(node, writes);
            }
            NodeAction::CrashInWrite => computer.crashes_in_next_write = true,
            NodeAction::FailWrite => computer.fails_next = true,
            NodeAction::StallDisk => computer.stalled_until_ns = stalled_until_ns,
            NodeAction::FillDisk => computer.is_full = true,
            NodeAction::RepairDisk => {
                computer.is_full = false;
                computer.stalled_until_ns = 0;
                self.finish_disk_work(node);
            }
            NodeAction::FlipBit => {
                computer.is_corrupted |= computer.log_disk.flip_last_bit();
                self.call_operator();
            }
        }
        Ok(())
    }

    /// A damaged log can mean that a replica is lost, so the operator starts its checks if it has not yet.
    fn call_operator(&mut self) {
        let is_operator_round = |_, event: &Event<_>| matches!(event, Event::Operator);
        match self.events.take(is_operator_round) {
            Some((at_ns, operator_round)) => self.events.plan(at_ns, operator_round),
            None => self.plan_operator(),
        }
    }

    /// Delays planned events of a process.
    fn delay_events(&mut self, node: NodeId, is_affected: impl Fn(ProcessEvent) -> bool) {
        let is_delayed = |_, planned: &Event<_>| match planned {
            Event::Process { peer, event } => peer.node == node && is_affected(*event),
            _ => false,
        };
        let delayed: Vec<_> = core::iter::from_fn(|| self.events.take(is_delayed)).collect();
        for (at_ns, planned) in delayed {
            self.events.plan(at_ns + DELAY_NS, planned);
        }
    }

    /// Lets the disk finish soon. Otherwise its current work would still take its full time.
    fn finish_disk_work(&mut self, node: NodeId) {
        let soon_ns = self.now_ns + MILLISECOND;
        let is_late = |at_ns: u64, event: &Event<_>| match event {
            Event::Process {
                peer,
                event:
                    ProcessEvent::Started
                    | ProcessEvent::Batch
                    | ProcessEvent::Background
                    | ProcessEvent::Fetch(_),
            } => peer.node == node && at_ns > soon_ns,
            _ => false,
        };
        while let Some((_, event)) = self.events.take(is_late) {
            self.events.plan(soon_ns, event);
        }
    }

    fn act_on_links(&mut self, action: LinkAction, selection: LinkSelection) {
        let nodes: Vec<NodeId> = self.computers.nodes().collect();
        let links = selection.links(&nodes);
        self.trace_action(ScriptedAction::Links(action, selection), FaultDuration::Momentary);
        self.network.perform_action(action, &links);
    }

    fn act_on_message(&mut self, action: MessageAction, message_id: u64) {
        let is_there = self.events.act_on_message(
            action,
            self.now_ns,
            |event| matches!(event, Event::Deliver { message, .. } if *message == message_id),
        );
        if is_there {
            self.trace_action(
                ScriptedAction::Message(action, message_id),
                FaultDuration::Momentary,
            );
        }
    }

    /// Reads the tables of one node as they are, however stale, and shows the response to the observer.
    fn read_node_tables(&mut self, client: usize, node: NodeId) -> Result<(), Finding> {
        if client >= self.clients.len() {
            return Ok(());
        }
        let settings = &self.settings.clients;
        let call = self.clients.workload.call_for_action(
            client,
            ClientAction::ReadLocal,
            settings,
            &mut self.rngs.clients,
        );
        let query = self.system.request_for(&call, None).query;
        let Some((view, query)) =
            self.process_mut(node).and_then(|process| process.applier.read_view().ok()).zip(query)
        else {
            return Ok(());
        };
        let response = C::Machine::query(&view, query);
        let Some(response) = self.tolerate_disk_failure(node, response)? else {
            return Ok(());
        };
        let text = self.system.decode_response(&call, response);
        let text = text.map_or_else(|action| action, |response| format!("{response}"));
        let result = format!("{}: {text}", self.clients.workload.describe_call(&call));
        let details = format!("client {client}, {result}").into();
        let change = FaultChange::StaleRead { client, node, result };
        self.trace_change(
            change,
            ClientAction::ReadLocal.name(),
            &[node],
            FaultDuration::Momentary,
            details,
        );
        Ok(())
    }
}
