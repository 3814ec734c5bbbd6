//! The rulebook of the lab `causal-order`.

pub(crate) mod invariants;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod thread;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::chat;

rules! {
    CAUSAL = "answer-before-question":
        "A node shows an answer only after its question.", "Un nœud n'affiche une réponse qu'après sa question.";
    MISSING = "missing-post":
        "Every post reaches every node. A node shows a post as soon as it shows everything that the post's author \
         had seen.",
        "Chaque message atteint chaque nœud, qui l'affiche dès qu'il affiche tout ce que son auteur avait vu.";
    REPEATED = "repeated-post":
        "A node shows each post once, however often it arrives.",
        "Un nœud affiche chaque message une seule fois, même s'il arrive plusieurs fois.";
    INVENTED_VALUE = "invented-value":
        "A node shows only posts that clients have sent, each with its `id` and its `text`.",
        "Un nœud n'affiche que des messages publiés par des clients, chacun avec son `id` et son `text`.";
}

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "causal-order",
    rules: &[chat::cluster::RULES, RULES],
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["post", "read"],
    scenes: scenes::SCENES,
    group: ("chat", "causal-order"),
    generator: Some(Generator::of::<thread::Thread>()),
};
