//! The rulebook of the lab `cache`. One program has two roles: n0 is the store, and all other nodes are caches.

mod cache_model;
mod messages;
mod parties;
mod peers;
mod scenes;
mod store_model;
mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "cache",
    rules: &[&[crate::shared::store::FORMAT, crate::shared::store::FINAL_ANSWER], RULES],
    model: |at| match at.name == messages::STORE {
        true => Some(Box::new(store_model::Store::default())),
        false => Some(Box::new(cache_model::Cache::default())),
    },
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["read", "write", "fetch", "invalidate"],
    scenes: scenes::SCENES,
    group: ("cache", "cache"),
    generator: Some(Generator::of::<peers::Cluster>()),
};

rules! {
    FRESH = "fresh":
        "Once a write is confirmed, a new `read` or `fetch` gets the value of that write or of a later write.",
        "Une fois une écriture confirmée, tout nouveau `read` ou `fetch` obtient sa valeur ou celle d'une écriture \
         ultérieure.";
    BUDGET = "budget":
        "A cache limits the load on the store: unless a key is invalidated or replies are late, it fetches that key \
         at most three times a second. The store invalidates a key only if it has been written.",
        "Un cache ménage la base : sauf invalidation ou réponse en retard, il demande une même clé au plus trois fois \
         par seconde. La base n'invalide aucune clé que personne n'a écrite.";
    STAMPEDE = "stampede":
        "Concurrent cache misses for the same key share one `fetch`. Otherwise a popular key floods the store.",
        "Les lectures qui attendent la même clé partagent un seul `fetch`. Sinon, une clé très demandée submerge la \
         base.";
    RETRY = "retry":
        "A cache retries a `fetch` that gets no reply, after a timeout of 0.2 to 1 second.",
        "Un cache renvoie un `fetch` resté sans réponse, après un délai de 0,2 à 1 seconde.";
    INVALIDATE = "invalidate":
        "After `invalidate_ok`, a cache does not serve new reads from its old copy.",
        "Après `invalidate_ok`, un cache ne sert plus son ancienne copie à aucune nouvelle lecture.";
    LATE_FILL = "late-fill":
        "An invalidation also applies to a `fetch` that is under way. Its reply serves only the reads that arrived \
         before `invalidate_ok`.",
        "Une invalidation vaut aussi pour un `fetch` en cours. Sa réponse ne sert qu'aux lectures arrivées avant \
         `invalidate_ok`.";
    LEASE = "lease":
        "A copy serves only the reads that arrive within 2 seconds after its `fetch` was sent, because an \
         invalidation may be lost.",
        "Une copie ne sert qu'aux lectures arrivées dans les 2 secondes qui suivent l'envoi de son `fetch`, car une \
         invalidation peut se perdre.";
    CONFIRM = "confirm":
        "The store confirms a write only when every lease on an older value has ended. A lease ends after 2 seconds, \
         or when the cache answers an `invalidate` that was sent during that lease.",
        "La base ne confirme une écriture que lorsque tout bail sur une valeur antérieure a pris fin : au bout de 2 \
         secondes, ou par la réponse à un `invalidate` envoyé pendant ce bail.";
    SERVE = "serve":
        "A request succeeds within a second, or within 3 seconds of the last lost or late message. A write that \
         waits for a silent cache takes at most 3 seconds.",
        "Une requête réussit en une seconde, ou au plus 3 secondes après le dernier message perdu ou retardé. Une \
         écriture qui attend un cache muet prend au plus 3 secondes.";
}
