//! The same partition in a leader-based store and in a leaderless store, and what the CAP theorem says about both.

use engine::OperationResult;
use kernel::NodeId;

use super::{Choices, INTRODUCTION, Part, Story, immediately, part_run::PartRun};

pub(super) static STORY: Story = Story {
    id: "cap",
    title: ["Refuse, or accept and merge", "Refuser, ou accepter et fusionner"],
    summary: [
        "The same partition in two stores. One refuses some clients, the other accepts everything: the CAP theorem.",
        "La même partition dans deux bases. L'une refuse des clients, l'autre accepte tout : le théorème CAP.",
    ],
    scenario: "--seed 5 --no-faults --nodes 5 --spares 0 --clients 2 --keys 1 --scripted-clients --sessions-percent 0",
    later_scenario: Some((
        2,
        "--system dynamo --seed 5 --no-faults --nodes 5 --clients 2 --keys 1 --scripted-clients",
    )),
    parts: &[
        Part {
            text: [
                "A replicated key/value store. Its five nodes have a leader, which needs a majority for every write: \
                 three nodes.",
                "Une base clé-valeur répliquée. Ses cinq nœuds ont un leader, et il lui faut une majorité pour chaque \
                 écriture : trois nœuds.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "The network is cut in two: nodes 1 and 2 on one side, nodes 3, 4 and 5 on the other. Client 0 sends \
                 a write to node 1, and client 1 sends one to node 4.",
                "Le réseau est coupé en deux : les nœuds 1 et 2 d'un côté, les nœuds 3, 4 et 5 de l'autre. Le \
                 client 0 envoie une écriture au nœud 1, et le client 1 en envoie une au nœud 4.",
            ],
            question: WHO_IS_CONFIRMED,
            choices: Choices::Texts(CLIENTS, 1),
            actions: |_| partition("write"),
            is_question_ready: |run| run.elapsed_ms() > 20,
            has_ended: have_both_ended,
            answer: confirmed,
            explanation: [
                "Nodes 1 and 2 are not a majority, so nobody on their side can confirm a write. This keeps the data \
                 consistent: there is never a second value that contradicts the first one. The price is that client 0 \
                 is not served, although two healthy nodes are in reach.",
                "Les nœuds 1 et 2 ne sont pas une majorité : de leur côté, personne ne peut confirmer une écriture. \
                 Ainsi, les données restent cohérentes : aucune seconde valeur ne contredit jamais la première. Le \
                 prix à payer : le client 0 n'est pas servi, alors que deux nœuds en bonne santé sont à sa portée.",
            ],
        },
        Part {
            text: [
                "Now a leaderless store. Three of its nodes store key0; dashed lines lead to them. A write needs \
                 two nodes, and if those three cannot be reached, any others will do.",
                "Voici une base sans leader. Trois de ses nœuds stockent key0 ; des pointillés y mènent. Une écriture \
                 a besoin de deux nœuds, et si ces trois-là sont injoignables, n'importe quels autres conviennent.",
            ],
            has_ended: |run| run.elapsed_ms() > 1_500,
            ..INTRODUCTION
        },
        Part {
            text: [
                "The same partition, and the same two writes to key0.",
                "La même partition, et les deux mêmes écritures de key0.",
            ],
            question: WHO_IS_CONFIRMED,
            choices: Choices::Texts(CLIENTS, 2),
            actions: |_| partition("write"),
            is_question_ready: immediately,
            has_ended: have_both_ended,
            answer: confirmed,
            explanation: [
                "Each side finds two nodes. When a replica cannot be reached, a fallback node keeps the value for it. \
                 This is called a hint. So both clients are served, but now the two sides have different values.",
                "Chaque côté trouve deux nœuds. Quand un réplica est injoignable, un nœud de secours garde la valeur \
                 pour lui. C'est ce qu'on appelle un « hint ». Les deux clients sont donc servis, mais les deux côtés \
                 ont maintenant des valeurs différentes.",
            ],
        },
        Part {
            text: [
                "The partition ends. The nodes notice that their data differs, and deliver their hints.",
                "La partition prend fin. Les nœuds remarquent que leurs données diffèrent, et livrent leurs « hints ».",
            ],
            question: [
                "What will the nodes that store key0 have in the end?",
                "Qu'auront finalement les nœuds qui stockent key0 ?",
            ],
            choices: Choices::Texts(
                &[
                    ["Nothing", "Rien"],
                    ["The later value", "La valeur la plus récente"],
                    ["Both values", "Les deux valeurs"],
                ],
                2,
            ),
            actions: |_| vec!["0:heal:1".to_owned(), "0:heal:2".to_owned()],
            is_question_ready: immediately,
            has_ended: |run| have_merged(run, 2),
            answer: |run| values(run, run.nodes()).first().map_or(0, Vec::len),
            explanation: [
                "Neither client had seen the other one's write, so the store cannot know which value is right. It \
                 keeps both, side by side, and loses nothing. Such values are called siblings.",
                "Aucun des clients n'avait vu l'écriture de l'autre : la base ne peut pas savoir quelle valeur est la \
                 bonne. Elle garde les deux, côte à côte, et ne perd rien. On appelle ces valeurs des « siblings ».",
            ],
        },
        Part {
            text: [
                "Client 0 reads key0 and gets both values. Then it writes a third one.",
                "Le client 0 lit key0 et reçoit les deux valeurs. Puis il en écrit une troisième.",
            ],
            question: [
                "How many values will key0 have in the end?",
                "Combien de valeurs key0 aura-t-elle finalement ?",
            ],
            choices: Choices::Texts(
                &[["None", "Aucune"], ["One", "Une"], ["Two", "Deux"], ["Three", "Trois"]],
                1,
            ),
            actions: |_| vec!["0:read:0@1".to_owned(), "900:write:0@1".to_owned()],
            is_question_ready: immediately,
            has_ended: |run| have_merged(run, 1),
            answer: |run| values(run, run.nodes()).first().map_or(0, Vec::len),
            explanation: [
                "The client had seen both values, so its write replaces them. The two stores show \
                 the CAP theorem. While the network is cut, a store has to choose. Either it refuses some \
                 clients and stays consistent, like the first one, or it stays available to all and merges the \
                 differences later, like the second one. No code can avoid this choice, because neither side can find \
                 out what the other one does.",
                "Le client avait vu les deux valeurs : son écriture les remplace. Les deux bases illustrent \
                 le théorème CAP. Pendant que le réseau est coupé, une base doit choisir. Soit elle refuse des \
                 clients et reste cohérente, comme la première, soit elle reste disponible pour tous et fusionne les \
                 différences plus tard, comme la seconde. Aucun code n'échappe à ce choix, car aucun côté ne peut \
                 savoir ce que fait l'autre.",
            ],
        },
    ],
};

const WHO_IS_CONFIRMED: [&str; 2] = ["Who gets a confirmation?", "Qui reçoit une confirmation ?"];

const CLIENTS: &[[&str; 2]] = &[
    ["Only client 0", "Seulement le client 0"],
    ["Only client 1", "Seulement le client 1"],
    ["Both clients", "Les deux clients"],
    ["Neither of them", "Aucun des deux"],
];

/// Cuts nodes 1 and 2 off from the others, and lets a client on each side do something.
fn partition(action: &str) -> Vec<String> {
    let pairs = [1, 2].into_iter().flat_map(|one| [3, 4, 5].map(|other| (one, other)));
    let cuts = pairs.map(|(one, other)| format!("0:cut:{one}-{other}"));
    cuts.chain([format!("10:{action}:0@1"), format!("10:{action}:1@4")]).collect()
}

fn is_confirmed(run: &PartRun<'_>, client: usize) -> bool {
    run.client(client).outcome() == Some(OperationResult::Done)
}

fn have_both_ended(run: &PartRun<'_>) -> bool {
    [0, 1].into_iter().all(|client| {
        let client = run.client(client);
        client.operation.is_none() && client.last_result.is_some()
    })
}

/// The index of the right choice among [`CLIENTS`].
fn confirmed(run: &PartRun<'_>) -> usize {
    match (is_confirmed(run, 0), is_confirmed(run, 1)) {
        (true, false) => 0,
        (false, true) => 1,
        (true, true) => 2,
        (false, false) => 3,
    }
}

/// The values on each node that stores the key.
fn values(run: &PartRun<'_>, nodes: impl Iterator<Item = NodeId>) -> Vec<Vec<u64>> {
    let states = nodes.filter_map(|node| Some((node, run.node(node).store.as_ref()?)));
    let keys = states.map(|(node, state)| (node, &state.keys[0]));
    keys.filter(|(node, key)| key.replicas.contains(node))
        .map(|(_, key)| key.values.clone())
        .collect()
}

/// True if all replicas store the same `count` siblings, and no node still holds a hint.
fn have_merged(run: &PartRun<'_>, count: usize) -> bool {
    let values = values(run, run.nodes());
    let has_hint =
        |node: NodeId| run.node(node).store.as_ref().is_some_and(|state| state.keys[0].is_hint);
    values.iter().all(|siblings| siblings.len() == count && *siblings == values[0])
        && !run.nodes().any(has_hint)
}
