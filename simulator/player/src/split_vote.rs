//! Plans a split vote: the leader crashes, and the election timeouts of the other nodes expire together.
//!
//! Whether the votes then split depends on the delays of the messages. Runs are deterministic, so each plan is tried in
//! a run of its own, and the reader gets the first one that works.

use clusters::Scenario;
use engine::{LinkAction, LinkSelection, NodeAction, ScheduledAction, ScriptedAction};
use kernel::{NodeId, Role, Term};

use crate::{
    player::Player,
    timeline::{NodeView, ProcessState, Timeline},
};

const ATTEMPTS_MAX: u64 = 16;
/// How long the last messages of a crashed leader usually take to arrive.
const DRAIN_NS: u64 = 25_000_000;
/// How much later each attempt crashes the leader than the one before.
const ATTEMPT_DISTANCE_NS: u64 = 11_000_000;
/// How far the action `expire-timer` advances a node's clock.
const CLOCK_JUMP_NS: u64 = 400_000_000;

/// Adds actions to a scenario that cause a split vote soon after a step; nothing if no plan works. An election needs a
/// majority, so nodes and links with faults are repaired first.
pub(crate) fn plan_split_vote(
    mut scenario: Scenario,
    timeline: &Timeline,
    step: usize,
) -> Option<Scenario> {
    let at_ns = timeline.steps[step].at_ns + 1;
    add_repairs(&mut scenario, timeline, step, at_ns);
    let mut repaired = Player::new(scenario.clone())?;
    repaired.run(at_ns, u64::MAX);
    let jumps = (2 * scenario.settings().election_ns_min).div_ceil(CLOCK_JUMP_NS);
    for attempt in 0..ATTEMPTS_MAX {
        let (leader, term) = run_until(&mut repaired, settled_leader)?;
        let mut voters: Vec<NodeId> = latest_nodes(&repaired).iter().map(|(id, _)| *id).collect();
        let mut plan = scenario.clone();
        let crash_ns = repaired.now_ns() + 1;
        add_node_action(&mut plan, crash_ns, NodeAction::Kill, leader);
        match voters.len() {
            1 => return None,
            // The remaining node alone is not a majority, so restart the crashed leader at once.
            2 => add_node_action(&mut plan, crash_ns + 1, NodeAction::Start, leader),
            _ => voters.retain(|id| *id != leader),
        }
        let expiry_ns = crash_ns + DRAIN_NS * (1 + attempt / 3);
        for voter in voters {
            for _ in 0..jumps {
                add_node_action(&mut plan, expiry_ns, NodeAction::JumpClock, voter);
            }
        }
        if splits_votes(&plan, crash_ns, term.next()) {
            return Some(plan);
        }
        repaired.run(crash_ns + ATTEMPT_DISTANCE_NS, u64::MAX);
    }
    None
}

fn add_node_action(scenario: &mut Scenario, at_ns: u64, action: NodeAction, node: NodeId) {
    scenario.actions.push(ScheduledAction { at_ns, action: ScriptedAction::Node(action, node) });
}

fn add_repairs(scenario: &mut Scenario, timeline: &Timeline, step: usize, at_ns: u64) {
    let faulty_links = timeline.faulty_links.at(step);
    for (id, view) in nodes_at(timeline, step) {
        if faulty_links.is_some_and(|links| links.iter().any(|(from, ..)| *from == id)) {
            let action = ScriptedAction::Links(LinkAction::Heal, LinkSelection::Of(id));
            scenario.actions.push(ScheduledAction { at_ns, action });
        }
        match view.state {
            ProcessState::Down => add_node_action(scenario, at_ns, NodeAction::Start, id),
            ProcessState::Paused => add_node_action(scenario, at_ns, NodeAction::Resume, id),
            _ => {}
        }
    }
}

type Node<'a> = (NodeId, &'a NodeView);

/// The nodes that run or can be started.
fn nodes_at(timeline: &Timeline, step: usize) -> Vec<Node<'_>> {
    let tracks = (1..).map(NodeId).zip(&timeline.nodes);
    tracks
        .filter_map(|(id, track)| Some((id, &**track.at(step)?)))
        .filter(|(_, view)| !matches!(view.state, ProcessState::Unused | ProcessState::LogLost))
        .collect()
}

fn latest_nodes(player: &Player) -> Vec<Node<'_>> {
    nodes_at(&player.timeline, player.timeline.steps.len())
}

/// Runs event by event until `find` returns something, or the run ends.
fn run_until<T>(player: &mut Player, mut find: impl FnMut(&[Node<'_>]) -> Option<T>) -> Option<T> {
    while !player.is_over() {
        if let Some(found) = find(&latest_nodes(player)) {
            return Some(found);
        }
        player.run(u64::MAX, 1);
    }
    None
}

/// The leader and its term, if all nodes follow it and have its whole log, so that any of them can be a candidate.
fn settled_leader(nodes: &[Node<'_>]) -> Option<(NodeId, Term)> {
    let (id, leader) = nodes.iter().find(|(_, view)| view.role == Role::Leader)?;
    let follows = |(_, view): &Node<'_>| view.leader == Some(*id) && view.durable == leader.durable;
    nodes.iter().all(follows).then_some((*id, leader.term))
}

/// True if a term has several candidates and no leader, or if a bug in the code ends the run during their election.
fn splits_votes(plan: &Scenario, crash_ns: u64, term: Term) -> bool {
    let Some(mut trial) = Player::new(plan.clone()) else { return false };
    trial.run(crash_ns, u64::MAX);
    let mut has_rivals = false;
    let next_leader_term = run_until(&mut trial, |nodes| {
        let candidates =
            nodes.iter().filter(|(id, view)| view.term == term && view.vote == Some(*id));
        has_rivals |= candidates.count() > 1;
        let leader = nodes.iter().find(|(_, view)| view.role == Role::Leader && view.term >= term);
        leader.map(|(_, view)| view.term)
    });
    has_rivals && next_leader_term != Some(term)
}
