//! The rulebook of the lab `broadcast`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::chat;

rules! {
    LOST_VALUE = "lost-value":
        "A node keeps each new value, and sends it to its neighbours until they have acknowledged it.",
        "Un nœud garde chaque nouvelle valeur, et l'envoie à ses voisins jusqu'à leur confirmation.";
    CONFIRM = "confirm-gossip":
        "A node acknowledges every `gossip`, even a duplicate, because its first acknowledgement may have been lost.",
        "Un nœud confirme chaque `gossip`, même répété : sa première confirmation a pu se perdre.";
    GOSSIP_ENDS = "gossip-ends":
        "A node stops sending a value to a neighbour that has acknowledged it. Otherwise values circulate forever.",
        "Un nœud cesse d'envoyer une valeur au voisin qui l'a confirmée. Sinon, les valeurs circulent sans fin.";
    INVENTED_VALUE = "invented-value":
        "A node reports and passes on only values that it has received.",
        "Un nœud n'annonce et ne transmet que des valeurs qu'il a reçues.";
}

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "broadcast",
    rules: &[chat::cluster::RULES, RULES],
    model: |_| Some(Box::new(model::Node::default())),
    workload: None,
    mixes_programs: false,
    message_types: &["broadcast", "read", "topology", "gossip"],
    scenes: scenes::SCENES,
    group: ("chat", "broadcast"),
    generator: Some(Generator::of::<peers::Cluster>()),
};
