//! The rulebook of the lab `broadcast`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::chat;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "broadcast",
    rules: &[chat::cluster::RULES, scenes::RULES, model::RULES],
    model: |_| Some(Box::new(model::Node::default())),
    workload: None,
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("chat", "broadcast"),
    generator: Some(Generator::of::<peers::Cluster>()),
};
