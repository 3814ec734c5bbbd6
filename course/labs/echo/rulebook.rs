//! The rulebook of the lab `echo`.

mod model;
mod scenes;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "echo",
    rules: &[RULES],
    model: |_| Some(Box::new(model::Echo::default())),
    workload: None,
    mixes_programs: false,
    message_types: &["echo"],
    scenes: scenes::SCENES,
    group: ("echo", "replies"),
    generator: Some(Generator::of::<model::Senders>()),
};

rules! {
    WRONG_ECHO = "wrong-echo":
        "The reply returns the request's `echo` field unchanged.",
        "Le champ `echo` de la réponse est égal à celui de la requête.";
}
