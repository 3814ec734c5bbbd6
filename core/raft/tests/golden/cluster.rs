//! A cluster in one thread. It executes the effects of its nodes in order, and prints them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

use archipel_raft::{Config, Message, MessageBody, Raft, Request};
use kernel::{
    Effect, EntryId, FetchOutcome, Generation, Index, Input, Instant, Membership, Node, NodeId,
    PeerId, PersistNumber, Role, Term, Ticket, Wire,
};

use crate::{
    applier::{Tables, Task},
    disk::Disk,
    network::{Network, Packet},
    print,
    test_node::{Component, PendingFetch, TestNode},
};

/// A node that needs more steps than this until it is idle is in a loop.
const IDLE_STEPS_MAX: usize = 10_000;

/// A snapshot in flight.
#[derive(Clone, Debug)]
pub(crate) struct Stream {
    pub(crate) from: PeerId,
    pub(crate) to: NodeId,
    pub(crate) tables: Tables,
}

/// All nodes and the network between them.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    pub(crate) config: Config,
    pub(crate) nodes: BTreeMap<NodeId, TestNode>,
    pub(crate) network: Network,
    pub(crate) streams: Vec<Stream>,
    pub(crate) tickets: u64,
    /// Prints how far tables may be flushed.
    pub(crate) prints_flushes: bool,
    /// Prints outcomes only.
    pub(crate) is_quiet: bool,
    pub(crate) output: String,
    /// A heading that is printed only if another line follows.
    header: Option<String>,
    /// Requests that have not ended.
    open_requests: BTreeSet<Ticket>,
    /// Requests that were refused, and must never be executed.
    refused: BTreeSet<Ticket>,
    leaders: BTreeMap<Term, NodeId>,
    pub(crate) applied: BTreeMap<Index, EntryId>,
}

impl Cluster {
    pub(crate) fn add(&mut self, node: NodeId, membership: Membership) {
        let before = self.nodes.insert(node, TestNode::new(node, Disk::new(membership)));
        assert!(before.is_none(), "node {node} already exists");
    }

    pub(crate) fn node_mut(&mut self, node: NodeId) -> Result<&mut TestNode, String> {
        self.nodes.get_mut(&node).ok_or_else(|| format!("there is no node {node}"))
    }

    pub(crate) fn raft(&self, node: NodeId) -> Result<&Raft, String> {
        let test_node = self.nodes.get(&node).ok_or_else(|| format!("there is no node {node}"))?;
        test_node.raft.as_ref().ok_or_else(|| format!("node {node} is down"))
    }

    pub(crate) fn running(&self) -> Vec<NodeId> {
        let up = self.nodes.iter().filter(|(_, test_node)| test_node.raft.is_some());
        up.map(|(node, _)| *node).collect()
    }

    pub(crate) fn print_line(&mut self, line: &str) {
        if let Some(header) = self.header.take() {
            let _ = writeln!(self.output, "{header}");
        }
        let _ = writeln!(self.output, "{line}");
    }

    /// Prints the heading of a node's event.
    fn headline(&mut self, header: String) {
        self.header = None;
        if !self.is_quiet {
            self.print_line(&header);
        }
    }

    /// Prints the heading of a node's event only if the event has visible effects.
    fn deferred_headline(&mut self, header: String) {
        self.header = (!self.is_quiet).then_some(header);
    }

    fn print_effect(&mut self, node: NodeId, line: &str) {
        if self.is_quiet {
            self.print_line(&format!("{node} {line}"));
        } else {
            self.print_line(&format!("  {line}"));
        }
    }

    /// Passes inputs to a node under a printed heading, then runs the node until it is idle.
    pub(crate) fn feed(
        &mut self,
        node: NodeId,
        header: String,
        inputs: Vec<Input<Message, Request>>,
    ) -> Result<(), String> {
        self.raft(node)?;
        self.headline(header);
        for input in inputs {
            self.step(node, input);
        }
        self.run_until_idle(node);
        self.header = None;
        Ok(())
    }

    /// Starts a node with the contents of its disk.
    pub(crate) fn start(&mut self, node: NodeId, uncertain: Option<EntryId>) -> Result<(), String> {
        let config = self.config.clone();
        self.node_mut(node)?.start(&config, uncertain);
        self.headline(format!("{node} starts"));
        self.run_until_idle(node);
        Ok(())
    }

    /// Passes one input to a node and executes the effects in order.
    fn step(&mut self, node: NodeId, input: Input<Message, Request>) {
        let test_node = self.nodes.get_mut(&node).expect("only nodes that are there are stepped");
        let Some(raft) = &mut test_node.raft else {
            return;
        };
        let mut effects = Vec::new();
        raft.handle(test_node.clock, input, &mut effects);
        raft.check();
        for effect in effects {
            self.execute(node, effect);
        }
        self.check_leader(node);
    }

    /// Runs a node until it is idle: scheduled work, and the components that are not slow.
    fn run_until_idle(&mut self, node: NodeId) {
        for _ in 0..IDLE_STEPS_MAX {
            let test_node = self.nodes.get_mut(&node).expect("only existing nodes have work");
            if test_node.raft.is_none() {
                return;
            }
            let is_fast = |part: Component| !test_node.slow_components.contains(&part);
            let in_flight =
                if is_fast(Component::Disk) { test_node.disk.last_in_flight() } else { None };
            if test_node.deadline().is_some_and(|at| at <= test_node.clock) {
                self.step(node, Input::Timeout);
            } else if let Some(through) = in_flight {
                self.deferred_headline(format!("{node} durable #{through}"));
                self.finish_writes(node, through, false);
            } else if !test_node.applier.tasks.is_empty() && is_fast(Component::Applier) {
                self.deferred_headline(format!("{node} applied"));
                self.apply_next(node);
            } else if !test_node.pending_fetches.is_empty() && is_fast(Component::Reader) {
                self.deferred_headline(format!("{node} reads back"));
                self.read_back(node, None);
            } else {
                self.header = None;
                return;
            }
        }
        panic!("node {node} never becomes idle");
    }

    fn execute(&mut self, node: NodeId, effect: Effect<Message>) {
        let test_node = self.nodes.get_mut(&node).expect("only existing nodes have effects");
        let finished = test_node.disk.finished;
        let me = test_node.me;
        let mut line = print::effect(&effect, finished);
        let is_outcome = matches!(
            effect,
            Effect::Response { .. }
                | Effect::Refused { .. }
                | Effect::Unknown { .. }
                | Effect::ReadReady { .. }
                | Effect::MembershipChanged(_)
                | Effect::Role { .. }
                | Effect::Stop(_)
        );
        let is_hidden = matches!(effect, Effect::AllowFlush { .. }) && !self.prints_flushes;
        match effect {
            Effect::Persist { number, records } => test_node.disk.write(number, records),
            Effect::Send { to, message, after } if after > finished => {
                test_node.gate.push_back((after, to, message));
            }
            Effect::Send { to, message, .. } => {
                if !self.network.send(Packet { from: me, to, message }) {
                    line += " (lost)";
                }
            }
            Effect::Apply { entries } => test_node.applier.tasks.push_back(Task::Apply(entries)),
            Effect::AllowFlush { through } => test_node.applier.may_flush = through,
            Effect::InstallSnapshot { meta, generation } => {
                test_node.applier.tasks.push_back(Task::Install { meta, generation });
            }
            Effect::Fetch { id, first, last, bytes_max } => {
                test_node.pending_fetches.push_back(PendingFetch { id, first, last, bytes_max });
            }
            Effect::SendSnapshot { to } => {
                let tables = test_node.applier.tables.clone();
                self.streams.push(Stream { from: me, to, tables });
            }
            Effect::Response { ticket, .. }
            | Effect::Unknown { ticket }
            | Effect::ReadReady { ticket, .. } => self.end_request(ticket),
            Effect::Refused { ticket, .. } => {
                self.end_request(ticket);
                self.refused.insert(ticket);
            }
            Effect::MembershipChanged(_)
            | Effect::Role { .. }
            | Effect::Query { .. }
            | Effect::Stop(_) => {}
        }
        if !is_hidden && (is_outcome || !self.is_quiet) {
            self.print_effect(node, &line);
        }
    }

    /// Makes writes durable, sends the messages that waited for them, and informs the node.
    pub(crate) fn finish_writes(&mut self, node: NodeId, through: PersistNumber, prints: bool) {
        let test_node = self.nodes.get_mut(&node).expect("only nodes that are there write");
        test_node.disk.finish(through);
        let from = test_node.me;
        let open = test_node.release_gated();
        for (to, message) in open {
            let line = format!("sends → {to} {}", print::message(&message));
            let arrives = self.network.send(Packet { from, to, message });
            if prints && !self.is_quiet {
                self.print_effect(node, &format!("{line}{}", if arrives { "" } else { " (lost)" }));
            }
        }
        self.step(node, Input::Durable { through });
    }

    /// Makes writes of a slow disk durable.
    pub(crate) fn complete_writes(
        &mut self,
        node: NodeId,
        through: Option<u64>,
    ) -> Result<(), String> {
        let last = self.node_mut(node)?.disk.last_in_flight();
        let through = through.map(PersistNumber).or(last).ok_or("nothing is being written")?;
        self.headline(format!("{node} durable #{through}"));
        self.finish_writes(node, through, true);
        self.run_until_idle(node);
        Ok(())
    }

    /// Executes the next task of a slow applier.
    pub(crate) fn apply(&mut self, node: NodeId) -> Result<(), String> {
        if self.node_mut(node)?.applier.tasks.is_empty() {
            return Err("there is nothing to apply".into());
        }
        self.headline(format!("{node} applied"));
        self.apply_next(node);
        self.run_until_idle(node);
        Ok(())
    }

    fn apply_next(&mut self, node: NodeId) {
        let test_node = self.nodes.get_mut(&node).expect("only existing nodes apply entries");
        match test_node.applier.tasks.pop_front().expect("there is a task") {
            Task::Apply(entries) => {
                let responses = test_node.applier.apply(test_node.me, &entries);
                for (ticket, id) in responses {
                    let is_open = self.open_requests.remove(&ticket);
                    let suffix = if is_open { "" } else { ", but the request has already ended" };
                    self.print_effect(node, &format!("t{ticket} done at {id}{suffix}"));
                }
                for entry in entries {
                    let origin = entry.origin().map(|origin| origin.ticket);
                    let is_refused = origin.is_some_and(|ticket| self.refused.contains(&ticket));
                    assert!(!is_refused, "a refused request is never executed (B46)");
                    let id = entry.id();
                    let before = *self.applied.entry(id.index).or_insert(id);
                    assert_eq!(before, id, "all nodes apply the same entry at an index (figure 3)");
                }
                self.report_applied(node);
            }
            Task::Install { meta, generation } => {
                let tables = test_node.disk.tables[&generation].clone();
                assert_eq!(tables.last, meta.last, "the tables are those of the snapshot");
                test_node.applier.tables = tables;
                test_node.applier.generation = generation;
                test_node.applier.flushed = meta.last.index;
                self.step(node, Input::SnapshotInstalled { index: meta.last.index });
            }
        }
    }

    /// Informs the node how far entries are applied.
    pub(crate) fn report_applied(&mut self, node: NodeId) {
        let applier = &self.nodes[&node].applier;
        let input = Input::Applied {
            index: applier.tables.last.index,
            durable: applier.flushed,
            next_deadline: applier.next_deadline,
        };
        self.step(node, input);
    }

    /// Flushes the tables as far as they are applied, if the node allows it.
    pub(crate) fn flush(&mut self, node: NodeId) -> Result<(), String> {
        let applier = &mut self.node_mut(node)?.applier;
        let last = applier.tables.last.index;
        let may_flush = applier.may_flush;
        if last > may_flush {
            self.headline(format!("{node} has applied {last}, may flush only {may_flush}"));
            return Ok(());
        }
        applier.flushed = last;
        let generation = applier.generation;
        let tables = applier.tables.clone();
        self.node_mut(node)?.disk.tables.insert(generation, tables);
        self.headline(format!("{node} flushed through {last}"));
        self.report_applied(node);
        self.run_until_idle(node);
        Ok(())
    }

    /// Completes the first pending read of the log, with the entries or with the given outcome.
    pub(crate) fn read_back(&mut self, node: NodeId, outcome: Option<FetchOutcome>) {
        let test_node = self.nodes.get_mut(&node).expect("only existing nodes read back entries");
        let pending_fetches = test_node.pending_fetches.pop_front().expect("a read is pending");
        let outcome = outcome.unwrap_or_else(|| {
            let mut bytes = 0;
            let entries = test_node.disk.written_contents().entries.into_iter();
            let requested = entries.filter(|entry| {
                (pending_fetches.first..=pending_fetches.last).contains(&entry.index())
            });
            let fits = |entry: &kernel::Entry| {
                let is_first = bytes == 0;
                bytes += entry.size();
                is_first || bytes <= pending_fetches.bytes_max
            };
            FetchOutcome::Entries(requested.take_while(fits).collect())
        });
        let line = print::fetch_outcome(&outcome);
        if !self.is_quiet {
            self.print_effect(node, &line);
        }
        self.step(node, Input::Fetched { id: pending_fetches.id, outcome });
    }

    /// Completes a read of a slow reader.
    pub(crate) fn complete_fetch(
        &mut self,
        node: NodeId,
        outcome: Option<FetchOutcome>,
    ) -> Result<(), String> {
        if self.node_mut(node)?.pending_fetches.is_empty() {
            return Err("nothing is being read back".into());
        }
        self.headline(format!("{node} reads back"));
        self.read_back(node, outcome);
        self.run_until_idle(node);
        Ok(())
    }

    /// Delivers messages, each encoded and decoded again.
    pub(crate) fn deliver(&mut self, packets: Vec<Packet>) -> Result<(), String> {
        for Packet { from, to, message } in packets {
            let header = format!("{to} ← {} {}", from.node, print::message(&message));
            let is_up = self.nodes.get(&to).is_some_and(|test_node| test_node.raft.is_some());
            if !is_up {
                self.headline(format!("{header} (down)"));
                continue;
            }
            let read =
                Message::from_bytes(message.to_bytes()).map_err(|error| error.to_string())?;
            assert_eq!(read, message, "an encoded message decodes to itself");
            if matches!(message.body, MessageBody::Append { .. } | MessageBody::Heartbeat { .. }) {
                let test_node = self.node_mut(to)?;
                test_node.last_leader_contact = test_node.clock;
            }
            self.feed(to, header, vec![Input::Message { from, message: read }])?;
        }
        Ok(())
    }

    /// Opens a request under a new ticket.
    pub(crate) fn new_ticket(&mut self) -> Ticket {
        self.tickets += 1;
        self.open_requests.insert(Ticket(self.tickets));
        Ticket(self.tickets)
    }

    /// Ends a request, which must still be open.
    fn end_request(&mut self, ticket: Ticket) {
        assert!(self.open_requests.remove(&ticket), "t{ticket} ends only once (B64)");
    }

    /// Delivers a snapshot, or breaks its stream.
    pub(crate) fn deliver_snapshot(
        &mut self,
        from: NodeId,
        to: NodeId,
        is_broken: bool,
    ) -> Result<(), String> {
        let position = self
            .streams
            .iter()
            .position(|stream| (stream.from.node, stream.to) == (from, to))
            .ok_or("there is no such stream")?;
        let stream = self.streams.remove(position);
        let meta = stream.tables.meta();
        if !is_broken {
            self.raft(to)?;
            let test_node = self.node_mut(to)?;
            let newest = test_node.disk.tables.keys().next_back().copied().unwrap_or_default();
            let generation = Generation(newest.0 + 1);
            let lineage = stream.tables.lineage.clone();
            test_node.disk.tables.insert(generation, stream.tables);
            let header = format!("{to} has received snapshot {} from {from}", meta.last);
            self.feed(
                to,
                header,
                vec![Input::SnapshotReady { meta: meta.clone(), generation, lineage }],
            )?;
        }
        let delivered = (!is_broken).then_some(meta.last.index);
        let outcome = if is_broken { "failed" } else { "delivered" };
        if self.nodes[&from].raft.is_some() && self.nodes[&from].me == stream.from {
            let header = format!("{from} → {to} snapshot {outcome}");
            self.feed(from, header, vec![Input::SnapshotSent { to, delivered }])?;
        }
        Ok(())
    }

    /// Asserts that a term has at most one leader.
    fn check_leader(&mut self, node: NodeId) {
        let Some(raft) = &self.nodes[&node].raft else {
            return;
        };
        if raft.role() == Role::Leader {
            let leader = *self.leaders.entry(raft.status().term).or_insert(node);
            assert_eq!(leader, node, "a term has one leader (figure 3)");
        }
    }

    /// Advances a node's clock.
    pub(crate) fn advance_clock(&mut self, node: NodeId, clock: Instant) {
        let test_node = self.nodes.get_mut(&node).expect("only existing nodes have clocks");
        test_node.clock = test_node.clock.max(clock);
    }
}
