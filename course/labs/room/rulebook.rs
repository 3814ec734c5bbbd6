//! The rulebook of the lab `room`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::chat;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "room",
    rules: &[chat::cluster::RULES, scenes::RULES],
    model: |_| Some(Box::new(model::Room::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("chat", "room"),
    generator: Some(Generator::of::<peers::Visitors>()),
};
