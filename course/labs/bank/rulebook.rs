//! The rulebook of the lab `bank`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::{registry::shop, shared::workshop};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "bank",
    rules: &[workshop::RULES],
    // In a run, the invariants include the models of both services.
    model: |at| at.is_scene().then(|| Box::new(model::Bank::default()) as _),
    workload: Some(shop::workload::KIND),
    mixes_programs: true,
    message_types: &["pay", "cancel", "audit"],
    scenes: scenes::SCENES,
    group: ("workshop", "bank"),
    generator: Some(Generator::of::<peers::Merchants>()),
};
