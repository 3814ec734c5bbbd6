//! A leader is cut off from the other nodes, which elect a new one.

use kernel::{NodeId, Role};

use super::{Choices, INTRODUCTION, Part, Story, immediately, no_actions, part_run::PartRun};

pub(super) static STORY: Story = Story {
    id: "old-leader",
    title: ["The leader that is cut off", "Le leader isolé"],
    summary: [
        "For a while, two nodes are leaders, in different terms. Only one of them can commit entries.",
        "Pendant un moment, deux nœuds sont leaders, dans des mandats différents. Un seul peut valider des entrées.",
    ],
    scenario: "--seed 5 --no-faults --nodes 5 --spares 0 --clients 1 --scripted-clients --sessions-percent 0",
    later_scenario: None,
    parts: &[
        Part {
            text: ["Five nodes. A majority is three.", "Cinq nœuds. Une majorité, c'est trois."],
            ..INTRODUCTION
        },
        Part {
            text: [
                "All links of the leader, node {leader}, are cut. The leader cannot tell this from a slow network. A \
                 client sends it a write.",
                "Les liaisons du leader, le nœud {leader}, sont coupées. Il ne peut pas distinguer cela d'un \
                 réseau lent. Un client lui envoie une écriture.",
            ],
            question: [
                "At the moment when the others elect a leader, how many nodes will have that role?",
                "Au moment où les autres élisent un leader, combien de nœuds auront ce rôle ?",
            ],
            choices: Choices::Texts(&[["None", "Aucun"], ["One", "Un"], ["Two", "Deux"]], 2),
            actions: |run| {
                let leader = run.leader();
                vec![format!("0:cut:{leader}"), format!("5:write:0@{leader}")]
            },
            is_question_ready: |run| run.elapsed_ms() > 8,
            has_ended: |run| run.leaders().iter().any(|node| Some(*node) != run.leader_before()),
            answer: |run| run.leaders().len(),
            explanation: [
                "The others no longer receive heartbeats, and elect a new leader in the next term. The old leader does \
                 not know that, and remains the leader of the previous term. Each term has at most one leader, but two \
                 terms can overlap in time.",
                "Les autres ne reçoivent plus de battements de cœur, et élisent un nouveau leader pour le mandat \
                 suivant. L'ancien leader n'en sait rien, et reste le leader du mandat précédent. Il y a au plus un \
                 leader par mandat, mais deux mandats peuvent se chevaucher dans le temps.",
            ],
        },
        Part {
            text: [
                "The old leader has the write in its log and sends it to all followers, but nothing arrives.",
                "L'ancien leader a l'écriture dans son journal et l'envoie à tous les suiveurs, mais rien n'arrive.",
            ],
            question: [
                "Will it confirm the write to its client?",
                "Va-t-il confirmer l'écriture à son client ?",
            ],
            choices: Choices::Texts(
                &[
                    ["Yes, because it is the leader", "Oui, puisqu'il est leader"],
                    [
                        "No, and it will step down as leader",
                        "Non, et il va renoncer à son rôle de leader",
                    ],
                ],
                1,
            ),
            actions: no_actions,
            is_question_ready: immediately,
            has_ended: |run| run.leaders().len() == 1,
            answer: |run| {
                let old = isolated_node(run);
                usize::from(run.node(old).commit == run.node_before(old).commit)
            },
            explanation: [
                "A leader confirms a write once it is committed, and for that a majority must have it on disk. This \
                 leader reaches no other node. It steps down after it has not heard from a majority for the length of \
                 an election timeout, so that its clients do not wait forever. This extension of Raft is called \
                 check-quorum.",
                "Un leader confirme une écriture dès qu'elle est validée, et pour cela une majorité doit l'avoir sur \
                 disque. Ce leader n'atteint aucun autre nœud. Il renonce à son rôle s'il n'a pas reçu de réponse \
                 d'une majorité pendant la durée d'un délai d'élection, pour que ses clients n'attendent pas \
                 indéfiniment. Cette extension de Raft s'appelle « check-quorum ».",
            ],
        },
        Part {
            text: [
                "The links are back. At one index, the old leader has a different entry than the other nodes.",
                "Les liaisons reviennent. À un même index, l'ancien leader a une autre entrée que les autres nœuds.",
            ],
            question: [
                "What happens to the old leader's entry?",
                "Que devient l'entrée de l'ancien leader ?",
            ],
            choices: Choices::Texts(
                &[
                    ["The others copy it", "Les autres la copient"],
                    ["It is deleted", "Elle est supprimée"],
                    ["Both entries stay", "Les deux entrées restent"],
                ],
                1,
            ),
            actions: |run| vec![format!("0:heal:{}", isolated_node(run))],
            is_question_ready: immediately,
            has_ended: |run| {
                let old = isolated_node(run);
                run.node(old).leader == Some(run.leader())
                    && run.last_entry(old) == run.last_entry(run.leader())
            },
            answer: |run| {
                let old = isolated_node(run);
                let before = run.node_before(old).log.last().expect("it has taken a write");
                usize::from(!run.node(old).log.contains(before))
            },
            explanation: [
                "Where the logs differ, the leader's entries replace those of the followers. The deleted entry was not \
                 committed, so no confirmed write is lost.",
                "Là où les journaux diffèrent, les entrées du leader remplacent celles des suiveurs. L'entrée \
                 supprimée n'était pas validée : aucune écriture confirmée n'est perdue.",
            ],
        },
    ],
};

/// The node that was cut off when the part began: the leader of an earlier term, or a node without a leader.
fn isolated_node(run: &PartRun<'_>) -> NodeId {
    if let [_, old] = run.leaders_before()[..] {
        return old;
    }
    let latest = run.nodes().map(|node| run.node_before(node).term).max();
    let is_isolated = |node: &NodeId| {
        let view = run.node_before(*node);
        Some(view.term) < latest || view.leader.is_none() && view.role != Role::Leader
    };
    run.nodes().find(is_isolated).expect("one node was cut off")
}
