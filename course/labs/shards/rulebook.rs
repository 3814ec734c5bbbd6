//! The rulebook of the lab `shards`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod placement;
pub(crate) mod scenes;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "shards",
    rules: &[store::RULES, RULES],
    model: |_| Some(Box::new(model::Shard::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["read", "write", "cas", "owner"],
    scenes: scenes::SCENES,
    group: ("store", "shards"),
    generator: Some(Generator::of::<peers::Cluster>()),
};

rules! {
    BALANCE = "balance":
        "Every node owns at least half of its fair share of the keys.",
        "Chaque nœud possède au moins la moitié de sa juste part des clés.";
    SAME_OWNER = "same-owner":
        "The owner depends only on the key and the list of nodes, so that every process finds the same owner.",
        "Le propriétaire ne dépend que de la clé et de la liste des nœuds : tout processus trouve le même.";
    FEW_MOVES = "few-moves":
        "When a fourth node joins three, at most 35% of the keys change their owner.",
        "Quand un quatrième nœud rejoint les trois autres, au plus 35 % des clés changent de propriétaire.";
    FORWARD = "forward-to-owner":
        "A node forwards a request to the owner of its key, and gives the client the owner's reply.",
        "Un nœud transmet la requête au propriétaire de la clé, et renvoie au client la réponse de celui-ci.";
    UNAVAILABLE = "shard-unavailable":
        "A node that stops must affect only its own keys and its own clients.",
        "L'arrêt d'un nœud ne doit toucher que ses propres clés et ses propres clients.";
}
