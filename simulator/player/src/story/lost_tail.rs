//! A node restarts without the end of its log, which it has acknowledged, and therefore must not vote.

use kernel::{NodeId, Role};

use super::{Choices, INTRODUCTION, Part, Story, immediately, no_actions};
use crate::timeline::ProcessState;

pub(super) static STORY: Story = Story {
    id: "lost-tail",
    title: ["The damaged log", "Le journal endommagé"],
    summary: [
        "A node restarts, and may have lost entries that it has acknowledged. Its vote could now cause the loss of a \
         write.",
        "Un nœud redémarre, et a peut-être perdu des entrées qu'il a acquittées. Sa voix pourrait maintenant causer la \
         perte d'une écriture.",
    ],
    scenario: "--seed 6 --no-faults --nodes 3 --spares 0 --clients 1 --scripted-clients --max-value-bytes 3000",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "Three nodes, each with a log on its own disk.",
                "Trois nœuds, chacun avec un journal sur son propre disque.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "All nodes store a write. One follower crashes, and a bit flips at the end of its log. The leader \
                 crashes too. Then the follower restarts.",
                "Tous les nœuds stockent une écriture. Un suiveur tombe en panne, et un bit s'inverse à la fin de son \
                 journal. Le leader tombe en panne, et le suiveur redémarre.",
            ],
            question: [
                "The end of its log is damaged. What will the node do?",
                "La fin de son journal est endommagée. Que va faire le nœud ?",
            ],
            choices: Choices::Texts(
                &[
                    ["Delete the damaged part and carry on", "Supprimer cette fin et continuer"],
                    ["Refuse to start", "Refuser de démarrer"],
                    ["Follow a leader, but not vote", "Suivre un leader, mais ne pas voter"],
                ],
                2,
            ),
            actions: |run| {
                let leader = run.leader();
                let damaged = run.nodes_except(&[leader])[0];
                vec![
                    format!("0:write:0@{leader}"),
                    format!("150:power-cut:{damaged}"),
                    format!("155:flip-bit:{damaged}"),
                    format!("200:power-cut:{leader}"),
                    format!("210:restart:{damaged}"),
                ]
            },
            is_question_ready: immediately,
            has_ended: |run| {
                let is_running = |node: NodeId| run.node(node).state != ProcessState::Down;
                run.elapsed_ms() > 205
                    && run.nodes().filter(|node| is_running(*node)).count() == 2
                    && !run.nodes().any(|node| run.node(node).state == ProcessState::Starting)
            },
            answer: |run| {
                let has_node = |is_wanted: fn(&crate::timeline::NodeView) -> bool| {
                    run.nodes().any(|node| is_wanted(run.node(node)))
                };
                if has_node(|view| view.is_log_uncertain) {
                    2
                } else {
                    usize::from(has_node(|view| view.state == ProcessState::LogLost))
                }
            },
            explanation: [
                "The node has acknowledged the damaged entry, and the leader may have committed it because of that. So \
                 the node copies the entry from a leader, and does not vote until then. The Raft paper \
                 assumes that disks lose nothing; this rule is archipel's.",
                "Le nœud a acquitté l'entrée endommagée, et le leader l'a peut-être validée grâce à cela. Le nœud doit \
                 donc copier l'entrée depuis un leader, et ne vote pas avant. \
                 L'article sur Raft suppose que les disques ne perdent rien ; cette règle est celle d'archipel.",
            ],
        },
        Part {
            text: [
                "Two of three nodes are running. The one with the undamaged log has every entry, and its election \
                 timeout expires.",
                "Deux nœuds sur trois sont en marche. Celui dont le journal est intact a toutes les entrées, et son \
                 délai d'élection expire.",
            ],
            question: [
                "Can it become the leader while the third node is down?",
                "Peut-il devenir leader tant que le troisième nœud est en panne ?",
            ],
            choices: Choices::Texts(&[["Yes", "Oui"], ["No", "Non"]], 1),
            actions: no_actions,
            is_question_ready: |run| {
                run.nodes().any(|node| run.node(node).role == Role::PreCandidate)
            },
            has_ended: |run| run.elapsed_ms() > 700 || !run.leaders().is_empty(),
            answer: |run| usize::from(run.leaders().is_empty()),
            explanation: [
                "It needs a second vote, and the node with the damaged log does not vote. In another run, a committed \
                 write might have been only on that node and on the crashed leader. Its vote could then elect a leader \
                 without this write. The cluster waits rather than risk losing a write.",
                "Il lui faut une deuxième voix, et le nœud au journal endommagé ne vote pas. Dans une autre exécution, \
                 une écriture validée aurait pu se trouver seulement sur ce nœud et sur le leader en panne. Sa voix \
                 pourrait alors faire élire un leader sans cette écriture. Pour ne perdre aucune écriture, le cluster \
                 attend.",
            ],
        },
        Part {
            text: ["The third node restarts.", "Le troisième nœud redémarre."],
            question: [
                "Will the node with the damaged log ever vote again?",
                "Le nœud au journal endommagé votera-t-il de nouveau un jour ?",
            ],
            choices: Choices::Texts(
                &[
                    ["No, never", "Non, jamais"],
                    ["Yes, once it has caught up", "Oui, dès qu'il aura rattrapé son retard"],
                ],
                1,
            ),
            actions: |run| {
                let down = run.nodes().filter(|node| run.node(*node).state == ProcessState::Down);
                down.map(|node| format!("0:restart:{node}")).collect()
            },
            is_question_ready: immediately,
            has_ended: |run| {
                let has_leader = run.nodes().any(|node| run.node(node).role == Role::Leader);
                has_leader && !run.nodes().any(|node| run.node(node).is_log_uncertain)
            },
            answer: |run| usize::from(!run.nodes().any(|node| run.node(node).is_log_uncertain)),
            explanation: [
                "The other two nodes elect a leader, which sends the missing entries to the damaged node. Once the \
                 node has everything on disk that it may ever have acknowledged, it votes again.",
                "Les deux autres nœuds élisent un leader, qui lui envoie les entrées manquantes. Dès que le nœud a sur \
                 disque tout ce qu'il a pu acquitter, il vote de nouveau.",
            ],
        },
    ],
};
