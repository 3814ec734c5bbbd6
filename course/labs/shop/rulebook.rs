//! The rulebook of the lab `shop`.

pub(crate) mod invariants;
pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::workshop;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "shop",
    rules: &[workshop::RULES],
    // In a run, the invariants include the models of both services.
    model: |at| at.is_scene().then(|| Box::new(model::Shop::default()) as _),
    workload: Some(workload::KIND),
    mixes_programs: true,
    message_types: &["order", "status", "cancel", "audit", "pay"],
    scenes: scenes::SCENES,
    group: ("workshop", "shop"),
    generator: Some(Generator::of::<peers::World>()),
};
