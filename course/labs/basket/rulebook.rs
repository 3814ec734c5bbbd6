//! The rulebook of the lab `basket`.

pub(crate) mod gossip;
pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "basket",
    rules: &[store::RULES, RULES],
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["add", "remove", "read"],
    scenes: scenes::SCENES,
    group: ("store", "basket"),
    generator: Some(Generator::of::<peers::Shoppers>()),
};

rules! {
    OWN_CHANGES = "own-changes":
        "A node shows its own additions and removals at once.",
        "Un nœud montre aussitôt ses propres ajouts et retraits.";
    GOSSIP = "gossip":
        "A node sends its state to every peer at least once a second, without being asked.",
        "Un nœud envoie son état à chaque pair au moins une fois par seconde, sans qu'on le lui demande.";
    LOST = "lost-addition":
        "An addition stays until a removal cancels it, and a removal cancels only additions that its node had seen.",
        "Un ajout reste jusqu'à ce qu'un retrait l'annule, et un retrait n'annule que les ajouts que son nœud avait \
         vus.";
    RETURNED = "removed-item-returns":
        "A removal cancels every addition of the item that its node had seen, on all nodes and for good.",
        "Un retrait annule tous les ajouts de l'article que son nœud avait vus, sur tous les nœuds et pour de bon.";
    INVENTED = "invented-value":
        "A basket may contain only items that a client has added.",
        "Un panier ne peut contenir que des articles qu'un client a ajoutés.";
    ALWAYS_ANSWERS = "always-answers":
        "Every request must succeed, even at a node that is cut off.",
        "Toute requête doit réussir, même sur un nœud isolé.";
    DISAGREE = "nodes-disagree":
        "When changes and faults have ended, all nodes must reach the same basket.",
        "Quand les modifications et les pannes ont cessé, tous les nœuds doivent finir par avoir le même panier.";
}
