//! The rulebook of the lab `one-node`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "one-node",
    rules: &[store::RULES, RULES],
    model: |_| Some(Box::new(model::Store::default())),
    workload: None,
    mixes_programs: false,
    message_types: &["read", "write", "cas", "owner"],
    scenes: scenes::SCENES,
    group: ("store", "one-node"),
    generator: Some(Generator::of::<peers::Users>()),
};

rules! {
    LATEST = "latest-value":
        "A read returns the value that was written last, or error 20 if the key was never written.",
        "Une lecture renvoie la dernière valeur écrite, ou l'erreur 20 s'il n'y en a pas.";
    CAS = "compare-and-set":
        "`cas` sets the key to `to` if its value is `from`. Otherwise it changes nothing, and gets error 20 or 22.",
        "`cas` donne à la clé la valeur `to` si elle vaut `from`. Sinon, il ne change rien et reçoit l'erreur 20 \
         ou 22.";
    ATOMIC = "atomic-cas":
        "`cas` compares and sets in one step. No other change of the key may come between the two.",
        "`cas` compare et modifie en une seule étape. Aucune autre modification de la clé ne doit s'intercaler.";
    DURABLE_WRITE = "durable-write":
        "A change is flushed to the disk before it is confirmed, and is loaded after a crash.",
        "Une modification est forcée sur le disque (flush) avant d'être confirmée, et rechargée après une panne.";
    DURABLE_READ = "durable-read":
        "No reply may reveal a change that a crash can still undo. That includes reads and refusals.",
        "Aucune réponse ne doit révéler une modification qu'une panne peut encore annuler, pas même une lecture \
         ou un refus.";
}
