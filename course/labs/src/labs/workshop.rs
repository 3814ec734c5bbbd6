//! The labs that build a bank and a shop.

use tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{LatencyDistribution, Nemesis, Options},
    workloads::WorkloadKind,
};

use crate::{Lab, StarterFailure};

pub(super) const LABS: &[Lab] = &[BANK, SHOP];

/// The shop `n0` and the bank `n1`, with four seconds of requests and faults that come and go.
fn run(nemeses: &[Nemesis]) -> Options {
    Options {
        concurrency: 6,
        rate: 20.0,
        time_limit_ns: 4 * SECOND_NS,
        latency_ns: 10 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: 500 * MILLISECOND_NS,
        ..Options::new(WorkloadKind::Shop, 2)
    }
}

const RUNS: &[fn() -> Options] = &[
    || run(&[Nemesis::Loss, Nemesis::Reorder, Nemesis::Duplicate]),
    || run(&[Nemesis::Kill, Nemesis::OneWay]),
];

const BANK: Lab = Lab {
    name: "bank",
    title: ["A bank with idempotent payments", "Une banque aux paiements idempotents"],
    page: "workshop-labs/bank",
    source: source!("bank"),
    starter_failure: Some(StarterFailure { scene: "payment-twice", rule: "charge-once" }),
    scenes: &[("workshop", &["bank"])],
    runs: RUNS,
    seeds: 6,
    supplied: &[(0, "shop")],
    hints: &[
        [
            "The order number identifies a payment. Look it up in `payments` before you touch a balance.",
            "Le numéro de commande identifie un paiement. Cherchez-le dans `payments` avant de toucher à un solde.",
        ],
        [
            "A `cancel` for an unknown order is a decision too. Remember it, because the payment may still arrive.",
            "Un `cancel` pour une commande inconnue est aussi une décision. Retenez-la, car le paiement peut encore \
             arriver.",
        ],
        [
            "Write one record for each decision, with order, status, card and amount. One function can apply it, \
             both now and during recovery.",
            "Écrivez un enregistrement par décision, avec la commande, le statut, la carte et le montant. Une même \
             fonction peut l'appliquer, sur le moment comme à la reprise.",
        ],
        [
            "Apply a decision at once, and send every reply from `after_flush`, also the reply to a copy.",
            "Appliquez la décision tout de suite, et envoyez chaque réponse depuis `after_flush`, même pour une copie.",
        ],
    ],
    explanations: &[
        ("charge-once", "messages/press-once"),
        ("decision-stands", "shop/by-messages"),
        ("durable-decision", "storage/saved"),
    ],
};

const SHOP: Lab = Lab {
    name: "shop",
    title: ["A shop with an outbox", "Une boutique avec une boîte d'envoi"],
    page: "workshop-labs/shop",
    source: source!("shop"),
    starter_failure: Some(StarterFailure { scene: "lost-replies", rule: "bank-decides" }),
    scenes: &[("workshop", &["shop"])],
    runs: RUNS,
    seeds: 6,
    supplied: &[(1, "bank")],
    hints: &[
        [
            "After a timeout, the card may or may not have been charged. Leave the order open, and ask again.",
            "Après un délai dépassé, la carte a peut-être été débitée. Laissez la commande ouverte, et redemandez.",
        ],
        [
            "Keep the request to the bank in a field of the order. Then `save` stores both in one record.",
            "Gardez la requête pour la banque dans un champ de la commande. Ainsi, `save` met les deux dans un seul \
             enregistrement.",
        ],
        [
            "One timer can send the requests of all open orders, also after a crash. Send only after the flush.",
            "Un seul minuteur peut envoyer les requêtes de toutes les commandes ouvertes, même après une panne. \
             N'envoyez qu'après le flush.",
        ],
        [
            "To cancel, replace the stored request by a `cancel`, and save the order. The reply has a `status` like \
             that of `pay`, so the same function handles it.",
            "Pour annuler, remplacez la requête gardée par un `cancel`, et enregistrez la commande. La réponse a un \
             `status` comme celle de `pay` : la même fonction la traite.",
        ],
    ],
    explanations: &[
        ("bank-decides", "shop/by-calls"),
        ("bank-request", "messages/press-once"),
        ("keep-asking", "shop/outbox"),
        ("durable-order", "shop/outbox"),
        ("order-stays-open", "shop/outbox"),
    ],
};
