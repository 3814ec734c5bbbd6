//! The labs that build a work queue.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{LatencyDistribution, Nemesis, Options},
    workloads::WorkloadKind,
};

use crate::{Lab, StarterFailure};

pub(super) const LABS: &[Lab] = &[ECHO, PAY_ONCE, WORK_QUEUE, DURABLE_QUEUE];

/// Two seconds of requests from four clients to one node.
fn run(workload: WorkloadKind) -> Options {
    Options {
        concurrency: 4,
        rate: 40.0,
        time_limit_ns: 2 * SECOND_NS,
        latency_ns: 3 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        ..Options::new(workload, 1)
    }
}

/// A run that is long enough for all three leases of a task to end.
fn queue_run(nemeses: &[Nemesis]) -> Options {
    Options {
        rate: 10.0,
        time_limit_ns: 25 * SECOND_NS,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: 4 * SECOND_NS,
        ..run(WorkloadKind::WorkQueue)
    }
}

const ECHO: Lab = Lab {
    name: "echo",
    title: ["Echo", "Écho"],
    page: "queue-labs/echo",
    source: source!("echo"),
    starter_failure: Some(StarterFailure { scene: "hello", rule: "reply" }),
    scenes: &[("echo", &[])],
    runs: &[|| run(WorkloadKind::Echo)],
    seeds: 2,
    supplied: &[],
    hints: &[
        [
            "The lines that answer `init` do almost what you need. Begin with a copy of them.",
            "Les lignes qui répondent à `init` font presque ce qu'il vous faut. Commencez par les copier.",
        ],
        [
            "A reply travels the other way: its `src` is the request's `dest`, and its `dest` is the request's `src`.",
            "Une réponse fait le chemin inverse : son `src` est le `dest` de la requête, et inversement.",
        ],
        [
            "The body has three fields: `type` is \"echo_ok\", `in_reply_to` is the request's `msg_id`, and `echo` \
             is the request's `echo`. In Python, print with `flush=True`.",
            "Le corps a trois champs : `type` vaut \"echo_ok\", `in_reply_to` reprend le `msg_id` de la requête, et \
             `echo` reprend son `echo`. En Python, écrivez avec `flush=True`.",
        ],
    ],
    explanations: &[],
};

const PAY_ONCE: Lab = Lab {
    name: "pay-once",
    title: ["Pay once", "Ne payer qu'une fois"],
    page: "queue-labs/pay-once",
    source: source!("pay_once"),
    starter_failure: Some(StarterFailure { scene: "lost-reply", rule: "charge-once" }),
    scenes: &[("pay-once", &[])],
    runs: &[|| run(WorkloadKind::PayOnce)],
    seeds: 5,
    supplied: &[],
    hints: &[
        [
            "A copy has a new `msg_id`, and may come from another client. Only the field `payment` stays the same.",
            "Une copie a un nouveau `msg_id`, et peut venir d'un autre client. Seul le champ `payment` l'identifie.",
        ],
        [
            "A copy can arrive after any number of other payments, so it is not enough to remember the last one.",
            "Une copie peut arriver après bien d'autres paiements : retenir le dernier ne suffit donc pas.",
        ],
        [
            "Keep a map from each payment to the balance right after it. Charge only a payment that is not in the \
             map, and always answer from the map.",
            "Gardez une table qui associe à chaque paiement le solde juste après lui. Ne débitez qu'un paiement \
             absent de la table, et répondez toujours à partir d'elle.",
        ],
    ],
    explanations: &[
        ("charge", "messages/press-once"),
        ("charge-once", "messages/press-once"),
        ("same-answer", "messages/press-once"),
    ],
};

const WORK_QUEUE: Lab = Lab {
    name: "work-queue",
    title: ["A work queue", "Une file de tâches"],
    page: "queue-labs/work-queue",
    source: source!("work_queue"),
    starter_failure: Some(StarterFailure { scene: "dead-worker", rule: "expiry" }),
    scenes: &[("work-queue", &["leases"])],
    runs: &[|| queue_run(&[])],
    seeds: 5,
    supplied: &[],
    hints: &[
        [
            "You need no timer. Note when the lease of a task ends, and compare that with the clock when a request \
             arrives.",
            "Aucun minuteur n'est nécessaire. Notez quand expire le bail d'une tâche, et comparez cette date à \
             l'horloge quand une requête arrive.",
        ],
        [
            "Count the deliveries of each task. That number is new at each delivery, so it can also be the token.",
            "Comptez les livraisons de chaque tâche. Ce nombre change à chaque livraison : il peut servir de jeton.",
        ],
        [
            "A task is free if it is not done and its lease has ended. A free task with fewer than three attempts \
             can be delivered, and one with three is a dead letter.",
            "Une tâche est libre si elle n'est pas finie et que son bail a expiré. Avec moins de trois tentatives, \
             une tâche libre peut être livrée ; avec trois, c'est une lettre morte.",
        ],
    ],
    explanations: &[
        ("lease", "queue/worker-died"),
        ("expiry", "queue/worker-died"),
        ("new-token", "queue/worker-slow"),
        ("token", "queue/worker-slow"),
        ("attempts", "queue/dead-letter"),
    ],
};

const DURABLE_QUEUE: Lab = Lab {
    name: "durable-queue",
    title: ["A durable queue", "Une file durable"],
    page: "queue-labs/durable-queue",
    source: source!("work_queue"),
    starter_failure: Some(StarterFailure { scene: "crash-after-put", rule: "keep" }),
    scenes: &[("work-queue", &[])],
    runs: &[|| queue_run(&[Nemesis::Kill])],
    seeds: 3,
    supplied: &[],
    hints: &[
        [
            "Three requests change a task: `put`, `take` and `complete`. Each of them needs a record.",
            "Trois requêtes modifient une tâche : `put`, `take` et `complete`. Chacune demande un enregistrement.",
        ],
        [
            "The simplest record is the whole task after the change. During recovery, the last record of each task \
             counts.",
            "L'enregistrement le plus simple est la tâche entière après sa modification. À la reprise, c'est le \
             dernier enregistrement de chaque tâche qui compte.",
        ],
        [
            "Change the task and append its record at once. In `answer`, let every reply wait for the flush, also \
             that of a repeated `put`: the record of the first one may not be durable yet.",
            "Modifiez la tâche et ajoutez son enregistrement tout de suite. Dans `answer`, faites attendre le flush \
             à toutes les réponses, même celle d'un `put` répété : le premier n'est peut-être pas encore durable.",
        ],
    ],
    explanations: &[
        ("keep", "storage/saved"),
        ("new-token", "queue/worker-slow"),
        ("attempts", "queue/dead-letter"),
    ],
};
