//! The labs that build a chat.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{LatencyDistribution, Nemesis, Options, Topology},
    workloads::WorkloadKind,
};

use crate::{Lab, StarterFailure};

pub(super) const LABS: &[Lab] = &[BROADCAST, CAUSAL_ORDER, ROOM];

/// Four seconds of requests over slow links, with faults that come and go.
fn run(workload: WorkloadKind, node_count: usize, nemeses: &[Nemesis]) -> Options {
    Options {
        concurrency: 2 * node_count,
        rate: 25.0,
        time_limit_ns: 4 * SECOND_NS,
        latency_ns: 30 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: 700 * MILLISECOND_NS,
        ..Options::new(workload, node_count)
    }
}

/// The same run, in which every request must succeed.
fn always_available(options: Options) -> Options {
    Options { availability: Some(1.0), ..options }
}

const UNRELIABLE: &[Nemesis] = &[Nemesis::Loss, Nemesis::Reorder, Nemesis::Duplicate];

const BROADCAST: Lab = Lab {
    name: "broadcast",
    title: ["Broadcast", "La diffusion"],
    page: "chat-labs/broadcast",
    source: source!("broadcast"),
    starter_failure: Some(StarterFailure { scene: "cut-off-neighbours", rule: "lost-value" }),
    scenes: &[("chat", &["broadcast"])],
    runs: &[
        || always_available(run(WorkloadKind::Broadcast, 5, &[Nemesis::Partition])),
        || Options {
            topology: Topology::Line,
            ..always_available(run(WorkloadKind::Broadcast, 4, UNRELIABLE))
        },
    ],
    seeds: 6,
    supplied: &[],
    hints: &[
        [
            "Only a `gossip_ok` tells you that a value has arrived. What must you remember until it comes?",
            "Seul un `gossip_ok` vous apprend qu'une valeur est arrivée. Que devez-vous retenir en l'attendant ?",
        ],
        [
            "Keep a set of unconfirmed values for each neighbour. A value enters these sets only if it is new to you, \
             whether it comes from a client or from a node.",
            "Gardez pour chaque voisin un ensemble de valeurs non confirmées. Une valeur n'y entre que si elle est \
             nouvelle pour vous, qu'elle vienne d'un client ou d'un nœud.",
        ],
        [
            "Start a timer with `node.every` that sends each neighbour its set, unless that is empty. In `gossip_ok`, \
             remove exactly the values that the reply names.",
            "Lancez avec `node.every` un minuteur qui envoie à chaque voisin son ensemble, s'il n'est pas vide. Dans \
             `gossip_ok`, retirez exactement les valeurs citées par la réponse.",
        ],
    ],
    explanations: &[
        ("confirm-gossip", "messages/last-messenger"),
        ("serve", "partition/last-television"),
        ("availability", "partition/last-television"),
    ],
};

const CAUSAL_ORDER: Lab = Lab {
    name: "causal-order",
    title: ["Causal order", "L'ordre causal"],
    page: "chat-labs/causal-order",
    source: source!("causal_order"),
    starter_failure: Some(StarterFailure { scene: "answer-first", rule: "answer-before-question" }),
    scenes: &[("chat", &["causal-order"])],
    runs: &[
        || always_available(run(WorkloadKind::CausalOrder, 3, &[Nemesis::Clock])),
        || always_available(run(WorkloadKind::CausalOrder, 3, UNRELIABLE)),
        || always_available(run(WorkloadKind::CausalOrder, 3, &[Nemesis::Partition])),
    ],
    seeds: 6,
    supplied: &[],
    hints: &[
        [
            "No sorting can put a question first that has not arrived. To receive a post and to show it are two steps.",
            "Aucun tri ne peut placer en tête une question qui n'est pas arrivée. Recevoir un message et l'afficher \
             sont deux étapes distinctes.",
        ],
        [
            "If `reply_to` names a post that you do not show yet, put the answer aside, under the id of that post.",
            "Si `reply_to` désigne un message que vous n'affichez pas encore, mettez la réponse de côté, sous l'id de \
             ce message.",
        ],
        [
            "Whenever you show a post, show all that waited for it, then all that waited for those, and so on. A list \
             of posts that are ready does that, and so does recursion.",
            "Quand vous affichez un message, affichez tous ceux qui l'attendaient, puis ceux qui attendaient ces \
             derniers, et ainsi de suite. Utilisez une liste de messages prêts, ou la récursion.",
        ],
    ],
    explanations: &[("answer-before-question", "subscriptions/who-said-it-first")],
};

const ROOM: Lab = Lab {
    name: "room",
    title: ["A chat room", "Un salon de discussion"],
    page: "chat-labs/room",
    source: source!("room"),
    starter_failure: Some(StarterFailure { scene: "repeated-post", rule: "one-number" }),
    scenes: &[("chat", &["room"])],
    runs: &[
        || run(WorkloadKind::Room, 3, UNRELIABLE),
        || run(WorkloadKind::Room, 3, &[Nemesis::Kill]),
        || run(WorkloadKind::Room, 3, &[Nemesis::Partition]),
    ],
    seeds: 6,
    supplied: &[],
    hints: &[
        [
            "(1) Keep a map from ids to numbers. Fill it in `add`, which also runs for the records from the disk.",
            "(1) Gardez une table des id vers les numéros. Remplissez-la dans `add`, par où passent aussi les \
             enregistrements relus sur le disque.",
        ],
        [
            "(2) Let each node keep a history without gaps: it accepts only the message with the next number. A timer \
             sends `fetch` with the length of that history, also when no gap is visible.",
            "(2) Faites tenir à chaque nœud un historique sans trou : il n'accepte que le numéro suivant. Un minuteur \
             envoie `fetch` avec la longueur de cet historique, même si aucun trou n'est visible.",
        ],
        [
            "(3) Write one function that sends each reader what follows their `last` in the history. Call it after a \
             `join`, and whenever the history has grown.",
            "(3) Écrivez une seule fonction qui envoie à chaque lecteur ce qui suit son `last` dans l'historique. \
             Appelez-la après un `join`, et chaque fois que l'historique s'allonge.",
        ],
        [
            "(4) Send `present` twice a second, also with an empty list. Keep the last report of each node with the \
             time of its arrival, and let `who` ignore those older than three seconds.",
            "(4) Envoyez `present` deux fois par seconde, même avec une liste vide. Gardez la dernière annonce de \
             chaque nœud avec son heure d'arrivée : `who` ignore celles de plus de trois secondes.",
        ],
    ],
    explanations: &[
        ("one-number", "chat/nothing-happens"),
        ("once-in-order", "subscriptions/missing-message"),
        ("withheld-message", "subscriptions/missing-message"),
        ("presence", "chat/is-she-gone"),
        ("report-users", "chat/is-she-gone"),
    ],
};
