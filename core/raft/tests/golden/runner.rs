//! Executes the commands of a script.

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    time::Duration,
};

use archipel_raft::{MembershipChange, Request};
use kernel::{
    ClientId, ClusterTime, FetchOutcome, FormatVersion, HardState, Index, Input, LogDiskStatus,
    Member, Membership, Node, NodeId, Role, Session, Term,
};

use crate::{
    cluster::Cluster,
    commands::{Numbers, ScriptCommand},
    disk::Disk,
    network::Filter,
    print,
    test_node::Component,
};

type CommandResult = Result<(), Box<dyn Error>>;

/// Messages that still arrive after this many rounds are in a loop.
const ROUNDS_MAX: usize = 1_000;

/// Runs a script on its own cluster.
#[derive(Debug, Default)]
pub(crate) struct Runner {
    cluster: Cluster,
}

impl goldenscript::Runner for Runner {
    type Command = ScriptCommand;

    fn run(
        &mut self,
        command: &ScriptCommand,
        _: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        self.cluster.output.clear();
        self.cluster.is_quiet = false;
        match command {
            ScriptCommand::Cluster { .. }
            | ScriptCommand::Config(_)
            | ScriptCommand::ShowFlushes
            | ScriptCommand::Join(_)
            | ScriptCommand::Disk { .. }
            | ScriptCommand::Start(_)
            | ScriptCommand::Crash(_)
            | ScriptCommand::Restart { .. } => self.run_lifecycle(command)?,
            ScriptCommand::Timeout(_)
            | ScriptCommand::Campaign(_)
            | ScriptCommand::Elect(_)
            | ScriptCommand::Advance { .. }
            | ScriptCommand::Lapse { .. }
            | ScriptCommand::Run(_) => self.run_time(command)?,
            ScriptCommand::Deliver { .. }
            | ScriptCommand::Stabilize
            | ScriptCommand::Drop { .. }
            | ScriptCommand::Hold { .. }
            | ScriptCommand::Release(_)
            | ScriptCommand::Partition(_)
            | ScriptCommand::Cut { .. }
            | ScriptCommand::Heal
            | ScriptCommand::Snapshot { .. } => self.run_network(command)?,
            ScriptCommand::Slow { .. }
            | ScriptCommand::Fast { .. }
            | ScriptCommand::Durable { .. }
            | ScriptCommand::Apply(_)
            | ScriptCommand::Fetch { .. }
            | ScriptCommand::Flush(_)
            | ScriptCommand::Fault { .. }
            | ScriptCommand::Unreachable { .. }
            | ScriptCommand::Expire { .. } => self.run_component(command)?,
            ScriptCommand::Put { .. }
            | ScriptCommand::Fill { .. }
            | ScriptCommand::Large { .. }
            | ScriptCommand::Read { .. }
            | ScriptCommand::Add { .. }
            | ScriptCommand::Promote { .. }
            | ScriptCommand::Remove { .. }
            | ScriptCommand::Voters { .. }
            | ScriptCommand::Transfer { .. }
            | ScriptCommand::Together { .. } => self.run_request(command)?,
            ScriptCommand::Status(_)
            | ScriptCommand::Log(_)
            | ScriptCommand::Peers(_)
            | ScriptCommand::State(_)
            | ScriptCommand::Gate(_) => {
                self.print_state(command)?;
            }
        }
        Ok(std::mem::take(&mut self.cluster.output))
    }
}

fn member(node: u64) -> (NodeId, Member) {
    (NodeId(node), Member { name: format!("node{node}"), ..Member::default() })
}

impl Runner {
    /// The named nodes, or all that run if none is named.
    fn selected_nodes(&self, nodes: &[u64]) -> Vec<NodeId> {
        if nodes.is_empty() {
            return self.cluster.running();
        }
        nodes.iter().copied().map(NodeId).collect()
    }

    fn run_lifecycle(&mut self, command: &ScriptCommand) -> CommandResult {
        match command {
            ScriptCommand::Cluster { voters, learners, start } => {
                let all = 1..=voters + learners;
                let mut membership = Membership::of_voters((1..=*voters).map(member).collect());
                membership.members = all.clone().map(member).collect();
                membership.learners = (voters + 1..=voters + learners).map(NodeId).collect();
                for node in all {
                    self.cluster.add(NodeId(node), membership.clone());
                    if start.unwrap_or(true) {
                        self.cluster.start(NodeId(node), None)?;
                    }
                }
            }
            ScriptCommand::Config(settings) => {
                for (name, value) in settings {
                    self.configure(name, *value)?;
                }
            }
            ScriptCommand::ShowFlushes => self.cluster.prints_flushes = true,
            ScriptCommand::Join(node) => {
                self.cluster.add(NodeId(*node), Membership::default());
                self.cluster.start(NodeId(*node), None)?;
            }
            ScriptCommand::Disk { node, log, term, vote, commit } => {
                let hard =
                    HardState { term: Term(*term), vote: vote.map(NodeId), commit: Index(*commit) };
                self.cluster.node_mut(NodeId(*node))?.disk.write_log_offline(&log.0, hard);
                // A rewritten disk may begin another history.
                self.cluster.applied.clear();
            }
            ScriptCommand::Start(nodes) => {
                for node in nodes {
                    self.cluster.start(NodeId(*node), None)?;
                }
            }
            ScriptCommand::Crash(nodes) => {
                for node in nodes {
                    self.cluster.node_mut(NodeId(*node))?.crash();
                    self.cluster.print_line(&format!("{node} crashes"));
                }
            }
            ScriptCommand::Restart { node, lose, empty, uncertain } => {
                let test_node = self.cluster.node_mut(NodeId(*node))?;
                test_node.crash();
                if *empty {
                    test_node.disk = Disk::new(test_node.disk.durable_contents().membership);
                }
                if let Some(from) = lose {
                    test_node.lose_entries_from(Index(*from));
                }
                self.cluster.start(NodeId(*node), uncertain.as_ref().map(|id| id.0))?;
            }
            _ => unreachable!("not a lifecycle command"),
        }
        Ok(())
    }

    fn configure(&mut self, name: &str, value: u64) -> CommandResult {
        let config = &mut self.cluster.config;
        match name {
            "cache" => config.cache_bytes = value,
            "retain" => config.retain_bytes = value,
            "batch" => config.batch_bytes_max = value,
            "window" => config.window_bytes = value,
            "entry" => config.entry_bytes_max = value,
            "waiting" => config.waiting_bytes_max = value,
            "behind" => config.promotion_lag_max = value,
            "request" => config.request_timeout = Duration::from_millis(value),
            "stall" => config.disk_stall_timeout = Duration::from_millis(value),
            "divergence" => config.detects_divergence = value != 0,
            _ => return Err(format!("there is no setting {name}").into()),
        }
        Ok(())
    }

    fn run_time(&mut self, command: &ScriptCommand) -> CommandResult {
        match command {
            ScriptCommand::Timeout(nodes) => {
                for node in nodes {
                    self.fire_timeout(NodeId(*node))?;
                }
            }
            ScriptCommand::Campaign(node) => self.campaign(NodeId(*node))?,
            ScriptCommand::Elect(node) => {
                self.campaign(NodeId(*node))?;
                self.stabilize()?;
                self.fire_timeout(NodeId(*node))?;
                self.stabilize()?;
            }
            ScriptCommand::Advance { milliseconds, nodes } => {
                let nodes = self.selected_nodes(nodes);
                self.advance_clocks(&nodes, *milliseconds, false)?;
            }
            ScriptCommand::Lapse { milliseconds, nodes } => {
                for node in self.selected_nodes(nodes) {
                    let test_node = self.cluster.node_mut(node)?;
                    test_node.clock = test_node.clock.after(Duration::from_millis(*milliseconds));
                }
            }
            ScriptCommand::Run(milliseconds) => {
                self.cluster.is_quiet = true;
                self.stabilize()?;
                let nodes = self.cluster.running();
                self.advance_clocks(&nodes, *milliseconds, true)?;
            }
            _ => unreachable!("not a time command"),
        }
        Ok(())
    }

    fn fire_timeout(&mut self, node: NodeId) -> CommandResult {
        let deadline = self.cluster.node_mut(node)?.deadline().ok_or("the node has no deadline")?;
        self.cluster.advance_clock(node, deadline);
        self.cluster.feed(node, format!("{node} timeout"), vec![Input::Timeout])?;
        Ok(())
    }

    /// Lets the other nodes lose contact with the leader, then expires the node's election timeout.
    fn campaign(&mut self, node: NodeId) -> CommandResult {
        let wait = self.cluster.config.election_timeout_min;
        for other in self.cluster.running().into_iter().filter(|other| *other != node) {
            let lapsed = self.cluster.node_mut(other)?.last_leader_contact.after(wait);
            self.cluster.advance_clock(other, lapsed);
        }
        self.time_out_until_candidate(node)
    }

    /// Fires timeouts until the node is a candidate.
    fn time_out_until_candidate(&mut self, node: NodeId) -> CommandResult {
        for _ in 0..10 {
            self.fire_timeout(node)?;
            if self.cluster.raft(node)?.role() != Role::Follower {
                return Ok(());
            }
        }
        Err(format!("node {node} does not start an election").into())
    }

    /// Advances the clocks of `nodes` together, and fires their timeouts in order.
    fn advance_clocks(
        &mut self,
        nodes: &[NodeId],
        milliseconds: u64,
        delivers: bool,
    ) -> CommandResult {
        let wait = Duration::from_millis(milliseconds);
        let mut starts = BTreeMap::new();
        for node in nodes {
            starts.insert(*node, self.cluster.node_mut(*node)?.clock);
        }
        loop {
            let deadlines = starts.iter().filter_map(|(node, start)| {
                let deadline = self.cluster.nodes[node].deadline()?;
                Some((deadline.since(*start), *node))
            });
            let next = deadlines.min().filter(|(offset, _)| *offset <= wait);
            let offset = next.map_or(wait, |(offset, _)| offset);
            for (node, start) in &starts {
                self.cluster.advance_clock(*node, start.after(offset));
            }
            let Some((offset, node)) = next else {
                return Ok(());
            };
            let header = format!("{node} timeout, +{} ms", offset.as_millis());
            self.cluster.feed(node, header, vec![Input::Timeout])?;
            if delivers {
                self.stabilize()?;
            }
        }
    }

    fn stabilize(&mut self) -> CommandResult {
        for _ in 0..ROUNDS_MAX {
            let packets = self.cluster.network.take(&Filter::default());
            if packets.is_empty() {
                return Ok(());
            }
            self.cluster.deliver(packets)?;
        }
        Err("messages are in an endless loop".into())
    }

    fn run_network(&mut self, command: &ScriptCommand) -> CommandResult {
        match command {
            ScriptCommand::Deliver { from, to, kind, count } => {
                let filter = Filter { from: *from, to: *to, kind: kind.clone(), count: *count };
                let packets = self.cluster.network.take(&filter);
                if packets.is_empty() {
                    return Err("no such message is in flight".into());
                }
                self.cluster.deliver(packets)?;
            }
            ScriptCommand::Stabilize => self.stabilize()?,
            ScriptCommand::Drop { from, to, kind, count } => {
                let filter = Filter { from: *from, to: *to, kind: kind.clone(), count: *count };
                for packet in self.cluster.network.take(&filter) {
                    let text = print::message(&packet.message);
                    self.cluster
                        .print_line(&format!("{} → {} {text} (lost)", packet.from.node, packet.to));
                }
            }
            ScriptCommand::Hold { name, from, to, kind, count, copy } => {
                let filter = Filter { from: *from, to: *to, kind: kind.clone(), count: *count };
                for packet in self.cluster.network.hold(name, &filter, *copy) {
                    let text = print::message(&packet.message);
                    self.cluster
                        .print_line(&format!("{} → {} {text} (held)", packet.from.node, packet.to));
                }
            }
            ScriptCommand::Release(name) => {
                for packet in self.cluster.network.release(name) {
                    let text = print::message(&packet.message);
                    self.cluster
                        .print_line(&format!("{} → {} {text} (late)", packet.from.node, packet.to));
                }
            }
            ScriptCommand::Partition(groups) => self.partition(groups),
            ScriptCommand::Cut { from, to, oneway } => {
                self.cluster.network.cut(NodeId(*from), NodeId(*to));
                if !oneway {
                    self.cluster.network.cut(NodeId(*to), NodeId(*from));
                }
            }
            ScriptCommand::Heal => self.cluster.network.heal(),
            ScriptCommand::Snapshot { from, to, outcome } => {
                let is_broken = outcome.as_deref() == Some("broken");
                self.cluster.deliver_snapshot(NodeId(*from), NodeId(*to), is_broken)?;
            }
            _ => unreachable!("not a network command"),
        }
        Ok(())
    }

    fn partition(&mut self, groups: &[Numbers]) {
        for (position, group) in groups.iter().enumerate() {
            for other in groups.iter().enumerate().filter(|(index, _)| *index != position) {
                for (from, to) in
                    group.0.iter().flat_map(|from| other.1.0.iter().map(move |to| (from, to)))
                {
                    self.cluster.network.cut(NodeId(*from), NodeId(*to));
                }
            }
        }
    }

    fn run_component(&mut self, command: &ScriptCommand) -> CommandResult {
        let cluster = &mut self.cluster;
        match command {
            ScriptCommand::Slow { node, part } => {
                cluster.node_mut(NodeId(*node))?.slow_components.insert(parse_component(part)?);
            }
            ScriptCommand::Fast { node, part } => {
                cluster.node_mut(NodeId(*node))?.slow_components.remove(&parse_component(part)?);
                cluster.feed(NodeId(*node), format!("{node} resumes"), vec![])?;
            }
            ScriptCommand::Durable { node, through } => {
                cluster.complete_writes(NodeId(*node), *through)?;
            }
            ScriptCommand::Apply(node) => cluster.apply(NodeId(*node))?,
            ScriptCommand::Fetch { node, outcome } => {
                let outcome = match outcome.as_deref() {
                    None | Some("ok") => None,
                    Some("failed") => Some(FetchOutcome::Failed),
                    Some("compacted") => Some(FetchOutcome::Compacted),
                    Some(other) => return Err(format!("there is no outcome {other}").into()),
                };
                cluster.complete_fetch(NodeId(*node), outcome)?;
            }
            ScriptCommand::Flush(node) => cluster.flush(NodeId(*node))?,
            ScriptCommand::Fault { node, fault } => {
                let status = match fault.as_str() {
                    "failed" => LogDiskStatus::Failed,
                    "full" => LogDiskStatus::Full,
                    "available" => LogDiskStatus::Available,
                    "low" => LogDiskStatus::Space(kernel::DiskSpace::Low),
                    "limits" => LogDiskStatus::Limits(kernel::DiskLimits::NONE),
                    "tight-limits" => LogDiskStatus::Limits(kernel::DiskLimits {
                        large_growth_bytes_max: 0,
                        session_bytes_max: 0,
                    }),
                    other => return Err(format!("there is no disk status {other}").into()),
                };
                let header = format!("{node} disk {fault}");
                cluster.feed(NodeId(*node), header, vec![Input::DiskStatus(status)])?;
            }
            ScriptCommand::Unreachable { node, peer } => {
                let header = format!("{node} cannot reach {peer}");
                let input = Input::Unreachable { peer: NodeId(*peer) };
                cluster.feed(NodeId(*node), header, vec![input])?;
            }
            ScriptCommand::Expire { node, milliseconds } => {
                let applier = &mut cluster.node_mut(NodeId(*node))?.applier;
                applier.next_deadline = Some(ClusterTime(milliseconds * 1_000_000));
                let input = Input::Applied {
                    index: applier.tables.last.index,
                    durable: applier.flushed,
                    next_deadline: applier.next_deadline,
                };
                let header = format!("{node} has a deadline at {milliseconds} ms");
                cluster.feed(NodeId(*node), header, vec![input])?;
            }
            _ => unreachable!("not a component command"),
        }
        Ok(())
    }

    fn run_request(&mut self, command: &ScriptCommand) -> CommandResult {
        match command {
            ScriptCommand::Put { node, commands, session } => {
                let session = match session.0.as_slice() {
                    [] => None,
                    [client, serial] => Some(Session::new(ClientId(u128::from(*client)), *serial)),
                    _ => return Err("a session is a client and a serial, 7-1".into()),
                };
                let put = |command: &String| Request::Command {
                    data: command.clone().into_bytes().into(),
                    session,
                };
                let requests = commands.iter().map(|command| (command.clone(), put(command)));
                self.send_requests(*node, requests.collect())
            }
            ScriptCommand::Fill { node, count } => {
                let requests = (1..=*count).map(|number| {
                    let mut data = format!("big{number}").into_bytes();
                    data.resize(1024 * 1024, 0);
                    (format!("big{number}"), Request::Command { data: data.into(), session: None })
                });
                self.send_requests(*node, requests.collect())
            }
            ScriptCommand::Large { node, bytes } => {
                let data = vec![b'x'; *bytes];
                let request = Request::Command { data: data.into(), session: None };
                self.send_requests(*node, vec![(format!("{bytes} bytes"), request)])
            }
            ScriptCommand::Read { node, count } => {
                let reads = (0..count.unwrap_or(1)).map(|_| ("read".into(), Request::Read));
                self.send_requests(*node, reads.collect())
            }
            ScriptCommand::Add { node, learner, name } => {
                let (id, mut member) = member(*learner);
                member.name = name.clone().unwrap_or(member.name);
                let change = MembershipChange::AddLearner { node: id, member };
                self.request_change(*node, format!("add {learner}"), change)
            }
            ScriptCommand::Promote { node, learner, replacing } => {
                let replacing = replacing.map(NodeId);
                let text = replacing.map_or_else(String::new, |old| format!(" replacing {old}"));
                let change = MembershipChange::Promote { node: NodeId(*learner), replacing };
                self.request_change(*node, format!("promote {learner}{text}"), change)
            }
            ScriptCommand::Remove { node, member } => {
                let change = MembershipChange::Remove { node: NodeId(*member) };
                self.request_change(*node, format!("remove {member}"), change)
            }
            ScriptCommand::Voters { node, voters } => {
                let voter_ids: BTreeSet<NodeId> = voters.iter().copied().map(NodeId).collect();
                let text = print::join_items(voters, |voter| voter.to_string());
                self.request_change(
                    *node,
                    format!("voters {text}"),
                    MembershipChange::SetVoters(voter_ids),
                )
            }
            ScriptCommand::Transfer { node, to } => {
                let request = Request::Transfer { to: to.map(NodeId) };
                let text = to.map_or_else(String::new, |to| format!(" to {to}"));
                self.send_requests(*node, vec![(format!("transfer{text}"), request)])
            }
            ScriptCommand::Together { node, requests } => {
                let requests: Result<Vec<_>, _> =
                    requests.iter().map(|text| parse_request(text)).collect();
                self.send_requests(*node, requests?)
            }
            _ => unreachable!("not a request command"),
        }
    }

    fn request_change(
        &mut self,
        node: u64,
        text: String,
        change: MembershipChange,
    ) -> CommandResult {
        self.send_requests(node, vec![(text, Request::ChangeMembership(change))])
    }

    fn send_requests(&mut self, node: u64, requests: Vec<(String, Request)>) -> CommandResult {
        let mut labels = Vec::new();
        let mut inputs = Vec::new();
        for (label, request) in requests {
            let ticket = self.cluster.new_ticket();
            labels.push(format!("t{ticket}:{label}"));
            inputs.push(Input::Request { ticket, request, wall_ms: 0 });
        }
        self.cluster.feed(NodeId(node), format!("{node} ← client {}", labels.join(" ")), inputs)?;
        Ok(())
    }

    fn print_state(&mut self, command: &ScriptCommand) -> CommandResult {
        match command {
            ScriptCommand::Status(nodes) => {
                for node in self.selected_nodes(nodes) {
                    self.print_status(node)?;
                }
            }
            ScriptCommand::Log(nodes) => {
                for node in self.selected_nodes(nodes) {
                    self.print_log(node)?;
                }
            }
            ScriptCommand::Peers(node) => {
                for (peer, peer_status) in self.cluster.raft(NodeId(*node))?.status().peers {
                    let activity = if peer_status.recently_active { "" } else { ", silent" };
                    let matched = peer_status.matched;
                    let next = peer_status.next;
                    let state = peer_status.state;
                    self.cluster.print_line(&format!(
                        "{peer}: {state}, matched {matched}, next {next}{activity}"
                    ));
                }
            }
            ScriptCommand::State(nodes) => {
                for node in self.selected_nodes(nodes) {
                    let commands = &self.cluster.node_mut(node)?.applier.tables.commands;
                    let text = print::join_items(commands, Clone::clone);
                    self.cluster.print_line(format!("{node}: {text}").trim_end());
                }
            }
            ScriptCommand::Gate(node) => {
                let gate = self.cluster.node_mut(NodeId(*node))?.gate.clone();
                for (after, to, message) in gate {
                    self.cluster.print_line(&format!(
                        "→ {to} {} (waits for #{after})",
                        print::message(&message)
                    ));
                }
            }
            _ => unreachable!("not a query command"),
        }
        Ok(())
    }

    fn print_status(&mut self, node: NodeId) -> CommandResult {
        let status = self.cluster.raft(node)?.status();
        let leader = match (status.role, status.leader) {
            (Role::Follower, Some(leader)) => format!(" of {leader}"),
            _ => String::new(),
        };
        let flag =
            |holds: bool, label: &str| if holds { format!(", {label}") } else { String::new() };
        self.cluster.print_line(&format!(
            "{node}: {}{leader} in term {}, log {} to {}, durable {}, commit {}, applied {}{}{}",
            status.role.name(),
            status.term,
            status.base,
            status.last,
            status.durable,
            status.commit,
            status.applied,
            flag(status.uncertain, "uncertain"),
            flag(status.disk_full, "disk full"),
        ));
        Ok(())
    }

    fn print_log(&mut self, node: NodeId) -> CommandResult {
        let disk = &self.cluster.node_mut(node)?.disk;
        let durable = disk.durable_contents();
        let full = disk.written_contents();
        let base = if full.base.index.0 == 0 { String::new() } else { format!("[{}] ", full.base) };
        let (durable_entries, volatile_entries): (Vec<_>, Vec<_>) =
            full.entries.into_iter().partition(|entry| durable.entries.contains(entry));
        let volatile_entries = if volatile_entries.is_empty() {
            String::new()
        } else {
            format!(" | {}", print::entries(&volatile_entries))
        };
        let line = format!("{node}: {base}{}{volatile_entries}", print::entries(&durable_entries));
        self.cluster.print_line(line.trim_end());
        Ok(())
    }
}

fn parse_component(name: &str) -> Result<Component, String> {
    match name {
        "disk" => Ok(Component::Disk),
        "applier" => Ok(Component::Applier),
        "reader" => Ok(Component::Reader),
        other => Err(format!("there is no component {other}")),
    }
}

/// Parses a request: `put-a`, `read`, `format-2`, `match-indexes`, `transfer-2`, `remove-3`.
fn parse_request(text: &str) -> Result<(String, Request), String> {
    let (command, object) = text.split_once('-').unwrap_or((text, ""));
    let node = || object.parse().map(NodeId).map_err(|_| format!("{text} lacks a node number"));
    let request = match command {
        "put" => Request::Command { data: object.to_owned().into_bytes().into(), session: None },
        "read" => Request::Read,
        "format" => {
            let number = object.parse().map_err(|_| format!("{text} lacks a format version"))?;
            Request::AnnounceFormat(FormatVersion(number))
        }
        "match" if object == "indexes" => Request::MatchIndexes,
        "transfer" if object.is_empty() => Request::Transfer { to: None },
        "transfer" => Request::Transfer { to: Some(node()?) },
        "remove" => Request::ChangeMembership(MembershipChange::Remove { node: node()? }),
        other => return Err(format!("there is no request {other}")),
    };
    Ok((text.replace('-', " "), request))
}
