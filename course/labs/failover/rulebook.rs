//! The rulebook of the lab `failover`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod state;
pub(crate) mod timers;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "failover",
    rules: &[store::RULES, RULES],
    model: |at| Some(Box::new(model::Replica::new(at))),
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["read", "write", "who_leads", "heartbeat"],
    scenes: scenes::SCENES,
    group: ("store", "failover"),
    generator: Some(Generator::of::<peers::Cluster>()),
};

rules! {
    HEARTBEAT = "heartbeat":
        "Only a leader sends heartbeats. Each peer gets a heartbeat after each change, and at least twice a second.",
        "Seul un leader envoie des battements de cœur. Chaque pair en reçoit un à chaque changement, et au moins deux \
         par seconde.";
    TIMEOUT = "election-timeout":
        "A follower takes over when it has accepted no heartbeat for its election timeout, of 1 to 3 seconds.",
        "Un suiveur prend le relais s'il n'accepte aucun battement de cœur pendant son délai d'élection, de 1 à 3 \
         secondes.";
    NEXT_EPOCH = "next-epoch":
        "A follower that takes over adds 1 to the epoch, and keeps its data. A leader stays in its epoch.",
        "Un suiveur qui prend le relais ajoute 1 à l'époque, et garde ses données. Un leader reste dans son époque.";
    FOLLOW = "follow":
        "A node ignores a heartbeat whose state is behind its own, and adopts the state of every other heartbeat.",
        "Un nœud ignore un battement de cœur dont l'état est en retard sur le sien, et adopte l'état de tout autre.";
    WRITE = "write":
        "A leader applies a write and adds 1 to `number`. A follower forwards it, and passes on the reply.",
        "Un leader applique l'écriture et ajoute 1 à `number`. Un suiveur la transmet, puis relaie la réponse.";
    KEEP = "keep":
        "A node saves each new state within a second, and a leader does so before it confirms a write. After a \
         restart, a node recovers the last state that it saved.",
        "Un nœud enregistre chaque nouvel état en moins d'une seconde, et un leader le fait avant de confirmer une \
         écriture. Après un redémarrage, un nœud recharge le dernier état enregistré.";
    DISAGREE = "nodes-disagree":
        "Ten seconds after the last fault, all running nodes have the same leader and the same values.",
        "Dix secondes après la dernière panne, tous les nœuds en marche ont le même leader et les mêmes valeurs.";
}
