//! The rulebook of the lab `dht`.

mod budgets;
mod cluster;
mod handovers;
mod model;
mod peers;
mod ring;
mod routing;
mod scenes;
mod values;
mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "dht",
    rules: &[store::RULES, RULES],
    model: |_| Some(Box::new(model::RingNode::default())),
    workload: Some(workload::KIND),
    mixes_programs: true,
    message_types: &["read", "write", "join", "find", "handover"],
    scenes: scenes::SCENES,
    group: ("dht", "dht"),
    generator: Some(Generator::of::<peers::RandomRing>()),
};

rules! {
    OWNER = "owner":
        "A node answers for the keys of its arc, and for no others. A newcomer has no arc before `handover_ok`.",
        "Un nœud répond pour les clés de son arc, et pour aucune autre. Un nouveau venu n'a pas d'arc avant \
         `handover_ok`.";
    LATEST_VALUE = "latest-value":
        "The owner of a key returns its latest value, whether the value came in a `write` or in a handover.",
        "Le propriétaire d'une clé renvoie sa dernière valeur, qu'elle vienne d'un `write` ou d'un transfert.";
    FORWARD = "forward":
        "A node forwards a request for another node's key to a node that is nearer to that key, and passes on the \
         reply. It does not repeat a `write` that may have been carried out.",
        "Un nœud transmet la requête sur la clé d'un autre à un nœud plus proche de cette clé, et relaie la réponse. \
         Il ne répète pas un `write` qui a pu être exécuté.";
    HANDOVER = "handover":
        "The node that owns a newcomer's position replies with its own former predecessor and all values in the \
         newcomer's arc. It repeats that reply if it is asked again. Any other node refuses with error 22.",
        "Le propriétaire de la position d'un nouveau venu lui donne l'ancien prédécesseur et toutes les valeurs de \
         son arc, et répète cette réponse si on la redemande. Tout autre nœud refuse par l'erreur 22.";
    JOIN = "join":
        "A newcomer tries again within a second until it has its keys, and only then answers `join_ok`.",
        "Un nouveau venu réessaie en moins d'une seconde jusqu'à obtenir ses clés, et ne répond `join_ok` qu'ensuite.";
    STRANGER = "stranger":
        "A node sends requests only to nodes whose contact details it has received.",
        "Un nœud n'envoie de requêtes qu'aux nœuds dont il a reçu le contact.";
    FEW_MOVES = "few-moves":
        "A join moves only the keys of the newcomer's arc.",
        "L'arrivée d'un nœud ne déplace que les clés de son arc.";
    FEW_HOPS = "few-hops":
        "Ten seconds after the last join, a read takes at most 8 hops among 16 nodes, and 14 among 128.",
        "Dix secondes après la dernière arrivée, une lecture fait au plus 8 sauts parmi 16 nœuds, et 14 parmi 128.";
    FEW_CONTACTS = "few-contacts":
        "In a ring of up to 128 nodes, a node forwards reads to at most 20 different nodes.",
        "Dans un anneau qui compte jusqu'à 128 nœuds, un nœud transmet les lectures à 20 nœuds différents au plus.";
}
