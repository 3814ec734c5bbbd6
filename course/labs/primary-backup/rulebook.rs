//! The rulebook of the lab `primary-backup`.

pub(crate) mod invariants;
pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "primary-backup",
    rules: &[store::RULES, RULES],
    model: |at| Some(Box::new(model::Replica::new(at))),
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["read", "write", "promote", "copy"],
    scenes: scenes::SCENES,
    group: ("store", "primary-backup"),
    generator: Some(Generator::of::<peers::Cluster>()),
};

rules! {
    COPY = "copy":
        "The primary numbers its writes from 1, and sends a `copy` of each to every backup.",
        "Le primaire numérote ses écritures à partir de 1, et envoie une `copy` de chacune à chaque secondaire.";
    ORDER = "copy-order":
        "The numbers decide which write of a key is the last, whatever the order in which the copies arrive.",
        "Les numéros décident quelle écriture d'une clé est la dernière, quel que soit l'ordre d'arrivée des copies.";
    ACKNOWLEDGE = "acknowledge-copy":
        "A backup that has all earlier copies answers `copy` with `copy_ok`, even if it has seen that copy before.",
        "Un secondaire qui a toutes les copies précédentes répond à `copy` par `copy_ok`, même s'il l'a déjà reçue.";
    RESEND = "resend-copy":
        "The primary resends a copy at least once a second, until the backup has acknowledged it.",
        "Le primaire renvoie une copie au moins une fois par seconde, jusqu'à ce que le secondaire l'acquitte.";
    CONFIRM = "confirm-after-copies":
        "A write is confirmed only when every backup has acknowledged it, because any of them may be promoted.",
        "Une écriture n'est confirmée qu'une fois acquittée par tous les secondaires, car chacun peut être promu.";
    APPLIED = "acknowledged-is-applied":
        "A backup acknowledges only what it has applied. The primary confirms writes on that basis.",
        "Un secondaire n'acquitte que ce qu'il a appliqué. Le primaire s'y fie pour confirmer les écritures.";
    INVENTED = "invented-value":
        "A read may return only a value that was written to its key.",
        "Une lecture ne peut renvoyer qu'une valeur écrite dans sa clé.";
    LOST_WRITE = "lost-write":
        "A confirmed write must never be lost, even if a backup replaces the primary.",
        "Une écriture confirmée ne doit jamais être perdue, même si un secondaire remplace le primaire.";
    DISAGREE = "nodes-disagree":
        "When writes and faults have ended, all nodes must reach the same values (eventual consistency).",
        "Quand les écritures et les pannes ont cessé, tous les nœuds doivent finir par avoir les mêmes valeurs \
         (cohérence à terme).";
}
