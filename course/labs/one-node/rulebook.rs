//! The rulebook of the lab `one-node`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "one-node",
    rules: &[store::cluster::RULES, scenes::RULES],
    model: |_| Some(Box::new(model::Store::default())),
    workload: None,
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("store", "one-node"),
    generator: Some(Generator::of::<peers::Users>()),
};
