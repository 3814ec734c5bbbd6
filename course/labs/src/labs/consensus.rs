//! The labs that build agreement and Raft.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    action::{Action, ActionKind, LinkAction, Links, NodeAction},
    options::{LatencyDistribution, Nemesis, Options},
    workloads::WorkloadKind,
};

use super::raft;
use crate::{Lab, StarterFailure};

pub(super) const LABS: &[Lab] =
    &[AGREE, raft::VOTE, raft::LOG, raft::LEADERS, raft::DISK, raft::CLIENTS, raft::TOGETHER];

/// Proposals that follow each other about as fast as messages travel, so that they often compete.
fn run(node_count: usize, nemeses: &[Nemesis]) -> Options {
    Options {
        concurrency: 4 * node_count,
        rate: 20.0,
        time_limit_ns: 4 * SECOND_NS,
        latency_ns: 20 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Uniform,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: 700 * MILLISECOND_NS,
        ..Options::new(WorkloadKind::Agree, node_count)
    }
}

/// A run in which some nodes drop out early, and stay away for longer than a client waits.
fn run_without(node_count: usize, faults: &[ActionKind]) -> Options {
    let actions = faults.iter().map(|&kind| Action { at_ns: 300 * MILLISECOND_NS, kind });
    Options { actions: actions.collect(), ..run(node_count, &[]) }
}

const fn stop(node: usize) -> ActionKind {
    ActionKind::Node(NodeAction::Kill, node)
}

const AGREE: Lab = Lab {
    name: "agree",
    title: ["Agree, your way", "Se mettre d'accord, à votre façon"],
    page: "consensus-labs/agree",
    source: source!("agree"),
    starter_failure: Some(StarterFailure { scene: "cut-off", rule: "not-alone" }),
    scenes: &[("agree", &[])],
    runs: &[
        || run(3, &[Nemesis::Kill, Nemesis::Loss, Nemesis::Duplicate]),
        || Options { rate: 50.0, ..run_without(3, &[stop(0)]) },
        || run(3, &[Nemesis::Partition, Nemesis::Reorder]),
        || run_without(5, &[stop(4), ActionKind::Links(LinkAction::Cut, Links::Of(1))]),
        || run(5, &[Nemesis::Partition, Nemesis::Reorder]),
    ],
    seeds: 9,
    supplied: &[],
    hints: &[
        [
            "Any two majorities have a node in common. So let a value be decided when more than half of `node.ids` \
             have voted for it. What happens if three nodes vote for three values?",
            "Deux majorités ont toujours un nœud en commun. Une valeur peut donc être décidée quand plus de la \
             moitié de `node.ids` a voté pour elle. Que se passe-t-il si trois nœuds votent pour trois valeurs ?",
        ],
        [
            "Votes can split, so nodes must be able to vote again. Number the rounds. If a round brings no decision, \
             start a higher one after a random delay.",
            "Les voix peuvent se partager : il faut donc pouvoir revoter. Numérotez les tours. Si un tour ne décide \
             rien, lancez-en un de numéro supérieur après un délai aléatoire.",
        ],
        [
            "An earlier round may have decided without anybody noticing. Before you ask for votes, ask a majority \
             for their latest votes. If there are any, continue with the value from the highest round.",
            "Un tour précédent a pu décider sans que personne ne le sache. Avant de demander des voix, demandez à \
             une majorité ses derniers votes. S'il y en a, reprenez la valeur du tour le plus élevé.",
        ],
        [
            "A node answers that first question only once for each round, and promises to refuse all lower rounds. \
             It flushes each promise and each vote before it replies. This algorithm is Paxos.",
            "Un nœud ne répond à cette première question qu'une fois par tour, et promet de refuser tous les tours \
             inférieurs. Il attend le flush de chaque promesse et de chaque vote pour répondre. C'est Paxos.",
        ],
    ],
    explanations: &[
        ("not-alone", "agreement/half-of-whom"),
        ("majority-decides", "agreement/silent-node"),
        ("one-decision", "agreement/toy-consensus"),
        ("durable-decision", "storage/saved"),
    ],
};
