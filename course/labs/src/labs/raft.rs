//! The labs that build Raft. They share one program.
//!
//! A lab plays its new scenes first, and then those of the earlier labs. Its random runs have only the faults that its
//! solution can survive.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{LatencyDistribution, Nemesis, Options, Selection},
    workloads::WorkloadKind,
};

use crate::{Lab, StarterFailure};

const FAULTS_WITHOUT_CRASHES: &[Nemesis] = &[
    Nemesis::Partition,
    Nemesis::OneWay,
    Nemesis::Loss,
    Nemesis::Duplicate,
    Nemesis::Reorder,
    Nemesis::Pause,
];

fn run(node_count: usize, nemeses: &[Nemesis]) -> Options {
    Options {
        concurrency: 2 * node_count,
        rate: 20.0,
        time_limit_ns: 6 * SECOND_NS,
        latency_ns: 5 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: SECOND_NS,
        ..Options::new(WorkloadKind::Raft, node_count)
    }
}

fn elections_only(node_count: usize) -> Options {
    Options { requests: Selection::Only(Vec::new()), ..run(node_count, FAULTS_WITHOUT_CRASHES) }
}

/// A second leader could lack committed entries, and any loss can cause an election. So messages are only copied, and
/// overtake each other within 20 ms.
fn under_one_leader(node_count: usize) -> Options {
    Options {
        rate: 60.0,
        time_limit_ns: 3 * SECOND_NS,
        latency_ns: 10 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Uniform,
        ..run(node_count, &[Nemesis::Duplicate])
    }
}

const EXPLANATIONS: &[(&str, &str)] = &[
    ("campaign", "raft-in-pictures/who-leads"),
    ("win", "raft-in-pictures/who-leads"),
    ("heartbeat", "election/how-long"),
    ("follow", "raft-in-pictures/who-leads"),
    ("random-timeout", "election/split-vote"),
    ("elect", "election/split-vote"),
    ("grant", "election/twelve-lines"),
    ("one-vote", "election/split-vote"),
    ("one-leader", "raft-in-pictures/two-leaders"),
    ("majority", "agreement/half-of-whom"),
    ("old-term", "raft-in-pictures/two-leaders"),
    ("step-down", "raft-in-pictures/two-leaders"),
    ("replicate", "log/two-logs"),
    ("match", "log/two-logs"),
    ("reject", "log/two-logs"),
    ("acknowledge", "log/two-logs"),
    ("keep-entries", "log/two-logs"),
    ("log-matching", "log/two-logs"),
    ("commit-limit", "consensus-labs/raft-log"),
    ("commit-majority", "log/two-of-five"),
    ("serve", "raft-in-pictures/one-write"),
    ("commit-own-term", "whole-system/majority-not-enough"),
    ("up-to-date", "election/twelve-lines"),
    ("keep-committed", "election/twelve-lines"),
    ("durable-vote", "election/forgotten-vote"),
    ("durable-log", "storage/saved"),
    ("fresh-read", "whole-system/old-answer"),
    ("once", "log/leader-dies"),
    ("not-linearizable", "consistency/one-order"),
];

pub(super) const VOTE: Lab = Lab {
    name: "raft-vote",
    title: ["Raft, electing a leader", "Raft, élire un leader"],
    page: "consensus-labs/raft-vote",
    source: source!("raft"),
    starter_failure: Some(StarterFailure { scene: "election", rule: "campaign" }),
    scenes: &[("raft", &["votes"])],
    runs: &[|| elections_only(5), || elections_only(3)],
    seeds: 10,
    supplied: &[],
    hints: &[
        [
            "Follow the first scene: the election timer starts a campaign, votes make you leader, and a leader sends \
             heartbeats. Then write the other side: voting and following.",
            "Suivez la première scène : le minuteur d'élection lance une candidature, les voix font de vous le \
             leader, et un leader envoie des battements de cœur. Écrivez ensuite l'autre côté : voter et suivre.",
        ],
        [
            "The node has one timer, and setting it cancels the previous one. A candidate needs a new election \
             timeout, and so does a leader that becomes a follower.",
            "Le nœud n'a qu'un minuteur, et le régler annule le précédent. Il faut un nouveau délai d'élection à un \
             candidat, comme à un leader qui redevient suiveur.",
        ],
        [
            "Forget your vote only when the term changes, not when your role does. Keep the names of your voters in a \
             set, and empty it at each campaign.",
            "N'oubliez votre voix que lorsque le mandat change, pas lorsque votre rôle change. Gardez les noms de vos \
             électeurs dans un ensemble, et videz-le à chaque candidature.",
        ],
        [
            "Grant a vote if the request has your term, and you have voted for nobody or for this candidate. Count a \
             vote if you are a candidate, it has your term, and it is granted.",
            "Accordez votre voix si la demande porte votre mandat, et si vous n'avez voté pour personne ou déjà pour \
             ce candidat. Comptez une voix si vous êtes candidat, si elle porte votre mandat et si elle est accordée.",
        ],
    ],
    explanations: EXPLANATIONS,
};

pub(super) const LOG: Lab = Lab {
    name: "raft-log",
    title: ["Raft, replicating the log", "Raft, répliquer le journal"],
    page: "consensus-labs/raft-log",
    starter_failure: Some(StarterFailure { scene: "requests", rule: "serve" }),
    scenes: &[("raft", &["log"]), ("raft", &["votes"])],
    runs: &[|| under_one_leader(5), || under_one_leader(3)],
    seeds: 6,
    hints: &[
        [
            "Follow one write: the leader saves an entry and sends it, a follower acknowledges it, and the leader \
             commits it and replies. The first scene needs only the leader's side.",
            "Suivez une écriture : le leader enregistre une entrée et l'envoie, un suiveur l'acquitte, puis le leader \
             la valide et répond. La première scène ne demande que le côté du leader.",
        ],
        [
            "Sort the acknowledged indexes of all nodes, your own included, from the highest to the lowest. The one at \
             position `majority - 1` is on a majority.",
            "Triez les index acquittés par tous les nœuds, vous compris, du plus grand au plus petit. Celui qui se \
             trouve à la position `majority - 1` est sur une majorité.",
        ],
        [
            "Messages arrive late and twice. An acknowledged index never goes down, and a follower skips the entries \
             that it already has with the same term.",
            "Les messages arrivent en retard et en double. Un index acquitté ne diminue jamais, et un suiveur saute \
             les entrées qu'il a déjà avec le même mandat.",
        ],
        [
            "A follower replaces its log only from the first entry that is missing or has another term. It \
             acknowledges `prev_index` plus the number of entries, and commits no further than that.",
            "Un suiveur ne remplace son journal qu'à partir de la première entrée absente ou d'un autre mandat. Il \
             acquitte `prev_index` plus le nombre d'entrées, et ne valide rien au-delà.",
        ],
    ],
    ..VOTE
};

pub(super) const LEADERS: Lab = Lab {
    name: "raft-leaders",
    title: ["Raft, changing leaders", "Raft, changer de leader"],
    page: "consensus-labs/raft-leaders",
    starter_failure: Some(StarterFailure { scene: "shorter-log", rule: "up-to-date" }),
    scenes: &[("raft", &["leaders"]), ("raft", &["votes", "log"])],
    runs: &[|| run(5, FAULTS_WITHOUT_CRASHES), || run(3, FAULTS_WITHOUT_CRASHES)],
    seeds: 6,
    hints: &[
        [
            "Three conditions are missing: one before you grant a vote, one before you use an `appended`, and one \
             before you commit.",
            "Il manque trois conditions : une avant d'accorder votre voix, une avant d'utiliser un `appended`, et une \
             avant de valider.",
        ],
        [
            "Compare the terms of the last entries. The lengths matter only if those terms are equal, and an equal \
             log gets the vote.",
            "Comparez les mandats des dernières entrées. Les longueurs ne comptent qu'à mandat égal, et un journal \
             égal au vôtre obtient votre voix.",
        ],
        [
            "Ignore an `appended` whose term is not yours. Commit the index that a majority has only if the entry \
             there is of your term; the earlier ones are committed with it.",
            "Ignorez un `appended` qui ne porte pas votre mandat. Ne validez l'index atteint par une majorité que si \
             son entrée est de votre mandat ; les précédentes sont validées avec elle.",
        ],
    ],
    ..VOTE
};

pub(super) const DISK: Lab = Lab {
    name: "raft-disk",
    title: ["Raft, surviving crashes", "Raft, survivre aux pannes"],
    page: "consensus-labs/raft-disk",
    starter_failure: Some(StarterFailure { scene: "crash-after-vote", rule: "durable-vote" }),
    scenes: &[("raft", &["disk"]), ("raft", &["votes", "log", "leaders"])],
    runs: &[|| run(3, Nemesis::ALL), || run(3, &[Nemesis::Kill])],
    seeds: 4,
    hints: &[
        [
            "Two kinds of records are enough: a term with its vote, and an index with the entries that begin there. \
             To recover, repeat these changes in order.",
            "Deux sortes d'enregistrements suffisent : un mandat avec sa voix, et un index avec les entrées qui y \
             commencent. Pour redémarrer, rejouez ces changements dans l'ordre.",
        ],
        [
            "Four things wait for the flush: a `vote`, an `appended`, your vote for yourself, and your own copy of an \
             entry as leader.",
            "Quatre choses attendent le `flush` : un `vote`, un `appended`, votre voix pour vous-même, et votre \
             propre copie d'une entrée quand vous êtes leader.",
        ],
        [
            "Other messages arrive during a flush, and may change your term. Build the message, with its term, before \
             you wait, and afterwards treat your own vote and copy like those of a peer.",
            "D'autres messages arrivent pendant un `flush`, et peuvent changer votre mandat. Construisez le message, \
             mandat compris, avant d'attendre ; traitez ensuite votre voix et votre copie comme celles d'un pair.",
        ],
    ],
    ..VOTE
};

pub(super) const CLIENTS: Lab = Lab {
    name: "raft-clients",
    title: ["Raft, serving clients at every node", "Raft, servir les clients sur chaque nœud"],
    page: "consensus-labs/raft-clients",
    starter_failure: Some(StarterFailure { scene: "forward", rule: "forward" }),
    scenes: &[("raft", &["clients"]), ("raft", &["votes", "log", "leaders", "disk"])],
    runs: &[|| run(5, Nemesis::ALL), || run(3, Nemesis::ALL)],
    seeds: 4,
    hints: &[
        [
            "The `op` already names the node that owes the reply, and that node replies when it applies the entry. So \
             the leader treats a forwarded `op` like one of its own.",
            "L'`op` nomme déjà le nœud qui doit la réponse, et ce nœud répond quand il applique l'entrée. Le leader \
             traite donc une `op` transmise comme l'une des siennes.",
        ],
        [
            "A node that gets a `forward` and does not lead drops it. Error 11 would promise that nothing has \
             happened, but a copy may have reached a leader.",
            "Un nœud qui reçoit un `forward` sans être leader l'ignore. L'erreur 11 promettrait que rien ne s'est \
             passé, alors qu'une copie a pu atteindre un leader.",
        ],
        [
            "Recognize copies where entries are applied, because every node passes there. Keep the result of each \
             request under its `client` and the `msg_id` of its `request`.",
            "Reconnaissez les copies là où les entrées sont appliquées, car chaque nœud y passe. Gardez le résultat \
             de chaque requête sous son `client` et le `msg_id` de sa `request`.",
        ],
    ],
    ..VOTE
};

pub(super) const TOGETHER: Lab = Lab {
    name: "raft-together",
    title: ["Raft, a cluster of different programs", "Raft, un cluster de programmes différents"],
    page: "consensus-labs/raft-together",
    starter_failure: None,
    scenes: &[("raft", &[])],
    supplied: &[(1, "raft-clients"), (2, "raft-clients"), (4, "raft-clients")],
    hints: &[
        [
            "Check each program alone first. One that fails a scene, or fails among our nodes, is at fault.",
            "Vérifiez d'abord chaque programme seul. Celui qui échoue dans une scène, ou parmi nos nœuds, a tort.",
        ],
        [
            "You may add fields to your messages, but must not need them: peers send only the documented ones.",
            "Vous pouvez ajouter des champs à vos messages, mais pas en dépendre : les pairs n'envoient que les \
             champs documentés.",
        ],
        [
            "In messages, the first entry has index 1, and 0 means no entry. After a rejection, `index` is only a \
             hint: go back by at least one entry, whatever it says.",
            "Dans les messages, la première entrée a l'index 1, et 0 signifie aucune entrée. Après un rejet, `index` \
             n'est qu'une indication : reculez d'au moins une entrée, quoi qu'il dise.",
        ],
    ],
    ..CLIENTS
};
