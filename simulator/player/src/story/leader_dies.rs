//! The leader crashes during a write, and the client sends its request again. The request's number (its idempotency
//! key) prevents a second effect.

use super::{Choices, INTRODUCTION, Part, Story, immediately, no_actions};

pub(super) static STORY: Story = Story {
    id: "leader-dies",
    title: ["The leader crashes during a write", "Une panne pendant une écriture"],
    summary: [
        "A client gets no response and sends its write again. Does the write take effect once or twice?",
        "Un client ne reçoit pas de réponse et renvoie son écriture. Prend-elle effet une fois ou deux fois ?",
    ],
    scenario: "--seed 7 --no-faults --nodes 3 --spares 0 --clients 1 --scripted-clients --sessions-percent 100",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "Three nodes elect a leader. The client below them numbers its requests: #1, #2 and so on.",
                "Trois nœuds élisent un leader. Le client, en dessous, numérote ses requêtes : #1, #2, et ainsi de \
                 suite.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "The client sends write #1 to the leader, node {leader}. The leader appends it to its log, sends it to \
                 the followers, and crashes before it responds.",
                "Le client envoie l'écriture #1 au leader, le nœud {leader}. Le leader l'ajoute à son journal, \
                 l'envoie aux suiveurs, et tombe en panne avant de répondre.",
            ],
            question: [
                "The client gets no response. What does it know about its write?",
                "Le client ne reçoit pas de réponse. Que sait-il de son écriture ?",
            ],
            choices: Choices::Texts(
                &[
                    ["It took effect", "Elle a pris effet"],
                    ["It did not take effect", "Elle n'a pas pris effet"],
                    ["Nothing", "Rien"],
                ],
                2,
            ),
            actions: |run| {
                let leader = run.leader();
                vec![format!("0:write:0@{leader}"), format!("12:power-cut:{leader}")]
            },
            is_question_ready: immediately,
            has_ended: |run| !run.leaders().is_empty() && run.elapsed_ms() > 20,
            answer: |run| if run.client(0).operation.is_some() { 2 } else { 0 },
            explanation: [
                "Both followers have the entry, so this write will survive. If the leader had crashed ten milliseconds \
                 earlier, no other node would have it. The client cannot tell these cases apart: a timeout does not \
                 mean that a request had no effect.",
                "Les deux suiveurs ont l'entrée : cette écriture va survivre. Avec une panne dix millisecondes plus \
                 tôt, aucun autre nœud ne l'aurait. Le client ne peut pas distinguer ces deux cas : un délai dépassé \
                 ne veut pas dire qu'une requête n'a eu aucun effet.",
            ],
        },
        Part {
            text: [
                "Node {leader} is the new leader, and has the write in its log. After a second without a response, the \
                 client sends write #1 again, to another node.",
                "Le nœud {leader} est le nouveau leader, et a l'écriture dans son journal. Après une seconde sans \
                 réponse, le client renvoie l'écriture #1 à un autre nœud.",
            ],
            question: [
                "How many times will the write take effect?",
                "Combien de fois l'écriture prendra-t-elle effet ?",
            ],
            choices: Choices::Texts(&[["Once", "Une fois"], ["Twice", "Deux fois"]], 0),
            actions: no_actions,
            is_question_ready: |run| run.has_sent_request(),
            has_ended: |run| run.client(0).operation.is_none() && run.has_recognized_retry(),
            answer: |run| usize::from(!run.has_recognized_retry()),
            explanation: [
                "The log contains the write twice, but each node stores the numbers of the requests that it has \
                 applied. It finds #1 among them, changes nothing, and returns the first response. Such a number is \
                 called an idempotency key. It makes retries safe.",
                "Le journal contient l'écriture deux fois, mais chaque nœud stocke les numéros des requêtes \
                 appliquées. Il y trouve #1, ne change rien, et renvoie la première réponse. Ce numéro est une clé \
                 d'idempotence : grâce à elle, on peut réessayer sans danger.",
            ],
        },
    ],
};
