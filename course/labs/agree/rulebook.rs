//! The rulebook of the lab `agree`.

mod invariants;
mod scenes;
mod workload;

use node_tester::{rulebook::Rulebook, rules};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "agree",
    rules: &[RULES],
    // Learners choose their own protocol, so only the invariants are checked.
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["propose"],
    scenes: scenes::SCENES,
    group: ("agree", "agree"),
    generator: None,
};

rules! {
    PROPOSED_VALUE = "proposed-value":
        "A node that reaches a majority answers `propose` within three seconds. The reply is `propose_ok`, and its \
         field `decided` holds a value that a client has proposed for that topic.",
        "Un nœud qui peut joindre une majorité répond à `propose` en moins de trois secondes. La réponse est \
         `propose_ok`, et son champ `decided` contient une valeur qu'un client a proposée pour ce sujet.";
    ONE_DECISION = "one-decision":
        "Each topic has only one decision, on all nodes and forever.",
        "Chaque sujet n'a qu'une décision, sur tous les nœuds et pour toujours.";
    DURABLE_DECISION = "durable-decision":
        "A decision survives a crash. The state that it depends on must be recorded and flushed before a node answers.",
        "Une décision survit à une panne. Ce dont elle dépend doit être enregistré, et rendu durable par un `flush`, \
         avant qu'un nœud ne réponde.";
    NOT_ALONE = "not-alone":
        "No node decides alone. It cannot tell whether the others are down or only cut off, and any majority must be \
         able to decide without it.",
        "Aucun nœud ne décide seul. Il ne peut pas savoir si les autres sont en panne ou seulement injoignables, et \
         toute majorité doit pouvoir décider sans lui.";
    MAJORITY_DECIDES = "majority-decides":
        "A node that reaches a majority must answer with the decision within three seconds.",
        "Un nœud qui peut joindre une majorité doit répondre par la décision en moins de trois secondes.";
}
