//! A split vote: there are two candidates at the same time, and neither gets a majority.

use kernel::Role;

use super::{Choices, INTRODUCTION, Part, Story, immediately, no_actions};

pub(super) static STORY: Story = Story {
    id: "split-vote",
    title: ["A split vote", "Un partage des voix"],
    summary: [
        "Two nodes become candidates at the same time, and neither gets a majority. The cluster recovers by itself.",
        "Deux nœuds deviennent candidats en même temps, et aucun n'obtient de majorité. Le cluster s'en sort tout \
         seul.",
    ],
    scenario: "--seed 3 --no-faults --nodes 4 --spares 0 --clients 1 --scripted-clients",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "This cluster has four nodes. A majority is more than half of them: three.",
                "Ce cluster a quatre nœuds. Une majorité, c'est plus de la moitié, donc trois.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "The leader, node {leader}, crashes. Three nodes are left, so a new leader needs all three votes. The \
                 election timeouts of two nodes expire at the same moment.",
                "Le leader, le nœud {leader}, tombe en panne. Il reste trois nœuds : un nouveau leader a besoin de \
                 leurs trois voix. Les délais d'élection de deux nœuds expirent au même moment.",
            ],
            question: [
                "How many leaders will this election produce?",
                "Combien de leaders cette élection va-t-elle produire ?",
            ],
            choices: Choices::Texts(&[["None", "Aucun"], ["One", "Un"], ["Two", "Deux"]], 0),
            actions: |run| {
                let leader = run.leader();
                let timeouts = run
                    .nodes_except(&[leader])
                    .into_iter()
                    .take(2)
                    .map(|node| format!("170:expire-timer:{node}"));
                std::iter::once(format!("0:power-cut:{leader}")).chain(timeouts).collect()
            },
            is_question_ready: |run| {
                let is_candidate = |node: &kernel::NodeId| run.node(*node).role == Role::Candidate;
                run.nodes().filter(is_candidate).count() == 2
            },
            has_ended: |run| {
                let latest_term = run.nodes().map(|node| run.node_before(node).term).max();
                let starts_next_election = |node| {
                    let view = run.node(node);
                    view.role == Role::PreCandidate && Some(view.term) > latest_term
                };
                !run.leaders().is_empty() || run.nodes().any(starts_next_election)
            },
            answer: |run| run.leaders().len(),
            explanation: [
                "Each candidate voted for itself, and the third node voted for the candidate whose request arrived \
                 first. Neither got three votes, so this term has no leader. That is harmless: only a term with two \
                 leaders would be dangerous.",
                "Chaque candidat a voté pour lui-même, et le troisième nœud pour le premier dont il a reçu la demande. \
                 Aucun n'a obtenu trois voix : ce mandat n'a pas de leader. C'est sans conséquence : seul un mandat \
                 avec deux leaders serait dangereux.",
            ],
        },
        Part {
            text: [
                "Every running node has chosen a new random election timeout. The crashed node stays down.",
                "Chaque nœud en marche a tiré au hasard un nouveau délai d'élection. L'ancien leader reste en panne.",
            ],
            question: [
                "Will the three nodes elect a leader?",
                "Les trois nœuds vont-ils élire un leader ?",
            ],
            choices: Choices::Texts(
                &[
                    ["Yes, in a later term", "Oui, dans un mandat ultérieur"],
                    [
                        "No, the fourth node must come back first",
                        "Non, le quatrième nœud doit d'abord revenir",
                    ],
                ],
                0,
            ),
            actions: no_actions,
            is_question_ready: immediately,
            has_ended: |run| !run.leaders().is_empty(),
            answer: |run| usize::from(run.leaders().is_empty()),
            explanation: [
                "Sooner or later, one election timeout expires well before the others. That node gets all three votes \
                 before another node becomes a candidate. Several split votes in a row are possible, but quickly \
                 become unlikely.",
                "Tôt ou tard, un délai d'élection expire nettement avant les autres. Ce nœud obtient les trois voix \
                 avant qu'un autre ne devienne candidat. Plusieurs partages des voix de suite sont possibles, mais \
                 vite improbables.",
            ],
        },
    ],
};
