//! The rulebook of the lab `causal-order`.

pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::chat;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "causal-order",
    rules: &[chat::cluster::RULES, scenes::RULES],
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("chat", "causal-order"),
    generator: Some(Generator::of::<peers::Authors>()),
};
