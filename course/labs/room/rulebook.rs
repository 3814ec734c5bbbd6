//! The rulebook of the lab `room`.

pub(crate) mod invariants;
pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

use crate::shared::chat;

rules! {
    ONE_NUMBER = "one-number":
        "Posts get the numbers 1, 2, 3 and so on. A repeated post keeps its number, even after a crash.",
        "Les messages reçoivent les numéros 1, 2, 3, etc. Un message renvoyé garde son numéro, même après une panne.";
    IN_ORDER = "once-in-order":
        "A user gets the messages that follow `after`, each once and in order.",
        "Un utilisateur reçoit les messages qui suivent `after`, chacun une fois et dans l'ordre.";
    WITHHELD = "withheld-message":
        "A user gets each message within three seconds, if the sequencer is reachable.",
        "Un utilisateur reçoit chaque message en trois secondes, si le séquenceur est joignable.";
    REPORT = "report-users":
        "A node sends `present` with its own users to every peer, at least once a second.",
        "Un nœud envoie à chaque pair `present` avec ses propres utilisateurs, au moins une fois par seconde.";
    PRESENCE = "presence":
        "`who` lists a node's own users and the users in each peer's last report. A report stays valid for two to \
         five seconds.",
        "`who` liste les utilisateurs du nœud et ceux de la dernière annonce de chaque pair, valable de deux à cinq \
         secondes.";
    INVENTED_VALUE = "invented-value":
        "A room contains only messages that clients have posted.",
        "Un salon ne contient que des messages publiés par des clients.";
}

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "room",
    rules: &[chat::cluster::RULES, RULES],
    model: |_| Some(Box::new(model::Node::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["join", "leave", "post", "who", "message", "publish", "fetch", "present"],
    scenes: scenes::SCENES,
    group: ("chat", "room"),
    generator: Some(Generator::of::<peers::Visitors>()),
};
