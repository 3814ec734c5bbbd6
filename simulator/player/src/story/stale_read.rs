//! A stale read: the client decides whether it accepts a stale value.

use engine::OperationResult;
use kernel::NodeId;

use super::{Choices, INTRODUCTION, Part, Story, immediately, part_run::PartRun};
use crate::client_view::read_values;

pub(super) static STORY: Story = Story {
    id: "stale-read",
    title: ["A stale read", "Une lecture périmée"],
    summary: [
        "A node that is cut off still has an old value. The client decides whether it accepts that.",
        "Un nœud isolé a encore une ancienne valeur. C'est au client de décider s'il l'accepte.",
    ],
    scenario: "--seed 8 --no-faults --nodes 3 --spares 0 --clients 2 --scripted-clients --sessions-percent 0",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "Three nodes, and two clients of a key/value store.",
                "Trois nœuds, et deux clients d'une base clé-valeur.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "Client 0 writes a first value. One follower is cut off from the others. Client 0 writes a second \
                 value.",
                "Le client 0 écrit une première valeur. Un suiveur est isolé. Le client 0 écrit une deuxième valeur.",
            ],
            question: [
                "Will the second write be committed?",
                "La deuxième écriture sera-t-elle validée ?",
            ],
            choices: Choices::Texts(
                &[
                    ["Yes: two of three are enough", "Oui : deux sur trois suffisent"],
                    ["No: one node does not have it", "Non : un nœud ne l'a pas"],
                ],
                0,
            ),
            actions: |run| {
                let leader = run.leader();
                let isolated = run.nodes_except(&[leader])[0];
                vec![
                    format!("0:write:0@{leader}"),
                    format!("150:cut:{isolated}"),
                    format!("160:write:0@{leader}"),
                ]
            },
            is_question_ready: immediately,
            has_ended: |run| run.elapsed_ms() > 160 && run.client(0).operation.is_none(),
            answer: |run| usize::from(run.client(0).outcome() != Some(OperationResult::Done)),
            explanation: [
                "A majority has it on disk, so it is committed. The third node still has the first value, and does not \
                 know about the second one.",
                "Une majorité l'a sur disque : elle est validée. Le troisième nœud a encore la première valeur, et ne \
                 connaît pas la deuxième.",
            ],
        },
        Part {
            text: [
                "Client 1 reads the same key from the node that is cut off, and accepts a stale value.",
                "Le client 1 lit la même clé sur le nœud isolé, et accepte une valeur périmée.",
            ],
            question: ["What does it get?", "Que reçoit-il ?"],
            choices: Choices::Texts(
                &[
                    ["The first value", "La première valeur"],
                    ["The second value", "La deuxième valeur"],
                    ["An error", "Une erreur"],
                ],
                0,
            ),
            actions: |run| vec![format!("40:stale-read:1@{}", isolated_node(run))],
            is_question_ready: |run| run.elapsed_ms() < 40,
            has_ended: |run| run.has_read_stale_value(),
            answer: result_of_read,
            explanation: [
                "The node responds at once with the value that it has. Stale reads are fast, and work without a \
                 connection to the other nodes. They are good enough for the number of visitors of a page, but not for \
                 the balance of an account.",
                "Le nœud répond aussitôt avec la valeur qu'il a. Les lectures périmées sont rapides, et possibles même \
                 sans connexion avec les autres nœuds. Elles suffisent pour le nombre de visiteurs d'une page, mais \
                 pas pour le solde d'un compte.",
            ],
        },
        Part {
            text: [
                "Client 1 reads from the same node again. Now it requires the latest value (a linearizable read).",
                "Le client 1 lit de nouveau sur le même nœud. Cette fois, il exige la dernière valeur (une lecture \
                 linéarisable).",
            ],
            question: ["What does it get?", "Que reçoit-il ?"],
            choices: Choices::Texts(
                &[
                    ["The first value", "La première valeur"],
                    ["The second value", "La deuxième valeur"],
                    ["An error", "Une erreur"],
                ],
                2,
            ),
            actions: |run| vec![format!("0:read:1@{}", isolated_node(run))],
            is_question_ready: immediately,
            has_ended: |run| run.elapsed_ms() > 10 && run.client(1).operation.is_none(),
            answer: result_of_read,
            explanation: [
                "The node must ask the leader for the commit index (the read index). It cannot reach the leader, so it \
                 waits, and then returns an error. That is better than a wrong value.",
                "Le nœud doit demander au leader jusqu'où le journal est validé (l'index de lecture). Il ne peut pas \
                 le joindre : il attend, puis renvoie une erreur. Cela vaut mieux qu'une valeur fausse.",
            ],
        },
    ],
};

/// The choice that says what client 1 has got: the first value, the second value, or an error.
fn result_of_read(run: &PartRun<'_>) -> usize {
    let client = run.client(1);
    if client.outcome() == Some(OperationResult::Refused) {
        return 2;
    }
    let read = client.caption.as_ref().and_then(|caption| read_values(&caption.result));
    let mut writes = run.node(run.leader()).log.iter().filter_map(|entry| entry.write.as_ref());
    writes.position(|write| read == Some(&[write.value.to_string()])).unwrap_or(usize::MAX)
}

/// The node that is cut off, which has the shortest log.
fn isolated_node(run: &PartRun<'_>) -> NodeId {
    run.nodes().min_by_key(|node| run.last_entry(*node)).expect("a cluster has nodes")
}
