//! Records simulated clusters, whose true order is known.

use std::collections::{BTreeMap, HashMap};

use clusters::{Kv, RaftNode, Scenario};
use engine::{SendOutcome, Simulation, TraceEvent};
use kernel::{Input, Instant, NodeId, PeerId};

use super::{
    MissingRecording, NodeRecording, Recording,
    messages::{self, Fingerprint, Messages},
    order,
};
use crate::{
    explanation::Language,
    observed_cluster::{EventLog, EventLogObserver, LoggedEvent, ObservedCluster},
    player::Player,
};

/// The recordings of the latest process of each node, and what the simulator knows about the messages.
struct SimulatedRecording {
    nodes: BTreeMap<NodeId, NodeRecording>,
    /// For each received message: its sender and its receiver, each with the number of inputs that it had handled.
    messages: Vec<[(PeerId, usize); 2]>,
    lost: usize,
    restarts: usize,
}

/// Runs a scenario until `until_ns`, or for at most `events_max` events, and records it. The clocks of the machines
/// differ by up to three seconds.
fn record(scenario: &Scenario, until_ns: u64, events_max: usize) -> SimulatedRecording {
    let event_log = EventLog::enabled();
    let cluster = ObservedCluster::<Kv>::new(scenario.cluster(), event_log.clone());
    let observer = Box::new(EventLogObserver(event_log.clone()));
    let mut simulation = Simulation::new(cluster, scenario.settings(), Some(observer));
    let mut recording =
        SimulatedRecording { nodes: BTreeMap::new(), messages: Vec::new(), lost: 0, restarts: 0 };
    let mut sent: HashMap<u64, (PeerId, usize)> = HashMap::new();
    let mut arrived = None;
    for _ in 0..events_max {
        if simulation.now_ns() >= until_ns {
            break;
        }
        simulation.step().expect("the code is correct");
        for event in event_log.take() {
            match event {
                LoggedEvent::Booted(node) => {
                    let RaftNode::Correct(raft) = *node else { continue };
                    let me = kernel::Node::status(&raft).me;
                    let skew_ns = me.node.0 * 7 % 4 * 1_000_000_000;
                    let node = NodeRecording {
                        me,
                        name: format!("node{}", me.node),
                        started_ns: 1_000_000_000_000 + skew_ns,
                        inputs_before: 0,
                        raft,
                        inputs: Vec::new(),
                    };
                    recording.restarts +=
                        usize::from(recording.nodes.insert(me.node, node).is_some());
                }
                LoggedEvent::Handled(handled) => {
                    let me = handled.after.me;
                    let inputs = &mut recording.nodes.get_mut(&me.node).unwrap().inputs;
                    if let Some(origin) = arrived.take()
                        && matches!(handled.input, Input::Message { .. })
                    {
                        recording.messages.push([origin, (me, inputs.len())]);
                    }
                    inputs.push((handled.now, handled.input));
                }
                LoggedEvent::Trace(_, TraceEvent::MessageSent { message, from, fate, .. }) => {
                    let inputs =
                        recording.nodes.get(&from.node).map_or(0, |node| node.inputs.len());
                    sent.insert(message, (from, inputs));
                    recording.lost += usize::from(fate != SendOutcome::InFlight);
                }
                LoggedEvent::Trace(_, TraceEvent::MessageArrived { message, .. }) => {
                    arrived = sent.get(&message).copied();
                }
                _ => {}
            }
        }
    }
    recording
}

/// Drops the beginning of a recording, as the recorder of a busy node does.
fn keep_last(node: &mut NodeRecording, count: usize) {
    let dropped = node.inputs.len().saturating_sub(count);
    for (now, input) in node.inputs.drain(..dropped) {
        kernel::Node::handle(&mut node.raft, now, input, &mut Vec::new());
    }
    node.inputs_before += dropped as u64;
}

/// The inputs at which messages with the same content were sent on a link.
fn sendings_by_content(
    nodes: &[NodeRecording],
    messages: &[Messages],
) -> HashMap<(PeerId, NodeId, Fingerprint), Vec<usize>> {
    let mut sendings = HashMap::<_, Vec<usize>>::new();
    for (node, messages) in nodes.iter().zip(messages) {
        for sent in &messages.sent {
            sendings.entry((node.me, sent.to, sent.fingerprint)).or_default().push(sent.position);
        }
    }
    sendings
}

/// Nodes crash, restart and join, and messages are lost, copied and reordered.
#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_message_is_received_after_it_was_sent() {
    let mut checked = 0;
    let mut lost = 0;
    let mut restarts = 0;
    for seed in 0..40 {
        let recorded = record(&Scenario::from_seed(seed), u64::MAX, 6_000);
        lost += recorded.lost;
        restarts += recorded.restarts;
        let nodes: Vec<NodeRecording> = recorded.nodes.into_values().collect();
        let messages: Vec<_> = nodes.iter().map(messages::find).collect();
        let ordered = order::order(&nodes, &messages);
        assert_eq!(ordered.len(), nodes.iter().map(|node| node.inputs.len()).sum::<usize>());
        assert!(ordered.is_sorted_by_key(|input| input.at_ns), "seed {seed}: time goes back");
        let ranks: HashMap<(PeerId, usize), usize> = ordered
            .iter()
            .enumerate()
            .map(|(rank, input)| ((nodes[input.node].me, input.position), rank))
            .collect();
        let sendings = sendings_by_content(&nodes, &messages);
        for [(sender, handled), receiver] in recorded.messages {
            let Some(received) = ranks.get(&receiver) else { continue };
            let node = ordered[*received].node;
            let message = messages[node].received.iter().find(|one| one.position == receiver.1);
            let content = message.map(|one| (sender, receiver.0.node, one.fingerprint));
            // The message left after the last input that its sender had handled, or while it handled the next input. If
            // the sender resent the message, it is unknown which copy arrived.
            let sending = match content.and_then(|content| sendings.get(&content)) {
                Some(same) if same.len() > 1 => same.first().copied(),
                _ => handled.checked_sub(1),
            };
            if let Some(sent) = sending.and_then(|sent| ranks.get(&(sender, sent))) {
                let input = &nodes[node].inputs[receiver.1].1;
                assert!(sent < received, "seed {seed}: {sender} to {receiver:?}: {input:?}");
                checked += 1;
            }
        }
    }
    assert!(checked > 30_000 && lost > 1_000 && restarts > 20, "{checked} {lost} {restarts}");
}

/// The recordings that a node would collect from a cluster that has lost its leader: the leader's recording is missing.
fn recording_without_leader() -> (Recording, NodeId) {
    let scenario = "--seed 7 --no-faults --nodes 3".parse::<Scenario>().unwrap();
    let mut player = Player::new(scenario.clone()).unwrap();
    player.run(2_000_000_000, u64::MAX);
    let leader = player.timeline.leader_at(player.timeline.steps.len() - 1).unwrap();
    let scenario: Scenario =
        format!("{scenario} --actions 2000:power-cut:{leader}").parse().unwrap();
    let mut recorded = record(&scenario, 3_500_000_000, usize::MAX);
    recorded.nodes.remove(&leader);
    let mut nodes: Vec<NodeRecording> = recorded.nodes.into_values().collect();
    for node in &mut nodes {
        // The first election is no longer in the recordings.
        keep_last(node, node.inputs.len() * 2 / 3);
    }
    let reason = "It does not respond.".to_owned();
    let missing = vec![MissingRecording { node: leader, name: format!("node{leader}"), reason }];
    (Recording { system: "kv".to_owned(), nodes, missing }, leader)
}

#[test]
fn the_player_shows_why_a_new_leader_was_elected() {
    let (recording, leader) = recording_without_leader();
    let player = Player::open_recording(recording);
    assert!(player.is_over() && player.finding().is_none());
    let steps = &player.timeline.steps;
    let position = |text: &str| {
        let says = |step: &crate::timeline::Step| {
            step.explanations.iter().any(|one| one.text(Language::English).contains(text))
        };
        steps.iter().position(says).unwrap_or_else(|| panic!("no step says {text:?}"))
    };
    let silent = position(&format!("No message from node {leader} arrives after this one"));
    let timeout = position("has expired");
    let elected = position("It becomes the leader of term");
    assert!(silent < timeout && timeout < elected, "{silent} {timeout} {elected}");
    let new_leader = player.timeline.leader_at(steps.len() - 1);
    assert!(new_leader.is_some_and(|node| node != leader), "{new_leader:?}");
    let messages = &player.timeline.messages;
    assert!(messages.iter().any(|message| message.from == leader), "its heartbeats are shown");
    assert!(messages.iter().all(|message| message.end_ns.is_none_or(|end| end >= message.sent_ns)));
}

/// Replays the recordings of these nodes from a run of three nodes, which node 1 leads at first.
fn replay(actions: &str, recorded_nodes: &[u64]) -> Player {
    let scenario = format!("--seed 7 --no-faults --nodes 3 --actions {actions}").parse().unwrap();
    let mut recorded = record(&scenario, 5_000_000_000, usize::MAX);
    recorded.nodes.retain(|node, _| recorded_nodes.contains(&node.0));
    let nodes = recorded.nodes.into_values().collect();
    Player::open_recording(Recording { system: "kv".to_owned(), nodes, missing: Vec::new() })
}

#[test]
fn a_node_that_was_restarted_is_not_called_silent() {
    for recorded_nodes in [&[1, 2, 3][..], &[2, 3]] {
        let player = replay("1500:power-cut:1,3000:restart:1", recorded_nodes);
        let explanations = player.timeline.steps.iter().flat_map(|step| &step.explanations);
        let text: String = explanations.map(|one| one.text(Language::English)).collect();
        assert!(text.contains("from node 1 before its process ends"), "{recorded_nodes:?}");
        assert!(!text.contains("No message from node 1"), "{recorded_nodes:?}");
        let last = player.timeline.messages.iter().rfind(|message| message.to == NodeId(1));
        assert_eq!(last.map(|message| message.fate), Some(SendOutcome::InFlight));
    }
}

#[test]
fn the_links_of_an_isolated_node_are_shown_as_cut_until_they_heal() {
    let cut_at_the_end = |actions| -> Vec<(u64, u64)> {
        let timeline = replay(actions, &[1, 2, 3]).timeline;
        let links = timeline.faulty_links.at(timeline.steps.len() - 1).into_iter().flatten();
        links.map(|(from, to, _)| (from.0, to.0)).collect()
    };
    assert_eq!(cut_at_the_end("1500:cut:3"), [(1, 3), (3, 1), (3, 2)]);
    assert_eq!(cut_at_the_end("1500:cut:3,2500:heal:3"), []);
}

/// Without a message between them, only the clocks order the inputs of two nodes.
#[test]
fn recordings_that_share_no_message_are_ordered_by_their_clocks() {
    let (mut recording, _) = recording_without_leader();
    for (node, start) in recording.nodes.iter_mut().zip([500, 0]) {
        node.inputs.truncate(3);
        node.started_ns = 1_000_000_000;
        for (position, (now, input)) in node.inputs.iter_mut().enumerate() {
            *now = Instant(100_000_000_000 + start + position as u64);
            *input = Input::Timeout;
        }
    }
    let messages: Vec<_> = recording.nodes.iter().map(messages::find).collect();
    let ordered = order::order(&recording.nodes, &messages);
    let nodes: Vec<usize> = ordered.iter().map(|input| input.node).collect();
    assert_eq!(nodes, [1, 1, 1, 0, 0, 0]);
}
