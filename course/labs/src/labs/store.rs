//! The labs that build a replicated store.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    action::{Action, ActionKind, NodeAction},
    options::{LatencyDistribution, Nemesis, Options},
    workloads::WorkloadKind,
};

use crate::{Lab, StarterFailure};

pub(super) const LABS: &[Lab] = &[ONE_NODE, SHARDS, PRIMARY_BACKUP, QUORUMS, BASKET];

/// Four seconds of requests from two clients at each node, with faults that come and go.
fn run(workload: WorkloadKind, node_count: usize, nemeses: &[Nemesis]) -> Options {
    Options {
        concurrency: 2 * node_count,
        rate: 40.0,
        time_limit_ns: 4 * SECOND_NS,
        latency_ns: 3 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: 500 * MILLISECOND_NS,
        ..Options::new(workload, node_count)
    }
}

/// The same run, in which a node loses power after so many seconds and stays down until the requests have ended.
fn with_stop(options: Options, node: usize, seconds: u64) -> Options {
    let kind = ActionKind::Node(NodeAction::Kill, node);
    Options { actions: vec![Action { at_ns: seconds * SECOND_NS, kind }], ..options }
}

const UNRELIABLE: &[Nemesis] = &[Nemesis::Loss, Nemesis::Reorder, Nemesis::Duplicate];

const ONE_NODE: Lab = Lab {
    name: "one-node",
    title: ["A store on one node", "Un stockage sur un seul nœud"],
    page: "store-labs/one-node",
    source: source!("one_node"),
    starter_failure: Some(StarterFailure { scene: "compare-and-set", rule: "compare-and-set" }),
    scenes: &[("store", &["one-node"])],
    runs: &[|| Options {
        concurrency: 6,
        rate: 200.0,
        key_count: Some(2),
        ..run(WorkloadKind::LinKv, 1, &[Nemesis::Kill])
    }],
    seeds: 10,
    supplied: &[],
    hints: &[
        [
            "Begin with `cas`, in memory: compare, and if the value fits, call `put`. The disk comes afterwards.",
            "Commencez par `cas`, en mémoire : comparez, et si la valeur convient, appelez `put`. Le disque vient \
             ensuite.",
        ],
        [
            "Every change goes through `put`, so one record there is enough. Recovery applies the records in their \
             order, and writes no new ones.",
            "Toute modification passe par `put` : un enregistrement à cet endroit suffit. La reprise applique les \
             enregistrements dans l'ordre, sans en écrire de nouveaux.",
        ],
        [
            "Change the map at once, so that the next request sees the change. Only the reply waits for the disk.",
            "Modifiez la table tout de suite, pour que la requête suivante voie le changement. Seule la réponse \
             attend le disque.",
        ],
        [
            "Let every reply wait for the flush, also that of a read or of a refused `cas`. If nothing is left to \
             flush, the library runs your action at once.",
            "Faites attendre le flush à toutes les réponses, même celles d'une lecture ou d'un `cas` refusé. S'il ne \
             reste rien à écrire, la bibliothèque lance votre action aussitôt.",
        ],
    ],
    explanations: &[
        ("compare-and-set", "storage/last-ticket"),
        ("atomic-cas", "storage/last-ticket"),
        ("durable-write", "storage/saved"),
        ("durable-read", "storage/saved"),
        ("not-linearizable", "consistency/one-order"),
    ],
};

const SHARDS: Lab = Lab {
    name: "shards",
    title: ["Shards", "Le partitionnement"],
    page: "store-labs/shards",
    source: source!("shards"),
    starter_failure: Some(StarterFailure { scene: "even-shares", rule: "balance" }),
    scenes: &[("store", &["shards"])],
    runs: &[
        || run(WorkloadKind::Shards, 3, &[Nemesis::Kill, Nemesis::Loss]),
        || with_stop(run(WorkloadKind::Shards, 3, &[]), 2, 1),
    ],
    seeds: 4,
    supplied: &[],
    hints: &[
        [
            "You need a hash that is the same in every process. Python has `hashlib.sha256`, and Node has \
             `createHash` in `node:crypto`. Python's own `hash` differs from one start to the next.",
            "Il vous faut un hachage identique dans tous les processus. Python a `hashlib.sha256`, et Node a \
             `createHash` dans `node:crypto`. Le `hash` de Python change à chaque démarrage.",
        ],
        [
            "The number of nodes must not enter the calculation. Hash the names of the nodes too, so that each has \
             its place on a ring, whatever the other nodes are.",
            "Le nombre de nœuds ne doit pas entrer dans le calcul. Hachez aussi les noms des nœuds : chacun a ainsi \
             sa place sur un anneau, quels que soient les autres.",
        ],
        [
            "Give each node 200 points, the hashes of \"n0 0\", \"n0 1\" and so on, and sort all of them. A key \
             belongs to the first point at or after its own hash, or else to the very first point.",
            "Donnez à chaque nœud 200 points, les hachages de \"n0 0\", \"n0 1\", etc., et triez-les tous. Une clé \
             appartient au premier point à partir de son propre hachage, ou à défaut au tout premier.",
        ],
    ],
    explanations: &[
        ("balance", "sharding/one-more"),
        ("few-moves", "sharding/one-more"),
        ("same-owner", "sharding/find-the-machine"),
        ("not-linearizable", "consistency/one-order"),
    ],
};

const PRIMARY_BACKUP: Lab = Lab {
    name: "primary-backup",
    title: ["Primary and backups", "Un primaire et ses secondaires"],
    page: "store-labs/primary-backup",
    source: source!("primary_backup"),
    starter_failure: Some(StarterFailure { scene: "overtaken-copy", rule: "copy-order" }),
    scenes: &[("store", &["primary-backup"])],
    runs: &[
        || with_stop(run(WorkloadKind::PrimaryBackup, 3, UNRELIABLE), 0, 3),
        || run(WorkloadKind::PrimaryBackup, 3, UNRELIABLE),
    ],
    seeds: 8,
    supplied: &[],
    hints: &[
        [
            "Begin with the backup. `applied` says which copy must come next. What should happen to a copy with a \
             lower number, and to one with a higher number?",
            "Commencez par le secondaire. `applied` indique quelle copie doit suivre. Que faire d'une copie dont le \
             numéro est plus petit, ou plus grand ?",
        ],
        [
            "Acknowledge an old copy without applying it. Keep an early one, and apply and acknowledge it when its \
             turn comes. You may also ignore it, because the primary will repeat it.",
            "Acquittez une ancienne copie sans l'appliquer. Gardez celle qui est en avance, puis appliquez-la et \
             acquittez-la à son tour. Vous pouvez aussi l'ignorer, car le primaire la renverra.",
        ],
        [
            "On the primary, use `node.call` with a timeout. Its callback gets `copy_ok`, or an error after the \
             timeout. In both cases, `src` is the backup. After an error, call again.",
            "Sur le primaire, utilisez `node.call` avec un délai. La fonction de rappel reçoit `copy_ok`, ou une \
             erreur après le délai. Dans les deux cas, `src` est le secondaire. Après une erreur, rappelez-le.",
        ],
        [
            "For each write, keep the set of backups that have not acknowledged it, and confirm when it is empty. \
             After `promote`, it is empty from the start.",
            "Pour chaque écriture, gardez l'ensemble des secondaires qui ne l'ont pas acquittée, et confirmez quand \
             il est vide. Après `promote`, il l'est dès le départ.",
        ],
    ],
    explanations: &[
        ("copy-order", "replication/whose-version"),
        ("nodes-disagree", "replication/whose-version"),
        ("resend-copy", "messages/have-i-paid"),
        ("confirm-after-copies", "replication/confirmed-and-gone"),
        ("acknowledged-is-applied", "replication/confirmed-and-gone"),
        ("lost-write", "replication/confirmed-and-gone"),
    ],
};

const QUORUMS: Lab = Lab {
    name: "quorums",
    title: ["Quorums", "Les quorums"],
    page: "store-labs/quorums",
    source: source!("quorums"),
    starter_failure: Some(StarterFailure { scene: "late-set", rule: "keep-newest" }),
    scenes: &[("store", &["quorums"])],
    runs: &[
        || run(WorkloadKind::Quorums, 3, &[Nemesis::Kill, Nemesis::Reorder, Nemesis::Duplicate]),
        || run(WorkloadKind::Quorums, 3, &[Nemesis::Partition, Nemesis::Clock, Nemesis::Loss]),
        || with_stop(run(WorkloadKind::Quorums, 5, &[Nemesis::Clock]), 4, 1),
    ],
    seeds: 9,
    supplied: &[],
    hints: &[
        [
            "A majority is more than half of `node.ids`. Reads and writes have the same two rounds: `get` from a \
             majority, then `set` on a majority. Begin the second round in the callback of the first.",
            "Une majorité, c'est plus de la moitié de `node.ids`. Lectures et écritures font les deux mêmes tours : \
             `get` sur une majorité, puis `set` sur une majorité. Lancez le second dans la fonction de rappel du \
             premier.",
        ],
        [
            "A write takes the highest number of the first round, and adds 1. Two writes can find the same number, \
             even at the same node. The client's name and the `msg_id` together make a text that differs.",
            "Une écriture prend le plus grand nombre du premier tour, et ajoute 1. Deux écritures peuvent trouver le \
             même, y compris sur un même nœud. Le nom du client et le `msg_id` forment un texte qui les distingue.",
        ],
        [
            "A read sends the newest item that it found in a `set`, with the version unchanged. It answers only when \
             a majority has acknowledged that.",
            "Une lecture envoie dans un `set` la valeur la plus récente qu'elle a trouvée, sans changer sa version. \
             Elle ne répond qu'après l'acquittement d'une majorité.",
        ],
        [
            "If a round fails, answer with the error `TIMEOUT`. Error 11 would promise that nothing was written.",
            "Si un tour échoue, répondez par l'erreur `TIMEOUT`. L'erreur 11 promettrait que rien n'a été écrit.",
        ],
    ],
    explanations: &[
        ("write-quorum", "consistency/how-many"),
        ("read-quorum", "consistency/how-many"),
        ("write-back", "consistency/how-many"),
        ("higher-version", "distributed-systems/who-was-first"),
        ("unknown-outcome", "messages/have-i-paid"),
        ("durable-set", "storage/saved"),
        ("majority-answers", "replication/why-three"),
        ("not-linearizable", "consistency/one-order"),
    ],
};

const BASKET: Lab = Lab {
    name: "basket",
    title: ["A basket that merges", "Un panier qui fusionne"],
    page: "store-labs/basket",
    source: source!("basket"),
    starter_failure: Some(StarterFailure { scene: "two-additions", rule: "lost-addition" }),
    scenes: &[("store", &["basket"])],
    runs: &[
        || run(WorkloadKind::Basket, 3, UNRELIABLE),
        || Options {
            nemesis_interval_ns: 1500 * MILLISECOND_NS,
            ..run(WorkloadKind::Basket, 3, &[Nemesis::Partition, Nemesis::Clock])
        },
    ],
    seeds: 6,
    supplied: &[],
    hints: &[
        [
            "Let the state only grow: a removal adds something to it too. Then merging is a union, whose order and \
             repetition do not matter.",
            "Faites en sorte que l'état ne puisse que grandir : un retrait y ajoute lui aussi quelque chose. La \
             fusion devient une union, dont l'ordre et la répétition sont sans effet.",
        ],
        [
            "Remember additions, not items. Give each one a tag that no other has on any node: a random UUID, or the \
             node's name with a counter.",
            "Retenez des ajouts, et non des articles. Donnez à chacun une étiquette unique parmi tous les nœuds : un \
             UUID aléatoire, ou le nom du nœud suivi d'un compteur.",
        ],
        [
            "Keep a map from tags to items, and a set of cancelled tags. `remove` cancels the tags that the item has \
             on this node now. An item is in the basket if one of its tags is not cancelled. Gossip both parts.",
            "Gardez une table des étiquettes vers les articles, et un ensemble d'étiquettes annulées. `remove` annule \
             celles que l'article a sur ce nœud. Un article est dans le panier s'il lui reste une étiquette non \
             annulée. Envoyez les deux parties aux pairs.",
        ],
    ],
    explanations: &[
        ("lost-addition", "partition/book-comes-back"),
        ("removed-item-returns", "partition/book-comes-back"),
        ("nodes-disagree", "partition/book-comes-back"),
        ("always-answers", "partition/last-television"),
    ],
};
