//! Five nodes choose a day with Paxos, though one is silent and two proposers want different ones.
//! In each round, a majority first promises to refuse older rounds, and then accepts a value.

const MAJORITY: u32 = 3;

#[derive(Clone, Default)]
struct NodeState {
    promised_round: u32,
    accepted_round: u32,
    accepted_value: &'static str,
    decided_value: &'static str,
}

/// Returns the value to propose: the last accepted one if any, as it may be decided already.
fn prepare(nodes: &mut [NodeState], round: u32, own_value: &'static str) -> Option<&'static str> {
    let mut promises = 0;
    let mut last_round = 0;
    let mut last_value = "nothing";
    for node in nodes.iter_mut().filter(|node| round > node.promised_round) {
        node.promised_round = round;
        promises += 1;
        if node.accepted_round > last_round {
            last_round = node.accepted_round;
            last_value = node.accepted_value;
        }
    }
    println!("Round {round} for {own_value}: {promises} promises, last accepted: {last_value}");
    let value = if last_round == 0 { own_value } else { last_value };
    (promises >= MAJORITY).then_some(value)
}

fn propose(nodes: &mut [NodeState], round: u32, value: Option<&'static str>) {
    let Some(value) = value else { return };
    let mut accepts = 0;
    for node in nodes.iter_mut().filter(|node| round >= node.promised_round) {
        node.promised_round = round;
        node.accepted_round = round;
        node.accepted_value = value;
        accepts += 1;
    }
    println!("Round {round}: {accepts} nodes accept {value}");
    if accepts >= MAJORITY {
        for node in nodes {
            node.decided_value = value;
        }
    }
}

fn main() {
    let mut nodes = vec![NodeState { decided_value: "nothing", ..NodeState::default() }; 5];
    let answering = &mut nodes[..4]; // Node 5 is silent.
    // No two proposers use the same round: Ada has the odd ones, and Ben the even ones.
    let ada_value = prepare(answering, 1, "Friday");
    let ben_value = prepare(answering, 2, "Saturday");
    propose(answering, 1, ada_value); // Too late: the nodes have promised to refuse it.
    propose(answering, 2, ben_value);
    // Node 5 answers again, and Ada tries a new round.
    let value = prepare(&mut nodes, 3, "Friday");
    propose(&mut nodes, 3, value);
    for (number, node) in (1..).zip(nodes) {
        println!("Node {number} has decided {}", node.decided_value);
    }
}
