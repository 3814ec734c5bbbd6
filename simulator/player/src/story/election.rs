//! An election: an election timeout expires, a node becomes a candidate, and a majority makes it the leader.

use kernel::Role;

use super::{Choices, Part, Story, immediately, no_actions};
use crate::timeline::{ProcessState, index_of};

pub(super) static STORY: Story = Story {
    id: "election",
    title: ["An election", "Une élection"],
    summary: [
        "Three nodes start and elect a leader. Then the leader crashes.",
        "Trois nœuds démarrent et élisent un leader. Puis le leader tombe en panne.",
    ],
    scenario: "--seed 9 --no-faults --nodes 3 --spares 0 --clients 1 --scripted-clients",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "Three nodes start as followers. Each waits for a leader until its election timeout expires, a random \
                 time between 150 and 300 ms. The ring around a node shows the time that is left.",
                "Trois nœuds démarrent comme suiveurs. Chacun attend un leader jusqu'à l'expiration de son délai \
                 d'élection, tiré au hasard entre 150 et 300 ms. L'anneau autour d'un nœud montre ce qu'il en reste.",
            ],
            question: ["Which node will be the leader?", "Quel nœud sera le leader ?"],
            choices: Choices::Nodes,
            actions: no_actions,
            is_question_ready: |run| {
                run.nodes().all(|node| run.node(node).state == ProcessState::Up)
            },
            has_ended: |run| !run.leaders().is_empty(),
            answer: |run| run.leaders().first().map_or(usize::MAX, |node| index_of(*node)),
            explanation: [
                "The election timeout of this node expired first. The node became a candidate in a new term, voted for \
                 itself and requested the votes of the others. Two of three votes are a majority.",
                "Le délai d'élection de ce nœud a expiré en premier. Le nœud est devenu candidat pour un nouveau \
                 mandat (« term »), a voté pour lui-même et a demandé leur voix aux autres. Deux voix sur trois font \
                 une majorité.",
            ],
        },
        Part {
            text: [
                "The leader crashes. Two nodes remain, and two of three are still a majority.",
                "Le leader tombe en panne. Il reste deux nœuds, et deux sur trois font toujours une majorité.",
            ],
            question: ["What will the other two do?", "Que vont faire les deux autres ?"],
            choices: Choices::Texts(
                &[
                    ["Wait until the leader is back", "Attendre le retour du leader"],
                    ["Elect one of them", "Élire l'un d'eux"],
                    ["Both become leaders", "Devenir leaders tous les deux"],
                ],
                1,
            ),
            actions: |run| vec![format!("0:power-cut:{}", run.leader())],
            is_question_ready: immediately,
            has_ended: |run| !run.leaders().is_empty() && run.elapsed_ms() > 50,
            answer: |run| run.leaders().len(),
            explanation: [
                "The nodes no longer receive the leader's heartbeats, so their election timeouts expire. One of them \
                 becomes a candidate in the next term, and the other votes for it. This takes less than half a second, \
                 and clients notice nothing else.",
                "Les nœuds ne reçoivent plus les battements de cœur (heartbeats) du leader, et leurs délais d'élection \
                 expirent. L'un d'eux devient candidat pour le mandat suivant, et l'autre vote pour lui. Cela prend \
                 moins d'une demi-seconde, et les clients ne remarquent rien d'autre.",
            ],
        },
        Part {
            text: [
                "The first leader restarts. It reads its term, its vote and its log from its disk.",
                "Le premier leader redémarre. Il relit son mandat, sa voix et son journal sur disque.",
            ],
            question: [
                "Which node will be the leader now?",
                "Quel nœud sera maintenant le leader ?",
            ],
            choices: Choices::Nodes,
            actions: |run| {
                let down = run.nodes().filter(|node| run.node(*node).state == ProcessState::Down);
                down.map(|node| format!("0:restart:{node}")).collect()
            },
            is_question_ready: |run| {
                run.nodes().all(|node| run.node(node).state == ProcessState::Up)
            },
            has_ended: |run| {
                let has_leader = |node| {
                    let view = run.node(node);
                    view.role == Role::Leader
                        || view.state == ProcessState::Up && view.leader.is_some()
                };
                run.nodes().all(has_leader)
            },
            answer: |run| index_of(run.leader()),
            explanation: [
                "The restarted node receives a heartbeat of a later term, and follows the leader of that term. A \
                 leader remains the leader as long as a majority receives its heartbeats.",
                "Le nœud redémarré reçoit un message d'un mandat plus récent, et suit le leader de ce mandat. Un \
                 leader le reste tant qu'une majorité reçoit ses battements de cœur.",
            ],
        },
    ],
};
