//! The rulebook of the lab `durable-queue`: the rules of `work-queue`, with power cuts.

mod scenes;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::registry::work_queue::{self, peers::Users};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "durable-queue",
    scenes: scenes::SCENES,
    group: ("work-queue", "disk"),
    generator: Some(Generator::of::<Users<true>>()),
    ..work_queue::RULEBOOK
};
